/** Empty tasks that run on another node, compared with the same tasks in the pool of the program's own node. */
import { root } from "../../scripts/paths.ts";
import type { ObjectRef } from "../../src/index.ts";
import { Pool } from "../../src/tasks/index.ts";
import { BenchCluster, type BenchNode, refOn } from "../cluster/nodes.ts";
import { rounds } from "../run/bench.ts";
import { latencyOf } from "../run/call-costs.ts";
import { against, report } from "../run/report.ts";
import { nothing, serverPid } from "../tasks/defined.ts";

const WARM_UPS = 5;
const MODES = [
  { what: "one at a time", batches: 200, size: 1 },
  { what: "many at once", batches: 1, size: 5000 },
] as const;

await using cluster = await BenchCluster.start(2, "256MiB", ["--workers", "2", "--modules", root]);
const [home, other] = cluster.nodes as [BenchNode, BenchNode];
await using pool = await Pool.connect(home.store.name, { directory: home.directory });
const near = refOn(other.store.put(0, { pin: true }), pool.store);
const remoteTask = nothing.with({ near });
await awaitOtherNode();

for (const mode of MODES) {
  const rates = { remote: [] as number[], local: [] as number[] };
  const ns = { remote: [] as number[], local: [] as number[] };
  for (const round of rounds(20, WARM_UPS)) {
    const remote = await perSecond(() => remoteTask.submit(), mode, round < 0 ? [] : ns.remote);
    const local = await perSecond(() => nothing.submit(), mode, round < 0 ? [] : ns.local);
    if (round < 0) continue;
    rates.remote.push(remote);
    rates.local.push(local);
  }
  report({
    what: `empty tasks on another node, ${mode.what}`,
    ...against("local tasks in a server's pool", "/s", rates.remote, rates.local),
    ...(mode.size === 1 && { calls: { own: latencyOf(ns.remote), peer: latencyOf(ns.local) } }),
  });
}

/** Until the other node is known to run tasks, they run at home in spite of `near`. */
async function awaitOtherNode(): Promise<void> {
  const homePid = await pool.get(serverPid.submit());
  for (const end = performance.now() + 30_000; (await pool.get(serverPid.with({ near }).submit())) === homePid;) {
    if (performance.now() > end) throw new Error("no task runs on the other node");
    await Bun.sleep(50);
  }
}

/** Returns the rate of tasks, and appends the time of each batch to `ns`. */
async function perSecond(
  submit: () => ObjectRef,
  { batches, size }: (typeof MODES)[number],
  ns: number[],
): Promise<number> {
  const start = performance.now();
  for (let i = 0; i < batches; i++) {
    const submitted = performance.now();
    await pool.store.get(Array.from({ length: size }, submit));
    ns.push((performance.now() - submitted) * 1e6);
  }
  return (batches * size * 1000) / (performance.now() - start);
}
