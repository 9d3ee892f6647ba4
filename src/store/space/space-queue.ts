import type { Segment } from "../../native/segment.ts";
import type { Waker } from "../wait/wait-queue.ts";

/**
 * This thread's FIFO queue of callers waiting for space. The core orders waiters across threads and processes: it
 * tracks the head of each thread's queue, and reserves free space for the earliest one.
 */
export class SpaceQueue {
  readonly #segment: Segment;
  /** Bytes needed, by ticket. */
  readonly #callers = new Map<number, number>();
  /** The callers that need no poll until one ahead of them leaves, by ticket. */
  readonly #parked = new Map<number, Waker>();
  /** No caller needs less. */
  #minBytes = Infinity;

  constructor(segment: Segment) {
    this.#segment = segment;
  }

  /** Enqueues a caller that needs `bytes`, and returns its ticket. */
  join(bytes: number): number {
    const ticket = this.#segment.check(this.#segment.core.plasmid_queue(this.#segment.at));
    this.#minBytes = this.#callers.size === 0 ? bytes : Math.min(this.#minBytes, bytes);
    this.#callers.set(ticket, bytes);
    return ticket;
  }

  isFirst(ticket: number): boolean {
    return this.#callers.keys().next().value === ticket;
  }

  /**
   * Whether a queued caller should try to allocate now: it is first in the queue, or needs less space than everyone
   * ahead of it. The core only lets a later caller use space that the first one is not waiting for.
   */
  mayFit(ticket: number, bytes: number): boolean {
    for (const [other, needed] of this.#callers) if (other === ticket || needed <= bytes) return other === ticket;
    return false;
  }

  /** Sets aside a caller for which `mayFit` is false, until `unpark` returns it. */
  park(ticket: number, waker: Waker): void {
    this.#parked.set(ticket, waker);
  }

  /** Returns the parked callers for which `mayFit` has become true. */
  unpark(): Waker[] {
    const wakers: Waker[] = [];
    let minAhead = Infinity;
    for (const [ticket, bytes] of this.#callers) {
      if (this.#parked.size === 0 || minAhead <= this.#minBytes) break;
      const waker = bytes < minAhead ? this.#parked.get(ticket) : undefined;
      minAhead = Math.min(minAhead, bytes);
      if (waker === undefined) continue;
      this.#parked.delete(ticket);
      wakers.push(waker);
    }
    return wakers;
  }

  /** Runs a queued caller's allocation attempt. Only the first caller may use the space reserved for waiters. */
  attempt(ticket: number, attempt: () => number): number {
    const { core, at } = this.#segment;
    if (!this.isFirst(ticket)) return attempt();
    this.#segment.check(core.plasmid_queue_try(at, ticket));
    const code = attempt();
    core.plasmid_queue_try(at, 0);
    return code;
  }

  /** Dequeues a caller. Returns true if another caller became the head and should retry. */
  leave(ticket: number): boolean {
    const wasFirst = this.isFirst(ticket);
    this.#callers.delete(ticket);
    this.#parked.delete(ticket);
    if (this.#callers.size === 0) this.#segment.core.plasmid_queue_leave(this.#segment.at);
    return wasFirst && this.#callers.size > 0;
  }
}
