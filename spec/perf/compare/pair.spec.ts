/** Runs pairs of processes, which start and take turns in a random order. */
import { afterAll, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { slowedInTypeScript, withIterations } from "../../../perf/compare/injected-regression.ts";
import { runPair } from "../../../perf/compare/pair.ts";
import { pinToOneCore } from "../../../perf/compare/pin.ts";
import { thisTree } from "../../../perf/compare/revision.ts";
import { RunDirectories } from "../../../perf/run/run-directories.ts";
import { randomFrom } from "../../../perf/stats/random.ts";

const directories = new RunDirectories();
afterAll(() => directories[Symbol.dispose]());

/** The warm-up is long enough to compile all code on both sides. */
const BUDGET = { warmUpMs: 300, sliceMs: 10, slices: 9 };

/** Peeks that take ten times as long, so that no noise can hide which side they are on. */
const slow = withIterations(slowedInTypeScript(), 100);

test("the ratio compares the second side with the first, in whichever order they run", async () => {
  for (const seed of [1, 2]) {
    const run = (sides: [ReturnType<typeof thisTree>, ReturnType<typeof thisTree>]) =>
      runPair("peek", sides, pinToOneCore(), BUDGET, directories.memory, randomFrom(seed));
    const slower = await run([thisTree(), slow]);
    expect(slower.ratio).toBeGreaterThan(0.3);
    expect((await run([slow, thisTree()])).ratio).toBeLessThan(-0.3);
  }
}, 60_000);

test("a side that cannot run is reported, and the process of the other side exits", async () => {
  const broken = { ...thisTree(), library: "/nowhere/libplasmid.so" };
  const pair = runPair("peek", [thisTree(), broken], pinToOneCore(), BUDGET, directories.memory, randomFrom(1));
  await expect(pair).rejects.toThrow("worker.ts");
  expect(readFileSync(`/proc/self/task/${process.pid}/children`, "utf8")).toBe("");
}, 60_000);
