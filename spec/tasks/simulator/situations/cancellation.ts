import { describe, expect, test } from "bun:test";
import { BUSY_WORKER_MS, STUCK_WORKER_MS, TIMEOUT_GRACE_MS } from "../../../../src/tasks/timeouts.ts";
import { children, compute, effectsOf, incident, outcomesOf, run, sleep, task, times, waitFor } from "./build.ts";

const LIGHT = { cpus: 0 };
const spin = compute(Infinity);

describe("cancellation", () => {
  test("a parent survives the timeout of a child that never yields", () => {
    expect(outcomesOf(run([task([children(task([spin], { timeoutMs: 50 }))])]))).toEqual(["done"]);
  });

  test("a task that is queued behind another one in its worker ends at once", () => {
    const programs = [task([]), task([compute(500)], {}, { at: 100 }), task([], {}, { at: 100 })];
    const world = run(programs, { incidents: [incident(102, "cancel", 1)] });
    expect(world.topLevel[2]).toMatchObject({ sentAt: 100, endedAt: 102, cause: "request" });
  });

  test("a timeout stops every descendant by force, even below tasks that obey their signals", () => {
    const child = task([children(task([spin]))], {}, { obeys: true });
    expect(outcomesOf(run([task([children(child)], { timeoutMs: 300 }, { obeys: true })]))).toEqual(["timeout"]);
  });

  test.each([{}, { timeoutMs: 200 }, { timeoutMs: 5000 }])(
    "a subtask with %j that ignores its cancellation is stopped when its parent times out, at the latest",
    options => {
      const parent = task([children(task([spin], options))], { timeoutMs: 600 }, { obeys: true });
      expect(outcomesOf(run([parent], { incidents: [incident(100, "cancel", 1)] }))).toEqual(["timeout"]);
    },
  );

  test("a task that ignores a cancellation is bound by its timeout, even if it was last seen importing", () => {
    for (let at = 50; at < 200; at += 5) {
      const world = run([task([spin], { timeoutMs: 300 }, { module: "b" })], { incidents: [incident(at, "cancel")] });
      expect([at, ...outcomesOf(world), world.topLevel[0]!.endedAt < 2000]).toEqual([at, "request", true]);
    }
  });

  test.each([50, 5000])("an import that hangs ends a task with a timeout of %d ms, after 3 s at least", timeoutMs => {
    const world = run([task([], { timeoutMs }), task([])], { badImports: { a: { times: 1, ms: Infinity } } });
    expect(outcomesOf(world)).toEqual(["import", "done"]);
    expect(world.topLevel[0]!.endedAt).toBeLessThan(Math.max(3000, timeoutMs) + TIMEOUT_GRACE_MS + 100);
  });

  test("a second cancellation ends an import that hangs", () => {
    const incidents = [incident(100, "cancel"), incident(200, "cancel")];
    const world = run([task([]), task([])], { incidents, badImports: { a: { times: 1, ms: Infinity } } });
    expect(outcomesOf(world)).toEqual(["request", "done"]);
  });

  test("neighbours with timeouts survive a task with `cpus: 0` that times out and never yields", () => {
    const neighbours = times(2, () => task([sleep(500)], { cpus: 0, timeoutMs: 50_000 }));
    const world = run([...neighbours, task([spin], { cpus: 0, timeoutMs: 50 })]);
    expect(outcomesOf(world)).toEqual(["done", "done", "timeout"]);
  });

  test("a neighbour survives the subtask of a timed-out parent that never yields", () => {
    const parent = task([children(task([children(task([spin], LIGHT))]))], { timeoutMs: 200 });
    expect(outcomesOf(run([parent, task([sleep(500)], LIGHT)]))).toEqual(["timeout", "done"]);
  });
});

describe("a task that is killed in a shared worker", () => {
  const kill = (target: number) => ({ incidents: [incident(200, "kill", target)], isUrgent: true, limitMs: 2e6 });

  test("ends at once, and its worker when the other tasks have finished", () => {
    const world = run([task([sleep(20_300)], LIGHT), task([sleep(Infinity)], LIGHT)], kill(1));
    expect(outcomesOf(world)).toEqual(["done", "request"]);
    expect(effectsOf(world, "kill").map(({ at }) => at)).toEqual([world.topLevel[0]!.endedAt]);
  });

  test.each([
    ["a slot", {}, 0],
    ["`cpus: 0`", LIGHT, 0],
    ["`cpus: 0`, from later on", LIGHT, 3000],
  ])("with %s while it blocks the thread fails the worker's other tasks after 10 s", (_, options, fromMs) => {
    const world = run([task([sleep(5000)], LIGHT), task([sleep(fromMs), spin], options)], kill(1));
    expect(outcomesOf(world)).toEqual(["stuck", "request"]);
    expect(world.topLevel[0]!.endedAt).toBeLessThan(fromMs + STUCK_WORKER_MS + 1500);
  });

  test.each([{}, LIGHT])("with %j while it blocks the thread also fails a task that waits for a result", options => {
    const maker = task([sleep(5000)], LIGHT, { file: "v1" });
    const world = run([maker, task([waitFor(0)]), task([spin], options, { at: 100 })], kill(2));
    expect(outcomesOf(world)).toEqual(["done", "stuck", "request"]);
    expect(world.topLevel[1]!.endedAt).toBeLessThan(STUCK_WORKER_MS + 1500);
  });

  test("ends the other tasks only after 10 minutes if one of them may be what blocks the thread", () => {
    const maker = task([sleep(5000)], LIGHT, { file: "v1" });
    const world = run([maker, task([waitFor(0)]), task([sleep(3000), spin], LIGHT, { at: 100 })], kill(2));
    expect(outcomesOf(world)).toEqual(["done", "stuck", "request"]);
    expect(Math.round(world.topLevel[1]!.endedAt / BUSY_WORKER_MS)).toBe(1);
  });

  test.each([
    ["`cpus: 0`", task([sleep(Infinity)], LIGHT)],
    ["a slot", task([children(task([sleep(1000)], LIGHT, { file: "v1" }))])],
  ])("with %s lets another task finish a long computation, and no stall is reported", (_, waiting) => {
    const world = run([waiting, task([compute(45_000)], {}, { at: 100 }), task([], {}, { at: 100 })], kill(0));
    expect([outcomesOf(world), world.stalls]).toEqual([["request", "done", "done"], []]);
    expect(world.topLevel[1]!.worker).toBe(world.topLevel[0]!.worker);
  });

  test("is not blamed for a crash", () => {
    const setup = { ...kill(1), incidents: [incident(200, "kill", 1), incident(5000, "crash")] };
    expect(outcomesOf(run([task([sleep(9000)], LIGHT), task([spin], LIGHT)], setup))).toEqual(["died", "request"]);
  });

  test.each([
    [10, "done"],
    [11, "done"],
    [12, "stuck"],
  ])("does not use up another task's retry, up to 10 times (%d kills: %s)", (count, outcome) => {
    const victim = task([sleep(5000)], { cpus: 0, idempotent: true, retries: 1, retryDelayMs: 0 });
    const rogues = times(count, i => task([spin], LIGHT, { at: 100 + 11_000 * i }));
    const incidents = times(count, i => incident(200 + 11_000 * i, "kill", 1));
    expect(outcomesOf(run([victim, ...rogues], { incidents, limitMs: 2e5 }))[0]).toBe(outcome);
  });
});
