import {
  checkFunction,
  checkInteger,
  checkNoExtra,
  checkOptions,
  isCallback,
  showValue,
  throwPrivateConstructor,
} from "../base/arguments.ts";
import { READ_AHEAD, type ReadAhead } from "../base/async/read-ahead.ts";
import { TimeSlice } from "../base/async/time-slice.ts";
import { InvalidArgumentError, StoreClosedError } from "../base/errors.ts";
import { LOCATION } from "../base/identity.ts";
import { OptionNames } from "../base/option-names.ts";
import { REDUCE } from "../codec/classes/serializers.ts";
import { type Destination, REDUCE_FOR_STORE } from "../codec/wire/parts.ts";
import { COPY_NUMBER, hotReloads } from "../runtime/modules/hot-reload.ts";
import { structuresOf } from "../store/access.ts";
import { checkStore } from "../store/check-store.ts";
import { handleOpeners, reduceHandle, refuseHandle } from "../store/handles.ts";
import { StructureKind } from "../store/shared/structures.ts";
import type { Store } from "../store/store.ts";
import { countAsWait } from "../store/wait/thread-waits.ts";
import { checkSignal, type WaitOptions } from "../store/wait/wait-options.ts";
import { ChannelCalls } from "./calls.ts";
import { type Consumer, consumerOf, type EachOptions, idleConsumer, runEach } from "./each.ts";
import { ChannelEndedError, ChannelFullError, ChannelOptionsError } from "./errors.ts";
import { FailureTable } from "./failures.ts";
import { Inbox, type Received } from "./inbox.ts";
import { type ChannelInfo, infoOf } from "./info.ts";
import { Job, type Loop } from "./job.ts";
import {
  type ChannelOptions,
  checkSendOptions,
  chosenOptions,
  type DelayOptions,
  delayOf,
  JOB_LIMIT_NAMES,
  type JobLimits,
  type LeaseOptions,
  limitsOf,
  OPTION_KEYS,
} from "./options.ts";
import { ChannelOutbox } from "./outbox.ts";
import type { MessageInfo, PeekOptions } from "./peek.ts";
import type { Requeued, RequeueOptions } from "./requeue.ts";
import { MESSAGES_PER_CLOCK_READ, TIME_SLICE_MS } from "./timeouts.ts";

/** Closes a receiver whose iterator was garbage collected unfinished, as when code calls `next()` once and drops it. */
const abandoned = new FinalizationRegistry<Inbox>(inbox => inbox.close());

const stopConsumer = (consumer: Consumer) => consumer.stop();

// Defined outside `#iterate`, because a closure there would keep the iterator from being garbage collected.
const stopperOf = (inbox: Inbox) => () => {
  inbox.stop();
  return inbox.whenClosed();
};

const NOT_ADOPTED_ADVICE =
  "A larger capacity needs space in the store, and only a queue without running or delayed messages can change its " +
  "mode. Make room, or destroy the channel once it is drained.";

const EACH_OPTION_NAMES = new OptionNames<EachOptions>("each", {
  concurrency: 1,
  signal: 1,
  onError: 1,
  ...JOB_LIMIT_NAMES,
});
const LEASED_OPTION_NAMES = new OptionNames<LeaseOptions>("leased", JOB_LIMIT_NAMES);
const TRY_SEND_OPTION_NAMES = new OptionNames<DelayOptions>("trySend", { delay: 1 });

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
export class Channel<T = unknown> implements AsyncIterable<T>, Disposable {
  /** The name passed to `open`. */
  readonly name: string;
  /** @internal */
  readonly [LOCATION]: string;
  readonly #store: Store;
  readonly #calls: ChannelCalls;
  readonly #outbox: ChannelOutbox;
  readonly #inboxes = new Set<Inbox>();
  /** The inboxes of `each`, whose running jobs outlast `close`. */
  readonly #consumed = new WeakSet<Inbox>();
  #closed = false;

  private constructor(store: Store, name: string, calls: ChannelCalls) {
    if (!(calls instanceof ChannelCalls)) throwPrivateConstructor('call Channel.open(store, "jobs")');
    this.name = name;
    this[LOCATION] = store[LOCATION];
    this.#store = store;
    this.#calls = calls;
    this.#outbox = new ChannelOutbox(store, calls);
  }

