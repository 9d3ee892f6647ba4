/** Builds the real values that the model describes, and compares them with it. */
import { deepStrictEqual, equal, ok } from "node:assert/strict";
import { type Key, SharedMap, SharedSet } from "../../../src/collections/index.ts";
import type { ObjectRef } from "../../../src/index.ts";
import fc from "../../support/fast-check.ts";
import { type Random, randomFrom } from "../../support/random.ts";
import type { Collection, Entry, Truth } from "./model.ts";

export const KIB = 1024;
export const MIB = 1024 * KIB;

type Padding = string | Uint8Array;

interface Row {
  n: number;
  padding: Padding;
  ref?: ObjectRef;
}

export type Shared = SharedMap<Key, Row> | SharedSet<Key>;

interface Wrapper {
  id: number;
  padding: Padding;
  refs: ObjectRef[];
  collections: Shared[];
}

export type Value = Wrapper | Shared;

/** Returns a ref to a live object, for a value that is being built. */
export type RefOf = (child: Truth) => ObjectRef;
/** Called with each ref that a value contains. */
export type OnRef = (ref: ObjectRef, child: Truth) => void;

/** Arrays of this size are read in place. */
const VIEW_BYTES = 32 * KIB;

function paddingOf(n: number, length: number): Padding {
  if (length < VIEW_BYTES) return `${n}`.padEnd(length, String.fromCharCode(97 + (n % 26)));
  return new Uint8Array(length).fill(n);
}

function isPadding(padding: Padding, n: number, length: number): boolean {
  if (length < VIEW_BYTES) return padding === paddingOf(n, length);
  const bytes = padding as Uint8Array;
  // All bytes are equal if the array equals itself, shifted by one.
  return (
    bytes.length === length && bytes[0] === n % 256 && Buffer.compare(bytes.subarray(1), bytes.subarray(0, -1)) === 0
  );
}

/** Keys sort as their indexes do. */
export function keyOf({ keyType }: Collection, index: number): Key {
  if (keyType === "number") return index * 1.5;
  return keyType === "string" ? `key ${`${index}`.padStart(6, "0")}` : [Math.floor(index / 10), `${index % 10}`];
}

function rowOf({ n, padding, child }: Entry, refOf: RefOf): Row {
  return { n, padding: paddingOf(n, padding), ...(child && { ref: refOf(child) }) };
}

export function collectionsOf(value: Value, { isBare }: Truth): Shared[] {
  return isBare ? [value as Shared] : (value as Wrapper).collections;
}

// Building

export const collectionShape = fc.record({
  isMap: fc.constantFrom(true, true, true, false),
  isSorted: fc.boolean(),
  keyType: fc.constantFrom("number", "string", "array"),
  /** Copied whole, around the size from which it has layers, layered, and a large part of the store. */
  size: fc.constantFrom([20, 10], [150, 90], [400, 90], [400, 90], [200, 5000], [300, 6000]),
  /** A few entries have most of the bytes. */
  isSkewed: fc.constantFrom(false, false, false, true),
});

const fields = {
  seed: fc.nat(),
  padding: fc.constantFrom(0, 100, 5000, 40 * KIB, 300 * KIB),
  children: fc.constantFrom(0, 1, 3),
};

export const plainShape = fc.record({ ...fields, collections: fc.constant([]), isBare: fc.constant(false) });

export const shapeWithCollections = fc.record({
  ...fields,
  padding: fc.constantFrom(0, 40 * KIB),
  collections: fc.oneof(fc.tuple(collectionShape), fc.array(collectionShape, { minLength: 1, maxLength: 2 })),
  isBare: fc.boolean(),
});

export const anyShape = fc.oneof({ arbitrary: plainShape, weight: 5 }, { arbitrary: shapeWithCollections, weight: 1 });

