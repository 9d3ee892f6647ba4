import { startInterval, type Timeout } from "../../base/clock.ts";
import { ProgressLine, progressBar, type Terminal } from "../../base/progress-line.ts";

/**
 * The numbers of a pool's tasks.
 *
 * @example `const { running, failed }: Progress = pool.progress();`
 */
export interface Progress {
  /** Tasks that no worker has yet. */
  readonly waiting: number;
  /** Tasks that a worker has. */
  readonly running: number;
  /** Tasks that have ended, failed ones included. */
  readonly done: number;
  readonly failed: number;
}

export function progressOf({ waiting, running, done, failed }: Progress): Progress {
  return { waiting, running, done, failed };
}

const EVERY_MS = 100;
const WIDTH = 30;

/** One line of a terminal that shows how many tasks are done. */
export class ProgressBar {
  readonly #line: ProgressLine;
  readonly #progress: () => Progress;
  readonly #timer: Timeout;

  constructor(terminal: Terminal, progress: () => Progress) {
    this.#line = new ProgressLine(terminal);
    this.#progress = progress;
    this.#timer = startInterval(() => this.#draw(), EVERY_MS);
    this.#timer.unref();
  }

  /** Shows the last numbers, and ends the line. */
  end(): void {
    this.#timer.cancel();
    this.#draw();
    this.#line.finish();
  }

  #draw(): void {
    const { waiting, running, done, failed } = this.#progress();
    const all = waiting + running + done;
    if (all === 0) return;
    const failures = failed > 0 ? `, ${failed} failed` : "";
    this.#line.update(`[${progressBar(done, all, WIDTH)}] ${done} of ${all} tasks${failures}`);
  }
}
