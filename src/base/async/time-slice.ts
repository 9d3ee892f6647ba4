import { nextTurn, now } from "../../runtime/time/clock.ts";

/** Decides when a long-running loop must yield to the event loop, so that timers, signals and sockets get to run. */
export class TimeSlice {
  readonly #lengthMs: number;
  readonly #stepsPerCheck: number;
  #start = now();
  #steps = 0;

  /** @param stepsPerCheck steps between two clock reads, for loops whose steps are cheaper than a read */
  constructor(lengthMs: number, stepsPerCheck = 1) {
    this.#lengthMs = lengthMs;
    this.#stepsPerCheck = stepsPerCheck;
  }

  /** Counts `steps` and returns whether the loop should yield. */
  isOver(steps = 1): boolean {
    this.#steps += steps;
    if (this.#steps < this.#stepsPerCheck) return false;
    this.#steps = 0;
    return now() - this.#start > this.#lengthMs;
  }

  /** Yields to the event loop and starts a new slice. */
  async yield(): Promise<undefined> {
    await nextTurn();
    this.#start = now();
  }
}
