/** A distributed sort of random numbers with idempotent tasks. The cluster benchmarks and specs share it. */
import type { ObjectRef } from "../../src/index.ts";
import { type PoolClient, task } from "../../src/tasks/index.ts";

/** The number of map tasks, and of reduce tasks. */
export const PARTITIONS = 30;

/** Describes a list of numbers, so that a result can be checked without reading it in one process. */
export interface Summary {
  readonly count: number;
  /** The sum of the numbers modulo 2 ** 32, which does not depend on their order. */
  readonly checksum: number;
  readonly first: number;
  readonly last: number;
  readonly isSorted: boolean;
}

export interface SortOptions {
  /** The total size of the numbers. */
  readonly bytes: number;
  /** Above 1, the numbers crowd into the first partitions. Default: 1. */
  readonly skew?: number;
  /** Distinguishes the data of concurrent sorts. Default: 0. */
  readonly seed?: number;
}

/** Calls `use` with `count` pseudo-random 32-bit integers. */
function generate(seed: number, count: number, skew: number, use: (value: number) => void): void {
  let state = Math.imul(seed + 1, 0x9e3779b1) | 1;
  for (let i = 0; i < count; i++) {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    use(skew === 1 ? state >>> 0 : Math.floor(((state >>> 0) / 2 ** 32) ** skew * 2 ** 32));
  }
}

/** Generates numbers, and splits them into one range per reduce task. */
export const partition = task(
  import.meta,
  "partition",
  (seed: number, count: number, skew: number): Uint32Array[] => {
    const rangeOf = (value: number) => Math.floor((value / 2 ** 32) * PARTITIONS);
    const left = new Int32Array(PARTITIONS);
    generate(seed, count, skew, value => left[rangeOf(value)]!++);
    const parts = Array.from(left, length => new Uint32Array(length));
    generate(seed, count, skew, value => {
      const range = rangeOf(value);
      parts[range]![--left[range]!] = value;
    });
    return parts;
  },
  { returns: PARTITIONS, idempotent: true },
);

export const merge = task(
  import.meta,
  "merge",
  (...parts: Uint32Array[]): Uint32Array => new Uint32Array(Bun.concatArrayBuffers(parts)).sort(),
  { idempotent: true },
);

export const summarize = task(
  import.meta,
  "summarize",
  (values: Uint32Array): Summary => {
    let checksum = 0;
    let isSorted = true;
    for (let i = 0; i < values.length; i++) {
      checksum = (checksum + values[i]!) >>> 0;
      if (i > 0 && values[i - 1]! > values[i]!) isSorted = false;
    }
    return { count: values.length, checksum, first: values[0]!, last: values.at(-1)!, isSorted };
  },
  { idempotent: true },
);

export function countPerMap(bytes: number): number {
  return Math.ceil(bytes / Uint32Array.BYTES_PER_ELEMENT / PARTITIONS);
}

/** Submits a sort. Returns its sorted partitions, in order; the refs of all intermediate results are released. */
export function submitSort(pool: PoolClient, { bytes, skew = 1, seed = 0 }: SortOptions): ObjectRef<Uint32Array>[] {
  const maps = Array.from({ length: PARTITIONS }, (_, i) =>
    partition.with({ pool }).submit(seed * PARTITIONS + i, countPerMap(bytes), skew),
  ) as ObjectRef<Uint32Array>[][];
  const sorted = maps.map((_, i) => merge.with({ pool }).submit(...maps.map(parts => parts[i]!)));
  for (const part of maps.flat()) part[Symbol.dispose]();
  return sorted;
}

/** Sorts, and returns the summary of each sorted partition. Nothing stays in the stores. */
export async function sort(pool: PoolClient, options: SortOptions): Promise<Summary[]> {
  using refs = new DisposableStack();
  const sorted = submitSort(pool, options).map(ref => refs.use(ref));
  return await pool.store.get(sorted.map(ref => refs.use(summarize.with({ pool }).submit(ref))));
}

/** @throws Error unless the partitions are sorted and hold the numbers that the map tasks generated */
export function checkSorted(summaries: readonly Summary[], { bytes, skew = 1, seed = 0 }: SortOptions): void {
  let checksum = 0;
  for (let i = 0; i < PARTITIONS; i++)
    generate(seed * PARTITIONS + i, countPerMap(bytes), skew, value => (checksum = (checksum - value) | 0));
  let count = 0;
  let last = 0;
  for (const [i, summary] of summaries.entries()) {
    if (summary.count === 0) continue;
    if (!summary.isSorted || summary.first < last) throw new Error(`partition ${i} is out of order`);
    count += summary.count;
    checksum = (checksum + summary.checksum) | 0;
    last = summary.last;
  }
  if (count !== countPerMap(bytes) * PARTITIONS || checksum !== 0)
    throw new Error("the sorted numbers differ from the generated ones");
}
