import { assertFinite } from "./finite.ts";
import { normalCdf } from "./normal.ts";

/** Above this sample size, the normal approximation is as good as the exact distribution. */
const MAX_EXACT = 300;

/**
 * Wilcoxon's signed-rank test; returns the two-sided p-value. Tied values get their average rank, and zeros are
 * dropped. Uses the exact distribution for up to 300 values, and a normal approximation above that.
 *
 * @throws RangeError if a difference is not finite.
 */
export function signedRank(differences: readonly number[]): number {
  assertFinite(differences, "the signed-rank test");
  const signed = differences.filter(value => value !== 0);
  if (signed.length === 0) return 1;
  const ranks = doubledRanks(signed.map(Math.abs));
  const positive = ranks.reduce((sum, rank, i) => (signed[i]! > 0 ? sum + rank : sum), 0);
  const total = ranks.reduce((sum, rank) => sum + rank, 0);
  const statistic = Math.min(positive, total - positive);
  return Math.min(
    1,
    2 * (signed.length > MAX_EXACT ? normalTail(ranks, statistic) : exactTail(ranks, total, statistic)),
  );
}

/** Returns the smallest sample size for which the test can be significant at `alpha`. */
export function minPairsForSignedRank(alpha: number): number {
  return Math.max(1, Math.ceil(1 - Math.log2(alpha)));
}

/**
 * The critical value: the largest rank sum with a p-value of at most `alpha`, assuming no ties; -1 if there is none.
 */
export function criticalRankSum(pairs: number, alpha: number): number {
  const ranks = Array.from({ length: pairs }, (_, i) => i + 1);
  const probability = distributionOf(ranks, (pairs * (pairs + 1)) / 2);
  let p = 0;
  for (let sum = 0; sum < probability.length; sum++) {
    p += 2 * probability[sum]!;
    if (p > alpha) return sum - 1;
  }
  return probability.length - 1;
}

/** Twice the rank of each value, so that the averaged ranks of tied values are still integers. */
function doubledRanks(sizes: readonly number[]): number[] {
  const order = sizes.map((_, i) => i).sort((a, b) => sizes[a]! - sizes[b]!);
  const ranks = new Array<number>(sizes.length);
  for (let from = 0; from < order.length;) {
    let to = from;
    while (to < order.length && sizes[order[to]!] === sizes[order[from]!]) to++;
    for (let i = from; i < to; i++) ranks[order[i]!] = from + 1 + to;
    from = to;
  }
  return ranks;
}

/** The probability that the sum of the positive ranks is at most `statistic`. */
function exactTail(ranks: readonly number[], total: number, statistic: number): number {
  return distributionOf(ranks, total)
    .subarray(0, statistic + 1)
    .reduce((sum, probability) => sum + probability, 0);
}

/** The distribution of the sum of positive ranks, if each rank is equally likely to be positive or negative. */
function distributionOf(ranks: readonly number[], total: number): Float64Array {
  const probability = new Float64Array(total + 1);
  probability[0] = 1;
  let reach = 0;
  for (const rank of ranks) {
    reach += rank;
    for (let sum = reach; sum >= 0; sum--) {
      probability[sum] = (probability[sum]! + (sum >= rank ? probability[sum - rank]! : 0)) / 2;
    }
  }
  return probability;
}

function normalTail(ranks: readonly number[], statistic: number): number {
  const mean = ranks.reduce((sum, rank) => sum + rank, 0) / 2;
  const variance = ranks.reduce((sum, rank) => sum + rank * rank, 0) / 4;
  // The `+ 1` is the continuity correction. It is usually 0.5, but the ranks here are doubled.
  return normalCdf((statistic + 1 - mean) / Math.sqrt(variance));
}
