/**
 * `bun perf/compare/worker.ts TREE PROBE WARM-UP-MS SLICE-MS`: one of the two processes in a comparison. It loads a
 * checkout's code and calibrates how many repetitions fill a slice (a timed batch of SLICE-MS). It then runs one slice
 * per request, and responds with the ns per repetition. Warm-up slices recalibrate the count, because JIT compilation
 * speeds the code up.
 */
import { now } from "mitata/src/lib.mjs";
import { PROBES } from "../probes/list.ts";
import { requests, respond } from "../run/child.ts";
import { type Batch, slice } from "../run/slice.ts";
import type { Phase } from "./pair.ts";
import { loadTree } from "./tree.ts";

const [tree, name, warmUpMs, sliceMs] = process.argv.slice(2) as [string, string, string, string];

const countFor = (ns: number) => Math.max(1, Math.round((Number(sliceMs) * 1e6) / Math.max(ns, 0.1)));

/** Repeats the probe for the time of the warm-up, and returns how many repetitions take `sliceMs`. */
async function warmUp(batch: Batch): Promise<number> {
  const until = now() + Number(warmUpMs) * 1e6;
  let count = 1;
  for (;;) {
    const target = countFor(await slice(batch, count));
    reset?.();
    if (now() >= until && count * 2 >= target) return target;
    count = Math.min(count * 4, target);
  }
}

const { batch, reset, end } = await PROBES[name]!.start(await loadTree(tree));
let count = await warmUp(batch);
respond("ready");
for await (const phase of requests<Phase>()) {
  const ns = await slice(batch, count);
  reset?.();
  if (phase === "warm up") count = countFor(ns);
  respond(ns);
}
end();
