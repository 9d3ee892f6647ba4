import { type SharedStructure, StructureKind } from "../store/shared/structures.ts";
import type { Store } from "../store/store.ts";

const ROWS = 128;
const WORDS = 8;
const NAMES = ["hits", "misses", "stale", "runs", "waits", "errors"] as const;

/** Word indexes of the counters in a row. Row 0 holds the totals of threads that have closed the cache or died. */
export const Stat = { HITS: 1, MISSES: 2, STALE: 3, RUNS: 4, WAITS: 5, ERRORS: 6 } as const;
type Stat = (typeof Stat)[keyof typeof Stat];

/** Word 0 of a row holds the id of the process that owns it. In row 0 it holds the cache's format version minus 1. */
const PID = 0;

/** In row 0, the last word holds how far the cache's clock is ahead of real time, in ms; see `SharedClock`. */
const CLOCK_LEAD = WORDS - 1;

/** The name under which the statistics table is kept in the store. */
export const STATS_NAME = "figures";
export const STATS_BYTES = ROWS * WORDS * 8;

/**
 * Hit and miss counters of a cache, for one process or for all.
 *
 * @example
 * ```ts
 * using cache = Cache.open("pages", { capacity: "16MiB", lifetime: "last-close" });
 * const total: CacheFigures = cache.stats().total;
 * ```
 */
export interface CacheFigures {
  /** Calls that found a fresh value. */
  hits: number;
  /** Calls that found no value. */
  misses: number;
  /** Calls that got a stale value because a refresh was in progress or had failed. */
  stale: number;
  /** Calls of a compute function. */
  runs: number;
  /** Calls that waited for another process or thread to compute the value. */
  waits: number;
  /** Computations that threw or exceeded `hardTimeout`, including background refreshes. */
  errors: number;
}

/**
 * The statistics of a cache.
 *
 * @example
 * ```ts
 * using cache = Cache.open("pages", { capacity: "16MiB", lifetime: "last-close" });
 * const { total, bytes, capacity }: CacheStats = cache.stats();
 * console.log(total.hits, bytes / capacity); // 0 and a small number
 * ```
 */
export interface CacheStats {
  /** Totals since the cache was created, including processes that have exited. */
  total: CacheFigures;
  /** By process id, for the processes that have the cache open. */
  processes: Map<number, CacheFigures>;
  /** Values evicted to make room since the cache was created. */
  evicted: number;
  /** Bytes in use. */
  bytes: number;
  /** Capacity in bytes. */
  capacity: number;
}

/** Reads the counters of all threads from the shared structure. */
class StatsTable {
  protected readonly words: Float64Array;
  protected readonly sums: BigInt64Array;
  protected readonly pids: Int32Array;

  constructor({ buffer }: SharedStructure) {
    this.words = new Float64Array(buffer);
    this.sums = new BigInt64Array(buffer);
    this.pids = new Int32Array(buffer);
  }

  total(): CacheFigures {
    const total = countersOf(Array.from(this.sums.subarray(0, WORDS), Number));
    for (const counters of this.processes().values()) for (const name of NAMES) total[name] += counters[name];
    return total;
  }

  processes(): Map<number, CacheFigures> {
    const found = new Map<number, CacheFigures>();
    for (let row = 1; row < ROWS; row++) {
      const pid = this.pids[row * WORDS * 2]!;
      if (pid === 0) continue;
      const counters = countersOf(this.row(row));
      const known = found.get(pid);
      if (known === undefined) found.set(pid, counters);
      else for (const name of NAMES) known[name] += counters[name];
    }
    return found;
  }

  protected row(row: number): Float64Array {
    return this.words.subarray(row * WORDS, (row + 1) * WORDS);
  }
}

/** Counts the calls of this thread, in a row that other processes can read. */
export class StatsRecorder extends StatsTable {
  readonly #own: Float64Array;
  readonly #row: number;

  constructor(structure: SharedStructure) {
    super(structure);
    this.#row = this.#takeRow();
    // If no row is free, count privately and add to the totals on close.
    this.#own = this.#row === 0 ? new Float64Array(WORDS) : this.row(this.#row);
  }

  get clockLead(): Float64Array {
    return this.row(0).subarray(CLOCK_LEAD);
  }

  count(stat: Stat): void {
    this.#own[stat]!++;
  }

  /** Adds this thread's counters to the totals, and frees its row. */
  close(): void {
    this.#addToSums(this.#own);
    if (this.#row !== 0) Atomics.store(this.pids, this.#row * WORDS * 2, 0);
  }

  #takeRow(): number {
    for (let row = 1; row < ROWS; row++) {
      const at = row * WORDS * 2;
      const pid = Atomics.load(this.pids, at);
      if (pid !== 0 && (pid === process.pid || isAlive(pid))) continue;
      if (Atomics.compareExchange(this.pids, at, pid, process.pid) !== pid) continue;
      this.#addToSums(this.row(row));
      return row;
    }
    return 0;
  }

  #addToSums(counters: Float64Array): void {
    for (let i = PID + 1; i < CLOCK_LEAD; i++) {
      Atomics.add(this.sums, i, BigInt(Math.trunc(counters[i]!)));
      counters[i] = 0;
    }
  }
}

/** Returns the statistics of the cache in a store, or undefined if the store holds no cache. */
export function cacheStatsOf(store: Store, table?: StatsTable): CacheStats | undefined {
  const structure =
    table === undefined &&
    store.internals.structures.open(StructureKind.cache, STATS_NAME, { bytes: 0, isPersistent: true });
  const counters = table ?? (structure ? new StatsTable(structure) : undefined);
  if (counters === undefined) return undefined;
  const { evictedTotal, used, capacity } = store.stats();
  return { total: counters.total(), processes: counters.processes(), evicted: evictedTotal, bytes: used, capacity };
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== "ESRCH";
  }
}

function countersOf(words: ArrayLike<number>): CacheFigures {
  return Object.fromEntries(NAMES.map((name, i) => [name, words[PID + 1 + i]!])) as Record<keyof CacheFigures, number>;
}
