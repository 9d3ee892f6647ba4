import { TimeSlice } from "../../base/async/time-slice.ts";

const SLICE_MS = 4;
const STEPS_PER_CHECK = 4;

/** A slice also ends after this many steps, so that progress is reported on any machine. */
const MAX_STEPS = 1024;

/** The size of the pieces in which a large object is checksummed and copied. */
export const PIECE_BYTES = 2 ** 20;

/** Divides a save or load into slices: `if (pace.isDue()) await pace.pause()`. */
export class Pace {
  readonly #slice = new TimeSlice(SLICE_MS, STEPS_PER_CHECK);
  readonly #onPause: () => void;
  #steps = 0;

  /** `onPause` reports progress, and throws to stop the work. */
  constructor(onPause: () => void) {
    this.#onPause = onPause;
  }

  isDue(steps = 1): boolean {
    this.#steps += Math.max(1, steps);
    return this.#steps >= MAX_STEPS || this.#slice.isOver(Math.max(1, steps));
  }

  async pause(): Promise<void> {
    this.#steps = 0;
    await this.#slice.yield();
    this.#onPause();
  }
}
