import { assertFinite } from "./finite.ts";
import { type Random, randomFrom, shuffle } from "./random.ts";

export interface ChangePoint {
  /** The index of the first value after the change. */
  at: number;
  /** The permutation test's p-value: the chance of an equally good split if the segment were shuffled. */
  p: number;
}

export interface ChangePointOptions {
  /** The significance level. */
  alpha?: number;
  /** Shuffles per test. The default of 999 makes the smallest p-value 0.001. */
  shuffles?: number;
  /** The minimum number of values on each side of a change point. */
  minLength?: number;
  random?: Random;
}

/**
 * Finds where a series changes its level or spread, by E-divisive (Matteson and James 2014). It picks the split with
 * the greatest energy distance, accepts it if a permutation test is significant, and recurses into both sides. Unlike
 * in the paper, the right side of a split always extends to the end of the segment.
 *
 * @throws RangeError if a value is not finite.
 */
export function changePoints(values: readonly number[], options: ChangePointOptions = {}): ChangePoint[] {
  const { alpha = 0.01, shuffles = 999, minLength = 3, random = randomFrom(1) } = options;
  assertFinite(values, "change points");
  const found: ChangePoint[] = [];
  const parts: [from: number, to: number][] = [[0, values.length]];
  for (let part = parts.pop(); part !== undefined; part = parts.pop()) {
    const [from, to] = part;
    const best = bestSplit(values.slice(from, to), minLength);
    if (best === undefined) continue;
    const p = permutationP(values.slice(from, to), best.distance, minLength, shuffles, random);
    if (p > alpha) continue;
    found.push({ at: from + best.at, p });
    parts.push([from, from + best.at], [from + best.at, to]);
  }
  return found.sort((a, b) => a.at - b.at);
}

export interface Split {
  at: number;
  distance: number;
}

/** Finds the split with the greatest energy distance. Returns undefined if there are too few values. */
export function bestSplit(values: readonly number[], minLength: number): Split | undefined {
  const n = values.length;
  let before = 0;
  let after = sumOfDistances(values);
  let across = 0;
  let best: Split | undefined;
  // There are `at` values before the split, and each step moves one value to that side.
  for (let at = 1; at <= n - minLength; at++) {
    const moved = values[at - 1]!;
    let toBefore = 0;
    let toAfter = 0;
    for (let i = 0; i < at - 1; i++) toBefore += Math.abs(values[i]! - moved);
    for (let i = at; i < n; i++) toAfter += Math.abs(values[i]! - moved);
    before += toBefore;
    after -= toAfter;
    across += toAfter - toBefore;
    if (at < minLength) continue;
    const distance = energy(before, after, across, at, n - at);
    if (best === undefined || distance > best.distance) best = { at, distance };
  }
  return best;
}

/**
 * Returns the energy distance between two groups of `m` and `n` values. `withinM`, `withinN` and `across` are sums of
 * pairwise distances. The result is weighted by the group sizes, so that all splits are comparable.
 */
function energy(withinM: number, withinN: number, across: number, m: number, n: number): number {
  const mean = (sum: number, count: number) => (count > 1 ? (2 * sum) / (count * (count - 1)) : 0);
  return ((m * n) / (m + n)) * ((2 * across) / (m * n) - mean(withinM, m) - mean(withinN, n));
}

function sumOfDistances(values: readonly number[]): number {
  let sum = 0;
  for (let i = 1; i < values.length; i++) for (let j = 0; j < i; j++) sum += Math.abs(values[i]! - values[j]!);
  return sum;
}

function permutationP(values: number[], distance: number, minLength: number, shuffles: number, random: Random): number {
  let asGood = 0;
  for (let i = 0; i < shuffles; i++) {
    const split = bestSplit(shuffle(values, random), minLength)!;
    // The factor just below 1 lets an equal distance count despite rounding errors.
    if (split.distance >= distance * (1 - 1e-12)) asGood++;
  }
  return (asGood + 1) / (shuffles + 1);
}
