import { checkOnlyOptions, refuseNew, shown } from "../base/arguments.ts";
import { nextTurn } from "../base/clock.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { race } from "../base/race.ts";
import { decode, encode } from "../codec/index.ts";
import { builtObjects } from "../codec/types/custom.ts";
import type { ObjectRef } from "../object/ref.ts";
import { Store } from "../store/store.ts";
import { aborted, checkSignal } from "../store/wait/wait-options.ts";
import { DecodedEntries, entryOf } from "./decoded.ts";
import { decodedBytesOf, Entries, storeNameOf } from "./entries.ts";
import type { Entry } from "./entry.ts";
import { type CacheStats, cacheStatsOf, Figure } from "./figures.ts";
import type { Arrived, Job } from "./flights.ts";
import { deepFreeze } from "./freeze.ts";
import { EntryNames } from "./names.ts";
import {
  CALL_OPTION_NAMES,
  type CacheOptions,
  type ComputeContext,
  type GetOrSetOptions,
  OPEN_OPTION_NAMES,
  type SetOptions,
  type Times,
  tagsOf,
  timesOf,
} from "./options.ts";

const NO_SLOTS: readonly number[] = [];

const KEPT_NAMESPACES = 64;

/** The id of the last computation that has returned each object. If a later one reuses it, the caller of the earlier one gets the stored value. */
const lastReturnedBy = new WeakMap<object, number>();
let jobCount = 0;

/**
 * A value with its times.
 *
 * @example
 * ```ts
 * using cache = Cache.open<number>("numbers", { capacity: "16MiB", lifetime: "last-close" });
 * cache.set("one", undefined as never);
 * const entry: CachedEntry<number> | undefined = cache.entry("one");
 * console.log(entry?.isStale); // false: there is a value, which is undefined
 * ```
 */
export interface CachedEntry<T> {
  readonly value: T;
  /** The value has expired, but `getOrSet` may still give it: see `grace`. */
  readonly isStale: boolean;
  /** Milliseconds until it expires; 0 if it has. */
  readonly remainingTtl: number;
}

/**
 * A cache that all processes and Workers of this user share. A missing value is computed once for all callers.
 *
 * @example
 * ```ts
 * using cache = Cache.open<string>("pages", { capacity: "16MiB", lifetime: "last-close", ttl: "1m", grace: "10m" });
 * const page = await cache.getOrSet("/users", async () => "<ul>…</ul>", { tags: ["users"] });
 * cache.deleteByTag("users");
 * console.log(cache.get("/users")); // undefined
 * ```
 */
export class Cache<T = unknown> implements Disposable {
  /** As given to `open`. */
  readonly name: string;
  readonly #entries: Entries;
  readonly #names: EntryNames;
  readonly #times: Times;
  /** The slots of this namespace and of those around it. */
  readonly #levels: readonly number[];
  readonly #decoded: DecodedEntries;
  readonly #isNamespace: boolean;
  /** Those that the program has asked for, because it may ask in each call. */
  readonly #namespaces = new Map<string, Cache>();

  private constructor(
    name: string,
    entries: Entries,
    times: Times,
    decoded: DecodedEntries,
    parent?: Cache,
    names = new EntryNames(),
  ) {
    if (!(entries instanceof Entries)) refuseNew('call Cache.open("pages")');
    this.name = name;
    this.#entries = entries;
    this.#names = names;
    this.#times = times;
    this.#levels = [
      ...(parent === undefined ? [] : parent.#levels),
      entries.invalidations.slotOfNamespace(names.prefix),
    ];
    this.#decoded = decoded;
    this.#isNamespace = parent !== undefined;
  }

