import { StoreError } from "../base/errors.ts";
import { Code, POSTPONED } from "../native/code.ts";
import {
  CHANNEL_LEAD_AT,
  CHANNEL_SUCCESSOR_AT,
  CHANNEL_UNCHOSEN_AT,
  ChannelHeader,
  ChannelLoad,
  ChannelState,
  QueuedRow,
  setU64,
  u64,
} from "../native/layout.ts";
import { packRefs, REF_WORDS } from "../native/ref-id.ts";
import type { Segment } from "../native/segment.ts";
import { arrayOver } from "../native/views.ts";
import { idText, type ObjectRef, refAt } from "../object/ref.ts";
import { SharedClock } from "../runtime/time/fake-time.ts";
import { type SharedStructure, type SharedStructures, StructureKind } from "../store/shared/structures.ts";
import { ChannelEndedError, ChannelFullError } from "./errors.ts";
import { type ChannelOptions, channelBytes, initialBytes, optionsOf, rowsIn, statedBits, wordsOf } from "./options.ts";

/** `PLASMID_CHANNEL_ENDED`: the result of a send or receive on a channel that has ended. */
export const ENDED = 0x7fffffff;

/** `PLASMID_CHANNEL_FULL`: the result of `reject` if the target has no room. */
export const FULL = 2;

/** `enum plasmid_channel_role`. */
export const Role = { RECEIVER: 0, SENDER: 1, ISOLATING_RECEIVER: 2 } as const;
type Role = (typeof Role)[keyof typeof Role];

/** `PLASMID_CHANNEL_PARTIES`: the maximum number of receivers of one channel. */
const MAX_RECEIVERS = 64;

/** A channel this large or larger wakes blocked senders only when three quarters empty (`BATCHED_WAKE_CAPACITY`). */
const SMALL_CAPACITY = 64;

const SUCCESSOR = CHANNEL_SUCCESSOR_AT / 4;

const NO_FAILURE = new Int32Array(REF_WORDS);

function wasHeld(code: number): boolean {
  return code === 1 || code === POSTPONED;
}

/** Wraps the core's functions for one channel: see plasmid.h. */
export class ChannelCalls implements Disposable {
  readonly name: string;
  readonly structures: SharedStructures;
  readonly segment: Segment;
  /** `token` and `words` change if the channel moves to a larger structure. */
  token!: number;
  /** The channel's shared memory. Receivers update the state of their messages in it directly. */
  words!: Int32Array;
  #structure!: SharedStructure;
  readonly #core: Segment["core"];
  readonly #at: Segment["at"];
  /** Reading its fake time advances the channel's clock, so calls that depend on the time do that first. */
  #clock!: SharedClock;
  /** The options when they were last read, for use after this handle is disposed or its store is closed. */
  #options!: Required<ChannelOptions>;

  constructor(structures: SharedStructures, structure: SharedStructure, name: string) {
    this.name = name;
    this.structures = structures;
    this.segment = structures.segment;
    this.#core = this.segment.core;
    this.#at = this.segment.at;
    this.#use(structure);
  }

