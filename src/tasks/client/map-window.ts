import { now } from "../../runtime/time/clock.ts";
import { STORE_SHARE } from "../protocol/store-share.ts";
import type { MapPool } from "./map-chunks.ts";

/** Bounds on the chunks per worker that are running or unread. Within them, a map aims to keep `AHEAD_MS` of work queued. */
const MIN_AHEAD = 2;
const MAX_AHEAD = 64;
export const AHEAD_MS = 10;
/** Arguments per worker that a map writes in advance. More would leave the CPU's cache before a worker reads them. */
const AHEAD_BYTES = 3 * 2 ** 20;
/** Upper estimate of how fast tasks write results. Used to queue no more work than the store has room for. */
const BYTES_PER_MS = 2 ** 26;
/** The weight that the estimates of time and size keep with each finished chunk. */
const DECAY = 0.9;

/** The chunks of a map that have been submitted, and not yet taken by its reader. */
export interface Load {
  readonly running: number;
  /** Those of the running ones that wait for an item, and so occupy no worker. */
  readonly blocked: number;
  /** Finished, and waiting for the reader. */
  readonly ready: number;
  /** Finished, and waiting for an earlier chunk. */
  readonly early: number;
}

/** Decides when a map may take another item from its source. */
export class MapWindow {
  /** The size of the results that the reader has not taken. */
  resultBytes = 0;
  /** The size of the objects that an earlier stage has handed to the running chunks. */
  inputBytes = 0;
  /** What the caller has written for the last chunk. */
  argumentBytes = 0;
  readonly #pool: MapPool;
  readonly #aheadMs: number;
  readonly #budget: number;
  readonly #reserve: number;
  /** The largest of the recent results. Undefined until there is one. */
  #expectedBytes: number | undefined;
  readonly #holdsResults: boolean;
  #meanMs = AHEAD_MS;
  #finishedAt = now();

  /** Without `holdsResults`, the reader takes each result at once, so their size limits nothing. */
  constructor(pool: MapPool, { capacity, used }: { capacity: number; used: number }, holdsResults: boolean) {
    this.#pool = pool;
    this.#holdsResults = holdsResults;
    this.#expectedBytes = holdsResults ? undefined : 0;
    this.#aheadMs = Math.min(AHEAD_MS, (capacity - used) / BYTES_PER_MS);
    this.#reserve = STORE_SHARE * capacity;
    // A store that looks full may be full of evictable objects.
    this.#budget = STORE_SHARE * Math.max(capacity - used, this.#reserve);
  }

  get #workers(): number {
    return Math.max(1, this.#pool.workers());
  }

  get #ahead(): number {
    return Math.min(this.#workers * MAX_AHEAD, this.#aheadMs / this.#meanMs);
  }

  get #cachedChunks(): number {
    return (this.#workers * AHEAD_BYTES) / this.argumentBytes;
  }

  /** How many chunks to handle per wake-up. With short chunks, one for each would take CPU time from the workers. */
  get batchSize(): number {
    const ahead = this.#ahead;
    return ahead > this.#workers * MIN_AHEAD && ahead <= this.#cachedChunks ? Math.ceil(ahead / 2) : 1;
  }

  /** `isPaused`: the source has been waiting, and resumes only when there is room for a batch. */
  admits({ running, blocked, ready, early }: Load, isPaused: boolean): boolean {
    const workers = this.#workers;
    const [total, active] = [running + ready + early, running - blocked];
    if (total === 0) return true;
    if (total >= workers * MAX_AHEAD) return false;
    if (this.#expectedBytes === undefined) return active < workers;
    const ahead = Math.min(this.#ahead / (isPaused ? 2 : 1), this.#cachedChunks);
    if (active + ready >= Math.max(workers * MIN_AHEAD, ahead)) return false;
    const expected = (running + 1) * this.#expectedBytes;
    if (this.resultBytes + this.inputBytes + expected <= this.#budget) return true;
    // Beyond its share, a map only keeps the workers busy, and only while the store has room to spare.
    if (active >= workers || this.resultBytes > this.#budget) return false;
    const { capacity, used } = this.#pool.store.stats();
    return expected + this.#reserve <= capacity - used;
  }

  /** Records that `count` chunks were found finished at once. */
  onFinished(count: number): void {
    const time = now();
    this.#meanMs += ((time - this.#finishedAt) / count - this.#meanMs) * (1 - DECAY ** count);
    this.#finishedAt = time;
  }

  onResult(bytes: number): void {
    this.resultBytes += bytes;
    if (this.#holdsResults) this.#expectedBytes = Math.max(bytes, DECAY * (this.#expectedBytes ?? 0));
  }
}