  /**
   * Opens the cache of this name, or makes it. It is the store `cache/<name>`.
   *
   * @throws InvalidArgumentError, and as `Store.open`.
   * @example
   * ```ts
   * using cache = Cache.open<string>("pages", { capacity: "16MiB", lifetime: "last-close", ttl: "1m" });
   * ```
   */
  static open<T = unknown>(name: string, options?: CacheOptions): Cache<T> {
    checkOnlyOptions(options, '{ capacity: "256MiB", ttl: "1m" }', OPEN_OPTION_NAMES);
    const given = options ?? {};
    for (const option of ["tags", "signal"] as const) {
      if ((given as GetOrSetOptions)[option] === undefined) continue;
      OPEN_OPTION_NAMES.warnOnce(option, `Cache.open ignores the option "${option}". Give it to each call.`);
    }
    const { decoded = "fresh" } = given;
    if (decoded !== "fresh" && decoded !== "shared") {
      throw new InvalidArgumentError(`decoded is ${shown(decoded)}`, {}, 'give "fresh" or "shared"');
    }
    const times = timesOf(given);
    const kept = new DecodedEntries(decodedBytesOf(given), decoded === "shared");
    const entries = new Entries(name, given);
    if (kept.isShared) entries.store.internals.node.onNeedOfSpace(() => kept.dropArrays());
    return new Cache<T>(name, entries, times, kept);
  }

  /**
   * Ends the cache for every process.
   *
   * @param options.directory An absolute path. Default: as for `open`.
   * @throws StoreNotFoundError if there is none.
   * @example
   * ```ts
   * Cache.open("pages", { capacity: "16MiB", lifetime: "last-close" }).close();
   * Cache.destroy("pages");
   * ```
   */
  static destroy(name: string, options?: { directory?: string }): void {
    checkOnlyOptions(options, '{ directory: "/dev/shm/team" }');
    Store.destroy(storeNameOf(name), options);
  }

  /**
   * The value of a key if it is fresh; otherwise undefined. `entry` tells a missing value from one that is undefined.
   *
   * @example `console.log(cache.get("/users"), cache.get("/nothing")); // text undefined`
   */
  get(key: string): T | undefined {
    const entry = this.#read(key);
    const isHit = entry?.isFresh === true;
    this.#entries.figures.count(isHit ? Figure.HITS : Figure.MISSES);
    return isHit ? (entry.value as T) : undefined;
  }

