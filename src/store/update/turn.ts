import { attempt } from "../../base/attempt.ts";
import { TimedOutError } from "../../base/errors.ts";
import type { Governor } from "../../gc/governor.ts";
import type { Segment } from "../../native/segment.ts";
import { now } from "../../runtime/time/clock.ts";
import type { Refs } from "../refs.ts";
import { TURN_MS } from "../timeouts.ts";
import { BlockingCall } from "../wait/thread-waits.ts";
import type { WaitOptions } from "../wait/wait-options.ts";
import type { WaitQueue } from "../wait/wait-queue.ts";
import type { Contention, Contentions } from "./contention.ts";

/** `PLASMID_TURN_ASYNC` and `PLASMID_TURN_WATCH`. */
const ASYNC = -1;
const WATCH = -2;

/** The number of attempts that must fail during an update's own turn before it may time out. */
const MAX_LOST_TURNS = 10;

export interface TurnDeps {
  readonly segment: Segment;
  readonly refs: Refs;
  readonly gc: Governor;
  readonly waits: WaitQueue;
}

/**
 * Decides when one update may make an attempt. Updates race freely until they collide. They then queue for a turn,
 * during which the name's other updates wait; cheap ones only after wasting some time. See `plasmid_turn_wait`.
 */
export class Turn implements Disposable {
  /** Set if this Store's next update of the name is waiting already. */
  hasSuccessor = false;
  /** Whether the turn was inherited from a batch. Its callers then return one by one, and are worth waiting for. */
  expectsBatch = false;
  readonly #deps: TurnDeps;
  readonly #contentions: Contentions;
  readonly #name: string;
  /** Undefined until updates of the name have collided. */
  #contention: Contention | undefined;
  /** 0 unless this update is in the core's queue. */
  #ticket = 0;
  /** When it drew that ticket, unless it has inherited it. */
  #enqueuedAt = Infinity;
  /** 0 until the ticket has had its turn. */
  #sliceEnd = 0;
  /** 0 between attempts. */
  #attemptAt = 0;
  #readMs = 0;
  /** 0 until the attempt begins to store its result. Like `#readMs`, it is only measured under contention. */
  #putAt = 0;
  #wastedMs = 0;
  #longestMs = 0;
  #lostTurns = 0;
  #hasClaimed = false;

