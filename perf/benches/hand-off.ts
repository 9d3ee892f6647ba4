/**
 * Passes one frame at a time to a waiting process, which reads all of it and answers. Plasmid has a new store with
 * default options. The peer is a ring of 32 MiB in a mapped file with an IPC message, on Bun for both runtimes, because
 * Node.js cannot map a file. The argument is the size of a frame, such as `6MiB`, or `6MiB-large-heap` for 500,000 live
 * records in each process. A quick run leaves Node.js out.
 */
import { quick } from "../run/bench.ts";
import { MIB, measure, RUNTIMES, reportCollections, reportMemory, reportRate, reportTail } from "../run/frames.ts";

const RING = "a ring in a mapped file";
const GOALS = {
  get: { Bun: 0.7, "Node.js": 0.7 },
  "lease.use": { Bun: 0.8, "Node.js": 0.7 },
  channel: { Bun: 0.7, "Node.js": 0.7 },
  "pool.run": { Bun: 0.5, "Node.js": 0.5 },
} as const;
/** Twice the ring's 99th percentile. */
const TAIL_GOAL = 0.5;
/** The warm-up has the first writes to the store's pages. */
const WARM_UP_MIB = 240;
const TIMED_MIB = quick ? 360 : 900;

const variant = process.argv[2]!;
const mib = Number.parseInt(variant, 10);
const hasLargeHeap = variant.endsWith("large-heap");
const stream = {
  frameBytes: mib * MIB,
  warmUps: WARM_UP_MIB / mib,
  frames: TIMED_MIB / mib,
  records: hasLargeHeap ? 500_000 : 0,
};

const ways = Object.keys(GOALS) as (keyof typeof GOALS)[];
const [ring, ...others] = await measure(stream, [
  { way: "ring", runtime: "Bun" },
  ...RUNTIMES.flatMap(runtime => ways.map(way => ({ way, runtime }))),
]);
for (const own of others) {
  const what = `${own.way}, ${mib} MiB${hasLargeHeap ? ", large heap" : ""}, ${own.runtime}`;
  reportRate(what, own, RING, ring!, GOALS[own.way as keyof typeof GOALS][own.runtime]);
  reportTail(what, own, RING, ring!, TAIL_GOAL);
  reportMemory(what, own);
  reportCollections(what, own, stream);
}
