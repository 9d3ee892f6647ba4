import { now } from "../../base/clock.ts";
import { Code } from "../../native/code.ts";
import type { Segment } from "../../native/segment.ts";
import type { ObjectCodec, ValueWithBuffers } from "../../object/object-codec.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { type Target, targetText } from "../target.ts";
import { MAX_BLOCKING_CALL_MS, OBJECT_RESTORE_TIMEOUT_MS } from "../timeouts.ts";
import { SpaceReclaimer } from "../wait/space-reclaimer.ts";

/** After so many bytes of private copies, garbage is collected once more. */
const COPIED_MOST = 64 << 20;

/**
 * Reads objects that cannot be shown where they are: back into the store, or into private memory. Both block this thread. A `Restore`
 * does the first in the background.
 */
export class SpilledObjects {
  readonly #segment: Segment;
  readonly #codec: ObjectCodec;
  readonly #reclaimer: SpaceReclaimer;
  /** Bytes of private copies since the last collection. */
  #copied = 0;

  constructor(segment: Segment, codec: ObjectCodec, reclaimer: SpaceReclaimer) {
    this.#segment = segment;
    this.#codec = codec;
    this.#reclaimer = reclaimer;
  }

  /**
   * Restores a spilled object (`code` SPILLED). Without space for it, or for a view (NO_VIEW), copies it to private memory and returns the
   * copy. Null: the target is to be resolved again.
   *
   * @throws StoreFullError, SpillError, OutOfMemoryError, ObjectLostError.
   */
  restoreOrCopy(code: number, ref: ObjectRef, target: Target): ValueWithBuffers | null {
    return code === Code.SPILLED && this.#restore(ref, target) ? null : this.#copy(ref, target);
  }

  /** Collects garbage and attempts again. Returns `code`, of the last attempt, if a collection would be in vain. */
  collect(attempt: () => number, code: number): number {
    // The collector does not count private copies. After many of them a collection is due, however recent the last one is.
    const isDue = this.#copied >= COPIED_MOST;
    if (isDue) this.#copied = 0;
    return this.#reclaimer.collect(attempt, code, isDue);
  }

  // False: the store has no space for the object, and the disk takes no others. If the object was freed, or the name rebound, the next
  // lookup says so.
  #restore({ slot, a, b, c, d }: ObjectRef, target: Target): boolean {
    const { core, at } = this.#segment;
    let isRefused = false;
    const attempt = () => {
      const deadline = now() + OBJECT_RESTORE_TIMEOUT_MS;
      let code: number;
      do code = core.plasmid_restore(at, slot, a, b, c, d, MAX_BLOCKING_CALL_MS);
      while (code === Code.TIMED_OUT && now() < deadline);
      isRefused = code === Code.SPILL_LIMIT;
      return isRefused ? 0 : code;
    };
    let code = attempt();
    // The disk may be full of objects that only this process's garbage keeps.
    if (isRefused) code = this.collect(attempt, code);
    if (SpaceReclaimer.isOutOfSpace(code)) code = this.#reclaimer.reclaim(attempt, 0);
    if (isRefused) return false;
    if (code >= 0 || code === Code.FREED || code === Code.NOT_SEALED) return true;
    throw this.#segment.failure(code, targetText(target), true);
  }

  // Null: the object changed meanwhile. No other get shares the buffers of a private copy, so nobody warns of writes to them.
  #copy({ slot, a, b, c, d }: ObjectRef, target: Target): ValueWithBuffers | null {
    const { core, at } = this.#segment;
    const attempt = () => core.plasmid_lease_private(at, slot, a, b, c, d);
    let code = attempt();
    if (code === Code.NO_MEMORY) code = this.#reclaimer.collect(attempt, code, true);
    if (code >= 0) {
      const copy = this.#codec.leased();
      for (const { byteLength } of copy.buffers) this.#copied += byteLength;
      return copy;
    }
    if (code === Code.SPILLED || code === Code.FREED || code === Code.NOT_SEALED) return null;
    throw this.#segment.failure(code, targetText(target), true);
  }
}
