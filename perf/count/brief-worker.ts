/**
 * `bun perf/count/brief-worker.ts TREE PROBE...`: warms all probes up, then has Callgrind write a profile for each of
 * their batches. It starts counting only once, because Callgrind then translates all code again, which takes seconds.
 */
import { dlopen } from "bun:ffi";
import { join } from "node:path";
import { loadTree } from "../compare/tree.ts";
import { PROBES } from "../probes/list.ts";
import type { Started } from "../probes/probe.ts";
import { buildDirectory } from "../run/build-directory.ts";
import { BRIEF, BRIEF_BATCHES, NEEDS_NEW_STORE } from "./counted.ts";

const { symbols } = dlopen(join(buildDirectory, "libperf_counting.so"), {
  counting_start: { args: [], returns: "i32" },
  counting_dump: { args: [], returns: "void" },
  counting_stop: { args: [], returns: "void" },
});
/** The codec samples objects at random, and generates code for a shape after a few hundred. One large message has enough. */
const WARM_UPS = { small: 24, large: 2 };

const tree = await loadTree(process.argv[2]!);
const started: Started[] = [];

async function start(name: string): Promise<Started> {
  const probe = await PROBES[name]!.start(tree);
  started.push(probe);
  return probe;
}

const probes: (Started & { name: string; times: number })[] = [];
for (const name of process.argv.slice(3)) probes.push({ ...(await start(name)), name, times: BRIEF[name]! });
// Large messages go first, because their shapes could displace those of the small ones.
for (const { batch, times } of probes.toSorted((a, b) => a.times - b.times))
  for (let i = 0; i < WARM_UPS[times === 1 ? "large" : "small"]; i++) await batch(times);

const batches: (() => unknown)[] = [];
for (const probe of probes) {
  for (let i = 0; i < BRIEF_BATCHES; i++) {
    const { batch } = NEEDS_NEW_STORE.has(probe.name) ? await start(probe.name) : probe;
    // A store's first call is not typical.
    if (batch !== probe.batch) await batch(1);
    batches.push(() => batch(probe.times));
  }
}
if (symbols.counting_start() !== 0) throw new Error("not running under Callgrind");
for (const batch of batches) {
  await batch();
  symbols.counting_dump();
}
symbols.counting_stop();
for (const { end } of started) end();
