/** The result of repeated measurements. */
export interface Sample {
  median: number;
  /** The tenth and the ninetieth percentile, or the minimum and maximum of fewer than ten measurements. */
  low: number;
  high: number;
  count: number;
}

/** The quantile `q` of sorted values. */
export function quantile(sorted: ArrayLike<number>, q: number): number {
  const at = q * (sorted.length - 1);
  const below = sorted[Math.floor(at)]!;
  return below + (sorted[Math.ceil(at)]! - below) * (at - Math.floor(at));
}

/** Summarizes measurements in any order. */
export function sampleOf(values: Iterable<number>): Sample {
  const sorted = Float64Array.from(values).sort();
  if (sorted.length === 0) throw new RangeError("nothing was measured");
  const tail = sorted.length < 10 ? 0 : 0.1;
  return {
    median: quantile(sorted, 0.5),
    low: quantile(sorted, tail),
    high: quantile(sorted, 1 - tail),
    count: sorted.length,
  };
}

/** A sample of one exact value. */
export function exactly(value: number): Sample {
  return { median: value, low: value, high: value, count: 1 };
}

/** Element-wise ratios of measurements from the same rounds, which cancels noise that affects both. */
export function quotients(numerators: readonly number[], denominators: readonly number[]): number[] {
  return numerators.map((value, i) => value / denominators[i]!);
}
