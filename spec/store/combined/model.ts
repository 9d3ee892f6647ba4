/** The expected contents of a store and a cache, as plain data. A snapshot is a `structuredClone` of it. */

/** A record of a map. Its contents follow from `n` and `padding`. */
export interface Entry {
  readonly n: number;
  readonly padding: number;
  readonly child?: Truth | undefined;
}

export interface Collection {
  readonly isMap: boolean;
  readonly isSorted: boolean;
  readonly keyType: "number" | "string" | "array";
  /** Changes use the key indexes below this. */
  readonly keyCount: number;
  /** The padding of a new entry. Some of the first ones may be larger. */
  readonly padding: number;
  /** By key index, in insertion order. */
  readonly entries: Map<number, Entry>;
  /** Of the real collection, when it was last seen. */
  byteLength: number;
}

/** An object or a message. */
export interface Truth {
  readonly id: number;
  readonly padding: number;
  /** Whether the value is its only collection. Otherwise it is a `Wrapper`. */
  readonly isBare: boolean;
  readonly children: readonly Truth[];
  readonly collections: readonly Collection[];
  /** All objects that it may hold. That includes those of deleted entries, which stay until a merge. */
  readonly mayHold: Set<Truth>;
  /** The string form of its ref. Undefined for a message, and after a load until the object has been found again. */
  ref?: string | undefined;
  pins: number;
  isPinnedByName: boolean;
  isFreed: boolean;
  /** Whether it shares its collections' tables with the next version, which then writes only its changes. */
  isLayered: boolean;
  /** The surplus that an update without room for a merge has left. It may stay until a sixteenth of the base has changed. */
  postponedBytes: number;
  wasContained: boolean;
}

export interface CacheEntry {
  readonly truth: Truth;
  readonly tag: string | undefined;
  readonly hasTtl: boolean;
}

/** Records that got their ids from a counter. */
export interface Orders {
  /** The ids that must exist. */
  certain: Set<number>;
  /** The counter's lowest and highest possible values. They differ after a load, if orders were placed during the save. */
  min: number;
  max: number;
}

/** A value with instances of the application's class, which was in the module `place`. Without that, it has none. */
export interface Price {
  readonly id: number;
  readonly place: string | undefined;
}

/** What survives a save and a load. */
export class Model {
  names = new Map<string, Truth>();
  /** The objects that were pinned by ref. No two have the same id, which is how they are told apart after a load. */
  pinned = new Set<Truth>();
  channels = new Map<string, { ready: Truth[]; delayed: Truth[] }>();
  counters = new Map<string, bigint>();
  orders: Orders | undefined;
  cache = new Map<string, CacheEntry>();
  prices: { cached: Map<string, Price>; queued: Price[]; named?: Price } = { cached: new Map(), queued: [] };
  /** Whether an evictable name or a cache entry may be missing, although this store or cache has evicted nothing. */
  mayLack = { names: false, cache: false };
}

export function nameOf({ names }: Model, truth: Truth): string | undefined {
  return names.entries().find(([, bound]) => bound === truth)?.[0];
}

/** The pinned objects and the queued messages. */
export function rootsOf({ names, pinned, channels }: Model): Truth[] {
  const messages = channels.values().flatMap(({ ready, delayed }) => [...ready, ...delayed]);
  return [...names.values().filter(truth => truth.isPinnedByName), ...pinned, ...messages];
}

export function childrenOf({ children, collections }: Truth): Truth[] {
  const all = [...children];
  for (const { entries } of collections) for (const { child } of entries.values()) if (child) all.push(child);
  return all;
}

/** The roots and all that they lead to, without the freed objects. */
export function closureOf(roots: Iterable<Truth>, next: (truth: Truth) => Iterable<Truth>): Set<Truth> {
  const found = new Set([...roots].filter(truth => !truth.isFreed));
  for (const truth of found) for (const child of next(truth)) if (!child.isFreed) found.add(child);
  return found;
}

/** An upper bound on the space that something takes, and on the number of ranges into which it splits the free space. */
export interface Footprint {
  readonly bytes: number;
  readonly pieces: number;
}

/** The base and the layers of a collection. */
const MAX_PARTS = 10;

/** The size of a value without its collections. */
export function ownBytes({ padding, children }: Truth): number {
  return padding + (padding >> 5) + 512 + 64 * children.length;
}

export function collectionBytes({ collections }: Truth): number {
  return collections.reduce((sum, { byteLength }) => sum + byteLength, 0);
}

export function footprintOf(truth: Truth): Footprint {
  const parts = truth.isLayered ? MAX_PARTS * truth.collections.length : 0;
  return { bytes: ownBytes(truth) + collectionBytes(truth) + 64 * truth.mayHold.size, pieces: 1 + parts };
}

export function total(footprints: Iterable<Footprint>): Footprint {
  const sum = { bytes: 0, pieces: 0 };
  for (const { bytes, pieces } of footprints) {
    sum.bytes += bytes;
    sum.pieces += pieces;
  }
  return sum;
}

/** The footprint of some objects and of all that they may hold. */
export function deepFootprintOf(roots: Iterable<Truth>): Footprint {
  return total(
    closureOf(roots, truth => truth.mayHold)
      .values()
      .map(footprintOf),
  );
}