export type Generated<A> = A extends fc.Arbitrary<infer T> ? T : never;
export type Shape = Pick<Generated<typeof shapeWithCollections>, "seed" | "isBare"> & {
  readonly padding: number;
  readonly children: number;
  readonly collections: readonly (Omit<Generated<typeof collectionShape>, "size"> & {
    readonly size: readonly [number, number];
  })[];
};

export function paddedShape(padding: number): Shape {
  return { seed: 0, padding, children: 0, collections: [], isBare: false };
}

export function pick<T>(list: readonly T[], n: number): T | undefined {
  return list[n % list.length];
}

const SKEWED = { every: 60, padding: 100 * KIB };

/** Describes a new value. Its refs are to some of the `candidates`. */
export function newTruth(id: number, shape: Shape, candidates: readonly Truth[] = []): Truth {
  const random = randomFrom(shape.seed);
  const isBare = shape.isBare && shape.collections.length === 1;
  const some = Array.from({ length: candidates.length && shape.children }, () => pick(candidates, random(1000))!);
  const children = isBare ? [] : some;
  const mayHold = new Set(children);
  const collections = shape.collections.map(({ size, isSkewed, ...kind }): Collection => {
    const [count, padding] = kind.isMap ? size : [3 * size[0], 0];
    const keyCount = Math.ceil(count * 1.2);
    const entries = new Map<number, Entry>();
    const hasLarge = isSkewed && kind.isMap && padding < KIB;
    while (entries.size < count) {
      const child = kind.isMap && random(count) < 8 ? pick(some, random(1000)) : undefined;
      const isLarge = hasLarge && entries.size % SKEWED.every === 0;
      let index = random(keyCount);
      while (entries.has(index)) index = (index + 7919) % keyCount;
      entries.set(index, { n: random(1e6), padding: isLarge ? SKEWED.padding : padding, child });
      if (child) mayHold.add(child);
    }
    return { ...kind, keyCount, padding, entries, byteLength: 0 };
  });
  for (const child of mayHold) child.wasContained = true;
  const padding = isBare ? 0 : shape.padding;
  return { ...UNBOUND, id, padding, isBare, children, collections, mayHold, postponedBytes: 0 };
}

const UNBOUND = {
  ref: undefined,
  pins: 0,
  isPinnedByName: false,
  isFreed: false,
  isLayered: false,
  wasContained: false,
};

export function build(truth: Truth, refOf: RefOf): Value {
  const collections = truth.collections.map((collection): Shared => {
    const options = { sorted: collection.isSorted };
    const { entries } = collection;
    if (!collection.isMap) return SharedSet.from([...entries.keys().map(i => keyOf(collection, i))], options);
    const rows = entries.entries().map(([i, entry]) => [keyOf(collection, i), rowOf(entry, refOf)] as const);
    return SharedMap.from([...rows], options);
  });
  const { id, padding, children } = truth;
  const value = truth.isBare
    ? collections[0]!
    : { id, padding: paddingOf(padding, padding), refs: children.map(refOf), collections };
  measure(value, truth);
  return value;
}

export function measure(value: Value, truth: Truth): void {
  for (const [i, real] of collectionsOf(value, truth).entries()) truth.collections[i]!.byteLength = real.byteLength;
}

// Changing

/** One call of `with`, or of `without` if it has no entries. */
export interface Change {
  /** The position of the collection in its value. */
  readonly at: number;
  readonly indexes: readonly number[];
  readonly entries: readonly Entry[] | undefined;
}

export const changeShape = fc.constantFrom("mixed", "mixed", "overwrite", "hot keys", "delete", "refs");
export type ChangeShape = Generated<typeof changeShape> | "delete large";

