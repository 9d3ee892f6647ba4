import { type ProcessId, processKey } from "../base/system/process-id.ts";
import { arrayOver } from "../native/views.ts";
import { structuresOf } from "../store/access.ts";
import { type SharedStructure, type SharedStructures, StructureKind } from "../store/shared/structures.ts";
import type { Store } from "../store/store.ts";

const ROWS = 128;
const WORDS = 8;
const MAX_READS = 10;
export const COUNTER_NAMES = ["hits", "misses", "stale", "runs", "waits", "errors"] as const;

/** Word indexes of the counters in a row. Row 0 holds the totals of threads that have closed the cache or died. */
export const Stat = { HITS: 1, MISSES: 2, STALE: 3, RUNS: 4, WAITS: 5, ERRORS: 6 } as const;
type Stat = (typeof Stat)[keyof typeof Stat];

/**
 * Word 0 of a row identifies its owner: the pid in the low half, and the store's client id in the high half, because a
 * pid means nothing in another pid namespace. In row 0 it holds the cache's format version minus 1.
 */
const OWNER = 0;

/** In row 0, the last word holds how far the cache's clock is ahead of real time, in ms; see `SharedClock`. */
const CLOCK_LEAD = WORDS - 1;

/** The last words of the next rows hold the state of the `Sweeper`. */
export const Sweep = { IS_REQUESTED: 15, CURSOR: 23, CREDIT: 31, FILL: 39, LAST_CLEAR: 47 } as const;

/** The name under which the statistics table is kept in the store. */
export const STATS_NAME = "figures";
export const STATS_BYTES = ROWS * WORDS * 8;

/** Hit and miss counters of a cache, for one process or for all. */
export interface CacheCounters {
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

/** The statistics of a cache. */
export interface CacheStats {
  /** Totals since the cache was created, including processes that have exited. */
  total: CacheCounters;
  /**
   * By pid, for the running processes that have the cache open. A process in another pid namespace has a key above all
   * pids instead, and its value also has the fields of `ProcessId`.
   */
  processes: Map<number, CacheCounters & Partial<ProcessId>>;
  /** Values evicted to make room since the cache was created. */
  evicted: number;
  /** Bytes in use. */
  bytes: number;
  /** Capacity in bytes. */
  capacity: number;
}

/** Reads the counters of all threads from the shared structure. */
class StatsTable {
  readonly words: Float64Array;
  protected readonly sums: BigInt64Array;
  protected readonly structures: SharedStructures;

  constructor(structures: SharedStructures, { buffer }: SharedStructure) {
    this.words = arrayOver(Float64Array, buffer);
    this.sums = arrayOver(BigInt64Array, buffer);
    this.structures = structures;
  }

  read(store: Store): CacheStats {
    // Read these first, because they throw if the store is closed, and then the table is gone.
    const { evictedTotal, used, capacity } = store.stats();
    return { total: this.total(), processes: this.processes(), evicted: evictedTotal, bytes: used, capacity };
  }

  total(): CacheCounters {
    const closed = () => Array.from(this.sums.subarray(0, CLOCK_LEAD), Number);
    for (let attempt = 1; ; attempt++) {
      const before = closed();
      const total = countersOf(before);
      // The row of a dead process keeps its counts until another thread takes it.
      for (let row = 1; row < ROWS; row++) add(total, countersOf(this.row(row)));
      // Retry if a row was merged into row 0 meanwhile: we may have missed its counts, and Prometheus interprets a
      // decreasing total as a restart.
      if (attempt === MAX_READS || closed().every((sum, i) => sum === before[i])) return total;
    }
  }

  processes(): CacheStats["processes"] {
    const found: CacheStats["processes"] = new Map();
    for (let row = 1; row < ROWS; row++) {
      const owner = this.liveOwner(Atomics.load(this.sums, row * WORDS + OWNER));
      if (owner === undefined) continue;
      const counters = countersOf(this.row(row));
      const known = found.get(processKey(owner));
      if (known === undefined) found.set(processKey(owner), owner.elsewhere ? { ...counters, ...owner } : counters);
      else add(known, counters);
    }
    return found;
  }

  protected liveOwner(word: bigint): ProcessId | undefined {
    const owner = word === 0n ? undefined : this.structures.processOf(Number(word >> 32n));
    return owner?.pid === Number(word & 0xffff_ffffn) ? owner : undefined;
  }

  protected row(row: number): Float64Array {
    return this.words.subarray(row * WORDS, (row + 1) * WORDS);
  }
}

/** Counts the calls of this thread, in a row that other processes can read. */
export class StatsRecorder extends StatsTable {
  #own: Float64Array;
  readonly #row: number;

  constructor(structures: SharedStructures, structure: SharedStructure) {
    super(structures, structure);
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
    this.#own = new Float64Array(WORDS);
    if (this.#row !== 0) Atomics.store(this.sums, this.#row * WORDS + OWNER, 0n);
  }

  #takeRow(): number {
    const self = (BigInt(this.structures.clientId()) << 32n) | BigInt(process.pid);
    for (let row = 1; row < ROWS; row++) {
      const at = row * WORDS + OWNER;
      const owner = Atomics.load(this.sums, at);
      if (this.liveOwner(owner) !== undefined) continue;
      if (Atomics.compareExchange(this.sums, at, owner, self) !== owner) continue;
      this.#addToSums(this.row(row));
      return row;
    }
    return 0;
  }

  #addToSums(counters: Float64Array): void {
    for (let i = OWNER + 1; i < CLOCK_LEAD; i++) {
      Atomics.add(this.sums, i, BigInt(Math.trunc(counters[i]!)));
      counters[i] = 0;
    }
  }
}

/** Returns the statistics of the cache in a store, or undefined if the store holds no cache. */
export function cacheStatsOf(store: Store): CacheStats | undefined {
  const structures = structuresOf(store);
  const table = structures.open(StructureKind.cache, STATS_NAME, { bytes: 0, isPersistent: true });
  const stats = table && new StatsTable(structures, table).read(store);
  // A server reads the table repeatedly, and may not collect garbage for a long time.
  structures.close(table);
  return stats;
}

function add(sum: CacheCounters, counters: CacheCounters): void {
  for (const name of COUNTER_NAMES) sum[name] += counters[name];
}

function countersOf(words: ArrayLike<number>): CacheCounters {
  return Object.fromEntries(COUNTER_NAMES.map((name, i) => [name, words[OWNER + 1 + i]!])) as unknown as CacheCounters;
}
