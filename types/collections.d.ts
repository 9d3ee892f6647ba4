// The public API of plasmid-store/collections, written by `bun run types`.

/** A bound of an ordered query. For array keys it can be any array, such as a prefix of a key. */
export type Bound<K extends Key> = K | (K extends ScalarKey ? never : readonly ScalarKey[]);

/** The options for building a SharedMap or SharedSet. */
export interface CollectionOptions {
  /**
   * Iterates in key order, and enables `range`, `floor` and the other ordered queries. Numbers and BigInts come first, by
   * value; then NaN; then strings, in the order of `<`; then arrays, element by element. Default: false, which keeps the
   * order of insertion.
   */
  sorted?: boolean;
}

/** A key of a SharedMap, or a member of a SharedSet. Arrays are compared element by element. */
export type Key = ScalarKey | readonly ScalarKey[];

/** The path `P` if a `T` has it. Otherwise, a type that rejects its first wrong step. */
export type PathIn<T, P extends readonly Step[]> = P extends Corrected<T, P> ? P : Corrected<T, P>;

/** The options of `range` and `withPrefix`. */
export interface RangeOptions {
  /** Yields the same entries from the greatest key to the least. The bounds are not swapped. Default: false. */
  reverse?: boolean | undefined;
  /** Skips this many entries, in the direction of iteration, without visiting them. Default: 0. */
  offset?: number | undefined;
  /** Yields at most this many entries. Default: Infinity. */
  limit?: number | undefined;
}

/** A key that is not an array, or an element of one that is. */
export type ScalarKey = string | number | bigint;

/**
 * An immutable list that every process reads in place. A read decodes one element, or one field of it, and returns a
 * new ordinary value each time.
 *
 * Reads throw a DecodeError if the bytes are damaged, or an element's class is unknown.
 *
 * @example
 * ```ts
 * const orders = await store.get(store.put(SharedList.from([{ price: 3 }, { price: 4 }])));
 * console.log(orders.column("price").reduce((sum, price) => sum + price, 0)); // 7
 * ```
 */
