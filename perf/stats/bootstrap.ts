import { assertFinite } from "./finite.ts";
import { median } from "./median.ts";
import { type Random, randomFrom } from "./random.ts";
import { quantile } from "./sample.ts";

export interface Interval {
  low: number;
  high: number;
}

export interface BootstrapOptions {
  /** The confidence level, 0.95 by default. */
  confidence?: number;
  /** The number of resamples, 2,000 by default. */
  draws?: number;
  random?: Random;
}

/**
 * Computes a confidence interval of the median by a percentile bootstrap (Efron 1979). With few values the interval is
 * too narrow: with 6 values, only about 90% of the 95% intervals contain the true median.
 *
 * @throws RangeError if there are no values, or one is not finite.
 */
export function medianInterval(values: readonly number[], options: BootstrapOptions = {}): Interval {
  const { confidence = 0.95, draws = 2_000, random = randomFrom(1) } = options;
  if (values.length === 0) throw new RangeError("cannot compute the interval of an empty sample");
  assertFinite(values, "the interval of a median");
  const medians = new Float64Array(draws);
  const drawn = new Float64Array(values.length);
  for (let i = 0; i < draws; i++) {
    for (let j = 0; j < drawn.length; j++) drawn[j] = values[Math.floor(random() * values.length)]!;
    medians[i] = median(drawn);
  }
  medians.sort();
  return { low: quantile(medians, (1 - confidence) / 2), high: quantile(medians, (1 + confidence) / 2) };
}
