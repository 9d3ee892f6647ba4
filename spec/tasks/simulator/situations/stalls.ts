import { describe, expect, test } from "bun:test";
import type { Job } from "../../../../src/tasks/state-machine/job.ts";
import type { World } from "../world.ts";
import { children, compute, effectsOf, incident, run, type Submission, sleep, task, times } from "./build.ts";

const GPU = { resources: { gpu: 1 } };
const named = (name: string, ...[steps, options, rest]: Parameters<typeof task>) =>
  task(steps, options, { ...rest, name });

/** The warnings, with their times in seconds. Checks come once a second, and one is spent on probing the workers. */
function stallsOf(world: World) {
  const names = (jobs: readonly Job[]) => jobs.map(({ call }) => call.task).join();
  return effectsOf(world, "stalled").map(({ at, ms, holders, queued }) => {
    expect(at - ms).toBeGreaterThanOrEqual(0);
    return { seconds: Math.round(ms / 1000), holders: names(holders), queued: names(queued) };
  });
}

const stalls = (programs: Submission[], setup = {}) =>
  stallsOf(run(programs, { idleMs: 1000, limitMs: 1e6, ...setup }));

describe("the pool warns of a stall", () => {
  test("once, after tasks have been queued for 30 s behind one that only waits", () => {
    const programs = [named("slow", [sleep(100_000)]), named("next", [sleep(100_000)]), named("last", [])];
    expect(stalls(programs)).toEqual([{ seconds: 31, holders: "slow", queued: "next,last" }]);
  });

  test("after 10 s if a subtask is queued, and names the holder of a resource", () => {
    const parent = named("parent", [children(named("child", [], GPU))]);
    const programs = [named("holder", [sleep(20_000)], { ...GPU, cpus: 0 }), parent, named("other", [], GPU)];
    expect(stalls(programs)).toEqual([{ seconds: 11, holders: "holder", queued: "child,other" }]);
  });

  test("although tasks with `cpus: 0` finish, or wait as well", () => {
    const light = times(9, i => named("light", [sleep(4000 * (i + 1))], { cpus: 0 }));
    expect(stalls([named("slow", [sleep(40_000)]), named("next", []), ...light], { isUrgent: true })).toMatchObject([
      { holders: "slow" },
    ]);
  });

  test("although a task returns to the queue", () => {
    const again = named("again", [sleep(40_000)], {}, { at: 20_000 });
    const incidents = [incident(19_999, "pause", 0, 10), incident(19_999, "pause", 1, 10), incident(20_001, "unqueue")];
    const programs = [named("slow", [sleep(40_000)], GPU), named("next", [], GPU), again];
    expect(stalls(programs, { slots: 2, incidents })).toMatchObject([{ queued: "next" }]);
  });

  test("although a worker cannot answer, if it is in `getSync`", () => {
    const step = { type: "children", programs: [named("child", [])], isSync: true, catches: true } as const;
    const programs = [
      named("parent", [sleep(10), { ...step, programs: [...step.programs] }]),
      named("slow", [sleep(20_000)], { priority: 1 }, { at: 25 }),
    ];
    expect(stalls(programs)).toEqual([{ seconds: 11, holders: "slow", queued: "child" }]);
  });

  test("when a task starts to wait after a long computation", () => {
    expect(stalls([named("slow", [compute(40_000), sleep(60_000)]), named("next", [])])).toHaveLength(1);
  });

  test("when queued jobs need the limit on input bytes that a waiting job holds", () => {
    const programs = [named("slow", [sleep(40_000)], {}, { inputs: [4] }), named("next", [], {}, { inputs: [0] })];
    expect(stalls(programs, { slots: 2 })).toMatchObject([{ holders: "slow", queued: "next" }]);
  });
});

describe("the pool sees no stall", () => {
  test("while tasks finish", () => {
    expect(stalls(times(5, () => task([sleep(25_000)])))).toEqual([]);
  });

  test("while one of its workers computes", () => {
    expect(stalls([task([compute(100_000)]), task([sleep(100_000)]), task([])], { slots: 2 })).toEqual([]);
  });

  test("in the time before a task was queued", () => {
    expect(stalls([task([sleep(50_000)]), task([], {}, { at: 25_000 })])).toEqual([]);
  });

  test("while a worker starts", () => {
    const programs = [task([sleep(90_000)]), task([children(task([]))])];
    expect(stalls(programs, { slots: 2, startMs: 25_000 })).toEqual([]);
  });

  test("in the time before a worker was ready", () => {
    const programs = [task([sleep(20_000)], GPU), task([], GPU)];
    expect(stalls(programs, { startMs: 25_000 })).toEqual([]);
  });

  test("if no task blocks the queue", () => {
    const programs = [task([], {}, { file: "v1" }), task([], {}, { file: "v2", at: 200 })];
    expect(stalls(programs, { incidents: [incident(100, "outage", 0, 40_000)] })).toEqual([]);
  });
});
