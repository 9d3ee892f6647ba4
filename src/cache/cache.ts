import {
  checkChoice,
  checkNoExtra,
  checkOptions,
  checkString,
  isCallback,
  showValue,
  throwPrivateConstructor,
} from "../base/arguments.ts";
import { isThenable, race } from "../base/async/race.ts";
import { attempt } from "../base/attempt.ts";
import { InvalidArgumentError, LockTimeoutError } from "../base/errors.ts";
import { LOCATION, STORE_OF_CACHE } from "../base/identity.ts";
import type { OptionNames } from "../base/option-names.ts";
import { parseSize } from "../base/units/size.ts";
import { REDUCE } from "../codec/classes/serializers.ts";
import { decode, Encoder } from "../codec/index.ts";
import { deepFreeze } from "../codec/registry/freeze.ts";
import { DecodedViews } from "../codec/tables/decoded-views.ts";
import { builtObjects } from "../codec/types/custom.ts";
import { type Destination, REDUCE_FOR_STORE } from "../codec/wire/parts.ts";
import type { ObjectRef } from "../object/ref.ts";
import { SharedArrays } from "../object/shared-arrays.ts";
import { nextTurn } from "../runtime/time/clock.ts";
import { isFulfilled, peek } from "../runtime/values/values.ts";
import { attachmentOf } from "../store/access.ts";
import { handleOpeners, reduceHandle, refuseHandle } from "../store/handles.ts";
import { Store } from "../store/store.ts";
import { checkUpdate } from "../store/update/update-options.ts";
import { countAsWait } from "../store/wait/thread-waits.ts";
import { aborted, checkSignal } from "../store/wait/wait-options.ts";
import { DecodedEntries, entryOf } from "./decoded.ts";
import { Entries, storeNameOf } from "./entries.ts";
import { type Entry, NO_SLOTS } from "./entry.ts";
import type { ComputeRequest, Outcome } from "./flights.ts";
import { EntryNames, isHashed } from "./names.ts";
import {
  type CacheOptions,
  type ComputeContext,
  DESTROY_OPTION_NAMES,
  type Durations,
  durationsOf,
  GET_OR_SET_OPTION_NAMES,
  type GetOrSetOptions,
  OPEN_OPTION_NAMES,
  SET_OPTION_NAMES,
  type SetOptions,
  tagsOf,
  UPDATE_OPTION_NAMES,
} from "./options.ts";
import { type CacheStats, Stat } from "./stats.ts";
import { updateEntry } from "./update.ts";

const MAX_CACHED_NAMESPACES = 64;

/**
 * Maps each computed object to the id of the last computation that returned it. A compute function may reuse and
 * overwrite an object, in which case the earlier computation's caller must get the stored value instead.
 */
const lastReturnedBy = new WeakMap<object, number>();
let jobCount = 0;

/** A cached value with its expiry state. */
export interface CachedEntry<T> {
  readonly value: T;
  /** True if the value has expired but is within its `grace` period, so that `getOrSet` may still return it. */
  readonly isStale: boolean;
  /** Milliseconds until the value expires; 0 if it has expired. */
  readonly remainingTtl: number;
}

/**
 * A function that always throws says nothing about the value, which another caller may have stored. With `unknown`, the
 * result of a generic function would not be assignable to its type parameter.
 */
// biome-ignore lint/suspicious/noExplicitAny: see above
type IfNever<V> = [V] extends [never] ? any : never;

// It tests the cache instead of its type argument, because a condition on that would make `Cache` invariant.
/** What the function `F` computes, if the cache `C` has no type argument. Otherwise `unknown`. */
export type InferredValue<C, F> = [C, F] extends [{ get(key: string): infer T }, (...args: never) => infer R]
  ? unknown extends T
    ? Awaited<R> | IfNever<Awaited<R>>
    : unknown
  : unknown;

/**
 * A cache that all processes and Workers of this user share. A missing value is computed once for all callers.
 *
 * @example
 * ```ts
 * using cache = Cache.open<string>("pages", { ttl: "1m", grace: "10m" });
 * const page = await cache.getOrSet("/users", async () => "<ul>…</ul>", { tags: ["users"] });
 * cache.deleteByTag("users");
 * console.log(cache.get("/users")); // undefined
 * ```
 */
