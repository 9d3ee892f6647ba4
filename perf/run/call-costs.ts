import { timeText } from "../stats/format.ts";
import { quantile } from "../stats/sample.ts";
import type { CallCosts } from "./row.ts";

/** With fewer calls, the 99th percentile would be the maximum. */
const MIN_CALLS = 100;

/** Summarizes the latencies of single calls, in ns. */
export function latencyOf(ns: readonly number[]): CallCosts {
  if (ns.length < MIN_CALLS) return {};
  const sorted = Float64Array.from(ns).sort();
  return { medianNs: quantile(sorted, 0.5), p99Ns: quantile(sorted, 0.99) };
}

/** Formats the costs that were measured, such as "median 120 µs, p99 380 µs, CPU 150 µs". */
export function costsText({ medianNs, p99Ns, cpuNs }: CallCosts = {}): string {
  return Object.entries({ median: medianNs, p99: p99Ns, CPU: cpuNs })
    .flatMap(([name, ns]) => (ns === undefined ? [] : [`${name} ${timeText(ns)}`]))
    .join(", ");
}