  /**
   * The value with its times, also within its `grace`. Undefined if there is none.
   *
   * @example `console.log(cache.entry("/users")?.isStale); // false`
   */
  entry(key: string): CachedEntry<T> | undefined {
    const entry = this.#read(key);
    if (entry === undefined) return undefined;
    const remainingTtl = Math.max(0, entry.freshUntil - this.#entries.clock());
    return { value: entry.value as T, isStale: remainingTtl === 0, remainingTtl };
  }

  /**
   * True if the key has a fresh value.
   *
   * @example `console.log(cache.has("/users")); // true`
   */
  has(key: string): boolean {
    return this.#read(key)?.isFresh === true;
  }

  /**
   * Milliseconds until the value expires: 0 if it has, `Infinity` without a ttl, undefined if there is none.
   *
   * @example `console.log(cache.remainingTtl("/users")); // Infinity`
   */
  remainingTtl(key: string): number | undefined {
    return this.entry(key)?.remainingTtl;
  }

  /**
   * Stores a value. Returns false if there is no space for it: then the key has no value.
   *
   * @throws InvalidArgumentError; EncodeError if the value can't be encoded.
   * @example `cache.set("/groups", "text", { ttl: "30s", tags: ["groups"] });`
   */
  set(key: string, value: T, options?: SetOptions): boolean {
    const times = this.#timesOf(options);
    return this.#entries.write(this.#names.of(key), key, value, times, this.#slotsOf(options)) !== undefined;
  }

  /**
   * The value of a key. If it is missing, `compute` makes it, once in all processes and threads: the others wait for it. If the process that
   * computes it dies, another one takes over. An error goes to all who wait.
   *
   * @throws (rejects) the error of `compute`; TimedOutError after `hardTimeout`; AbortedError; DeadlockError if `compute` waits for its own value.
   * @example `const page = await cache.getOrSet("/groups", async ({ signal }) => render(), { ttl: "30s" });`
   */
  async getOrSet(
    key: string,
    compute: (context: ComputeContext<T>) => T | Promise<T>,
    options?: GetOrSetOptions,
  ): Promise<T> {
    if (typeof compute !== "function") {
      throw new InvalidArgumentError(`compute is ${shown(compute)}`, {}, "give a function that returns the value");
    }
    const entry = this.#read(key);
    if (entry?.isFresh) {
      if (options !== undefined) this.#checkUnused(options);
      this.#entries.figures.count(Figure.HITS);
      return entry.value as T;
    }
    return this.#compute(key, compute, options, entry);
  }

  /**
   * Deletes a value. A value that is being computed now is not stored. Returns false if there was none.
   *
   * @example `console.log(cache.delete("/users"), cache.delete("/users")); // true false`
   */
  delete(key: string): boolean {
    const name = this.#names.of(key);
    this.#entries.end(this.#entries.invalidations.slotOfKey(name));
    this.#decoded.delete(this.#names.prefix, key);
    return this.#entries.free(name, key, this.#levels);
  }

  /**
   * Makes a value expire now. Within its `grace`, `getOrSet` still gives it while a new one is computed. A value that is being computed now is not
   * stored. Returns false if there was none.
   *
   * @example
   * ```ts
   * cache.expire("/users");
   * console.log(cache.get("/users"), cache.entry("/users")?.value); // undefined text
   * ```
   */
  expire(key: string): boolean {
    return this.#entries.expire(this.#names.of(key), key, this.#levels);
  }

  /**
   * Deletes all values with this tag, in this cache and its namespaces. It may also delete one of some 65,000 other tagged values.
   *
   * @example `cache.deleteByTag("users");`
   */
  deleteByTag(tag: string): void {
    tagsOf({ tags: [tag] });
    const { invalidations } = this.#entries;
    this.#entries.end(invalidations.slotOfTag(this.#levels.at(-1)!, tag));
  }

  /**
   * Deletes all values, in this cache and its namespaces.
   *
   * @example `cache.clear();`
   */
  clear(): void {
    this.#entries.end(this.#levels.at(-1)!);
    this.#decoded.clear(this.#names.prefix);
    this.#entries.sweep(this.#names.prefix, this.#levels.at(-1)!);
  }

  /**
   * The keys of all fresh values that begin with a text. It reads each value.
   *
   * @example `for (const key of cache.keys("/")) console.log(key);`
   */
  keys(prefix = ""): Generator<string, void> {
    if (typeof prefix !== "string") {
      throw new InvalidArgumentError(`the prefix is ${shown(prefix)}`, {}, "give the text with which the keys begin");
    }
    return this.#keys(prefix);
  }

  *#keys(prefix: string): Generator<string, void> {
    // All names first, and each once: a key that is set again moves to a later place, so a loop that sets each key would not end.
    for (const name of new Set(this.#entries.objects.names())) {
      const key = this.#names.keyIn(name) ?? this.#entries.hashedKey(name, this.#names);
      if (key?.startsWith(prefix) && this.has(key)) yield key;
    }
  }

  /**
   * A part of this cache with keys of its own. `clear` and `deleteByTag` of this cache include it.
   *
   * @example
   * ```ts
   * const next = cache.namespace("v2");
   * next.set("/users", "new text");
   * console.log(cache.get("/users"), next.get("/users")); // text new text
   * ```
   */
  namespace<U = T>(name: string): Cache<U> {
    const known = this.#namespaces.get(name);
    if (known !== undefined) return known as Cache<U>;
    const names = this.#names.within(name);
    const made = new Cache<U>(this.name, this.#entries, this.#times, this.#decoded, this as Cache, names);
    if (this.#namespaces.size >= KEPT_NAMESPACES) this.#namespaces.clear();
    this.#namespaces.set(name, made as Cache);
    return made;
  }

  /**
   * The numbers of the cache now.
   *
   * @example `console.log(cache.stats().total.hits);`
   */
  stats(): CacheStats {
    return cacheStatsOf(this.#entries.store, this.#entries.figures)!;
  }

  /**
   * Closes the cache in this thread, with its namespaces. The values stay for others. A namespace alone has nothing to close.
   *
   * @example `cache.close();`
   */
  close(): void {
    if (this.#isNamespace) return;
    this.#decoded.clear("");
    this.#entries.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #timesOf(options: GetOrSetOptions | undefined): Times {
    checkOnlyOptions(options, '{ ttl: "30s" }', CALL_OPTION_NAMES);
    return timesOf(options, this.#times);
  }

  // A hit needs no options, but a wrong one must not wait for the first miss.
  #checkUnused(options: GetOrSetOptions): void {
    this.#timesOf(options);
    tagsOf(options);
  }

  // An object never changes, so a decoded value is right as long as its name leads to the same object.
  #read(key: string): Entry | undefined {
    const decoded = this.#decoded;
    const { objects, invalidations } = this.#entries;
    const { changes } = invalidations;
    const { prefix } = this.#names;
    const found = decoded.get(prefix, key);
    if (found !== undefined && objects.isBound(found.ref)) {
      if (found.checked !== changes && !this.#entries.isAlive(found.entry, this.#levels)) return undefined;
      found.checked = changes;
      found.isUsed = true;
      return this.#entries.isUseful(found.entry) ? entryOf(found) : undefined;
    }
    const name = this.#names.of(key);
    if (found !== undefined) decoded.delete(prefix, key);
    const ref = decoded.isDue() ? objects.find(name) : undefined;
    const built = builtObjects();
    const entry = ref && this.#entries.read(name, key, this.#levels, ref);
    if (entry !== undefined && !decoded.isShared && builtObjects() !== built) return entry;
    if (entry !== undefined) return decoded.keep(prefix, key, entry, ref!, this.#entries.sizeOfLastRead(ref!), changes);
    // The name may have got another object since it was found.
    const other = this.#entries.read(name, key, this.#levels);
    if (decoded.isShared) deepFreeze(other?.value);
    return other;
  }

  /** The slots of an entry with these tags: a tag has one in each namespace around the entry. */
  #slotsOf(options: SetOptions | undefined): readonly number[] {
    const { invalidations } = this.#entries;
    if (options?.tags === undefined) return NO_SLOTS;
    return tagsOf(options).flatMap(tag => this.#levels.map(level => invalidations.slotOfTag(level, tag)));
  }

  async #compute(
    key: string,
    compute: (context: ComputeContext<T>) => T | Promise<T>,
    options: GetOrSetOptions | undefined,
    stale: Entry | undefined,
  ): Promise<T> {
    const { figures, flights, store } = this.#entries;
    const times = this.#timesOf(options);
    const slots = this.#slotsOf(options);
    const signal = checkSignal(options, store.name);
    const name = this.#names.of(key);
    let isFirst = false;
    const flight = flights.join(name, () => {
      isFirst = true;
      return this.#job(name, key, compute, times, slots, stale);
    });
    const wait = flights.wait(flight, stale !== undefined && times.timeout !== Infinity, times.hardTimeout);
    try {
      if (stale === undefined) {
        figures.count(Figure.MISSES);
        return this.#ownValue(key, await until(wait.result, signal, store.name), isFirst, flight.job);
      }
      const outcome = await until(within(settled(wait.result), times.timeout), signal, store.name);
      if (outcome !== undefined && "value" in outcome) return this.#ownValue(key, outcome.value, isFirst, flight.job);
      figures.count(Figure.STALE);
      return stale.value as T;
    } finally {
      wait.end();
      flights.leave(flight, stale !== undefined);
    }
  }

  /** The value for one of the callers that have waited for it: they must not share an object that they may change. */
  #ownValue(key: string, value: unknown, isFirst: boolean, job: Job): T {
    if (typeof value !== "object" || value === null) return value as T;
    if (isFirst && !this.#decoded.isShared && (lastReturnedBy.get(memoryOf(value)) ?? job.id) === job.id)
      return value as T;
    const { madeAt } = job;
    const stored = madeAt === undefined ? undefined : this.#read(key);
    if (stored !== undefined && stored.madeAt === madeAt) return stored.value as T;
    // A copy also for sharing, because the function may have returned an object that the program still changes.
    const copy = copyOf(job.copy ?? value);
    return (this.#decoded.isShared ? deepFreeze(copy) : copy) as T;
  }

  #job(
    name: string,
    key: string,
    compute: (context: ComputeContext<T>) => T | Promise<T>,
    times: Times,
    tagSlots: readonly number[],
    stale: Entry | undefined,
  ): Job {
    const entries = this.#entries;
    const { invalidations } = entries;
    const asked = entries.clock();
    const keySlot = invalidations.slotOfKey(name);
    let found: Pick<Entry, "since" | "slots"> | undefined;
    /** The object with the value that has arrived. */
    let foundRef: ObjectRef | undefined;
    // The caller may get the old value, too, and both may change theirs.
    const old = !this.#decoded.isShared && typeof stale?.value === "object" ? copyOf(stale.value) : stale?.value;
    const job: Job = {
      id: ++jobCount,
      name,
      isOutdated: () =>
        (foundRef !== undefined && !entries.objects.isBound(foundRef)) ||
        (found !== undefined && !entries.isAlive(found, this.#levels)),
      hardTimeout: times.hardTimeout,
      isRefresh: stale !== undefined,
      onWait: () => entries.figures.count(Figure.WAITS),
      fail: error => {
        if (entries.store.closed) return;
        entries.figures.count(Figure.ERRORS);
        if (stale !== undefined) entries.failures.warnOfRefresh(key, error);
        entries.writeError(name, key, error, times.errorTtl, found?.since ?? invalidations.number, tagSlots);
      },
      arrived: (): Arrived | undefined => {
        const ref = entries.objects.find(name);
        const entry = ref && entries.read(name, key, this.#levels, ref);
        if (entry?.isFresh) {
          found = entry;
          foundRef = ref;
          job.madeAt = entry.madeAt;
          return { value: entry.value };
        }
        const failed = entries.readError(name, key, this.#levels, asked);
        return failed && { error: failed.value };
      },
      run: async (signal, hasOthers) => {
        const state = entries.stateOf(name);
        found = { since: state.most, slots: [...tagSlots, keySlot] };
        entries.figures.count(Figure.RUNS);
        const result = compute({ key, signal, stale: old as T | undefined });
        // During an `await`, the next function may run and reuse the memory of this value.
        const value = isPending(result) ? await result : Bun.peek(result);
        // A function that heeds its signal may return a part of the value, or a substitute.
        if (!signal.aborted) job.madeAt = entries.write(name, key, value, times, tagSlots, state);
        if (typeof value !== "object" || value === null) return value;
        lastReturnedBy.set(memoryOf(value), job.id);
        if (job.madeAt === undefined && (hasOthers() || this.#decoded.isShared)) job.copy = copyOf(value, false);
        return value;
      },
    };
    return job;
  }
}

/** False for a plain value and for a promise that is fulfilled already. */
function isPending(result: unknown): boolean {
  // A subclass may run its work in `then`.
  if (result instanceof Promise && result.constructor === Promise) return Bun.peek.status(result) !== "fulfilled";
  return typeof (result as PromiseLike<unknown> | undefined)?.then === "function";
}

function memoryOf(value: object): object {
  return ArrayBuffer.isView(value) ? value.buffer : value;
}

/** The same value once more, for one that was not stored. */
function copyOf(value: unknown, sharesArrays = true): unknown {
  const buffers: Uint8Array[] | undefined = sharesArrays ? [] : undefined;
  try {
    return decode(encode(value, { buffers }), { buffers });
  } catch {
    // It has a ref to an object of a store.
    return value;
  }
}

/** The outcome of a promise, which never rejects. */
function settled(result: Promise<unknown>): Promise<Arrived> {
  return result.then(
    value => ({ value }),
    error => ({ error }),
  );
}

/** Waits at most `timeoutMs`. With 0, only a computation that finishes without yielding to the event loop is in time. */
function within(outcome: Promise<Arrived>, timeoutMs: number): Promise<Arrived | undefined> {
  if (timeoutMs > 0) return race(outcome, { timeoutMs, unref: true });
  return Promise.race([outcome, nextTurn().then(() => undefined)]);
}

/** Waits for a result, at most until the signal is aborted. */
function until<R>(result: Promise<R>, signal: AbortSignal | undefined, store: string): Promise<R> {
  if (signal === undefined) return result;
  const onAbort = () => {
    throw aborted(signal, store);
  };
  return race(result, { signal, onAbort });
}
