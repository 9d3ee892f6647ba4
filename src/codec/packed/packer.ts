import type { ValueEncoder } from "../context.ts";

export type List = readonly unknown[];

/** Writes one form of packed list. Elements that the form can't hold are split off into a list of their own. */
export interface Packer {
  /**
   * Whether `write` checks the elements itself, so that a uniform list needs no `select`. False for the forms that
   * contain new objects: they must know that they will succeed before they run getters.
   */
  readonly isChecked: boolean;
  /** Returns the elements that this form can hold, and appends the indexes of the others to `missed`. */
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
 * Returns the index of sample `i` of `samples`, in a list of `count` elements. Each sample comes from its own stretch
 * of the list, at a scattered offset, so that periodic data is sampled fairly. The same list gives the same samples.
 */
export function sampleIndex(i: number, samples: number, count: number): number {
  const offset = (Math.imul(i * i, 0x9e3779b1) >>> 0) / 0x100000000;
  return Math.floor(((i + offset) * count) / samples);
}
