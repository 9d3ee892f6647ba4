import { now } from "../base/clock.ts";
import { FreedError, ObjectLostError } from "../base/errors.ts";
import { DecodeError } from "../codec/index.ts";
import { Code } from "../native/code.ts";
import { Message } from "../native/layout.ts";
import type { ObjectRef } from "../object/ref.ts";
import type { Store } from "../store/store.ts";
import { type ChannelCalls, ENDED } from "./calls.ts";
import { largeOriginal, type Original, smallOriginal } from "./originals.ts";

/** A receiver adds one of these to a message's state word in shared memory, to mark the message as taken or leased. */
const TAKEN = 1;
const LEASED = 2;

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

/** Small messages may be packed into one stored byte array. Their offsets count its encoded header, of this size. */
const BUNDLE_HEAD_BYTES = 3;

interface Part {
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
  readonly part: Part | undefined;
  /** The message as it was sent, for decoding it again on a retry. Only set for leased messages of fanout channels. */
  original: Original | undefined;
}

/** Returns a DecodeError, so it can be delivered with the message. Rethrows other errors: a later read may succeed. */
function decodeError(error: unknown): unknown {
  if (error instanceof DecodeError) return error;
  throw error;
}

/**
 * One receiver of a channel. Messages are fetched in batches, but stay in the channel until the application takes them.
 */
export class Inbox {
  readonly #store: Store;
  readonly #calls: ChannelCalls;
  readonly #leases: boolean;
  readonly #fansOut: boolean;
  readonly #row: number;
  #batch: Received[] = [];
  #next = 0;
  #fetchedAt = 0;
  /** Whether to spin before sleeping, because the last wait was short. */
  #spins = false;
  /** Messages to retry in a fanout channel, where only this receiver gets them again. */
  readonly #retries: Received[] = [];
  /** Large messages kept for a possible retry. Each pins its store object until it is released. */
  readonly #pinned = new Set<Original>();
  /** Number of retries to deliver before the next fetch, so that a steady stream of new messages can't starve them. */
  #retriesDue = 0;
  /** True if, at the last fetch, the channel had ended and no other receiver held a message that could come back. */
  #isEnded = false;
  #isStopped = false;
  #isClosed = false;
  /** The number of leased messages for which neither `done` nor `retry` has been called yet. */
  #open = 0;
  readonly #onClose: (inbox: Inbox) => void;
  /** Called once, when the inbox stops receiving. */
  onStop: (() => void) | undefined;

