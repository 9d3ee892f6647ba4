/** A sort of three times the memory of three nodes that spill, compared with nodes whose memory holds all the data. */
import { root } from "../../scripts/paths.ts";
import { Pool } from "../../src/tasks/index.ts";
import { BenchCluster } from "../cluster/nodes.ts";
import { checkSorted, sort } from "../cluster/sort.ts";
import { diskDirectory, times } from "../run/bench.ts";
import { against, report } from "../run/report.ts";

const NODES = 3;
const CAPACITY_MIB = 32;
const BYTES = 3 * NODES * CAPACITY_MIB * 2 ** 20;
const WORKERS = ["--workers", "2", "--modules", root];
const SPILL = ["--spill", diskDirectory];

interface Run {
  readonly seconds: number;
  /** The highest private memory of any server. */
  readonly peakMib: number;
}

/** Sorts on a new cluster. */
async function measure(bytes: number, options: readonly string[], capacity = `${CAPACITY_MIB}MiB`): Promise<Run> {
  await using cluster = await BenchCluster.start(NODES, capacity, [...WORKERS, ...options]);
  await using pool = await Pool.connect(cluster.nodes[0]!.store.name, { directory: cluster.nodes[0]!.directory });
  // A small sort starts the workers, and compiles the code of servers and workers.
  await sort(pool, { bytes: 2 ** 20 });
  const start = performance.now();
  const sorting = sort(pool, { bytes });
  const peaks = await Promise.all(cluster.nodes.map(node => node.peakBytes(sorting)));
  const seconds = (performance.now() - start) / 1000;
  checkSorted(await sorting, { bytes });
  return { seconds, peakMib: Math.max(...peaks) / 2 ** 20 };
}

const spilling: Run[] = [];
const inMemory: Run[] = [];
const doubled: Run[] = [];
for (let round = 0; round < times(3, 1); round++) {
  spilling.push(await measure(BYTES, SPILL));
  inMemory.push(await measure(BYTES, [], "1GiB"));
  doubled.push(await measure(2 * BYTES, SPILL));
}
const secondsOf = (runs: readonly Run[]) => runs.map(run => run.seconds);
const peaksOf = (runs: readonly Run[]) => runs.map(run => run.peakMib);
report({
  what: "sort of three times the cluster's memory on three nodes",
  ...against("the same sort in memory", "s", secondsOf(spilling), secondsOf(inMemory)),
});
// A new server grows by compiled code and uncollected garbage, so only a comparison of sizes shows what the data adds.
report({
  what: "a server's peak private memory in a sort of twice that size",
  ...against("its peak in that sort", "MiB", peaksOf(doubled), peaksOf(spilling)),
});
