import { now, startTimeout } from "../base/clock.ts";
import {
  FreedError,
  NameTakenError,
  NoSpaceError,
  ObjectLostError,
  StoreError,
  StoreFullError,
  TableFullError,
} from "../base/errors.ts";
import { SharedClock } from "../base/fake-time.ts";
import { encodableError } from "../codec/encodable-error.ts";
import { DecodeError, EncodeError, withPath } from "../codec/wire/errors.ts";
import { Exchange } from "../native/layout.ts";
import type { ObjectRef } from "../object/ref.ts";
import { objectInfoOf } from "../store/admin/object-info.ts";
import { checkStoreName } from "../store/name.ts";
import { claimBytes } from "../store/shared/claims.ts";
import { laterFormatError } from "../store/shared/format-versions.ts";
import { type SharedStructure, StructureKind, type StructureLayout } from "../store/shared/structures.ts";
import { parseSize } from "../store/size.ts";
import { Store } from "../store/store.ts";
import type { CachedObjects } from "../store/write/cached-objects.ts";
import type { PutCondition } from "../store/write/put-condition.ts";
import type { ValueSize } from "./decoded.ts";
import { ENTRY_VERSION, type Entry, laterVersionOf, packEntry, unpackEntry } from "./entry.ts";
import { Failures } from "./failures.ts";
import { FIGURES, FIGURES_BYTES, Figures } from "./figures.ts";
import { Flights } from "./flights.ts";
import { Invalidations, invalidationBytes } from "./invalidations.ts";
import { type EntryNames, failedName, isHashed } from "./names.ts";
import { type CacheOptions, lifeOf, type Times } from "./options.ts";
import { ERROR_TTL_MS, SWEEP_SLICE_MS } from "./timeouts.ts";

/** The store of a cache has the cache's name after this. */
const STORE_PREFIX = "cache/";

/** Each group of claims serves so many bytes of capacity. Without a free row, several threads may compute one value. */
const BYTES_PER_GROUP = 2 ** 18;
const MOST_GROUPS = 1024;

/** The clocks of two threads differ by less. */
const CLOCK_ERROR_MS = 1000;

/** @throws BadNameError if it is no text. */
export function storeNameOf(cache: string): string {
  return typeof cache === "string" ? `${STORE_PREFIX}${cache}` : checkStoreName(cache);
}

/** The cache in a store with this name, or undefined. */
export function cacheNameOf(store: string): string | undefined {
  return store.startsWith(STORE_PREFIX) ? store.slice(STORE_PREFIX.length) : undefined;
}

/** The entries of a cache, and what its namespaces share: the store, deletions, figures and computations. */
export class Entries {
  readonly store: Store;
  readonly objects: CachedObjects;
  readonly invalidations: Invalidations;
  readonly figures: Figures;
  readonly flights: Flights;
  readonly failures: Failures;
  /** The slots of `invalidations`. */
  readonly #ended: SharedStructure;
  readonly #clock: SharedClock;

  constructor(name: string, options: CacheOptions) {
    const { capacity, directory, lifetime } = options;
    this.failures = new Failures(name);
    // A value without space is returned all the same, so nobody waits for space.
    this.store = Store.open(storeNameOf(name), { capacity, directory, lifetime, fullTimeoutMs: 0 });
    try {
      const bytes = this.store.stats().capacity;
      const groups = Math.min(MOST_GROUPS, Math.ceil(bytes / BYTES_PER_GROUP));
      this.objects = this.store.internals.cachedObjects();
      // This structure holds the format version of the whole cache, so it is opened first.
      const figures = this.#structure(FIGURES, { bytes: FIGURES_BYTES });
      this.#ended = this.#structure("ended", { bytes: invalidationBytes(bytes), isVersioned: false });
      this.invalidations = new Invalidations(this.#ended);
      this.figures = new Figures(figures);
      this.flights = new Flights(
        this.store.internals.structures,
        this.#structure("computing", { bytes: claimBytes(groups) }),
      );
      const offset = offsetOf(() => this.objects.clock());
      this.#clock = new SharedClock(figures.ref.join(), () => now() + offset, this.figures.clockLead);
    } catch (error) {
      this.store.close();
      throw error;
    }
  }

  /** Milliseconds of a clock that all processes share. */
  clock(): number {
    return this.#clock.read();
  }

  /** The entry of a key, unless it is useless or deleted. `levels`: the slots of its namespaces. */
  read(name: string, key: string, levels: readonly number[], ref?: ObjectRef): Entry | undefined {
    return this.#validEntry(this.#peek(ref ?? name), name, key, levels);
  }

  #validEntry(stored: unknown, name: string, key: string, levels: readonly number[]): Entry | undefined {
    const entry = unpackEntry(stored);
    if (entry === undefined) {
      if (stored !== undefined) this.#rejectLaterVersion(stored, key);
      return undefined;
    }
    if (!this.isUseful(entry) || (isHashed(name) && entry.key !== key)) return undefined;
    return this.isAlive(entry, levels) ? entry : undefined;
  }

