import { exactly, type Sample, sampleOf } from "../stats/sample.ts";

/** Calls per second in each round, for a team of concurrent threads and for a single process. */
export interface Rates {
  team: readonly number[];
  one: readonly number[];
}

/**
 * Returns the speed-up of several threads over one process, per round. A second core rarely doubles throughput, so the
 * result is scaled by the speed-up of a CPU-only arithmetic loop. A result of 2 means that the workload scales as well
 * as that loop does on two cores.
 */
export function besideOne(work: Rates, arithmetic: Rates, coresUsed: number): number[] {
  const gain = sampleOfKnown(relativeToMedian(arithmetic.team, arithmetic.one)).median;
  return relativeToMedian(work.team, work.one).map(ratio => (ratio / gain) * coresUsed);
}

/**
 * Divides each round's value by the median of `others`. The two were not measured at the same moment, so dividing round
 * by round would only add noise.
 */
export function relativeToMedian(rounds: readonly number[], others: readonly number[]): number[] {
  const { median } = sampleOfKnown(others);
  return rounds.map(value => value / median);
}

/** How many cores `count` threads can use simultaneously. */
export function coresUsed(count: number, cores: number): number {
  return Math.min(count, cores);
}

/** Summarizes per-round results, skipping those that are NaN or infinite. If none remain, the summary is NaN. */
export function sampleOfKnown(rounds: readonly number[]): Sample {
  const values = rounds.filter(Number.isFinite);
  return values.length === 0 ? exactly(Number.NaN) : sampleOf(values);
}

/** The ratio of the slowest thread's calls to the fastest's, or 0 if there were no calls. */
export function evenness(calls: readonly number[]): number {
  const max = Math.max(...calls);
  return max === 0 ? 0 : Math.min(...calls) / max;
}
