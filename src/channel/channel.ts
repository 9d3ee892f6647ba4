import { inspect } from "node:util";
import { checkInteger, checkOnlyOptions, refuseNew, shown } from "../base/arguments.ts";
import { backoffDelay } from "../base/backoff.ts";
import { startUserTimeout } from "../base/clock.ts";
import { InvalidArgumentError, StoreClosedError } from "../base/errors.ts";
import { OptionNames } from "../base/option-names.ts";
import { whenAborted } from "../base/race.ts";
import { TimeSlice } from "../base/time-slice.ts";
import { checkStore } from "../store/check-store.ts";
import { StructureKind } from "../store/shared/structures.ts";
import type { Store } from "../store/store.ts";
import { checkSignal, type WaitOptions } from "../store/wait/wait-options.ts";
import { ChannelCalls } from "./calls.ts";
import { ChannelFullError, ChannelOptionsError } from "./errors.ts";
import { Inbox, type Received } from "./inbox.ts";
import { Job, type Loop } from "./job.ts";
import { type ChannelOptions, channelBytes, checkSendOptions, optionsOf, wordsOf } from "./options.ts";
import { Outbox } from "./outbox.ts";
import { MESSAGES_PER_CLOCK_READ, REDELIVERY_BACKOFF_MS, TIME_SLICE_MS } from "./timeouts.ts";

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

/** Ends the receivers whose iterator the program has dropped, such as after `await jobs[Symbol.asyncIterator]().next()`. */
const abandoned = new FinalizationRegistry<Inbox>(inbox => inbox.close());

const EACH_OPTION_NAMES = new OptionNames<EachOptions>("each", { concurrency: 1, signal: 1, onError: 1 });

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
export class Channel<T = unknown> implements AsyncIterable<T>, Disposable {
  /** The name. */
  readonly name: string;
  /** The options with which the channel was made. */
  readonly options: Readonly<Required<ChannelOptions>>;
  readonly #store: Store;
  readonly #calls: ChannelCalls;
  readonly #outbox: Outbox;
  readonly #inboxes = new Set<Inbox>();
  #closed = false;

  private constructor(store: Store, name: string, calls: ChannelCalls) {
    if (!(calls instanceof ChannelCalls)) refuseNew('call Channel.open(store, "jobs")');
    this.name = name;
    this.options = optionsOf(calls.words);
    this.#store = store;
    this.#calls = calls;
    this.#outbox = new Outbox(store, calls, this.options.overflow === "error");
  }

  /**
   * Opens the channel of this name, or makes it. It stays in the store until `destroy`.
   *
   * @throws ChannelOptionsError if it exists with others; InvalidArgumentError, BadNameError, StoreFullError.
   * @example `using frames = Channel.open<Float32Array>(store, "frames", { mode: "fanout", overflow: "drop-oldest" });`
   */
  static open<T = unknown>(store: Store, name: string, options?: ChannelOptions): Channel<T> {
    const { structures } = checkStore(store).internals;
    const [capacity, mode, overflow] = wordsOf(options);
    const first = new Uint8Array(Uint32Array.of(capacity, mode, overflow, 1).buffer);
    const layout = { bytes: channelBytes(capacity), references: capacity, first, stays: true };
    const structure = structures.open(StructureKind.channel, name, layout)!;
    const calls = new ChannelCalls(structures, structure, name);
    const has = optionsOf(calls.words);
    for (const key of ["capacity", "mode", "overflow"] as const) {
      if (options?.[key] === undefined || options[key] === has[key]) continue;
      structures.segment.detachAndRelease(structure.buffer);
      const what = `the channel ${JSON.stringify(name)} has the ${key} ${has[key]}, not ${options[key]}`;
      throw new ChannelOptionsError(what, { store: store.name });
    }
    return new Channel<T>(store, name, calls);
  }

  /**
   * Ends a channel for every process, with the messages in it. Returns false if there is none.
   *
   * @throws BadNameError
   * @example `Channel.destroy(store, "jobs");`
   */
  static destroy(store: Store, name: string): boolean {
    const { structures } = checkStore(store).internals;
    return structures.destroy(StructureKind.channel, name, last => new ChannelCalls(structures, last, name).end());
  }

  /** The number of messages that are sent, but not taken or not done. */
  get length(): number {
    return this.#open().look().length;
  }

  /** The number of receivers: loops over the channel, in all processes. */
  get receivers(): number {
    return this.#open().look().receivers;
  }

