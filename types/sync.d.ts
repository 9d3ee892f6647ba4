// The public API of plasmid-store/sync, written by `bun run types`.
/// <reference lib="esnext.disposable" />
declare global {
  interface AbortSignal {}
}

import type { Duration, ProcessId, Store, WaitOptions } from "./index.js";

export { Duration } from "./index.js";

/**
 * A 64-bit integer shared by all processes of the store. It starts at 0, and persists when no process has it open.
 *
 * @example
 * ```ts
 * const hits = new Counter(store, "hits");
 * console.log(hits.add(1n)); // 1n
 * ```
 */
export declare class Counter {
  #private;
  /** The name passed to the constructor. */
  readonly name: string;
  /** @throws InvalidArgumentError, BadNameError, StoreFullError. */
  constructor(store: Store, name: string);
  /**
   * The current value.
   *
   * @example `console.log(hits.value); // 1n`
   */
  get value(): bigint;
  /**
   * Atomically adds `delta`, which may be negative, and returns the new value. Wraps on overflow.
   *
   * @param delta Default: 1.
   * @throws InvalidArgumentError if `delta` is not a signed 64-bit integer.
   * @example `hits.add(-1n);`
   */
  add(delta?: bigint | number): bigint;
  /**
   * Atomically sets the value if it equals `expected`. Returns whether it did.
   *
   * @throws InvalidArgumentError if an argument is not a signed 64-bit integer.
   * @example
   * ```ts
   * let current = hits.value;
   * while (current < 100n && !hits.compareAndSet(current, 100n)) current = hits.value; // at least 100 from now on
   * ```
   */
  compareAndSet(expected: bigint | number, value: bigint | number): boolean;
}

/**
 * A mutex shared by all processes that use the store. It is freed when its owner releases it or exits for any reason,
 * including `kill -9`.
 *
 * @example
 * ```ts
 * using lock = await Lock.acquire(store, "migrate", { timeout: 30_000 });
 * console.log(lock.token); // increases with each owner
 * ```
 */
export declare class Lock extends Permit {
  /**
   * Waits for the lock. Callers in all processes acquire it in first-come, first-served order, except that a thread may
   * acquire it again within 1 ms of getting its turn. Beyond 64 threads, there is no order.
   *
   * @throws (rejects) DeadlockError if the caller already holds the lock and doesn't release it while waiting;
   * TimedOutError, AbortedError, BadNameError, StoreFullError.
   * @example `using lock = await Lock.acquire(store, "migrate", { signal: AbortSignal.timeout(5000) });`
   */
  static acquire(store: Store, name: string, options?: WaitOptions): Promise<Lock>;
  /**
   * Acquires the lock if it is free and has no waiters. Otherwise returns undefined.
   *
   * @throws BadNameError, StoreFullError.
   * @example
   * ```ts
   * using lock = Lock.tryAcquire(store, "sweep");
   * if (lock !== undefined) console.log("this process sweeps");
   * ```
   */
  static tryAcquire(store: Store, name: string): Lock | undefined;
}

/** A lock or semaphore that is in use. */
export interface LockInfo {
  /** Whether this is a Lock or a Semaphore. */
  kind: "lock" | "semaphore";
  /** The name of the lock or semaphore. */
  name: string;
  /** The current holders, one entry per thread. */
  owners: LockUser[];
  /** The waiters in queue order: one entry per thread, however many of its callers are waiting. */
  waiters: LockUser[];
}

/** A process that holds or is waiting for permits of a lock or semaphore. */
export interface LockUser extends ProcessId {
  /** The number of permits held or requested. */
  permits: number;
  /** How long the permits have been held or awaited, in milliseconds. */
  ms: number;
}

/**
 * Permits held on a lock or semaphore. They are returned by `release`, at the end of a `using` block, or when the
 * thread or process exits for any reason. Garbage collecting this object does not release them.
 *
 * @example
 * ```ts
 * using permit = await gpu.acquire();
 * console.log(permit.token, permit.held); // 27340918234 true
 * ```
 */
export declare class Permit implements Disposable {
  #private;
  /** The name of the lock or semaphore. */
  readonly name: string;
  /**
   * A fencing token, greater than that of every earlier owner. A service that tracks the highest token can reject late
   * requests from former owners.
   */
  readonly token: number;
  /** @internal */
  constructor(internal: never);
  /**
   * False after `release`, or if the permits were lost because the store was closed or destroyed. While it is true, no
   * other process can hold them.
   *
   * @example `if (!lock.held) throw new Error("The lock was lost.");`
   */
  get held(): boolean;
  /**
   * Releases the permits. Calling it again does nothing.
   *
   * @example `lock.release();`
   */
  release(): void;
  [Symbol.dispose](): void;
}

/** The result of `limiter.take` and `limiter.peek`. */
export interface RateLimit {
  /** True if the use is within the limit. `take` counts only such a use, and `peek` counts none. */
  ok: boolean;
  /** The number of uses that the key has left right now. */
  remaining: number;
  /** Milliseconds until a rejected use would be allowed, if no other uses come first; 0 if `ok`. */
  retryAfterMs: number;
}

