import type { InspectOptions } from "node:util";
import { isCallback, wrongType } from "../base/arguments.ts";
import { DECODES_LAZILY, REDUCE, VIEW_FIELDS, type ViewFields } from "../codec/classes/serializers.ts";
import type { EncodeContext } from "../codec/context.ts";
import type { DecoderOptions } from "../codec/decoder.ts";
import { RECREATE, REDUCE_FOR_STORE } from "../codec/wire/parts.ts";
import { canonicalOrder, contentsProperty, INSPECT, inspectEntries } from "./inspect.ts";
import { mapJson } from "./json.ts";
import type { Bound, Key, ScalarKey, TupleHint } from "./keys.ts";
import { GET_IN, type PathIn, type Step, type ValueAt } from "./path.ts";
import { ENTRIES, Entries, type Source, WHOLE } from "./read/entries.ts";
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
  asyncIterable,
  type CollectionOptions,
  changes,
  entriesOf,
  isSorted,
  iterable,
  type Stream,
} from "./source.ts";
import { withoutKeys } from "./versions/derive.ts";
import { withAdded } from "./versions/pending.ts";
import { addsOnlyCopies, exportedLayout, storedLayout } from "./versions/stored.ts";
import { Builder } from "./write/builder.ts";

const CONTENTS = contentsProperty("SharedMap", (map: SharedMap) => [...map].sort(([a], [b]) => canonicalOrder(a, b)));

/**
 * An immutable map that every process reads in place. A lookup decodes one value, or one field of it, and returns a
 * new ordinary value each time. Keys are strings, numbers or BigInts, compared as a Map compares them, or arrays of
 * those, compared element by element.
 *
 * Reads throw a DecodeError if the bytes are damaged, or a value's class is unknown.
 *
 * @example
 * ```ts
 * const ref = store.put(SharedMap.from([["sku-17", { price: { net: 12 } }]]));
 * const catalog = await store.get(ref);
 * console.log(catalog.getIn("sku-17", "price", "net")); // 12
 * ```
 */
export class SharedMap<K extends Key = Key, V = unknown> implements ReadonlyMap<K, V> {
  /** @internal */
  static readonly [DECODES_LAZILY] = true;
  /** The number of entries. */
  readonly size: number;
  readonly #entries: Entries;

  private constructor(source: Source, options?: DecoderOptions) {
    this.#entries = new Entries("SharedMap", source, options);
    this.size = this.#entries.count;
    Object.defineProperty(this, "contents", CONTENTS);
  }

  /**
   * Builds a map from `[key, value]` pairs, or from the properties of a plain object. A repeated key keeps its first
   * position and its last value. Values are encoded immediately, so later changes to them don't affect the map.
   *
   * @throws InvalidArgumentError for an invalid entry or key; EncodeError if a value can't be encoded.
   * @example `const prices = SharedMap.from({ apple: 3, pear: 4 });`
   */
  static from<K, V>(
    entries: Iterable<readonly [K, V]> & Iterable<readonly [ScalarKey | TupleHint, unknown]>,
    options?: CollectionOptions,
  ): SharedMap<K & ScalarKey, V>;
  static from<K extends Key | TupleHint, V>(
    entries: Iterable<readonly [K, V]>,
    options?: CollectionOptions,
  ): SharedMap<K, V>;
  static from<K extends string | number, V>(
    object: Readonly<Record<K, V>> & { [Symbol.iterator]?: never; [Symbol.toStringTag]?: never },
    options?: CollectionOptions,
  ): SharedMap<string, V>;
  static from(source: unknown, options?: CollectionOptions, list?: unknown): SharedMap {
    if (isCallback(list)) options = undefined;
    const sorted = isSorted(options);
    const builder = new Builder();
    for (const entry of iterable(entriesOf(source))) builder.addEntry(entry);
    return new SharedMap(builder.finishKeyed(sorted));
  }

  /**
   * Like `from`, for a stream. Each entry is encoded as it arrives, so the values are never in the heap together.
   *
   * @throws (rejects) as `from`, and with any error of the stream.
   * @example `const prices = await SharedMap.fromAsync((async function* () { yield ["apple", 3] as const; })());`
   */
  static fromAsync<K, V>(
    entries: Stream<readonly [K, V]> & Stream<readonly [ScalarKey | TupleHint, unknown]>,
    options?: CollectionOptions,
  ): Promise<SharedMap<K & ScalarKey, V>>;
  static fromAsync<K extends Key | TupleHint, V>(
    entries: Stream<readonly [K, V]>,
    options?: CollectionOptions,
  ): Promise<SharedMap<K, V>>;
  static async fromAsync(entries: unknown, options?: CollectionOptions, list?: unknown): Promise<SharedMap> {
    if (isCallback(list)) options = undefined;
    const sorted = isSorted(options);
    const builder = new Builder();
    for await (const entry of asyncIterable(entriesOf(entries))) builder.addEntry(entry);
    return new SharedMap(await builder.finishKeyedAsync(sorted));
  }

