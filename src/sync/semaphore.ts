import { checkOnlyOptions, shown } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { checkStore } from "../store/check-store.ts";
import type { ClaimRequest } from "../store/shared/claims.ts";
import { StructureKind } from "../store/shared/structures.ts";
import type { Store } from "../store/store.ts";
import type { WaitOptions } from "../store/wait/wait-options.ts";
import { checkAcquireOptions, wholeNumber } from "./arguments.ts";
import { acquire, Permit } from "./permit.ts";
import { PermitQueue } from "./permit-queue.ts";

/**
 * How a semaphore is used.
 *
 * @example `const options: SemaphoreOptions = { permits: 2 };`
 */
export interface SemaphoreOptions {
  /** The number of permits, from 1 to 1,000,000,000; without a default. All processes should give the same number: each applies its own. */
  permits: number;
}

/**
 * A number of permits that all processes of the store share. `permits: 2` lets two owners work at once.
 *
 * @example
 * ```ts
 * const gpu = new Semaphore(store, "gpu", { permits: 2 });
 * using permit = await gpu.acquire({ timeoutMs: 30_000 });
 * ```
 */
export class Semaphore {
  /** As given. */
  readonly name: string;
  /** As given. */
  readonly permits: number;
  readonly #store: Store;

  /** @throws InvalidArgumentError, BadNameError, StoreFullError. */
  constructor(store: Store, name: string, options: SemaphoreOptions) {
    checkOnlyOptions(options, "{ permits: 2 }");
    this.permits = wholeNumber(options?.permits, "permits");
    this.#store = checkStore(store);
    this.name = name;
    this.#queue();
  }

  /**
   * Waits for a permit, or for as many as `permits` says. All processes and callers get them in the order in which they came.
   *
   * @throws (rejects) DeadlockError: this code has so many permits that it would wait for itself; TimedOutError, AbortedError,
   * InvalidArgumentError.
   * @param options.permits The number of permits. Default: 1.
   * @example `using both = await gpu.acquire({ permits: 2 });`
   */
  acquire(options?: WaitOptions & { permits?: number }): Promise<Permit> {
    try {
      checkAcquireOptions(options);
      return acquire(this.#queue(), this.#request(options?.permits), options, Permit);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * The permits if they are free now, and nobody waits for some.
   *
   * @param options.permits The number of permits. Default: 1.
   * @throws InvalidArgumentError.
   * @example `using permit = gpu.tryAcquire(); // undefined if all are in use`
   */
  tryAcquire(options?: { permits?: number }): Permit | undefined {
    checkAcquireOptions(options);
    const request = this.#request(options?.permits);
    const queue = this.#queue();
    const claim = queue.tryTake(request);
    return claim && new Permit(queue, claim);
  }

  #queue(): PermitQueue {
    return PermitQueue.of(this.#store, StructureKind.semaphore, this.name);
  }

  #request(permits = 1): ClaimRequest {
    if (wholeNumber(permits, "permits") <= this.permits)
      return { low: 0, high: 0, permits, limit: this.permits, joins: true };
    throw new InvalidArgumentError(
      `permits is ${shown(permits)}`,
      { store: this.#store.name },
      `the semaphore ${JSON.stringify(this.name)} has ${this.permits}`,
    );
  }
}
