import { MAX_TIMER_MS, now, startInterval, type Timeout } from "../base/clock.ts";
import { Code, OpenFlag } from "../native/code.ts";
import { Stats, u64 } from "../native/layout.ts";
import { Segment } from "../native/segment.ts";
import { holderRows } from "../store/admin/holders.ts";
import { requirePayloads } from "../store/admin/payloads.ts";
import { statsOf } from "../store/admin/stats.ts";
import { HOUSEKEEPING_POLL_MS, MAX_CACHE_SUM_PAUSE_MS } from "./timeouts.ts";

/** Shares of the capacity: spilling begins at the first, and ends at the second. */
export interface Shares {
  spillFrom: number;
  spillTo: number;
}

/** A store, and the settings of its housekeeping, which runs on a thread of its own, because it writes to disk. */
export interface Household extends Shares {
  store: string;
  directory: string;
  /** Seconds between two checks of the whole store; 0: none. */
  checkEvery: number;
}

/** A check that failed: the store is damaged, or could not be locked. */
export interface FailedCheck {
  store: string;
  reason: string;
}

/** Receives the findings of the housekeeping. */
export interface Listener {
  failed(check: FailedCheck): void;
  /** Somebody has destroyed the store, so that the housekeeping ends. */
  destroyed(store: string): void;
}

/** Work is due at every so many looks. */
const SPILL_EVERY = 4;
const COMPACT_EVERY = 200;
/** The sum of the cache visits all objects under the lock, so the pause after it is this many times as long. */
const SUM_PAUSE = 200;

/** Checks one store, and makes space in it before somebody needs it. The core reaps dead processes on a thread of its own. */
export class Housekeeper {
  readonly #segment: Segment;
  readonly #household: Household;
  readonly #stats = new Uint32Array(Stats.size / 4);
  readonly #listener: Listener;
  readonly #timers: Timeout[] = [];
  #looks = 0;
  #isSpilling = false;
  #nextSumMs = 0;

  /** It works until its thread ends, or somebody destroys the store. */
  constructor(household: Household, listener: Listener) {
    const settings = { capacity: 0, maxObjects: 0, maxClients: 0, lockTimeoutMs: 1000, flags: OpenFlag.EXISTING };
    this.#segment = Segment.open(household.directory, household.store, settings);
    this.#household = household;
    this.#listener = listener;
    this.#timers.push(startInterval(() => this.#look(), HOUSEKEEPING_POLL_MS));
    const { checkEvery } = household;
    if (checkEvery > 0)
      this.#timers.push(startInterval(() => this.#check(), Math.min(checkEvery * 1000, MAX_TIMER_MS)));
  }

  /** Spills at other shares from now on. */
  use(shares: Shares): void {
    Object.assign(this.#household, shares);
  }

  /** @throws StoreDestroyedError */
  requireStore(): void {
    const code = this.#segment.core.plasmid_stats_of(this.#segment.at, this.#stats);
    if (code === Code.DESTROYED) this.#segment.check(code);
  }

  #look(): void {
    const { core, at } = this.#segment;
    if (++this.#looks % SPILL_EVERY === 0 || this.#isSpilling) this.#makeSpace();
    if (this.#looks % COMPACT_EVERY === 0) core.plasmid_compact(at);
  }

  /** The next call with the lock repairs a fault in the tables. */
  #check(): void {
    try {
      this.#segment.check(this.#segment.core.plasmid_check(this.#segment.at));
      if (statsOf(this.#segment).checksums !== 0) requirePayloads(this.#segment);
    } catch (error) {
      this.#listener.failed({ store: this.#household.store, reason: (error as Error).message });
    }
  }

  #makeSpace(): void {
    const { core, at } = this.#segment;
    const { spillFrom, spillTo } = this.#household;
    const share = this.#isSpilling ? spillTo : spillFrom;
    this.#isSpilling = false;
    const used = this.#used();
    const capacity = u64(this.#stats, Stats.capacity);
    if (used === undefined || used < capacity * share) return;
    core.plasmid_drain(at);
    // Cache needs no disk: a put evicts it at once.
    const evictable = this.#stats[Stats.evictable >> 2]!;
    if (this.#stats[Stats.spillFolders >> 2] === 0) {
      // The count must do: a full cache is the normal state of many stores, and the sum takes the lock.
      if (evictable <= this.#stats[Stats.objects >> 2]! * (1 - spillFrom)) this.#requestCollection();
      return;
    }
    const cache = evictable === 0 ? 0 : this.#cacheBytes();
    if (cache === undefined || used - cache < capacity * share) return;
    this.#requestCollection();
    const goal = capacity * spillTo + cache;
    // A pass moves a limited number of objects, so the next look may have to continue.
    if (core.plasmid_spill(at, Math.ceil(used - goal)) > 0) this.#isSpilling = (this.#used() ?? 0) > goal;
  }

  /** Refs that programs have dropped keep their objects until a collection. The core spaces requests that do not help. */
  #requestCollection(): void {
    const { core, at } = this.#segment;
    if (core.plasmid_collection_due(at) > 0) core.plasmid_request_collection(at);
  }

  /** Reads the figures of the store. Returns the bytes in use; undefined if the store is locked or destroyed. */
  #used(): number | undefined {
    const code = this.#segment.core.plasmid_stats_of(this.#segment.at, this.#stats);
    if (code === Code.DESTROYED) this.#end();
    return code === 0 ? u64(this.#stats, Stats.used) : undefined;
  }

  /** Sums up the objects that nothing keeps. Returns undefined if the last sum is too recent, or the store is locked. */
  #cacheBytes(): number | undefined {
    const start = now();
    if (start < this.#nextSumMs) return undefined;
    try {
      return holderRows(this.#segment)[0]!.draft.bytes;
    } catch {
      return undefined;
    } finally {
      this.#nextSumMs = start + Math.min((now() - start) * SUM_PAUSE, MAX_CACHE_SUM_PAUSE_MS);
    }
  }

  #end(): void {
    for (const timer of this.#timers) timer.cancel();
    this.#listener.destroyed(this.#household.store);
  }
}
