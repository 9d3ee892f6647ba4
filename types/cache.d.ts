// The public API of plasmid-store/cache, written by `bun run types`.
/// <reference lib="esnext.disposable" />
declare global {
  interface AbortSignal {}
}

import type { Duration, OpenOptions, ProcessId, Size } from "./index.js";

export { Duration } from "./index.js";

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
export declare class Cache<T = unknown> implements Disposable {
  #private;
  /** The name passed to `open`. */
  readonly name: string;
  private constructor();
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
  static destroy(
    name: string,
    options?: {
      directory?: string;
    },
  ): void;
  /**
   * Returns the value of a key if it is fresh, and otherwise undefined. Use `entry` to distinguish a miss from a cached
   * `undefined`.
   *
   * @example `console.log(cache.get("/users"), cache.get("/nothing")); // text undefined`
   */
  get(key: string): T | undefined;
  /**
   * Returns the value and its expiry state, even if it is stale but within its `grace` period. Returns undefined on a
   * miss.
   *
   * @example `console.log(cache.entry("/users")?.isStale); // false`
   */
  entry(key: string): CachedEntry<T> | undefined;
  /**
   * Returns whether the key has a fresh value.
   *
   * @example `console.log(cache.has("/users")); // true`
   */
  has(key: string): boolean;
  /**
   * Returns the milliseconds until the value expires: 0 if it is stale, `Infinity` without a ttl, undefined if missing.
   *
   * @example `console.log(cache.remainingTtl("/users")); // Infinity`
   */
  remainingTtl(key: string): number | undefined;
  /**
   * Stores a value. If there is no space, removes the key's old value and returns false.
   *
   * @throws InvalidArgumentError; EncodeError if the value can't be encoded; the error of a `ttl` function.
   * @example `cache.set("/groups", "text", { ttl: "30s", tags: ["groups"] });`
   */
  set(key: string, value: T, options?: SetOptions<T>): boolean;
  /**
   * Atomically replaces a value with the result of `change`, and returns that. `change` gets the value if it is fresh,
   * and otherwise undefined. It runs again if the value changes or expires meanwhile. A fresh value keeps its expiry,
   * `grace` and tags, unless options replace them.
   *
   * @throws as `set` and `store.update`, also if there is no space for the new value; DecodeError if this process
   * cannot decode the old one. The value is then unchanged.
   * @example `cache.update("/users", (page = "") => page + "<li>Ada</li>");`
   */
  update(key: string, change: (old: T | undefined) => T, options?: SetOptions<T>): T;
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
  /**
   * Deletes a value. The result of a computation in progress will not be stored. Returns false if the key had no value.
   *
   * @example `console.log(cache.delete("/users"), cache.delete("/users")); // true false`
   */
  delete(key: string): boolean;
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
  /**
   * Deletes all values with this tag, in this cache and its namespaces. Tags are hashed, so up to one in 4,096 other
   * tagged values may be deleted too.
   *
   * @example `cache.deleteByTag("users");`
   */
  deleteByTag(tag: string): void;
  /**
   * Expires all values with this tag, in this cache and its namespaces. During their `grace` period, `getOrSet` still
   * returns them while new ones are computed. A computation in progress stores a stale value. Tags are hashed, as for
   * `deleteByTag`.
   *
   * @example `cache.expireByTag("users");`
   */
  expireByTag(tag: string): void;
  /**
   * Deletes all values, in this cache and its namespaces.
   *
   * @example `cache.clear();`
   */
  clear(): void;
  /**
   * Iterates over the keys that start with `prefix` and have a fresh value. Scans all keys, and reads every matching
   * value. A key that exists throughout is reported exactly once, even if it is set again. A key added meanwhile may be
   * reported too.
   *
   * @example `for (const key of cache.keys("/")) console.log(key);`
   */
  keys(prefix?: string): Generator<string, void>;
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
  /**
   * Returns the cache's current statistics.
   *
   * @example `console.log(cache.stats().total.hits);`
   */
  stats(): CacheStats;
  /**
   * Closes the cache and its namespaces in this thread. The values remain available to others. No-op on a namespace, and
   * on a cache that was read from a pool's store, such as a task's argument.
   *
   * @example `cache.close();`
   */
  close(): void;
  [Symbol.dispose](): void;
}

/** Hit and miss counters of a cache, for one process or for all. */
export interface CacheCounters {
  /** Calls that found a fresh value. */
  hits: number;
  /** Calls that found no value. */
  misses: number;
  /** Calls that got a stale value because a refresh was in progress or had failed. */
  stale: number;
  /** Calls of a compute function. */
  runs: number;
  /** Calls that waited for another process or thread to compute the value. */
  waits: number;
  /** Computations that threw or exceeded `hardTimeout`, including background refreshes. */
  errors: number;
}

