import type { HistogramJson } from "../stats/histogram.ts";
import type { Sample } from "../stats/sample.ts";

/** The caption that explains `Row.ratio` in the output. */
export const RATIO = "times as good as the limit or peer: above 1 is better";

/** The name of a fixed limit. Exceeding it fails the run on any machine. */
export const BUDGET = "the budget";

/** One result of a benchmark, shown as a row of the results table. */
export interface Row {
  /** The name of the measured operation. */
  what: string;
  /** The unit of `measured` and of the baseline in `limit`, such as "GB/s". */
  unit: string;
  measured: Sample;
  /** Which direction is better. Defaults to more for rates ("/s") and less otherwise. Required if there is no unit. */
  better?: "more" | "less";
  /** The bytes that one repetition transfers, if the unit is one of time. */
  bytes?: number;
  /** The baseline, measured in the same run: a hardware limit such as memcpy, or a competing library. */
  limit?: { what: string; measured: Sample };
  /**
   * The speed-up over the baseline: measured / limit for rates, limit / measured for times and sizes. Where possible,
   * it is computed round by round, so that noise affecting both cancels.
   */
  ratio?: Sample;
  /**
   * For a row without a limit, in which less is better: compares the measurement itself with this machine's baseline.
   * Up to this value, any difference counts as noise.
   */
  tolerated?: number;
  /**
   * For a speed that may depend on several cores: the rate of a copy on all cores at that time, in GB/s. A row that has
   * only fallen along with it has not regressed. `bun perf` measures it around the benchmark, if the row lacks it.
   */
  allCores?: number;
  /** Withholds the standing, for example because other programs were busy. */
  isInconclusive?: boolean;
  /** The row's score (`scoreOf`) in this machine's baseline. `bun perf` adds it, like `standing` and `repeats`. */
  baseline?: number;
  /** Missing if the row has no score. */
  standing?: Standing;
  /** Further measurements in new processes, if the row was below. They only affect `standing`. */
  repeats?: Repeat[];
  /** What one call costs with Plasmid and with the baseline. */
  calls?: { own: CallCosts; peer: CallCosts };
  /** Printed below the row. */
  note?: string;
  /** If set, the dashboard's chart of throughput by size plots this result on the series `line`, at size `bytes`. */
  point?: { line: string; bytes: number };
  /** The latency distribution of individual operations, in ns. */
  latencies?: HistogramJson;
  /**
   * Set only by the `contention` benchmark: the workload and thread count that this row measured, and how it scaled.
   */
  crowd?: ScalingResult;
}

/**
 * How a row compares with its budget, or with this machine's baseline, which a "new" row starts. Only "below" fails the
 * run. "machine" means worse, but with unchanged code or along with `allCores`. "unsure" means inconclusive repeats.
 */
export type Standing = "new" | "above" | "machine" | "unsure" | "below";

/** A row's result in a further run of its benchmark. It is empty if the result was inconclusive. */
export interface Repeat {
  score?: number;
  /** Why the run has no result for the row. */
  failed?: string;
}

/** The latency of single calls, and the CPU time per call of all processes involved. */
export interface CallCosts {
  medianNs?: number;
  p99Ns?: number;
  cpuNs?: number;
}

/** The results of several threads running the same workload concurrently. */
export interface ScalingResult {
  work: string;
  kind: "processes" | "Workers";
  count: number;
  /**
   * Total throughput relative to one process. The baseline is a CPU-only arithmetic loop run with the same number of
   * threads: a workload that scales as well as that loop scores the number of cores in use, such as 2 on two cores.
   */
  besideOne?: Sample;
  /**
   * How fairly the threads progressed: the slowest thread's rate divided by the fastest's. That ratio is then divided
   * by the same ratio for a CPU-only baseline loop, so 1 means that the store adds no unfairness.
   */
  evenness?: Sample;
  /** Call latency in ns: the median, the 99.9th percentile and the maximum. */
  waits: { p50: number; p999: number; max: number };
}
