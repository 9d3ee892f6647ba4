import { nextTurn, now } from "../base/clock.ts";

/** So long a program may send or receive without a turn of its event loop. */
const LONGEST_MS = 10;

/** Messages between two looks at the clock. */
const MESSAGES = 64;

/**
 * Gives turns to the event loop. A program that always finds a message, or place for one, would otherwise run without any. No timer, signal
 * or socket would get its turn.
 */
export class Turn {
  #since = now();
  #count = 0;

  /** Counts messages, and returns whether the event loop needs a turn. */
  isDue(messages: number): boolean {
    this.#count += messages;
    if (this.#count < MESSAGES) return false;
    this.#count = 0;
    return now() - this.#since > LONGEST_MS;
  }

  async take(): Promise<undefined> {
    await nextTurn();
    this.#since = now();
  }
}
