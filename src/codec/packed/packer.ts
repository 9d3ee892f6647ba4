import type { ValueEncoder } from "../context.ts";

export type List = readonly unknown[];

/** Writes one type of packed list. Elements that this type can't hold are split off into a list of their own. */
export interface Packer {
  /**
   * Whether `write` checks the elements itself, so that a uniform list needs no `select`. False for packers of new
   * objects: reading those may run getters, so the elements must be selected first.
   */
  readonly validates: boolean;
  /** Returns the elements that this packer can hold, and appends the indexes of the others to `missed`. */
  select(values: List, count: number, missed: number[]): List;
  /** Returns -1 without side effects if the elements can't be packed after all, for example if an object repeats. */
  write(encoder: ValueEncoder, values: List, count: number, p: number, depth: number): number;
}

/** Implements `Packer.select` with a predicate. */
export function selectWhere(values: List, count: number, missed: number[], accepts: (value: unknown) => boolean): List {
  const selected: unknown[] = new Array(count);
  let length = 0;
  for (let i = 0; i < count; i++) {
    const value = values[i];
    if (accepts(value)) selected[length++] = value;
    else missed.push(i);
  }
  selected.length = length;
  return selected;
}

/**
 * Returns the index of sample `i` of `samples`, in a list of `count` elements. The list is divided into equal strata,
 * and each sample has a pseudorandom offset in its own, so that periodic data causes no bias. It is deterministic.
 */
export function sampleIndex(i: number, samples: number, count: number): number {
  const offset = (Math.imul(i * i, 0x9e3779b1) >>> 0) / 0x100000000;
  return Math.floor(((i + offset) * count) / samples);
}
