/**
 * Puts frames into a new store with default options, and drops their refs: after passing each to a task, after reading it,
 * or at once. The first is compared with passing the frame itself. There is no warm-up, so that all memory counts.
 */
import { quick } from "../run/bench.ts";
import { MIB, measure, RUNTIMES, reportMemory, reportRate, type Way } from "../run/frames.ts";

const TOTAL_MIB = quick ? 600 : 1500;

async function seriesOf(mib: number, ways: readonly Way[]) {
  const stream = { frameBytes: mib * MIB, warmUps: 0, frames: Math.floor(TOTAL_MIB / mib), records: 0 };
  const series = await measure(
    stream,
    RUNTIMES.flatMap(runtime => ways.map(way => ({ way, runtime }))),
  );
  return RUNTIMES.map(runtime => ({ runtime, series: series.filter(each => each.runtime === runtime) }));
}

for (const mib of [1, 6]) {
  for (const { runtime, series } of await seriesOf(mib, ["ref to a task", "pool.run", "get of a ref"])) {
    const what = `pool.run(f, store.put(frame)), ${mib} MiB, ${runtime}`;
    reportRate(what, series[0]!, "pool.run(f, frame)", series[1]!);
    reportMemory(what, series[0]!);
    reportMemory(`store.get(store.put(frame)), ${mib} MiB, ${runtime}`, series[2]!);
  }
}
for (const { runtime, series } of await seriesOf(16, ["dropped"]))
  reportMemory(`store.put(frame), 16 MiB, ${runtime}`, series[0]!);
