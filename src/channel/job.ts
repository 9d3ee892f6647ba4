import { checkNoExtra, checkOptions } from "../base/arguments.ts";
import { type Backoff, backoffDelay } from "../base/async/backoff.ts";
import { IDENTITY, newIdentity } from "../base/identity.ts";
import { OptionNames } from "../base/option-names.ts";
import type { Failure } from "./failures.ts";
import type { Inbox, Received } from "./inbox.ts";
import { type DelayOptions, delayOf, type RetryOptions } from "./options.ts";

const RETRY_OPTION_NAMES = new OptionNames<DelayOptions & RetryOptions>("retry", { delay: 1, error: 1 });

/** The state of one receive loop. */
export interface Loop {
  readonly inbox: Inbox;
  /** Garbage collecting the iterator closes the receiver, so jobs keep it alive through this field. */
  iterator?: object;
  /** Gives the delay of a retry that does not specify one. */
  readonly backoff?: Backoff;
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
  /** @internal */
  readonly [IDENTITY] = newIdentity();
  readonly #loop: Loop;
  readonly #message: Received;
  #signal: AbortSignal | undefined;
  #failure: Failure | undefined;
  #thrown: unknown;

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

  /**
   * The number of times the message has been delivered, including this one. With `maxAttempts`, it excludes deliveries
   * to a process that died or hung while it also held other messages.
   */
  get attempts(): number {
    return this.#message.attempts;
  }

  /** In a dead-letter channel, why the message is there. Read it before you settle the job. */
  get failure(): Failure | undefined {
    this.#failure ??= this.#loop.inbox.failureOf(this.#message);
    return this.#failure;
  }

  /** Aborts with a TimedOutError when the loop's `leaseTimeout` expires, or the `timeout` of its `stop`. */
  get signal(): AbortSignal {
    this.#signal ??= this.#loop.inbox.signalOf(this.#message);
    return this.#signal;
  }

  /**
   * Acknowledges the message. Returns false and changes nothing if the job no longer holds it: it was already settled,
   * its `leaseTimeout` has expired, or its `leased` loop or its store was closed.
   *
   * @example `for await (const job of jobs.leased()) job.done();`
   */
  done(): boolean {
    return this.#loop.inbox.acknowledge(this.#message);
  }

  /**
   * Returns the message to the channel for redelivery or, after the last of `maxAttempts`, moves it to the dead-letter
   * channel. Returns false in the same cases as `done`.
   *
   * @throws InvalidArgumentError
   * @example `for await (const job of jobs.leased()) job.attempts < 3 ? job.retry({ delay: "10ms" }) : job.done();`
   */
  retry(options?: DelayOptions & RetryOptions): boolean {
    checkOptions(options, '{ delay: "5s" }', RETRY_OPTION_NAMES);
    const { inbox, backoff } = this.#loop;
    const delayMs = delayOf(options) ?? (backoff ? backoffDelay(backoff, this.attempts - 1) : 0);
    return inbox.retry(this.#message, delayMs, options?.error ?? this.#thrown);
  }

  /** @internal Sets the default `error` of `retry`. */
  noteThrown(error: unknown): void {
    this.#thrown = error;
  }

  /**
   * Restarts the loop's `leaseTimeout` for this message. Returns false in the same cases as `done`.
   *
   * @example `await jobs.each((value, job) => job.extend() && work(value), { leaseTimeout: "30s" });`
   */
  extend(): boolean;
  extend(...extra: unknown[]): boolean {
    checkNoExtra("extend", extra, "set the leaseTimeout of the loop");
    return this.#loop.inbox.extend(this.#message);
  }

  /** Calls `retry` unless the message is already settled. */
  [Symbol.dispose](): void {
    this.retry();
  }
}
