/** Which jobs the scheduler's state machine lets share a worker. */
import { expect, test } from "bun:test";
import type { JobOptions } from "../../../src/tasks/protocol/messages.ts";
import type { TaskCall } from "../../../src/tasks/protocol/task-call.ts";
import { MAX_ISOLATION_WORKERS } from "../../../src/tasks/state-machine/assign.ts";
import type { Event } from "../../../src/tasks/state-machine/events.ts";
import { Job } from "../../../src/tasks/state-machine/job.ts";
import { handle } from "../../../src/tasks/state-machine/machine.ts";
import { State } from "../../../src/tasks/state-machine/state.ts";
import type { Worker } from "../../../src/tasks/state-machine/worker.ts";
import { SUBTASK_STALL_MS } from "../../../src/tasks/timeouts.ts";
import { validate } from "../simulator/validate.ts";

/** A pool whose workers start at once, and whose tasks all block as soon as they have started. */
function blockingPool(slots: number) {
  const limits = { idleMs: 1000, maxTasksPerWorker: Infinity, maxMemory: Infinity, importMs: 1000 };
  const state = new State({ slots, minWorkers: slots, resources: {}, isInline: false, random: () => 0, ...limits });
  let lastNumber = 0;
  const emit = (first: Event) => {
    const events = [first];
    for (const event of events) {
      for (const effect of [...handle(state, event, 0), ...handle(state, { type: "dispatch" }, 0)]) {
        if (effect.type === "spawn") events.push({ type: "ready", worker: effect.worker });
        if (effect.type !== "run") continue;
        const { worker, jobs } = effect;
        for (const job of jobs) events.push({ type: "started", worker, job });
        events.push({ type: "blocked", worker, count: worker.jobs.size - worker.light });
      }
      validate(state);
    }
  };
  const submit = (task: string, options: Partial<JobOptions> = {}) => {
    const call = { task, module: "a", options: { idempotent: false, retries: 0, ...options } } as TaskCall;
    const job = new Job(++lastNumber, call, 0);
    emit({ type: "submit", job, isAway: false });
    return job;
  };
  const exit = (worker: Worker) =>
    emit({ type: "exited", worker, running: [...worker.jobs.values()], finished: [], importing: undefined, spent: [] });
  const workerOf = (job: Job) => state.workers.get(job.worker)!;
  return { state, emit, submit, exit, workerOf };
}

const times = <T>(count: number, make: () => T) => Array.from({ length: count }, make);

test.each([1, 4])(
  "with %d slots, blocked tasks share workers only beyond the limit, and only with their peers",
  slots => {
    const { state, submit, workerOf } = blockingPool(slots);
    const limit = slots + MAX_ISOLATION_WORKERS;
    const first = times(limit, () => submit("parent"));
    expect(first.map(job => workerOf(job).jobs.size)).toEqual(times(limit, () => 1));
    times(50, () => submit("parent"));
    expect([state.workers.size, state.ready.size]).toEqual([limit, 0]);
    times(50, () => ["child", "parent", "other"].map(task => submit(task)));
    expect([state.workers.size, state.ready.size]).toEqual([limit + 2, 0]);
    for (const { jobs } of state.workers.values())
      expect(new Set(jobs.values().map(({ call }) => call.task)).size).toBe(1);
  },
);

test("calls of a task with `cpus: 0` spread over as many workers as there are slots", () => {
  const { submit, emit, workerOf } = blockingPool(2);
  for (const job of times(5, () => submit("other")))
    emit({ type: "finished", worker: workerOf(job), job, outcome: "done" });
  const light = times(20, () => submit("light", { cpus: 0 }));
  expect(new Set(light.map(({ worker }) => worker)).size).toBe(2);
});

test("the wait for an extra worker is not reported as a stall, however slowly it starts", () => {
  const { state, submit } = blockingPool(2);
  const [, computing] = times(2, () => submit("parent"));
  const job = new Job(99, computing!.call, 0, computing!.number, computing);
  const worker = state.workers.get(computing!.worker)!;
  const events: Event[] = [
    { type: "blocked", worker, count: 0 },
    { type: "submit", job, isAway: false },
    { type: "dispatch" },
  ];
  for (const event of events) handle(state, event, 0);
  for (let now = 0; now < 3 * SUBTASK_STALL_MS; now += 1000)
    for (const effect of handle(state, { type: "tick" }, now))
      if (effect.type === "probe") handle(state, { type: "answered", worker: effect.worker }, now);
  expect([job.state, state.hasReportedStall]).toEqual(["ready", false]);
});

test("tasks that died in the same worker are retried in separate workers", () => {
  const { submit, emit, exit, workerOf } = blockingPool(1);
  const jobs = times(3, () => submit("light", { cpus: 0, idempotent: true, retries: 1 }));
  exit(workerOf(jobs[0]!));
  for (const job of jobs) emit({ type: "timer", job });
  exit(workerOf(jobs[0]!));
  expect(jobs.map(({ state }) => state)).toEqual(["failed", "running", "running"]);
});

test("a task whose worker is killed because of another task keeps its retries", () => {
  const { submit, emit, exit, workerOf } = blockingPool(1);
  const job = submit("light", { cpus: 0, idempotent: true, retries: 1 });
  Object.assign(workerOf(job), { phase: "condemned", killAt: 0 });
  emit({ type: "tick" });
  exit(workerOf(job));
  expect([job.state, job.hasRetriesLeft]).toEqual(["delayed", true]);
});
