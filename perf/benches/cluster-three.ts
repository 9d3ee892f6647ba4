/** Three nodes fetch the same 1 GiB from a fourth concurrently, compared with three raw TCP streams. */
import type { Store } from "../../src/index.ts";
import { checkLargeObject, freeEverywhere, largeObject } from "../cluster/large-object.ts";
import { BenchCluster, refOn } from "../cluster/nodes.ts";
import { RawStream } from "../cluster/raw-stream.ts";
import { times } from "../run/bench.ts";
import { report } from "../run/report.ts";
import { quotients, sampleOf } from "../stats/sample.ts";

const BYTES = 2 ** 30;
const WARM_UPS = 1;

await using cluster = await BenchCluster.start(4, "2200MiB");
using raw = await RawStream.start(BYTES);
const [home, ...readers] = cluster.nodes.map(({ store }) => store);
const rates = { pulls: [] as number[], raw: [] as number[] };
for (let round = 0; round < WARM_UPS + times(12, 5); round++) {
  const ref = largeObject(home!, BYTES, round);
  const refs = readers.map(reader => [reader, refOn(ref, reader)] as const);
  const start = performance.now();
  const values = await Promise.all(refs.map(([reader, remote]) => reader.get(remote)));
  const pullNs = (performance.now() - start) * 1e6;
  for (const value of values) checkLargeObject(value, BYTES, round);
  freeEverywhere([...refs, [home!, ref]]);
  for (const value of values) (value.buffer as ArrayBuffer).transfer(0);
  await untilFree(home!);
  const rawNs = Math.max(...(await Promise.all(readers.map(() => raw.receive()))));
  if (round < WARM_UPS) continue;
  rates.pulls.push((readers.length * BYTES) / pullNs);
  rates.raw.push((readers.length * BYTES) / rawNs);
}
/**
 * Waits until the store has room for the next round. The previous object's memory is only released once the array used
 * to write it has been garbage collected.
 */
async function untilFree(store: Store): Promise<void> {
  for (const end = performance.now() + 10_000; store.stats().used > BYTES / 2; await Bun.sleep(5)) {
    if (performance.now() > end) throw new Error("the previous round's object was not freed");
    Bun.gc(true);
  }
}

const ratio = sampleOf(quotients(rates.pulls, rates.raw));
report({
  what: "1 GiB to three nodes at once",
  unit: "GB/s",
  measured: sampleOf(rates.pulls),
  limit: { what: "three raw streams", measured: sampleOf(rates.raw) },
  ratio,
});
