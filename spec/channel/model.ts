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
  /** Messages that were sent or retried with a delay, in the order in which they are due. */
  delayed: number[] = [];
  /** The messages in the order in which they joined the end of the queue. */
  arrivals: number[] = [];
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
    return this.waiting.length + this.receivers.flatMap(({ jobs }) => jobs).length;
  }

  /** The messages of a queue that no receiver has. */
  get waiting(): number[] {
    return [...this.queue, ...this.again, ...this.delayed];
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

  /** A receiver has given back the message. */
  retry(receiver: R, number: number, isDelayed: boolean): void {
    (isDelayed ? this.delayed : this.fansOut ? receiver.again : this.again).push(number);
  }

  /** All delays have expired. */
  tick(): void {
    this.arrivals = [...this.arrivals.filter(number => !this.delayed.includes(number)), ...this.delayed];
    this.queue.push(...this.delayed.splice(0));
  }

  /** The leased messages of a receiver go to the others. */
  leave(receiver: R): void {
    this.receivers.splice(this.receivers.indexOf(receiver), 1);
    if (!this.fansOut) this.again.push(...receiver.jobs.map(({ number }) => number));
  }

  /** Ends the oldest message that no program has, or else the delayed one that is due first. */
  drop(): boolean {
    const lists = this.fansOut ? this.receivers.map(({ queue }) => queue) : [this.queue, this.again];
    const oldest = this.arrivals.find(number => lists.flat().includes(number)) ?? this.delayed.shift() ?? Infinity;
    for (const list of lists) if (list.includes(oldest)) list.splice(list.indexOf(oldest), 1);
    this.dropped++;
    return oldest !== Infinity;
  }

  /** Returns false if the channel refuses the message. */
  send(isDelayed = false): boolean {
    const { capacity, overflow } = this.options;
    const number = this.sent;
    if (this.fansOut && this.receivers.length === 0) return ++this.sent > 0;
    if (this.length === capacity && overflow !== "drop-oldest") return false;
    this.sent++;
    if (this.isDropping && !this.drop()) return true;
    this.arrivals.push(number);
    if (this.fansOut) for (const { queue } of this.receivers) queue.push(number);
    else (isDelayed ? this.delayed : this.queue).push(number);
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
