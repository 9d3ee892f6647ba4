import type { InspectOptions } from "node:util";
import { isCallback, wrongType } from "../base/arguments.ts";
import { DECODES_LAZILY, REDUCE, VIEW_FIELDS, type ViewFields } from "../codec/classes/serializers.ts";
import type { EncodeContext } from "../codec/context.ts";
import type { DecoderOptions } from "../codec/decoder.ts";
import { RECREATE, REDUCE_FOR_STORE } from "../codec/wire/parts.ts";
import { canonicalOrder, contentsProperty, INSPECT, inspectEntries } from "./inspect.ts";
import { listJson } from "./json.ts";
import type { Bound, Key, ScalarKey, TupleHint } from "./keys.ts";
import { ENTRIES, Entries, type Source } from "./read/entries.ts";
import {
  ceilingPosition,
  floorPosition,
  iterate,
  lengthOf,
  prefixSpan,
  type RangeOptions,
  rangeSpan,
  type Span,
} from "./read/ranges.ts";
import {
  addMissing,
  commonMembers,
  difference,
  isDisjoint,
  isSubset,
  isSuperset,
  type SetLike,
} from "./set-operations.ts";
import { asyncIterable, type CollectionOptions, changes, isSorted, iterable, type Stream } from "./source.ts";
import { withoutKeys } from "./versions/derive.ts";
import { withAdded } from "./versions/pending.ts";
import { addsOnlyCopies, exportedLayout, storedLayout } from "./versions/stored.ts";
import { Builder } from "./write/builder.ts";

const CONTENTS = contentsProperty("SharedSet", (set: SharedSet) => [...set].sort(canonicalOrder));

/**
 * An immutable set of strings, numbers, BigInts, or arrays of those, that every process reads in place. Arrays are
 * compared element by element. Methods that return a set, such as `union`, return an ordinary Set.
 *
 * Reads throw a DecodeError if the bytes are damaged.
 *
 * @example
 * ```ts
 * const ref = store.put(SharedSet.from(["spam.example", "ads.example"]));
 * console.log((await store.get(ref)).has("ads.example")); // true
 * ```
 */
export class SharedSet<K extends Key = Key> implements ReadonlySet<K> {
  /** @internal */
  static readonly [DECODES_LAZILY] = true;
  /** The number of members. */
  readonly size: number;
  readonly #entries: Entries;

  private constructor(source: Source, options?: DecoderOptions) {
    this.#entries = new Entries("SharedSet", source, options);
    this.size = this.#entries.count;
    Object.defineProperty(this, "contents", CONTENTS);
  }

  /**
   * Builds a set. A repeated member keeps its first position.
   *
   * @throws InvalidArgumentError if a member is not a string, number or BigInt, or an array of those.
   * @example `const primes = SharedSet.from([2, 3, 5]);`
   */
  static from<K>(
    members: Iterable<K> & Iterable<ScalarKey | TupleHint>,
    options?: CollectionOptions,
  ): SharedSet<K & ScalarKey>;
  // For array keys. Scalars need the overload above, or `from([2, 3]).has(4)` would fail on inferred literal types.
  static from<K extends Key | TupleHint>(members: Iterable<K>, options?: CollectionOptions): SharedSet<K>;
  static from(members: unknown, options?: CollectionOptions, list?: unknown): SharedSet {
    if (isCallback(list)) options = undefined;
    const sorted = isSorted(options);
    const builder = new Builder();
    for (const member of iterable(members)) builder.addKey(member);
    return new SharedSet(builder.finishKeyed(sorted));
  }

  /**
   * Like `from`, for a stream. The members are never in the heap together.
   *
   * @throws (rejects) as `from`, and with any error of the stream.
   * @example `const primes = await SharedSet.fromAsync((async function* () { yield* [2, 3, 5]; })());`
   */
  static fromAsync<K>(
    members: Stream<K> & Stream<ScalarKey | TupleHint>,
    options?: CollectionOptions,
  ): Promise<SharedSet<K & ScalarKey>>;
  static fromAsync<K extends Key | TupleHint>(members: Stream<K>, options?: CollectionOptions): Promise<SharedSet<K>>;
  static async fromAsync(members: unknown, options?: CollectionOptions, list?: unknown): Promise<SharedSet> {
    if (isCallback(list)) options = undefined;
    const sorted = isSorted(options);
    const builder = new Builder();
    for await (const member of asyncIterable(members)) builder.addKey(member);
    return new SharedSet(await builder.finishKeyedAsync(sorted));
  }

  /** Whether the set was built with `{ sorted: true }`. */
  get sorted(): boolean {
    return this.#entries.sorted;
  }

