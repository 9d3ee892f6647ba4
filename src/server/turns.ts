import { nextTurn, now } from "../base/clock.ts";
import { AbortedError } from "../base/errors.ts";

/** The longest piece of work before other requests get a turn. */
const PIECE_MS = 1;

/** Long work on the event loop, which other requests interrupt. */
class Turn {
  #since = now();

  get isOver(): boolean {
    return now() - this.#since > PIECE_MS;
  }

  async next(): Promise<void> {
    await nextTurn();
    this.#since = now();
  }
}

/** Takes all steps, and lets the event loop run in between. Returns the result of the last one. @throws AbortedError */
export async function finishInTurns<T>(steps: Iterator<void, T>, signal?: AbortSignal): Promise<T> {
  const turn = new Turn();
  for (;;) {
    if (signal?.aborted) throw new AbortedError("the request has ended");
    const step = steps.next();
    if (step.done) return step.value;
    if (turn.isOver) await turn.next();
  }
}