/** Returns a function that draws a change of up to `size` entries. A `size` below 1 is a share of the collection. */
export function changesOf(
  truth: Truth,
  shape: ChangeShape,
  size: number,
  random: Random,
  candidates: readonly Truth[],
) {
  const pools = truth.collections.map(({ entries, padding, keyCount }) => {
    const keysWhere = (holds: (entry: Entry) => boolean) => [...entries.keys().filter(i => holds(entries.get(i)!))];
    if (shape === "overwrite") return [...entries.keys()];
    // Few keys, so that they are overwritten, deleted and added again within the newest changes.
    if (shape === "hot keys") return Array.from({ length: 6 }, () => random(keyCount));
    if (shape === "delete large") return keysWhere(entry => entry.padding > padding);
    return shape === "refs" ? keysWhere(entry => entry.child !== undefined) : [];
  });
  return (): Change[] => {
    if (truth.collections.length === 0) return [];
    const at = random(truth.collections.length);
    const { keyCount, padding, isMap } = truth.collections[at]!;
    const pool = pools[at]!;
    if (shape === "delete large" && pool.length > 0) return [{ at, indexes: pool.splice(0), entries: undefined }];
    const length = size < 1 ? Math.ceil(size * truth.collections[at]!.entries.size) : size;
    const indexes = Array.from({ length }, () => pick(pool, random(1e6)) ?? random(keyCount));
    if (shape.startsWith("delete") || (shape !== "overwrite" && random(3) === 0))
      return [{ at, indexes, entries: undefined }];
    const childOf = () => (isMap && shape === "refs" ? pick(candidates, random(1000)) : undefined);
    const entries = indexes.map((_, i) => ({ n: random(1e6), padding, child: i < 3 ? childOf() : undefined }));
    return [{ at, indexes, entries }];
  };
}

/** A copy to which `applyToModel` can apply changes. */
export function successorOf(truth: Truth, id: number): Truth {
  const collections = truth.collections.map(collection => ({ ...collection, entries: new Map(collection.entries) }));
  return { ...truth, ...UNBOUND, id, collections, mayHold: new Set(truth.mayHold) };
}

export function applyToModel(truth: Truth, changes: readonly Change[]): void {
  for (const { at, indexes, entries } of changes) {
    const own = truth.collections[at]!.entries;
    for (const [i, index] of indexes.entries()) {
      const entry = entries?.[i];
      if (entry === undefined) own.delete(index);
      else own.set(index, entry);
      if (entry?.child === undefined) continue;
      entry.child.wasContained = true;
      truth.mayHold.add(entry.child);
    }
  }
}

/** Returns the value of `next`, given the previous one. */
export function applyToValue(old: Value, next: Truth, changes: readonly Change[], refOf: RefOf): Value {
  const collections = [...collectionsOf(old, next)];
  for (const { at, indexes, entries } of changes) {
    const real = collections[at]!;
    const keys = indexes.map(index => keyOf(next.collections[at]!, index));
    if (entries === undefined) collections[at] = real.without(keys);
    else if (real instanceof SharedSet) collections[at] = real.with(keys);
    else collections[at] = real.with(keys.map((key, i) => [key, rowOf(entries[i]!, refOf)]));
  }
  return next.isBare ? collections[0]! : { ...(old as Wrapper), id: next.id, collections };
}

/** Overwrites the arrays that a value's maps return, which must not change the maps. */
export function overwriteRows(value: Value, truth: Truth): void {
  for (const real of collectionsOf(value, truth)) {
    if (real instanceof SharedSet) continue;
    for (const { n, padding } of real.values()) if (typeof padding !== "string") padding.fill(n + 1);
  }
}

// Comparing

export function idOf(value: Value): number | undefined {
  return (value as Wrapper).id;
}

function checkRow(row: Row | undefined, entry: Entry, index: number, onRef: OnRef): void {
  const { n, padding, child } = entry;
  if (row?.n !== n || !isPadding(row.padding, n, padding) || (row.ref === undefined) !== (child === undefined))
    throw new Error(`the entry of key ${index} should have n = ${n}, but has ${row?.n}, or its other fields are wrong`);
  if (child) onRef(row.ref!, child);
}

