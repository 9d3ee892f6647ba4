/**
 * Runs the same workload in 1, 2, 4 and 8 processes concurrently, and in Workers of one process. Each round measures
 * every workload and thread count for one short time window, so background load affects them all equally. Arguments
 * select workloads; the default is all.
 */
import { availableParallelism } from "node:os";
import type { Task } from "../contention/contender.ts";
import { ContenderPool, type Team } from "../contention/pool.ts";
import { ContentionRows, EIGHT, ONE, TWO } from "../contention/rows.ts";
import { measureWrites, secondWriteRow } from "../contention/second-write.ts";
import { Windows } from "../contention/series.ts";
import { SECOND_WRITE, WORKLOADS, type WorkloadName } from "../contention/workloads.ts";
import { cacheLineLatencyNs } from "../run/barrier.ts";
import { destroyStore, directory, newStore, quick, times } from "../run/bench.ts";
import { report } from "../run/report.ts";
import { randomFrom, shuffle } from "../stats/random.ts";
import { sampleOf } from "../stats/sample.ts";

const WORKERS = 2;
const TEAMS: readonly Team[] = quick
  ? [ONE, TWO, EIGHT]
  : [ONE, TWO, { kind: "processes", count: 4 }, EIGHT, { kind: "Workers", count: WORKERS }];
/**
 * How long all processes should run simultaneously in each measurement window. On a busy machine, the window is
 * extended up to `MAX_WINDOW_MS` to achieve that.
 */
const WINDOW_MS = quick ? 60 : 150;
const MAX_WINDOW_MS = 400;
/** How many trial measurements are run first, to estimate the machine's background load. */
const TRIALS = 5;
const WARM_UP = quick ? 50_000 : 100_000;
/** No new round starts after this time, once `MIN_ROUNDS` have run. */
const BUDGET_MS = quick ? 15_000 : 80_000;
const MIN_ROUNDS = 3;
const ROUNDS = quick ? 5 : 11;
/** How many times a cache line is passed between two cores in one measurement of their latency. */
const PASSES = 2_000;
const MEASUREMENTS_PER_ROUND = 10;

const chosen = process.argv.slice(2);
const isChosen = (name: string) => chosen.length === 0 || chosen.includes(name);
const workloads = (Object.keys(WORKLOADS) as WorkloadName[]).filter(isChosen);

/** Core-to-core cache line latencies in ns. Sampled every round, because a VM can move to other physical cores. */
const passes: number[] = [];

function measurePasses(): void {
  for (let i = 0; i < MEASUREMENTS_PER_ROUND; i++) {
    const ns = cacheLineLatencyNs(PASSES);
    if (ns !== undefined) passes.push(ns);
  }
}

/** Creates and fills a workload's store, then closes it so that this process holds no refs. */
function filledStore(work: WorkloadName): string {
  using store = newStore(WORKLOADS[work].options);
  WORKLOADS[work].fill(store);
  return store.name;
}

/** Returns how long each measurement should run: `WINDOW_MS`, extended to make up for time lost to other processes. */
async function windowMs(pool: ContenderPool): Promise<number> {
  let ns = 0;
  for (let i = 0; i < TRIALS; i++) ns += (await pool.work("arithmetic", TWO, WINDOW_MS))[0]!.ns;
  return Math.round(Math.min(MAX_WINDOW_MS, WINDOW_MS * ((TRIALS * WINDOW_MS * 1e6) / ns)));
}

async function measureWorkloads(): Promise<Windows> {
  const endMs = performance.now() + BUDGET_MS;
  const windows = new Windows();
  await using pool = await ContenderPool.start({
    directory,
    stores: new Map(workloads.map(work => [work, filledStore(work)])),
    processes: EIGHT.count,
    workers: quick ? 0 : WORKERS,
    warmUp: WARM_UP,
  });
  const ms = await windowMs(pool);
  const random = randomFrom(1);
  const cells = (["arithmetic", ...workloads] as Task[]).flatMap(task => TEAMS.map(team => ({ task, team })));
  for (let round = 0; round < MIN_ROUNDS || (round < ROUNDS && performance.now() < endMs); round++) {
    measurePasses();
    for (const { task, team } of shuffle([...cells], random)) {
      windows.add(task, team, await pool.work(task, team, ms), ms);
    }
  }
  return windows;
}

if (workloads.length > 0) {
  const windows = await measureWorkloads();
  if (passes.length > 0) report({ what: "cache line transfer between cores", unit: "ns", measured: sampleOf(passes) });
  const rows = new ContentionRows(windows, TEAMS, availableParallelism());
  for (const row of [rows.arithmetic(), ...workloads.map(work => rows.of(work))].flat()) report(row);
}
if (isChosen(SECOND_WRITE)) {
  report(secondWriteRow(Array.from({ length: times(9) }, () => measureWrites(newStore, destroyStore))));
}
