import { describe, expect, test } from "bun:test";
import { validate } from "../validate.ts";
import { children, compute, effectsOf, incident, outcomesOf, run, sleep, task, times, waitFor } from "./build.ts";

const RETRIED = { idempotent: true, retries: 1 };
const crash = { type: "crash", times: Infinity } as const;

describe("a crash", () => {
  test("spares the parent, and a task that waits for something else", () => {
    const programs = [task([sleep(500)], { cpus: 0 }), task([waitFor(0)]), task([children(task([crash]))])];
    expect(outcomesOf(run(programs))).toEqual(["done", "done", "done"]);
  });

  test("in a shared worker fails only the task that caused it, if the others can be retried", () => {
    const programs = [[sleep(500)], [sleep(50), crash]].map(steps => task(steps, { ...RETRIED, cpus: 0 }));
    expect(outcomesOf(run(programs))).toEqual(["done", "died"]);
  });

  test("before the task starts is tolerated ten times, and the eleventh fails the task", () => {
    expect([10, 11].flatMap(poisons => outcomesOf(run([task([], {}, { poisons })])))).toEqual(["done", "died"]);
  });

  test("during an import is tolerated once, and the second one fails all tasks of that module", () => {
    const programs = [...times(5, () => task([])), task([], {}, { module: "b" })];
    const world = run(programs, { badImports: { a: { times: Infinity } } });
    expect(outcomesOf(world)).toEqual([...times(5, () => "diedImporting"), "done"]);
    expect(effectsOf(world, "spawn")).toHaveLength(3);
  });

  test("is not retried once a result that waits for space has reused the space of the arguments", () => {
    const outcomeAt = (at: number) => {
      const incidents = [incident(0, "fill", 0, 8000), incident(at, "crash")];
      return outcomesOf(run([task([], RETRIED, { bytes: 10 })], { incidents, storeBytes: 10 }));
    };
    expect([1000, 6000].flatMap(outcomeAt)).toEqual(["done", "died"]);
  });
});

describe("if workers fail to start", () => {
  test.each([1, 2])(
    "a pool with %d slots gives up after three tries each, and tries again for the next task",
    slots => {
      const programs = [task([]), task([], {}, { at: 5000 }), task([], {}, { at: 10_000 })];
      const world = run(programs, { slots, incidents: [incident(0, "outage", 0, 6000)], failedStarts: slots });
      expect(outcomesOf(world)).toEqual(["noWorkers", "noWorkers", "done"]);
    },
  );

  test("a pool that has a worker keeps trying, and lets tasks share it meanwhile", () => {
    const parent = task([children(task([sleep(50)], { timeoutMs: 100 }))], {}, { at: 200 });
    const world = run([parent], { incidents: [incident(100, "outage", 0, 20_000)] });
    expect(outcomesOf(world)).toEqual(["done"]);
    expect(world.topLevel[0]!.endedAt).toBeLessThan(3000);
  });

  test("a pool without work returns to its minimum", () => {
    const world = run([], { slots: 2, incidents: [incident(100, "outage", 0, 2500), incident(101, "crash")] });
    expect(effectsOf(world, "stop")).toHaveLength(2);
  });

  test.each(["outage", "refusal"] as const)("a task that returns to the queue after the %s does not hang", type => {
    const incidents = [incident(100, type, 0, 500), incident(101, "replace"), incident(1000, "crash")];
    const world = run([task([])], { incidents, badImports: { a: { times: 1, ms: 5000 } } });
    expect(outcomesOf(world)).toEqual(["done"]);
  });

  test("a pool that has given up tries again at once for a task that is admitted over the budget", () => {
    const parent = task([sleep(500), children(task([], {}, { inputs: [0] })), sleep(1)], { cpus: 0 }, { inputs: [4] });
    const world = run([parent], { incidents: [incident(100, "refusal", 0, 100), incident(101, "replace")] });
    expect(outcomesOf(world)).toEqual(["done"]);
  });

  test("a node keeps the tasks that other nodes may be able to run", () => {
    const programs = [task([compute(1)], { idempotent: true, retries: 5 }), task([])];
    expect(outcomesOf(run(programs, { isNode: true, failedStarts: 3 }))[1]).toBe("noWorkers");
  });
});

test("the state machine refuses a transition that is not in its table, and validate() notices a wrong counter", () => {
  const { state, topLevel } = run([task([])]);
  expect(() => state.transition(topLevel[0]!.job, "ready")).toThrow("from done to ready");
  state.topLevelCount++;
  expect(() => validate(state)).toThrow("top-level jobs");
});