  constructor(store: Store, calls: ChannelCalls, fansOut: boolean, leases: boolean, onClose: (inbox: Inbox) => void) {
    this.#store = store;
    this.#calls = calls;
    this.#fansOut = fansOut;
    this.#leases = leases;
    this.#onClose = onClose;
    this.#row = calls.join(false);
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
      if (message.isSpilled) return this.#restore(message);
      if (message.ref !== undefined && !this.#read(message, () => this.#store.peek(message.ref!))) continue;
      if (this.#claim(message)) return message;
    }
  }

  /** Like `take`, but waits for a message. Returns undefined if the channel has ended or the inbox was stopped. */
  async next(): Promise<Received | undefined> {
    for (;;) {
      const message = (await this.take()) ?? (this.#spinForMessage() ? await this.take() : undefined);
      if (message !== undefined || this.#isEnded || this.#isStopped) return message;
      const start = now();
      const poll = () => this.#isStopped || this.#retries.length > 0 || this.#fetch(true) || this.#isEnded;
      await this.#calls.structures.until(poll, undefined, () => undefined);
      this.#spins = now() - start < SHORT_WAIT_MS;
    }
  }

  // Spins briefly, and returns whether a message arrived. This spares the sender an expensive wake-up.
  #spinForMessage(): boolean {
    if (!this.#spins || this.#fansOut || this.#isEnded || this.#isStopped) return false;
    for (const end = now() + SPIN_MS; now() < end; ) if (this.#calls.hasReadyMessage) return true;
    this.#spins = false;
    return false;
  }

  /** Acknowledges a leased message, or with `again` requeues it. Returns false if this receiver no longer holds it. */
  settle(message: Received, again: boolean): boolean {
    if (this.#isClosed) return false;
    this.#open--;
    let wasHeld = true;
    if (!this.#fansOut) {
      wasHeld = this.#calls.settle(this.#row, message.row, again);
    } else if (again && !this.#isStopped) {
      this.#retries.push({ ...message, attempts: message.attempts + 1 });
      this.#calls.structures.poll();
    } else {
      this.#release(message.original);
    }
    this.#closeIfDrained();
    return wasHeld;
  }

  /** Stops receiving. The inbox closes once all of its leased messages are settled. */
  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#dropBatch();
    this.onStop?.();
    this.#closeIfDrained();
    if (!this.#isClosed) this.#calls.structures.poll();
  }

  /** Closes the inbox, returning all unsettled messages to the other receivers. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#dropBatch();
    if (!this.#isStopped) this.onStop?.();
    this.#isStopped = true;
    this.#onClose(this);
    if (this.#store.closed) return;
    for (const original of this.#pinned) this.#release(original);
    this.#calls.leave(this.#row, false);
    this.#calls.structures.poll();
  }

  #dropBatch(): void {
    this.#batch = [];
    this.#next = 0;
    this.#retries.length = 0;
    this.#retriesDue = 0;
  }

  #closeIfDrained(): void {
    if (this.#isStopped && this.#open === 0) this.close();
  }

  #takeRetry(): Received | undefined {
    const message = this.#retries.shift();
    if (this.#retriesDue > 0) this.#retriesDue--;
    if (message === undefined) return undefined;
    this.#open++;
    try {
      if (message.original !== undefined) return { ...message, value: message.original.decode(), error: undefined };
    } catch (error) {
      return { ...message, value: undefined, error };
    }
    return message;
  }

  #release(original: Original | undefined): void {
    if (original !== undefined && this.#pinned.delete(original) && !this.#store.closed) original.release!();
  }

  // Claims a fetched message for the application. Returns false if another receiver got it first.
  #claim({ row, stateAt, state, ref }: Received): boolean {
    const { words } = this.#calls;
    const isLast = this.#next === this.#batch.length;
    if (stateAt !== 0) {
      const own = state + (this.#leases ? LEASED : TAKEN);
      if (Atomics.compareExchange(words, stateAt >> 2, state, own) !== state) return false;
      // Free the message now if it is large or a sender is waiting for room. Otherwise the next fetch frees it.
      const isUrgent = ref !== undefined || (this.#calls.hasWaitingSender && this.#isLate(isLast));
      if (!this.#leases && isUrgent) this.#calls.settle(this.#row, row, false);
    }
    if (this.#leases) this.#open++;
    return true;
  }

  #isLate(isLast: boolean): boolean {
    return isLast || now() - this.#fetchedAt > SLOW_BATCH_MS;
  }

  // Reads a large message in place. Returns false if the channel dropped it or another receiver took it.
  #read(message: Received, read: () => unknown): boolean {
    try {
      message.value = this.#valueIn(read(), message);
    } catch (error) {
      if (error instanceof ObjectLostError || error instanceof FreedError) return false;
      message.error = decodeError(error);
    }
    return this.#settleLarge(message);
  }

  async #restore(message: Received): Promise<Received | undefined> {
    try {
      message.value = this.#valueIn(await this.#store.get(message.ref!), message);
    } catch (error) {
      if (error instanceof ObjectLostError || error instanceof FreedError) return this.take();
      message.error = decodeError(error);
    }
    // If the inbox closed during the read, its row may belong to another receiver by now.
    if (this.#isClosed) return undefined;
    return this.#settleLarge(message) && this.#claim(message) ? message : this.take();
  }

  #valueIn(object: unknown, message: Received): unknown {
    const { part } = message;
    if (part === undefined) return object;
    const start = part.offset - BUNDLE_HEAD_BYTES;
    this.#calls.segment.data.set((object as Uint8Array).subarray(start, start + part.bytes));
    return this.#decodeSmall(message, 0, part.bytes, part.bytes, 0);
  }

  // Decodes a message from the exchange area.
  #decodeSmall(message: Received, start: number, bytes: number, inband: number, buffers: number): unknown {
    const { segment, structures } = this.#calls;
    if (this.#fansOut && this.#leases)
      message.original = smallOriginal(this.#store, segment.data.subarray(start, start + bytes), inband, buffers);
    return structures.codec.copied(start, inband, buffers);
  }

  // In a fanout channel, acknowledges a large message once it is read: its decoded arrays now keep its bytes alive.
  #settleLarge(message: Received): boolean {
    if (!this.#fansOut) return true;
    if (this.#leases && message.original === undefined && message.error === undefined) {
      message.original = largeOriginal(this.#store, message.ref!, message.value);
      if (message.original.release !== undefined) this.#pinned.add(message.original);
    }
    if (this.#calls.settle(this.#row, message.row, false)) return true;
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
    this.#isEnded = count === ENDED;
    if (!this.#isEnded) this.#batch = this.#decode(count);
    this.#fetchedAt = now();
    this.#retriesDue = this.#retries.length;
    return this.#batch.length > 0;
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
        ref: bytes < 0 ? this.#refAt(w + Message.ref / 4) : undefined,
        isSpilled: bytes === Code.SPILLED,
        part: bytes < 0 && inband > 0 ? { offset: buffers, bytes: inband } : undefined,
        original: undefined,
      };
      if (bytes >= 0) {
        try {
          message.value = this.#decodeSmall(message, at + Message.size, bytes, inband, buffers);
        } catch (error) {
          message.error = error;
        }
      }
      batch.push(message);
      at += Message.size + ((Math.max(0, bytes) + 7) & ~7);
    }
    return batch;
  }

  #refAt(w: number): ObjectRef {
    const { buffer, byteOffset } = this.#calls.segment.dataWords;
    const words = new Int32Array(buffer, byteOffset + w * 4, 5);
    return this.#store.internals.refs.borrow([words[0]!, words[1]!, words[2]!, words[3]!, words[4]!]);
  }
}
