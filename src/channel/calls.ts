import { Code } from "../native/code.ts";
import { ChannelHeader, ChannelState, u64 } from "../native/layout.ts";
import type { Segment } from "../native/segment.ts";
import type { SharedStructure, SharedStructures } from "../store/shared/structures.ts";
import { ChannelEndedError, ChannelFullError } from "./errors.ts";

/** `PLASMID_CHANNEL_ENDED`: the result of a send or receive on a channel that has ended. */
export const ENDED = 0x7fffffff;

/** `PLASMID_CHANNEL_PARTIES`: the maximum number of receivers of one channel. */
const MAX_RECEIVERS = 64;

/** A channel this large or larger wakes blocked senders only when three quarters empty (`SMALL` in channel.c). */
const SMALL_CAPACITY = 64;

/** Wraps the core's functions for one channel: see plasmid.h. */
export class ChannelCalls {
  readonly name: string;
  readonly structures: SharedStructures;
  readonly segment: Segment;
  readonly token: number;
  /** The channel's shared memory. Receivers update the state of their messages in it directly. */
  readonly words: Int32Array;
  readonly #structure: SharedStructure;
  readonly #core: Segment["core"];
  readonly #at: Segment["at"];

  constructor(structures: SharedStructures, structure: SharedStructure, name: string) {
    this.name = name;
    this.structures = structures;
    this.segment = structures.segment;
    this.token = structure.token;
    this.words = new Int32Array(structure.buffer);
    this.#structure = structure;
    this.#core = this.segment.core;
    this.#at = this.segment.at;
  }

  /** Releases this handle. The channel stays in the store. */
  close(): void {
    this.segment.detachAndRelease(this.words.buffer as ArrayBuffer);
  }

  /** Registers a receiver or a waiting sender, and returns its table row. A sender gets 0 if the table is full. */
  join(sends: boolean): number {
    const row = this.#core.plasmid_channel_join(this.#at, this.token, sends ? 1 : 0);
    if (row !== Code.TABLE_FULL) return this.check(row);
    if (sends) return 0;
    const what = `the channel ${JSON.stringify(this.name)} has ${MAX_RECEIVERS} receivers`;
    throw new ChannelFullError(what, { store: this.segment.name }, "End some of the loops over it first.");
  }

  /** Unregisters a receiver or a waiting sender. No-op if the store is already closed or destroyed. */
  leave(row: number, sends: boolean): void {
    this.#core.plasmid_channel_leave(this.#at, this.token, row, sends ? 1 : 0);
  }

  /** Sends `count` messages that start at offset `from` of the exchange area, the buffer shared with native code. */
  send(sender: number, from: number, count: number): number {
    return this.#core.plasmid_channel_send(this.#at, this.token, sender, from, count);
  }

  receive(receiver: number, limit: number, waits: boolean): number {
    return this.check(this.#core.plasmid_channel_receive(this.#at, this.token, receiver, limit, waits ? 1 : 0));
  }

  settle(receiver: number, row: number, again: boolean): boolean {
    return this.#core.plasmid_channel_settle(this.#at, this.token, receiver, row, again ? 1 : 0) === 1;
  }

  end(): void {
    this.check(this.#core.plasmid_channel_end(this.#at, this.token));
  }

  state(): { dropped: number; length: number; receivers: number } {
    this.check(this.#core.plasmid_channel_look(this.#at, this.token));
    const { dataWords } = this.segment;
    return {
      dropped: u64(dataWords, ChannelState.dropped),
      length: dataWords[ChannelState.length / 4]!,
      receivers: dataWords[ChannelState.receivers / 4]!,
    };
  }

  /** True if the channel has a message that no receiver has fetched. */
  get hasReadyMessage(): boolean {
    return Atomics.load(this.words, ChannelHeader.ready / 4) !== 0;
  }

  /** True if a sender is waiting for room, and removing one message from the channel would wake it. */
  get hasWaitingSender(): boolean {
    const { words } = this;
    if (Atomics.load(words, ChannelHeader.waitingSenders / 4) === 0) return false;
    const capacity = words[ChannelHeader.capacity / 4]!;
    return capacity < SMALL_CAPACITY || Atomics.load(words, ChannelHeader.ready / 4) <= capacity >> 2;
  }

  /** @throws ChannelEndedError if the channel was destroyed. Calls the core only if the channel has ended. */
  checkExists(): void {
    if (this.words[ChannelHeader.ended / 4] !== 1 || this.structures.exists(this.#structure)) return;
    throw this.ended("was destroyed");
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
