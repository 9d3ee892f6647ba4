import type { Inbox, Received } from "./inbox.ts";

/** The state of one receive loop. */
export interface Loop {
  readonly inbox: Inbox;
  /** Garbage collecting the iterator closes the receiver, so jobs keep it alive through this field. */
  iterator?: object;
}

/**
 * A leased message, which is redelivered unless `done` is called.
 *
 * @example
 * ```ts
 * for await (const job of jobs.leased()) {
 *   console.log(job.value, job.attempts);
 *   job.done();
 * }
 * ```
 */
export class Job<T = unknown> implements Disposable {
  readonly #loop: Loop;
  readonly #message: Received;
  #isOpen = true;

  /** @internal Created by `Channel.leased`. */
  constructor(loop: Loop, message: Received) {
    this.#loop = loop;
    this.#message = message;
  }

  /**
   * The message's value.
   *
   * @throws DecodeError if this process can't decode it.
   */
  get value(): T {
    if (this.#message.error !== undefined) throw this.#message.error;
    return this.#message.value as T;
  }

  /** The number of times the message has been delivered, including this one. */
  get attempts(): number {
    return this.#message.attempts;
  }

  /**
   * Acknowledges the message. Returns false if this receiver no longer holds it, because its loop or channel was closed
   * first. Another receiver then gets the message.
   *
   * @example `for await (const job of jobs.leased()) job.done();`
   */
  done(): boolean {
    return this.#settle(false);
  }

  /**
   * Returns the message to the channel for redelivery. Returns false in the same cases as `done`.
   *
   * @example `for await (const job of jobs.leased()) job.attempts < 3 ? job.retry() : job.done();`
   */
  retry(): boolean {
    return this.#settle(true);
  }

  /** Calls `retry` unless the message is already settled. */
  [Symbol.dispose](): void {
    this.retry();
  }

  #settle(again: boolean): boolean {
    if (!this.#isOpen) return false;
    this.#isOpen = false;
    return this.#loop.inbox.settle(this.#message, again);
  }
}
