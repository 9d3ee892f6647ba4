import { TimeSlice } from "../base/async/time-slice.ts";
import { TimedOutError } from "../base/errors.ts";
import { withPath } from "../codec/wire/errors.ts";
import { isOutOfSpace } from "../native/failure.ts";
import { DATA_BYTES, Message } from "../native/layout.ts";
import { NO_PIN, packRefs } from "../native/ref-id.ts";
import type { BareRef } from "../object/bare-ref.ts";
import { Encoded, EncodedCopy } from "../object/encoded.ts";
import { type EncodedValue, payloadBytes } from "../object/item.ts";
import type { ObjectRef } from "../object/ref.ts";
import { refsOf, valuesOf } from "../store/access.ts";
import type { Store } from "../store/store.ts";
import { checkSignal, timeoutOf, type WaitOptions } from "../store/wait/wait-options.ts";
import { Waker } from "../store/wait/wait-queue.ts";
import { type ChannelCalls, ENDED, Role } from "./calls.ts";
import { MESSAGES_PER_CLOCK_READ, SPACE_TIMEOUT_MS, TIME_SLICE_MS } from "./timeouts.ts";

/** A message above this size is stored as an object first, so that it isn't copied while the store's lock is held. */
const SMALL_BYTES = 16384;

/**
 * Each message is encoded at the end of the exchange area, then moved to the start to form a batch. The offset is fixed
 * because the encoder is slower when its target changes.
 */
const TARGET_AT = DATA_BYTES - SMALL_BYTES;

/** Result code of `plasmid_channel_send_object_after`: no receiver will get the message, so it was not queued. */
const NO_RECEIVERS = 2;

const SENT = Promise.resolve(undefined);

/** A queued send or `end`. */
interface Pending {
  /** Set while it is queued. */
  waker?: Waker | undefined;
  /** True while waiting for space in the store. */
  isBusy: boolean;
  /** True if some values are not encoded or stored yet. */
  readonly needsSpace: boolean;
  readonly spaceWait?: WaitOptions;
  /** The error to reject with, if the operation has failed or was cancelled. */
  error: unknown;
  /** Sends as much as possible: see `SendBatch.send`. */
  send(row: number): number | Promise<void>;
  /** Discards the unsent messages. */
  drop(): void;
}

/** The values of one send call, which are sent in order as room becomes available. */
class SendBatch implements Pending {
  readonly #outbox: ChannelOutbox;
  readonly #delayMs: number;
  #values: readonly unknown[];
  #next = 0;
  /** Set if a value could not be encoded. Only the values before it are sent, and then this error is thrown. */
  #unencodable: { readonly error: unknown } | undefined;
  /** Number of messages that are encoded but not sent. They are in `#copy` if set, otherwise in the exchange area. */
  #count = 0;
  #copy: Uint8Array | undefined;
  /** If the next message to send is large, the store object that holds it. */
  #object: ObjectRef | undefined;
  #isDropped = false;
  #spaceWait: AbortController | undefined;
  isBusy = false;
  error: unknown;

  constructor(outbox: ChannelOutbox, values: readonly unknown[], delayMs: number, stored?: ObjectRef) {
    this.#object = stored;
    this.#outbox = outbox;
    this.#delayMs = delayMs;
    this.#values = values;
  }

  get needsSpace(): boolean {
    return this.isBusy || this.#next < this.#values.length;
  }

