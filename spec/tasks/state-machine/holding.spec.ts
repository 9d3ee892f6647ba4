import { expect, test } from "bun:test";
import type { TaskCall } from "../../../src/tasks/protocol/task-call.ts";
import type { Event } from "../../../src/tasks/state-machine/events.ts";
import { Job } from "../../../src/tasks/state-machine/job.ts";
import { handle } from "../../../src/tasks/state-machine/machine.ts";
import { State } from "../../../src/tasks/state-machine/state.ts";
import { validate } from "../simulator/validate.ts";

function poolWith(calls: readonly { priority?: number; needs?: [] }[]) {
  const limits = { idleMs: 1000, maxTasksPerWorker: Infinity, maxMemory: Infinity, importMs: 1000 };
  const state = new State({ slots: 1, minWorkers: 1, resources: {}, isInline: false, random: () => 0, ...limits });
  const emit = (event: Event) => {
    const effects = handle(state, event, 0);
    validate(state);
    return effects.map(({ type }) => type);
  };
  const jobs = calls.map(
    ({ priority, needs }, i) => new Job(i + 1, { options: { priority, retries: 0 }, needs } as unknown as TaskCall, 0),
  );
  for (const job of jobs) emit({ type: "submit", job, isAway: false });
  return { emit, jobs, queued: () => [...state.ready.jobs()].map(job => jobs.indexOf(job)) };
}

test("preferred jobs are queued in order, ahead of the others with the same priority", () => {
  const { emit, jobs, queued } = poolWith([{}, {}, {}, {}, {}, { priority: 1 }]);
  for (const job of jobs.slice(1, 5)) emit({ type: "postpone", job });
  expect(queued()).toEqual([5, 0]);
  emit({ type: "resume", job: jobs[1]!, isPreferred: false });
  emit({ type: "resume", job: jobs[4]!, isPreferred: true });
  emit({ type: "resume", job: jobs[3]!, isPreferred: true });
  expect(queued()).toEqual([5, 4, 3, 0, 1]);
  emit({ type: "cancel", job: jobs[3]!, isEnforced: false });
  emit({ type: "resume", job: jobs[2]!, isPreferred: true });
  expect(queued()).toEqual([5, 4, 2, 0, 1]);
});

test("a postponed job resolves its arguments only once it is resumed", () => {
  const { emit, jobs, queued } = poolWith([{ needs: [] }]);
  const job = jobs[0]!;
  const resolved: Event = { type: "resolved", job, inputs: [], byteLimit: Infinity };
  emit({ type: "postpone", job });
  emit(resolved);
  expect(queued()).toEqual([]);
  expect(emit({ type: "resume", job, isPreferred: false })).toEqual(["resolve"]);
  expect(emit({ type: "resume", job, isPreferred: false })).toEqual([]);
  emit(resolved);
  expect(queued()).toEqual([0]);
});

test("a postponed job stays held when it returns from the cluster", () => {
  const { emit, jobs, queued } = poolWith([{}]);
  const job = jobs[0]!;
  emit({ type: "sendAway", job });
  emit({ type: "postpone", job });
  expect(emit({ type: "returned", job, isFirst: true, failure: undefined })).toEqual([]);
  expect(queued()).toEqual([]);
  emit({ type: "resume", job, isPreferred: false });
  expect(queued()).toEqual([0]);
});
