import { type SharedStructure, StructureKind } from "../store/shared/structures.ts";
import type { Store } from "../store/store.ts";

const ROWS = 128;
const WORDS = 8;
const NAMES = ["hits", "misses", "stale", "runs", "waits", "errors"] as const;

/** The words of a row. Row 0 has the sums of threads that have ended. */
export const Figure = { HITS: 1, MISSES: 2, STALE: 3, RUNS: 4, WAITS: 5, ERRORS: 6 } as const;
type Figure = (typeof Figure)[keyof typeof Figure];

/** The first word of a row is the process id. In row 0 it is the cache's format version minus 1. */
const PID = 0;

/** The last word of row 0 is a double: the lead of the cache's clock, see `SharedClock`. In other rows it is 0. */
const CLOCK_LEAD = WORDS - 1;

/** The name of the structure. */
export const FIGURES = "figures";
export const FIGURES_BYTES = ROWS * WORDS * 8;

/**
 * How often the calls of some processes found a value.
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
  /** Calls that got an old value while a new one was computed, or because that failed. */
  stale: number;
  /** Functions that computed a value. */
  runs: number;
  /** Calls that waited for the value of another process or thread. */
  waits: number;
  /** Functions that threw or exceeded `hardTimeout`, including those that refreshed a value in the background. */
  errors: number;
}

/**
 * The numbers of a cache.
 *
 * @example
 * ```ts
 * using cache = Cache.open("pages", { capacity: "16MiB", lifetime: "last-close" });
 * const { total, bytes, capacity }: CacheStats = cache.stats();
 * console.log(total.hits, bytes / capacity); // 0 and a small number
 * ```
 */
export interface CacheStats {
  /** Since the cache was made, those of ended processes too. */
  total: CacheFigures;
  /** By process id, for the processes that have the cache open. */
  processes: Map<number, CacheFigures>;
  /** Values that were evicted to make space, since the cache was made. */
  evicted: number;
  /** Bytes in use. */
  bytes: number;
  /** In bytes. */
  capacity: number;
}

/** The figures of all threads, as the structure has them. */
class FigureTable {
  protected readonly words: Float64Array;
  protected readonly sums: BigInt64Array;
  protected readonly pids: Int32Array;

  constructor({ buffer }: SharedStructure) {
    this.words = new Float64Array(buffer);
    this.sums = new BigInt64Array(buffer);
    this.pids = new Int32Array(buffer);
  }

  total(): CacheFigures {
    const total = figuresOf(Array.from(this.sums.subarray(0, WORDS), Number));
    for (const figures of this.processes().values()) for (const name of NAMES) total[name] += figures[name];
    return total;
  }

  processes(): Map<number, CacheFigures> {
    const found = new Map<number, CacheFigures>();
    for (let row = 1; row < ROWS; row++) {
      const pid = this.pids[row * WORDS * 2]!;
      if (pid === 0) continue;
      const figures = figuresOf(this.row(row));
      const known = found.get(pid);
      if (known === undefined) found.set(pid, figures);
      else for (const name of NAMES) known[name] += figures[name];
    }
    return found;
  }

  protected row(row: number): Float64Array {
    return this.words.subarray(row * WORDS, (row + 1) * WORDS);
  }
}

/** Counts the calls of this thread, in a row that other processes can read. */
export class Figures extends FigureTable {
  readonly #own: Float64Array;
  readonly #row: number;

  constructor(structure: SharedStructure) {
    super(structure);
    this.#row = this.#takeRow();
    // Without a free row, the figures of this thread count when it closes the cache.
    this.#own = this.#row === 0 ? new Float64Array(WORDS) : this.row(this.#row);
  }

  get clockLead(): Float64Array {
    return this.row(0).subarray(CLOCK_LEAD);
  }

  count(figure: Figure): void {
    this.#own[figure]!++;
  }

  /** Adds the figures of this thread to the sums. */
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

  #addToSums(figures: Float64Array): void {
    for (let i = PID + 1; i < CLOCK_LEAD; i++) {
      Atomics.add(this.sums, i, BigInt(Math.trunc(figures[i]!)));
      figures[i] = 0;
    }
  }
}

/** The numbers of the cache in a store. Undefined: there is none. */
export function cacheStatsOf(store: Store, table?: FigureTable): CacheStats | undefined {
  const structure =
    table === undefined && store.internals.structures.open(StructureKind.cache, FIGURES, { bytes: 0, stays: true });
  const figures = table ?? (structure ? new FigureTable(structure) : undefined);
  if (figures === undefined) return undefined;
  const { evictedTotal, used, capacity } = store.stats();
  return { total: figures.total(), processes: figures.processes(), evicted: evictedTotal, bytes: used, capacity };
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== "ESRCH";
  }
}

function figuresOf(words: ArrayLike<number>): CacheFigures {
  return Object.fromEntries(NAMES.map((name, i) => [name, words[PID + 1 + i]!])) as Record<
    (typeof NAMES)[number],
    number
  >;
}
