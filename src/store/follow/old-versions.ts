import { startTimeout } from "../../base/clock.ts";
import type { Segment } from "../../native/segment.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { objectInfoOf } from "../admin/object-info.ts";
import { statsOf } from "../admin/stats.ts";
import { OLD_VERSION_DELAY_MS } from "../timeouts.ts";
import type { GcTrigger } from "../wait/gc-trigger.ts";

/** Smaller objects have no views. */
const LARGE_BYTES = 32768;
/** Old versions may take one of so many parts of the store before this thread collects them. */
const PARTS = 8;

/**
 * Releases the views of old versions. The garbage collector sees small objects, so they could fill the store, and the next put would have to wait
 * until all readers have collected.
 */
export class OldVersions {
  readonly #segment: Segment;
  readonly #gc: GcTrigger;
  /** The versions since the last collection. */
  #count = 0;
  #newest: ObjectRef | undefined;

  constructor(segment: Segment, gc: GcTrigger) {
    this.#segment = segment;
    this.#gc = gc;
  }

  /** The program gets this version next, and does not need the one before it. */
  replacedBy(version: ObjectRef): void {
    if (this.#newest === undefined) startTimeout(() => this.#collect(), OLD_VERSION_DELAY_MS).unref();
    this.#newest = version;
    this.#count++;
  }

  #collect(): void {
    const newest = this.#newest!;
    this.#newest = undefined;
    try {
      const bytes = objectInfoOf(this.#segment, newest)?.bytes ?? 0;
      if (bytes >= LARGE_BYTES && bytes * this.#count < statsOf(this.#segment).capacity / PARTS) return;
      if (bytes >= LARGE_BYTES) this.#gc.collectBriefly();
      this.#count = 0;
    } catch {
      // The store was closed or destroyed, or a stopped process has its lock. The next version comes here again.
    }
  }
}
