/** Where the scheduler's state machine sends a job that needs the result of another. */
import { expect, test } from "bun:test";
import type { JobOptions } from "../../../src/tasks/protocol/messages.ts";
import type { TaskCall } from "../../../src/tasks/protocol/task-call.ts";
import type { Event } from "../../../src/tasks/state-machine/events.ts";
import { Job } from "../../../src/tasks/state-machine/job.ts";
import { handle } from "../../../src/tasks/state-machine/machine.ts";
import { State } from "../../../src/tasks/state-machine/state.ts";
import { validate } from "../simulator/validate.ts";

/** A pool of two workers, which never finish a job. By default, their last jobs were short. */
function openPool(ahead = 64) {
  const limits = { idleMs: 1000, maxTasksPerWorker: Infinity, maxMemory: Infinity, importMs: 1000 };
  const state = new State({ slots: 2, minWorkers: 2, resources: {}, isInline: false, random: () => 0, ...limits });
  const emit = (event: Event) => {
    const effects = handle(state, event, 0);
    validate(state);
    return effects;
  };
  /** Returns the sizes of the batches that it sends. */
  const dispatch = () =>
    emit({ type: "dispatch" }).flatMap(effect => {
      if (effect.type === "spawn") emit({ type: "ready", worker: effect.worker });
      return effect.type === "run" ? effect.jobs.length : [];
    });
  let lastNumber = 0;
  const submit = (producer?: Job, options: Partial<JobOptions> = {}) => {
    const call = { task: "link", module: "a", options: { idempotent: false, retries: 0, ...options } } as TaskCall;
    const job = Object.assign(new Job(++lastNumber, call, 0), { predecessor: producer?.number ?? 0 });
    emit({ type: "submit", job, isAway: false });
    return job;
  };
  const chain = (length: number, first = submit()) => {
    const jobs = [first];
    while (jobs.length < length) jobs.push(submit(jobs.at(-1)));
    return jobs;
  };
  dispatch();
  for (const worker of state.workers.values()) worker.ahead = ahead;
  return { state, emit, dispatch, submit, chain, workerOf: (job: Job) => state.workers.get(job.worker)! };
}

test("a chain goes to one worker in one message, and leaves the other to the next job", () => {
  const { dispatch, submit, chain } = openPool();
  const [first, other] = [chain(200)[0]!, submit()];
  expect(dispatch()).toEqual([200, 1]);
  expect(other.worker).not.toBe(first.worker);
});

test("a job that is submitted later follows its producer too", () => {
  const { dispatch, submit } = openPool();
  const first = submit();
  dispatch();
  const second = submit(first);
  expect([dispatch(), second.worker]).toEqual([[1], first.worker]);
});

test("two jobs that need the same result use both workers", () => {
  const { dispatch, submit } = openPool();
  const first = submit();
  const [second, third] = [submit(first), submit(first)];
  dispatch();
  expect([second.worker === first.worker, third.worker === first.worker, third.state]).toEqual([
    true,
    false,
    "assigned",
  ]);
});

test("without an idle worker, a chain queues no more jobs than short tasks do", () => {
  const { dispatch, submit, chain, workerOf } = openPool();
  submit();
  dispatch();
  const [first] = chain(200);
  dispatch();
  expect(workerOf(first!).jobs.size).toBe(64);
});

test("a chain of jobs that are not known to be short queues only its next one", () => {
  const { dispatch, chain, workerOf } = openPool(1);
  const [first] = chain(200);
  dispatch();
  expect(workerOf(first!).jobs.size).toBe(2);
});

test("a long chain is taken back once another job has to wait", () => {
  const { emit, dispatch, submit, chain } = openPool();
  const isRecalled = () => emit({ type: "tick" }).some(({ type }) => type === "recall");
  chain(200);
  dispatch();
  expect(isRecalled()).toBe(false);
  for (let i = 0; i < 100; i++) submit();
  dispatch();
  expect(isRecalled()).toBe(true);
});

test("a chain is not taken back for its own remaining jobs", () => {
  const { emit, dispatch, chain } = openPool();
  chain(1200);
  dispatch();
  expect(emit({ type: "tick" }).map(({ type }) => type)).not.toContain("recall");
});

test("a job does not queue behind a producer that is blocked, or that may be killed", () => {
  for (const isBlocked of [true, false]) {
    const { emit, dispatch, submit, workerOf } = openPool();
    const first = submit(undefined, isBlocked ? {} : { timeoutMs: 100 });
    dispatch();
    if (isBlocked) emit({ type: "blocked", worker: workerOf(first), count: 1 });
    const second = submit(first);
    dispatch();
    expect([second.state, second.worker === first.worker]).toEqual(["assigned", false]);
  }
});

test("a job that was taken back from behind a slow producer goes elsewhere", () => {
  const { emit, dispatch, chain, workerOf } = openPool();
  const [first, second] = chain(2) as [Job, Job];
  dispatch();
  emit({ type: "recalled", worker: workerOf(first), jobs: [second] });
  dispatch();
  expect([second.state, second.worker === first.worker]).toEqual(["assigned", false]);
});
