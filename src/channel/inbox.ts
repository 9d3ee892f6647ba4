import { now } from "../base/clock.ts";
import { FreedError, ObjectLostError } from "../base/errors.ts";
import { DecodeError } from "../codec/index.ts";
import { Code } from "../native/code.ts";
import { Message } from "../native/layout.ts";
import type { ObjectRef } from "../object/ref.ts";
import type { Store } from "../store/store.ts";
import { type ChannelCalls, ENDED } from "./calls.ts";
import { largeOriginal, type Original, smallOriginal } from "./originals.ts";

/** `PLASMID_MESSAGE_TAKEN` and `PLASMID_MESSAGE_LEASED`, less the state before. */
const TAKEN = 1;
const LEASED = 2;

const MOST_FETCHED = 60;

/** A program that takes longer for a batch does not let senders wait for its end. */
const FAST_MS = 0.2;

/** A wait for a message is short if it takes less than this. A wake-up alone takes some 0.05 ms. */
const SHORT_WAIT_MS = 0.2;

/** So long a receiver looks for the next message before it sleeps. */
const SPIN_MS = 0.03;

/** The least time between two batches of a stream, unless the first one was full. Each call takes the lock from the sender. */
const GATHER_MS = 0.015;

/** The object of several messages is an array of bytes. Their offsets count its head, too. */
const BUNDLE_HEAD_BYTES = 3;

interface Part {
  readonly offset: number;
  readonly bytes: number;
}

/** A message that was received. */
export interface Received {
  value: unknown;
  /** Why the value could not be decoded; undefined: it was. */
  error: unknown;
  readonly row: number;
  readonly attempts: number;
  readonly stateAt: number;
  readonly state: number;
  /** The object of a large message, which is still to be read. */
  readonly ref: ObjectRef | undefined;
  readonly isSpilled: boolean;
  /** The place of a small message in that object, if it shares it with others. */
  readonly part: Part | undefined;
  /** Only for a leased message of a fanout channel. */
  original: Original | undefined;
}

/** Returns the error of a message that this program cannot decode. Throws others: the message may be read later. */
function decodeError(error: unknown): unknown {
  if (error instanceof DecodeError) return error;
  throw error;
}

/** One receiver of a channel. Messages come in batches, and stay in the channel until the program takes them. */
export class Inbox {
  readonly #store: Store;
  readonly #calls: ChannelCalls;
  readonly #leases: boolean;
  readonly #fansOut: boolean;
  readonly #row: number;
  #batch: Received[] = [];
  #next = 0;
  #fetchedAt = 0;
  /** The last wait was short. */
  #spins = false;
  /** Messages that the program gave back, in a channel that fans out: nobody else gets them. */
  readonly #again: Received[] = [];
  /** The originals that keep an object in the store. */
  readonly #pinned = new Set<Original>();
  /** So many of them come before the next batch. In a channel that is never empty, they would otherwise wait for ever. */
  #due = 0;
  /** The channel had ended at the last call, and nobody else had messages that may come back. */
  #isEnded = false;
  #isStopped = false;
  #isClosed = false;
  /** The number of leased messages that are neither done nor given back. */
  #open = 0;
  readonly #onClose: (inbox: Inbox) => void;
  /** Called once, when it receives no more messages. */
  onStop: (() => void) | undefined;

  constructor(store: Store, calls: ChannelCalls, fansOut: boolean, leases: boolean, onClose: (inbox: Inbox) => void) {
    this.#store = store;
    this.#calls = calls;
    this.#fansOut = fansOut;
    this.#leases = leases;
    this.#onClose = onClose;
    this.#row = calls.join(false);
  }

