import { checkOptions, showValue } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { LOCATION } from "../base/identity.ts";
import { OptionNames } from "../base/option-names.ts";
import { REDUCE } from "../codec/classes/serializers.ts";
import { type Destination, REDUCE_FOR_STORE } from "../codec/wire/parts.ts";
import { checkStore } from "../store/check-store.ts";
import { handleOpeners, reduceHandle, refuseHandle } from "../store/handles.ts";
import type { ClaimRequest } from "../store/shared/claims.ts";
import { StructureKind } from "../store/shared/structures.ts";
import type { Store } from "../store/store.ts";
import type { WaitOptions } from "../store/wait/wait-options.ts";
import { checkCount } from "./arguments.ts";
import { acquire, Permit, tryAcquire } from "./permit.ts";
import { PermitQueue } from "./permit-queue.ts";

/** The settings of a Semaphore. */
export interface SemaphoreOptions {
  /**
   * The number of permits, from 1 to 1,000,000,000. No default. Each process enforces its own value, so all should pass
   * the same one.
   */
  permits: number;
}

const OPTION_NAMES = new OptionNames<SemaphoreOptions>("Semaphore", { permits: 1 });
const TRY_OPTION_NAMES = OPTION_NAMES.extend("tryAcquire", {});
const ACQUIRE_OPTION_NAMES = OPTION_NAMES.extend<SemaphoreOptions & WaitOptions>("acquire", {
  timeout: 1,
  signal: 1,
});

/**
 * A counting semaphore shared by all processes of the store. `permits: 2` allows two holders at once.
 *
 * @example
 * ```ts
 * const gpu = new Semaphore(store, "gpu", { permits: 2 });
 * using permit = await gpu.acquire({ timeout: 30_000 });
 * ```
 */
export class Semaphore {
  /** The name passed to the constructor. */
  readonly name: string;
  /** The total number of permits. */
  readonly permits: number;
  /** @internal */
  readonly [LOCATION]: string;
  readonly #store: Store;

  /** @throws InvalidArgumentError, BadNameError, StoreFullError. */
  constructor(store: Store, name: string, options: SemaphoreOptions) {
    checkOptions(options, "{ permits: 2 }", OPTION_NAMES);
    this.permits = checkCount(options?.permits, "permits");
    this.#store = checkStore(store);
    this.name = name;
    this[LOCATION] = store[LOCATION];
    this.#queue();
  }

  /**
   * Waits for permits. Callers in all processes acquire them in first-come, first-served order, with the same
   * exceptions as for `Lock.acquire`.
   *
   * @throws (rejects) DeadlockError if the request can't succeed until the caller releases its own permits;
   * TimedOutError, AbortedError, InvalidArgumentError.
   * @param options.permits The number of permits. Default: 1.
   * @example `using both = await gpu.acquire({ permits: 2 });`
   */
  acquire(options?: WaitOptions & { permits?: number }): Promise<Permit> {
    try {
      checkOptions(options, "{ timeout: 5000 }", ACQUIRE_OPTION_NAMES);
      return acquire(this.#queue(), this.#request(options?.permits), options, Permit);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Acquires permits if they are free and there are no waiters. Otherwise returns undefined.
   *
   * @param options.permits The number of permits. Default: 1.
   * @throws InvalidArgumentError.
   * @example `using permit = gpu.tryAcquire(); // undefined if all are in use`
   */
  tryAcquire(options?: { permits?: number }): Permit | undefined {
    checkOptions(options, "{ permits: 2 }", TRY_OPTION_NAMES);
    const request = this.#request(options?.permits);
    return tryAcquire(this.#queue(), request, Permit);
  }

  /** @internal */
  [REDUCE](): never {
    return refuseHandle("Semaphore");
  }

  /** @internal */
  [REDUCE_FOR_STORE]({ destination }: { destination: Destination | null }): unknown[] {
    return reduceHandle(destination, "Semaphore", this.#store, this.name, this.permits);
  }

  static {
    handleOpeners.set("Semaphore", (store, name: string, permits: number) => new Semaphore(store, name, { permits }));
  }

  #queue(): PermitQueue {
    return PermitQueue.of(this.#store, StructureKind.semaphore, this.name);
  }

  #request(permits = 1): ClaimRequest {
    if (checkCount(permits, "permits") <= this.permits)
      return { low: 0, high: 0, permits, limit: this.permits, joins: true };
    throw new InvalidArgumentError(
      `permits is ${showValue(permits)}`,
      { store: this.#store.name },
      `the semaphore ${JSON.stringify(this.name)} has ${this.permits}`,
    );
  }
}
