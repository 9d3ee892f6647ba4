import { startTimeout } from "../../base/clock.ts";
import type { Segment } from "../../native/segment.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { objectInfoOf } from "../admin/object-info.ts";
import { statsOf } from "../admin/stats.ts";
import { OLD_VERSION_DELAY_MS } from "../timeouts.ts";
import type { GcTrigger } from "../wait/gc-trigger.ts";

/** Smaller objects are copied when read, so they have no views that would hold store memory. */
const LARGE_BYTES = 32768;
/** This thread collects garbage once old versions occupy 1/PARTS of the store's capacity. */
const PARTS = 8;

/**
 * Triggers garbage collections to release views of a name's replaced values. The GC sees such views as small, so they
 * could otherwise fill the store and make the next put wait for every reader to collect.
 */
export class OldVersions {
  readonly #segment: Segment;
  readonly #gc: GcTrigger;
  /** How many times the name's value was replaced since the last garbage collection. */
  #count = 0;
  #newest: ObjectRef | undefined;

  constructor(segment: Segment, gc: GcTrigger) {
    this.#segment = segment;
    this.#gc = gc;
  }

  /** Records that the application is about to receive `version`, which makes the previous one garbage. */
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
      // The store is closed, destroyed or locked by a stopped process. The next version triggers another try.
    }
  }
}
