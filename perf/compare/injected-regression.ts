import { cpSync, existsSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buildCore } from "../../scripts/build/setup.ts";
import { builtLibrary, root } from "../../scripts/paths.ts";
import { median } from "../stats/median.ts";
import { type Budget, runPair, type Side } from "./pair.ts";
import type { Pin } from "./pin.ts";
import { RevisionError, thisTree } from "./revision.ts";

/** The environment variable with the number of extra iterations that slow `peek` down; 0 disables them. */
const ITERATIONS_VARIABLE = "PLASMID_PERF_TURNS";

/** Builds a core whose `plasmid_peek` first runs a delay loop (perf/native/slowed.c). */
async function slowedInC(): Promise<Side> {
  await buildCore("release", ["plasmid_slowed"], { timeoutMs: 600_000 }).catch((cause: Error) => {
    throw new RevisionError(cause.message, { cause });
  });
  return { ...thisTree(), library: join(root, "build", "release", "perf", "libplasmid_slowed.so") };
}

/**
 * Returns a copy of the sources in build/ with an injected regression. Every tenth peek does a configurable number of
 * extra peeks, so one extra peek costs exactly 10%. A delay loop would have an unpredictable cost, because the CPU
 * would overlap it with the peek.
 */
export function slowedInTypeScript(): Side {
  const tree = join(root, "build", "perf", "slowed");
  rmSync(tree, { recursive: true, force: true });
  cpSync(join(root, "src"), join(tree, "src"), { recursive: true });
  cpSync(join(root, "package.json"), join(tree, "package.json"));
  if (!existsSync(join(tree, "csrc"))) symlinkSync(join(root, "csrc"), join(tree, "csrc"));
  renameSync(join(tree, "src", "index.ts"), join(tree, "src", "unslowed.ts"));
  writeFileSync(join(tree, "src", "index.ts"), SLOWED);
  return { tree, library: builtLibrary("release") };
}

const SLOWED = `
export * from "./unslowed.ts";
import { Store } from "./unslowed.ts";
const more = Number(process.env.${ITERATIONS_VARIABLE} ?? 0);
const peek = Store.prototype.peek;
let left = 10;
Store.prototype.peek = function (target) {
  if (--left === 0) {
    left = 10;
    for (let i = 0; i < more; i++) peek.call(this, target);
  }
  return peek.call(this, target);
};
`;

/** Returns two builds to compare, of which the second has a 10% regression injected in TypeScript. */
export function tenthInTypeScript(): [base: Side, slower: Side] {
  const slowed = slowedInTypeScript();
  return [withIterations(slowed, 0), withIterations(slowed, 1)];
}

/** The length of the delay loop in the first measurement: long enough to stand out from noise on any machine. */
const FIRST_ITERATIONS = 10_000;
/**
 * The slowdowns that calibration aims at in turn. The first is close to the target, because the loop's cost is not quite
 * proportional to its length, but still large enough to measure with few pairs.
 */
const SLOWDOWNS = [0.3, 0.1];
/** A smaller measured slowdown is noise, and must not make the loop arbitrarily long. */
const MIN_SLOWDOWN = 0.05;
const PAIRS = 5;

/** Finds the length of the delay loop that costs 10%. `slowdownAt` measures a length, and returns 0.1 for 10%. */
export async function calibrate(slowdownAt: (iterations: number) => Promise<number>): Promise<number> {
  let iterations = FIRST_ITERATIONS;
  for (const target of SLOWDOWNS)
    iterations = Math.ceil((iterations * target) / Math.max(MIN_SLOWDOWN, await slowdownAt(iterations)));
  return iterations;
}

/**
 * Returns two builds to compare, of which the second has a 10% regression injected in C. The delay loop is calibrated
 * first, because its cost depends on the machine. Both builds use the slowed library, so that they differ only in the
 * loop's iteration count.
 */
export async function tenthInC(
  pin: Pin,
  budget: Budget,
  directory: string,
  random: () => number,
): Promise<[base: Side, slower: Side]> {
  const slowed = await slowedInC();
  const base = withIterations(slowed, 0);
  const iterations = await calibrate(async count => {
    const ratios: number[] = [];
    for (let i = 0; i < PAIRS; i++)
      ratios.push((await runPair("peek", [base, withIterations(slowed, count)], pin, budget, directory, random)).ratio);
    return Math.expm1(median(ratios));
  });
  return [base, withIterations(slowed, iterations)];
}

export function withIterations(side: Side, iterations: number): Side {
  return { ...side, env: { [ITERATIONS_VARIABLE]: String(iterations) } };
}
