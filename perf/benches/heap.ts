/** Heap occupancy at the first allocation failure, measured by perf/native/programs/heap.c. */
import { join } from "node:path";
import { quick } from "../run/bench.ts";
import { buildDirectory } from "../run/build-directory.ts";
import { report, withinBudget } from "../run/report.ts";
import { exactly, type Sample } from "../stats/sample.ts";

const program = join(buildDirectory, "perf_heap");
const seeds = quick ? 3 : 20;
const { stdout, exitCode } = Bun.spawnSync([program, String(seeds)], { stderr: "inherit" });
if (exitCode !== 0) throw new Error(`${program} exited with ${exitCode}`);
const text = stdout.toString();

/** Parses an allocator's occupancy from the C program's output. `p` is the probability that a step frees an object. */
function occupancy(p: string, allocator: string): Sample {
  const line = new RegExp(`^ +${p} +${allocator} +([\\d.]+) +([\\d.]+) +([\\d.]+)`, "m").exec(text);
  if (line === null) throw new Error(`${program} did not print ${allocator} at ${p}:\n${text}`);
  const [median, low, high] = line.slice(1).map(Number) as [number, number, number];
  return { median, low, high, count: seeds };
}

for (const p of ["0.45", "0.48"]) {
  const ours = occupancy(p, "plasmid");
  const firstFit = occupancy(p, "first fit");
  report({
    what: `heap occupancy at the first failure, p = ${p}`,
    unit: "",
    better: "more",
    measured: ours,
    limit: { what: "address-ordered first fit", measured: firstFit },
    note: `min..max of ${seeds} seeds`,
  });
}

const { median, low } = occupancy("0.45", "plasmid");
for (const [seed, occupied, budget] of [
  ["median", median, 8],
  ["worst", low, 12],
] as const) {
  report({
    what: `unused heap at the first failure, p = 0.45, ${seed} seed`,
    unit: "%",
    ...withinBudget(budget, exactly(100 * (1 - occupied))),
  });
}
