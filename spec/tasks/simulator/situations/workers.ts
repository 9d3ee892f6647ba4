import { describe, expect, test } from "bun:test";
import { LIMITS } from "../properties/roster.ts";
import type { Program } from "../scenario.ts";
import type { World } from "../world.ts";
import { children, effectsOf, incident, loadsOf, outcomesOf, run, sleep, task, times, waitFor } from "./build.ts";

/** The most workers that were in service at once. */
function peakOf({ log }: World): number {
  let count = 0;
  return Math.max(...log.map(({ effect: { type } }) => (count += Number(type === "spawn") - Number(type === "stop"))));
}

describe("workers", () => {
  test.each([1, Infinity])(
    "let tasks nest deeper than the limit on processes, with %d tasks each",
    maxTasksPerWorker => {
      let program = task([]);
      for (let i = 0; i < LIMITS.extraWorkers + 3; i++) program = task([children(program)], {}, { name: `level${i}` });
      const world = run([program], { maxTasksPerWorker });
      expect(outcomesOf(world)).toEqual(["done"]);
      const firstStop = effectsOf(world, "stop")[0]!.at;
      expect(effectsOf(world, "spawn").filter(({ at }) => at < firstStop)).toHaveLength(1 + LIMITS.extraWorkers);
    },
    60_000,
  );

  test.each([{}, { timeoutMs: 60_000 }, { cpus: 0 }, { cpus: 0, hasSignal: true }, { cpus: 2 }])(
    "stay within the pool's limit for nested tasks with %j",
    options => {
      const tree = (depth: number): Program =>
        task(depth === 0 ? [sleep(20)] : [children(tree(depth - 1), tree(depth - 1))], options, { name: `at${depth}` });
      for (const maxWorkers of [2, 3, 6]) {
        const world = run(
          times(4, () => tree(3)),
          { slots: 2, maxWorkers, idleMs: 5000 },
        );
        expect(outcomesOf(world)).toEqual(times(4, () => "done"));
        expect(effectsOf(world, "spawn").length).toBeLessThanOrEqual(maxWorkers);
      }
    },
  );

  test("exceed the pool's limit only as far as blocked threads require", () => {
    const parent = () => task([{ type: "children", programs: [task([sleep(20)])], isSync: true, catches: true }]);
    const world = run(times(12, parent), { slots: 2, maxWorkers: 2, idleMs: 5000 });
    expect(outcomesOf(world)).toEqual(times(12, () => "done"));
    expect(peakOf(world)).toBeLessThanOrEqual(4);
  });

  test("exceed the pool's limit rather than wait for a task that does not end", () => {
    const parent = task([{ type: "children", programs: [task([])], isSync: true, catches: true }]);
    const world = run([task([sleep(25_000)]), parent], { slots: 2, maxWorkers: 2, limitMs: 60_000 });
    expect(effectsOf(world, "spawn")[2]!.at).toBeWithin(LIMITS.limitWaitMs, LIMITS.limitWaitMs + 2000);
  });

  test("are replaced within the pool's limit, also for another version", () => {
    const tasks = times(6, i => task([sleep(5)], {}, { file: i < 3 ? "v1" : "v2" }));
    const world = run(tasks, { maxWorkers: 1, maxTasksPerWorker: 2 });
    expect([loadsOf(world), peakOf(world)]).toEqual([[2, 2, 1, 1], 1]);
  });

  test("in excess of the slot count are reused for occasional subtasks instead of being restarted", () => {
    const parents = times(3, i => task([children(task([]))], {}, { at: 5000 * i }));
    expect(effectsOf(run(parents, { idleMs: 10_000, limitMs: 60_000 }), "spawn")).toHaveLength(2);
  });

  test.each([1, 2])("are shared by blocked calls of a task only once %d regular and 16 extra ones exist", slots => {
    const world = run([task([sleep(2000)], { cpus: 0 }, { name: "maker" }), ...times(30, () => task([waitFor(0)]))], {
      slots,
    });
    expect(loadsOf(world)).toHaveLength(slots + LIMITS.isolationWorkers);
  });

  test("beyond the limit on extra workers are reserved for tasks that cannot share a worker", () => {
    const waiting = times(20, () => task([waitFor(0)]));
    const late = [task([], {}, { name: "other", at: 1000 }), task([waitFor(0)], {}, { at: 1050 })];
    const world = run([task([sleep(2000)], { cpus: 0 }, { name: "maker" }), ...waiting, ...late]);
    expect(world.topLevel.at(-1)!.worker).not.toBe(world.topLevel.at(-2)!.worker);
  });

  test("share tasks with `cpus: 0` evenly, using one worker per slot", () => {
    const parents = times(4, () => task([children(task([sleep(100)], {}, { name: "child" }))]));
    const light = times(12, () => task([sleep(50)], { cpus: 0 }, { at: 700 }));
    const world = run([...parents, ...light], { slots: 2, idleMs: 1000 });
    expect(loadsOf(world, 4)).toEqual([6, 6]);
  });

  test("start one at a time for tasks with `cpus: 0` that can share", () => {
    const world = run(
      times(5, () => task([sleep(50)], { cpus: 0 })),
      { minWorkers: 0 },
    );
    expect(effectsOf(world, "spawn")).toHaveLength(1);
  });

  test.each([
    [8, 8],
    [9, 1],
  ])("start together for tasks with `cpus: 0` and a timeout (%d tasks, %d workers)", (count, workers) => {
    const world = run(
      times(count, () => task([sleep(50)], { cpus: 0, timeoutMs: 100 })),
      { minWorkers: 0 },
    );
    expect(effectsOf(world, "spawn").map(({ at }) => at)).toEqual(times(workers, () => 0));
  });

  test("run up to eight tasks with `cpus: 0` and a timeout separately, and are shared if there are more", () => {
    const world = run(times(10, i => task([sleep(900)], { cpus: 0, timeoutMs: 1000 }, { at: 40 * i })));
    expect(loadsOf(world)).toHaveLength(LIMITS.solitaryJobs);
  });

  test("start together for tasks with different needs", () => {
    const programs = [task([], {}, { file: "v1" }), task([], {}, { file: "v2" }), task([])];
    expect(
      effectsOf(run(programs, { slots: 3, minWorkers: 0 }), "spawn")
        .map(({ at }) => at)
        .slice(0, 3),
    ).toEqual([0, 0, 0]);
  });

  test("of each version run only that version, also after a replacement", () => {
    const programs = times(12, i => task([sleep(20)], {}, { file: ["v1", "v2", undefined][i % 3], at: 10 * i }));
    const world = run(programs, { slots: 2, incidents: [incident(70, "replace")] });
    expect(outcomesOf(world)).toEqual(times(12, () => "done"));
  });

  test("that are idle stop newest first, because the oldest have loaded the most code", () => {
    const world = run(
      times(3, () => task([sleep(100)])),
      { slots: 3, minWorkers: 1, idleMs: 1000 },
    );
    expect(effectsOf(world, "stop").at(-1)!.worker.id).toBe(1);
  });
});
