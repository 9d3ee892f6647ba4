// The ordered queries of sorted maps and sets. They are binary searches, so they decode about log2(count) keys.

import { checkLimit, checkOptions, showValue } from "../../base/arguments.ts";
import { partitionPoint } from "../../base/arrays/binary-search.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { OptionNames } from "../../base/option-names.ts";
import { compareKeys, hasPrefix, isArrayKey, isKey, isSameKind, KEY_TYPES, type Key } from "../keys.ts";
import { PositionIterator } from "./positions.ts";

/** The options of `range` and `withPrefix`. */
export interface RangeOptions {
  /** Yields the same entries from the greatest key to the least. The bounds are not swapped. Default: false. */
  reverse?: boolean | undefined;
  /** Skips this many entries, in the direction of iteration, without visiting them. Default: 0. */
  offset?: number | undefined;
  /** Yields at most this many entries. Default: Infinity. */
  limit?: number | undefined;
}

interface Keys {
  readonly name: string;
  readonly sorted: boolean;
  readonly count: number;
  keyAt(position: number): Key;
}

/** The positions from `start` up to, but not including, `end`, which is never less than `start`. */
export type Span = readonly [start: number, end: number];

const OPTION_NAMES = new OptionNames<RangeOptions>("A range", { reverse: "boolean", offset: 1, limit: 1 });

/** Yields `read(position)` for the positions of a span that the options select. */
export function iterate<T>(
  [start, end]: Span,
  options: RangeOptions | undefined,
  read: (position: number) => T,
): PositionIterator<T> {
  checkOptions(options, "{ reverse: true, limit: 10 }", OPTION_NAMES);
  const { reverse, offset, limit } = options ?? {};
  const first = start + checkLimit(offset ?? 0, "offset");
  const last = Math.min(end, first + checkLimit(limit ?? Infinity, "limit"));
  return new PositionIterator(reverse ? position => read(start + end - 1 - position) : read, first, last);
}

export function lengthOf([start, end]: Span): number {
  return end - start;
}

/**
 * The positions of the keys from `from` up to, but not including, `to`. An undefined bound is open, as is a start of
 * -Infinity. The span is empty if no key is of a bound's kind. Such a bound, like "5" among numbers, is usually a
 * mistake, and would otherwise act as an open one.
 */
export function rangeSpan(keys: Keys, from: Key | undefined, to: Key | undefined, method: string): Span {
  checkSorted(keys, method);
  const start = from === undefined || from === -Infinity ? 0 : rangeBound(keys, from, method);
  const end = to === undefined ? keys.count : rangeBound(keys, to, method);
  return start < 0 || end < start ? [0, 0] : [start, end];
}

/** The positions of the keys that start with `prefix`. */
export function prefixSpan(keys: Keys, prefix: unknown, method: string): Span {
  if (typeof prefix !== "string" && !isArrayKey(prefix)) {
    const advice = "pass a string, or an array of strings, numbers and BigInts";
    throw new InvalidArgumentError(`the prefix is ${showValue(prefix)}`, {}, advice);
  }
  const start = lowerBound(keys, prefix, method);
  return [start, search(keys, key => !hasPrefix(key, prefix), start)];
}

/** The position of the greatest key of the same kind that is at most `bound`, or -1. */
export function floorPosition(keys: Keys, bound: Key): number {
  checkBound(keys, bound, "floor");
  const position = search(keys, key => compareKeys(key, bound) > 0) - 1;
  return hasKindAt(keys, position, bound) ? position : -1;
}

/** The position of the least key of the same kind that is at least `bound`, or -1. */
export function ceilingPosition(keys: Keys, bound: Key): number {
  const position = lowerBound(keys, bound, "ceiling");
  return hasKindAt(keys, position, bound) ? position : -1;
}

/** Like `lowerBound`, but returns -1 if no key is of the bound's kind. Keys of one kind are adjacent. */
function rangeBound(keys: Keys, bound: Key, method: string): number {
  const position = lowerBound(keys, bound, method);
  return hasKindAt(keys, position, bound) || hasKindAt(keys, position - 1, bound) ? position : -1;
}

function hasKindAt(keys: Keys, position: number, bound: Key): boolean {
  return position >= 0 && position < keys.count && isSameKind(keys.keyAt(position), bound);
}

/** The position of the least key that is at least `bound`, or `count`. */
function lowerBound(keys: Keys, bound: Key, method: string): number {
  checkBound(keys, bound, method);
  return search(keys, key => compareKeys(key, bound) >= 0);
}

/** Returns the first position from `low` on whose key satisfies `isBeyond`, or `count`. */
function search(keys: Keys, isBeyond: (key: Key) => boolean, low = 0): number {
  return low + partitionPoint(keys.count - low, i => isBeyond(keys.keyAt(low + i)));
}

function checkBound(keys: Keys, bound: unknown, method: string): void {
  checkSorted(keys, method);
  if (!isKey(bound))
    throw new InvalidArgumentError(`${method}() was given ${showValue(bound)}`, {}, `pass ${KEY_TYPES}`);
}

function checkSorted({ sorted, name }: Keys, method: string): void {
  if (!sorted)
    throw new InvalidArgumentError(`${method}() needs a sorted ${name}`, {}, "build it with { sorted: true }");
}
