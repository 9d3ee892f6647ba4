import { TimedOutError } from "../base/errors.ts";
import { TimeSlice } from "../base/time-slice.ts";
import { withPath } from "../codec/wire/errors.ts";
import { DATA_BYTES, Message } from "../native/layout.ts";
import type { EncodedValue } from "../object/item.ts";
import type { ObjectRef } from "../object/ref.ts";
import type { Store } from "../store/store.ts";
import { SpaceReclaimer } from "../store/wait/space-reclaimer.ts";
import { checkSignal, timeoutOf, type WaitOptions } from "../store/wait/wait-options.ts";
import { type ChannelCalls, ENDED } from "./calls.ts";
import { MESSAGES_PER_CLOCK_READ, SPACE_TIMEOUT_MS, TIME_SLICE_MS } from "./timeouts.ts";

/** Larger messages become objects before they are sent, so that the store's lock is free while they are copied. */
const SMALL_BYTES = 16384;

/** Each message is encoded at the end of the exchange's data, and several are then moved to its start. An encoder is slower if its target changes. */
const TARGET_AT = DATA_BYTES - SMALL_BYTES;

/** The result of `plasmid_channel_send_object` if nobody will receive the message. */
const UNHEARD = 2;

const SENT = Promise.resolve(undefined);

/** Work that waits for its turn. */
interface Pending {
  /** It waits for space in the store. */
  isBusy: boolean;
  /** It has values that are not encoded or stored yet. */
  readonly needsSpace: boolean;
  /** Why it ends early. */
  error: unknown;
  /** Sends as much as possible: see `Parcel.send`. */
  send(row: number): number | Promise<void>;
  /** Gives up the messages that are not sent. */
  drop(): void;
}

/** Values that are sent one after the other, as far as there is place for them. */
class Parcel implements Pending {
  readonly #outbox: Outbox;
  #values: readonly unknown[];
  #next = 0;
  /** Why the value after the last one could not be captured. */
  #unencodable: { readonly error: unknown } | undefined;
  /** The messages that are encoded, but not sent. They are in the exchange unless `#copy` has them. */
  #count = 0;
  #copy: Uint8Array | undefined;
  /** The next message, if it is large. */
  #object: ObjectRef | undefined;
  #isDropped = false;
  isBusy = false;
  error: unknown;

  constructor(outbox: Outbox, values: readonly unknown[]) {
    this.#outbox = outbox;
    this.#values = values;
  }

  get needsSpace(): boolean {
    return this.isBusy || this.#next < this.#values.length;
  }

