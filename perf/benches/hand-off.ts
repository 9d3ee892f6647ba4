/**
 * Passes one frame at a time to a waiting process, which reads all of it and answers. Plasmid has a new store with
 * default options. The peer is a ring of 32 MiB in a mapped file with an IPC message, on Bun for both runtimes, because
 * Node.js cannot map a file. The argument is the size of a frame, such as `6MiB`, or `6MiB-large-heap` for 500,000 live
 * records in each process. A quick run leaves Node.js out.
 */
import { quick } from "../run/bench.ts";
import { MIB, measure, RUNTIMES, reportCollections, reportMemory, reportRate, reportTail } from "../run/frames.ts";

const RING = "a ring in a mapped file";
const WAYS = ["get", "lease.use", "channel", "pool.run"] as const;
/** The start has the first writes to the pages of the store or the ring. The warm-up includes it. */
const START_MIB = quick ? 240 : 2048;
const WARM_UP_MIB = quick ? 240 : 4096;
const STEADY_MIB = quick ? 360 : 2048;

const variant = process.argv[2]!;
const mib = Number.parseInt(variant, 10);
const hasLargeHeap = variant.endsWith("large-heap");
const stream = {
  frameBytes: mib * MIB,
  warmUps: Math.round(WARM_UP_MIB / mib),
  frames: Math.round(STEADY_MIB / mib),
  records: hasLargeHeap ? 500_000 : 0,
};

const [ring, ...others] = await measure(stream, [
  { way: "ring", runtime: "Bun" },
  ...RUNTIMES.flatMap(runtime => WAYS.map(way => ({ way, runtime }))),
]);
for (const own of others) {
  const what = `${own.way}, ${mib} MiB${hasLargeHeap ? ", large heap" : ""}, ${own.runtime}`;
  reportRate(what, own, RING, ring!);
  reportRate(`${what}: start`, own, RING, ring!, ({ warmUpMs }) => warmUpMs.slice(0, Math.round(START_MIB / mib)));
  reportTail(what, own, RING, ring!);
  reportMemory(what, own);
  reportCollections(what, own, stream);
}