export declare class SharedList<T = unknown> implements Iterable<T> {
  #private;
  /** The number of elements. */
  readonly length: number;
  private constructor();
  /**
   * Builds a list. Elements are encoded immediately, so later changes to them don't affect the list. As in
   * `Array.from`, `map` converts each element first.
   *
   * @throws InvalidArgumentError if `elements` is not iterable; EncodeError if an element can't be encoded.
   * @example `const orders = SharedList.from([{ price: 3 }, { price: 4 }]);`
   */
  static from<T, U>(elements: Iterable<T>, map: (element: T, index: number) => U, thisArg?: unknown): SharedList<U>;
  static from<T>(elements: Iterable<T>): SharedList<T>;
  /**
   * Like `from`, for a stream. Each element is encoded as it arrives, so they are never in the heap together. The
   * results of `map` are awaited.
   *
   * @throws (rejects) as `from`, and with any error of the stream.
   * @example `const orders = await SharedList.fromAsync((async function* () { yield { price: 3 }; })());`
   */
  static fromAsync<T, U>(
    elements: Stream<T>,
    map: (element: T, index: number) => U,
    thisArg?: unknown,
  ): Promise<SharedList<Awaited<U>>>;
  static fromAsync<T>(elements: Stream<T>): Promise<SharedList<T>>;
  /** The size of the list's data in bytes, which is about what it takes in a store. */
  get byteLength(): number;
  /**
   * Decodes an element. A negative index counts from the end. Returns undefined if there is no such element.
   *
   * @example `SharedList.from(["a", "b"]).at(-1) // "b"`
   */
  at(index: number): T | undefined;
  /**
   * Decodes one part of an element. Each step is a property name, an index, or a key of a nested map. Returns undefined
   * if the element or any step is missing.
   *
   * @example `SharedList.from([{ tags: ["red"] }]).getIn(0, "tags", 0) // "red"`
   */
  getIn<const P extends readonly Step[]>(index: number, ...path: PathIn<T, P>): ValueAt<T, P> | undefined;
  /**
   * Decodes some elements into an array. The arguments are those of `Array.prototype.slice`.
   *
   * @example `SharedList.from(["a", "b", "c"]).slice(1) // ["b", "c"]`
   */
  slice(start?: number, end?: number): T[];
  /**
   * Iterates over one part of every element, without decoding the rest. Yields undefined where the part is missing.
   *
   * @example `[...SharedList.from([{ price: { net: 3 } }]).column("price", "net")] // [3]`
   */
  column<const P extends readonly Step[]>(...path: PathIn<T, P>): ArrayIterator<ValueAt<T, P>>;
  /**
   * Iterates over the elements, decoding one at a time.
   *
   * @example `SharedList.from([1, 2, 3]).values().find(n => n > 1) // 2`
   */
  values(): ArrayIterator<T>;
  [Symbol.iterator](): ArrayIterator<T>;
  /**
   * Decodes all elements, so that `JSON.stringify` writes the list as an array, in the form that `plasmid get` prints.
   * Called directly, without the key that `JSON.stringify` passes, it is the same as `slice()`.
   *
   * @throws TypeError if an element contains itself.
   * @example `JSON.stringify(SharedList.from([1, 2])) // "[1,2]"`
   */
  toJSON(key: string): unknown[];
  toJSON(): T[];
}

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
export declare class SharedMap<K extends Key = Key, V = unknown> implements ReadonlyMap<K, V> {
  #private;
  /** The number of entries. */
  readonly size: number;
  private constructor();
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
    object: Readonly<Record<K, V>> & {
      [Symbol.iterator]?: never;
      [Symbol.toStringTag]?: never;
    },
    options?: CollectionOptions,
  ): SharedMap<string, V>;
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
  /** Whether the map was built with `{ sorted: true }`. */
  get sorted(): boolean;
  /** The size of the map's data in bytes, which is about what it takes in a store. */
  get byteLength(): number;
  /**
   * Decodes the value of a key. Returns undefined if the key is missing.
   *
   * @example `SharedMap.from({ apple: 3 }).get("apple") // 3`
   */
  get(key: K): V | undefined;
  /**
   * Decodes one part of a key's value. Each step is a property name, an index, or a key of a nested map. Returns
   * undefined if the key or any step is missing.
   *
   * @example `SharedMap.from({ apple: { tags: ["red"] } }).getIn("apple", "tags", 0) // "red"`
   */
  getIn<const P extends readonly Step[]>(key: K, ...path: PathIn<V, P>): ValueAt<V, P> | undefined;
  /**
   * Whether the map has a key. Decodes no value.
   *
   * @example `SharedMap.from({ apple: 3 }).has("pear") // false`
   */
  has(key: K): boolean;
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
  /**
   * Like `with`, but deletes keys. Those that the map lacks are ignored.
   *
   * @example `SharedMap.from({ apple: 3, pear: 4 }).without(["apple"]).size // 1`
   */
  without(keys: Iterable<K>): SharedMap<K, V>;
  /**
   * Iterates over the keys, without decoding the values.
   *
   * @example `[...SharedMap.from({ apple: 3 }).keys()] // ["apple"]`
   */
  keys(): MapIterator<K>;
  /**
   * Iterates over the values, decoding one at a time.
   *
   * @example `[...SharedMap.from({ apple: 3 }).values()] // [3]`
   */
  values(): MapIterator<V>;
  /**
   * Iterates over the entries, decoding one at a time.
   *
   * @example `SharedMap.from({ apple: 3, pear: 4 }).entries().take(1).toArray() // [["apple", 3]]`
   */
  entries(): MapIterator<[K, V]>;
  [Symbol.iterator](): MapIterator<[K, V]>;
  /**
   * Calls `callback` for each entry.
   *
   * @example `SharedMap.from({ apple: 3 }).forEach((price, fruit) => console.log(fruit, price));`
   */
  forEach(callback: (value: V, key: K, map: SharedMap<K, V>) => void, thisArg?: unknown): void;
  /**
   * Iterates over the entries whose keys are at least `from` and less than `to`. An undefined bound is open.
   * Yields nothing if no key is of the same kind as a bound (see `floor`).
   *
   * @throws InvalidArgumentError if the map is not sorted, or an option is invalid.
   * @example `[...SharedMap.from({ a: 1, b: 2, c: 3 }, { sorted: true }).range("a", "c")] // [["a", 1], ["b", 2]]`
   */
  range(from?: Bound<K>, to?: Bound<K>, options?: RangeOptions): MapIterator<[K, V]>;
  /**
   * Iterates over the entries whose keys start with `prefix`: strings for a string, and for an array, arrays with
   * those leading elements.
   *
   * @throws InvalidArgumentError if the map is not sorted, or an option is invalid.
   * @example `[...SharedMap.from({ pear: 4, apple: 3 }, { sorted: true }).withPrefix("ap")] // [["apple", 3]]`
   */
  withPrefix(prefix: string | readonly ScalarKey[], options?: RangeOptions): MapIterator<[K, V]>;
  /**
   * Counts the entries that `range(from, to)` yields, without visiting them.
   *
   * @throws InvalidArgumentError if the map is not sorted.
   * @example `SharedMap.from({ a: 1, b: 2, c: 3 }, { sorted: true }).count("b") // 2`
   */
  count(from?: Bound<K>, to?: Bound<K>): number;
  /**
   * Counts the entries that `withPrefix(prefix)` yields, without visiting them.
   *
   * @throws InvalidArgumentError if the map is not sorted.
   * @example `SharedMap.from({ apple: 3, pear: 4 }, { sorted: true }).countWithPrefix("ap") // 1`
   */
  countWithPrefix(prefix: string | readonly ScalarKey[]): number;
  /**
   * Returns the entry with the greatest key that is at most `key`, or undefined. Only keys of the same
   * kind count: strings for a string, arrays for an array, numbers and BigInts for either of those, and NaN for NaN.
   *
   * @throws InvalidArgumentError if the map is not sorted.
   * @example `SharedMap.from([[0, "low"], [100, "high"]], { sorted: true }).floor(42) // [0, "low"]`
   */
  floor(key: Bound<K>): [K, V] | undefined;
  /**
   * Returns the entry with the least key that is at least `key`, or undefined. Kinds are as for `floor`.
   *
   * @throws InvalidArgumentError if the map is not sorted.
   * @example `SharedMap.from({ apple: 3, pear: 4 }, { sorted: true }).ceiling("b") // ["pear", 4]`
   */
  ceiling(key: Bound<K>): [K, V] | undefined;
  /**
   * Decodes all entries for `JSON.stringify`, which then writes what `plasmid get` prints: an object if the keys are
   * strings, and otherwise an array of `[key, value]`.
   *
   * @throws TypeError if a value contains itself.
   * @example `JSON.stringify(SharedMap.from({ apple: 3 })) // '{"apple":3}'`
   */
  toJSON(): object;
}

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
export declare class SharedSet<K extends Key = Key> implements ReadonlySet<K> {
  #private;
  /** The number of members. */
  readonly size: number;
  private constructor();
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
  static from<K extends Key | TupleHint>(members: Iterable<K>, options?: CollectionOptions): SharedSet<K>;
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
  /** Whether the set was built with `{ sorted: true }`. */
  get sorted(): boolean;
  /** The size of the set's data in bytes, which is about what it takes in a store. */
  get byteLength(): number;
  /**
   * Whether the set has a member.
   *
   * @example `SharedSet.from([2, 3]).has(3) // true`
   */
  has(member: K): boolean;
  /**
   * Returns a set that also has these members, and leaves this one unchanged. It shares this set's bytes, in a store
   * too, so its cost depends on the changes, apart from an occasional merge of many changes.
   *
   * @throws InvalidArgumentError if a member is not a valid key.
   * @example `[...SharedSet.from([2, 3]).with([5])] // [2, 3, 5]`
   */
  with(members: Iterable<K>): SharedSet<K>;
  /**
   * Like `with`, but removes members. Those that the set lacks are ignored.
   *
   * @example `[...SharedSet.from([2, 3]).without([2])] // [3]`
   */
  without(members: Iterable<K>): SharedSet<K>;
  /**
   * Iterates over the members.
   *
   * @example `[...SharedSet.from([2, 3]).values()] // [2, 3]`
   */
  values(): SetIterator<K>;
  /**
   * The same as `values`.
   *
   * @example `[...SharedSet.from([2, 3]).keys()] // [2, 3]`
   */
  keys(): SetIterator<K>;
  /**
   * Iterates over `[member, member]` pairs, as a Set does.
   *
   * @example `[...SharedSet.from([2]).entries()] // [[2, 2]]`
   */
  entries(): SetIterator<[K, K]>;
  [Symbol.iterator](): SetIterator<K>;
  /**
   * Calls `callback` for each member.
   *
   * @example `SharedSet.from([2, 3]).forEach(prime => console.log(prime));`
   */
  forEach(callback: (member: K, again: K, set: SharedSet<K>) => void, thisArg?: unknown): void;
  /**
   * Iterates over the members that are at least `from` and less than `to`. An undefined bound is open.
   * Yields nothing if no member is of the same kind as a bound (see `floor`).
   *
   * @throws InvalidArgumentError if the set is not sorted, or an option is invalid.
   * @example `[...SharedSet.from([5, 2, 3], { sorted: true }).range(2, 5)] // [2, 3]`
   */
  range(from?: Bound<K>, to?: Bound<K>, options?: RangeOptions): SetIterator<K>;
  /**
   * Iterates over the strings that start with a string, or the arrays that start with the elements of an array.
   *
   * @throws InvalidArgumentError if the set is not sorted, or an option is invalid.
   * @example `[...SharedSet.from(["pear", "apple"], { sorted: true }).withPrefix("ap")] // ["apple"]`
   */
  withPrefix(prefix: string | readonly ScalarKey[], options?: RangeOptions): SetIterator<K>;
  /**
   * Counts the members that `range(from, to)` yields, without visiting them.
   *
   * @throws InvalidArgumentError if the set is not sorted.
   * @example `SharedSet.from([2, 3, 5], { sorted: true }).count(3) // 2`
   */
  count(from?: Bound<K>, to?: Bound<K>): number;
  /**
   * Counts the members that `withPrefix(prefix)` yields, without visiting them.
   *
   * @throws InvalidArgumentError if the set is not sorted.
   * @example `SharedSet.from([["DE", 1], ["DE", 2], ["FR", 3]], { sorted: true }).countWithPrefix(["DE"]) // 2`
   */
  countWithPrefix(prefix: string | readonly ScalarKey[]): number;
  /**
   * Returns the greatest member that is at most `key`, or undefined. Only members of the same
   * kind count: strings for a string, arrays for an array, numbers and BigInts for either of those, and NaN for NaN.
   *
   * @throws InvalidArgumentError if the set is not sorted.
   * @example `SharedSet.from([2, 3, 5], { sorted: true }).floor(4) // 3`
   */
  floor(key: Bound<K>): K | undefined;
  /**
   * Returns the least member that is at least `key`, or undefined. Kinds are as for `floor`.
   *
   * @throws InvalidArgumentError if the set is not sorted.
   * @example `SharedSet.from([2, 3, 5], { sorted: true }).ceiling(4) // 5`
   */
  ceiling(key: Bound<K>): K | undefined;
  /**
   * Returns the members of either set.
   *
   * @example `SharedSet.from([1, 2]).union(new Set([3])) // Set { 1, 2, 3 }`
   */
  union<U>(other: SetLike<U>): Set<K | U>;
  /**
   * Returns the members of both sets. Iterates over the smaller one.
   *
   * @example `SharedSet.from([1, 2]).intersection(new Set([2, 3])) // Set { 2 }`
   */
  intersection<U>(other: SetLike<U>): Set<K & U>;
  /**
   * Returns the members that `other` lacks.
   *
   * @example `SharedSet.from([1, 2]).difference(new Set([2])) // Set { 1 }`
   */
  difference<U>(other: SetLike<U>): Set<K>;
  /**
   * Returns the members of exactly one of the two sets.
   *
   * @example `SharedSet.from([1, 2]).symmetricDifference(new Set([2, 3])) // Set { 1, 3 }`
   */
  symmetricDifference<U>(other: SetLike<U>): Set<K | U>;
  /**
   * Whether `other` has every member of this set.
   *
   * @example `SharedSet.from([1]).isSubsetOf(new Set([1, 2])) // true`
   */
  isSubsetOf(other: SetLike<unknown>): boolean;
  /**
   * Whether this set has every member of `other`.
   *
   * @example `SharedSet.from([1, 2]).isSupersetOf(new Set([1])) // true`
   */
  isSupersetOf(other: SetLike<unknown>): boolean;
  /**
   * Whether the sets have no member in common.
   *
   * @example `SharedSet.from([1]).isDisjointFrom(new Set([2])) // true`
   */
  isDisjointFrom(other: SetLike<unknown>): boolean;
  /**
   * Decodes all members, so that `JSON.stringify` writes the set as an array.
   *
   * @example `JSON.stringify(SharedSet.from([2, 3])) // "[2,3]"`
   */
  toJSON(): unknown[];
}

