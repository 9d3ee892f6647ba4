/**
 * `bun perf/count/worker.ts TREE PROBE TIMES`: warms a probe up, then runs it `TIMES` and `2 * TIMES` times. Callgrind
 * counts only those two runs, and writes a profile for each.
 */
import { dlopen } from "bun:ffi";
import { join } from "node:path";
import { loadTree } from "../compare/tree.ts";
import { PROBES } from "../probes/list.ts";
import { buildDirectory } from "../run/build-directory.ts";

const { symbols } = dlopen(join(buildDirectory, "libperf_counting.so"), {
  counting_start: { args: [], returns: "i32" },
  counting_stop: { args: [], returns: "void" },
});
const WARM_UPS = 5;

const [tree, name, times] = process.argv.slice(2) as [string, string, string];
const { batch, end } = await PROBES[name]!.start(await loadTree(tree));
for (let i = 0; i < WARM_UPS; i++) await batch(Number(times));
for (const count of [Number(times), 2 * Number(times)]) {
  // Start both runs with a clean heap, so that collections happen at the same points.
  Bun.gc(true);
  if (symbols.counting_start() !== 0) throw new Error("not running under Callgrind");
  await batch(count);
  symbols.counting_stop();
}
end();
