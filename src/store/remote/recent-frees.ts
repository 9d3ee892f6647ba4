import type { ObjectRef } from "../../object/ref.ts";
import { startTimeout, type Timeout } from "../../runtime/time/clock.ts";
import { REMOTE_FREE_HOLD_MS } from "../timeouts.ts";

/** Maximum entries retained. Each takes a slot of the object table. */
const MAX_HELD = 1024;

/**
 * Briefly retains the local entries of remote objects after they are freed. A server of release 0.4 would otherwise
 * miss an entry that was created and removed between two of its scans. For later servers, the core retains them.
 */
export class RecentFrees {
  readonly #held: ObjectRef[] = [];
  #timer: Timeout | undefined;

  /** Takes over the ref. */
  add(ref: ObjectRef): void {
    if (this.#held.push(ref) > MAX_HELD) this.#held.shift()![Symbol.dispose]();
    this.#timer?.cancel();
    this.#timer = startTimeout(() => {
      for (const held of this.#held.splice(0)) held[Symbol.dispose]();
    }, REMOTE_FREE_HOLD_MS).unref();
  }
}
