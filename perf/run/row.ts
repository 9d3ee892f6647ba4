import type { HistogramJson } from "../stats/histogram.ts";
import type { Sample } from "../stats/sample.ts";

/** Explains the `ratio` of every row. */
export const RATIO = "times as good as the limit or peer: above 1 is better";

/** One line of the table. */
export interface Row {
  /** The name of the measured operation. */
  what: string;
  /** The unit of `measured` and of the limit, such as "GB/s". */
  unit: string;
  measured: Sample;
  /** Which direction is better. Defaults to more for rates ("/s") and less otherwise. Required if there is no unit. */
  better?: "more" | "less";
  /** The bytes that one repetition transfers, if the unit is one of time. */
  bytes?: number;
  /** The baseline, measured in the same run: a hardware limit such as memcpy, or a competing library. */
  limit?: { what: string; measured: Sample };
  /**
   * The speed-up over the baseline: measured / limit for rates, limit / measured for times and sizes. Computed from the
   * same rounds where possible.
   */
  ratio?: Sample;
  /** A description of the goal. A row without one is informational. */
  goal?: string;
  reached?: boolean;
  /** Printed below the row. */
  note?: string;
  /** Plots the row in the chart of throughput by size. */
  point?: { line: string; bytes: number };
  /** The latency distribution of individual operations, in ns. */
  latencies?: HistogramJson;
  /** Places the row in the `contention` tables by process count. */
  crowd?: ScalingResult;
}

/** The results of several threads running the same workload concurrently. */
export interface ScalingResult {
  work: string;
  kind: "processes" | "Workers";
  count: number;
  /**
   * Total throughput relative to one process, normalized so that 2 means scaling as well as plain arithmetic on two
   * cores. With more threads than cores, the core count is the reference.
   */
  besideOne?: Sample;
  /**
   * How fairly the threads progressed: the slowest one's rate divided by the fastest one's. It is normalized so that 1
   * is as even as plain arithmetic.
   */
  evenness?: Sample;
  /** Call latency in ns: the median, the 99.9th percentile and the maximum. */
  waits: { p50: number; p999: number; max: number };
}

/** Reports a row to the harness, as a JSON line on stdout. */
export function report(row: Row): void {
  process.stdout.write(`${JSON.stringify(row)}\n`);
}
