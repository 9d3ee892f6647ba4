import type { ObjectRef } from "../object/ref.ts";
import type { Entry } from "./entry.ts";
import { deepFreeze } from "./freeze.ts";
import { Template } from "./template.ts";

/** The size of the objects around a decoded value. */
const OVERHEAD_BYTES = 200;

/** Unless values are shared, one of so many reads keeps its value. So hot keys are kept soon, and others cost little. */
const KEEP_EVERY = 64;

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
  /** Makes the value for each caller; undefined if they share that of `entry`. */
  readonly template: Template | undefined;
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
  /** The callers share frozen values. Otherwise each gets its own. */
  readonly isShared: boolean;
  #bytes = 0;
  #reads = 0;

  constructor(mostBytes: number, isShared: boolean) {
    this.#mostBytes = mostBytes;
    this.isShared = isShared;
  }

  /** Counts a read that must decode its value, and returns whether to keep that. */
  isDue(): boolean {
    return this.isShared || ++this.#reads % KEEP_EVERY === 0;
  }

  get(prefix: string, key: string): DecodedEntry | undefined {
    return this.#spaces.get(prefix)?.get(key);
  }

  /** Keeps an entry that was just decoded, if that is possible. Returns it for the caller. */
  keep(prefix: string, key: string, entry: Entry, ref: ObjectRef, size: ValueSize, checked: number): Entry {
    const template = this.isShared ? undefined : Template.of(entry.value);
    if (this.isShared) deepFreeze(entry.value);
    else if (template === undefined) return entry;
    const bytes = size.bytes + (template?.bytes ?? 0) + OVERHEAD_BYTES + 2 * key.length;
    if (bytes > this.#mostBytes) return entry;
    const kept = { entry, template, ref, bytes, hasArrays: size.hasArrays, checked, isUsed: false };
    this.#add(prefix, key, kept);
    return entryOf(kept);
  }

  #add(prefix: string, key: string, kept: DecodedEntry): void {
    this.delete(prefix, key);
    let space = this.#spaces.get(prefix);
    if (space === undefined) {
      space = new Map();
      this.#spaces.set(prefix, space);
    }
    space.set(key, kept);
    this.#bytes += kept.bytes;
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

/** The entry as a caller gets it. */
export function entryOf({ entry, template }: DecodedEntry): Entry {
  return template === undefined ? entry : { ...entry, value: template.copy() };
}