  #use(structure: SharedStructure): void {
    this.token = structure.token;
    this.words = arrayOver(Int32Array, structure.buffer);
    this.#structure = structure;
    this.#options = optionsOf(this.words);
    const lead = arrayOver(Uint32Array, structure.buffer, CHANNEL_LEAD_AT, 1);
    this.#clock = new SharedClock(idText(structure.ref), () => this.#core.plasmid_clock_ms(), lead);
  }

  /**
   * Opens or creates a channel. An existing one adopts `options` where possible. `defaults` apply to a new channel
   * until a process sets those options explicitly. @throws InvalidArgumentError, BadNameError, StoreFullError.
   */
  static open(
    structures: SharedStructures,
    name: string,
    options: ChannelOptions | undefined,
    defaults?: ChannelOptions,
  ): ChannelCalls {
    const words = wordsOf(options, defaults);
    const initial = initialBytes(words, statedBits(options));
    const layout = { bytes: channelBytes(words[0]), references: words[0], initial, isPersistent: true };
    const calls = new ChannelCalls(structures, structures.open(StructureKind.channel, name, layout)!, name);
    try {
      calls.adopt(options);
      return calls;
    } catch (error) {
      calls[Symbol.dispose]();
      throw error;
    }
  }

  /** Opens a channel if it exists, even in a full store. The result cannot receive, or wait to send. */
  static find(structures: SharedStructures, name: string): ChannelCalls | undefined {
    const structure = structures.open(StructureKind.channel, name, { bytes: 0, isPersistent: true, isPassive: true });
    return structure && new ChannelCalls(structures, structure, name);
  }

  /** Applies those of `options` that no process has stated yet: see `plasmid_channel_adopt`. */
  adopt(options: ChannelOptions | undefined): void {
    this.#followMove();
    const stated = statedBits(options);
    if ((stated & this.words[CHANNEL_UNCHOSEN_AT / 4]!) === 0) return;
    this.check(this.#core.plasmid_channel_adopt(this.#at, this.token, ...wordsOf(options), stated));
    this.#followMove();
    this.#options = optionsOf(this.words);
  }

  get options(): Required<ChannelOptions> {
    this.#tryFollowMove();
    if (this.words.length > 0) this.#options = optionsOf(this.words);
    return this.#options;
  }

  get fansOut(): boolean {
    return this.words[ChannelHeader.mode / 4] === 1;
  }

  // The core follows a moved channel by itself, but `words` must be updated, and the new structure needs a lease.
  #followMove(): void {
    if (this.words[SUCCESSOR]) this.#openSuccessor();
  }

  // For callers that must not throw. The next call to the core reports the same error.
  #tryFollowMove(): void {
    try {
      this.#followMove();
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
    }
  }

  #openSuccessor(): void {
    const found = this.structures.open(StructureKind.channel, this.name, { bytes: 0, isPersistent: true });
    if (found === undefined) return;
    // The refs differ if the move has not taken effect, or if the channel was destroyed and created again.
    const isSuccessor = refAt(this.words, SUCCESSOR).equals(found.ref);
    const unused = isSuccessor ? this.#structure : found;
    if (isSuccessor) this.#use(found);
    this.structures.close(unused);
  }

  /** The number of messages that the channel's memory has rows for. */
  get rows(): number {
    this.#tryFollowMove();
    return rowsIn(this.words.byteLength);
  }

  /** Releases this handle. The channel stays in the store. */
  [Symbol.dispose](): void {
    if (this.words.length === 0) return;
    this.#options = optionsOf(this.words);
    this.words = new Int32Array(0);
    this.#clock.close();
    this.structures.close(this.#structure);
  }

  /** Registers a receiver or a waiting sender, and returns its table row. A sender gets 0 if the table is full. */
  join(role: Role): number {
    this.#followMove();
    const row = this.#core.plasmid_channel_join(this.#at, this.token, role);
    if (row !== Code.TABLE_FULL) return this.check(row);
    if (role === Role.SENDER) return 0;
    const what = `the channel ${JSON.stringify(this.name)} has ${MAX_RECEIVERS} receivers`;
    throw new ChannelFullError(what, { store: this.segment.name }, "End some of the loops over it first.");
  }

  /** Unregisters a receiver or a waiting sender. No-op if the store is already closed or destroyed. */
  leave(row: number, sends: boolean): void {
    this.#core.plasmid_channel_leave(this.#at, this.token, row, sends ? 1 : 0);
  }

  /** Sends `count` messages that start at offset `from` of the exchange area, the buffer shared with native code. */
  send(sender: number, from: number, count: number, delayMs: number): number {
    this.#tryFollowMove();
    if (delayMs > 0) this.#clock.fakeTime();
    return this.#core.plasmid_channel_send_after(this.#at, this.token, sender, from, count, delayMs);
  }

  sendObject(sender: number, ref: ObjectRef, delayMs: number): number {
    this.#tryFollowMove();
    if (delayMs > 0) this.#clock.fakeTime();
    return this.segment.byRef.sendToChannel(this.token, sender, ref, delayMs);
  }

  receive(receiver: number, limit: number, waits: boolean): number {
    this.#clock.fakeTime();
    this.#followMove();
    const count = this.check(this.#core.plasmid_channel_receive(this.#at, this.token, receiver, limit, waits ? 1 : 0));
    this.#followMove();
    return count;
  }

  /** Right after a `receive` that returned 0: the milliseconds until a delay or deadline expires, or 0 if none can. */
  get nextTimerMs(): number {
    return this.segment.dataWords[0]!;
  }

  /** Removes a message. Like `retry` and `setDeadline`, returns false if the receiver is known not to hold it. */
  acknowledge(receiver: number, row: number): boolean {
    return wasHeld(this.#core.plasmid_channel_settle(this.#at, this.token, receiver, row, 0));
  }

  retry(receiver: number, row: number, delayMs: number): boolean {
    if (delayMs > 0) this.#clock.fakeTime();
    return wasHeld(this.#core.plasmid_channel_retry_after(this.#at, this.token, receiver, row, delayMs));
  }

  setDeadline(receiver: number, row: number, ms: number): boolean {
    this.#clock.fakeTime();
    return wasHeld(this.#core.plasmid_channel_limit_lease(this.#at, this.token, receiver, row, ms));
  }

  /**
   * Moves a message to `target` with a failure, or drops it: see `plasmid_channel_fail`. Returns 1, 0 if it is not
   * held, FULL, ENDED, POSTPONED or an error code.
   */
  reject(receiver: number, row: number, target?: ChannelCalls, failure?: ObjectRef, flags = 0): number {
    const ref = failure === undefined ? NO_FAILURE : packRefs([failure]);
    return this.#core.plasmid_channel_fail(this.#at, this.token, receiver, row, target?.token ?? 0, ref, flags);
  }

  /** Moves a listed message to `target`. Returns 1, 0 if it is no longer ready, FULL, ENDED or an error code. */
  move(queued: Uint32Array, target: ChannelCalls): number {
    return this.#core.plasmid_channel_move(this.#at, this.token, queued, target.token);
  }

  /** Appends saved `plasmid_queued` rows until full. Returns the number of the last message restored from `save`. */
  restore(save: number, dropped: number, rows?: Uint32Array): number {
    const load = new Uint32Array(ChannelLoad.size / 4);
    setU64(load, ChannelLoad.snapshot, save);
    setU64(load, ChannelLoad.dropped, dropped);
    const count = (rows?.byteLength ?? 0) / QueuedRow.size;
    this.check(this.#core.plasmid_channel_restore(this.#at, this.token, load, rows ?? null, count));
    return load[ChannelLoad.restored / 4]!;
  }

  purge(): number {
    this.#clock.fakeTime();
    return this.check(this.#core.plasmid_channel_purge(this.#at, this.token));
  }

  /** @throws LockTimeoutError if a stuck lock postpones the call, which would be lost if this process exited first. */
  end(): void {
    if (this.check(this.#core.plasmid_channel_end(this.#at, this.token)) === POSTPONED) this.state();
  }

  state(): Record<Exclude<keyof typeof ChannelState, "size">, number> {
    this.#followMove();
    this.#clock.fakeTime();
    this.check(this.#core.plasmid_channel_look(this.#at, this.token));
    const { dataWords } = this.segment;
    return {
      dropped: u64(dataWords, ChannelState.dropped),
      length: dataWords[ChannelState.length / 4]!,
      receivers: dataWords[ChannelState.receivers / 4]!,
      delayed: dataWords[ChannelState.delayed / 4]!,
      running: dataWords[ChannelState.running / 4]!,
      firstSentS: dataWords[ChannelState.firstSentS / 4]!,
    };
  }

  /** True if the channel has a message that no receiver has fetched. */
  get hasReadyMessage(): boolean {
    return this.words.length > 0 && Atomics.load(this.words, ChannelHeader.ready / 4) !== 0;
  }

  /** True if a sender is waiting for room, and removing one message from the channel would wake it. */
  get hasWaitingSender(): boolean {
    const { words } = this;
    if (words.length === 0 || Atomics.load(words, ChannelHeader.waitingSenders / 4) === 0) return false;
    const capacity = words[ChannelHeader.capacity / 4]!;
    return capacity < SMALL_CAPACITY || Atomics.load(words, ChannelHeader.ready / 4) <= capacity >> 2;
  }

  get hasEnded(): boolean {
    // A move to a larger structure marks the old one as ended, so follow any move and check again.
    if (this.words[ChannelHeader.ended / 4] !== 1) return false;
    this.#followMove();
    return this.words[ChannelHeader.ended / 4] === 1;
  }

  /** Calls the core only if the channel has ended. */
  get isDestroyed(): boolean {
    return this.hasEnded && !this.structures.exists(this.#structure);
  }

  /** @throws ChannelEndedError if the channel was destroyed. */
  checkExists(): void {
    if (this.isDestroyed) throw this.ended("was destroyed");
  }

  /** Returns `code`, or throws the matching error if it is negative. */
  check(code: number): number {
    if (code < 0) throw this.failure(code);
    return code;
  }

  failure(code: number): Error {
    return code === Code.FREED || code === Code.LOST ? this.ended("was destroyed") : this.segment.failure(code);
  }

  ended(how: string): ChannelEndedError {
    return new ChannelEndedError(`the channel ${JSON.stringify(this.name)} ${how}`, { store: this.segment.name });
  }
}
