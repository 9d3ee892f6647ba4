import { Ring } from "../../base/arrays/ring.ts";
import { runStepsAsync } from "../../base/async/steps.ts";
import { PlasmidError } from "../../base/errors.ts";
import { cacheNameOf } from "../../cache/entries.ts";
import { type CacheCounters, cacheStatsOf } from "../../cache/stats.ts";
import { now, startInterval, type Timeout } from "../../runtime/time/clock.ts";
import { gateOf, inspectorOf } from "../../store/access.ts";
import type { HeldBytes } from "../../store/admin/holders.ts";
import type { StoreStats } from "../../store/admin/stats.ts";
import type { Store } from "../../store/store.ts";
import { HISTORY_INTERVAL_MS, HISTORY_SCAN_PAUSE_MS_PER_OBJECT, HISTORY_SPAN_MS } from "../timeouts.ts";

type Sizes = "capacity" | "used" | "diskBytes" | "objects";
type Totals = "sealedTotal" | "evictedTotal" | "spilledTotal" | "restoredTotal";

export interface Sample extends Pick<StoreStats, Sizes | Totals> {
  /** Unix time in milliseconds. */
  time: number;
  held: HeldBytes;
  /** The counters of the cache that the store holds, if any. */
  cache: CacheCounters | undefined;
}

/** Samples a store's metrics periodically, and retains those of the last hour. */
export class StoreHistory {
  readonly #store: Store;
  readonly #samples = new Ring<Sample>(HISTORY_SPAN_MS / HISTORY_INTERVAL_MS);
  readonly #timer: Timeout;
  /** Ends running scans, which must not touch the store once it is closed. */
  readonly #stopped = new AbortController();
  #held: HeldBytes | undefined;
  #nextScanMs = 0;

  constructor(store: Store) {
    this.#store = store;
    this.#timer = startInterval(() => void this.#record(), HISTORY_INTERVAL_MS).unref();
    void this.#record();
  }

  /** The samples taken after the Unix time `since`, oldest first. */
  after(since: number): Sample[] {
    return this.#samples.toArray().filter(({ time }) => time > since);
  }

  /** Takes a sample without retaining it. @throws the errors of `Store.stats` */
  async current(): Promise<Sample> {
    return this.#sample(await this.#scan());
  }

  stop(): void {
    this.#timer.cancel();
    this.#stopped.abort();
  }

  async #record(): Promise<void> {
    const lock = gateOf(this.#store);
    if (lock.error !== undefined) return;
    try {
      this.#samples.push(this.#sample(this.#held && now() < this.#nextScanMs ? this.#held : await this.#scan()));
    } catch (error) {
      // The store is locked, destroyed or closed, which is reported elsewhere. The history gets a gap.
      if (!(lock.catches(error) || error instanceof PlasmidError)) throw error;
    }
  }

  async #scan(): Promise<HeldBytes> {
    const inspector = inspectorOf(this.#store);
    const held = await runStepsAsync(inspector.heldBytesSteps(), this.#stopped.signal);
    this.#nextScanMs = now() + inspector.stats().objects * HISTORY_SCAN_PAUSE_MS_PER_OBJECT;
    this.#held = held;
    return held;
  }

  #sample(held: HeldBytes): Sample {
    const store = this.#store;
    const { capacity, used, diskBytes, objects, sealedTotal, evictedTotal, spilledTotal, restoredTotal } =
      inspectorOf(store).stats();
    const cache = cacheNameOf(store.name) === undefined ? undefined : cacheStatsOf(store)?.total;
    const totals = { sealedTotal, evictedTotal, spilledTotal, restoredTotal };
    return { time: Date.now(), capacity, used, diskBytes, objects, ...totals, held, cache };
  }
}
