import { assertFinite } from "./finite.ts";
import { median, robustSpread } from "./median.ts";
import { normalQuantile } from "./normal.ts";
import { type Random, randomFrom } from "./random.ts";
import { quantile } from "./sample.ts";
import { criticalRankSum } from "./signed-rank.ts";

/** The number of random samples simulated to estimate the statistical power. */
const DRAWS = 1_000;

/**
 * The maximum size of a simulated sample. A larger sample of n pairs is approximated by multiplying the standard
 * deviation by sqrt(MAX_SAMPLE_SIZE / n).
 */
const MAX_SAMPLE_SIZE = 64;

/**
 * The required statistical power: the probability that one analysis detects a real change. A change must also be
 * confirmed by a second run, so the overall probability is about 0.8.
 */
const POWER = 0.9;

export interface DetectableOptions {
  /** The significance level. If several probes are tested together, divide it by their number. */
  alpha: number;
  /** The equivalence margin that the median has to exceed, as a log ratio. */
  margin?: number;
}

/**
 * Returns the smallest true change that a sample of this size and spread detects 90% of the time, as a fraction: 0.04
 * is 4%. To be detected, a change must pass the signed-rank test, its 95% interval must exclude 0, and its median must
 * exceed `margin`. Assumes normally distributed log ratios. The result is never below the margin, and is infinite if
 * there are too few pairs.
 */
export function smallestDetectable(ratios: readonly number[], { alpha, margin = 0 }: DetectableOptions): number {
  assertFinite(ratios, "the smallest detectable change");
  const drawn = Math.min(ratios.length, MAX_SAMPLE_SIZE);
  const critical = criticalRankSum(drawn, alpha);
  if (ratios.length === 0 || critical < 0) return Number.POSITIVE_INFINITY;
  const spread = spreadOf(ratios) * Math.sqrt(drawn / ratios.length);
  const changes = drawsOf(drawn, critical).map(({ toTest, toInterval, toMedian }) =>
    Math.max(spread * toTest, spread * toInterval, margin + spread * toMedian),
  );
  return Math.expm1(quantile(Float64Array.from(changes).sort(), POWER));
}

/**
 * Estimates the standard deviation robustly, with a small-sample correction (Croux and Rousseeuw 1992). If more than
 * half of the values are equal, that estimate is 0, so the ordinary standard deviation is returned instead.
 */
function spreadOf(ratios: readonly number[]): number {
  const n = ratios.length;
  const robust = robustSpread(ratios);
  if (robust > 0) return (robust * n) / (n - 0.8);
  const mean = ratios.reduce((sum, ratio) => sum + ratio, 0) / n;
  return Math.sqrt(ratios.reduce((sum, ratio) => sum + (ratio - mean) ** 2, 0) / Math.max(1, n - 1));
}

/**
 * How far one simulated sample must be shifted, in standard deviations, to meet each condition for detecting a change:
 * the signed-rank test is significant (`toTest`), the confidence interval excludes 0 (`toInterval`), and the median
 * reaches 0 (`toMedian`).
 */
interface Draw {
  toTest: number;
  toInterval: number;
  toMedian: number;
}

const cache = new Map<string, Draw[]>();

function drawsOf(pairs: number, critical: number): readonly Draw[] {
  const key = `${pairs} ${critical}`;
  const before = cache.get(key);
  if (before !== undefined) return before;
  const random = randomFrom(1);
  // The quantile at which the 95% interval of a median begins, by the binomial distribution.
  const end = Math.max(0, 0.5 - normalQuantile(0.975) / 2 / Math.sqrt(pairs));
  const draws = Array.from({ length: DRAWS }, () => {
    const values = Float64Array.from({ length: pairs }, () => normal(random)).sort();
    return {
      toTest: -walshAverages([...values])[critical]!,
      toInterval: -quantile(values, end),
      toMedian: -median(values),
    };
  });
  cache.set(key, draws);
  return draws;
}

/**
 * Returns the sorted means of all pairs of values. The number of negative means equals the signed-rank test's sum of
 * negative ranks (Tukey).
 */
function walshAverages(values: readonly number[]): Float64Array {
  const averages = values.flatMap((value, i) => values.slice(i).map(other => (value + other) / 2));
  return Float64Array.from(averages).sort();
}

/** A standard normal value (Box and Muller). */
function normal(random: Random): number {
  return Math.sqrt(-2 * Math.log(1 - random())) * Math.cos(2 * Math.PI * random());
}
