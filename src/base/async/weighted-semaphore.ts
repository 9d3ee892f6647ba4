import { AbortedError } from "../errors.ts";
import { whenAborted } from "./race.ts";

/** Gives an acquired amount back to its `WeightedSemaphore`. Calling it again does nothing. */
export type Release = () => void;

interface Waiter {
  readonly amount: number;
  readonly priority: number;
  readonly grant: (release: Release) => void;
}

/** A weighted semaphore, typically of bytes. Waiters are served by priority, then in order of arrival. */
export class WeightedSemaphore {
  readonly #waiters: Waiter[] = [];
  readonly #total: number;
  readonly #maxShare: number;
  #charged = 0;
  #used = 0;

  /**
   * @param maxShare the most that one request counts against the total. By default, a request larger than the total
   * runs alone. A lower value leaves room for other requests next to a huge one.
   */
  constructor(total: number, maxShare = total) {
    this.#total = total;
    this.#maxShare = maxShare;
  }

  /** The sum of the amounts currently acquired, counting each in full even if it exceeds `maxShare`. */
  get used(): number {
    return this.#used;
  }

  /** Acquires `amount` without waiting. Returns undefined if it doesn't fit or others are already waiting. */
  tryTake(amount: number): Release | undefined {
    return amount === 0 || (this.#waiters.length === 0 && this.#fits(amount)) ? this.#take(amount) : undefined;
  }

  /** Waits until `amount` fits, and acquires it. @throws (rejects) AbortedError if the signal is aborted first */
  async take(amount: number, signal?: AbortSignal, priority = 0): Promise<Release> {
    const release = this.tryTake(amount);
    if (release !== undefined) return release;
    const { promise, resolve, reject } = Promise.withResolvers<Release>();
    const waiter = { amount, priority, grant: resolve };
    const leave = () => {
      const index = this.#waiters.indexOf(waiter);
      if (index >= 0) this.#waiters.splice(index, 1);
      reject(new AbortedError("the request has ended"));
      this.#grant();
    };
    this.#waiters.splice(this.#waiters.findLastIndex(other => other.priority >= priority) + 1, 0, waiter);
    if (signal?.aborted) leave();
    return await promise.finally(signal && whenAborted(signal, leave));
  }

  /** Acquires `amount`, runs `work`, and releases the amount afterwards. */
  async run<T>(amount: number, priority: number, work: () => Promise<T>): Promise<T> {
    const release = this.tryTake(amount) ?? (await this.take(amount, undefined, priority));
    try {
      return await work();
    } finally {
      release();
    }
  }

  /** Calls `release` and acquires `amount` in its place, without waiting, even if that exceeds the total. */
  exchange(release: Release, amount: number): Release {
    const next = this.#take(amount);
    release();
    return next;
  }

  #fits(amount: number): boolean {
    return this.#charged + Math.min(amount, this.#maxShare) <= this.#total;
  }

  #take(amount: number): Release {
    let held = amount;
    this.#charged += Math.min(held, this.#maxShare);
    this.#used += held;
    return () => {
      this.#charged -= Math.min(held, this.#maxShare);
      this.#used -= held;
      held = 0;
      this.#grant();
    };
  }

  #grant(): void {
    while (this.#waiters.length > 0 && this.#fits(this.#waiters[0]!.amount)) {
      const { amount, grant } = this.#waiters.shift()!;
      grant(this.#take(amount));
    }
  }
}
