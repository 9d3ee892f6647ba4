import { Code, OpenFlag } from "../../native/code.ts";
import { Stats, u64 } from "../../native/layout.ts";
import { Segment } from "../../native/segment.ts";
import { MAX_TIMER_MS, now, startInterval, type Timeout } from "../../runtime/time/clock.ts";
import { holderRows } from "../../store/admin/holders.ts";
import { verifyPayloads } from "../../store/admin/payloads.ts";
import { statsOf } from "../../store/admin/stats.ts";
import { HOUSEKEEPING_POLL_MS, MAX_CACHE_SUM_PAUSE_MS } from "../timeouts.ts";
import type { Report, SpillThresholds, StoreConfig } from "./housekeeping-messages.ts";

/** The housekeeper checks whether to spill every SPILL_EVERY ticks, and compacts every COMPACT_EVERY ticks. */
const SPILL_EVERY = 4;
const COMPACT_EVERY = 200;
/** Summing the evictable bytes locks the store, so after each sum, wait this many times as long as it took. */
const SUM_PAUSE = 200;

/**
 * Checks one store and frees space ahead of demand. It writes to disk, so it runs off the main thread. Dead processes
 * are reaped separately, by a thread in the core.
 */
export class Housekeeper {
  readonly #segment: Segment;
  readonly #config: StoreConfig;
  readonly #stats = new Uint32Array(Stats.size / 4);
  readonly #report: (message: Report) => void;
  readonly #timers: Timeout[] = [];
  #ticks = 0;
  #isSpilling = false;
  #hasSpillFailed = false;
  #nextSumMs = 0;

  /** Runs until its thread exits or the store is destroyed. */
  constructor(config: StoreConfig, report: (message: Report) => void) {
    const settings = { capacity: 0, maxObjects: 0, maxClients: 0, lockTimeoutMs: 1000, flags: OpenFlag.EXISTING };
    this.#segment = Segment.open(config.directory, config.store, settings);
    this.#config = config;
    this.#report = report;
    this.#timers.push(startInterval(() => this.#tick(), HOUSEKEEPING_POLL_MS));
    const { checkEvery } = config;
    if (checkEvery > 0)
      this.#timers.push(startInterval(() => this.#check(), Math.min(checkEvery * 1000, MAX_TIMER_MS)));
  }

  setThresholds(thresholds: SpillThresholds): void {
    Object.assign(this.#config, thresholds);
  }

  /** @throws StoreDestroyedError */
  requireStore(): void {
    const code = this.#segment.core.plasmid_stats_of(this.#segment.at, this.#stats);
    if (code === Code.DESTROYED) this.#segment.check(code);
  }

  #tick(): void {
    const { core, at } = this.#segment;
    if (++this.#ticks % SPILL_EVERY === 0 || this.#isSpilling) this.#freeSpace();
    if (this.#ticks % COMPACT_EVERY === 0) core.plasmid_compact(at);
  }

  /** Runs a consistency check. If it finds damaged tables, the next call that takes the lock repairs them. */
  #check(): void {
    try {
      this.#segment.check(this.#segment.core.plasmid_check(this.#segment.at));
      if (statsOf(this.#segment).checksums !== 0) verifyPayloads(this.#segment);
    } catch (error) {
      this.#report({ failedCheck: { store: this.#config.store, reason: (error as Error).message } });
    }
  }

  #freeSpace(): void {
    const { core, at } = this.#segment;
    const { spillFrom, spillTo } = this.#config;
    const threshold = this.#isSpilling ? spillTo : spillFrom;
    this.#isSpilling = false;
    const used = this.#used();
    const capacity = u64(this.#stats, Stats.capacity);
    if (used === undefined || used < capacity * threshold) return;
    core.plasmid_drain(at);
    // Evictable objects need not be spilled: a put can evict them immediately.
    const evictable = this.#stats[Stats.evictable >> 2]!;
    if (this.#stats[Stats.spillDirectories >> 2] === 0) {
      // The store cannot spill, so ask clients to run a GC unless enough objects are evictable. Compare object counts
      // rather than bytes, because summing the bytes would lock the store.
      if (evictable <= this.#stats[Stats.objects >> 2]! * (1 - spillFrom)) this.#requestCollection();
      return;
    }
    const evictableBytes = evictable === 0 ? 0 : this.#evictableBytes();
    if (evictableBytes === undefined || used - evictableBytes < capacity * threshold) return;
    this.#requestCollection();
    const goal = capacity * spillTo + evictableBytes;
    // A pass spills a limited number of objects, so the next tick may have to continue.
    const code = core.plasmid_spill(at, Math.ceil(used - goal));
    if (code === Code.SPILL && !this.#hasSpillFailed)
      this.#report({ failedSpill: { store: this.#config.store, reason: String(core.plasmid_detail()) } });
    this.#hasSpillFailed ||= code === Code.SPILL;
    if (code <= 0) return;
    this.#hasSpillFailed = false;
    this.#isSpilling = (this.#used() ?? 0) > goal;
  }

  /**
   * Asks clients to run a GC, since unreachable refs hold their objects until collected. No writer is blocked, so
   * clients collect only the young generation. The core rate-limits requests that free nothing.
   */
  #requestCollection(): void {
    const { core, at } = this.#segment;
    if (core.plasmid_collection_due(at) > 0) core.plasmid_hint_collection(at);
  }

  /** Refreshes `#stats` and returns the bytes in use, or undefined if the store is locked or destroyed. */
  #used(): number | undefined {
    const code = this.#segment.core.plasmid_stats_of(this.#segment.at, this.#stats);
    if (code === Code.DESTROYED) this.#onDestroyed();
    return code === 0 ? u64(this.#stats, Stats.used) : undefined;
  }

  /** Total size of evictable objects, or undefined if the last scan is too recent or the store is locked. */
  #evictableBytes(): number | undefined {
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

  #onDestroyed(): void {
    for (const timer of this.#timers) timer.cancel();
    this.#report({ destroyedStore: this.#config.store });
  }
}
