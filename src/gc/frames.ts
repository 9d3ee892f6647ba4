import { now } from "../runtime/time/clock.ts";
import { budgetOf, MIN_BUDGET } from "./policy.ts";

/** Smaller views are mostly the library's own, which it releases itself. */
export const MIN_FRAME_BYTES = 1 << 15;

/** The time constants of the averages. The budget follows a stream quickly, and a slow one still counts as flowing. */
const RECENT_MS = 100;
const FLOW_MS = 1000;
/** A shorter burst would not pay for the new pages that a larger budget touches. */
const MIN_FLOW = { frames: 20, bytes: 64 << 20 };

/** Measures the large objects that a Store reads or writes. Its sums decay, so they fall to 0 once a stream ends. */
export class Frames {
  #at = 0;
  #recentBytes = 0;
  #flowBytes = 0;
  #flowFrames = 0;

  add(bytes: number): void {
    const time = now();
    const elapsed = Math.abs(time - this.#at);
    const kept = Math.exp(-elapsed / FLOW_MS);
    this.#at = time;
    this.#recentBytes = this.#recentBytes * Math.exp(-elapsed / RECENT_MS) + bytes;
    this.#flowBytes = this.#flowBytes * kept + bytes;
    this.#flowFrames = this.#flowFrames * kept + 1;
  }

  /** The mean size of the recent frames. */
  get frameBytes(): number {
    return this.#flowBytes / Math.max(1, this.#flowFrames);
  }

  /** Whether frames were arriving steadily, as of the last one. A frame that exceeds a budget pays for a collection. */
  get isFlowing(): boolean {
    return this.#flowFrames >= MIN_FLOW.frames && this.#flowBytes >= MIN_FLOW.bytes && this.frameBytes < MIN_BUDGET;
  }

  /** See `budgetOf`. */
  budget(capacity: number): number {
    const recently = this.isFlowing ? this.#recentBytes * Math.exp(-Math.abs(now() - this.#at) / RECENT_MS) : 0;
    return budgetOf(this.frameBytes, capacity, recently);
  }
}
