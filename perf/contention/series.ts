import { Histogram } from "../stats/histogram.ts";
import type { Task, WindowResult } from "./contender.ts";
import type { Team } from "./pool.ts";
import { evenness } from "./ratios.ts";

/**
 * The results of one workload at one thread count, with one value per round. A value is NaN if background load left too
 * little undisturbed time to measure.
 */
export interface Series {
  /** The calls per second of all threads together. */
  totals: number[];
  /** The calls per second of the slowest and the fastest thread. */
  slowest: number[];
  fastest: number[];
  evenness: number[];
  /** The average number of cores that the threads used together. */
  cores: number[];
  waits: Histogram;
}

/** A measurement is discarded if less than this much of it was free of preemptions. */
const MIN_NS = 5e5;

/** Collects the measurements, grouped by workload and by number of processes or Workers. */
export class Windows {
  readonly #series = new Map<string, Series>();

  /** Returns the results of a task at a given thread count, creating an empty series on first use. */
  of(task: Task, { kind, count }: Team): Series {
    const key = `${task} ${count} ${kind}`;
    let series = this.#series.get(key);
    if (series === undefined) {
      series = { totals: [], slowest: [], fastest: [], evenness: [], cores: [], waits: new Histogram() };
      this.#series.set(key, series);
    }
    return series;
  }

  add(task: Task, team: Team, results: readonly WindowResult[], ms: number): void {
    const series = this.of(task, team);
    const rates = results.map(({ calls, ns }) => (ns < MIN_NS ? Number.NaN : (calls * 1e9) / ns));
    series.totals.push(rates.reduce((a, b) => a + b));
    series.slowest.push(Math.min(...rates));
    series.fastest.push(Math.max(...rates));
    series.evenness.push(evenness(rates));
    series.cores.push(results.reduce((sum, { coreNs }) => sum + coreNs, 0) / (ms * 1e6));
    for (const { waits } of results) series.waits.add(Histogram.from(waits));
  }
}
