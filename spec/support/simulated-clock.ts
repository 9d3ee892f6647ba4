import type { Clock, Timeout } from "../../src/runtime/time/clock.ts";
import { createTimeout } from "../../src/runtime/time/real-clock.ts";

/** A clock for `useClock` that moves only in `advance`. */
export class SimulatedClock implements Clock {
  readonly #timers = new Set<{ readonly due: number; readonly work: () => void }>();
  #time = 0;

  readonly now = (): number => this.#time;

  get timerCount(): number {
    return this.#timers.size;
  }

  startTimeout(work: () => void, ms: number): Timeout {
    const timer = { due: this.#time + ms, work };
    this.#timers.add(timer);
    return createTimeout(() => this.#timers.delete(timer));
  }

  inNextTurn(work: () => void): void {
    this.startTimeout(work, 0);
  }

  /** Fires the timers that are due within `ms` in order, and lets promise callbacks run after each. */
  async advance(ms: number): Promise<void> {
    const end = this.#time + ms;
    for (;;) {
      await new Promise(setImmediate);
      const [next] = [...this.#timers].sort((a, b) => a.due - b.due);
      if (next === undefined || next.due > end) break;
      this.#timers.delete(next);
      this.#time = next.due;
      next.work();
    }
    this.#time = end;
  }
}
