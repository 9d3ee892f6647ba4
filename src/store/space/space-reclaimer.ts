import { timeouts } from "../../base/timeouts.ts";
import type { Governor } from "../../gc/governor.ts";
import { Code } from "../../native/code.ts";
import { isFull, isOutOfSpace } from "../../native/failure.ts";
import { withNormalLockWaits } from "../../native/lock-waits.ts";
import type { Segment } from "../../native/segment.ts";
import { coalesced, now } from "../../runtime/time/clock.ts";
import { statsOf } from "../admin/stats.ts";
import { FULL_TIMEOUT_MS, OVERFLOW_DELAY_MS, SPACE_POLL_MS } from "../timeouts.ts";
import { OVERFLOWS, RENEWS, type SpaceOptions } from "../wait/wait-options.ts";
import { type WaitQueue, Waker } from "../wait/wait-queue.ts";
import { Overflow } from "./overflow.ts";
import { ReclaimSteps } from "./reclaim-steps.ts";
import { RefHolders } from "./ref-holders.ts";
import { SpaceQueue } from "./space-queue.ts";
import { SpaceReuse } from "./space-reuse.ts";

/** If the last garbage collection was less than this long ago, try spilling to disk before collecting again. */
const RECENT_MS = 1000;

export interface SpaceSettings {
  readonly fullTimeoutMs: number | undefined;
  /** The maximum number of bytes that may be moved to private memory. Default: `defaultPrivateViews()`. */
  readonly privateViews: number | undefined;
}

/**
 * Reclaims space for an object that does not fit, in the order that the README gives, and does the waiting. A blocking
 * write waits in the core, and an asynchronous one on the event loop.
 */
export class SpaceReclaimer {
  /** Reclaims space before the store is full. */
  readonly reuse: SpaceReuse;
  readonly overflow: Overflow;
  readonly #segment: Segment;
  readonly #waits: WaitQueue;
  readonly #gc: Governor;
  readonly #fullTimeoutMs: number | undefined;
  readonly #steps: ReclaimSteps;
  readonly #queue: SpaceQueue;
  readonly #refHolders: RefHolders;
  /** How many waiters got their space at the head of this thread's queue. */
  #servedCount = 0;
  /** The last wait for a file that failed: when its stall began, and when it gave up. */
  #stall = { since: 0, until: -Infinity };

  constructor(segment: Segment, waits: WaitQueue, gc: Governor, { fullTimeoutMs, privateViews }: SpaceSettings) {
    this.#segment = segment;
    this.#waits = waits;
    this.#gc = gc;
    this.#fullTimeoutMs = fullTimeoutMs;
    this.#steps = new ReclaimSteps(segment, gc, privateViews);
    this.#queue = new SpaceQueue(segment);
    this.#refHolders = new RefHolders(segment);
    this.overflow = new Overflow(segment);
    this.reuse = new SpaceReuse(segment, gc, fullTimeoutMs ?? FULL_TIMEOUT_MS.usual);
  }

