import { AbortedError } from "../base/errors.ts";

/** Returns a share to its budget. Further calls do nothing. */
export type Release = () => void;

interface Waiter {
  readonly amount: number;
  readonly grant: (release: Release) => void;
}

/** An amount that requests share. They wait for their shares in the order of arrival. */
export class Budget {
  readonly #waiters = new Set<Waiter>();
  readonly #largest: number;
  #left: number;

  /** @param largest a larger share counts as this one, so that a single request cannot keep all others waiting */
  constructor(total: number, largest = total) {
    this.#left = total;
    this.#largest = largest;
  }

  /** Takes a share at once; undefined if the request must wait. */
  tryTake(amount: number): Release | undefined {
    return amount === 0 || (this.#waiters.size === 0 && this.#fits(amount)) ? this.#take(amount) : undefined;
  }

  /** Waits for a share. @throws (rejects) AbortedError if the signal ends the wait */
  async take(amount: number, signal: AbortSignal): Promise<Release> {
    const release = this.tryTake(amount);
    if (release !== undefined) return release;
    const { promise, resolve, reject } = Promise.withResolvers<Release>();
    const waiter = { amount, grant: resolve };
    const leave = () => {
      this.#waiters.delete(waiter);
      reject(new AbortedError("the request has ended"));
      this.#grant();
    };
    this.#waiters.add(waiter);
    if (signal.aborted) leave();
    else signal.addEventListener("abort", leave);
    return await promise.finally(() => signal.removeEventListener("abort", leave));
  }

  /** Replaces a share by one of another amount, even beyond the budget. */
  exchange(release: Release, amount: number): Release {
    const next = this.#take(amount);
    release();
    return next;
  }

  #fits(amount: number): boolean {
    return Math.min(amount, this.#largest) <= this.#left;
  }

  #take(amount: number): Release {
    let share = Math.min(amount, this.#largest);
    this.#left -= share;
    return () => {
      this.#left += share;
      share = 0;
      this.#grant();
    };
  }

  #grant(): void {
    for (const waiter of this.#waiters) {
      if (!this.#fits(waiter.amount)) return;
      this.#waiters.delete(waiter);
      waiter.grant(this.#take(waiter.amount));
    }
  }
}
