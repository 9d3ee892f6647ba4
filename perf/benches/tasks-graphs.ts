/**
 * How well graphs of tasks fill 16 workers: those of a local pool, of a server, or of four nodes. The tasks block
 * without using a processor, so two cores can stand in for sixteen.
 */
import { root } from "../../scripts/paths.ts";
import type { ObjectRef } from "../../src/index.ts";
import { type ConnectedPool, Pool } from "../../src/tasks/index.ts";
import { BenchCluster, BenchNode } from "../cluster/nodes.ts";
import { rounds } from "../run/bench.ts";
import { against, report } from "../run/report.ts";
import { block } from "../tasks/defined.ts";
import { type GraphTask, graphOf, idealMs, SHAPES } from "../tasks/graphs.ts";
import { openPool } from "../tasks/pool.ts";

const WORKERS = 16;
const NODES = 4;
const CAPACITY = "64MiB";
const START_TIMEOUT_MS = 60_000;

await using stack = new AsyncDisposableStack();
const flagsFor = (workers: number) => ["--workers", String(workers), "--modules", root];
const connect = ({ store, directory }: BenchNode) => Pool.connect(store.name, { directory });
const POOLS: Record<string, readonly [where: string, open: () => Promise<Pool | ConnectedPool>]> = {
  local: ["in a local pool", () => openPool({ workers: WORKERS, capacity: CAPACITY })],
  server: [
    "in a server's pool",
    async () => connect(stack.use(await BenchNode.start("server", CAPACITY, undefined, flagsFor(WORKERS)))),
  ],
  cluster: [
    `on ${NODES} nodes`,
    async () => connect(stack.use(await BenchCluster.start(NODES, CAPACITY, flagsFor(WORKERS / NODES))).nodes[0]!),
  ],
};

const [where, open] = POOLS[process.argv[2]!]!;
const pool = stack.use(await open());
for (const end = performance.now() + START_TIMEOUT_MS; (await occupyWorkers()) < WORKERS;)
  if (performance.now() > end) throw new Error(`fewer than ${WORKERS} workers run tasks ${where}`);

const graphs = Object.entries(SHAPES).map(([name, shape]) => ({
  name,
  tasks: graphOf(shape, WORKERS),
  times: [] as number[],
}));
for (const round of rounds(3, 1)) {
  for (const { tasks, times } of graphs) {
    const ms = await run(tasks);
    if (round >= 0) times.push(ms);
  }
}
for (const { name, tasks, times } of graphs) {
  const ideal = Array(times.length).fill(idealMs(tasks, WORKERS));
  report({ what: `${name}, ${WORKERS} workers ${where}`, ...against("an ideal scheduler", "ms", times, ideal) });
}

/** Returns the number of workers that took part. */
async function occupyWorkers(): Promise<number> {
  return new Set(await Promise.all(Array.from({ length: 2 * WORKERS }, () => pool.run(block, 100)))).size;
}

/** Returns the time from the first submission until all results are read. */
async function run(tasks: readonly GraphTask[]): Promise<number> {
  const refs = new Map<GraphTask, ObjectRef<number>>();
  const start = performance.now();
  for (const task of tasks) refs.set(task, block.submit(task.ms, ...task.inputs.map(input => refs.get(input)!)));
  await pool.store.get([...refs.values()]);
  return performance.now() - start;
}