  /** The size of the set's data in bytes, which is about what it takes in a store. */
  get byteLength(): number {
    return this.#entries.stack.byteLength;
  }

  /**
   * Whether the set has a member.
   *
   * @example `SharedSet.from([2, 3]).has(3) // true`
   */
  has(member: K): boolean {
    return this.#entries.has(member);
  }

  /**
   * Returns a set that also has these members, and leaves this one unchanged. It shares this set's bytes, in a store
   * too, so its cost depends on the changes, apart from an occasional merge of many changes.
   *
   * @throws InvalidArgumentError if a member is not a valid key.
   * @example `[...SharedSet.from([2, 3]).with([5])] // [2, 3, 5]`
   */
  with(members: Iterable<K>): SharedSet<K> {
    const add = (builder: Builder) => {
      for (const member of changes(members, "with", "[member]")) if (!this.has(member as K)) builder.addKey(member);
    };
    return new SharedSet(withAdded(this.#entries.stack, add));
  }

  /**
   * Like `with`, but removes members. Those that the set lacks are ignored.
   *
   * @example `[...SharedSet.from([2, 3]).without([2])] // [3]`
   */
  without(members: Iterable<K>): SharedSet<K> {
    return new SharedSet(withoutKeys(this.#entries.stack, changes(members, "without", "[member]")));
  }

  /**
   * Iterates over the members.
   *
   * @example `[...SharedSet.from([2, 3]).values()] // [2, 3]`
   */
  values(): SetIterator<K> {
    return this.#entries.each(position => this.#entries.keyAt(position) as K);
  }

  /**
   * The same as `values`.
   *
   * @example `[...SharedSet.from([2, 3]).keys()] // [2, 3]`
   */
  keys(): SetIterator<K> {
    return this.values();
  }

  /**
   * Iterates over `[member, member]` pairs, as a Set does.
   *
   * @example `[...SharedSet.from([2]).entries()] // [[2, 2]]`
   */
  entries(): SetIterator<[K, K]> {
    return this.#entries.each(position => {
      const member = this.#entries.keyAt(position) as K;
      return [member, member];
    });
  }

  [Symbol.iterator](): SetIterator<K> {
    return this.values();
  }

  /**
   * Calls `callback` for each member.
   *
   * @example `SharedSet.from([2, 3]).forEach(prime => console.log(prime));`
   */
  forEach(callback: (member: K, again: K, set: SharedSet<K>) => void, thisArg?: unknown): void {
    if (typeof callback !== "function" && this.size > 0) throw wrongType("the callback", callback, "a function");
    for (const member of this) callback.call(thisArg, member, member, this);
  }

  /**
   * Iterates over the members that are at least `from` and less than `to`. An undefined bound is open.
   * Yields nothing if no member is of the same kind as a bound (see `floor`).
   *
   * @throws InvalidArgumentError if the set is not sorted, or an option is invalid.
   * @example `[...SharedSet.from([5, 2, 3], { sorted: true }).range(2, 5)] // [2, 3]`
   */
  range(from?: Bound<K>, to?: Bound<K>, options?: RangeOptions): SetIterator<K> {
    return this.#within(rangeSpan(this.#entries, from, to, "range"), options);
  }

  /**
   * Iterates over the strings that start with a string, or the arrays that start with the elements of an array.
   *
   * @throws InvalidArgumentError if the set is not sorted, or an option is invalid.
   * @example `[...SharedSet.from(["pear", "apple"], { sorted: true }).withPrefix("ap")] // ["apple"]`
   */
  withPrefix(prefix: string | readonly ScalarKey[], options?: RangeOptions): SetIterator<K>;
  withPrefix(prefix: string | readonly ScalarKey[], options?: RangeOptions, list?: unknown): SetIterator<K> {
    if (isCallback(list)) options = undefined;
    return this.#within(prefixSpan(this.#entries, prefix, "withPrefix"), options);
  }

  /**
   * Counts the members that `range(from, to)` yields, without visiting them.
   *
   * @throws InvalidArgumentError if the set is not sorted.
   * @example `SharedSet.from([2, 3, 5], { sorted: true }).count(3) // 2`
   */
  count(from?: Bound<K>, to?: Bound<K>): number {
    return lengthOf(rangeSpan(this.#entries, from, to, "count"));
  }

  /**
   * Counts the members that `withPrefix(prefix)` yields, without visiting them.
   *
   * @throws InvalidArgumentError if the set is not sorted.
   * @example `SharedSet.from([["DE", 1], ["DE", 2], ["FR", 3]], { sorted: true }).countWithPrefix(["DE"]) // 2`
   */
  countWithPrefix(prefix: string | readonly ScalarKey[]): number {
    return lengthOf(prefixSpan(this.#entries, prefix, "countWithPrefix"));
  }

  /**
   * Returns the greatest member that is at most `key`, or undefined. Only members of the same
   * kind count: strings for a string, arrays for an array, numbers and BigInts for either of those, and NaN for NaN.
   *
   * @throws InvalidArgumentError if the set is not sorted.
   * @example `SharedSet.from([2, 3, 5], { sorted: true }).floor(4) // 3`
   */
  floor(key: Bound<K>): K | undefined {
    const position = floorPosition(this.#entries, key);
    return position < 0 ? undefined : (this.#entries.keyAt(position) as K);
  }

  /**
   * Returns the least member that is at least `key`, or undefined. Kinds are as for `floor`.
   *
   * @throws InvalidArgumentError if the set is not sorted.
   * @example `SharedSet.from([2, 3, 5], { sorted: true }).ceiling(4) // 5`
   */
  ceiling(key: Bound<K>): K | undefined {
    const position = ceilingPosition(this.#entries, key);
    return position < 0 ? undefined : (this.#entries.keyAt(position) as K);
  }

  /**
   * Returns the members of either set.
   *
   * @example `SharedSet.from([1, 2]).union(new Set([3])) // Set { 1, 2, 3 }`
   */
  union<U>(other: SetLike<U>): Set<K | U> {
    return addMissing<K, U>(new Set(this), this, other);
  }

  /**
   * Returns the members of both sets. Iterates over the smaller one.
   *
   * @example `SharedSet.from([1, 2]).intersection(new Set([2, 3])) // Set { 2 }`
   */
  intersection<U>(other: SetLike<U>): Set<K & U> {
    return new Set(commonMembers<K>(this, other).values()) as Set<K & U>;
  }

  /**
   * Returns the members that `other` lacks.
   *
   * @example `SharedSet.from([1, 2]).difference(new Set([2])) // Set { 1 }`
   */
  difference<U>(other: SetLike<U>): Set<K> {
    return difference<K>(this, other);
  }

  /**
   * Returns the members of exactly one of the two sets.
   *
   * @example `SharedSet.from([1, 2]).symmetricDifference(new Set([2, 3])) // Set { 1, 3 }`
   */
  symmetricDifference<U>(other: SetLike<U>): Set<K | U> {
    return addMissing<K, U>(difference<K>(this, other), this, other);
  }

  /**
   * Whether `other` has every member of this set.
   *
   * @example `SharedSet.from([1]).isSubsetOf(new Set([1, 2])) // true`
   */
  isSubsetOf(other: SetLike<unknown>): boolean {
    return isSubset(this, other);
  }

  /**
   * Whether this set has every member of `other`.
   *
   * @example `SharedSet.from([1, 2]).isSupersetOf(new Set([1])) // true`
   */
  isSupersetOf(other: SetLike<unknown>): boolean {
    return isSuperset(this, other);
  }

  /**
   * Whether the sets have no member in common.
   *
   * @example `SharedSet.from([1]).isDisjointFrom(new Set([2])) // true`
   */
  isDisjointFrom(other: SetLike<unknown>): boolean {
    return isDisjoint(this, other);
  }

  /**
   * Decodes all members, so that `JSON.stringify` writes the set as an array.
   *
   * @example `JSON.stringify(SharedSet.from([2, 3])) // "[2,3]"`
   */
  toJSON(): unknown[] {
    return listJson(this);
  }

  #within(span: Span, options: RangeOptions | undefined): SetIterator<K> {
    return iterate(span, options, position => this.#entries.keyAt(position) as K);
  }

  /** @internal */
  get [ENTRIES](): Entries {
    return this.#entries;
  }

  /** @internal */
  [VIEW_FIELDS](): ViewFields[] {
    return [this.#entries.viewFields];
  }

  /** @internal */
  [REDUCE](): unknown {
    return [SharedSet, [exportedLayout(this.#entries)]];
  }

  /** @internal */
  [REDUCE_FOR_STORE](encoder: EncodeContext): unknown {
    return [SharedSet, [storedLayout(this.#entries, encoder)]];
  }

  /** @internal */
  [RECREATE](old: unknown): (() => SharedSet) | undefined {
    const { stack } = this.#entries;
    return old instanceof SharedSet && addsOnlyCopies(this.#entries, old.#entries)
      ? () => new SharedSet(stack)
      : undefined;
  }

  /** @internal */
  [INSPECT](depth: number | null, options: InspectOptions): string {
    return inspectEntries(this.#entries, position => [this.#entries.keyAt(position)], depth, options);
  }
}
