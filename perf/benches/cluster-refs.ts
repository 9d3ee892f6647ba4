/** A get of a list of 10,000 refs to objects on another node. */
import { freeEverywhere } from "../cluster/large-object.ts";
import { BenchCluster, refOn } from "../cluster/nodes.ts";
import { times } from "../run/bench.ts";
import { report } from "../run/row.ts";
import { sampleOf } from "../stats/sample.ts";

const REFS = 10_000;
const WARM_UPS = 3;
const PAUSE_MS = 500;

await using cluster = await BenchCluster.start(2, "256MiB");
const [home, reader] = cluster.nodes.map(({ store }) => store);
const rates: number[] = [];
for (let round = 0; round < WARM_UPS + times(40, 10); round++) {
  const refs = home!.putMany(Array.from({ length: REFS }, (_, i) => i));
  const list = home!.put(refs);
  const remote = refOn(list, reader!);
  const start = performance.now();
  const got = await reader!.get(remote);
  const ms = performance.now() - start;
  if ((await reader!.get(got[REFS - 1]!)) !== REFS - 1) throw new Error("the last ref is wrong");
  freeEverywhere([[home!, list], ...refs.map(ref => [home!, ref] as const)]);
  await Bun.sleep(PAUSE_MS);
  if (round >= WARM_UPS) rates.push((REFS / ms) * 1000);
}
const measured = sampleOf(rates);
report({
  what: "refs of a list of 10,000 objects on another node",
  unit: "/s",
  measured,
  goal: "at least 100,000/s",
  reached: measured.median >= 100_000,
});