/** The settings of a cache. Options of `getOrSet` and `set` that are given here become their defaults. */
export interface CacheOptions<T = unknown>
  extends Omit<GetOrSetOptions<T>, "signal" | "tags">,
    Pick<OpenOptions, "resolve" | "imports" | "unknown"> {
  /**
   * The space for values, in bytes or as a string like `"256MiB"`. The first process that states it sets it. Default:
   * that of the existing cache, or as for a new store.
   */
  capacity?: Size;
  /** The maximum number of entries, as for `Store.open`. Raise it for small values. Default: capacity / 256. */
  maxObjects?: number;
  /** The maximum number of processes that have the cache open. Default: as for `Store.open`. */
  maxClients?: number;
  /** The directory of the store. Default: as for `Store.open`. */
  directory?: string;
  /**
   * `"explicit"` (default): until `Cache.destroy`. `"last-close"`: until the last process closes it or exits. The
   * first process that states it sets it.
   */
  lifetime?: "explicit" | "last-close";
  /** When the cache may force a garbage collection, as for `Store.open`. Default: `PLASMID_GC`, or `"auto"`. */
  gc?: "auto" | "on-pressure" | "never";
  /**
   * `"fresh"` (default): each call returns its own copy of the value. `"shared"`: calls in a thread return the same
   * deeply frozen value until it changes, which avoids decoding. Binary data and the results of reducers and serializers
   * are shared too, but not frozen.
   */
  decoded?: "fresh" | "shared";
  /**
   * Size limit of each thread's cache of decoded values, measured by encoded size: in bytes, or a string like
   * `"32MiB"`. Default: 32 MiB.
   */
  decodedBytes?: Size;
}

/** The statistics of a cache. */
export interface CacheStats {
  /** Totals since the cache was created, including processes that have exited. */
  total: CacheCounters;
  /**
   * By pid, for the running processes that have the cache open. A process in another pid namespace has a key above all
   * pids instead, and its value also has the fields of `ProcessId`.
   */
  processes: Map<number, CacheCounters & Partial<ProcessId>>;
  /** Values evicted to make room since the cache was created. */
  evicted: number;
  /** Bytes in use. */
  bytes: number;
  /** Capacity in bytes. */
  capacity: number;
}

/** A cached value with its expiry state. */
export interface CachedEntry<T> {
  readonly value: T;
  /** True if the value has expired but is within its `grace` period, so that `getOrSet` may still return it. */
  readonly isStale: boolean;
  /** Milliseconds until the value expires; 0 if it has expired. */
  readonly remainingTtl: number;
}

/** The argument of a function that computes a value. */
export interface ComputeContext<T> {
  readonly key: string;
  /** Aborted when no caller is waiting for the value, or after `hardTimeout`. */
  readonly signal: AbortSignal;
  /** The stale value, if there is one within its `grace` period. */
  readonly stale: T | undefined;
}

/** How a missing value is computed. */
export interface GetOrSetOptions<T = unknown> extends SetOptions<T> {
  /**
   * How long to wait for a refresh before returning a stale value: milliseconds, or a string like `"1s"`. The refresh
   * continues in the background. Default: 0.
   */
  timeout?: Duration;
  /**
   * Time limit for the computation: milliseconds, or a string like `"5s"`. Aborts its `signal` and rejects all waiters
   * with a TimedOutError. Default: no limit.
   */
  hardTimeout?: Duration;
  /** How long callers get a cached error instead of a new attempt: milliseconds, or a string like `"5s"`. Default: 0. */
  errorTtl?: Duration;
  /** Aborts this caller's wait with an AbortedError. Default: none. */
  signal?: AbortSignal;
}

/** What the function `F` computes, if the cache `C` has no type argument. Otherwise `unknown`. */
export type InferredValue<C, F> = [C, F] extends [
  {
    get(key: string): infer T;
  },
  (...args: never) => infer R,
]
  ? unknown extends T
    ? Awaited<R> | IfNever<Awaited<R>>
    : unknown
  : unknown;

/** The maximum random reduction of a value's ttl: a fraction from 0 to 1, or a duration string. */
export type Jitter = number | `${number}${"ms" | "s" | "m" | "h" | "d"}`;

/** A value's lifetime and tags. */
export interface SetOptions<T = unknown> {
  /** How long the value is fresh: milliseconds, a string like `"1m"`, or a function. Default: the cache's setting. */
  ttl?: Duration | TtlFunction<T>;
  /**
   * How long after `ttl` `getOrSet` may return the stale value while a refresh runs or after one fails:
   * milliseconds, or a string like `"1m"`. Default: the cache's setting.
   */
  grace?: Duration;
  /**
   * Randomly shortens the ttl by up to this much, so that values don't all expire at once. Default: the cache's
   * setting.
   */
  jitter?: Jitter;
  /** Tags for `deleteByTag` and `expireByTag`. Default: none. */
  tags?: readonly string[];
}

/** Computes a value's ttl when the value is stored. A negative duration counts as 0. */
export type TtlFunction<T> = (value: T, key: string) => Duration;

/**
 * A function that always throws says nothing about the value, which another caller may have stored. With `unknown`, the
 * result of a generic function would not be assignable to its type parameter.
 */
type IfNever<V> = [V] extends [never] ? any : never;

export {};
