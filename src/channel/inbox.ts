import { LockTimeoutError } from "../base/errors.ts";
import { DecodeError } from "../codec/index.ts";
import { Code } from "../native/code.ts";
import { isGone } from "../native/failure.ts";
import { Message } from "../native/layout.ts";
import type { ObjectRef } from "../object/ref.ts";
import { MAX_TIMER_MS, now, startUserTimeout, type Timeout } from "../runtime/time/clock.ts";
import { gateOf, refsOf, valuesOf } from "../store/access.ts";
import { ReadMode } from "../store/read/read-mode.ts";
import type { Store } from "../store/store.ts";
import { Waker } from "../store/wait/wait-queue.ts";
import { BUNDLE_HEAD_BYTES } from "./bundle.ts";
import { type ChannelCalls, ENDED, Role } from "./calls.ts";
import { DeadLetters } from "./dead-letters.ts";
import type { Failure } from "./failures.ts";
import type { JobLimits } from "./options.ts";
import { JobTimer, largeOriginal, type Original, smallOriginal } from "./running.ts";
import { DEADLINE_GRACE_MS } from "./timeouts.ts";

/** A receiver adds one of these to a message's state word in shared memory, to mark the message as taken or running. */
const TAKEN = 1;
const RUNNING = 2;

const MAX_BATCH = 60;

/**
 * Consumed messages are normally freed together, at the next fetch. Once a batch has taken this long, each message is
 * freed as soon as it is consumed, if a sender is waiting for room.
 */
const SLOW_BATCH_MS = 0.2;

/** If the last wait was shorter than this, the receiver spins before its next sleep. A wake-up alone takes 0.05 ms. */
const SHORT_WAIT_MS = 0.2;

/** How long a receiver spins for the next message before it sleeps. */
const SPIN_MS = 0.03;

/**
 * Minimum interval between fetches from a steady stream, unless the last batch was full. Each fetch contends with the
 * sender for the lock.
 */
const MIN_FETCH_INTERVAL_MS = 0.015;

interface Range {
  readonly offset: number;
  readonly bytes: number;
}

export interface Received {
  value: unknown;
  /** The decoding error, if any. */
  error: unknown;
  readonly row: number;
  readonly attempts: number;
  readonly stateAt: number;
  readonly state: number;
  /** For a large message, the store object that holds it. That object is only read when the message is taken. */
  readonly ref: ObjectRef | undefined;
  readonly isSpilled: boolean;
  /** If several small messages share the object `ref`, this message's position in it. */
  readonly range: Range | undefined;
  /** The message as it was sent, for decoding it again on a retry. Only set for running messages of fanout channels. */
  original: Original | undefined;
  /** True while the message has a job that is neither settled nor timed out. */
  isRunning: boolean;
  /** Only set for a job that has a time limit, or whose signal is in use. */
  timer: JobTimer | undefined;
}

/** Returns a lasting error, so it can be delivered with the message. Rethrows others: a later read may succeed. */
function decodeError(error: unknown): unknown {
  if (error instanceof DecodeError || isGone(error)) return error;
  throw error;
}

/**
 * One receiver of a channel. Messages are fetched in batches, but stay in the channel until the application takes them.
 */
export class Inbox {
  readonly #store: Store;
  readonly #calls: ChannelCalls;
  readonly #runsJobs: boolean;
  readonly #isPlainLoop: boolean;
  readonly #maxAttempts: number;
  readonly #timeoutMs: number;
  readonly #deadLetters: DeadLetters;
  /** The mode at the last fetch. A queue can still adopt "fanout" while no message is running. */
  #fansOut: boolean;
  readonly #row: number;
  readonly #waker = new Waker();
  #batch: Received[] = [];
  #next = 0;
  #fetchedAt = 0;
  /** Whether to spin before sleeping, because the last wait was short. */
  #spins = false;
  /** Messages to retry in a fanout channel, where only this receiver gets them again. */
  readonly #retries: Received[] = [];
  /** The timers of such retries that have a delay. */
  readonly #retryTimers = new Set<Timeout>();
  /** Large messages kept for a possible retry. Each pins its store object until it is released. */
  readonly #pinned = new Set<Original>();
  /** Number of retries to deliver before the next fetch, so that a steady stream of new messages can't starve them. */
  #retriesDue = 0;
  /** True if, at the last fetch, the channel had ended and no other receiver held a message that could come back. */
  #isEnded = false;
  #isStopped = false;
  #isClosed = false;
  #closed: PromiseWithResolvers<void> | undefined;
  /** The number of running messages for which neither `done` nor `retry` has been called yet. */
  #running = 0;
  /** The running messages that have a `timer`, by `#keyOf`. */
  readonly #timed = new Map<unknown, Received>();
  /** The reason that was passed to `abandon`. */
  #abandonedWith: Error | undefined;
  /** At the last fetch, the milliseconds until a delay or deadline of the channel expires; 0 if there was none. */
  #nextTimerMs = 0;
  readonly #onClose: (inbox: Inbox) => void;

