/**
 * Measures `pool.map` over 3,000,000 flights in 200 chunks with two workers. The chunks are passed either as values,
 * which `map` must first put into the store, or as refs. One baseline runs the same function in this process. The other
 * runs it in two threads that already hold half of the chunks each, which shows the best that two cores can achieve.
 */
import { times } from "../run/bench.ts";
import { flightColumns } from "../run/flights.ts";
import { report } from "../run/report.ts";
import { quotients, sampleOf } from "../stats/sample.ts";
import { findLateAirports } from "../tasks/defined.ts";
import { openPool } from "../tasks/pool.ts";

const CHUNKS = 200;
const WARM_UPS = 2;

const { delay, distance, origin } = await flightColumns();
const size = Math.ceil(delay.length / CHUNKS);
const chunks = Array.from({ length: CHUNKS }, (_, i) => {
  const part = <T extends { subarray(from: number, to: number): T }>(column: T) =>
    column.subarray(i * size, (i + 1) * size);
  return { delay: part(delay), distance: part(distance), origin: part(origin) };
});
await using pool = await openPool({ capacity: "256MiB" });
const threads = await Promise.all([chunks.slice(0, CHUNKS / 2), chunks.slice(CHUNKS / 2)].map(startThread));
const refs = pool.store.putMany(chunks);
const expected = chunks.map(chunk => findLateAirports.run(chunk));
const variants = {
  values: () => pool.map(findLateAirports, chunks),
  refs: () => pool.map(findLateAirports, refs),
  here: async () => chunks.map(chunk => findLateAirports.run(chunk)),
  threads: () => Promise.all(threads.map(thread => request(thread, null))),
};
const ms: Record<keyof typeof variants, number[]> = { values: [], refs: [], here: [], threads: [] };
for (let round = 0; round < WARM_UPS + times(20, 5); round++) {
  for (const name of Object.keys(variants) as (keyof typeof variants)[]) {
    const start = performance.now();
    const found = await variants[name]();
    if (round >= WARM_UPS) ms[name].push(performance.now() - start);
    if (name !== "threads" && !Bun.deepEquals(found, expected)) throw new Error("the pool returned the wrong delays");
  }
}
for (const thread of threads) thread.terminate();
reportMap("map over 200 chunks of 3,000,000 flights", ms.values);
reportMap("map over refs to these chunks", ms.refs);

function reportMap(what: string, elapsed: number[]): void {
  const row = { what, unit: "ms", measured: sampleOf(elapsed) };
  const ratio = sampleOf(quotients(ms.here, elapsed));
  report({
    ...row,
    limit: { what: "one process", measured: sampleOf(ms.here) },
    ratio,
  });
  const ofThreads = sampleOf(quotients(ms.threads, elapsed));
  report({
    ...row,
    limit: { what: "two threads that already hold the chunks", measured: sampleOf(ms.threads) },
    ratio: ofThreads,
  });
}

async function startThread(part: typeof chunks): Promise<Worker> {
  const thread = new Worker(new URL("../tasks/late-worker.ts", import.meta.url));
  await request(thread, part);
  return thread;
}

/** Sends a message and waits for the reply. */
function request(thread: Worker, message: unknown): Promise<void> {
  return new Promise(resolve => {
    thread.onmessage = () => resolve();
    thread.postMessage(message);
  });
}
