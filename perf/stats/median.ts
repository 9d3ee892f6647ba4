import { quantile } from "./sample.ts";

/** The median of values in any order. @throws RangeError if there are none. */
export function median(values: Iterable<number>): number {
  const sorted = Float64Array.from(values).sort();
  if (sorted.length === 0) throw new RangeError("cannot compute the median of an empty sample");
  return quantile(sorted, 0.5);
}

/** The median absolute deviation, scaled to a normal distribution's standard deviation. Robust against outliers. */
export function robustSpread(values: readonly number[]): number {
  const middle = median(values);
  return 1.4826 * median(values.map(value => Math.abs(value - middle)));
}

/** The log ratio of each pair, so that doubling and halving are equally far from 0. */
export function logRatios(before: readonly number[], after: readonly number[]): number[] {
  if (before.length !== after.length) throw new RangeError("both sides must have the same number of values");
  return after.map((value, i) => Math.log(value / before[i]!));
}
