import { expect } from "bun:test";
import type { ChannelOptions } from "../../src/channel/index.ts";

/** The messages that a receiver has, as the model says. */
export interface ModelReceiver {
  leases: boolean;
  /** Leased messages that are not done. */
  jobs: { number: number }[];
  /** In a channel that fans out: its own messages, and those that it gave back. */
  queue: number[];
  again: number[];
}

/** The expected messages of the channel. Messages are numbered in the order in which they are sent. */
export class Model<R extends ModelReceiver> {
  sent = 0;
  dropped = 0;
  /** Messages that no receiver has had. */
  queue: number[] = [];
  /** Messages that came back. They may arrive before or after the others. */
  again: number[] = [];
  readonly receivers: R[] = [];
  readonly options: Required<ChannelOptions>;

  constructor(options: Required<ChannelOptions>) {
    this.options = options;
  }

  get fansOut(): boolean {
    return this.options.mode === "fanout";
  }

  get length(): number {
    if (this.fansOut) return new Set(this.receivers.flatMap(({ queue }) => queue)).size;
    return this.queue.length + this.again.length + this.receivers.flatMap(({ jobs }) => jobs).length;
  }

  /** Whether the next send drops a message. */
  get isDropping(): boolean {
    return this.length === this.options.capacity && this.options.overflow === "drop-oldest";
  }

  /** The messages that a receiver may get next. */
  next(receiver: R): number[] {
    const { queue, again } = this.fansOut ? receiver : this;
    return [...queue.slice(0, 1), ...again];
  }

  /** A receiver has got the message. */
  take(receiver: R, number: number): void {
    const { queue, again } = this.fansOut ? receiver : this;
    const list = again.includes(number) ? again : queue;
    list.splice(list.indexOf(number), 1);
  }

  /** The message has ended. */
  remove(number: number): void {
    for (const list of [this.queue, this.again]) if (list.includes(number)) list.splice(list.indexOf(number), 1);
  }

  /** The leased messages of a receiver go to the others. */
  leave(receiver: R): void {
    this.receivers.splice(this.receivers.indexOf(receiver), 1);
    if (!this.fansOut) this.again.push(...receiver.jobs.map(({ number }) => number));
  }

  /** Ends the oldest message that no program has. */
  drop(): boolean {
    const lists = this.fansOut ? this.receivers.map(({ queue }) => queue) : [this.queue, this.again];
    const oldest = Math.min(...lists.flat());
    for (const list of lists) if (list.includes(oldest)) list.splice(list.indexOf(oldest), 1);
    this.dropped++;
    return oldest !== Infinity;
  }

  /** Returns false if the channel refuses the message. */
  send(): boolean {
    const { capacity, overflow } = this.options;
    const number = this.sent;
    if (this.fansOut && this.receivers.length === 0) return ++this.sent > 0;
    if (this.length === capacity && overflow !== "drop-oldest") return false;
    this.sent++;
    if (this.isDropping && !this.drop()) return true;
    if (this.fansOut) for (const { queue } of this.receivers) queue.push(number);
    else this.queue.push(number);
    return true;
  }
}

/** Small messages are copied, and large ones are read in place. */
export function messageOf(number: number): unknown {
  return number % 4 === 3 ? { number, bytes: new Uint8Array(40_000).fill(number) } : { number, bytes: undefined };
}

/** Checks a message, and returns its number. */
export function numberOf(value: unknown): number {
  const { number, bytes } = value as { number: number; bytes: Uint8Array | undefined };
  if (number % 4 === 3) expect([bytes!.length, bytes![0], bytes!.at(-1)]).toEqual([40_000, number % 256, number % 256]);
  return number;
}
