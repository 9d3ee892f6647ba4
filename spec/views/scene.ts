// Like the other modules that program.ts imports, this runs on Bun and on Node.js, and uses only the public API.

import { createHash } from "node:crypto";
import { join } from "node:path";
import { setImmediate, setTimeout } from "node:timers/promises";
import { ObjectLostError, Store } from "plasmid-store";
import { Cache } from "plasmid-store/cache";
import { Channel } from "plasmid-store/channel";
import { putFiller } from "../support/filler.ts";

export type Bytes = Uint8Array<ArrayBuffer>;

export const KiB = 1024;
export const MiB = 1024 * KiB;
/** More than a Unix socket and its paused reader can buffer. */
export const VIEW_BYTES = 384 * KiB;

const FILLER = new Uint8Array(128 * KiB).fill(0xee);
const NOISE = new Uint8Array(
  createHash("shake128", { outputLength: 3 * MiB })
    .update("views")
    .digest(),
);

/** Different for each index, so that one cell's bytes cannot pass for another's. */
export const patternOf = (index: number, length = VIEW_BYTES): Bytes => NOISE.subarray(index, index + length);

/** A short result has only correct bytes. */
export function compare(actual: Uint8Array, expected: Uint8Array): "whole" | "short" | "other bytes" {
  if (actual.length === 0) return "short";
  if (Buffer.compare(actual, expected.subarray(0, actual.length)) !== 0) return "other bytes";
  return actual.length === expected.length ? "whole" : "short";
}

/** Finalizers run in a later turn, and what they release may need another collection. */
export async function collect(rounds = 2): Promise<void> {
  for (let i = 0; i < rounds; i++) {
    await setImmediate();
    if (process.versions.bun === undefined) globalThis.gc!();
    else Bun.gc(true);
  }
  await setImmediate();
}

/** The spec reports a hang. */
export async function until(holds: () => boolean): Promise<void> {
  while (!holds()) await setTimeout(1);
}

/** Puts enough evictable objects to cover all free memory, and to evict everything else that can be. */
export function overwrite(capacity: number, put: (filler: Bytes, index: number) => void): void {
  for (let i = 0; i < (1.25 * capacity) / FILLER.length; i++) put(FILLER, i);
}

/** The parts of a collection vanish with it. */
function freeIfPresent(store: Store, text: string): void {
  try {
    const ref = store.parse(text);
    store.free(ref);
    ref[Symbol.dispose]();
  } catch (error) {
    if (!(error instanceof ObjectLostError)) throw error;
  }
}

/** Only a leak lasts this long, even on a busy machine. */
const LEAK_MS = 10_000;

/** Bun scans the stack conservatively, so a view or two may survive. A source that leaks does so in each release. */
const SURVIVING_BYTES = process.versions.bun === undefined ? 0 : 2 * VIEW_BYTES;

/** The stores from which the views come. */
export class Scene {
  store!: Store;
  spilling!: Store;
  cache!: Cache<Bytes>;
  sharedCache!: Cache<Bytes>;
  channel!: Channel<Bytes>;
  readonly #spillDirectory = join(process.cwd(), `spill-${process.pid}`);
  /** What an empty scene uses. */
  readonly #baseBytes: number;

  constructor() {
    this.open();
    this.#baseBytes = this.#usedBytes();
  }

  open(): void {
    const { pid } = process;
    this.store = Store.open(`store-${pid}`, { capacity: 24 * MiB });
    const spill = { directories: this.#spillDirectory };
    // A collection before each spill would only cost time.
    this.spilling = Store.open(`spilling-${pid}`, { capacity: 2 * MiB, spill, gc: "never" });
    this.cache = Cache.open(`cache-${pid}`, { capacity: 4 * MiB });
    this.sharedCache = Cache.open(`cache-${pid}`, { decoded: "shared" });
    this.channel = Channel.open(this.store, "messages", { capacity: 4 });
  }

  close(): void {
    for (const open of [this.channel, this.cache, this.sharedCache, this.store, this.spilling]) open.close();
  }

  destroy(): void {
    this.close();
    for (const name of [this.store.name, this.spilling.name]) Store.destroy(name);
    Cache.destroy(`cache-${process.pid}`);
  }

  /** Frees every object and deletes every cache entry. */
  free(): void {
    for (const store of [this.store, this.spilling])
      for (const { ref, structure, state } of [...store.objects()])
        if (structure === undefined && (state === "sealed" || state === "spilled")) freeIfPresent(store, ref);
    for (const key of [...this.cache.keys()]) this.cache.delete(key);
  }

  overwriteStores(): void {
    for (const store of [this.store, this.spilling])
      overwrite(store.stats().capacity, filler => putFiller(store, filler));
  }

  overwriteCache(): void {
    overwrite(this.cache.stats().capacity, (filler, i) => this.cache.set(`filler ${i}`, filler));
  }

  /** Empties the scene, and returns the bytes that garbage collections do not bring back. */
  async leakedBytes(): Promise<number> {
    // A thread keeps its decoded entries until it reads them again.
    this.sharedCache.close();
    this.sharedCache = Cache.open(`cache-${process.pid}`, { decoded: "shared" });
    for (const deadline = performance.now() + LEAK_MS; ; await collect(1)) {
      this.free();
      const bytes = this.#usedBytes() - this.#baseBytes;
      if (bytes < FILLER.length + SURVIVING_BYTES) return 0;
      if (performance.now() > deadline) return bytes;
    }
  }

  #usedBytes(): number {
    return this.store.stats().used + this.spilling.stats().used + this.cache.stats().bytes;
  }
}