  /** Sends as much as possible. Returns 1 when all is sent, 0 if there is no place, ENDED or an error's code. A promise: it waits for a large message. */
  send(row: number): number | Promise<void> {
    // A wait for space outlasts the timeout of its sender.
    if (this.#isDropped) return 0;
    for (;;) {
      if (this.#object !== undefined) {
        const code = this.#outbox.sendObject(row, this.#object);
        if (code !== 1) return code;
        this.#object = undefined;
      } else if (this.#count > 0) {
        const code = this.#sendMessages(row);
        if (code !== 1) return code;
      } else if (this.#next === this.#values.length) {
        if (this.#unencodable !== undefined) throw this.#unencodable.error;
        return 1;
      } else {
        const making = this.encode();
        if (making !== undefined) return making;
      }
    }
  }

  /** Encodes some values into the exchange, or makes the object of a large one. The promise waits for space. */
  encode(): Promise<void> | undefined {
    const { data, dataWords } = this.#outbox.segment;
    let at = 0;
    while (this.#next < this.#values.length) {
      const encoded = this.#encodeNext();
      if (encoded === undefined) return undefined;
      if (typeof encoded !== "number") {
        if (this.#count > 0) return undefined;
        this.#next++;
        return this.#makeObject(encoded);
      }
      // It is encoded again for the next call.
      if (at + Message.size + encoded > TARGET_AT) return undefined;
      dataWords[(at + Message.bytes) >> 2] = encoded;
      data.copyWithin(at + Message.size, TARGET_AT, TARGET_AT + encoded);
      at = (at + Message.size + encoded + 7) & ~7;
      this.#count++;
      this.#next++;
    }
    return undefined;
  }

  // Undefined: the value cannot be encoded. The messages before it are sent first, and then it fails again.
  #encodeNext(): number | EncodedValue | undefined {
    try {
      return this.#outbox.encode(this.#values[this.#next]);
    } catch (error) {
      if (this.#count > 0) return undefined;
      throw this.#located(error, this.#next);
    }
  }

  #located(error: unknown, index: number): unknown {
    return this.#values.length > 1 ? withPath(error, "$", `$[${index}]`) : error;
  }

  /** Preserves all that is not sent yet, because the parcel has to wait. The program may then change the list and its values. */
  capture(): void {
    this.#keep();
    const snapshots: unknown[] = [];
    try {
      for (const value of this.#values.slice(this.#next)) snapshots.push(this.#outbox.codec.snapshot(value));
    } catch (error) {
      const index = this.#next + snapshots.length;
      if (index === 0) throw this.#located(error, index);
      this.#unencodable = { error: this.#located(error, index) };
    }
    this.#values = snapshots;
    this.#next = 0;
  }

  // Copies the messages that are still in the exchange, because other calls need it.
  #keep(): void {
    if (this.#count > 0 && this.#copy === undefined) this.#keepFrom(0);
  }

  drop(): void {
    this.#isDropped = true;
    if (this.#object !== undefined) this.#outbox.freeObject(this.#object);
    this.#object = undefined;
  }

  #makeObject(encoded: EncodedValue): Promise<void> | undefined {
    const made = this.#outbox.makeObject(encoded);
    if (!(made instanceof Promise)) {
      this.#object = made;
      return undefined;
    }
    return made.then(ref => {
      this.#object = ref;
      if (this.#isDropped) this.drop();
    });
  }

  #sendMessages(row: number): number {
    const { data } = this.#outbox.segment;
    if (this.#copy !== undefined) data.set(this.#copy);
    const sent = this.#outbox.calls.send(row, 0, this.#count);
    if (sent === this.#count) {
      this.#count = 0;
      this.#copy = undefined;
      return 1;
    }
    if (sent > 0 && sent !== ENDED) this.#keepFrom(sent);
    else this.#keep();
    return sent === ENDED || sent < 0 ? sent : 0;
  }

  #keepFrom(sent: number): void {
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

/** The messages that this thread sends to a channel. Those that find no place wait here, in order. */
export class Outbox {
  readonly calls: ChannelCalls;
  readonly segment: ChannelCalls["segment"];
  readonly codec: ChannelCalls["structures"]["codec"];
  readonly #store: Store;
  readonly #waiting: Pending[] = [];
  /** The end of the channel, if it has had to wait for messages. */
  #ending: Promise<void> | undefined;
  /** The row in which this thread waits; 0: it does not, or there was none left. */
  #row = 0;
  readonly #target: Uint8Array;
  readonly #refusesWhenFull: boolean;
  readonly #slice = new TimeSlice(TIME_SLICE_MS, MESSAGES_PER_CLOCK_READ);

  constructor(store: Store, calls: ChannelCalls, refusesWhenFull: boolean) {
    this.calls = calls;
    this.segment = calls.segment;
    this.codec = calls.structures.codec;
    this.#store = store;
    this.#target = this.segment.data.subarray(TARGET_AT);
    this.#refusesWhenFull = refusesWhenFull;
  }

  /** Sends a value if there is place for it. Blocks for a moment if the store is full. */
  trySend(value: unknown): boolean {
    if (this.codec.busy) return this.codec.reentrant(() => this.trySend(value));
    this.#checkEnding();
    if (this.#waiting.length > 0) return false;
    const code = this.#sendSmall(value);
    if (code === 1) return true;
    if (code === 0) return false;
    if (typeof code === "number" && !SpaceReclaimer.isOutOfSpace(code)) throw this.#failure(code);
    // Putting the object takes the steps for a full store.
    const ref = this.#store.put(value);
    const sent = this.sendObject(0, ref);
    if (sent !== 1) this.#store.free(ref);
    return this.#check(sent) === 1;
  }

  /** See `Channel.send`. `refuse` makes the error for a full channel. */
  send(value: unknown, options: WaitOptions | undefined, refuse: () => Error): Promise<void> {
    if (this.codec.busy) return this.codec.reentrant(() => this.send(value, options, refuse));
    this.#checkEnding();
    if (this.#waiting.length === 0 && options === undefined) {
      const code = this.#sendSmall(value);
      if (code === 1) return this.#sent(1);
      if (code === 0 && this.#refusesWhenFull) throw refuse();
    }
    return this.sendMany([value], options, refuse);
  }

  /** See `Channel.sendMany`. */
  sendMany(values: readonly unknown[], options: WaitOptions | undefined, refuse: () => Error): Promise<void> {
    if (this.codec.busy) return this.codec.reentrant(() => this.sendMany(values, options, refuse));
    this.#checkEnding();
    timeoutOf(options);
    checkSignal(options, this.segment.name);
    const parcel = new Parcel(this, values);
    if (this.#waiting.length > 0) {
      // Storing a large message now saves a copy, but it must not take the space that an earlier one needs.
      if (!this.#waiting.at(-1)!.needsSpace) this.#await(parcel, parcel.encode());
    } else {
      const code = parcel.send(0);
      if (code === 1) return this.#sent(values.length);
      if (typeof code !== "number") {
        this.#await(parcel, code);
      } else if (code === 0 ? this.#refusesWhenFull : !SpaceReclaimer.isOutOfSpace(code)) {
        const error = code === 0 ? refuse() : this.#failure(code);
        parcel.drop();
        throw error;
      }
    }
    parcel.capture();
    return this.#wait(parcel, options, refuse);
  }

  /** Ends the channel after the messages that wait here. */
  end(): Promise<void> {
    const end = () => {
      this.calls.end();
      return 1;
    };
    if (this.#waiting.length === 0) end();
    if (this.#waiting.length === 0) return SENT;
    if (this.#ending !== undefined) return this.#ending;
    const parcel: Pending = { isBusy: false, needsSpace: false, error: undefined, send: end, drop() {} };
    const ended = this.#wait(parcel, undefined, () => this.calls.ended("has ended"));
    // The caller need not wait for it.
    ended.catch(() => {});
    this.#ending = ended;
    return ended;
  }

  #checkEnding(): void {
    if (this.#ending !== undefined) throw this.calls.ended("has ended");
  }

  /** Ends the sends that wait, with that error. */
  close(error: unknown): void {
    for (const parcel of this.#waiting) parcel.error = error;
    this.#leave();
    // Receivers would wait for ever for an end that has waited behind those messages.
    if (this.#ending !== undefined) this.segment.core.plasmid_channel_end(this.segment.at, this.calls.token);
    if (this.#waiting.length > 0) this.calls.structures.look();
  }

  /** Sends an object, which the channel then keeps. */
  sendObject(row: number, ref: ObjectRef): number {
    const { core, at } = this.segment;
    const { slot, a, b, c, d } = ref;
    const code = core.plasmid_channel_send_object(at, this.calls.token, row, slot, a, b, c, d);
    if (code === UNHEARD) this.#store.free(ref);
    if (code === 1 || code === UNHEARD) this.segment.detachAndRelease(ref.handle!);
    return code === UNHEARD ? 1 : code;
  }

  makeObject(encoded: EncodedValue): ObjectRef | Promise<ObjectRef> {
    return this.#store.internals.writer.putEncoded(encoded, { timeoutMs: SPACE_TIMEOUT_MS });
  }

  /** Frees the object of a message that is not sent. */
  freeObject({ slot, a, b, c, d, handle }: ObjectRef): void {
    const { core, at } = this.segment;
    // It fails only if the store has ended, and the object with it.
    core.plasmid_free(at, slot, a, b, c, d);
    this.segment.detachAndRelease(handle!);
  }

  /** Encodes a value at TARGET_AT. Returns its length, or a value that is too large for that. */
  encode(value: unknown): number | EncodedValue {
    return this.codec.encodeSmall(value, this.#target);
  }

  #sent(messages: number): Promise<undefined> {
    return this.#slice.isOver(messages) ? this.#slice.yield() : SENT;
  }

  // Returns the code, or a value that is too large for this way.
  #sendSmall(value: unknown): number | EncodedValue {
    const encoded = this.encode(value);
    if (typeof encoded !== "number") return encoded;
    this.segment.dataWords[(TARGET_AT - Message.size + Message.bytes) >> 2] = encoded;
    return this.calls.send(0, TARGET_AT - Message.size, 1);
  }

  async #wait(parcel: Pending, options: WaitOptions | undefined, refuse: () => Error): Promise<void> {
    const { structures } = this.calls;
    this.#waiting.push(parcel);
    try {
      await structures.until(
        () => this.#look(parcel, refuse),
        options,
        () => this.#late(parcel, refuse),
      );
    } finally {
      parcel.drop();
      const index = this.#waiting.indexOf(parcel);
      if (index >= 0) this.#waiting.splice(index, 1);
      if (this.#waiting.length === 0) this.#leave();
      else if (index === 0) structures.look();
    }
  }

  #leave(): void {
    if (this.#row !== 0) this.calls.leave(this.#row, true);
    this.#row = 0;
  }

  #late(parcel: Pending, refuse: () => Error): Error {
    if (!parcel.isBusy) return refuse();
    const advice = "Use a longer timeoutMs or a larger store, or free objects.";
    return new TimedOutError("the store had no space for the message", { store: this.segment.name }, advice);
  }

  #look(parcel: Pending, refuse: () => Error): boolean {
    if (parcel.error !== undefined) throw parcel.error;
    if (this.#waiting[0] !== parcel || parcel.isBusy) return false;
    // Without a row, this thread looks now and then.
    if (this.#row === 0) this.#row = this.calls.join(true);
    const code = parcel.send(this.#row);
    if (typeof code !== "number") this.#await(parcel, code);
    else if (SpaceReclaimer.isOutOfSpace(code)) this.#await(parcel, this.#makeSpace(parcel));
    else if (code === 0 && this.#refusesWhenFull) throw refuse();
    else if (this.#check(code) === 1) this.#waiting.shift();
    return code === 1;
  }

  async #makeSpace(parcel: Pending): Promise<void> {
    let large: Promise<void> | undefined;
    // The parcel continues in the next look.
    const attempt = () => {
      const code = parcel.send(this.#row);
      if (typeof code === "number") return code;
      large = code;
      return 0;
    };
    await this.calls.structures.reclaimAsync(attempt, SMALL_BYTES, { timeoutMs: SPACE_TIMEOUT_MS });
    // The next message of the parcel waits for space, too.
    await large;
  }

  // The parcel continues after the work, or fails with it.
  #await(parcel: Pending, work: Promise<void> | undefined): void {
    if (work === undefined) return;
    parcel.isBusy = true;
    // Other threads need not wait for it meanwhile.
    if (this.#waiting[0] === parcel) this.#leave();
    const end = (error?: unknown) => {
      parcel.isBusy = false;
      parcel.error ??= error;
      this.calls.structures.look();
    };
    work.then(() => end(), end);
  }

  #check(code: number): number {
    if (code === ENDED || code < 0) throw this.#failure(code);
    return code;
  }

  #failure(code: number): unknown {
    if (code === ENDED) return this.calls.ended("has ended");
    try {
      this.calls.check(code);
    } catch (error) {
      return error;
    }
    return undefined;
  }
}