/**
 * A sliding-window rate limiter per key, shared by all processes of the store.
 *
 * @example
 * ```ts
 * const limiter = new RateLimiter(store, "api", { limit: 100, window: "1m" });
 * const { ok, retryAfterMs } = limiter.take("203.0.113.7");
 * console.log(ok, retryAfterMs); // true 0
 * ```
 */
export declare class RateLimiter {
  #private;
  /** The name passed to the constructor. */
  readonly name: string;
  /** Maximum uses of each key in any window. */
  readonly limit: number;
  /** The length of the window in milliseconds. */
  readonly windowMs: number;
  /** @throws InvalidArgumentError, BadNameError, StoreFullError. */
  constructor(store: Store, name: string, options: RateLimiterOptions);
  /**
   * Counts a use of the key, unless that would exceed the limit.
   *
   * @param uses The number of uses to count. Default: 1.
   * @throws InvalidArgumentError if the key is not a string, or `uses` exceeds the limit; without `keys`,
   * StoreFullError if the limiter has had no room to grow, and cannot tell whether the use is within the limit.
   * @example `if (!limiter.take(user).ok) throw new Error("Too many requests.");`
   */
  take(key: string, uses?: number): RateLimit;
  /**
   * Returns whether `take` would allow the uses now, and how many the key has left. Counts nothing.
   *
   * @param uses The number of uses to ask about. Default: 1.
   * @throws InvalidArgumentError and StoreFullError, as for `take`.
   * @example `const { ok, remaining } = limiter.peek(user);`
   */
  peek(key: string, uses?: number): RateLimit;
  /**
   * Forgets the key's uses, for all processes.
   *
   * @throws InvalidArgumentError if the key is not a string.
   * @example `limiter.reset(user); // after a successful login, for example`
   */
  reset(key: string): void;
  /**
   * Returns the limiter's size, and how often it had no room for a key.
   *
   * @example `if (limiter.stats().overflows > 0) console.log("The limiter needs more room.");`
   */
  stats(): RateLimiterStats;
}

/** The settings of a RateLimiter. */
export interface RateLimiterOptions {
  /** Maximum uses of each key in any window, from 1 to 1,000,000,000. No default. */
  limit: number;
  /** The length of the window, up to 24 days: milliseconds, or a string such as `"1m"`. No default. */
  window: Duration;
  /**
   * The number of distinct keys per window that must fit, up to 25,000,000. It bounds the limiter's memory: with more
   * keys, one may be rejected early. Default: the limiter grows while the store has room, and never rejects a key early.
   */
  keys?: number;
}

/** The result of `limiter.stats()`, for all processes. */
export interface RateLimiterStats {
  /** The memory that the limiter takes in the store. */
  bytes: number;
  /** The number of takes that found no room for their key, or were charged for other keys as a result. Normally 0. */
  overflows: number;
}

/**
 * A counting semaphore shared by all processes of the store. `permits: 2` allows two holders at once.
 *
 * @example
 * ```ts
 * const gpu = new Semaphore(store, "gpu", { permits: 2 });
 * using permit = await gpu.acquire({ timeout: 30_000 });
 * ```
 */
export declare class Semaphore {
  #private;
  /** The name passed to the constructor. */
  readonly name: string;
  /** The total number of permits. */
  readonly permits: number;
  /** @throws InvalidArgumentError, BadNameError, StoreFullError. */
  constructor(store: Store, name: string, options: SemaphoreOptions);
  /**
   * Waits for permits. Callers in all processes acquire them in first-come, first-served order, with the same
   * exceptions as for `Lock.acquire`.
   *
   * @throws (rejects) DeadlockError if the request can't succeed until the caller releases its own permits;
   * TimedOutError, AbortedError, InvalidArgumentError.
   * @param options.permits The number of permits. Default: 1.
   * @example `using both = await gpu.acquire({ permits: 2 });`
   */
  acquire(
    options?: WaitOptions & {
      permits?: number;
    },
  ): Promise<Permit>;
  /**
   * Acquires permits if they are free and there are no waiters. Otherwise returns undefined.
   *
   * @param options.permits The number of permits. Default: 1.
   * @throws InvalidArgumentError.
   * @example `using permit = gpu.tryAcquire(); // undefined if all are in use`
   */
  tryAcquire(options?: { permits?: number }): Permit | undefined;
}

/** The settings of a Semaphore. */
export interface SemaphoreOptions {
  /**
   * The number of permits, from 1 to 1,000,000,000. No default. Each process enforces its own value, so all should pass
   * the same one.
   */
  permits: number;
}

/**
 * Lists a store's locks and semaphores that have a holder or a waiter. Scans all objects in the store.
 *
 * @example `for (const { name, owners, waiters } of listLocks(store)) console.log(name, owners, waiters);`
 */
export declare function listLocks(store: Store): LockInfo[];

export {};