  /**
   * Reclaims space until `attempt`, which needs `bytes`, succeeds, and returns its last code. Blocks while spilling,
   * and for up to `fullTimeoutMs` on other processes. For a batch, `largest` is the size of its largest object.
   */
  reclaim(attempt: () => number, bytes: number, largest = bytes): number {
    const { core, at } = this.#segment;
    const needed = this.#spaceNeeded(bytes, largest);
    let code: number = Code.STORE_FULL;
    // Views move to private memory only after a collection, to avoid copying those that are garbage.
    if (now() - this.#gc.at < RECENT_MS) code = this.#steps.spill(attempt, needed === 0 ? attempt() : code, needed);
    code = this.#steps.run(attempt, code, needed, { collects: "shortage" });
    if (!isOutOfSpace(code)) return code;
    // Release what dead processes hold, then spill again: the collection may have made more objects spillable.
    core.plasmid_reap(at);
    // Count the other clients before retrying, not after: one could free space and exit between the two steps.
    const isAlone = core.plasmid_others(at) === 0;
    const again = () => this.#steps.run(attempt, attempt(), needed);
    code = again();
    if (isOutOfSpace(code)) code = this.#gc.retry("last-resort", again, code);
    if (isAlone) code = this.#steps.run(attempt, code, needed, { endsWeakPins: true });
    if (!isOutOfSpace(code)) return code;
    if (isAlone && !this.#steps.isUnannounced(code)) throw this.#steps.error(code, bytes);
    const ticket = this.#queue.join(bytes);
    try {
      code = this.#awaitOthers(() => this.#queue.attempt(ticket, attempt), code, needed, bytes);
      this.#countServed(ticket);
      return code;
    } finally {
      this.#leave(ticket);
    }
  }

  // Blocks until other processes have released enough space or the timeout expires. Returns the last attempt's code.
  #awaitOthers(attempt: () => number, shortage: number, needed: number, bytes: number): number {
    const { core, at } = this.#segment;
    const begin = now();
    let deadline = begin + (this.#fullTimeoutMs ?? FULL_TIMEOUT_MS.usual);
    const counts = shortage === Code.TABLE_FULL ? this.#refHolders.counts() : undefined;
    for (let extensions = 0; ;) {
      this.#gc.requestFromOthers();
      // Call the wait even if no time is left, because on timeout it releases the objects of dead processes.
      const left = Math.max(0, Math.ceil(deadline - now()));
      let timedOut = core.plasmid_wait_space(at, Math.min(left, SPACE_POLL_MS)) < 0 && now() >= deadline;
      // A process that is busy or has a large heap needs longer than the default to collect old versions or dropped refs.
      // Check before the attempt, because it may release them in between.
      const isLast = now() - begin >= FULL_TIMEOUT_MS.collecting;
      const isExpected = () => {
        if (counts) return this.#refHolders.expectsRelease(counts, isLast);
        if (shortage === Code.SPILL_LIMIT && !isLast && this.overflow.expectsRelease()) return true;
        return this.reuse.expectsRelease(isLast);
      };
      if (timedOut && this.#fullTimeoutMs === undefined && isExpected()) {
        timedOut = false;
        deadline = now() + SPACE_POLL_MS;
        // A holder that has collected recently ignores a request, so repeat it.
        this.#gc.requestFromOthers(extensions++ === 0 || counts !== undefined);
      }
      const code = this.#steps.run(attempt, attempt(), needed, { since: begin, endsWeakPins: timedOut || undefined });
      if (!isOutOfSpace(code)) return code;
      if (timedOut) throw this.#steps.error(code, bytes);
    }
  }

  /**
   * Like `reclaim`, but waits asynchronously until the timeout. Only this thread's first waiter collects garbage.
   * Later waiters just retry, and only if they need less than everyone ahead of them. With `OVERFLOWS`, a stalled wait ends
   * with `attempt(true)`, which creates the object on disk.
   */
  reclaimAsync(attempt: (onDisk: boolean) => number, bytes: number, options: SpaceOptions): Promise<number> {
    const since = now();
    // Restore normal lock waits, because the caller may be the poll of another wait, whose waits are brief.
    const done = withNormalLockWaits(() => this.#reclaimAsync(attempt, bytes, options));
    return options[OVERFLOWS] ? done.catch(error => Promise.reject(this.overflow.explain(error, since))) : done;
  }

  /**
   * Like `Overflow.write`, but at the limit, collects garbage and blocks for other processes to do so, as `reclaim` does.
   * Warns if it is the first overflow.
   */
  overflowNow(attempt: (onDisk: boolean) => number, bytes: number): number | undefined {
    const write = () => this.overflow.write(attempt, bytes) ?? Code.SPILL_LIMIT;
    let code = write();
    try {
      if (this.overflow.awaitsFiles) code = this.reclaim(write, 0);
    } catch (error) {
      if (!isFull(error)) throw error;
    }
    if (code === Code.SPILL_LIMIT) return undefined;
    this.overflow.warn(bytes);
    return code;
  }

  // Overflows an object that the store could never hold. At the limit, waits for files that garbage or running calls hold.
  async #overflowLarge(attempt: (onDisk: boolean) => number, bytes: number, options: SpaceOptions): Promise<number> {
    const { core, at } = this.#segment;
    const write = () => this.overflow.write(attempt, bytes) ?? Code.SPILL_LIMIT;
    let code = write();
    const since = now();
    // Calls that queued behind a failed one continue its wait. Otherwise each would hold up the others for a whole timeout.
    const stalledSince = since - this.#stall.until < OVERFLOW_DELAY_MS.stalled ? this.#stall.since : since;
    let polls = 0;
    const poll = () => {
      this.#segment.check(core.plasmid_watch_space(at));
      // The first poll runs on the caller's stack, which may still reference garbage.
      if (polls++ === 0) this.#waits.pollSoon();
      else code = write();
      if (polls > 1 && this.overflow.awaitsFiles) code = this.#steps.runInPoll(write, code, 0, since, polls === 2);
      this.#segment.checkLock(code);
      if (!this.overflow.awaitsFiles) return true;
      this.#gc.requestFromOthers();
      if (polls > 1 && Math.min(now() - stalledSince, core.plasmid_overflow_age(at)) >= timeouts.overflowLimitMs) {
        this.#stall = { since: stalledSince, until: now() };
        return true;
      }
      this.#schedulePoll();
      return false;
    };
    // A timeout that renews leaves it to `poll` to end the wait.
    const wait = options[RENEWS] ? { signal: options.signal } : options;
    if (this.overflow.awaitsFiles) await this.#waits.until(poll, wait);
    if (code === Code.SPILL_LIMIT) throw this.#steps.error(Code.STORE_FULL, bytes);
    this.overflow.warn(bytes);
    return code;
  }

  async #reclaimAsync(attempt: (onDisk: boolean) => number, bytes: number, options: SpaceOptions): Promise<number> {
    const { core, at } = this.#segment;
    const overflow = options[OVERFLOWS] ? this.overflow : undefined;
    const neverFits = overflow !== undefined && this.#neverFits(bytes);
    if (neverFits && !this.#segment.spills) return await this.#overflowLarge(attempt, bytes, options);
    const written = neverFits ? overflow.write(attempt, bytes) : undefined;
    if (written !== undefined) return written;
    const needed = this.#spaceNeeded(bytes, bytes);
    const since = now();
    const ticket = this.#queue.join(bytes);
    const queuedAttempt = () => this.#segment.checkLock(this.#queue.attempt(ticket, () => attempt(false)));
    let code: number = Code.STORE_FULL;
    let polls = 0;
    let moved = { at: since, progress: this.progress };
    let isOnDisk = false;
    const overflows = () => {
      // The first waiter collects garbage in its second poll. A file doesn't help if the object table is full.
      if (overflow === undefined || code === Code.TABLE_FULL || (this.#queue.isFirst(ticket) && polls < 2))
        return false;
      if (moved.progress !== this.progress) moved = { at: now(), progress: this.progress };
      if (!overflow.isDue(since, moved.at)) return false;
      const written = overflow.write(onDisk => this.#queue.attempt(ticket, () => attempt(onDisk)), bytes);
      code = this.#segment.checkLock(written ?? code);
      isOnDisk = written !== undefined;
      return isOnDisk;
    };
    const waker = new Waker();
    const poll = () => {
      const mayFit = this.#queue.mayFit(ticket, bytes);
      if (!mayFit && overflow === undefined) {
        this.#queue.park(ticket, waker);
        return false;
      }
      // Watch before the attempt, so that no release between the two is missed.
      this.#segment.check(core.plasmid_watch_space(at));
      if (!mayFit) return overflows();
      code = queuedAttempt();
      if (!this.#queue.isFirst(ticket)) return !isOutOfSpace(code) || overflows();
      // The first poll runs on the caller's stack, which may still reference garbage.
      if (isOutOfSpace(code) && polls++ === 0) this.#waits.pollSoon();
      else code = this.#steps.runInPoll(queuedAttempt, code, needed, since, polls === 2);
      if (!isOutOfSpace(this.#segment.checkLock(code))) return true;
      this.#gc.requestFromOthers();
      if (overflows()) return true;
      // Retry periodically: if the first waiter stays idle, the core assumes it is stopped and serves the next one.
      this.#schedulePoll();
      return false;
    };
    let isRenewed = false;
    let served = 0;
    const onTimeout = () => {
      isRenewed = options[RENEWS] === true && served !== this.progress;
      if (isRenewed) return undefined;
      core.plasmid_reap(at);
      code = this.#steps.run(queuedAttempt, queuedAttempt(), needed, { collects: "waiter", since, endsWeakPins: true });
      return isOutOfSpace(code) ? this.#steps.error(code, bytes) : undefined;
    };
    try {
      do {
        [isRenewed, served] = [false, this.progress];
        await this.#waits.until(poll, options, onTimeout, waker);
      } while (isRenewed);
      if (isOnDisk) this.overflow.warn(bytes);
      else this.#countServed(ticket);
      return code;
    } finally {
      this.#leave(ticket);
    }
  }

  /** A count that changes whenever a write that has waited for space gets it, at the head of this thread's queue or the store's. */
  get progress(): number {
    return this.#servedCount + this.#segment.core.plasmid_queue_served(this.#segment.at, 0);
  }

  /** Collects garbage and retries. After a recent collection, returns `code` unchanged unless `again` is true. */
  collect(attempt: () => number, code: number, again = false): number {
    const isRecent = now() - this.#gc.at < RECENT_MS;
    return isRecent && !again ? code : this.#gc.retry("shortage", attempt, code);
  }

  #countServed(ticket: number): void {
    if (!this.#queue.isFirst(ticket)) return;
    this.#servedCount++;
    this.#segment.core.plasmid_queue_served(this.#segment.at, 1);
  }

  #leave(ticket: number): void {
    if (this.#queue.leave(ticket)) this.#waits.pollSoon();
    for (const waker of this.#queue.unpark()) this.#waits.watchAnything(waker);
  }

  // All waiters share one timer. It is unref'd, because the waiters themselves keep the process alive.
  readonly #schedulePoll = coalesced(() => this.#waits.poll(), SPACE_POLL_MS);

  // Returns the heap space needed, which is 0 for an object that goes straight to disk.
  #spaceNeeded(bytes: number, largest: number): number {
    if (this.#segment.spills && largest > statsOf(this.#segment).capacity) return 0;
    if (this.#neverFits(bytes)) throw this.#steps.error(Code.STORE_FULL, bytes);
    return bytes;
  }

  #neverFits(bytes: number): boolean {
    const { capacity, quota } = statsOf(this.#segment);
    return bytes > capacity || (quota > 0 && bytes > quota);
  }
}