  constructor(deps: TurnDeps, contentions: Contentions, name: string) {
    this.#deps = deps;
    this.#contentions = contentions;
    this.#name = name;
    this.#contention = contentions.find(name);
    if (this.#contention !== undefined) this.#inherit(this.#contention);
  }

  get hasTicket(): boolean {
    return this.#ticket !== 0;
  }

  /** Blocks until an attempt may begin. */
  wait(): void {
    if (this.#hasWastedEnough) this.#enqueue();
    if (!this.#isNext(0)) this.#block();
    this.begin();
  }

  /** Like `wait`, but returns a promise if it has to wait. `deadline` is a `now()` time. */
  waitAsync(options: WaitOptions, deadline: number): Promise<void> | undefined {
    if (this.#hasWastedEnough) this.#enqueue();
    if (!this.#isNext(ASYNC)) return this.#watch(options, deadline);
    this.begin();
    return undefined;
  }

  /** Begins an attempt without waiting. */
  begin(): void {
    this.#attemptAt = now();
    this.expectsBatch = false;
    if (this.#ticket === 0 || this.#sliceEnd !== 0) return;
    const waitedMs = this.#attemptAt - this.#enqueuedAt;
    this.#sliceEnd = this.#attemptAt + Math.min(Math.max(TURN_MS.slice, waitedMs / 2), TURN_MS.maxSlice);
  }

  /** Call before the function. */
  noteRead(): void {
    if (this.#contention !== undefined) this.#readMs = now() - this.#attemptAt;
  }

  /** Whether the attempt may store its result: false if another update's turn has begun meanwhile. */
  mayPut(isAsync = false): boolean {
    const mayPut = this.#isNext(isAsync ? ASYNC : 0);
    if (mayPut && this.#contention !== undefined) this.#putAt = now();
    return mayPut;
  }

  /** Records whether the put has served several updates. */
  noteBatch(isShared: boolean): void {
    if (this.#contention !== undefined) this.#contention.wasBatch = isShared;
  }

  /** Takes or renews the turn, so that no other update repeats or invalidates long work. False if another is ahead. */
  claim(isAsync: boolean): boolean {
    this.#enqueue();
    this.#hasClaimed = true;
    return isAsync ? this.#isNext(ASYNC, TURN_MS.merge.async) : this.#isNext(0, TURN_MS.merge.blocking);
  }

  /** Records a failed attempt. @throws TimedOutError after both `MAX_LOST_TURNS` and `limitMs` of failed attempts. */
  lost(limitMs: number): void {
    const ms = this.#endAttempt(this.#collided(), now());
    this.#sliceEnd = 0;
    this.#wastedMs += ms;
    this.#longestMs = Math.max(this.#longestMs, ms);
    if (this.#ticket === 0 || ++this.#lostTurns < MAX_LOST_TURNS || this.#wastedMs < limitMs) return;
    throw new TimedOutError(
      "the name changed during every attempt to update it",
      { store: this.#deps.segment.name, object: JSON.stringify(this.#name) },
      "Don't write to the name from within the function, and let the other writers use update instead of put.",
    );
  }

  /** Gives up the turn, or the place in the queue. */
  leave(): void {
    const { segment } = this.#deps;
    if (this.#ticket !== 0) segment.core.plasmid_turn_end(segment.at, this.#ticket);
    this.#ticket = 0;
  }

  [Symbol.dispose](): void {
    const contention = this.#contention;
    if (contention !== undefined && this.#attemptAt !== 0) this.#finish(contention);
    if (this.#ticket !== 0) this.leave();
    // Only now, because the process that was just woken may have run on this core.
    if (contention !== undefined) contention.endedAt = now();
  }

  #inherit(contention: Contention): void {
    const time = now();
    contention.noteBegin(time);
    if (time >= contention.sliceEnd) this.#contentions.release(contention);
    if (contention.ticket === 0) return;
    this.#ticket = contention.ticket;
    this.#sliceEnd = contention.sliceEnd;
    this.expectsBatch = contention.wasBatch;
    contention.ticket = 0;
    contention.wasBatch = false;
  }

  #finish(contention: Contention): void {
    const time = now();
    this.#endAttempt(contention, time);
    if (this.#ticket === 0 || time >= this.#sliceEnd || !(this.hasSuccessor || contention.isBackToBack)) return;
    if (this.#longestMs > 0 || this.#hasClaimed) {
      // Shorten the turn, because the next update may never come.
      this.#longestMs = 0;
      if (!attempt(() => this.#isNext(ASYNC))) return;
    }
    this.#contentions.keep(contention, this.#ticket, this.#sliceEnd);
    this.#ticket = 0;
  }

  #endAttempt(contention: Contention, time: number): number {
    const ms = time - this.#attemptAt;
    contention.noteAttempt(ms, this.#readMs + (this.#putAt === 0 ? this.#readMs : time - this.#putAt));
    this.#attemptAt = this.#putAt = 0;
    return ms;
  }

  #collided(): Contention {
    this.#contention ??= this.#contentions.add(this.#name);
    return this.#contention;
  }

  get #hasWastedEnough(): boolean {
    return this.#wastedMs > 0 && (this.#wastedMs >= TURN_MS.wasted || !this.#collided().isCheap);
  }

  /** Returns when an update that finds another's turn takes a ticket. */
  #enqueueTime(): number {
    return this.#collided().isCheap ? now() + TURN_MS.patience : 0;
  }

  #enqueue(): void {
    const { segment } = this.#deps;
    if (this.#ticket !== 0) return;
    this.#ticket = segment.check(segment.core.plasmid_turn_ticket(segment.at));
    this.#enqueuedAt = now();
  }

  #isNext(blockMs: number, minHoldMs = 0): boolean {
    const { segment, refs } = this.#deps;
    const holdMs = this.#ticket === 0 ? 0 : Math.max(minHoldMs, Math.ceil(this.#holdMs));
    const nameBytes = refs.writeName(this.#name);
    return segment.check(segment.core.plasmid_turn_wait(segment.at, nameBytes, this.#ticket, holdMs, blockMs)) === 1;
  }

  get #holdMs(): number {
    if (this.#longestMs > 0) return 2 * this.#longestMs + TURN_MS.slack;
    // The first attempt gets time for a large value, but a slow function must not stop everyone else each time.
    return 3 * (this.#contention?.storeMs ?? 0) + TURN_MS.brief;
  }

  #block(): void {
    using call = new BlockingCall();
    this.#contentions.releaseAll();
    for (const enqueueAt = this.#enqueueTime(); ;) {
      if (now() >= enqueueAt) this.#enqueue();
      if (this.#isNext(Math.ceil(call.nextSleepMs(now() + TURN_MS.poll.blocking)))) return;
      // The update whose turn it is may be waiting for space.
      this.#deps.gc.serveRequest();
    }
  }

  async #watch({ signal }: WaitOptions, deadline: number): Promise<void> {
    const { segment, waits } = this.#deps;
    let isNext = false;
    const poll = () => (isNext = this.#isNext(WATCH));
    for (const enqueueAt = this.#enqueueTime(); !isNext;) {
      const time = now();
      if (time >= deadline)
        throw new TimedOutError("waiting for other updates took longer than the timeout", { store: segment.name });
      if (time >= enqueueAt) this.#enqueue();
      await waits.until(poll, { signal, timeout: TURN_MS.poll.async });
    }
    this.begin();
  }
}
