import { now } from "../../runtime/time/clock.ts";
import { AHEAD_MS, callsAhead, MAX_AHEAD } from "../protocol/pacing.ts";
import { STORE_SHARE } from "../protocol/store-share.ts";
import type { MapPool } from "./map-pool.ts";

/** Calls per worker that are on their way to it, or back, beside those that it has. */
const IN_TRANSIT = 1;
/** The part of its calls at which a map that has paused sends more. Its workers must not run out until those arrive. */
const RESUME_SHARE = 3 / 4;
/** Arguments per worker that a map writes in advance. More would leave the CPU's cache before a worker reads them. */
const AHEAD_BYTES = 3 * 2 ** 20;
/** Upper estimate of how fast tasks write results. Used to queue no more work than the store has room for. */
const BYTES_PER_MS = 2 ** 26;
/** The weight that the estimates of time and size keep with each finished call. */
const DECAY = 0.9;
/** The unread values of generators, per worker. */
const MAX_VALUES = 256;

/** The calls of a map that have been sent, and whose results its reader has not taken. */
export interface Load {
  readonly held: number;
  /** Those that have not finished. */
  readonly running: number;
  /** Those that wait for others: for a pending item, or with their results for an earlier call. */
  readonly stalled: number;
  /** The size of the results that the reader has not taken. */
  readonly resultBytes: number;
}

/** Decides when a map may send another call: while its calls are within three limits, on work, count and bytes. */
export class MapWindow {
  /** The size of the objects that an earlier stage has handed to the running calls. */
  inputBytes = 0;
  /** What the caller has written for the last call, or Infinity if that had to wait. */
  argumentBytes = 0;
  readonly #pool: MapPool;
  readonly #load: Load;
  readonly #aheadMs: number;
  readonly #budget: number;
  /** The largest of the recent results. Infinite until there is one. */
  #expectedBytes: number;
  readonly #holdsResults: boolean;
  #meanMs = AHEAD_MS;
  #finishedAt = now();

  /** Without `holdsResults`, the reader takes each result at once, so their size limits nothing. */
  constructor(
    pool: MapPool,
    load: Load,
    { capacity, used }: { capacity: number; used: number },
    holdsResults: boolean,
  ) {
    this.#pool = pool;
    this.#load = load;
    this.#holdsResults = holdsResults;
    this.#expectedBytes = holdsResults ? Infinity : 0;
    this.#aheadMs = Math.min(AHEAD_MS, (capacity - used) / BYTES_PER_MS);
    // A store that looks full may be full of evictable objects.
    this.#budget = STORE_SHARE * Math.max(capacity - used, STORE_SHARE * capacity);
  }

  get #workers(): number {
    return Math.max(1, this.#pool.workers());
  }

  /** What a generator's value counts at least, so that the limit on bytes also bounds their number. */
  get minValueBytes(): number {
    return Math.ceil(this.#budget / (MAX_VALUES * this.#workers));
  }

  /** Whether a running call may add to the results that the reader cannot take yet. */
  get hasRoom(): boolean {
    return this.#load.resultBytes <= this.#budget;
  }

  /** `isPaused`: the source has been waiting, and resumes only once several calls fit, which are then sent together. */
  admits(isPaused: boolean): boolean {
    const { held, running, stalled, resultBytes } = this.#load;
    if (held === 0) return true;
    const workers = this.#workers;
    const ahead = Math.min(callsAhead(workers * this.#meanMs, this.#aheadMs), AHEAD_BYTES / this.argumentBytes);
    const limit = workers * (Math.max(1, isPaused ? RESUME_SHARE * ahead : ahead) + IN_TRANSIT);
    if (held >= workers * MAX_AHEAD || held - stalled >= limit || !this.hasRoom) return false;
    // A generator that pauses keeps its worker, so a queued one would need an extra process.
    if (this.#pool.isGenerator) return running < workers;
    const expected = (running + 1) * this.#expectedBytes;
    if (resultBytes + this.inputBytes + expected <= this.#budget) return true;
    // Beyond its share, a map only keeps the workers busy, and only while the store has room to spare.
    if (Math.min(running, held - stalled) >= workers) return false;
    if (expected === Infinity) return true;
    const { capacity, used } = this.#pool.store.stats();
    return expected <= (1 - STORE_SHARE) * capacity - used;
  }

  /** Records that a call has finished, whose results had `bytes`. */
  onFinished(bytes: number): void {
    const time = now();
    this.#meanMs += (time - this.#finishedAt - this.#meanMs) * (1 - DECAY);
    this.#finishedAt = time;
    if (!this.#holdsResults) return;
    this.#expectedBytes = this.#expectedBytes === Infinity ? bytes : Math.max(bytes, DECAY * this.#expectedBytes);
  }
}
