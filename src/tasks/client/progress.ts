import { ProgressLine, progressBar, type Terminal } from "../../base/text/progress-line.ts";
import { startInterval, type Timeout } from "../../runtime/time/clock.ts";

/** A pool's task counts. */
export interface Progress {
  /** Tasks not yet assigned to a worker. */
  readonly waiting: number;
  /** Tasks assigned to a worker. */
  readonly running: number;
  /** Finished tasks, including failed ones. */
  readonly done: number;
  readonly failed: number;
}

const REDRAW_INTERVAL_MS = 100;
const WIDTH = 30;

/** A one-line terminal display of how many tasks are done. */
export class ProgressBar {
  readonly #line: ProgressLine;
  readonly #progress: () => Progress;
  readonly #timer: Timeout;

  constructor(terminal: Terminal, progress: () => Progress) {
    this.#line = new ProgressLine(terminal);
    this.#progress = progress;
    this.#timer = startInterval(() => this.#draw(), REDRAW_INTERVAL_MS).unref();
  }

  /** Draws the final counts and ends the line. */
  end(): void {
    this.#timer.cancel();
    this.#draw();
    this.#line.finish();
  }

  #draw(): void {
    const { waiting, running, done, failed } = this.#progress();
    const total = waiting + running + done;
    if (total === 0) return;
    const failures = failed > 0 ? `, ${failed} failed` : "";
    this.#line.update(`[${progressBar(done, total, WIDTH)}] ${done} of ${total} tasks${failures}`);
  }
}
