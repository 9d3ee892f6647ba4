import { deepFreeze } from "../codec/registry/freeze.ts";
import { recordForeignObjects } from "../codec/types/custom.ts";
import type { ObjectRef } from "../object/ref.ts";
import type { SharedArrays } from "../object/shared-arrays.ts";
import type { Entry } from "./entry.ts";
import { Template } from "./template.ts";

/** Estimated bookkeeping overhead per decoded entry. */
const OVERHEAD_BYTES = 200;

/** With `decoded: "fresh"`, only one read in this many caches its decoded value, which favours frequently read keys. */
const CACHE_EVERY = 64;
/**
 * With this many values cached, such a read must also have the key of one of the last few like it. Copying a value that
 * is rarely read misses the processor's caches, and so is slower than decoding it. A large table slows down all reads.
 */
const FEW_VALUES = 1024;

/** The memory that a decoded value retains. */
export interface ValueSize {
  /** The encoded size, including out-of-band arrays. */
  readonly bytes: number;
  /** True if the value has large arrays. They are views of store memory, so they keep the object from being evicted. */
  readonly hasArrays: boolean;
}

/** An entry whose value this thread has decoded. */
export interface DecodedEntry extends ValueSize {
  readonly entry: Entry;
  /** Creates a copy of the value for each caller; undefined if callers share `entry.value`. */
  readonly template: Template | undefined;
  /** The arrays in a shared value, if it has any. */
  readonly arrays: SharedArrays | undefined;
  /** The store object that the value was decoded from. */
  readonly ref: ObjectRef;
  /** The cache's invalidation counter when this entry was last found valid. No recheck is needed until it changes. */
  checked: number;
  isUsed: boolean;
}

/** A per-thread, size-limited cache of decoded values for all namespaces of a cache. Uses second-chance eviction. */
export class DecodedEntries {
  /** Indexed by namespace prefix, then by key. */
  readonly #spaces = new Map<string, Map<string, DecodedEntry>>();
  readonly maxBytes: number;
  /** If true, callers share frozen values. Otherwise each gets a copy. */
  readonly isShared: boolean;
  #bytes = 0;
  #count = 0;
  #reads = 0;
  /** The names of recent reads that `shouldCache` has sampled. */
  readonly #sampled = new Set<string>();

  constructor(maxBytes: number, isShared: boolean) {
    this.maxBytes = maxBytes;
    this.isShared = isShared;
    if (isShared) recordForeignObjects();
  }

  /** Counts a read that has to decode its value, and returns whether to cache the result. */
  shouldCache(name: string): boolean {
    return this.isShared || (++this.#reads % CACHE_EVERY === 0 && (this.#count < FEW_VALUES || this.#recurs(name)));
  }

  #recurs(name: string): boolean {
    if (this.#sampled.delete(name)) return true;
    if (this.#sampled.size >= FEW_VALUES) this.#sampled.clear();
    this.#sampled.add(name);
    return false;
  }

  get(prefix: string, key: string): DecodedEntry | undefined {
    return this.#spaces.get(prefix)?.get(key);
  }

  /** Caches a newly decoded entry if possible. Returns the entry to hand to the caller. */
  keep(
    prefix: string,
    key: string,
    entry: Entry,
    ref: ObjectRef,
    size: ValueSize,
    checked: number,
    arrays?: SharedArrays,
  ): Entry {
    const template = this.isShared ? undefined : Template.of(entry.value);
    if (this.isShared) deepFreeze(entry.value);
    else if (template === undefined) return entry;
    const bytes = size.bytes + (template?.bytes ?? 0) + OVERHEAD_BYTES + 2 * key.length;
    if (bytes > this.maxBytes) return entry;
    const decoded = { entry, template, arrays, ref, bytes, hasArrays: size.hasArrays, checked, isUsed: false };
    this.delete(prefix, key);
    this.#spaces.getOrInsertComputed(prefix, () => new Map()).set(key, decoded);
    this.#bytes += decoded.bytes;
    this.#count++;
    while (this.#bytes > this.maxBytes) this.#evictOne();
    return entryOf(decoded);
  }

  delete(prefix: string, key: string): void {
    const space = this.#spaces.get(prefix);
    const found = space?.get(key);
    if (space === undefined || found === undefined) return;
    space.delete(key);
    if (space.size === 0) this.#spaces.delete(prefix);
    this.#bytes -= found.bytes;
    this.#count--;
  }

  /** Drops the values of a namespace and its descendants. */
  clear(prefix: string): void {
    for (const [name, space] of this.#spaces) {
      if (!name.startsWith(prefix)) continue;
      for (const { bytes } of space.values()) this.#bytes -= bytes;
      this.#count -= space.size;
      this.#spaces.delete(name);
    }
  }

  /** Drops the values that contain large arrays, because those arrays occupy space in the store. */
  dropArrays(): void {
    for (const [prefix, space] of this.#spaces) {
      for (const [key, { hasArrays }] of space) if (hasArrays) this.delete(prefix, key);
    }
  }

  #evictOne(): void {
    for (const [prefix, space] of this.#spaces) {
      for (const [key, found] of space) {
        if (!found.isUsed) {
          this.delete(prefix, key);
          return;
        }
        found.isUsed = false;
        space.delete(key);
        space.set(key, found);
      }
    }
  }
}

/** Returns the entry to hand to a caller, with a copy of the value unless it is shared. */
export function entryOf({ entry, template }: DecodedEntry): Entry {
  return template === undefined ? entry : { ...entry, value: template.copy() };
}