  /**
   * Opens the channel with this name, creating it if necessary. It stays in the store until `destroy`. An existing
   * channel adopts the options that nobody has chosen yet.
   *
   * @throws ChannelOptionsError if different options were chosen for it, or it cannot adopt them; InvalidArgumentError,
   * BadNameError, StoreFullError.
   * @example `using frames = Channel.open<Float32Array>(store, "frames", { mode: "fanout", overflow: "drop-oldest" });`
   */
  static open<T = unknown>(store: Store, name: string, options?: ChannelOptions): Channel<T> {
    const calls = ChannelCalls.open(structuresOf(checkStore(store)), name, options);
    const [chosen, actual] = [chosenOptions(calls.words), calls.options];
    const differing = OPTION_KEYS.filter(key => options?.[key] !== undefined && options[key] !== actual[key]);
    if (differing.length > 0) {
      calls[Symbol.dispose]();
      const conflict = differing.find(key => key in chosen);
      const unmet = (conflict ? [conflict] : differing).map(key => `the ${key} ${actual[key]}, not ${options![key]}`);
      const what = `the channel ${JSON.stringify(name)} has ${unmet.join(", and ")}`;
      throw new ChannelOptionsError(what, { store: store.name }, conflict ? undefined : NOT_ADOPTED_ADVICE);
    }
    return new Channel<T>(store, name, calls);
  }

  /**
   * Destroys a channel and its messages for all processes. Returns false if it does not exist. A loop over it
   * either finishes or throws ChannelEndedError. To avoid that error, call `end` and await the loops first.
   *
   * @throws BadNameError
   * @example `Channel.destroy(store, "jobs");`
   */
  static destroy(store: Store, name: string): boolean {
    const structures = structuresOf(checkStore(store));
    return structures.destroy(StructureKind.channel, name, last => {
      const calls = new ChannelCalls(structures, last, name);
      calls.end();
      // Otherwise the messages, and the objects that they contain, would stay until they are evicted.
      calls.purge();
      new FailureTable(calls).destroy();
    });
  }

  /** The channel's current options. An option that was left at its default changes when a process first sets it. */
  get options(): Readonly<Required<ChannelOptions>> {
    return this.#calls.options;
  }

  /** The number of messages in the channel, including delayed ones and leased ones that are not done yet. */
  get length(): number {
    return this.#open().state().length;
  }

  /** The number of messages whose delay has not expired yet. */
  get delayed(): number {
    return this.#open().state().delayed;
  }

  /** The number of active receivers (loops over the channel) in all processes. */
  get receivers(): number {
    return this.#open().state().receivers;
  }

  /** The number of messages dropped because the channel was full or, in a queue, after `maxAttempts`. */
  get dropped(): number {
    return this.#open().state().dropped;
  }

  /** True once `close` has been called on this object. */
  get closed(): boolean {
    return this.#closed;
  }

