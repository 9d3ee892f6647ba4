// The public API of plasmid-store/cache, written by `bun run types`.
/// <reference lib="esnext.disposable" />
declare global {
  interface AbortSignal {}
}

import type { Duration } from "./sync.js";

import type { Size } from "./index.js";

export { Duration } from "./sync.js";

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
export declare class Cache<T = unknown> implements Disposable {
  #private;
  /** As given to `open`. */
  readonly name: string;
  private constructor();
  /**
   * Opens the cache of this name, or makes it. It is the store `cache/<name>`.
   *
   * @throws InvalidArgumentError, and as `Store.open`.
   * @example
   * ```ts
   * using cache = Cache.open<string>("pages", { capacity: "16MiB", lifetime: "last-close", ttl: "1m" });
   * ```
   */
  static open<T = unknown>(name: string, options?: CacheOptions): Cache<T>;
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
  static destroy(
    name: string,
    options?: {
      directory?: string;
    },
  ): void;
  /**
   * The value of a key if it is fresh; otherwise undefined. `entry` tells a missing value from one that is undefined.
   *
   * @example `console.log(cache.get("/users"), cache.get("/nothing")); // text undefined`
   */
  get(key: string): T | undefined;
  /**
   * The value with its times, also within its `grace`. Undefined if there is none.
   *
   * @example `console.log(cache.entry("/users")?.isStale); // false`
   */
  entry(key: string): CachedEntry<T> | undefined;
  /**
   * True if the key has a fresh value.
   *
   * @example `console.log(cache.has("/users")); // true`
   */
  has(key: string): boolean;
  /**
   * Milliseconds until the value expires: 0 if it has, `Infinity` without a ttl, undefined if there is none.
   *
   * @example `console.log(cache.remainingTtl("/users")); // Infinity`
   */
  remainingTtl(key: string): number | undefined;
  /**
   * Stores a value. Returns false if there is no space for it: then the key has no value.
   *
   * @throws InvalidArgumentError; EncodeError if the value can't be encoded.
   * @example `cache.set("/groups", "text", { ttl: "30s", tags: ["groups"] });`
   */
  set(key: string, value: T, options?: SetOptions): boolean;
  /**
   * The value of a key. If it is missing, `compute` makes it, once in all processes and threads: the others wait for it. If the process that
   * computes it dies, another one takes over. An error goes to all who wait.
   *
   * @throws (rejects) the error of `compute`; TimedOutError after `hardTimeout`; AbortedError; DeadlockError if `compute` waits for its own value.
   * @example `const page = await cache.getOrSet("/groups", async ({ signal }) => render(), { ttl: "30s" });`
   */
  getOrSet(key: string, compute: (context: ComputeContext<T>) => T | Promise<T>, options?: GetOrSetOptions): Promise<T>;
  /**
   * Deletes a value. A value that is being computed now is not stored. Returns false if there was none.
   *
   * @example `console.log(cache.delete("/users"), cache.delete("/users")); // true false`
   */
  delete(key: string): boolean;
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
  expire(key: string): boolean;
  /**
   * Deletes all values with this tag, in this cache and its namespaces. It may also delete one of some 65,000 other tagged values.
   *
   * @example `cache.deleteByTag("users");`
   */
  deleteByTag(tag: string): void;
  /**
   * Deletes all values, in this cache and its namespaces.
   *
   * @example `cache.clear();`
   */
  clear(): void;
  /**
   * The keys of all fresh values that begin with a text. It reads each value.
   *
   * @example `for (const key of cache.keys("/")) console.log(key);`
   */
  keys(prefix?: string): Generator<string, void>;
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
  namespace<U = T>(name: string): Cache<U>;
  /**
   * The numbers of the cache now.
   *
   * @example `console.log(cache.stats().total.hits);`
   */
  stats(): CacheStats;
  /**
   * Closes the cache in this thread, with its namespaces. The values stay for others. A namespace alone has nothing to close.
   *
   * @example `cache.close();`
   */
  close(): void;
  [Symbol.dispose](): void;
}

/**
 * How often the calls of some processes found a value.
 *
 * @example
 * ```ts
 * using cache = Cache.open("pages", { capacity: "16MiB", lifetime: "last-close" });
 * const total: CacheFigures = cache.stats().total;
 * ```
 */
