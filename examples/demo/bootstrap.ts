import { quantile } from "./quantile.ts";

/**
 * Bootstrap confidence interval of the mean delay: resample the flights with replacement many times and take the mean
 * of each resample. The middle 95% of those means are the interval. Delays on the same day are correlated, so blocks of
 * about one day are drawn instead of single flights (the moving block bootstrap). The demo stores all resamples in one
 * large array: 1 GiB holds 178 resamples of 3,000,000 flights.
 */

/** The number of consecutive flights in a block, which covers about 0.9 days. */
export const blockFlights = 15_000;

/** Fills `draws` with random blocks of `from`, chosen by `seed`. Returns the sum of all values drawn. */
export async function draw(
  draws: Int16Array,
  from: Int16Array,
  seed: number,
  onProgress: (share: number) => void,
): Promise<number> {
  const sums = prefixSums(from);
  let state = seed;
  let total = 0;
  for (let at = 0, blocks = 0; at < draws.length; at += blockFlights, blocks++) {
    state ^= state << 13; // xorshift32
    state ^= state >>> 17;
    state ^= state << 5;
    const start = (state >>> 0) % (from.length - blockFlights + 1);
    const end = start + Math.min(blockFlights, draws.length - at);
    draws.set(from.subarray(start, end), at);
    total += sums[end]! - sums[start]!;
    if (blocks % 500 === 0) {
      onProgress(at / draws.length);
      await Bun.sleep(0); // lets signal handlers run
    }
  }
  return total;
}

/** `sums[i]` is the sum of the first i values. */
function prefixSums(values: Int16Array): Float64Array {
  const sums = new Float64Array(values.length + 1);
  for (let i = 0; i < values.length; i++) sums[i + 1] = sums[i]! + values[i]!;
  return sums;
}

export interface Interval {
  /** The sum of all draws, used as a checksum. */
  sum: number;
  resamples: number;
  from: number;
  to: number;
}

/** Sums all draws, and computes the interval from the complete resamples of `size` draws each. */
export function interval(draws: Int16Array, size: number): Interval {
  const means: number[] = [];
  let sum = 0;
  for (let start = 0; start < draws.length; start += size) {
    const resample = draws.subarray(start, start + size);
    let total = 0;
    for (let i = 0; i < resample.length; i++) total += resample[i]!;
    sum += total;
    if (resample.length === size) means.push(total / size);
  }
  return { sum, resamples: means.length, from: quantile(means, 0.025), to: quantile(means, 0.975) };
}