  /**
   * Sends a message. If the channel is full, waits for room in first-come, first-served order. Messages from one sender
   * arrive in order, unless they have a `delay`. The value may be modified once the call returns.
   *
   * @throws (rejects) ChannelEndedError; ChannelFullError on timeout, or with `overflow: "error"`; EncodeError,
   * StoreFullError, AbortedError.
   * @example `await jobs.send({ id: 1 }, { timeout: 1000 });`
   */
  send(value: T, options?: WaitOptions & DelayOptions): Promise<void>;
  send(value: T, options?: WaitOptions & DelayOptions, list?: unknown): Promise<void> {
    if (isCallback(list)) options = undefined;
    try {
      this.#open();
      checkSendOptions(options);
      return this.#outbox.send(value, this.#delayOf(options), options, () => this.#fullError());
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Sends several messages in order, in batches. The array and its values may be modified once the call returns.
   *
   * @throws (rejects) as `send`. The messages before the one that failed have been sent.
   * @example `await jobs.sendMany([{ id: 1 }, { id: 2 }]);`
   */
  sendMany(values: readonly T[], options?: WaitOptions & DelayOptions): Promise<void>;
  sendMany(values: readonly T[], options?: WaitOptions & DelayOptions, list?: unknown): Promise<void> {
    if (isCallback(list)) options = undefined;
    try {
      this.#open();
      checkSendOptions(options);
      if (!Array.isArray(values)) throw this.#invalid(`the messages are ${showValue(values)}`, "pass an array");
      return this.#outbox.sendMany(values, this.#delayOf(options), options, () => this.#fullError());
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Sends a message without waiting. Returns false if the channel is full, or earlier sends from this thread are
   * waiting.
   *
   * @throws ChannelEndedError, EncodeError, InvalidArgumentError, StoreFullError.
   * @example `if (!jobs.trySend({ id: 1 })) console.log("the receivers are busy");`
   */
  trySend(value: T, options?: DelayOptions): boolean;
  trySend(value: T, options?: DelayOptions, list?: unknown): boolean {
    this.#open();
    if (isCallback(list)) options = undefined;
    checkOptions(options, '{ delay: "5s" }', TRY_SEND_OPTION_NAMES);
    return this.#outbox.trySend(value, this.#delayOf(options));
  }

  /**
   * Ends the channel for all senders, once this sender's waiting messages are sent. Receivers drain the remaining
   * messages, and then their loops finish. Awaiting the promise is optional.
   *
   * @example `jobs.end();`
   */
  end(): Promise<void> {
    this.#open();
    return this.#outbox.end();
  }

  /**
   * Receives messages, removing each as it is yielded. Unread messages stay in the channel when the loop exits.
   *
   * @throws (rejects) DecodeError for a message that this process can't decode. In a queue, that message has moved to
   * the channel `NAME-undecodable`, and the next loop continues after it. ChannelFullError if it had to stay, because
   * that channel has no room. ObjectLostError, like DecodeError, for a collection that has lost a part.
   */
  [Symbol.asyncIterator](): AsyncIterableIterator<T, undefined> & AsyncDisposable {
    return this.#iterate(undefined, (message): T => {
      if (message.error !== undefined) throw message.error;
      return message.value as T;
    });
  }

  /** @internal Like a plain loop, but a message stays in the channel until it is acknowledged. */
  [READ_AHEAD](): ReturnType<ReadAhead[typeof READ_AHEAD]> {
    let held = 0;
    const iterator = this.#iterate({ ...limitsOf(undefined), isPlainLoop: true }, (message, { inbox }) => {
      // Throwing would close the inbox, and so return the earlier messages although the loop gets their results.
      if (message.error !== undefined)
        return { value: message.error, isError: true, ack: () => inbox.acknowledge(message) };
      held++;
      const ack = () => {
        held--;
        inbox.acknowledge(message);
      };
      return { value: message.value, ack };
    });
    return {
      read: async () => (await iterator.next()).value,
      close: () => void iterator.return!(),
      isStalled: () => {
        const { ready, delayed, running, ended, capacity } = infoOf(this.#calls);
        return ready + delayed === 0 && (ended ? running > held : running >= capacity);
      },
    };
  }

  /**
   * Receives messages with at-least-once delivery. A message is redelivered if `retry` is called, or if the loop or its
   * process exits before `done` is called.
   *
   * @throws InvalidArgumentError; the errors of `Channel.open` for `deadLetter`.
   * @example `for await (const job of jobs.leased()) { await work(job.value); job.done(); }`
   */
  leased(options?: LeaseOptions): AsyncIterableIterator<Job<T>, undefined> & AsyncDisposable {
    checkOptions(options, "{ maxAttempts: 5 }", LEASED_OPTION_NAMES);
    return this.#iterate(limitsOf(options), (message, loop) => new Job<T>(loop, message));
  }

  /**
   * Calls `work` with each message until the channel ends, or `stop` is called on the returned promise. A message is
   * done when `work` returns or its promise is fulfilled. If `work` fails, the message is redelivered after a delay
   * that doubles from 10 ms to 10 s.
   *
   * @throws (rejects) AbortedError; InvalidArgumentError; the errors of `Channel.open` for `deadLetter`.
   * @example `await jobs.each(async job => work(job), { concurrency: 4, maxAttempts: 5, deadLetter: "failed" });`
   */
  each(work: (value: T, job: Job<T>) => unknown, options?: EachOptions): Consumer;
  each(work: (value: T, job: Job<T>) => unknown, options?: EachOptions, list?: unknown): Consumer {
    if (isCallback(list)) options = undefined;
    try {
      checkOptions(options, "{ concurrency: 4 }", EACH_OPTION_NAMES);
      const { concurrency = 1, signal, onError } = options ?? {};
      checkFunction(work, "the work", { store: this.#store.name });
      if (concurrency !== Infinity) checkInteger(concurrency, "concurrency", 1, Infinity, { store: this.#store.name });
      if (onError !== undefined) checkFunction(onError, "onError", { store: this.#store.name });
      checkSignal(options, this.#store.name);
      const limits = limitsOf(options);
      const reloads = hotReloads();
      const key = `${this[LOCATION]} channel ${this.name}`;
      if (reloads?.admit(key, COPY_NUMBER) === false) return idleConsumer();
      const settings = { store: this.#store.name, concurrency, signal, onError, limits };
      const inbox = this.#receive(limits);
      this.#consumed.add(inbox);
      const consumer = runEach(inbox, work, settings);
      return reloads?.addLoop(consumer, stopConsumer, key) ?? consumer;
    } catch (error) {
      return consumerOf(Promise.reject(error));
    }
  }

  /**
   * Returns the channel's options and counts, as `listChannels` does.
   *
   * @example `const { ready, running, oldestMs } = jobs.info();`
   */
  info(): ChannelInfo {
    return infoOf(this.#open());
  }

  /**
   * Returns messages without consuming them: those in the queue in order, and then the delayed ones.
   *
   * @throws (rejects) InvalidArgumentError; ChannelEndedError if the channel was destroyed.
   * @example `for (const { value, failure } of await jobs.peek({ limit: 10 })) console.log(value, failure?.error);`
   */
  async peek(options?: PeekOptions): Promise<MessageInfo<T>[]> {
    return await (require("./peek.ts") as typeof import("./peek.ts")).peek<T>(this.#store, this.#open(), options);
  }

  /**
   * Moves the ready messages of this dead-letter channel to the end of the channels in which they failed, where their
   * attempts start again. Each move is atomic. It does not wait for room, and never drops a message.
   *
   * @throws (rejects) InvalidArgumentError; ChannelEndedError if the channel was destroyed; the errors of `Channel.open`.
   * @example `const { requeued, left } = await Channel.open(store, "failed").requeue();`
   */
  async requeue(options?: RequeueOptions): Promise<Requeued> {
    return await (require("./requeue.ts") as typeof import("./requeue.ts")).requeue(this.#store, this.#open(), options);
  }

  /**
   * Removes the ready and delayed messages, and returns their number. Running jobs and the channel itself stay.
   *
   * @throws ChannelEndedError if the channel was destroyed.
   * @example `jobs.purge();`
   */
  purge(): number;
  purge(...extra: unknown[]): number {
    checkNoExtra("purge", extra, "it removes all ready and delayed messages, so call it without arguments");
    using _ = new FailureTable(this.#open()).open({ creates: false });
    return this.#calls.purge();
  }

  /**
   * Stops this object's receive loops and rejects its waiting sends. An `end` queued after those sends still takes
   * effect. The running jobs of `each` finish, as after `stop`. The channel stays in the store.
   *
   * @example `jobs.close();`
   */
  close(): void {
    if (this.#closed) return;
    for (const inbox of [...this.#inboxes]) {
      if (this.#consumed.has(inbox)) inbox.stop();
      else inbox.close();
    }
    this.#closed = true;
    this.#outbox.close(this.#closedError());
    this.#releaseIfUnused();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #releaseIfUnused(): void {
    if (this.#closed && this.#inboxes.size === 0) this.#calls[Symbol.dispose]();
  }

  #delayOf(options: DelayOptions | undefined): number {
    const ms = delayOf(options) ?? 0;
    if (ms === 0 || this.options.mode === "queue") return ms;
    throw this.#invalid("a fanout channel cannot delay messages", 'use the mode "queue", or send the message later');
  }

  #receive(limits: JobLimits | undefined): Inbox {
    this.#open();
    const inbox = new Inbox(this.#store, this.#calls, limits, ended => {
      this.#inboxes.delete(ended);
      this.#releaseIfUnused();
    });
    this.#inboxes.add(inbox);
    return inbox;
  }

  #iterate<R>(
    limits: JobLimits | undefined,
    convert: (message: Received, loop: Loop) => R,
  ): AsyncIterableIterator<R, undefined> & AsyncDisposable {
    const inbox = this.#receive(limits);
    // A pending `next` call holds `loop`, which keeps the iterator from being garbage collected.
    const loop: Loop = { inbox };
    const resultOf = (message: Received | undefined): IteratorResult<R, undefined> => {
      if (message !== undefined) return { done: false, value: convert(message, loop) };
      inbox.stop();
      return { done: true, value: undefined };
    };
    // Concurrent calls of `next` are chained, so that they get their messages in order.
    let last: Promise<unknown> | undefined;
    const slice = new TimeSlice(TIME_SLICE_MS, MESSAGES_PER_CLOCK_READ);
    const wait = async (first?: Promise<Received | undefined>): Promise<IteratorResult<R, undefined>> => {
      const before = last;
      const own = (async () => {
        await (before && countAsWait(before));
        return (await first) ?? inbox.next();
      })();
      const settled = own.catch(() => {});
      last = settled;
      try {
        return resultOf(await own);
      } finally {
        if (last === settled) last = undefined;
      }
    };
    const iterator: AsyncIterableIterator<R, undefined> & AsyncDisposable = {
      async next() {
        try {
          const yielded = slice.isOver() ? slice.yield() : undefined;
          const message = yielded ?? (last === undefined ? inbox.take() : undefined);
          return message === undefined || message instanceof Promise ? await wait(message) : resultOf(message);
        } catch (error) {
          // Close the receiver here, because `for await` doesn't call `return` when `next` throws.
          inbox.close();
          throw error;
        }
      },
      async return() {
        inbox.close();
        return { done: true, value: undefined };
      },
      async [Symbol.asyncDispose]() {
        inbox.close();
      },
      [Symbol.asyncIterator]() {
        return this;
      },
    };
    loop.iterator = iterator;
    abandoned.register(iterator, inbox);
    hotReloads()?.addLoop(iterator, stopperOf(inbox));
    return iterator;
  }

  /** @internal */
  [REDUCE](): never {
    return refuseHandle("Channel");
  }

  /** @internal */
  [REDUCE_FOR_STORE]({ destination }: { destination: Destination | null }): unknown[] {
    this.#open();
    return reduceHandle(destination, "Channel", this.#store, this.name);
  }

  static {
    handleOpeners.set("Channel", (store, name: string) => {
      // Creating it again would leave a receiver waiting for senders that have the old one.
      if (structuresOf(store).has(StructureKind.channel, name)) return Channel.open(store, name);
      throw new ChannelEndedError(`the channel ${JSON.stringify(name)} was destroyed`, { store: store.name });
    });
  }

  #open(): ChannelCalls {
    if (this.#closed) throw this.#closedError();
    return this.#calls;
  }

  #closedError(): StoreClosedError {
    const what = `the channel ${JSON.stringify(this.name)} was closed`;
    return new StoreClosedError(what, { store: this.#store.name }, "Open it again with Channel.open().");
  }

  #fullError(): ChannelFullError {
    const what = `the channel ${JSON.stringify(this.name)} has ${this.options.capacity} messages, which is its capacity`;
    const advice = this.options.overflow === "wait" ? "Use a longer timeout, or add receivers." : undefined;
    return new ChannelFullError(what, { store: this.#store.name }, advice);
  }

  #invalid(what: string, advice: string): InvalidArgumentError {
    return new InvalidArgumentError(what, { store: this.#store.name }, advice);
  }
}
