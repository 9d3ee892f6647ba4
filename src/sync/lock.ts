import { checkOptions } from "../base/arguments.ts";
import { OptionNames } from "../base/option-names.ts";
import { checkStore } from "../store/check-store.ts";
import { StructureKind } from "../store/shared/structures.ts";
import type { Store } from "../store/store.ts";
import type { WaitOptions } from "../store/wait/wait-options.ts";
import { acquire, Permit, tryAcquire } from "./permit.ts";
import { PermitQueue } from "./permit-queue.ts";

const ONE = { low: 0, high: 0, permits: 1, limit: 1 };

const OPTION_NAMES = new OptionNames<WaitOptions>("Lock.acquire", { timeout: 1, signal: 1 });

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
export class Lock extends Permit {
  /**
   * Waits for the lock. Callers in all processes acquire it in first-come, first-served order, except that a thread may
   * acquire it again within 1 ms of getting its turn. Beyond 64 threads, there is no order.
   *
   * @throws (rejects) DeadlockError if the caller already holds the lock and doesn't release it while waiting;
   * TimedOutError, AbortedError, BadNameError, StoreFullError.
   * @example `using lock = await Lock.acquire(store, "migrate", { signal: AbortSignal.timeout(5000) });`
   */
  static acquire(store: Store, name: string, options?: WaitOptions): Promise<Lock> {
    try {
      checkOptions(options, "{ timeout: 5000 }", OPTION_NAMES);
      return acquire(PermitQueue.of(checkStore(store), StructureKind.lock, name), ONE, options, Lock);
    } catch (error) {
      return Promise.reject(error);
    }
  }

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
  static tryAcquire(store: Store, name: string): Lock | undefined {
    return tryAcquire(PermitQueue.of(checkStore(store), StructureKind.lock, name), ONE, Lock);
  }
}
