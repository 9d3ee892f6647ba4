/** A get of a list of 10,000 refs to objects on another node, compared with the same get on that node. */
import { freeEverywhere } from "../cluster/large-object.ts";
import { BenchCluster, refOn } from "../cluster/nodes.ts";
import { times } from "../run/bench.ts";
import { against, report } from "../run/report.ts";

const REFS = 10_000;
const WARM_UPS = 3;
const PAUSE_MS = 500;
const LOCAL_GETS = 50;

await using cluster = await BenchCluster.start(2, "256MiB");
const [home, reader] = cluster.nodes.map(({ store }) => store);
const rates = { remote: [] as number[], local: [] as number[] };
for (let round = 0; round < WARM_UPS + times(40, 10); round++) {
  const refs = home!.putMany(Array.from({ length: REFS }, (_, i) => i));
  const list = home!.put(refs);
  const remote = refOn(list, reader!);
  const start = performance.now();
  const got = await reader!.get(remote);
  const ms = performance.now() - start;
  if ((await reader!.get(got[REFS - 1]!)) !== REFS - 1) throw new Error("the last ref is wrong");
  const localStart = performance.now();
  for (let i = 0; i < LOCAL_GETS; i++) await home!.get(list);
  const localMs = (performance.now() - localStart) / LOCAL_GETS;
  freeEverywhere([[home!, list], ...refs.map(ref => [home!, ref] as const)]);
  await Bun.sleep(PAUSE_MS);
  if (round < WARM_UPS) continue;
  rates.remote.push((REFS / ms) * 1000);
  rates.local.push((REFS / localMs) * 1000);
}
report({
  what: "refs of a list of 10,000 objects on another node",
  ...against("the same get on that node", "/s", rates.remote, rates.local),
});
