import { Code } from "../native/code.ts";
import { ChannelHeader, ChannelState, u64 } from "../native/layout.ts";
import type { Segment } from "../native/segment.ts";
import type { SharedStructure, SharedStructures } from "../store/shared/structures.ts";
import { ChannelEndedError, ChannelFullError } from "./errors.ts";

/** `PLASMID_CHANNEL_ENDED`. */
export const ENDED = 0x7fffffff;

/** `PLASMID_CHANNEL_PARTIES`. */
const MOST_RECEIVERS = 64;

/** `SMALL` in csrc/object/channel.c. Larger channels wake their senders when a quarter of their messages is left. */
const SMALL_CAPACITY = 64;

/** The calls of one channel: see plasmid.h. */
export class ChannelCalls {
  readonly name: string;
  readonly structures: SharedStructures;
  readonly segment: Segment;
  readonly token: number;
  /** The whole structure. A receiver changes the state of its messages there. */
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

  /** Releases the structure, which stays in the store. */
  close(): void {
    this.segment.detachAndRelease(this.words.buffer as ArrayBuffer);
  }

  /** Returns the row of a new receiver, or of a sender that waits. A sender without a row gets 0. */
  join(sends: boolean): number {
    const row = this.#core.plasmid_channel_join(this.#at, this.token, sends ? 1 : 0);
    if (row !== Code.TABLE_FULL) return this.check(row);
    if (sends) return 0;
    const what = `the channel ${JSON.stringify(this.name)} has ${MOST_RECEIVERS} receivers`;
    throw new ChannelFullError(what, { store: this.segment.name }, "End some of the loops over it first.");
  }

  /** Also for a store that is closed or destroyed: then there is nothing to leave. */
  leave(row: number, sends: boolean): void {
    this.#core.plasmid_channel_leave(this.#at, this.token, row, sends ? 1 : 0);
  }

  /** Sends `count` messages, which begin at `from` in the exchange's data. */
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

  look(): { dropped: number; length: number; receivers: number } {
    this.check(this.#core.plasmid_channel_look(this.#at, this.token));
    const { dataWords } = this.segment;
    return {
      dropped: u64(dataWords, ChannelState.dropped),
      length: dataWords[ChannelState.length / 4]!,
      receivers: dataWords[ChannelState.receivers / 4]!,
    };
  }

  /** True if the channel has a message that no receiver has. */
  get hasReadyMessage(): boolean {
    return Atomics.load(this.words, ChannelHeader.ready / 4) !== 0;
  }

  /** True if a sender waits for place, and a free one would wake it. */
  get hasWaitingSender(): boolean {
    const { words } = this;
    if (Atomics.load(words, ChannelHeader.waitingSenders / 4) === 0) return false;
    const capacity = words[ChannelHeader.capacity / 4]!;
    return capacity < SMALL_CAPACITY || Atomics.load(words, ChannelHeader.ready / 4) <= capacity >> 2;
  }

  /** @throws ChannelEndedError if the channel was destroyed. Only one that has ended costs a call. */
  checkExists(): void {
    if (this.words[ChannelHeader.ended / 4] !== 1 || this.structures.isThere(this.#structure)) return;
    throw this.ended("was destroyed");
  }

  /** @throws the error of a negative code. */
  check(code: number): number {
    if (code >= 0) return code;
    if (code === Code.FREED || code === Code.LOST) throw this.ended("was destroyed");
    throw this.segment.failure(code);
  }

  ended(how: string): ChannelEndedError {
    return new ChannelEndedError(`the channel ${JSON.stringify(this.name)} ${how}`, { store: this.segment.name });
  }
}
