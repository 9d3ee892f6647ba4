/**
 * The scheduler's state machine in simulated pools. Each schedule checks that:
 * 1. a task starts again only after an error that it retries or, if it is idempotent, after a crash;
 * 2. every task ends in bounded time, and fails only for a reason that has occurred;
 * 3. results equal those of a sequential run;
 * 4. slots, resources and bytes stay within their budgets;
 * 5. no job, timer, function or surplus worker is left behind.
 */
import { describe, expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { root } from "../../scripts/paths.ts";
import { TRANSITIONS } from "../../src/tasks/core/job.ts";
import { MAX_EXTRA_WORKERS } from "../../src/tasks/core/scale.ts";
import { validate } from "../../src/tasks/core/validate.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";
import type { Plant } from "./simulator/pool.ts";
import type { Program, Scenario, Step } from "./simulator/scenario.ts";
import { World } from "./simulator/world.ts";

const SCHEDULES = scaled(2500, 100_000);

/** Schedules with races that about one in 100,000 has. They change with the generator. */
const RARE_SEEDS = [154_043, 1_040_058, 1_124_202, 1_192_607];

test(`${SCHEDULES} random schedules pass all checks without a stall warning, and reach every state`, () => {
  const seen = new Set(["new"]);
  const passes = (seed: number) => {
    const world = new World(seed).run();
    for (const state of world.seen) seen.add(state);
    return world.stalls.length === 0;
  };
  fc.assert(fc.property(fc.noShrink(fc.noBias(fc.integer())), passes), {
    numRuns: SCHEDULES,
    examples: RARE_SEEDS.map((seed): [number] => [seed]),
  });
  expect([...seen].sort()).toEqual(Object.keys(TRANSITIONS).sort());
}, 600_000);

/** Returns the first schedule that fails with a planted fault, and what it reports. */
function firstFailure(plant: Plant): { world: World; message: string } {
  for (let seed = 0; seed < 2500; seed++) {
    const world = new World(seed, plant);
    try {
      world.run();
    } catch (error) {
      // The fault is the cause: without it, the same scenario passes.
      new World(seed).run();
      return { world, message: (error as Error).message };
    }
  }
  throw new Error("no schedule has found the fault");
}

describe("the simulator finds the fault if", () => {
  test.each<[string, RegExp, Plant]>([
    [
      "a successor starts only after the old worker has exited",
      /^hang/,
      {
        event(event, world) {
          if (event.type !== "ready" || !world.state.workers.values().some(({ phase }) => phase === "retiring"))
            return event;
          world.after(100, () => world.emit(event));
          return { type: "dispatch" };
        },
      },
    ],
    [
      "a worker is killed although other tasks have started in it",
      /^(innocent task failed.*died|started again)/,
      {
        effect(effect, world) {
          if (effect.type === "abort") world.perform({ type: "kill", worker: effect.worker });
          return false;
        },
      },
    ],
    [
      "a stray rejection ends its worker",
      /^(innocent task failed.*died|started again)/,
      {
        event(event, world) {
          if (event.type === "retire") world.perform({ type: "kill", worker: event.worker });
          return event;
        },
      },
    ],
    [
      "a timeout includes the import",
      /^innocent task failed.*timeout/,
      {
        event(event) {
          if (event.type !== "inspected") return event;
          const importing = event.jobs.filter(({ call }) => call.module === event.importing);
          return { ...event, running: [...event.running, ...importing] };
        },
      },
    ],
    [
      "nothing limits the bytes of arguments",
      /^over budget: \d+ bytes/,
      { event: event => (event.type === "resolved" ? { ...event, byteLimit: Infinity } : event) },
    ],
    [
      "the tasks of a dead worker count as not started",
      /^started again/,
      { event: event => (event.type === "exited" ? { ...event, running: [] } : event) },
    ],
    ["idle workers are never stopped", /^left behind/, { effect: ({ type }) => type === "stop" }],
  ])("%s", (_, expected, plant) => {
    expect(firstFailure(plant).message).toMatch(expected);
  });

  test("a wait in a cache keeps its slot, and the pool then names the waiting task once", () => {
    const { world, message } = firstFailure({ hidesCacheWaits: true });
    expect(message).toMatch(/^hang/);
    expect(world.stalls).toHaveLength(1);
    const [{ holders, queued }] = world.stalls as [World["stalls"][number]];
    expect(holders.some(job => world.callOf(job).program.steps[0]!.type === "cache")).toBe(true);
    expect(queued.length).toBeGreaterThan(0);
  });
});

describe("with one slot", () => {
  let lastId = 0;
  const programOf = (steps: Step[], options = {}): Program => ({
    id: ++lastId,
    module: "a",
    file: undefined,
    options: { idempotent: false, retries: 0, ...options },
    steps,
    needs: [],
    inputs: [],
    throws: 0,
  });
  const parentOf = (child: Program) =>
    programOf([{ type: "children", programs: [child], isSync: false, catches: true }]);
  const run = (programs: Program[], incidents: Scenario["incidents"] = [], maxTasksPerWorker = Infinity) => {
    const limits = { maxTasksPerWorker, maxMemory: Infinity, idleMs: 100, importMs: 1000 };
    const config = { slots: 1, minWorkers: 1, resources: {}, isInline: false, ...limits };
    const calls = programs.map(program => ({ at: 0, owner: 0, program }));
    return new World(1, {}, { config, calls, incidents, importMs: { a: 0 }, failedStarts: 0 }).run();
  };
  const statesOf = ({ topLevel }: World) => topLevel.map(({ job }) => job.state);

  test("tasks can nest deeper than the limit on processes, with one task per worker", () => {
    let program = programOf([]);
    for (let i = 0; i < MAX_EXTRA_WORKERS + 5; i++) program = parentOf(program);
    expect(statesOf(run([program], [], 1))).toEqual(["done"]);
  });

  test("a parent survives the timeout of a child that never yields", () => {
    const child = programOf([{ type: "compute", ms: Infinity }], { timeoutMs: 50 });
    expect(statesOf(run([parentOf(child)]))).toEqual(["done"]);
  });

  test("a killed task that has blocked a shared thread for good does not hang its neighbours", () => {
    const neighbour = programOf([{ type: "sleep", ms: 500 }], { cpus: 0 });
    const rogue = programOf([{ type: "compute", ms: Infinity }], { cpus: 0 });
    expect(statesOf(run([neighbour, rogue], [{ at: 200, type: "kill", target: 1 }]))).toEqual(["failed", "cancelled"]);
  });

  test("a task that ignores a cancellation is bound by its timeout, even if it was last seen importing", () => {
    const limits = { maxTasksPerWorker: Infinity, maxMemory: Infinity, idleMs: 100, importMs: 30_000 };
    const config = { slots: 1, minWorkers: 1, resources: {}, isInline: false, ...limits };
    for (let at = 50; at < 300; at += 5) {
      const calls = [{ at: 0, owner: 0, program: programOf([{ type: "compute", ms: Infinity }], { timeoutMs: 300 }) }];
      const incidents = [{ at, type: "cancel", target: 0 } as const];
      const world = new World(1, {}, { config, calls, incidents, importMs: { a: 90 }, failedStarts: 0 }).run();
      expect([at, statesOf(world), world.now < limits.importMs]).toEqual([at, ["cancelled"], true]);
    }
  });

  test("neighbours with timeouts survive a task with `cpus: 0` that times out and never yields", () => {
    const neighbour = () => programOf([{ type: "sleep", ms: 500 }], { cpus: 0, timeoutMs: 50_000 });
    const rogue = programOf([{ type: "compute", ms: Infinity }], { cpus: 0, timeoutMs: 50 });
    expect(statesOf(run([neighbour(), neighbour(), rogue]))).toEqual(["done", "done", "cancelled"]);
  });

  test("a neighbour survives the subtask of a timed-out parent that never yields", () => {
    const neighbour = programOf([{ type: "sleep", ms: 500 }], { cpus: 0 });
    const parent = programOf(parentOf(programOf([{ type: "compute", ms: Infinity }])).steps as Step[], {
      timeoutMs: 200,
    });
    expect(statesOf(run([neighbour, parent]))).toEqual(["done", "cancelled"]);
  });

  test("a killed task that blocks a shared thread only later does not hang its neighbours", () => {
    const neighbour = programOf([{ type: "sleep", ms: 5000 }], { cpus: 0 });
    const rogue = programOf(
      [
        { type: "sleep", ms: 3000 },
        { type: "compute", ms: Infinity },
      ],
      { cpus: 0 },
    );
    expect(statesOf(run([neighbour, rogue], [{ at: 200, type: "kill", target: 1 }]))).toEqual(["failed", "cancelled"]);
  });

  test("a long computation survives the killing of a task that waits in its worker, and is no stall", () => {
    const waiting = programOf([{ type: "sleep", ms: Infinity }], { cpus: 0 });
    const computing = programOf([{ type: "compute", ms: 45_000 }]);
    const world = run([waiting, computing, programOf([])], [{ at: 200, type: "kill", target: 0 }]);
    expect([statesOf(world), world.stalls]).toEqual([["cancelled", "done", "done"], []]);
  });

  test("the state machine refuses a transition that is not in its table, and validate() notices a wrong counter", () => {
    const { state, topLevel } = run([programOf([])]);
    expect(() => state.transition(topLevel[0]!.job, "ready")).toThrow("from done to ready");
    state.topLevelCount++;
    expect(() => validate(state)).toThrow("top-level jobs");
  });
});

test("the state machine and everything that it imports use no I/O, clock, timer or randomness", () => {
  const core = join(root, "src", "tasks", "core");
  const files = new Set(readdirSync(core).map(name => join(core, name)));
  const transpiler = new Bun.Transpiler({ loader: "ts" });
  const impure =
    /\b(Bun|process|Date|performance|globalThis|console|Math\.random|Promise|async|set(Timeout|Interval|Immediate)|queueMicrotask|Atomics|fetch\()/;
  for (const file of files) {
    // The transpiler removes comments and type imports.
    const code = transpiler.transformSync(readFileSync(file, "utf8"));
    expect([file, impure.exec(code)?.[0]]).toEqual([file, undefined]);
    for (const { path } of transpiler.scanImports(code)) {
      expect(path).toStartWith(".");
      files.add(join(dirname(file), path));
    }
  }
  const outside = [...files].filter(file => dirname(file) !== core).map(file => relative(root, file));
  expect(outside.sort()).toEqual(["src/base/backoff.ts", "src/tasks/protocol/pacing.ts", "src/tasks/timeouts.ts"]);
});
