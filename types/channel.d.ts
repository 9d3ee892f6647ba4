// The public API of plasmid-store/channel, written by `bun run types`.
/// <reference lib="esnext.disposable" />
declare global {
  interface AbortSignal {}
}

import type { Duration, FailureContext, Store, StoreError, WaitOptions } from "./index.js";

/**
 * A cross-process queue in a store. Any process that opens the store can send and receive. A message can be any value
 * that the store accepts, and large arrays in it are read without copying.
 *
 * If a receiver is killed, messages that it took by plain iteration are lost, and those that it leased are redelivered.
 *
 * @example
 * ```ts
 * using jobs = Channel.open<{ id: number }>(store, "jobs", { capacity: 1024 });
 * await jobs.send({ id: 1 });
 * jobs.end();
 * for await (const job of jobs) console.log(job.id); // 1
 * ```
 */
export declare class Channel<T = unknown> implements AsyncIterable<T>, Disposable {
  #private;
  /** The name passed to `open`. */
  readonly name: string;
  private constructor();
  /**
   * Opens the channel with this name, creating it if necessary. It stays in the store until `destroy`. An existing
   * channel adopts the options that nobody has chosen yet.
   *
   * @throws ChannelOptionsError if different options were chosen for it, or it cannot adopt them; InvalidArgumentError,
   * BadNameError, StoreFullError.
   * @example `using frames = Channel.open<Float32Array>(store, "frames", { mode: "fanout", overflow: "drop-oldest" });`
   */
  static open<T = unknown>(store: Store, name: string, options?: ChannelOptions): Channel<T>;
  /**
   * Destroys a channel and its messages for all processes. Returns false if it does not exist. A loop over it
   * either finishes or throws ChannelEndedError. To avoid that error, call `end` and await the loops first.
   *
   * @throws BadNameError
   * @example `Channel.destroy(store, "jobs");`
   */
  static destroy(store: Store, name: string): boolean;
  /** The channel's current options. An option that was left at its default changes when a process first sets it. */
  get options(): Readonly<Required<ChannelOptions>>;
  /** The number of messages in the channel, including delayed ones and leased ones that are not done yet. */
  get length(): number;
  /** The number of messages whose delay has not expired yet. */
  get delayed(): number;
  /** The number of active receivers (loops over the channel) in all processes. */
  get receivers(): number;
  /** The number of messages dropped because the channel was full or, in a queue, after `maxAttempts`. */
  get dropped(): number;
  /** True once `close` has been called on this object. */
  get closed(): boolean;
  /**
   * Sends a message. If the channel is full, waits for room in first-come, first-served order. Messages from one sender
   * arrive in order, unless they have a `delay`. The value may be modified once the call returns.
   *
   * @throws (rejects) ChannelEndedError; ChannelFullError on timeout, or with `overflow: "error"`; EncodeError,
   * StoreFullError, AbortedError.
   * @example `await jobs.send({ id: 1 }, { timeout: 1000 });`
   */
  send(value: T, options?: WaitOptions & DelayOptions): Promise<void>;
  /**
   * Sends several messages in order, in batches. The array and its values may be modified once the call returns.
   *
   * @throws (rejects) as `send`. The messages before the one that failed have been sent.
   * @example `await jobs.sendMany([{ id: 1 }, { id: 2 }]);`
   */
  sendMany(values: readonly T[], options?: WaitOptions & DelayOptions): Promise<void>;
  /**
   * Sends a message without waiting. Returns false if the channel is full, or earlier sends from this thread are
   * waiting.
   *
   * @throws ChannelEndedError, EncodeError, InvalidArgumentError, StoreFullError.
   * @example `if (!jobs.trySend({ id: 1 })) console.log("the receivers are busy");`
   */
  trySend(value: T, options?: DelayOptions): boolean;
  /**
   * Ends the channel for all senders, once this sender's waiting messages are sent. Receivers drain the remaining
   * messages, and then their loops finish. Awaiting the promise is optional.
   *
   * @example `jobs.end();`
   */
  end(): Promise<void>;
  /**
   * Receives messages, removing each as it is yielded. Unread messages stay in the channel when the loop exits.
   *
   * @throws (rejects) DecodeError for a message that this process can't decode. In a queue, that message has moved to
   * the channel `NAME-undecodable`, and the next loop continues after it. ChannelFullError if it had to stay, because
   * that channel has no room. ObjectLostError, like DecodeError, for a collection that has lost a part.
   */
  [Symbol.asyncIterator](): AsyncIterableIterator<T, undefined> & AsyncDisposable;
  /**
   * Receives messages with at-least-once delivery. A message is redelivered if `retry` is called, or if the loop or its
   * process exits before `done` is called.
   *
   * @throws InvalidArgumentError; the errors of `Channel.open` for `deadLetter`.
   * @example `for await (const job of jobs.leased()) { await work(job.value); job.done(); }`
   */
  leased(options?: LeaseOptions): AsyncIterableIterator<Job<T>, undefined> & AsyncDisposable;
  /**
   * Calls `work` with each message until the channel ends, or `stop` is called on the returned promise. A message is
   * done when `work` returns or its promise is fulfilled. If `work` fails, the message is redelivered after a delay
   * that doubles from 10 ms to 10 s.
   *
   * @throws (rejects) AbortedError; InvalidArgumentError; the errors of `Channel.open` for `deadLetter`.
   * @example `await jobs.each(async job => work(job), { concurrency: 4, maxAttempts: 5, deadLetter: "failed" });`
   */
  each(work: (value: T, job: Job<T>) => unknown, options?: EachOptions): Consumer;
  /**
   * Returns the channel's options and counts, as `listChannels` does.
   *
   * @example `const { ready, running, oldestMs } = jobs.info();`
   */
  info(): ChannelInfo;
  /**
   * Returns messages without consuming them: those in the queue in order, and then the delayed ones.
   *
   * @throws (rejects) InvalidArgumentError; ChannelEndedError if the channel was destroyed.
   * @example `for (const { value, failure } of await jobs.peek({ limit: 10 })) console.log(value, failure?.error);`
   */
  peek(options?: PeekOptions): Promise<MessageInfo<T>[]>;
  /**
   * Moves the ready messages of this dead-letter channel to the end of the channels in which they failed, where their
   * attempts start again. Each move is atomic. It does not wait for room, and never drops a message.
   *
   * @throws (rejects) InvalidArgumentError; ChannelEndedError if the channel was destroyed; the errors of `Channel.open`.
   * @example `const { requeued, left } = await Channel.open(store, "failed").requeue();`
   */
  requeue(options?: RequeueOptions): Promise<Requeued>;
  /**
   * Removes the ready and delayed messages, and returns their number. Running jobs and the channel itself stay.
   *
   * @throws ChannelEndedError if the channel was destroyed.
   * @example `jobs.purge();`
   */
  purge(): number;
  /**
   * Stops this object's receive loops and rejects its waiting sends. An `end` queued after those sends still takes
   * effect. The running jobs of `each` finish, as after `stop`. The channel stays in the store.
   *
   * @example `jobs.close();`
   */
  close(): void;
  [Symbol.dispose](): void;
}