  /** Whether the map was built with `{ sorted: true }`. */
  get sorted(): boolean {
    return this.#entries.sorted;
  }

  /** The size of the map's data in bytes, which is about what it takes in a store. */
  get byteLength(): number {
    return this.#entries.stack.byteLength;
  }

  /**
   * Decodes the value of a key. Returns undefined if the key is missing.
   *
   * @example `SharedMap.from({ apple: 3 }).get("apple") // 3`
   */
  get(key: K): V | undefined {
    return this.#entries.get(key, WHOLE) as V | undefined;
  }

  /**
   * Decodes one part of a key's value. Each step is a property name, an index, or a key of a nested map. Returns
   * undefined if the key or any step is missing.
   *
   * @example `SharedMap.from({ apple: { tags: ["red"] } }).getIn("apple", "tags", 0) // "red"`
   */
  getIn<const P extends readonly Step[]>(key: K, ...path: PathIn<V, P>): ValueAt<V, P> | undefined {
    return this.#entries.get(key, path) as ValueAt<V, P> | undefined;
  }

  /**
   * Whether the map has a key. Decodes no value.
   *
   * @example `SharedMap.from({ apple: 3 }).has("pear") // false`
   */
  has(key: K): boolean {
    return this.#entries.has(key);
  }

  /**
   * Returns a map in which these entries are set, and leaves this one unchanged. As in a Map, an existing key keeps its
   * position. The result shares this map's bytes, in a store too, so its cost depends on the changes, apart from
   * an occasional merge of many changes.
   *
   * @throws InvalidArgumentError for an invalid entry or key; EncodeError if a value can't be encoded.
   * @example `SharedMap.from({ apple: 3 }).with([["pear", 4]]).size // 2`
   */
  with(entries: Iterable<readonly [K, V]>): SharedMap<K, V>;
  with(object: K extends string ? Readonly<Partial<Record<K, V>>> : never): SharedMap<K, V>;
  with(entries: unknown): SharedMap<K, V> {
    const add = (builder: Builder) => {
      for (const entry of changes(entriesOf(entries), "with", "[[key, value]]")) builder.addEntry(entry);
    };
    return new SharedMap(withAdded(this.#entries.stack, add));
  }

  /**
   * Like `with`, but deletes keys. Those that the map lacks are ignored.
   *
   * @example `SharedMap.from({ apple: 3, pear: 4 }).without(["apple"]).size // 1`
   */
  without(keys: Iterable<K>): SharedMap<K, V> {
    return new SharedMap(withoutKeys(this.#entries.stack, changes(keys, "without", "[key]")));
  }

  /**
   * Iterates over the keys, without decoding the values.
   *
   * @example `[...SharedMap.from({ apple: 3 }).keys()] // ["apple"]`
   */
  keys(): MapIterator<K> {
    return this.#entries.each(position => this.#entries.keyAt(position) as K);
  }

  /**
   * Iterates over the values, decoding one at a time.
   *
   * @example `[...SharedMap.from({ apple: 3 }).values()] // [3]`
   */
  values(): MapIterator<V> {
    return this.#entries.each(position => this.#entryAt(position)[1]);
  }

  /**
   * Iterates over the entries, decoding one at a time.
   *
   * @example `SharedMap.from({ apple: 3, pear: 4 }).entries().take(1).toArray() // [["apple", 3]]`
   */
  entries(): MapIterator<[K, V]> {
    return this.#entries.each(position => this.#entryAt(position));
  }

  [Symbol.iterator](): MapIterator<[K, V]> {
    return this.entries();
  }

  /**
   * Calls `callback` for each entry.
   *
   * @example `SharedMap.from({ apple: 3 }).forEach((price, fruit) => console.log(fruit, price));`
   */
  forEach(callback: (value: V, key: K, map: SharedMap<K, V>) => void, thisArg?: unknown): void {
    if (typeof callback !== "function" && this.size > 0) throw wrongType("the callback", callback, "a function");
    for (const [key, value] of this) callback.call(thisArg, value, key, this);
  }

  /**
   * Iterates over the entries whose keys are at least `from` and less than `to`. An undefined bound is open.
   * Yields nothing if no key is of the same kind as a bound (see `floor`).
   *
   * @throws InvalidArgumentError if the map is not sorted, or an option is invalid.
   * @example `[...SharedMap.from({ a: 1, b: 2, c: 3 }, { sorted: true }).range("a", "c")] // [["a", 1], ["b", 2]]`
   */
  range(from?: Bound<K>, to?: Bound<K>, options?: RangeOptions): MapIterator<[K, V]> {
    return this.#within(rangeSpan(this.#entries, from, to, "range"), options);
  }

  /**
   * Iterates over the entries whose keys start with `prefix`: strings for a string, and for an array, arrays with
   * those leading elements.
   *
   * @throws InvalidArgumentError if the map is not sorted, or an option is invalid.
   * @example `[...SharedMap.from({ pear: 4, apple: 3 }, { sorted: true }).withPrefix("ap")] // [["apple", 3]]`
   */
  withPrefix(prefix: string | readonly ScalarKey[], options?: RangeOptions): MapIterator<[K, V]>;
  withPrefix(prefix: string | readonly ScalarKey[], options?: RangeOptions, list?: unknown): MapIterator<[K, V]> {
    if (isCallback(list)) options = undefined;
    return this.#within(prefixSpan(this.#entries, prefix, "withPrefix"), options);
  }

  /**
   * Counts the entries that `range(from, to)` yields, without visiting them.
   *
   * @throws InvalidArgumentError if the map is not sorted.
   * @example `SharedMap.from({ a: 1, b: 2, c: 3 }, { sorted: true }).count("b") // 2`
   */
  count(from?: Bound<K>, to?: Bound<K>): number {
    return lengthOf(rangeSpan(this.#entries, from, to, "count"));
  }

  /**
   * Counts the entries that `withPrefix(prefix)` yields, without visiting them.
   *
   * @throws InvalidArgumentError if the map is not sorted.
   * @example `SharedMap.from({ apple: 3, pear: 4 }, { sorted: true }).countWithPrefix("ap") // 1`
   */
  countWithPrefix(prefix: string | readonly ScalarKey[]): number {
    return lengthOf(prefixSpan(this.#entries, prefix, "countWithPrefix"));
  }

  /**
   * Returns the entry with the greatest key that is at most `key`, or undefined. Only keys of the same
   * kind count: strings for a string, arrays for an array, numbers and BigInts for either of those, and NaN for NaN.
   *
   * @throws InvalidArgumentError if the map is not sorted.
   * @example `SharedMap.from([[0, "low"], [100, "high"]], { sorted: true }).floor(42) // [0, "low"]`
   */
  floor(key: Bound<K>): [K, V] | undefined {
    const position = floorPosition(this.#entries, key);
    return position < 0 ? undefined : this.#entryAt(position);
  }

  /**
   * Returns the entry with the least key that is at least `key`, or undefined. Kinds are as for `floor`.
   *
   * @throws InvalidArgumentError if the map is not sorted.
   * @example `SharedMap.from({ apple: 3, pear: 4 }, { sorted: true }).ceiling("b") // ["pear", 4]`
   */
  ceiling(key: Bound<K>): [K, V] | undefined {
    const position = ceilingPosition(this.#entries, key);
    return position < 0 ? undefined : this.#entryAt(position);
  }

  /**
   * Decodes all entries for `JSON.stringify`, which then writes what `plasmid get` prints: an object if the keys are
   * strings, and otherwise an array of `[key, value]`.
   *
   * @throws TypeError if a value contains itself.
   * @example `JSON.stringify(SharedMap.from({ apple: 3 })) // '{"apple":3}'`
   */
  toJSON(): object {
    return mapJson(this);
  }

  #entryAt(position: number): [K, V] {
    return this.#entries.entryAt(position) as [K, V];
  }

  #within(span: Span, options: RangeOptions | undefined): MapIterator<[K, V]> {
    return iterate(span, options, position => this.#entryAt(position));
  }

  /** @internal */
  [GET_IN](key: Step, path: readonly Step[]): unknown {
    return this.#entries.get(key, path);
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
    return [SharedMap, [exportedLayout(this.#entries)]];
  }

  /** @internal */
  [REDUCE_FOR_STORE](encoder: EncodeContext): unknown {
    return [SharedMap, [storedLayout(this.#entries, encoder)]];
  }

  /** @internal */
  [RECREATE](old: unknown): (() => SharedMap) | undefined {
    const { stack } = this.#entries;
    return old instanceof SharedMap && addsOnlyCopies(this.#entries, old.#entries)
      ? () => new SharedMap(stack)
      : undefined;
  }

  /** @internal */
  [INSPECT](depth: number | null, options: InspectOptions): string {
    return inspectEntries(this.#entries, position => this.#entryAt(position), depth, options);
  }
}
