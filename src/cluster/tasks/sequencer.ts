import { now, startTimeout, type Timeout } from "../../base/clock.ts";
import { timeouts } from "../../base/timeouts.ts";

interface Ticket {
  readonly until: number;
  /** The function to run at this position in the order. Undefined until the caller supplies it. */
  step: (() => void) | undefined;
  isPassed: boolean;
}

/** Runs steps in the order in which they were reserved. If a step is not ready in time, later ones go ahead of it. */
export class Sequencer {
  readonly #tickets = new Set<Ticket>();
  readonly #onEmpty: () => void;
  #timer: Timeout | undefined;

  constructor(onEmpty: () => void = () => undefined) {
    this.#onEmpty = onEmpty;
  }

  /** Reserves the next position in the order. Pass the step, which must not throw, to the returned function. */
  join(): (step: () => void) => void {
    const ticket: Ticket = { until: now() + timeouts.taskOrderMs, step: undefined, isPassed: false };
    this.#tickets.add(ticket);
    this.#advance();
    return step => {
      if (ticket.isPassed) return step();
      ticket.step = step;
      this.#advance();
    };
  }

  #advance(): void {
    for (const ticket of this.#tickets) {
      const leftMs = ticket.step === undefined ? ticket.until - now() : 0;
      if (leftMs > 0) {
        this.#timer ??= startTimeout(() => {
          this.#timer = undefined;
          this.#advance();
        }, leftMs).unref();
        return;
      }
      this.#tickets.delete(ticket);
      ticket.isPassed = true;
      ticket.step?.();
    }
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#onEmpty();
  }
}