function checkLookup(real: Shared, collection: Collection, index: number, onRef: OnRef): void {
  const key = keyOf(collection, index);
  const entry = collection.entries.get(index);
  if (real.has(key) !== (entry !== undefined)) throw new Error(`has(${key}) is ${real.has(key)}`);
  if (real instanceof SharedSet) return;
  if (entry) checkRow(real.get(key), entry, index, onRef);
  equal(real.getIn(key, "n"), entry?.n);
}

/** Checks only the sizes and the changed keys, which is fast enough for each of many updates. */
export function checkChanges(value: Value, truth: Truth, changes: readonly Change[], onRef: OnRef): void {
  for (const [at, real] of collectionsOf(value, truth).entries())
    equal(real.size, truth.collections[at]!.entries.size, "size");
  for (const { at, indexes } of changes)
    for (const index of indexes.slice(0, 5))
      checkLookup(collectionsOf(value, truth)[at]!, truth.collections[at]!, index, onRef);
}

export function checkValue(value: Value, truth: Truth, random: Random, onRef: OnRef): void {
  if (!truth.isBare) {
    const { id, padding, refs, collections } = value as Wrapper;
    deepStrictEqual([id, refs.length, collections.length], [truth.id, truth.children.length, truth.collections.length]);
    ok(isPadding(padding, truth.padding, truth.padding), `object ${id} has wrong bytes`);
    for (const [i, ref] of refs.entries()) onRef(ref, truth.children[i]!);
  }
  for (const [at, real] of collectionsOf(value, truth).entries())
    checkCollection(real, truth.collections[at]!, random, onRef);
}

function checkCollection(real: Shared, collection: Collection, random: Random, onRef: OnRef): void {
  const { entries, isMap, isSorted, keyCount } = collection;
  deepStrictEqual([real instanceof SharedMap, real.sorted, real.size], [isMap, isSorted, entries.size]);
  const order = isSorted ? [...Uint32Array.from(entries.keys()).sort()] : [...entries.keys()];
  let position = 0;
  for (const [key, row] of real.entries()) {
    const index = order[position++]!;
    if (`${key}` !== `${keyOf(collection, index)}`)
      throw new Error(`position ${position - 1} has the key ${key}, instead of ${keyOf(collection, index)}`);
    if (isMap) checkRow(row as Row, entries.get(index)!, index, onRef);
  }
  equal(position, order.length, "the number of iterated entries");
  for (let i = 0; i < 30; i++) checkLookup(real, collection, random(keyCount), onRef);
  if (isSorted) for (let i = 0; i < 3; i++) checkRanges(real, collection, order, random);
}

function checkRanges(real: Shared, collection: Collection, order: readonly number[], random: Random): void {
  const key = (index: number | undefined) => (index === undefined ? undefined : keyOf(collection, index));
  const keyIn = (found: unknown) => (collection.isMap ? (found as [Key] | undefined)?.[0] : found);
  const from = random(collection.keyCount);
  const to = from + random(collection.keyCount);
  const between = order.filter(index => index >= from && index < to);
  equal(real.count(key(from), key(to)), between.length, `count(${key(from)}, ${key(to)})`);
  const [reverse, offset, limit] = [random(2) === 0, random(10), 1 + random(30)];
  deepStrictEqual(
    [...real.range(key(from), key(to), { reverse, offset, limit })].map(keyIn),
    (reverse ? between.toReversed() : between).slice(offset, offset + limit).map(key),
  );
  deepStrictEqual(keyIn(real.floor(key(from)!)), key(order.findLast(index => index <= from)));
  deepStrictEqual(keyIn(real.ceiling(key(from)!)), key(order.find(index => index >= from)));
  if (collection.keyType === "number") return;
  const prefix = (key(from) as string).slice(0, -1);
  const alike = order.filter(index => Math.floor(index / 10) === Math.floor(from / 10));
  deepStrictEqual(
    [real.countWithPrefix(prefix), ...[...real.withPrefix(prefix)].map(keyIn)],
    [alike.length, ...alike.map(key)],
  );
}
