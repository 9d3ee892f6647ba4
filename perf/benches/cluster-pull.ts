/** A get of 256 MiB from another node, compared with a raw TCP transfer between two C programs. */
import { checkLargeObject, freeEverywhere, largeObject } from "../cluster/large-object.ts";
import { BenchCluster, refOn } from "../cluster/nodes.ts";
import { RawStream } from "../cluster/raw-stream.ts";
import { rounds } from "../run/bench.ts";
import { report, withinBudget } from "../run/report.ts";
import { exactly, quotients, sampleOf } from "../stats/sample.ts";

const MIB = 2 ** 20;
const BYTES = 256 * MIB;
const WARM_UPS = 3;

await using cluster = await BenchCluster.start(2, "640MiB");
using raw = await RawStream.start(BYTES);
const [home, reader] = cluster.nodes as [(typeof cluster.nodes)[0], (typeof cluster.nodes)[0]];
const rates = { pull: [] as number[], raw: [] as number[] };
const extra = { sender: 0, receiver: 0 };
for (const round of rounds(40, WARM_UPS)) {
  const ref = largeObject(home.store, BYTES, WARM_UPS + round);
  const remote = refOn(ref, reader.store);
  const start = performance.now();
  const pull = reader.store.get(remote).then(value => ({ value, ms: performance.now() - start }));
  const [{ value, ms }, sender, receiver] = await Promise.all([pull, home.extraBytes(pull), reader.extraBytes(pull)]);
  checkLargeObject(value, BYTES, WARM_UPS + round);
  freeEverywhere([
    [reader.store, remote],
    [home.store, ref],
  ]);
  (value.buffer as ArrayBuffer).transfer(0);
  const ns = await raw.receive();
  if (round < 0) continue;
  rates.pull.push(BYTES / ms / 1e6);
  rates.raw.push(BYTES / ns);
  extra.sender = Math.max(extra.sender, sender / MIB);
  extra.receiver = Math.max(extra.receiver, receiver / MIB);
}
const ratio = sampleOf(quotients(rates.pull, rates.raw));
report({
  what: "pull of 256 MiB from another node",
  unit: "GB/s",
  measured: sampleOf(rates.pull),
  limit: { what: "raw TCP", measured: sampleOf(rates.raw) },
  ratio,
});
for (const [side, mib] of Object.entries(extra))
  report({ what: `extra memory of the ${side} during that pull`, unit: "MiB", ...withinBudget(16, exactly(mib)) });