export class Cache<T = unknown> implements Disposable {
  /** The name passed to `open`. */
  readonly name: string;
  /** @internal */
  readonly [LOCATION]: string;
  readonly #entries: Entries;
  readonly #names: EntryNames;
  readonly #times: Durations;
  /** For each namespace from the root to this one, the slot of the invalidation table that records its last `clear`. */
  readonly #levels: readonly number[];
  readonly #decoded: DecodedEntries;
  readonly #isNamespace: boolean;
  /** The names of its namespaces, outermost first. */
  #path: readonly string[] = [];
  /** Whether it has arrived as an argument or a result. */
  #isBorrowed = false;
  /** Child namespaces, cached because an application may call `namespace()` on every request. */
  readonly #namespaces = new Map<string, Cache>();

  private constructor(
    name: string,
    entries: Entries,
    times: Durations,
    decoded: DecodedEntries,
    parent?: Cache,
    names = new EntryNames(),
  ) {
    if (!(entries instanceof Entries)) throwPrivateConstructor('call Cache.open("pages")');
    this.name = name;
    this[LOCATION] = `${entries.store[LOCATION]}/${names.prefix}`;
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
   * Opens the cache with this name, creating it if necessary. It lives in the store `cache/<name>`.
   *
   * @throws InvalidArgumentError, and the errors of `Store.open`.
   * @example
   * ```ts
   * using cache = Cache.open<string>("pages", { ttl: "1m" });
   * ```
   */
  static open<T = unknown>(name: string, options?: CacheOptions<T>): Cache<T>;
  static open<T = unknown>(name: string, options?: CacheOptions<T>, list?: unknown): Cache<T> {
    if (isCallback(list)) options = undefined;
    checkOptions(options, '{ capacity: "256MiB", ttl: "1m" }', OPEN_OPTION_NAMES);
    const settings = options ?? {};
    const { decoded = "fresh", decodedBytes = 32 * 2 ** 20 } = settings;
    checkChoice(decoded, "decoded", ["fresh", "shared"]);
    const times = durationsOf(settings);
    const decodedEntries = new DecodedEntries(parseSize(decodedBytes, "decodedBytes"), decoded === "shared");
    const entries = new Entries(name, settings);
    entries.tolerateMissingClasses();
    if (decodedEntries.isShared) attachmentOf(entries.store).gc.onRequest = () => decodedEntries.dropArrays();
    return new Cache<T>(name, entries, times, decodedEntries);
  }

  /**
   * Destroys the cache for all processes.
   *
   * @param options.directory An absolute path. Default: as for `open`.
   * @throws StoreNotFoundError if the cache does not exist.
   * @example
   * ```ts
   * Cache.open("pages").close(); // the cache outlives its processes
   * Cache.destroy("pages");
   * ```
   */
  static destroy(name: string, options?: { directory?: string }): void;
  static destroy(name: string, options?: { directory?: string }, list?: unknown): void {
    if (isCallback(list)) options = undefined;
    checkOptions(options, '{ directory: "/run/team" }', DESTROY_OPTION_NAMES);
    Store.destroy(storeNameOf(name), { directory: options?.directory });
  }

  /**
   * Returns the value of a key if it is fresh, and otherwise undefined. Use `entry` to distinguish a miss from a cached
   * `undefined`.
   *
   * @example `console.log(cache.get("/users"), cache.get("/nothing")); // text undefined`
   */
  get(key: string): T | undefined {
    const entry = this.#read(key);
    const isHit = entry?.isFresh === true;
    this.#entries.counters.count(isHit ? Stat.HITS : Stat.MISSES);
    return isHit ? (entry.value as T) : undefined;
  }

  /**
   * Returns the value and its expiry state, even if it is stale but within its `grace` period. Returns undefined on a
   * miss.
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
   * Returns whether the key has a fresh value.
   *
   * @example `console.log(cache.has("/users")); // true`
   */
  has(key: string): boolean {
    return this.#read(key)?.isFresh === true;
  }

  /**
   * Returns the milliseconds until the value expires: 0 if it is stale, `Infinity` without a ttl, undefined if missing.
   *
   * @example `console.log(cache.remainingTtl("/users")); // Infinity`
   */
  remainingTtl(key: string): number | undefined {
    return this.entry(key)?.remainingTtl;
  }

  /**
   * Stores a value. If there is no space, removes the key's old value and returns false.
   *
   * @throws InvalidArgumentError; EncodeError if the value can't be encoded; the error of a `ttl` function.
   * @example `cache.set("/groups", "text", { ttl: "30s", tags: ["groups"] });`
   */
  set(key: string, value: T, options?: SetOptions<T>): boolean {
    const times = this.#timesOf(options, SET_OPTION_NAMES);
    const name = this.#names.of(key);
    return this.#entries.write(name, key, value, times, this.#slotsOf(name, options)) !== undefined;
  }

  /**
   * Atomically replaces a value with the result of `change`, and returns that. `change` gets the value if it is fresh,
   * and otherwise undefined. It runs again if the value changes or expires meanwhile. A fresh value keeps its expiry,
   * `grace` and tags, unless options replace them.
   *
   * @throws as `set` and `store.update`, also if there is no space for the new value; DecodeError if this process
   * cannot decode the old one. The value is then unchanged.
   * @example `cache.update("/users", (page = "") => page + "<li>Ada</li>");`
   */
  update(key: string, change: (old: T | undefined) => T, options?: SetOptions<T>): T {
    checkUpdate(change, this.#entries.store.name);
    const times = this.#timesOf(options, UPDATE_OPTION_NAMES);
    const name = this.#names.of(key);
    const tagSlots = this.#slotsOf(name, options);
    return updateEntry(this.#entries, { name, key, levels: this.#levels, change, options, times, tagSlots }) as T;
  }

  /**
   * Returns the value of a key, calling `compute` on a miss. Only one caller across all processes and threads computes
   * the value; the others wait and receive its result or error. If the computing process dies, or its error cannot
   * be copied without loss, another one takes over. A cache without a type argument has the result type of `compute`.
   *
   * @throws (rejects) the error of `compute`; TimedOutError after `hardTimeout`; AbortedError; DeadlockError if
   * `compute` waits for its own value.
   * @example `const page = await cache.getOrSet("/groups", async ({ signal }) => render(), { ttl: "30s" });`
   */
  getOrSet<F, C>(
    this: C,
    key: string,
    compute: ((context: ComputeContext<T>) => T | Promise<T>) & F,
    options?: GetOrSetOptions<T & NoInfer<InferredValue<C, F>>>,
  ): Promise<T & InferredValue<NoInfer<C>, NoInfer<F>>>;
  async getOrSet(
    key: string,
    compute: (context: ComputeContext<T>) => T | Promise<T>,
    options?: GetOrSetOptions<T>,
  ): Promise<T> {
    if (typeof compute !== "function") {
      throw new InvalidArgumentError(`compute is ${showValue(compute)}`, {}, "pass a function that returns the value");
    }
    const entry = this.#read(key);
    if (entry?.isFresh) {
      if (options !== undefined) this.#checkUnused(options);
      this.#entries.counters.count(Stat.HITS);
      return entry.value as T;
    }
    return this.#compute(key, compute, options, entry);
  }

  /**
   * Deletes a value. The result of a computation in progress will not be stored. Returns false if the key had no value.
   *
   * @example `console.log(cache.delete("/users"), cache.delete("/users")); // true false`
   */
  delete(key: string): boolean {
    const name = this.#names.of(key);
    this.#decoded.delete(this.#names.prefix, key);
    return this.#entries.delete(name, key, this.#levels);
  }

  /**
   * Expires a value now. During its `grace` period, `getOrSet` still returns it while a new one is computed. The result
   * of a computation in progress will not be stored. Returns false if the key had no value.
   *
   * @example
   * ```ts
   * cache.expire("/users");
   * console.log(cache.get("/users"), cache.entry("/users")?.value); // undefined text
   * ```
   */
  expire(key: string): boolean;
  expire(key: string, ...extra: unknown[]): boolean {
    checkNoExtra("expire", extra, "to expire it later, set it with a ttl");
    return this.#entries.expire(this.#names.of(key), key, this.#levels);
  }

  /**
   * Deletes all values with this tag, in this cache and its namespaces. Tags are hashed, so up to one in 4,096 other
   * tagged values may be deleted too.
   *
   * @example `cache.deleteByTag("users");`
   */
  deleteByTag(tag: string): void;
  deleteByTag(tag: string, ...extra: unknown[]): void {
    checkNoExtra("deleteByTag", extra, "call it once for each tag");
    this.#entries.invalidate(this.#slotOfTag(tag));
    this.#entries.sweeper.request();
  }

  /**
   * Expires all values with this tag, in this cache and its namespaces. During their `grace` period, `getOrSet` still
   * returns them while new ones are computed. A computation in progress stores a stale value. Tags are hashed, as for
   * `deleteByTag`.
   *
   * @example `cache.expireByTag("users");`
   */
  expireByTag(tag: string): void;
  expireByTag(tag: string, ...extra: unknown[]): void {
    checkNoExtra("expireByTag", extra, "call it once for each tag");
    this.#entries.expireTag(this.#slotOfTag(tag));
    this.#entries.sweeper.request();
  }

  /**
   * Deletes all values, in this cache and its namespaces.
   *
   * @example `cache.clear();`
   */
  clear(): void;
  clear(...extra: unknown[]): void {
    checkNoExtra("clear", extra, "to delete only some values, use tags or a namespace");
    this.#entries.invalidate(this.#levels.at(-1)!);
    this.#entries.sweeper.request(true);
    this.#decoded.clear(this.#names.prefix);
    this.#entries.sweep(this.#names.prefix);
  }

  /**
   * Iterates over the keys that start with `prefix` and have a fresh value. Scans all keys, and reads every matching
   * value. A key that exists throughout is reported exactly once, even if it is set again. A key added meanwhile may be
   * reported too.
   *
   * @example `for (const key of cache.keys("/")) console.log(key);`
   */
  keys(prefix = ""): Generator<string, void> {
    checkString(prefix, "the prefix");
    return this.#keys(prefix);
  }

  *#keys(prefix: string): Generator<string, void> {
    for (const name of this.#entries.objects.names(this.#names.startsOf(prefix))) {
      const key = this.#names.keyIn(name) ?? this.#entries.hashedKey(name, this.#names);
      if (key?.startsWith(prefix) && this.has(key)) yield key;
    }
  }

  /**
   * Returns a sub-cache with separate keys. This cache's `clear`, `deleteByTag` and `expireByTag` also apply to it.
   *
   * @example
   * ```ts
   * const next = cache.namespace("v2");
   * next.set("/users", "new text");
   * console.log(cache.get("/users"), next.get("/users")); // text new text
   * ```
   */
  namespace<U = T>(name: string): Cache<U>;
  namespace<U = T>(name: string, ...extra: unknown[]): Cache<U> {
    checkNoExtra("namespace", extra, "pass options such as ttl to Cache.open or to set");
    const known = this.#namespaces.get(name);
    if (known !== undefined) return known as Cache<U>;
    const names = this.#names.within(name);
    const child = new Cache<U>(this.name, this.#entries, this.#times, this.#decoded, this as Cache, names);
    child.#path = [...this.#path, name];
    if (this.#namespaces.size >= MAX_CACHED_NAMESPACES) this.#namespaces.clear();
    this.#namespaces.set(name, child as Cache);
    return child;
  }

  /**
   * Returns the cache's current statistics.
   *
   * @example `console.log(cache.stats().total.hits);`
   */
  stats(): CacheStats {
    return this.#entries.counters.read(this.#entries.store);
  }

  /**
   * Closes the cache and its namespaces in this thread. The values remain available to others. No-op on a namespace, and
   * on a cache that was read from a pool's store, such as a task's argument.
   *
   * @example `cache.close();`
   */
  close(): void {
    if (this.#isNamespace || this.#isBorrowed) return;
    this.#decoded.clear("");
    this.#entries[Symbol.dispose]();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** @internal */
  get [STORE_OF_CACHE](): Store {
    return this.#entries.store;
  }

  /** @internal */
  [REDUCE](): never {
    return refuseHandle("Cache");
  }

  /** @internal */
  [REDUCE_FOR_STORE]({ destination }: { destination: Destination | null }): unknown[] {
    const decoded = { decoded: this.#decoded.isShared ? "shared" : "fresh", decodedBytes: this.#decoded.maxBytes };
    return reduceHandle(destination, "Cache", this.#entries.store, this.name, this.#path, this.#times, decoded);
  }

  static {
    // Opening a cache is slow, so the handles that arrive share one, which none of them can close.
    const opened = new WeakMap<Store, Map<string, Cache>>();
    // Keeps each key of `opened` alive while its cache is in use.
    const sources = new WeakMap<Entries, Store>();
    handleOpeners.set("Cache", (store, name: string, path: string[], times: Durations, decoded: CacheOptions) => {
      const { directory } = attachmentOf(store).segment;
      const caches = opened.getOrInsert(store, new Map());
      const shared = caches.getOrInsertComputed(JSON.stringify(decoded), () =>
        Cache.open(name, { ...decoded, directory }),
      );
      sources.set(shared.#entries, store);
      const root = new Cache(name, shared.#entries, times, shared.#decoded);
      root.#isBorrowed = true;
      return path.reduce((cache, namespace) => cache.namespace(namespace), root);
    });
  }

  #timesOf(options: GetOrSetOptions<T> | undefined, names: OptionNames = GET_OR_SET_OPTION_NAMES): Durations {
    checkOptions(options, '{ ttl: "30s" }', names);
    return durationsOf(options, this.#times);
  }

  // A hit doesn't use the options. Validate them anyway, so that mistakes are reported before the first miss.
  #checkUnused(options: GetOrSetOptions<T>): void {
    this.#timesOf(options);
    tagsOf(options);
  }

  // Returns a key's entry. A previously decoded value is reused as long as the name is bound to the same object.
  #read(key: string): Entry | undefined {
    const decoded = this.#decoded;
    const { objects, invalidations } = this.#entries;
    const { changes } = invalidations;
    const { prefix } = this.#names;
    const found = decoded.get(prefix, key);
    if (found !== undefined && objects.isBound(found.ref) && !found.arrays?.isBroken) {
      if (found.checked !== changes && !this.#entries.revalidate(found.entry, this.#levels)) return undefined;
      found.checked = changes;
      found.isUsed = true;
      return this.#entries.isServable(found.entry) ? entryOf(found) : undefined;
    }
    const name = this.#names.of(key);
    if (found !== undefined) decoded.delete(prefix, key);
    return decoded.shouldCache(name)
      ? this.#readAndKeep(name, key, changes)
      : this.#entries.read(name, key, this.#levels);
  }

  #readAndKeep(name: string, key: string, changes: number): Entry | undefined {
    const decoded = this.#decoded;
    const ref = this.#entries.objects.find(name);
    const built = builtObjects();
    const views = decoded.isShared ? new DecodedViews() : undefined;
    const entry = ref && this.#entries.read(name, key, this.#levels, ref, views);
    const hasBuilt = builtObjects() !== built;
    if (entry !== undefined && !decoded.isShared && hasBuilt) return entry;
    if (entry !== undefined) {
      const size = this.#entries.sizeOfLastRead(ref!, hasBuilt);
      return decoded.keep(this.#names.prefix, key, entry, ref!, size, changes, views && SharedArrays.of(views));
    }
    // Read by name, because the object may have been replaced since the lookup.
    const other = this.#entries.read(name, key, this.#levels);
    if (decoded.isShared) deepFreeze(other?.value);
    return other;
  }

  #slotOfTag(tag: string): number {
    if (typeof tag !== "string") throw new InvalidArgumentError(`the tag is ${showValue(tag)}`, {}, "pass one string");
    return this.#entries.invalidations.slotOfTag(this.#levels.at(-1)!, tag);
  }

  /** Returns the invalidation table's slots for an entry's tags: one per tag in this namespace and in each parent. */
  #slotsOf(name: string, options: SetOptions<T> | undefined): readonly number[] {
    const { invalidations } = this.#entries;
    // A hashed name hides its namespaces from sweeps and loads, so the entry has to record them.
    const hidden = this.#isNamespace && isHashed(name) ? this.#levels : NO_SLOTS;
    if (options?.tags === undefined) return hidden;
    const slots: number[] = [];
    for (const tag of tagsOf(options))
      for (const level of this.#levels) slots.push(invalidations.slotOfTag(level, tag));
    return hidden === NO_SLOTS ? slots : [...slots, ...hidden];
  }

  async #compute(
    key: string,
    compute: (context: ComputeContext<T>) => T | Promise<T>,
    options: GetOrSetOptions<T> | undefined,
    stale: Entry | undefined,
  ): Promise<T> {
    const { counters, flights, store } = this.#entries;
    const times = this.#timesOf(options);
    const name = this.#names.of(key);
    const slots = this.#slotsOf(name, options);
    const signal = checkSignal(options, store.name);
    let isFirst = false;
    const flight = flights.join(name, () => {
      isFirst = true;
      return this.#job(name, key, compute, times, slots, stale);
    });
    const wait = flights.wait(flight, stale !== undefined && times.timeout !== Infinity, times.hardTimeout);
    // The first caller's flight does the work, or waits for another thread. The other callers only wait for it.
    const waitFor = <V>(work: Promise<V>) => {
      const result = until(work, signal, store.name);
      return isFirst ? result : countAsWait(result);
    };
    let isWaiting = true;
    // Every caller takes its copy before the first one resumes, which may then modify the computed value.
    const own = wait.result.then(value => (isWaiting ? this.#ownValue(key, value, isFirst, flight.job) : undefined));
    try {
      if (stale === undefined) {
        counters.count(Stat.MISSES);
        return (await waitFor(own)) as T;
      }
      const outcome = await waitFor(within(own, times.timeout));
      if (outcome !== undefined) return outcome.value as T;
      counters.count(Stat.STALE);
      return stale.value as T;
    } finally {
      isWaiting = false;
      wait.end();
      flights.leave(flight, stale !== undefined);
    }
  }

  /** Returns the computed value for one caller. Copies it if needed, so that no two callers share a mutable object. */
  #ownValue(key: string, value: unknown, isFirst: boolean, job: ComputeRequest): T {
    if (typeof value !== "object" || value === null) return value as T;
    if (isFirst && !this.#decoded.isShared && (lastReturnedBy.get(memoryOf(value)) ?? job.id) === job.id)
      return value as T;
    const { createdAt } = job;
    const stored = createdAt === undefined ? undefined : this.#read(key);
    if (stored !== undefined && stored.createdAt === createdAt) return stored.value as T;
    // Copy even with `decoded: "shared"`: `compute` may have returned an object that the application still mutates.
    const copy = copyOf(job.copy ?? value);
    return (this.#decoded.isShared && copy !== value ? deepFreeze(copy) : copy) as T;
  }

  /** Returns an independent value of an entry. Reading it again avoids copying its large arrays. */
  #readAgain(key: string, { createdAt, value }: Entry): unknown {
    const stored = this.#read(key);
    return stored?.createdAt === createdAt ? stored.value : copyOf(value);
  }

  #job(
    name: string,
    key: string,
    compute: (context: ComputeContext<T>) => T | Promise<T>,
    times: Durations,
    tagSlots: readonly number[],
    stale: Entry | undefined,
  ): ComputeRequest {
    const entries = this.#entries;
    const { invalidations } = entries;
    const requestedAt = entries.clock();
    const keySlot = invalidations.slotOfKey(name);
    let found: Pick<Entry, "since" | "slots"> | undefined;
    /** The object that holds the value, if another thread computed it. */
    let foundRef: ObjectRef | undefined;
    // Give `compute` its own copy of the stale value, because the caller may get that value too and mutate it.
    const old =
      !this.#decoded.isShared && typeof stale?.value === "object" ? this.#readAgain(key, stale) : stale?.value;
    const job: ComputeRequest = {
      id: ++jobCount,
      name,
      isOutdated: () =>
        (foundRef !== undefined && !entries.objects.isBound(foundRef)) ||
        (found !== undefined && !entries.isCurrent(found, this.#levels)),
      hardTimeout: times.hardTimeout,
      isRefresh: stale !== undefined,
      onWait: () => entries.counters.count(Stat.WAITS),
      fail: error => {
        if (entries.store.closed) return;
        entries.counters.count(Stat.ERRORS);
        if (stale !== undefined) entries.failures.warnOfRefresh(key, error);
        // Storing this error would wait for the lock again, and it says nothing about the key.
        if (error instanceof LockTimeoutError) return;
        entries.failures.write(name, key, error, times.errorTtl, found?.since ?? invalidations.sequence, tagSlots);
      },
      storedOutcome: (): Outcome | undefined => {
        const ref = entries.objects.find(name);
        const entry = ref && entries.read(name, key, this.#levels, ref);
        if (entry?.isFresh) {
          found = entry;
          foundRef = ref;
          job.createdAt = entry.createdAt;
          return { value: entry.value };
        }
        const failed = entries.failures.read(name, key, this.#levels, requestedAt);
        return failed && { error: failed.value };
      },
      run: async (signal, hasOthers) => {
        const state = entries.stateOf(name);
        found = { since: state.max, slots: [...tagSlots, keySlot] };
        entries.counters.count(Stat.RUNS);
        const result = compute({ key, signal, stale: old as T | undefined });
        // Avoid `await` where possible: another computation could run meanwhile and overwrite a buffer in this value.
        const value = isPending(result) ? await result : peek(result);
        // After an abort, the function may have returned a partial result or a fallback.
        try {
          if (!signal.aborted) job.createdAt = entries.write(name, key, value, times, tagSlots, state);
        } catch (error) {
          // As in a full cache, the callers get the value although it is not stored.
          if (!(error instanceof LockTimeoutError)) throw error;
        }
        if (typeof value !== "object" || value === null) return value;
        lastReturnedBy.set(memoryOf(value), job.id);
        if (job.createdAt === undefined && (hasOthers() || this.#decoded.isShared)) job.copy = copyOf(value);
        return value;
      },
    };
    return job;
  }
}

/** Whether a result must be awaited: false for a plain value and for a promise that is already fulfilled. */
function isPending(result: unknown): boolean {
  // Don't inspect the status of a Promise subclass, because it may only start its work when `then` is called.
  if (result instanceof Promise && result.constructor === Promise) return !isFulfilled(result);
  return isThenable(result);
}

function memoryOf(value: object): object {
  return ArrayBuffer.isView(value) ? value.buffer : value;
}

/** Deep-copies a value through the codec. */
function copyOf(value: unknown): unknown {
  const encoder = new Encoder({ acceptReferences: true, automaticNames: true, bufferThreshold: Infinity });
  const copy = () => decode(encoder.encode(value), { references: encoder.references, automaticNames: true });
  // A value that was not stored may be one that can't be encoded.
  return attempt(copy) ?? value;
}

/** Returns undefined if `result` rejects or takes over `timeoutMs`. With 0, waits for one event loop iteration. */
function within(result: Promise<unknown>, timeoutMs: number): Promise<{ value: unknown } | undefined> {
  const outcome = result.then(value => ({ value })).catch(() => undefined);
  if (timeoutMs > 0) return race(outcome, { timeoutMs, unref: true });
  return Promise.race([outcome, nextTurn().then(() => undefined)]);
}

/** Waits for a result, or rejects when the signal is aborted. */
function until<R>(result: Promise<R>, signal: AbortSignal | undefined, store: string): Promise<R> {
  if (signal === undefined) return result;
  const onAbort = () => {
    throw aborted(signal, store);
  };
  return race(result, { signal, onAbort });
}