  // Treating it as a miss would make two releases overwrite each other's entries without anyone noticing.
  #rejectLaterVersion(stored: unknown, key: string): void {
    const version = laterVersionOf(stored);
    if (version === undefined) return;
    throw laterFormatError(`the cache entry ${JSON.stringify(key)}`, version, ENTRY_VERSION, this.store.name);
  }

  /** The bytes of the object that was read last. Only one with arrays costs a call. */
  sizeOfLastRead(ref: ObjectRef): ValueSize {
    const { segment } = this.store.internals.structures;
    const inband = this.objects.lastReadBytes;
    if (segment.counts[Exchange.buffers / 4] === 0) return { bytes: inband, hasArrays: false };
    // An object that has ended meanwhile is not worth keeping.
    return { bytes: objectInfoOf(segment, ref)?.bytes ?? Infinity, hasArrays: true };
  }

  /** Is the entry within its ttl or its grace? This also sets its `isFresh`. */
  isUseful(entry: Entry): boolean {
    const { freshUntil, grace, madeAt } = entry;
    // Reading the clock takes as long as the rest.
    if (freshUntil === Infinity) return true;
    const time = this.clock();
    // The clock starts again with the machine, and a store on a disk or from a backup does not. The entry's age is then unknown.
    if (madeAt > time + CLOCK_ERROR_MS && madeAt > this.#clock.running() + CLOCK_ERROR_MS) return false;
    entry.isFresh = freshUntil > time;
    return freshUntil + grace > time;
  }

  isAlive({ since, slots }: Pick<Entry, "since" | "slots">, levels: readonly number[]): boolean {
    return this.invalidations.isAlive(since, slots) && this.invalidations.isAlive(since, levels);
  }

  /** Ends all entries with this slot. @throws StoreClosedError, StoreDestroyedError. */
  end(slot: number): void {
    // The slots are still there after the close, and nobody reads them after the end of the store.
    this.store.internals.structures.isThere(this.#ended);
    this.invalidations.end(slot);
  }

  /** The present state of a key. A value that was computed from it is only stored if nobody has set or deleted the key since. */
  stateOf(name: string): PutCondition {
    const { invalidations, objects } = this;
    // The number first: a deletion after it has a greater one.
    const most = invalidations.number;
    const owner = objects.find(name);
    return { owner, structure: invalidations.token, word: invalidations.slotOfKey(name), most };
  }

  /** Stores a new value. Returns its `madeAt`, or undefined if there is no space: then the key has no value. `state`: see `stateOf`. */
  write(
    name: string,
    key: string,
    value: unknown,
    times: Times,
    slots: readonly number[],
    state?: PutCondition,
  ): number | undefined {
    const ttl = lifeOf(times);
    const madeAt = this.clock();
    const since = state?.most ?? this.invalidations.number;
    const packed = packEntry(value, madeAt, ttl, times.grace, since, slots, isHashed(name) ? key : undefined);
    return this.put(name, packed, ttl + times.grace, state) ? madeAt : undefined;
  }

  /** Frees the object of a key. Returns false if the key had no value: the object of an expired or deleted one stays until its space is needed. */
  free(name: string, key: string, levels: readonly number[]): boolean {
    const ref = this.objects.find(name);
    if (ref === undefined) return false;
    if (this.#hasValue(name, key, levels, ref)) return this.store.free(name);
    // By its ref, because the name may have a new value at any time.
    this.store.free(ref);
    return false;
  }

  #hasValue(name: string, key: string, levels: readonly number[], ref: ObjectRef): boolean {
    try {
      // With a lease, because views of its large arrays would keep their space until a garbage collection.
      return this.store.lease(ref).use(stored => this.#validEntry(stored, name, key, levels) !== undefined);
    } catch {
      // It was replaced a moment ago, or this program cannot decode it. The key is deleted all the same.
      return true;
    }
  }

  /** Makes the entry of a key expire now. Returns false if there is none. */
  expire(name: string, key: string, levels: readonly number[]): boolean {
    // A value that is being computed is as old as the one that expires.
    this.end(this.invalidations.slotOfKey(name));
    // An entry that is deleted meanwhile does not come back.
    const state = { ...this.stateOf(name), isBound: true };
    const entry = state.owner && this.read(name, key, levels, state.owner);
    if (entry === undefined) return false;
    const { value, madeAt, freshUntil, grace, since, slots } = entry;
    const time = this.clock();
    // One that had expired before keeps its end.
    const left = grace - Math.max(0, time - freshUntil);
    this.put(name, packEntry(value, madeAt, Math.floor(time - madeAt), left, since, slots, entry.key), left, state);
    return true;
  }

  /** Stores a packed entry, which is useful for so many milliseconds. */
  put(name: string, packed: unknown[], life: number, state?: PutCondition): boolean {
    // An old value must not stay in the place of the new one.
    const endFormer = () => {
      const former = state === undefined ? name : state.owner;
      if (former !== undefined) this.store.free(former);
    };
    try {
      if (life > 0) this.objects.put(packed, name, life, state);
      else endFormer();
      return true;
    } catch (error) {
      if (state !== undefined && error instanceof NameTakenError) return false;
      if (!isFull(error)) throw ofValue(error);
      endFormer();
      return false;
    }
  }

  /** Stores the error of a function, which the threads that wait for its value get. `since` is the `number` at its start. */
  writeError(
    name: string,
    key: string,
    error: unknown,
    errorTtl: number,
    since: number,
    tagSlots: readonly number[],
  ): void {
    const entryName = failedName(name);
    const grace = Math.max(0, ERROR_TTL_MS - errorTtl);
    const slots = [...tagSlots, this.invalidations.slotOfKey(name)];
    const madeAt = this.clock();
    const entryKey = isHashed(entryName) ? key : undefined;
    this.failures.rememberClass(name, madeAt, error);
    try {
      const packed = packEntry(encodableError(error), madeAt, errorTtl, grace, since, slots, entryKey);
      this.put(entryName, packed, errorTtl + grace);
    } catch (failure) {
      // The caller gets the function's own error, also if the cache has ended meanwhile.
      if (!(failure instanceof StoreError || failure instanceof EncodeError)) throw failure;
    }
  }

  /** The error of a function that has failed since a time, or whose errors count for longer. */
  readError(name: string, key: string, levels: readonly number[], since: number): Entry | undefined {
    const entry = this.#errorEntry(name, key, levels);
    // Equal times come from fake timers. Then the error counts as older than the call, and than a value.
    if (entry === undefined || entry.madeAt > since) return entry;
    if (!entry.isFresh) return undefined;
    // A value that was set after the error ends it, even if that has expired since.
    const value = unpackEntry(this.#peek(name));
    return value !== undefined && value.madeAt >= entry.madeAt ? undefined : entry;
  }

  #errorEntry(name: string, key: string, levels: readonly number[]): Entry | undefined {
    try {
      const entry = this.read(failedName(name), key, levels);
      if (entry !== undefined) this.failures.restoreClass(name, entry);
      return entry;
    } catch (error) {
      // Only its writer has registered its class. This thread gets the real error from its own function.
      if (error instanceof DecodeError) return undefined;
      throw error;
    }
  }

  /** The key of an entry whose name has only its hash. Undefined: it is from another namespace, or has ended. */
  hashedKey(name: string, names: EntryNames): string | undefined {
    const key = isHashed(name) ? unpackEntry(this.#peek(name))?.key : undefined;
    return key !== undefined && names.of(key) === name ? key : undefined;
  }

  /** Frees the space of the entries that the end of a namespace has deleted, some at a time. `prefix`: the start of their names. */
  sweep(prefix: string, level: number): void {
    const names = this.objects.names();
    const step = () => {
      for (const end = now() + SWEEP_SLICE_MS; now() < end; ) {
        const { done, value } = names.next();
        if (done) return;
        if (value.startsWith(prefix)) this.#freeIfDead(value, level);
      }
      startTimeout(attempt, SWEEP_SLICE_MS).unref();
    };
    const attempt = () => {
      try {
        if (!this.store.closed) step();
      } catch (error) {
        // The cache was destroyed meanwhile, and its space is free. The next call of the program tells it.
        if (!(error instanceof StoreError)) throw error;
      }
    };
    attempt();
  }

  // By its ref, because the name may have a new value at any time.
  #freeIfDead(name: string, level: number): void {
    const ref = this.objects.find(name);
    const entry = ref && unpackEntry(this.#peek(ref));
    if (entry !== undefined && !this.invalidations.isAlive(entry.since, [level])) this.store.free(ref!);
  }

  close(): void {
    if (this.store.closed) return;
    this.figures.close();
    this.store.close();
  }

  #peek(target: ObjectRef | string): unknown {
    try {
      return this.store.peek(target);
    } catch (error) {
      if (error instanceof FreedError || error instanceof ObjectLostError) return undefined;
      throw ofValue(error);
    }
  }

  #structure(name: string, layout: Omit<StructureLayout, "stays">): SharedStructure {
    return this.store.internals.structures.open(StructureKind.cache, name, { ...layout, stays: true })!;
  }
}

/** From the clock of this thread to another one. The fastest look counts, because the thread may lose its core in between. */
function offsetOf(clock: () => number): number {
  let offset = 0;
  let fastest = Infinity;
  for (let look = 0; look < 10; look++) {
    const before = now();
    const time = clock();
    const took = now() - before;
    if (took >= fastest) continue;
    fastest = took;
    offset = time - before - took / 2;
  }
  return offset;
}

/** An error of the codec with the path in the value, which is the first part of its entry. */
function ofValue(error: unknown): unknown {
  return withPath(error, "$[0]", "$");
}

function isFull(error: unknown): boolean {
  return error instanceof StoreFullError || error instanceof TableFullError || error instanceof NoSpaceError;
}

/** The bytes of decoded values that a thread keeps. */
export function decodedBytesOf({ decodedBytes = 32 * 2 ** 20 }: CacheOptions): number {
  return parseSize(decodedBytes);
}
