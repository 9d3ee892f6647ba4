// The public API of plasmid-store/channel, written by `bun run types`.
/// <reference lib="esnext.disposable" />
declare global {
  interface AbortSignal {}
}

import type { FailureContext, Store, StoreError, WaitOptions } from "./index.js";

/**
 * A queue between processes, in a store. Any process that opens the store can send and receive. A message is any value that the store takes, and
 * large arrays in it are read in place.
 *
 * A process may be killed at any time. Then a message that it had taken is lost, and one that it had leased is delivered again.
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
  /** The name. */
  readonly name: string;
  /** The options with which the channel was made. */
  readonly options: Readonly<Required<ChannelOptions>>;
  private constructor();
  /**
   * Opens the channel of this name, or makes it. It stays in the store until `destroy`.
   *
   * @throws ChannelOptionsError if it exists with others; InvalidArgumentError, BadNameError, StoreFullError.
   * @example `using frames = Channel.open<Float32Array>(store, "frames", { mode: "fanout", overflow: "drop-oldest" });`
   */
  static open<T = unknown>(store: Store, name: string, options?: ChannelOptions): Channel<T>;
  /**
   * Ends a channel for every process, with the messages in it. Returns false if there is none.
   *
   * @throws BadNameError
   * @example `Channel.destroy(store, "jobs");`
   */
  static destroy(store: Store, name: string): boolean;
  /** The number of messages that are sent, but not taken or not done. */
  get length(): number;
  /** The number of receivers: loops over the channel, in all processes. */
  get receivers(): number;
  /** The number of messages that ended because the channel was full. */
  get dropped(): number;
  /** True once the channel was closed here. */
  get closed(): boolean;
  /**
   * Sends a message. In a full channel, it waits for place, after all that have waited longer. Messages of one sender arrive in order. You may
   * change the value afterwards.
   *
   * @throws (rejects) ChannelEndedError; ChannelFullError at the timeout, or with `overflow: "error"`; EncodeError, StoreFullError, AbortedError.
   * @example `await jobs.send({ id: 1 }, { timeoutMs: 1000 });`
   */
  send(value: T, options?: WaitOptions): Promise<void>;
  /**
   * Sends several messages in order, with few calls of the core. You may change the list and its values afterwards.
   *
   * @throws (rejects) as `send`: the messages before that one are sent.
   * @example `await jobs.sendMany([{ id: 1 }, { id: 2 }]);`
   */
  sendMany(values: readonly T[], options?: WaitOptions): Promise<void>;
  /**
   * Sends a message if there is place for it now. Returns false if not, or if earlier messages of this thread still wait.
   *
   * @throws ChannelEndedError, EncodeError, StoreFullError.
   * @example `if (!jobs.trySend({ id: 1 })) console.log("the receivers are busy");`
   */
  trySend(value: T): boolean;
  /**
   * Ends the channel for all senders, after the messages of this one that still wait for place. Receivers get the messages in it, and then their
   * loops end. You need not wait for the promise.
   *
   * @example `jobs.end();`
   */
  end(): Promise<void>;
  /** Receives messages. Each is taken when the loop gets it. The others stay in the channel when the loop ends. */
  [Symbol.asyncIterator](): AsyncIterableIterator<T, undefined> & AsyncDisposable;
  /**
   * Receives messages that are delivered again unless `done` is called: when this loop or its process ends, or with `retry`. So a message may
   * arrive more than once.
   *
   * @example `for await (const job of jobs.leased()) { await work(job.value); job.done(); }`
   */
  leased(): AsyncIterableIterator<Job<T>, undefined> & AsyncDisposable;
  /**
   * Calls `work` with each message until the channel ends. A message is done when `work` returns, or its promise is fulfilled. If it fails, the
   * message is delivered again after a pause.
   *
   * @throws (rejects) AbortedError; InvalidArgumentError.
   * @example `await jobs.each(async job => work(job), { concurrency: 4 });`
   */
  each(work: (value: T, job: Job<T>) => unknown, options?: EachOptions): Promise<void>;
  /**
   * Ends the loops over the channel that this object began, and its sends that wait. An `end` behind these takes effect. The channel stays in the
   * store.
   *
   * @example `jobs.close();`
   */
  close(): void;
  [Symbol.dispose](): void;
}

/**
 * The channel takes no messages any more: a process called `end`, or destroyed it.
 *
 * @example `if (error instanceof ChannelEndedError) console.error("nobody receives this:", error.message);`
 */
export declare class ChannelEndedError extends StoreError {
  readonly code: "ERR_PLASMID_CHANNEL_ENDED";
  constructor(what: string, context?: FailureContext);
}

/**
 * The channel is full, and `send` does not wait longer; or it has the most receivers.
 *
 * @example `if (error instanceof ChannelFullError) console.error("the receivers are too slow:", error.message);`
 */
export declare class ChannelFullError extends StoreError {
  readonly code: "ERR_PLASMID_CHANNEL_FULL";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * How a channel works. All processes that open it share the options of the first one.
 *
 * @example `const frames = Channel.open(store, "frames", { capacity: 16, mode: "fanout", overflow: "drop-oldest" });`
 */
export interface ChannelOptions {
  /** The most messages that are sent, but not taken or not done; 1 to 65,536. Default: 1,024. */
  capacity?: number;
  /** `"queue"`: each message is for one receiver. `"fanout"`: it is for every receiver that is present. Default: `"queue"`. */
  mode?: "queue" | "fanout";
  /**
   * What `send` does when the channel is full. `"wait"`: it waits for place. `"drop-oldest"`: the oldest message ends, and `dropped` counts it.
   * `"error"`: it throws a ChannelFullError. Default: `"wait"`.
   */
  overflow?: "wait" | "drop-oldest" | "error";
}

/**
 * The channel exists with other options.
 *
 * @example `Channel.open(store, "jobs", { capacity: 8 }); // throws a ChannelOptionsError if it has another capacity`
 */
export declare class ChannelOptionsError extends StoreError {
  readonly code: "ERR_PLASMID_CHANNEL_OPTIONS";
  constructor(what: string, context?: FailureContext);
}

/**
 * How `each` works.
 *
 * @example `await jobs.each(work, { concurrency: 4, signal: AbortSignal.timeout(60_000) });`
 */
export interface EachOptions {
  /** The most messages at a time. `Infinity`: all that are there. Default: 1. */
  concurrency?: number;
  /** Ends it when aborted: running work is finished first. Default: none. */
  signal?: AbortSignal;
  /** Gets what `work` throws. If it throws itself, `each` ends with that error. Default: a process warning. */
  onError?: (error: unknown, job: Job) => unknown;
}

/**
 * A message that is delivered again unless `done` is called.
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
   * The message.
   *
   * @throws DecodeError if this program can't read it.
   */
  get value(): T;
  /** How often the message was delivered, this time included. */
  get attempts(): number;
  /**
   * Ends the message: the work is done. Returns false if this receiver does not have it any more, because its loop or its channel ended
   * before. Then another one gets it.
   *
   * @example `for await (const job of jobs.leased()) job.done();`
   */
  done(): boolean;
  /**
   * Gives the message back, so that it is delivered again. Returns false as `done` does.
   *
   * @example `for await (const job of jobs.leased()) job.attempts < 3 ? job.retry() : job.done();`
   */
  retry(): boolean;
  /** Gives the message back unless it is done. */
  [Symbol.dispose](): void;
}

export {};
