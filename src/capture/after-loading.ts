import { attempt } from "../base/attempt.ts";

/** An application that loads no new file for this long has probably finished starting. */
const QUIET_MS = 500;

/**
 * Runs `work` once module loading has gone quiet, or at exit. A signal may kill the process first, so the work must be
 * something that a later run can redo. Errors from `work` are ignored.
 */
export class AfterLoading {
  readonly #work: () => void;
  // Keep the original timer functions, because the application may replace the globals later.
  readonly #setTimeout = setTimeout;
  readonly #clearTimeout = clearTimeout;
  #timer: Timer | undefined;

  constructor(work: () => void) {
    this.#work = work;
  }

  /** Schedules the work, restarting the delay if it is already scheduled. */
  schedule(): void {
    if (this.#timer === undefined) process.on("exit", this.#run);
    else this.#clearTimeout(this.#timer);
    this.#timer = this.#setTimeout(this.#run, QUIET_MS);
    this.#timer.unref();
  }

  readonly #run = (): void => {
    this.#clearTimeout(this.#timer);
    this.#timer = undefined;
    process.off("exit", this.#run);
    // After an error, the next run of the application redoes the work.
    attempt(this.#work);
  };
}
