import { get, repeat, storePath } from "./api.ts";
import type { Stats, Usage } from "./data.ts";

const POLL_MS = 1000;
/** 15 minutes of history, at one sample per second. */
const MAX_SAMPLES = 900;

/** A store's metrics at one point in time. */
export interface Sample {
  /** Unix time in seconds. */
  time: number;
  stats: Stats;
  /** Bytes kept alive by each kind of holder, such as pins. An object can count under several kinds. */
  kept: Record<Usage["kind"], number>;
  /** Operations per second, averaged since the previous sample. */
  rates: { puts: number; evictions: number; spills: number; restores: number };
}

/** Polls the selected store's metrics, whichever view is open. */
export class Sampler {
  readonly samples: Sample[] = [];
  /** Why the last request failed. */
  error: unknown;
  readonly #listeners = new Set<() => void>();
  readonly #store: string;

  constructor(store: string, signal: AbortSignal) {
    this.#store = store;
    void repeat(POLL_MS, signal, () => this.#sample(signal));
  }

  /** Calls `listener` after each sample, and immediately if a sample already exists. */
  follow(signal: AbortSignal, listener: () => void): void {
    this.#listeners.add(listener);
    signal.addEventListener("abort", () => this.#listeners.delete(listener));
    if (this.samples.length > 0) listener();
  }

  async #sample(signal: AbortSignal): Promise<void> {
    try {
      const [stats, { usage }] = await Promise.all([
        get<Stats>(storePath(this.#store, "stats"), signal),
        get<{ usage: Usage[] }>(storePath(this.#store, "usage"), signal),
      ]);
      const kept = { lease: 0, handle: 0, draft: 0, pin: 0, containment: 0, cache: 0 };
      for (const { kind, bytes } of usage) kept[kind] += bytes;
      const time = Date.now() / 1000;
      this.samples.push({ time, stats, kept, rates: ratesOf(this.samples.at(-1), stats, time) });
      if (this.samples.length > MAX_SAMPLES) this.samples.shift();
      this.error = undefined;
    } catch (error) {
      if (signal.aborted) return;
      this.error = error;
    }
    for (const listener of this.#listeners) listener();
  }
}

function ratesOf(before: Sample | undefined, stats: Stats, time: number): Sample["rates"] {
  const rate = (total: "sealedTotal" | "evictedTotal" | "spilledTotal" | "restoredTotal") =>
    before === undefined ? 0 : Math.max(0, stats[total] - before.stats[total]) / (time - before.time);
  return {
    puts: rate("sealedTotal"),
    evictions: rate("evictedTotal"),
    spills: rate("spilledTotal"),
    restores: rate("restoredTotal"),
  };
}
