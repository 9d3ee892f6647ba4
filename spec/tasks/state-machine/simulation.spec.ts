/**
 * The scheduler's state machine in simulated pools. Every run checks the properties in simulator/properties, and that:
 * 1. a task starts again only after an error that it retries or, if it is idempotent, after a crash;
 * 2. every task ends in bounded time;
 * 3. results equal those of a sequential run;
 * 4. no job, timer, function or surplus worker is left behind.
 *
 * The runs are random schedules, and situations that those would rarely reach. scripts/test/mutate.ts measures how
 * much they notice.
 */
import { describe, expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { TRANSITIONS } from "../../../src/tasks/state-machine/job.ts";
import { scaled } from "../../support/long.ts";
import { fixedSeed } from "../../support/random.ts";
import type { Plant } from "../simulator/pool.ts";
import "../simulator/situations/cancellation.ts";
import "../simulator/situations/failures.ts";
import "../simulator/situations/queues.ts";
import "../simulator/situations/stalls.ts";
import "../simulator/situations/trees.ts";
import "../simulator/situations/workers.ts";
import { World } from "../simulator/world.ts";

const SCHEDULES = scaled(600, 10_000);

/** Every run has the same schedules. To explore others, set `PLASMID_FUZZ_SEED` to another first seed. */
const FIRST_SEED = fixedSeed(0);

test(`${SCHEDULES} random schedules pass all checks without a stall warning, and reach every state`, () => {
  const seen = new Set(["new"]);
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SCHEDULES; seed++) {
    const world = new World(seed);
    try {
      expect(world.run().stalls).toHaveLength(0);
    } catch (error) {
      console.error(`To reproduce this failure, set PLASMID_FUZZ_SEED=${seed}`);
      throw error;
    }
    for (const state of world.seen) seen.add(state);
  }
  expect([...seen].sort()).toEqual(Object.keys(TRANSITIONS).sort());
}, 600_000);

test("random schedules pass the same checks if short queues are packed", () => {
  let packedCount = 0;
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SCHEDULES / 2; seed++) {
    const world = new World(seed, {}, undefined, 1 + (seed % 2));
    try {
      expect(world.run().stalls).toHaveLength(0);
    } catch (error) {
      console.error(`To reproduce this failure, set PLASMID_FUZZ_SEED=${seed}`);
      throw error;
    }
    if (world.seen.has("packed")) packedCount++;
  }
  expect(packedCount).toBeGreaterThan(SCHEDULES / 10);
}, 600_000);

/** Returns the first schedule in which a planted fault has the expected symptom. Other checks may notice it too. */
function firstFailure(plant: Plant, symptom: RegExp): World | undefined {
  for (let seed = 0; seed < 2500; seed++) {
    const world = new World(seed, plant);
    try {
      world.run();
    } catch (error) {
      if (!symptom.test((error as Error).message)) continue;
      // The fault is the cause: without it, the same scenario passes.
      new World(seed).run();
      return world;
    }
  }
  return undefined;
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
          if (effect.type === "recall" && effect.isForced) world.perform({ type: "kill", worker: effect.worker });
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
    expect(firstFailure(plant, expected)).toBeDefined();
  });

  test("a wait in a cache keeps its slot, and the pool then names the waiting task once", () => {
    const world = firstFailure({ hidesCacheWaits: true }, /^hang/)!;
    expect(world.stalls).toHaveLength(1);
    const [{ holders, queued }] = world.stalls as [World["stalls"][number]];
    expect(holders.some(job => world.callOf(job).program.steps.some(({ type }) => type === "cache"))).toBe(true);
    expect(queued.length).toBeGreaterThan(0);
  });
});

test("the state machine and everything that it imports use no I/O, clock, timer or randomness", () => {
  const directory = join(root, "src", "tasks", "state-machine");
  const files = new Set(readdirSync(directory).map(name => join(directory, name)));
  const transpiler = new Bun.Transpiler({ loader: "ts" });
  const impure =
    /\b(Bun|process|Date|performance|globalThis|console|Math\.random|Promise|async|set(Timeout|Interval|Immediate)|queueMicrotask|Atomics|fetch\()/;
  for (const file of files) {
    // The transpiler removes comments and type imports.
    const code = transpiler.transformSync(readFileSync(file, "utf8"));
    // A comparison with the string "process" is no use of the global. Imports are checked below.
    expect([file, impure.exec(code.replace(/=== "process"|from "[^"]+"/g, ""))?.[0]]).toEqual([file, undefined]);
    for (const { path } of transpiler.scanImports(code)) {
      expect(path).toStartWith(".");
      files.add(join(dirname(file), path));
    }
  }
  const outside = [...files].filter(file => dirname(file) !== directory).map(file => relative(root, file));
  expect(outside.sort()).toEqual([
    "src/base/arrays/binary-search.ts",
    "src/base/async/backoff.ts",
    "src/tasks/protocol/pacing.ts",
    "src/tasks/timeouts.ts",
  ]);
});
