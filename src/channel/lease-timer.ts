import { startUserTimeout, type Timeout } from "../base/clock.ts";
import { TimedOutError } from "../base/errors.ts";
import { startStopwatch } from "../base/fake-time.ts";

/** The time limit and the signal of one leased message, within the thread that holds it. */
export class LeaseTimer {
  readonly #ms: number;
  readonly #onTimeout: () => void;
  readonly #controller = new AbortController();
  #elapsed!: () => number;
  #timer: Timeout | undefined;

  constructor(ms: number, onTimeout: () => void) {
    this.#ms = ms;
    this.#onTimeout = onTimeout;
    this.restart();
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** True once the time is up, even if a busy event loop has not run the timer yet. */
  get isOverdue(): boolean {
    return this.#elapsed() >= this.#ms;
  }

  restart(): void {
    this.cancel();
    this.#elapsed = startStopwatch();
    if (this.#ms !== Infinity) this.#timer = startUserTimeout(this.#onTimeout, this.#ms);
  }

  cancel(): void {
    this.#timer?.cancel();
  }

  unref(): void {
    this.#timer?.unref();
  }

  abort(reason: Error): void {
    this.cancel();
    this.#controller.abort(reason);
  }

  expire(channel: string, store: string): void {
    const what = `a message of the channel ${JSON.stringify(channel)} took longer than leaseTimeout (${this.#ms} ms)`;
    this.abort(new TimedOutError(what, { store }, "Use a longer leaseTimeout, or call job.extend()."));
  }
}
