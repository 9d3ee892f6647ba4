import { attempt } from "../../base/attempt.ts";
import type { Governor } from "../../gc/governor.ts";
import { withBriefLockWaits } from "../../native/lock-waits.ts";
import type { Segment } from "../../native/segment.ts";
import { statsOf } from "../admin/stats.ts";

/** The store is checked each time that new objects have taken this share of its heap or its table. */
const BATCH_SHARE = 1 / 16;
const NEARLY_FULL = 3 / 4;
/** The first check comes early, because only it finds out the size of the table. */
const FIRST_BATCH = 16;

/**
 * Keeps the unnamed objects of dropped refs from displacing evictable ones. The core evicts as soon as the store is
 * full, and the engine may not have collected the refs by then.
 */
export class DroppedRefs {
  readonly #segment: Segment;
  readonly #gc: Governor;
  /** What is left of the current batch. */
  #bytesLeft = 2 ** 16;
  #objectsLeft = FIRST_BATCH;
  /** This process's refs and views at the last check. */
  #tokens = 0;

  constructor(segment: Segment, gc: Governor) {
    this.#segment = segment;
    this.#gc = gc;
  }

  /** Call when the application gets the only ref to a new object. */
  add(bytes: number): void {
    this.#bytesLeft -= bytes;
    if (--this.#objectsLeft <= 0 || this.#bytesLeft <= 0) this.#check();
  }

  #check(): void {
    const { core, at } = this.#segment;
    this.#objectsLeft = FIRST_BATCH;
    // The put has succeeded, so it must neither fail nor wait for a stuck lock now.
    const stats = attempt(() => withBriefLockWaits(() => statsOf(this.#segment)));
    if (stats === undefined) return;
    const { capacity, used, maxObjects, objects, evictable } = stats;
    this.#bytesLeft = capacity * BATCH_SHARE;
    this.#objectsLeft = Math.ceil(maxObjects * BATCH_SHARE);
    const isNearlyFull = Math.max(used / capacity, objects / maxObjects) >= NEARLY_FULL;
    // An application that disposes of its refs needs no collection.
    if (isNearlyFull && evictable > 0 && core.plasmid_tokens(at) > this.#tokens) this.#gc.releaseDroppedRefs();
    this.#tokens = core.plasmid_tokens(at);
  }
}
