/** Each power of two is divided into 2^7 buckets, which gives a relative precision of 1/128. */
const PARTS_BITS = 7;
const PARTS = 1 << PARTS_BITS;
const POWERS = 46;

/** A histogram as JSON: pairs of a bucket and its count, in order. The last bucket also counts larger values. */
export interface HistogramJson {
  buckets: [bucket: number, count: number][];
  max: number;
}

/**
 * A fixed-size (47 KiB) latency histogram, like HdrHistogram (Gil Tene). Buckets grow with the value, for a relative
 * precision of 1/128. The resolution is 1 unit, and the range is 9 hours in nanoseconds. The maximum is exact.
 */
export class Histogram {
  readonly #counts = new Float64Array(POWERS * PARTS);
  #count = 0;
  #max = 0;

  /** @throws RangeError if the value is negative or not finite. */
  record(value: number, times = 1): void {
    if (!(value >= 0 && value < Number.POSITIVE_INFINITY))
      throw new RangeError(`cannot record ${value} in a histogram`);
    const bucket = Math.min(bucketOf(value), this.#counts.length - 1);
    this.#counts[bucket] = this.#counts[bucket]! + times;
    this.#count += times;
    this.#max = Math.max(this.#max, value);
  }

  get count(): number {
    return this.#count;
  }

  get max(): number {
    return this.#max;
  }

  /** Returns the quantile `q`, rounded up by at most 1/128 of its value, or by 1 for values below 128. */
  quantile(q: number): number {
    let left = Math.max(1, Math.ceil(q * this.#count));
    for (let bucket = 0; bucket < this.#counts.length; bucket++) {
      left -= this.#counts[bucket]!;
      if (left <= 0) return Math.min(endOf(bucket), this.#max);
    }
    return this.#max;
  }

  /** Adds the values of another histogram. */
  add(other: Histogram): void {
    for (let bucket = 0; bucket < this.#counts.length; bucket++) this.#counts[bucket]! += other.#counts[bucket]!;
    this.#count += other.#count;
    this.#max = Math.max(this.#max, other.#max);
  }

  toJSON(): HistogramJson {
    const buckets: [number, number][] = [];
    this.#counts.forEach((count, bucket) => {
      if (count > 0) buckets.push([bucket, count]);
    });
    return { buckets, max: this.#max };
  }

  static from({ buckets, max }: HistogramJson): Histogram {
    const histogram = new Histogram();
    for (const [bucket, count] of buckets) {
      histogram.#counts[bucket] = count;
      histogram.#count += count;
    }
    histogram.#max = max;
    return histogram;
  }
}

/** Finds the bucket of a value. Below PARTS each integer has a bucket. Above, each power of two has PARTS buckets. */
function bucketOf(value: number): number {
  if (value < PARTS) return Math.floor(value);
  const power = Math.floor(Math.log2(value));
  const exact = 2 ** power > value ? power - 1 : power;
  return (exact - PARTS_BITS + 1) * PARTS + Math.floor((value / 2 ** exact - 1) * PARTS);
}

/** The exclusive end of a bucket. */
function endOf(bucket: number): number {
  if (bucket < PARTS) return bucket + 1;
  const power = Math.floor(bucket / PARTS) + PARTS_BITS - 1;
  return 2 ** power * (1 + ((bucket % PARTS) + 1) / PARTS);
}
