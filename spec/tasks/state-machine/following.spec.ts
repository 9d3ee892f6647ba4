/** Where the scheduler's state machine sends a job whose predecessor has stored its result, but is not reported yet. */
import { expect, test } from "bun:test";
import type { JobOptions } from "../../../src/tasks/protocol/messages.ts";
import type { TaskCall } from "../../../src/tasks/protocol/task-call.ts";
import type { Event } from "../../../src/tasks/state-machine/events.ts";
import { Job } from "../../../src/tasks/state-machine/job.ts";
import { handle } from "../../../src/tasks/state-machine/machine.ts";
import { State } from "../../../src/tasks/state-machine/state.ts";
import { validate } from "../simulator/validate.ts";

/** A pool of two workers, which never report a job. */
function openPool() {
  const limits = { idleMs: 1000, maxTasksPerWorker: Infinity, maxMemory: Infinity, importMs: 1000 };
  const state = new State({ slots: 2, minWorkers: 2, resources: {}, isInline: false, random: () => 0, ...limits });
  const emit = (event: Event): void => {
    for (const effect of handle(state, event, 0))
      if (effect.type === "spawn") emit({ type: "ready", worker: effect.worker });
    validate(state);
  };
  let lastNumber = 0;
  const submit = (predecessor?: Job, options: Partial<JobOptions> = {}) => {
    const call = { task: "link", module: "a", options: { idempotent: false, retries: 0, ...options } } as TaskCall;
    const job = Object.assign(new Job(++lastNumber, call, 0), { predecessor: predecessor?.number ?? 0 });
    emit({ type: "submit", job, isAway: false });
    emit({ type: "dispatch" });
    return job;
  };
  emit({ type: "dispatch" });
  return { emit, submit, workerOf: (job: Job) => state.workers.get(job.worker)! };
}

test("a job follows its predecessor, and a second one uses the other worker", () => {
  const { submit } = openPool();
  const first = submit();
  const [second, third] = [submit(first), submit(first)];
  expect([second.worker, third.worker]).toEqual([first.worker, 3 - first.worker]);
});

test.each([true, false])("a job does not follow into a worker that is blocked (%p), or may be killed", isBlocked => {
  const { emit, submit, workerOf } = openPool();
  const first = submit(undefined, isBlocked ? {} : { timeoutMs: 100 });
  if (isBlocked) emit({ type: "blocked", worker: workerOf(first), count: 1 });
  expect(submit(first).worker).toBe(3 - first.worker);
});

test("a job that was taken back goes elsewhere", () => {
  const { emit, submit, workerOf } = openPool();
  const first = submit();
  const second = submit(first);
  emit({ type: "recalled", worker: workerOf(first), jobs: [second] });
  emit({ type: "dispatch" });
  expect(second.worker).toBe(3 - first.worker);
});