  /** With `limits`, a taken message stays in the channel until its job is settled. Otherwise it is removed at once. */
  constructor(store: Store, calls: ChannelCalls, limits: JobLimits | undefined, onClose: (inbox: Inbox) => void) {
    this.#store = store;
    this.#calls = calls;
    this.#fansOut = calls.fansOut;
    this.#runsJobs = limits !== undefined;
    this.#isPlainLoop = limits === undefined || limits.isPlainLoop === true;
    this.#maxAttempts = limits?.maxAttempts ?? Infinity;
    this.#timeoutMs = limits?.timeoutMs ?? Infinity;
    this.#onClose = onClose;
    this.#deadLetters = new DeadLetters(store, calls, limits);
    this.#row = calls.join(this.#maxAttempts === Infinity ? Role.RECEIVER : Role.ISOLATING_RECEIVER);
  }

  /** Returns the next message, or undefined if none is ready. Returns a promise if the message was spilled to disk. */
  take(): Received | Promise<Received | undefined> | undefined {
    const { codec } = this.#calls.structures;
    if (codec.busy) return codec.reentrant(() => this.take());
    if (!this.#isStopped) this.#calls.checkExists();
    for (;;) {
      // Once the store is closed, the fetched messages belong to other receivers. Fetching again throws the error.
      const isEmpty = this.#next === this.#batch.length || this.#store.closed;
      if (isEmpty && this.#retriesDue > 0 && !this.#store.closed) return this.#takeRetry();
      if (isEmpty && !this.#fetch(false)) return this.#takeRetry();
      const message = this.#batch[this.#next++]!;
      if (message.attempts > this.#maxAttempts) {
        this.#deadLetters.rejectExhausted(this.#row, message.row, this.#maxAttempts);
        continue;
      }
      if (message.isSpilled) return this.#restore(message);
      if (message.ref !== undefined && !this.#read(message)) continue;
      if (this.#markTaken(message)) return message;
    }
  }

  /** Like `take`, but waits for a message. Returns undefined if the channel has ended or the inbox was stopped. */
  async next(): Promise<Received | undefined> {
    for (;;) {
      const message = await this.take();
      if (message !== undefined || this.isFinished) return message;
      await this.wait();
    }
  }

  /** Waits until `take` may find a message, or the inbox is finished. */
  async wait(): Promise<void> {
    if (this.#spinForMessage()) return;
    const { structures } = this.#calls;
    const start = now();
    let timer: Timeout | undefined;
    const poll = () => {
      timer?.cancel();
      if (this.#isStopped || this.#retries.length > 0 || this.#fetch(true) || this.isFinished) return true;
      if (this.#nextTimerMs > 0) timer = startUserTimeout(() => this.#wake(), this.#nextTimerMs);
      return false;
    };
    try {
      await structures.until(poll, undefined, undefined, this.#waker);
    } finally {
      timer?.cancel();
    }
    this.#spins = now() - start < SHORT_WAIT_MS;
  }

  /** If `error` says that the store's lock is stuck, waits until it is free or the inbox is stopped. Else throws it. */
  async outlast(error: unknown): Promise<void> {
    const lock = gateOf(this.#store);
    if (!lock.catches(error)) throw error;
    const { structures } = this.#calls;
    const isOver = () => {
      structures.waits.watchAnything();
      return this.#isStopped || lock.error === undefined;
    };
    await structures.until(isOver, undefined, undefined, this.#waker);
  }

  #wake(): void {
    this.#calls.structures.waits.wake(this.#waker);
  }

  /** True if the inbox was stopped, or the channel has ended and no retried message is still to come. */
  get isFinished(): boolean {
    return this.#isStopped || (this.#isEnded && this.#retryTimers.size === 0 && this.#retries.length === 0);
  }

  // Spins briefly, and returns whether a message arrived. This spares the sender an expensive wake-up.
  #spinForMessage(): boolean {
    if (!this.#spins || this.#fansOut || this.#isEnded || this.#isStopped) return false;
    for (const end = now() + SPIN_MS; now() < end;) if (this.#calls.hasReadyMessage) return true;
    this.#spins = false;
    return false;
  }

  /** Acknowledges a running message. Like `retry` and `extend`, returns false if this receiver no longer holds it. */
  acknowledge(message: Received): boolean {
    if (!this.#maySettle(message)) return false;
    this.#endJob(message);
    if (this.#fansOut) this.#release(message.original);
    const wasHeld = this.#fansOut || this.#calls.acknowledge(this.#row, message.row);
    this.#closeIfDrained();
    return wasHeld;
  }

  /** Requeues a running message, unless this was its last attempt. */
  retry(message: Received, delayMs: number, error: unknown): boolean {
    return this.#maySettle(message) && this.#fail(message, delayMs, error);
  }

  /** Restarts the time limit of a running message. */
  extend(message: Received): boolean {
    if (!this.#holds(message) || !this.#setDeadline(message.row)) return false;
    message.timer?.restart();
    return true;
  }

  /** Returns the signal that aborts if a running message times out or is abandoned. */
  signalOf(message: Received): AbortSignal {
    if (message.timer !== undefined) return message.timer.signal;
    if (!message.isRunning) return new AbortController().signal;
    return this.#abandonedWith === undefined
      ? this.#startTimer(message).signal
      : AbortSignal.abort(this.#abandonedWith);
  }

  /** Returns why a running message is a dead letter. */
  failureOf(message: Received): Failure | undefined {
    if (this.#fansOut || !this.#holds(message)) return undefined;
    const { failureAt } = require("./queued.ts") as typeof import("./queued.ts");
    return failureAt(this.#store, this.#calls, message.row);
  }

  #maySettle(message: Received): boolean {
    if (this.#isClosed) message.timer?.cancel();
    return this.#holds(message);
  }

  #holds(message: Received): boolean {
    if (this.#isClosed) return false;
    if (message.isRunning && message.timer?.isOverdue) this.#timeOut(message);
    return message.isRunning;
  }

  #fail(message: Received, delayMs: number, error: unknown): boolean {
    this.#endJob(message);
    const isLast = message.attempts >= this.#maxAttempts;
    let wasHeld = true;
    if (!this.#fansOut) {
      const { row } = message;
      this.#isEnded = false;
      wasHeld = isLast
        ? this.#deadLetters.reject(this.#row, row, message.attempts, error)
        : this.#calls.retry(this.#row, row, delayMs);
    } else if (isLast || this.#isStopped) {
      this.#release(message.original);
    } else {
      this.#retryLocally({ ...message, attempts: message.attempts + 1, timer: undefined }, delayMs);
    }
    this.#closeIfDrained();
    return wasHeld;
  }

  #retryLocally(message: Received, delayMs: number): void {
    if (delayMs === 0) {
      this.#retries.push(message);
      this.#wake();
      return;
    }
    const ms = Math.min(delayMs, MAX_TIMER_MS);
    const timer = startUserTimeout(() => {
      this.#retryTimers.delete(timer);
      this.#retryLocally(message, delayMs - ms);
    }, ms);
    // A receiver that waits for the message keeps the process alive.
    timer.unref();
    this.#retryTimers.add(timer);
  }

  #startJob(message: Received): Received {
    this.#running++;
    message.isRunning = true;
    if (this.#timeoutMs !== Infinity) this.#startTimer(message);
    return message;
  }

  #startTimer(message: Received): JobTimer {
    message.timer = new JobTimer(this.#timeoutMs, () => this.#timeOut(message));
    this.#timed.set(this.#keyOf(message), message);
    return message.timer;
  }

  #endJob(message: Received): void {
    this.#running--;
    message.isRunning = false;
    if (message.timer === undefined) return;
    message.timer.cancel();
    this.#timed.delete(this.#keyOf(message));
  }

  // In a fanout channel, a running message no longer occupies its row, so the row cannot identify it.
  #keyOf(message: Received): unknown {
    return this.#fansOut ? message : message.row;
  }

  // Records the time limit in the channel, so that other threads can take the message back if this one is stuck.
  #setDeadline(row: number): boolean {
    if (this.#timeoutMs === Infinity || this.#fansOut) return true;
    return this.#calls.setDeadline(this.#row, row, this.#timeoutMs + DEADLINE_GRACE_MS);
  }

  // `isHeld` is false if the channel has already taken the message back.
  #timeOut(message: Received, isHeld = !this.#isClosed): void {
    if (isHeld) this.#fail(message, 0, `the attempt exceeded its leaseTimeout of ${this.#timeoutMs} ms`);
    else this.#endJob(message);
    message.timer!.expire(this.#calls.name, this.#store.name);
  }

  /** Stops receiving. The inbox closes once all of its running messages are settled. */
  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#dropBatch();
    this.#closeIfDrained();
    if (!this.#isClosed) this.#wake();
  }

  /** Closes the inbox, returning all unsettled messages to the other receivers. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#dropBatch();
    this.#isStopped = true;
    this.#closed?.resolve();
    // The time limits keep running, because nothing else would abort work that hangs.
    for (const { timer } of this.#timed.values()) timer!.unref();
    if (!this.#store.closed) {
      this.#deadLetters.close();
      for (const original of this.#pinned) this.#release(original);
      this.#calls.leave(this.#row, false);
      this.#wake();
    }
    this.#onClose(this);
  }

  /** Returns undefined if the inbox is closed already. */
  whenClosed(): Promise<void> | undefined {
    if (this.#isClosed) return undefined;
    this.#closed ??= Promise.withResolvers();
    return this.#closed.promise;
  }

  /** Like `close`, and aborts the signals of the unsettled messages. */
  abandon(reason: Error): void {
    this.#abandonedWith = reason;
    this.close();
    for (const { timer } of this.#timed.values()) timer!.abort(reason);
  }

  #dropBatch(): void {
    this.#batch = [];
    this.#next = 0;
    this.#retries.length = 0;
    this.#retriesDue = 0;
    for (const timer of this.#retryTimers) timer.cancel();
    this.#retryTimers.clear();
  }

  #closeIfDrained(): void {
    if (this.#isStopped && this.#running === 0) this.close();
  }

  #takeRetry(): Received | undefined {
    const message = this.#retries.shift();
    if (this.#retriesDue > 0) this.#retriesDue--;
    if (message === undefined) return undefined;
    try {
      if (message.original !== undefined)
        Object.assign(message, { value: message.original.decode(), error: undefined });
    } catch (error) {
      if (error instanceof LockTimeoutError) {
        this.#retries.unshift(message);
        throw error;
      }
      Object.assign(message, { value: undefined, error });
    }
    return this.#startJob(message);
  }

  #release(original: Original | undefined): void {
    if (original !== undefined && this.#pinned.delete(original) && !this.#store.closed) original.release!();
  }

  // Marks a fetched message as taken or running. Returns false if another receiver got it first.
  #markTaken(message: Received): boolean {
    const { row, stateAt, state, ref } = message;
    const { words } = this.#calls;
    const isLast = this.#next === this.#batch.length;
    if (stateAt !== 0) {
      if (message.error !== undefined && this.#isPlainLoop) return this.#moveAside(message);
      const own = state + (this.#runsJobs ? RUNNING : TAKEN);
      // Set the time limit first, so that the message is never running without one.
      if (!this.#setDeadline(row) || Atomics.compareExchange(words, stateAt >> 2, state, own) !== state) return false;
      // Free the message now if it is large or a sender is waiting for room. Otherwise the next fetch frees it.
      const isUrgent = ref !== undefined || (this.#calls.hasWaitingSender && this.#isLate(isLast));
      if (!this.#runsJobs && isUrgent) this.#calls.acknowledge(this.#row, row);
    }
    if (this.#runsJobs) this.#startJob(message);
    return true;
  }

  // The message is never marked as running, so if it has to stay, it has not used up an attempt.
  #moveAside({ row, error }: Received): boolean {
    const { moveUndecodable } = require("./undecodable.ts") as typeof import("./undecodable.ts");
    return moveUndecodable(this.#store, this.#calls, this.#row, row, error);
  }

  #isLate(isLast: boolean): boolean {
    return isLast || now() - this.#fetchedAt > SLOW_BATCH_MS;
  }

  // Reads a large message in place. Returns false if the channel dropped it or another receiver took it.
  #read(message: Received): boolean {
    try {
      message.value = this.#valueIn(
        valuesOf(this.#store).resolver.resolve(message.ref!, ReadMode.BLOCKING).value,
        message,
      );
    } catch (error) {
      if (this.#hasLeft(message, error)) return false;
      message.error = decodeError(error);
    }
    return this.#settleLarge(message);
  }

  async #restore(message: Received): Promise<Received | undefined> {
    try {
      message.value = this.#valueIn(await this.#store.get(message.ref!), message);
    } catch (error) {
      if (this.#hasLeft(message, error)) return this.take();
      message.error = decodeError(error);
    }
    // If the inbox stopped during the read, its row may belong to another receiver by now.
    if (this.#isStopped) return undefined;
    return this.#settleLarge(message) && this.#markTaken(message) ? message : this.take();
  }

  // A message that has only lost a part of a collection is still in the channel, and would be fetched again forever.
  #hasLeft({ ref }: Received, error: unknown): boolean {
    return isGone(error) && !this.#store.contains(ref!);
  }

  #valueIn(object: unknown, message: Received): unknown {
    const { range } = message;
    if (range === undefined) return object;
    const start = range.offset - BUNDLE_HEAD_BYTES;
    this.#calls.segment.data.set((object as Uint8Array).subarray(start, start + range.bytes));
    return this.#decodeSmall(message, 0, range.bytes, range.bytes, 0);
  }

  // Decodes a message from the exchange area.
  #decodeSmall(message: Received, start: number, bytes: number, inband: number, buffers: number): unknown {
    const { segment, structures } = this.#calls;
    if (this.#fansOut && this.#runsJobs)
      message.original = smallOriginal(this.#store, segment.data.subarray(start, start + bytes), inband, buffers);
    return structures.codec.decoder.copied(start, inband, buffers);
  }

  // In a fanout channel, acknowledges a large message once it is read: its decoded arrays now keep its bytes alive.
  #settleLarge(message: Received): boolean {
    if (!this.#fansOut) return true;
    if (this.#runsJobs && message.original === undefined && message.error === undefined) {
      message.original = largeOriginal(this.#store, message.ref!, message.value);
      if (message.original.release !== undefined) this.#pinned.add(message.original);
    }
    if (this.#calls.acknowledge(this.#row, message.row)) return true;
    this.#release(message.original);
    return false;
  }

  #fetch(waits: boolean): boolean {
    if (this.#isStopped) return false;
    // Throttle fetches only for a stream. A single message may be a request whose sender is waiting for the reply.
    const isStream = this.#batch.length > 1 && this.#batch.length < MAX_BATCH;
    while (isStream && now() < this.#fetchedAt + MIN_FETCH_INTERVAL_MS);
    this.#next = 0;
    this.#batch = [];
    const count = this.#calls.receive(this.#row, MAX_BATCH, waits);
    this.#fansOut = this.#calls.fansOut;
    this.#isEnded = count === ENDED;
    this.#nextTimerMs = count === 0 ? this.#calls.nextTimerMs : 0;
    if (!this.#isEnded) this.#batch = this.#decode(count);
    this.#fetchedAt = now();
    this.#retriesDue = this.#retries.length;
    if (this.#timed.size > 0) this.#revokeReusedRows();
    return this.#batch.length > 0;
  }

  // If a fetched row still has a job, the channel took that job's message back. The job must not settle the new one.
  #revokeReusedRows(): void {
    const revoked = this.#batch.flatMap(({ row }) => this.#timed.get(row) ?? []);
    for (const message of revoked) if (message.isRunning) this.#timeOut(message, false);
  }

  // Decodes the whole batch at once, because the next call to the core overwrites the exchange area.
  #decode(count: number): Received[] {
    const { dataWords } = this.#calls.segment;
    const batch: Received[] = [];
    for (let i = 0, at = 0; i < count; i++) {
      const w = at >> 2;
      const bytes = dataWords[w]! | 0;
      const inband = dataWords[w + Message.inband / 4]!;
      const buffers = dataWords[w + Message.buffers / 4]!;
      const message: Received = {
        value: undefined,
        error: undefined,
        row: dataWords[w + Message.row / 4]!,
        attempts: dataWords[w + Message.attempts / 4]!,
        stateAt: dataWords[w + Message.stateAt / 4]!,
        state: dataWords[w + Message.state / 4]!,
        ref: bytes < 0 ? refsOf(this.#store).borrowAt(dataWords, w + Message.ref / 4) : undefined,
        isSpilled: bytes === Code.SPILLED,
        range: bytes < 0 && inband > 0 ? { offset: buffers, bytes: inband } : undefined,
        original: undefined,
        isRunning: false,
        timer: undefined,
      };
      if (bytes >= 0) {
        try {
          message.value = this.#decodeSmall(message, at + Message.size, bytes, inband, buffers);
        } catch (error) {
          message.error = error;
        }
      }
      batch.push(message);
      // A plain loop ends at this message.
      if (message.error !== undefined && this.#isPlainLoop) break;
      at += Message.size + ((Math.max(0, bytes) + 7) & ~7);
    }
    return batch;
  }
}
