import { quantile } from "../stats/sample.ts";

/** The result of one comparison of a checkout with itself. */
export interface Difference {
  /** When the comparison ran, in ISO 8601. */
  at: string;
  /** The measured change in time, as a fraction: 0.01 means 1% slower. */
  change: number;
}

/** The quantile `q` of the absolute differences. */
export function noiseLevel(differences: readonly Difference[], q: number): number {
  return quantile(Float64Array.from(differences, ({ change }) => Math.abs(change)).sort(), q);
}