  /**
   * Sends as much as possible. Returns 1 when everything is sent, 0 if the channel is full, ENDED, or an error code.
   * Returns a promise if a large message is waiting for space in the store.
   */
  send(row: number): number | Promise<void> {
    // The send may have timed out while this batch was waiting for space.
    if (this.#isDropped) return 0;
    for (;;) {
      if (this.#object !== undefined) {
        const code = this.#outbox.sendObject(row, this.#object, this.#delayMs);
        if (code !== 1) return code;
        this.#object = undefined;
      } else if (this.#count > 0) {
        const code = this.#sendMessages(row);
        if (code !== 1) return code;
      } else if (this.#next === this.#values.length) {
        if (this.#unencodable !== undefined) throw this.#unencodable.error;
        return 1;
      } else {
        const putting = this.encode();
        if (putting !== undefined) return putting;
      }
    }
  }

  /**
   * Encodes consecutive small values into the exchange area, or stores one large value as an object. Returns a promise
   * if the large value has to wait for space. With `isEarly`, other sends are ahead, so it is stored only in ample space.
   */
  encode(isEarly = false): Promise<void> | undefined {
    const { data, dataWords } = this.#outbox.segment;
    let at = 0;
    while (this.#next < this.#values.length) {
      const encoded = this.#encodeNext();
      if (encoded === undefined) return undefined;
      if (typeof encoded !== "number") {
        if (this.#count > 0 || (isEarly && !this.#outbox.hasAmpleSpace(encoded))) return undefined;
        const putting = this.#putObject(encoded);
        release(this.#values[this.#next++]);
        return putting;
      }
      // No room left in this batch. The value is encoded again for the next one.
      if (at + Message.size + encoded > TARGET_AT) return undefined;
      dataWords[(at + Message.bytes) >> 2] = encoded;
      data.copyWithin(at + Message.size, TARGET_AT, TARGET_AT + encoded);
      at = (at + Message.size + encoded + 7) & ~7;
      this.#count++;
      this.#next++;
    }
    return undefined;
  }

  // Encodes the next value. If that fails while earlier messages are unsent, returns undefined so they go out first.
  #encodeNext(): number | EncodedValue | undefined {
    try {
      return this.#outbox.encode(this.#values[this.#next]);
    } catch (error) {
      if (this.#count > 0) return undefined;
      throw this.#withIndex(error, this.#next);
    }
  }

  #withIndex(error: unknown, index: number): unknown {
    return this.#values.length > 1 ? withPath(error, "$", `$[${index}]`) : error;
  }

  /** Copies all unsent values before waiting, so that the caller may modify the array and its values. */
  capture(): void {
    this.#saveEncoded();
    const copies: unknown[] = [];
    try {
      for (const value of this.#values.slice(this.#next)) copies.push(this.#outbox.codec.encoder.encodeCopy(value));
    } catch (error) {
      const index = this.#next + copies.length;
      if (index === 0) throw this.#withIndex(error, index);
      this.#unencodable = { error: this.#withIndex(error, index) };
    }
    this.#values = copies;
    this.#next = 0;
  }

  // Copies the encoded messages out of the exchange area, which other calls will overwrite.
  #saveEncoded(): void {
    if (this.#count > 0 && this.#copy === undefined) this.#saveFrom(0);
  }

  /** Options for waiting for space. `drop` aborts the wait, so the store stops reserving space for the message. */
  get spaceWait(): WaitOptions {
    this.#spaceWait ??= new AbortController();
    return { timeout: SPACE_TIMEOUT_MS, signal: this.#spaceWait.signal };
  }

  drop(): void {
    this.#isDropped = true;
    if (this.isBusy) this.#spaceWait?.abort();
    if (this.#object !== undefined) this.#outbox.freeObject(this.#object);
    this.#object = undefined;
    for (const value of this.#values) release(value);
  }

  #putObject(encoded: EncodedValue): Promise<void> | undefined {
    const stored = this.#outbox.putObject(encoded, this.spaceWait);
    if (!(stored instanceof Promise)) {
      this.#object = stored;
      return undefined;
    }
    return stored.then(ref => {
      this.#object = ref;
      if (this.#isDropped) this.drop();
    });
  }

  #sendMessages(row: number): number {
    const { data } = this.#outbox.segment;
    if (this.#copy !== undefined) data.set(this.#copy);
    const sent = this.#outbox.calls.send(row, 0, this.#count, this.#delayMs);
    if (sent === this.#count) {
      this.#count = 0;
      this.#copy = undefined;
      return 1;
    }
    if (sent > 0 && sent !== ENDED) this.#saveFrom(sent);
    else this.#saveEncoded();
    return sent === ENDED || sent < 0 ? sent : 0;
  }

  #saveFrom(sent: number): void {
    const { data, dataWords } = this.#outbox.segment;
    let from = 0;
    let to = 0;
    for (let i = 0; i < this.#count; i++) {
      if (i === sent) from = to;
      to = (to + Message.size + dataWords[(to + Message.bytes) >> 2]! + 7) & ~7;
    }
    this.#copy = data.slice(from, to);
    this.#count -= sent;
  }
}

function release(value: unknown): void {
  if (value instanceof EncodedCopy) value[Symbol.dispose]();
}

/** This thread's sending side of a channel. Sends that find the channel full are queued here in order. */
export class ChannelOutbox {
  readonly calls: ChannelCalls;
  readonly segment: ChannelCalls["segment"];
  readonly codec: ChannelCalls["structures"]["codec"];
  readonly #store: Store;
  readonly #waiting: Pending[] = [];
  /** The promise of an `end` that was queued after waiting messages. */
  #ending: Promise<void> | undefined;
  /** This thread's row in the channel's table of waiting senders; 0 if it is not waiting, or the table was full. */
  #row = 0;
  readonly #target: Uint8Array;
  readonly #slice = new TimeSlice(TIME_SLICE_MS, MESSAGES_PER_CLOCK_READ);

  constructor(store: Store, calls: ChannelCalls) {
    this.calls = calls;
    this.segment = calls.segment;
    this.codec = calls.structures.codec;
    this.#store = store;
    this.#target = this.segment.data.subarray(TARGET_AT);
  }

  /** Sends a value if the channel has room. May block briefly if the store is full. */
  trySend(value: unknown, delayMs: number): boolean {
    if (this.codec.busy) return this.codec.reentrant(() => this.trySend(value, delayMs));
    this.#checkEnding();
    if (this.#waiting.length > 0) return false;
    const code = this.#sendSmall(value, delayMs);
    if (code === 1) return true;
    if (code === 0) return false;
    if (typeof code === "number" && !isOutOfSpace(code)) throw this.#failure(code);
    // `put` reclaims space if the store is full.
    const ref = this.#store.put(value);
    const sent = this.sendObject(0, ref, delayMs);
    if (sent !== 1) this.freeObject(ref);
    return this.#check(sent) === 1;
  }

  /** See `Channel.send`. `fullError` creates the error for a full channel. */
  send(value: unknown, delayMs: number, options: WaitOptions | undefined, fullError: () => Error): Promise<void> {
    if (this.codec.busy) return this.codec.reentrant(() => this.send(value, delayMs, options, fullError));
    this.#checkEnding();
    if (this.#waiting.length === 0 && options === undefined) {
      const code = this.#sendSmall(value, delayMs);
      if (code === 1) return this.#sent(1);
      if (code === 0 && this.#throwsWhenFull) throw fullError();
      const ref = typeof code === "number" ? undefined : valuesOf(this.#store).writer.tryPut(code, true);
      if (ref !== undefined) return this.#sendStored(ref as BareRef, delayMs, fullError);
    }
    return this.sendMany([value], delayMs, options, fullError);
  }

  // Fast path for one large message. It gets a handle only if it has to wait.
  #sendStored(ref: BareRef, delayMs: number, fullError: () => Error): Promise<void> {
    const refs = refsOf(this.#store);
    if (this.calls.sendObject(0, ref, delayMs) !== 1) {
      const batch = new SendBatch(this, [], delayMs, refs.adopt(ref.token, packRefs([ref])));
      return this.#sendBatch(batch, 1, undefined, fullError);
    }
    refs.forget(ref.token);
    return this.#sent(1);
  }

  sendMany(
    values: readonly unknown[],
    delayMs: number,
    options: WaitOptions | undefined,
    fullError: () => Error,
  ): Promise<void> {
    if (this.codec.busy) return this.codec.reentrant(() => this.sendMany(values, delayMs, options, fullError));
    this.#checkEnding();
    timeoutOf(options);
    checkSignal(options, this.segment.name);
    return this.#sendBatch(new SendBatch(this, values, delayMs), values.length, options, fullError);
  }

  #sendBatch(batch: SendBatch, count: number, options: WaitOptions | undefined, fullError: () => Error): Promise<void> {
    if (this.#waiting.length > 0) {
      // Store a large message now rather than copying it for later, unless an earlier send is still waiting for space.
      if (!this.#waiting.at(-1)!.needsSpace) this.#await(batch, batch.encode(true));
    } else {
      const code = batch.send(0);
      if (code === 1) return this.#sent(count);
      if (typeof code !== "number") {
        this.#await(batch, code);
      } else if (code === 0 ? this.#throwsWhenFull : !isOutOfSpace(code)) {
        const error = code === 0 ? fullError() : this.#failure(code);
        batch.drop();
        throw error;
      }
    }
    batch.capture();
    return this.#wait(batch, options, fullError);
  }

  /** Ends the channel once the queued messages are sent. */
  end(): Promise<void> {
    const end = () => {
      this.calls.end();
      return 1;
    };
    if (this.#waiting.length === 0) end();
    if (this.#waiting.length === 0) return SENT;
    if (this.#ending !== undefined) return this.#ending;
    const batch: Pending = { isBusy: false, needsSpace: false, error: undefined, send: end, drop() {} };
    const ended = this.#wait(batch, undefined, () => this.calls.ended("has ended"));
    // Awaiting is optional, so avoid an unhandled rejection.
    ended.catch(() => {});
    this.#ending = ended;
    return ended;
  }

  #checkEnding(): void {
    if (this.#ending !== undefined) throw this.calls.ended("has ended");
  }

  /** Rejects all queued sends with `error`. */
  close(error: unknown): void {
    for (const batch of this.#waiting) batch.error = error;
    this.#leave();
    // Apply a queued `end` now, or the receivers would wait forever.
    if (this.#ending !== undefined) this.segment.core.plasmid_channel_end(this.segment.at, this.calls.token);
    for (const batch of [...this.#waiting]) this.#wake(batch);
  }

  /** Sends an object, and hands its ownership to the channel. */
  sendObject(row: number, ref: ObjectRef, delayMs: number): number {
    const code = this.calls.sendObject(row, ref, delayMs);
    if (code === NO_RECEIVERS) this.freeObject(ref);
    if (code === 1) this.segment.detachAndRelease(ref.handle!);
    return code === NO_RECEIVERS ? 1 : code;
  }

  /** Messages beyond the channel's capacity must leave space for what their receivers write. */
  hasAmpleSpace(encoded: EncodedValue): boolean {
    const { used, capacity } = this.#store.stats();
    return used + payloadBytes(encoded) <= capacity / 4;
  }

  putObject(encoded: EncodedValue, options: WaitOptions): ObjectRef | Promise<ObjectRef> {
    return valuesOf(this.#store).writer.putWhenFits(new Encoded(encoded), options);
  }

  /** Frees the object of a message that will not be sent. */
  freeObject(ref: ObjectRef): void {
    this.segment.byRef.discard(ref, NO_PIN);
    this.segment.detachAndRelease(ref.handle!);
  }

  /** Encodes a value at TARGET_AT and returns its length. Returns an `EncodedValue` if it doesn't fit there. */
  encode(value: unknown): number | EncodedValue {
    return this.codec.encoder.encodeSmall(value, this.#target);
  }

  #sent(messages: number): Promise<undefined> {
    return this.#slice.isOver(messages) ? this.#slice.yield() : SENT;
  }

  // Fast path for one small message. Returns the core's result, or the `EncodedValue` if it is too large.
  #sendSmall(value: unknown, delayMs: number): number | EncodedValue {
    const encoded = this.encode(value);
    if (typeof encoded !== "number") return encoded;
    this.segment.dataWords[(TARGET_AT - Message.size + Message.bytes) >> 2] = encoded;
    return this.calls.send(0, TARGET_AT - Message.size, 1, delayMs);
  }

  async #wait(batch: Pending, options: WaitOptions | undefined, fullError: () => Error): Promise<void> {
    batch.waker = new Waker();
    this.#waiting.push(batch);
    try {
      await this.calls.structures.until(
        () => this.#poll(batch, fullError),
        options,
        () => this.#timeoutError(batch, fullError),
        batch.waker,
      );
    } finally {
      batch.drop();
      this.#dequeue(batch);
      if (this.#waiting.length === 0) this.#leave();
    }
  }

  // Only the first batch waits for the channel, so it hands over to the next.
  #dequeue(batch: Pending): void {
    if (batch.waker === undefined) return;
    batch.waker = undefined;
    if (this.#waiting[0] !== batch) {
      this.#waiting.splice(this.#waiting.indexOf(batch), 1);
      return;
    }
    this.#waiting.shift();
    this.#wake(this.#waiting[0]);
  }

  #wake(batch: Pending | undefined): void {
    if (batch?.waker !== undefined) this.calls.structures.waits.wake(batch.waker);
  }

  #leave(): void {
    if (this.#row !== 0) this.calls.leave(this.#row, true);
    this.#row = 0;
  }

  #timeoutError(batch: Pending, fullError: () => Error): Error {
    if (!batch.isBusy) return fullError();
    const advice = "Use a longer timeout or a larger store, or free objects.";
    return new TimedOutError("the store had no space for the message", { store: this.segment.name }, advice);
  }

  #poll(batch: Pending, fullError: () => Error): boolean {
    if (batch.error !== undefined) throw batch.error;
    if (this.#waiting[0] !== batch || batch.isBusy) return false;
    // Register as a waiting sender. If the table of senders is full, only the periodic checks poll this wait.
    if (this.#row === 0) this.#row = this.calls.join(Role.SENDER);
    const code = batch.send(this.#row);
    if (typeof code !== "number") this.#await(batch, code);
    else if (isOutOfSpace(code)) this.#await(batch, this.#reclaimSpace(batch));
    else if (code === 0 && this.#throwsWhenFull) throw fullError();
    else if (this.#check(code) === 1) this.#dequeue(batch);
    return code === 1;
  }

  async #reclaimSpace(batch: Pending): Promise<void> {
    let large: Promise<void> | undefined;
    // Retries the send while space is being reclaimed. Messages that remain unsent are sent at the next poll.
    const attempt = () => {
      const code = batch.send(this.#row);
      if (typeof code === "number") return code;
      large = code;
      return 0;
    };
    await this.calls.structures.reclaimAsync(attempt, SMALL_BYTES, batch.spaceWait!);
    // `large` is set if the attempt reached a large message, which waits for space on its own.
    await large;
  }

  // Suspends the batch until `work` finishes, and fails it if `work` fails.
  #await(batch: Pending, work: Promise<void> | undefined): void {
    if (work === undefined) return;
    batch.isBusy = true;
    // Give up this thread's position in the sender queue, so that other threads aren't blocked meanwhile.
    if (this.#waiting[0] === batch) this.#leave();
    const end = (error?: unknown) => {
      batch.isBusy = false;
      batch.error ??= error;
      this.#wake(batch);
    };
    work.then(() => end(), end);
  }

  #check(code: number): number {
    if (code === ENDED || code < 0) throw this.#failure(code);
    return code;
  }

  #failure(code: number): unknown {
    return code === ENDED ? this.calls.ended("has ended") : this.calls.failure(code);
  }

  get #throwsWhenFull(): boolean {
    return this.calls.options.overflow === "error";
  }
}
