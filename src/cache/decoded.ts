import type { ObjectRef } from "../object/ref.ts";
import type { Entry } from "./entry.ts";

/** The size of the objects around a decoded value. */
const OVERHEAD_BYTES = 200;

/** The memory that a decoded value keeps. */
export interface ValueSize {
  /** Its encoded bytes, with those of its arrays. */
  readonly bytes: number;
  /** Large arrays are views, so the cache cannot evict their object. */
  readonly hasArrays: boolean;
}

/** An entry whose value this thread has decoded. */
export interface DecodedEntry extends ValueSize {
  readonly entry: Entry;
  /** The object that it was decoded from. */
  readonly ref: ObjectRef;
  /** `Invalidations.changes` when the entry was found to be alive. */
  checked: number;
  isUsed: boolean;
}

/**
 * The decoded values that a thread keeps, within a number of bytes, for all namespaces of a cache. One that was used since it was last passed over
 * is spared once.
 */
export class DecodedEntries {
  /** By the prefix of the namespace, and by the key. */
  readonly #spaces = new Map<string, Map<string, DecodedEntry>>();
  readonly #mostBytes: number;
  #bytes = 0;

  constructor(mostBytes: number) {
    this.#mostBytes = mostBytes;
  }

  get(prefix: string, key: string): DecodedEntry | undefined {
    return this.#spaces.get(prefix)?.get(key);
  }

  set(prefix: string, key: string, entry: Entry, ref: ObjectRef, size: ValueSize, checked: number): void {
    this.delete(prefix, key);
    const bytes = size.bytes + OVERHEAD_BYTES + 2 * key.length;
    if (bytes > this.#mostBytes) return;
    let space = this.#spaces.get(prefix);
    if (space === undefined) {
      space = new Map();
      this.#spaces.set(prefix, space);
    }
    space.set(key, { entry, ref, bytes, hasArrays: size.hasArrays, checked, isUsed: false });
    this.#bytes += bytes;
    while (this.#bytes > this.#mostBytes) this.#dropOne();
  }

  delete(prefix: string, key: string): void {
    const space = this.#spaces.get(prefix);
    const found = space?.get(key);
    if (space === undefined || found === undefined) return;
    space.delete(key);
    if (space.size === 0) this.#spaces.delete(prefix);
    this.#bytes -= found.bytes;
  }

  /** Drops the values of a namespace, and of those in it. */
  clear(prefix: string): void {
    for (const [name, space] of this.#spaces) {
      if (!name.startsWith(prefix)) continue;
      for (const { bytes } of space.values()) this.#bytes -= bytes;
      this.#spaces.delete(name);
    }
  }

  /** Drops the values that may keep space in the cache. */
  dropArrays(): void {
    for (const [prefix, space] of this.#spaces) {
      for (const [key, { hasArrays }] of space) if (hasArrays) this.delete(prefix, key);
    }
  }

  #dropOne(): void {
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