/** One step of a path for `getIn`: a property name, an array index, or a key of a nested map. */
export type Step = Key;

/** The type of the part of a `T` that the path `P` leads to. */
export type ValueAt<T, P extends readonly Step[]> = P extends readonly []
  ? T
  : P extends readonly [infer S, ...infer Rest extends readonly Step[]]
    ? ValueAt<ChildOf<T, S>, Rest>
    : unknown;

type ChildOf<T, S> = unknown extends T
  ? T
  : T extends ReadonlyMap<unknown, infer V>
    ? V | undefined
    : S extends keyof T
      ? T[S] | IfIndexed<T, S & ScalarKey>
      : T extends List<infer V>
        ? V | undefined
        : string extends keyof T
          ? T[string & keyof T] | undefined
          : undefined;

/** `P` with its first invalid step replaced by the valid ones, which is what the compiler then suggests. */
type Corrected<T, P> = P extends readonly [infer S, ...infer Rest]
  ? S extends StepsOf<T>
    ? readonly [S, ...Corrected<ChildOf<T, S>, Rest>]
    : readonly [StepsOf<T>, ...Step[]]
  : readonly Step[];

/** The keys of `T` that are not methods, which a path can't read. */
type DataKeyOf<T> = keyof {
  [K in keyof T as unknown extends T[K] ? K : T[K] extends (...args: never) => unknown ? never : K]: 0;
};

/** `undefined` if `S` only matches an index signature of `T`, and so may be missing. */
type IfIndexed<T, S extends ScalarKey> = string extends keyof T
  ? undefined
  : `${S}` extends keyof T
    ? never
    : number extends keyof T
      ? undefined
      : never;

/** An array, typed array or SharedList. */
interface List<V> {
  readonly length: number;
  at(index: number): V | undefined;
}

/** The same as `ReadonlySetLike`, which programs with an older `lib` don't have. */
interface SetLike<T> {
  readonly size: number;
  has(value: T): boolean;
  keys(): Iterator<T>;
}

type StepsOf<T> = unknown extends T
  ? Step
  : T extends ReadonlyMap<infer K, unknown>
    ? K extends readonly ScalarKey[]
      ? Readonly<K>
      : K & ScalarKey
    : T extends object
      ? T extends List<unknown>
        ? number | "length"
        : string extends keyof T
          ? string | number
          : DataKeyOf<T> & ScalarKey
      : never;

/** What `for await` accepts. */
type Stream<T> = AsyncIterable<T> | Iterable<T | PromiseLike<T>>;

/** A type without values. In a parameter's type, it makes the compiler infer `[string, number]` for `["DE", 1]`. */
type TupleHint = readonly [never];

export {};