  /** The next message if it is there; undefined: there is none; a promise: it is on disk. */
  take(): Received | Promise<Received | undefined> | undefined {
    const { codec } = this.#calls.structures;
    if (codec.busy) return codec.reentrant(() => this.take());
    if (!this.#isStopped) this.#calls.checkExists();
    for (;;) {
      // Messages of a closed store are for other receivers. The call throws then.
      const isEmpty = this.#next === this.#batch.length || this.#store.closed;
      if (isEmpty && this.#due > 0 && !this.#store.closed) return this.#takeAgain();
      if (isEmpty && !this.#fetch(false)) return this.#takeAgain();
      const message = this.#batch[this.#next++]!;
      if (message.isSpilled) return this.#restore(message);
      if (message.ref !== undefined && !this.#read(message, () => this.#store.peek(message.ref!))) continue;
      if (this.#claim(message)) return message;
    }
  }

  /** As `take`, but waits for a message. Undefined: there will be none. */
  async next(): Promise<Received | undefined> {
    for (;;) {
      const message = (await this.take()) ?? (this.#comesSoon() ? await this.take() : undefined);
      if (message !== undefined || this.#isEnded || this.#isStopped) return message;
      const start = now();
      const look = () => this.#isStopped || this.#again.length > 0 || this.#fetch(true) || this.#isEnded;
      await this.#calls.structures.until(look, undefined, () => undefined);
      this.#spins = now() - start < SHORT_WAIT_MS;
    }
  }

  // A wake-up costs the sender more than the message. So after a short wait, this thread looks for a moment before it sleeps.
  #comesSoon(): boolean {
    if (!this.#spins || this.#fansOut || this.#isEnded || this.#isStopped) return false;
    for (const end = now() + SPIN_MS; now() < end; ) if (this.#calls.hasReadyMessage) return true;
    this.#spins = false;
    return false;
  }

  /** Ends a leased message. With `again` it is delivered again. Returns false if this receiver does not have it any more. */
  settle(message: Received, again: boolean): boolean {
    if (this.#isClosed) return false;
    this.#open--;
    let had = true;
    if (!this.#fansOut) {
      had = this.#calls.settle(this.#row, message.row, again);
    } else if (again && !this.#isStopped) {
      this.#again.push({ ...message, attempts: message.attempts + 1 });
      this.#calls.structures.look();
    } else {
      this.#release(message.original);
    }
    this.#closeAtEnd();
    return had;
  }

  /** Receives no more messages. It closes when the program has settled those that it leased. */
  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#forget();
    this.onStop?.();
    this.#closeAtEnd();
    if (!this.#isClosed) this.#calls.structures.look();
  }

  /** Leaves all messages that are not done to the other receivers. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#forget();
    if (!this.#isStopped) this.onStop?.();
    this.#isStopped = true;
    this.#onClose(this);
    if (this.#store.closed) return;
    for (const original of this.#pinned) this.#release(original);
    this.#calls.leave(this.#row, false);
    this.#calls.structures.look();
  }

  #forget(): void {
    this.#batch = [];
    this.#next = 0;
    this.#again.length = 0;
    this.#due = 0;
  }

  #closeAtEnd(): void {
    if (this.#isStopped && this.#open === 0) this.close();
  }

  #takeAgain(): Received | undefined {
    const message = this.#again.shift();
    if (this.#due > 0) this.#due--;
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

  // Makes a message the program's. Returns false if another receiver has it.
  #claim({ row, stateAt, state, ref }: Received): boolean {
    const { words } = this.#calls;
    const isLast = this.#next === this.#batch.length;
    if (stateAt !== 0) {
      const own = state + (this.#leases ? LEASED : TAKEN);
      if (Atomics.compareExchange(words, stateAt >> 2, state, own) !== state) return false;
      // Its place and its space are free with the next call, but that may be late.
      const isUrgent = ref !== undefined || (this.#calls.hasWaitingSender && this.#isLate(isLast));
      if (!this.#leases && isUrgent) this.#calls.settle(this.#row, row, false);
    }
    if (this.#leases) this.#open++;
    return true;
  }

  #isLate(isLast: boolean): boolean {
    return isLast || now() - this.#fetchedAt > FAST_MS;
  }

  // Reads a large message in place. Returns false if it is gone: the channel dropped it, or another receiver took it.
  #read(message: Received, read: () => unknown): boolean {
    try {
      message.value = this.#valueIn(read(), message);
    } catch (error) {
      if (error instanceof ObjectLostError || error instanceof FreedError) return false;
      message.error = decodeError(error);
    }
    return this.#keepLarge(message);
  }

  async #restore(message: Received): Promise<Received | undefined> {
    try {
      message.value = this.#valueIn(await this.#store.get(message.ref!), message);
    } catch (error) {
      if (error instanceof ObjectLostError || error instanceof FreedError) return this.take();
      message.error = decodeError(error);
    }
    // Its row may belong to another receiver by now.
    if (this.#isClosed) return undefined;
    return this.#keepLarge(message) && this.#claim(message) ? message : this.take();
  }

  #valueIn(object: unknown, message: Received): unknown {
    const { part } = message;
    if (part === undefined) return object;
    const start = part.offset - BUNDLE_HEAD_BYTES;
    this.#calls.segment.data.set((object as Uint8Array).subarray(start, start + part.bytes));
    return this.#decodeSmall(message, 0, part.bytes, part.bytes, 0);
  }

  // Decodes a message in the exchange.
  #decodeSmall(message: Received, start: number, bytes: number, inband: number, buffers: number): unknown {
    const { segment, structures } = this.#calls;
    if (this.#fansOut && this.#leases)
      message.original = smallOriginal(this.#store, segment.data.subarray(start, start + bytes), inband, buffers);
    return structures.codec.copied(start, inband, buffers);
  }

  // The views keep the bytes now.
  #keepLarge(message: Received): boolean {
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
    // A single message may be a request, whose sender waits for the answer.
    const isStream = this.#batch.length > 1 && this.#batch.length < MOST_FETCHED;
    while (isStream && now() < this.#fetchedAt + GATHER_MS);
    this.#next = 0;
    this.#batch = [];
    const count = this.#calls.receive(this.#row, MOST_FETCHED, waits);
    this.#isEnded = count === ENDED;
    if (!this.#isEnded) this.#batch = this.#decode(count);
    this.#fetchedAt = now();
    this.#due = this.#again.length;
    return this.#batch.length > 0;
  }

  // All at once, because the next call overwrites them.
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
    const words = new Int32Array(
      this.#calls.segment.dataWords.buffer,
      this.#calls.segment.dataWords.byteOffset + w * 4,
      5,
    );
    return this.#store.internals.refs.borrow([words[0]!, words[1]!, words[2]!, words[3]!, words[4]!]);
  }
}