  /** The number of messages that ended because the channel was full. */
  get dropped(): number {
    return this.#open().look().dropped;
  }

  /** True once the channel was closed here. */
  get closed(): boolean {
    return this.#closed;
  }

  /**
   * Sends a message. In a full channel, it waits for place, after all that have waited longer. Messages of one sender arrive in order. You may
   * change the value afterwards.
   *
   * @throws (rejects) ChannelEndedError; ChannelFullError at the timeout, or with `overflow: "error"`; EncodeError, StoreFullError, AbortedError.
   * @example `await jobs.send({ id: 1 }, { timeoutMs: 1000 });`
   */
  send(value: T, options?: WaitOptions): Promise<void> {
    try {
      this.#open();
      checkSendOptions(options);
      return this.#outbox.send(value, options, () => this.#full());
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Sends several messages in order, with few calls of the core. You may change the list and its values afterwards.
   *
   * @throws (rejects) as `send`: the messages before that one are sent.
   * @example `await jobs.sendMany([{ id: 1 }, { id: 2 }]);`
   */
  sendMany(values: readonly T[], options?: WaitOptions): Promise<void> {
    try {
      this.#open();
      checkSendOptions(options);
      if (!Array.isArray(values)) throw this.#invalid(`the messages are ${shown(values)}`, "give an array");
      return this.#outbox.sendMany(values, options, () => this.#full());
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Sends a message if there is place for it now. Returns false if not, or if earlier messages of this thread still wait.
   *
   * @throws ChannelEndedError, EncodeError, StoreFullError.
   * @example `if (!jobs.trySend({ id: 1 })) console.log("the receivers are busy");`
   */
  trySend(value: T): boolean {
    this.#open();
    return this.#outbox.trySend(value);
  }

  /**
   * Ends the channel for all senders, after the messages of this one that still wait for place. Receivers get the messages in it, and then their
   * loops end. You need not wait for the promise.
   *
   * @example `jobs.end();`
   */
  end(): Promise<void> {
    this.#open();
    return this.#outbox.end();
  }

  /** Receives messages. Each is taken when the loop gets it. The others stay in the channel when the loop ends. */
  [Symbol.asyncIterator](): AsyncIterableIterator<T, undefined> & AsyncDisposable {
    return this.#iterate(false, (message): T => {
      if (message.error !== undefined) throw message.error;
      return message.value as T;
    });
  }

  /**
   * Receives messages that are delivered again unless `done` is called: when this loop or its process ends, or with `retry`. So a message may
   * arrive more than once.
   *
   * @example `for await (const job of jobs.leased()) { await work(job.value); job.done(); }`
   */
  leased(): AsyncIterableIterator<Job<T>, undefined> & AsyncDisposable {
    return this.#iterate(true, (message, loop) => new Job<T>(loop, message));
  }

  /**
   * Calls `work` with each message until the channel ends. A message is done when `work` returns, or its promise is fulfilled. If it fails, the
   * message is delivered again after a pause.
   *
   * @throws (rejects) AbortedError; InvalidArgumentError.
   * @example `await jobs.each(async job => work(job), { concurrency: 4 });`
   */
  async each(work: (value: T, job: Job<T>) => unknown, options?: EachOptions): Promise<void> {
    checkOnlyOptions(options, "{ concurrency: 4 }", EACH_OPTION_NAMES);
    const { concurrency = 1, signal, onError = warn } = options ?? {};
    if (typeof work !== "function") throw this.#invalid(`the work is ${shown(work)}`, "give a function");
    if (concurrency !== Infinity) checkInteger(concurrency, "concurrency", 1, Infinity, { store: this.#store.name });
    if (typeof onError !== "function") throw this.#invalid(`onError is ${shown(onError)}`, "give a function");
    checkSignal(options, this.#store.name);
    const inbox = this.#receive(true);
    const slice = new TimeSlice(TIME_SLICE_MS, MESSAGES_PER_CLOCK_READ);
    const pauses = new Pauses();
    inbox.onStop = () => pauses.end();
    /** Messages whose work runs, and all that are neither done nor given back. */
    let running = 0;
    let open = 0;
    let failure: { error: unknown } | undefined;
    let wake: (() => void) | undefined;
    const change = () =>
      new Promise<void>(resolve => {
        wake = resolve;
      });
    /** Returns the pause before the message is delivered again; 0: it is done, or `each` ends. */
    const attempt = async (job: Job<T>): Promise<number> => {
      try {
        await work(job.value, job);
        job.done();
        return 0;
      } catch (error) {
        await onError(error, job);
        return backoffDelay(REDELIVERY_BACKOFF_MS, job.attempts - 1);
      }
    };
    const run = async (job: Job<T>) => {
      running++;
      open++;
      const pauseMs = await attempt(job).catch(error => {
        // Only `onError` can fail.
        failure = { error };
        inbox.stop();
        return 0;
      });
      running--;
      wake?.();
      // Other messages need not wait for this one.
      if (pauseMs > 0) await pauses.take(pauseMs);
      job.retry();
      open--;
      wake?.();
    };
    const forget = signal && whenAborted(signal, () => inbox.stop());
    try {
      for (;;) {
        if (slice.isOver()) await slice.yield();
        const message = await inbox.next();
        if (message !== undefined) void run(new Job<T>({ inbox }, message));
        else if (open === 0) break;
        // A message that fails at the end comes again.
        else await change();
        while (running >= concurrency) await change();
      }
      if (failure !== undefined) throw failure.error;
      checkSignal(options, this.#store.name);
    } finally {
      forget?.();
      inbox.close();
    }
  }

  /**
   * Ends the loops over the channel that this object began, and its sends that wait. An `end` behind these takes effect. The channel stays in the
   * store.
   *
   * @example `jobs.close();`
   */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    for (const inbox of [...this.#inboxes]) inbox.close();
    this.#outbox.close(this.#closedError());
    this.#calls.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #receive(leases: boolean): Inbox {
    this.#open();
    const fansOut = this.options.mode === "fanout";
    const inbox = new Inbox(this.#store, this.#calls, fansOut, leases, ended => this.#inboxes.delete(ended));
    this.#inboxes.add(inbox);
    return inbox;
  }

  #iterate<R>(
    leases: boolean,
    give: (message: Received, loop: Loop) => R,
  ): AsyncIterableIterator<R, undefined> & AsyncDisposable {
    const inbox = this.#receive(leases);
    // A call that waits keeps these variables, and so the iterator.
    const loop: Loop = { inbox };
    const resultOf = (message: Received | undefined): IteratorResult<R, undefined> => {
      if (message !== undefined) return { done: false, value: give(message, loop) };
      inbox.stop();
      return { done: true, value: undefined };
    };
    // Calls of `next` that do not wait for each other get their messages in order.
    let last: Promise<unknown> | undefined;
    const slice = new TimeSlice(TIME_SLICE_MS, MESSAGES_PER_CLOCK_READ);
    const wait = async (first?: Promise<Received | undefined>): Promise<IteratorResult<R, undefined>> => {
      const before = last;
      const own = (async () => {
        await before;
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
          const nothing = slice.isOver() ? slice.yield() : undefined;
          const message = nothing ?? (last === undefined ? inbox.take() : undefined);
          return message === undefined || message instanceof Promise ? await wait(message) : resultOf(message);
        } catch (error) {
          // A loop ends with an error, and does not call `return` then.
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
    return iterator;
  }

  #open(): ChannelCalls {
    if (this.#closed) throw this.#closedError();
    return this.#calls;
  }

  #closedError(): StoreClosedError {
    return new StoreClosedError(`the channel ${JSON.stringify(this.name)} was closed`, { store: this.#store.name });
  }

  #full(): ChannelFullError {
    const what = `the channel ${JSON.stringify(this.name)} has ${this.options.capacity} messages`;
    return new ChannelFullError(what, { store: this.#store.name });
  }

  #invalid(what: string, advice: string): InvalidArgumentError {
    return new InvalidArgumentError(what, { store: this.#store.name }, advice);
  }
}

/** Pauses that can all be ended early. */
class Pauses {
  readonly #ends = new Set<() => void>();
  #isOver = false;

  async take(ms: number): Promise<void> {
    if (this.#isOver) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = startUserTimeout(resolve, ms);
    this.#ends.add(resolve);
    await promise;
    this.#ends.delete(resolve);
    timer.cancel();
  }

  end(): void {
    this.#isOver = true;
    for (const end of this.#ends) end();
  }
}

function warn(error: unknown, job: Job): void {
  const text = error instanceof Error ? inspect(error) : shown(error);
  process.emitWarning(
    `attempt ${job.attempts} of a message failed, which is delivered again: ${text}`,
    "PlasmidWarning",
  );
}
