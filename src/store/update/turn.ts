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

/**
 * Only an "async" update waits for the turns of its own thread. Those can't end while the thread blocks, and one of them
 * may be waiting for a "nested" update, which an update's function has started.
 */
type TurnKind = "blocking" | "async" | "nested";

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
  readonly #deps: TurnDeps;
  readonly #contentions: Contentions;
  readonly #name: string;
  readonly #kind: TurnKind;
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
  /** When the first failed attempt began. */
  #failingSince = Infinity;
  #wastedMs = 0;
  #longestMs = 0;
  #lostTurns = 0;
  #hasClaimed = false;

  constructor(deps: TurnDeps, contentions: Contentions, name: string, kind: TurnKind) {
    this.#deps = deps;
    this.#contentions = contentions;
    this.#name = name;
    this.#kind = kind;
    this.#contention = contentions.find(name);
    if (this.#contention !== undefined) this.#inherit(this.#contention);
  }

  get hasTicket(): boolean {
    return this.#ticket !== 0;
  }

  /** Blocks until an attempt may begin. */
  wait(): void {
    if (this.#hasWastedEnough) this.#enqueue();
    if (!this.mayPut()) this.#block();
    this.#begin();
  }

  /** Like `wait`, but returns a promise if it has to wait. `deadline` is a `now()` time. */
  waitAsync(options: WaitOptions, deadline: number): Promise<void> | undefined {
    if (this.#hasWastedEnough) this.#enqueue();
    if (!this.mayPut()) return this.#watch(options, deadline);
    this.#begin();
    return undefined;
  }

  /** Whether the attempt may store its result: false if another update's turn has begun meanwhile. */
  mayPut(minHoldMs = 0): boolean {
    return this.#isNext(this.#kind === "async" ? ASYNC : 0, minHoldMs);
  }

  /** Takes or renews the turn, so that no other update repeats or invalidates long work. False if another is ahead. */
  claim(): boolean {
    this.#enqueue();
    this.#hasClaimed = true;
    return this.mayPut(this.#kind === "blocking" ? TURN_MS.merge.blocking : TURN_MS.merge.async);
  }

  /**
   * Records a failed attempt.
   *
   * @throws TimedOutError at `deadline`, or once attempts have failed for both `MAX_LOST_TURNS` and `limitMs`.
   */
  lost(limitMs: number, deadline = Infinity): void {
    const time = now();
    this.#failingSince = Math.min(this.#failingSince, this.#attemptAt);
    const ms = this.#endAttempt(this.#collided(), time);
    this.#sliceEnd = 0;
    this.#wastedMs += ms;
    this.#longestMs = Math.max(this.#longestMs, ms);
    if (this.#ticket !== 0) this.#lostTurns++;
    if (time < deadline && (this.#lostTurns < MAX_LOST_TURNS || time - this.#failingSince < limitMs)) return;
    throw new TimedOutError(
      "the name changed during every attempt to update it",
      { store: this.#deps.segment.name, object: JSON.stringify(this.#name) },
      "Don't write to the name from within the function, and let the other writers use update instead of put.",
    );
  }

  [Symbol.dispose](): void {
    const { segment } = this.#deps;
    const contention = this.#contention;
    if (contention !== undefined && this.#attemptAt !== 0) this.#finish(contention);
    if (this.#ticket !== 0) segment.core.plasmid_turn_end(segment.at, this.#ticket);
    // Only now, because the process that was just woken may have run on this core.
    if (contention !== undefined) contention.endedAt = now();
  }

  #begin(): void {
    this.#attemptAt = now();
    if (this.#ticket === 0 || this.#sliceEnd !== 0) return;
    const waitedMs = this.#attemptAt - this.#enqueuedAt;
    this.#sliceEnd = this.#attemptAt + Math.min(Math.max(TURN_MS.slice, waitedMs / 2), TURN_MS.maxSlice);
  }

  #inherit(contention: Contention): void {
    const time = now();
    contention.noteBegin(time);
    if (time >= contention.sliceEnd) this.#contentions.release(contention);
    if (contention.ticket === 0) return;
    this.#ticket = contention.ticket;
    this.#sliceEnd = contention.sliceEnd;
    contention.ticket = 0;
  }

  #finish(contention: Contention): void {
    const time = now();
    this.#endAttempt(contention, time);
    if (this.#ticket === 0 || time >= this.#sliceEnd || !contention.isBackToBack) return;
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
    contention.noteAttempt(ms);
    this.#attemptAt = 0;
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
    return Math.min(3 * (this.#contention?.usualMs ?? 0) + TURN_MS.brief, TURN_MS.slack);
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
    const poll = () => (isNext = (this.#kind === "nested" && this.mayPut()) || this.#isNext(WATCH));
    for (const enqueueAt = this.#enqueueTime(); !isNext;) {
      const time = now();
      if (time >= deadline)
        throw new TimedOutError("waiting for other updates took longer than the timeout", { store: segment.name });
      if (time >= enqueueAt) this.#enqueue();
      await waits.until(poll, { signal, timeout: TURN_MS.poll.async });
    }
    this.#begin();
  }
}