/**
 * The channel no longer accepts messages, because a process called `end` or destroyed it. To reuse the name, destroy
 * the channel and open it again.
 */
export declare class ChannelEndedError extends StoreError {
  readonly code: "ERR_PLASMID_CHANNEL_ENDED";
  constructor(what: string, context?: FailureContext);
}

/**
 * The channel is full and `send` cannot wait any longer, the channel has reached its limit of receivers, or
 * `NAME-undecodable` has no room for a message that a loop cannot decode.
 */
export declare class ChannelFullError extends StoreError {
  readonly code: "ERR_PLASMID_CHANNEL_FULL";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/** A channel's options, and what it holds at one moment. */
export interface ChannelInfo extends Required<ChannelOptions> {
  /** The name of the channel. */
  name: string;
  /** Whether `end` has been called. */
  ended: boolean;
  /** The number of messages that wait for a receiver. */
  ready: number;
  /** The number of messages whose delay has not expired yet. */
  delayed: number;
  /** The number of leased messages that are not settled yet. Always 0 in a fanout channel. */
  running: number;
  /** The number of messages dropped so far, because the channel was full or after `maxAttempts`. */
  dropped: number;
  /** The number of active receivers in all processes. */
  receivers: number;
  /**
   * Milliseconds since the message at the front of the queue was sent, or up to a second more. Undefined if no message
   * is ready or running.
   */
  oldestMs: number | undefined;
}

/** The settings of a channel. Each is set by the first process that states it, even if the channel already exists. */
export interface ChannelOptions {
  /** Maximum number of messages, including leased ones that are not done; 1 to 65,536. Default: 1,024. */
  capacity?: number;
  /** `"queue"`: each message goes to one receiver. `"fanout"`: it goes to all current receivers. Default: `"queue"`. */
  mode?: "queue" | "fanout";
  /**
   * What `send` does when the channel is full. `"wait"`: waits for room. `"drop-oldest"`: drops the oldest message and
   * counts it in `dropped`. `"error"`: throws a ChannelFullError. Default: `"wait"`.
   */
  overflow?: "wait" | "drop-oldest" | "error";
}

/**
 * Different options were already chosen for the channel, or it cannot adopt these. Open it without options to accept them.
 *
 * @example
 * ```ts
 * using frames = Channel.open(store, "frames", { capacity: 4 });
 * Channel.open(store, "frames", { capacity: 8 }); // throws a ChannelOptionsError
 * ```
 */
export declare class ChannelOptionsError extends StoreError {
  readonly code: "ERR_PLASMID_CHANNEL_OPTIONS";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/** The promise that `each` returns. It resolves when the channel has ended, or the loop has been stopped. */
export interface Consumer extends Promise<void> {
  /**
   * Takes no more messages, waits for the running jobs, and then settles like `each`. The other messages stay in the
   * channel. A job must not await it, because it would wait for itself.
   *
   * @throws (rejects) InvalidArgumentError; the error with which `each` rejects.
   * @example
   * ```ts
   * const consumer = jobs.each(work, { concurrency: 4 });
   * await consumer.stop({ timeout: "30s" });
   * ```
   */
  stop(options?: StopOptions): Promise<void>;
}

/** The delay of a message, for `send`, `sendMany`, `trySend` and `job.retry`. */
export interface DelayOptions {
  /**
   * How long the message stays hidden from receivers: milliseconds, or a string such as `"30s"`. It then joins the end
   * of the queue. Default: 0, except for `job.retry` within `each`, which backs off.
   */
  delay?: Duration;
}

/** Options for `each`. */
export interface EachOptions extends LeaseOptions {
  /** Maximum number of messages processed at once; may be `Infinity`. Default: 1. */
  concurrency?: number;
  /** Aborting it makes `each` reject, after the running work has finished. To resolve, use `stop`. Default: none. */
  signal?: AbortSignal;
  /**
   * Called with errors that `work` throws, and with a TimedOutError after `leaseTimeout`. It may settle the job with
   * `done` or `retry`. If it throws too, `each` rejects with that error. Default: a process warning.
   */
  onError?: (error: unknown, job: Job) => unknown;
}

/** Why a message is in a dead-letter channel. */
export interface Failure {
  /** The name of the channel in which it failed. */
  source: string;
  /** The number of times it was delivered there. */
  attempts: number;
  /** The last error, like `"TypeError: no address"`. Undefined if there was none, or the store had no space for it. */
  error: string | undefined;
  /** If it was an `Error`, its stack trace and properties, followed by those of its causes. */
  stack: string | undefined;
  /** When it failed. Undefined if the store had no space for that. */
  at: Date | undefined;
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
export declare class Job<T = unknown> implements Disposable {
  #private;
  /** @internal */
  constructor(internal: never);
  /**
   * The message's value.
   *
   * @throws DecodeError if this process can't decode it.
   */
  get value(): T;
  /**
   * The number of times the message has been delivered, including this one. With `maxAttempts`, it excludes deliveries
   * to a process that died or hung while it also held other messages.
   */
  get attempts(): number;
  /** In a dead-letter channel, why the message is there. Read it before you settle the job. */
  get failure(): Failure | undefined;
  /** Aborts with a TimedOutError when the loop's `leaseTimeout` expires, or the `timeout` of its `stop`. */
  get signal(): AbortSignal;
  /**
   * Acknowledges the message. Returns false and changes nothing if the job no longer holds it: it was already settled,
   * its `leaseTimeout` has expired, or its `leased` loop or its store was closed.
   *
   * @example `for await (const job of jobs.leased()) job.done();`
   */
  done(): boolean;
  /**
   * Returns the message to the channel for redelivery or, after the last of `maxAttempts`, moves it to the dead-letter
   * channel. Returns false in the same cases as `done`.
   *
   * @throws InvalidArgumentError
   * @example `for await (const job of jobs.leased()) job.attempts < 3 ? job.retry({ delay: "10ms" }) : job.done();`
   */
  retry(options?: DelayOptions & RetryOptions): boolean;
  /**
   * Restarts the loop's `leaseTimeout` for this message. Returns false in the same cases as `done`.
   *
   * @example `await jobs.each((value, job) => job.extend() && work(value), { leaseTimeout: "30s" });`
   */
  extend(): boolean;
  /** Calls `retry` unless the message is already settled. */
  [Symbol.dispose](): void;
}

/** The limits that a loop applies to the messages that it leases. */
export interface LeaseOptions {
  /**
   * How often a message may be delivered. After that, it moves to `deadLetter`; without one, it is dropped. If a
   * process dies or hangs while it holds several messages, that attempt does not count, and each of them is then
   * delivered alone. Default: no limit.
   */
  maxAttempts?: number;
  /**
   * The name of the channel that gets the messages that have used up `maxAttempts`. It is created if necessary. While
   * it is full, the messages stay in this channel and are not delivered. Not for fanout channels. Default: none.
   */
  deadLetter?: string;
  /**
   * How long a job may stay unsettled: milliseconds, or a string such as `"30s"`, up to 24 days. The attempt then
   * fails, `job.signal` aborts, and `job.done()` returns false. Default: no limit.
   */
  leaseTimeout?: Duration;
}

/** A message that is still in its channel. */
export interface MessageInfo<T = unknown> {
  /** The message's value. Reading it throws a DecodeError if this process can't decode it. */
  readonly value: T;
  /** Whether it waits for a receiver, is leased, or waits for its delay. */
  state: "ready" | "running" | "delayed";
  /** The number of times it has been delivered from this channel. */
  attempts: number;
  /** Milliseconds since it was first sent, or up to a second more. */
  ageMs: number;
  /** Milliseconds until its delay expires, or 0. */
  delayMs: number;
  /** Its encoded size. */
  bytes: number;
  /** For a dead letter, why it is one. */
  failure: Failure | undefined;
}

/** Options for `peek`. */
export interface PeekOptions {
  /** Maximum number of messages to return; may be `Infinity`. Default: 100. */
  limit?: number;
  /** Number of messages to skip. Default: 0. */
  offset?: number;
  /** Returns only the messages in this state. Default: all. */
  state?: MessageInfo["state"];
}

/** Options for `requeue`. */
export interface RequeueOptions {
  /** The name of the channel that gets the messages. Default: the `failure.source` of each. */
  to?: string;
  /** Maximum number of messages to move. Default: no limit. */
  limit?: number;
}

/** The result of `requeue`. */
export interface Requeued {
  /** The number of messages that were moved. */
  requeued: number;
  /** The number of ready messages that stayed: beyond `limit`, without a source, or with a full or ended target. */
  left: number;
}

/** Options for `job.retry`, besides `delay`. */
export interface RetryOptions {
  /** Why the attempt failed. If it was the last, the dead letter keeps this. Default: within `each`, what `work` threw. */
  error?: unknown;
}

/** Options for `Consumer.stop`. */
export interface StopOptions {
  /**
   * How long the running jobs may take: milliseconds, or a string like `"30s"`. After that, their signals abort, and
   * their messages return to the channel as failed attempts. Default: no limit.
   */
  timeout?: Duration;
}

/**
 * Lists a store's channels by name. Scans all objects in the store.
 *
 * @example `for (const { name, ready, running } of listChannels(store)) console.log(name, ready, running);`
 */
export declare function listChannels(store: Store): ChannelInfo[];

export {};
