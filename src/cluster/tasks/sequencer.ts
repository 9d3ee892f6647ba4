import { now, startTimeout, type Timeout } from "../../base/clock.ts";
import { timeouts } from "../../base/timeouts.ts";

interface Place {
  readonly until: number;
  /** Undefined until the step is ready. */
  step: (() => void) | undefined;
  isPassed: boolean;
}

/** Takes steps in the order of their places, although they get ready in another one. */
export class Sequencer {
  readonly #places = new Set<Place>();
  readonly #onEmpty: () => void;
  #timer: Timeout | undefined;

  constructor(onEmpty: () => void = () => undefined) {
    this.#onEmpty = onEmpty;
  }

  /** Takes the next place. Returns the function that gets the step, once. The step must not throw. */
  join(): (step: () => void) => void {
    const place: Place = { until: now() + timeouts.taskOrderMs, step: undefined, isPassed: false };
    this.#places.add(place);
    this.#advance();
    return step => {
      if (place.isPassed) return step();
      place.step = step;
      this.#advance();
    };
  }

  #advance(): void {
    for (const place of this.#places) {
      const leftMs = place.step === undefined ? place.until - now() : 0;
      if (leftMs > 0) {
        this.#timer ??= startTimeout(() => {
          this.#timer = undefined;
          this.#advance();
        }, leftMs).unref();
        return;
      }
      this.#places.delete(place);
      place.isPassed = true;
      place.step?.();
    }
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#onEmpty();
  }
}