export interface CacheFigures {
  /** Calls that found a fresh value. */
  hits: number;
  /** Calls that found no value. */
  misses: number;
  /** Calls that got an old value while a new one was computed, or because that failed. */
  stale: number;
  /** Functions that computed a value. */
  runs: number;
  /** Calls that waited for the value of another process or thread. */
  waits: number;
  /** Functions that threw or exceeded `hardTimeout`, including those that refreshed a value in the background. */
  errors: number;
}

/**
 * The settings of a cache. Those of `getOrSet` and `set` are the defaults for these calls.
 *
 * @example `const options: CacheOptions = { capacity: "256MiB", ttl: "1m", grace: "10m" };`
 */
export interface CacheOptions extends Omit<GetOrSetOptions, "signal" | "tags"> {
  /** The space for values, in bytes or as text like `"256MiB"`. Default: that of the existing cache, or as for a new store. */
  capacity?: Size;
  /** The directory of the store. Default: as for `Store.open`. */
  directory?: string;
  /** `"explicit"` (default): until `Cache.destroy`. `"last-close"`: until its last process ends. Fixed when the cache is made. */
  lifetime?: "explicit" | "last-close";
  /**
   * `"fresh"` (default): each call gives a new value. `"shared"`: calls of a thread give the same value until it changes, deeply frozen, which
   * costs no decoding.
   */
  decoded?: "fresh" | "shared";
  /** The most encoded values that a thread keeps decoded, in bytes or as text like `"32MiB"`. Default: 32 MiB. */
  decodedBytes?: Size;
}

/**
 * The numbers of a cache.
 *
 * @example
 * ```ts
 * using cache = Cache.open("pages", { capacity: "16MiB", lifetime: "last-close" });
 * const { total, bytes, capacity }: CacheStats = cache.stats();
 * console.log(total.hits, bytes / capacity); // 0 and a small number
 * ```
 */
export interface CacheStats {
  /** Since the cache was made, those of ended processes too. */
  total: CacheFigures;
  /** By process id, for the processes that have the cache open. */
  processes: Map<number, CacheFigures>;
  /** Values that were evicted to make space, since the cache was made. */
  evicted: number;
  /** Bytes in use. */
  bytes: number;
  /** In bytes. */
  capacity: number;
}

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
 * The argument of a function that computes a value.
 *
 * @example
 * ```ts
 * using cache = Cache.open<string>("pages", { capacity: "16MiB", lifetime: "last-close" });
 * const load = async ({ signal }: ComputeContext<string>) => "text";
 * await cache.getOrSet("/", load);
 * ```
 */
export interface ComputeContext<T> {
  readonly key: string;
  /** It is aborted when nobody waits for the value any more, and at the `hardTimeout`. */
  readonly signal: AbortSignal;
  /** The old value, if there is one within its `grace`. */
  readonly stale: T | undefined;
}

/**
 * How a missing value is computed.
 *
 * @example `const options: GetOrSetOptions = { ttl: "1m", timeout: "200ms", hardTimeout: "5s" };`
 */
export interface GetOrSetOptions extends SetOptions {
  /** For so long the caller waits for a new value if there is an old one within its `grace`. The work continues. Default: 0. */
  timeout?: Duration;
  /** After so long the function's `signal` is aborted, and all who wait get a TimedOutError. Default: no limit. */
  hardTimeout?: Duration;
  /** For so long after the function has thrown an error, it does not run again, and callers get the same error. Default: 0. */
  errorTtl?: Duration;
  /** Ends the wait of this caller with an AbortedError. Default: none. */
  signal?: AbortSignal;
}

/**
 * By how much a value may expire earlier: a share of its ttl from 0 to 1, or a duration as text.
 *
 * @example `const jitter: Jitter = 0.1; // with a ttl of 60 s, a value lives for 54 to 60 s`
 */
export type Jitter = number | `${number}${"ms" | "s" | "m" | "h" | "d"}`;

/**
 * How long a value lives, and what else ends it.
 *
 * @example `const options: SetOptions = { ttl: "30s", grace: "10m", tags: ["users"] };`
 */
export interface SetOptions {
  /** For so long the value is fresh. Default: that of the cache. */
  ttl?: Duration;
  /** For so long after that, `getOrSet` may give the old value while a new one is computed, or if that fails. Default: that of the cache. */
  grace?: Duration;
  /** By how much the value may expire earlier, so that many values do not expire at once. Default: that of the cache. */
  jitter?: Jitter;
  /** `deleteByTag` deletes all values with a tag. Default: none. */
  tags?: readonly string[];
}

export {};
