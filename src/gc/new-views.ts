import type { Segment } from "../native/segment.ts";

/** The share of the store at which new views warrant a collection. Garbage views block eviction and spilling. */
const BATCH_SHARE = 1 / 8;
/** Smaller views are mostly the library's own, which it releases itself. */
const MIN_COUNTED_BYTES = 1 << 15;

/** Adds up the views that V8 doesn't count. Unlike V8, it counts the same bytes once, however many gets return them. */
export class NewViews {
  readonly #segment: Segment;
  readonly #addresses = new Set<number>();
  #bytesLeft = 0;

  constructor(segment: Segment) {
    this.#segment = segment;
    this.reset();
    segment.onUncountedView = (address, bytes) => {
      if (bytes < MIN_COUNTED_BYTES || this.#addresses.has(address)) return;
      // A single object never counts as a batch, or every get of it would cause a collection.
      if (this.#addresses.size > 0) this.#bytesLeft -= bytes;
      this.#addresses.add(address);
    };
  }

  /** Whether the new views exceed `BATCH_SHARE`, excluding the versions that `retireAfter` is going to release. */
  get isBatch(): boolean {
    return this.#bytesLeft < 0 && this.#bytesLeft + this.#segment.retiringBytes < 0;
  }

  reset(): void {
    this.#addresses.clear();
    this.#bytesLeft = Math.max(0, this.#segment.capacityMiB) * 2 ** 20 * BATCH_SHARE;
  }
}
