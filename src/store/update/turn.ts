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
import { Contention } from "./contention.ts";

/** `PLASMID_TURN_ASYNC` and `PLASMID_TURN_WATCH`. */
const ASYNC = -1;
const WATCH = -2;

/** The number of attempts that must fail during an update's own turn before it may time out. */
const MAX_LOST_TURNS = 10;
/** An attempt that takes longer than its turn counts as this many of them. */
const OUTLASTED_TURN_WEIGHT = 3;
/** The history of all names is dropped when more have been contended. */
const MAX_CONTENDED_NAMES = 256;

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
  readonly #contentions: Map<string, Contention>;
  readonly #name: string;
  readonly #kind: TurnKind;
  /** Undefined until updates of the name have collided. */
  #contention: Contention | undefined;
  /** 0 unless this update is in the core's queue. */
  #ticket = 0;
  /** When it drew that ticket; undefined once that has had its turn. */
  #enqueuedAt: number | undefined;
  /** 0 between attempts. */
  #attemptAt = 0;
  /** When the first failed attempt began. */
  #failingSince = Infinity;
  #wastedMs = 0;
  #longestMs = 0;
  #lostTurns = 0;

  constructor(deps: TurnDeps, contentions: Map<string, Contention>, name: string, kind: TurnKind) {
    this.#deps = deps;
    this.#contentions = contentions;
    this.#name = name;
    this.#kind = kind;
    this.#contention = contentions.size === 0 ? undefined : contentions.get(name);
    this.#ticket = this.#contention?.begin(now()) ?? 0;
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
    const ms = time - this.#attemptAt;
    this.#collided().noteAttempt(ms);
    this.#attemptAt = 0;
    this.#wastedMs += ms;
    // A function that waits for another process's update outlasts every turn, and each is twice as long as the last.
    if (this.#ticket !== 0) this.#lostTurns += this.#longestMs > 0 && ms > this.#holdMs ? OUTLASTED_TURN_WEIGHT : 1;
    this.#longestMs = Math.max(this.#longestMs, ms);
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
    if (this.#enqueuedAt === undefined) return;
    const sliceMs = Math.min(Math.max(TURN_MS.slice, (this.#attemptAt - this.#enqueuedAt) / 2), TURN_MS.maxSlice);
    this.#collided().sliceEnd = this.#attemptAt + sliceMs;
    this.#enqueuedAt = undefined;
  }

  #finish(contention: Contention): void {
    const time = now();
    contention.noteAttempt(time - this.#attemptAt);
    if (this.#ticket === 0 || time >= contention.sliceEnd || !contention.isBackToBack) return;
    // Shorten the turn, because the next update may never come.
    this.#longestMs = 0;
    if (!attempt(() => this.#isNext(ASYNC))) return;
    contention.keep(this.#ticket);
    this.#ticket = 0;
  }

  #collided(): Contention {
    if (this.#contention !== undefined) return this.#contention;
    if (this.#contentions.size === MAX_CONTENDED_NAMES) this.#contentions.clear();
    this.#contention = this.#contentions.getOrInsertComputed(this.#name, () => new Contention(this.#deps.segment));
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
    for (const contention of this.#contentions.values()) contention.release();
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
