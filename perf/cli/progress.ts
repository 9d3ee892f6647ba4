import { ProgressLine, progressBar } from "../../src/base/text/progress-line.ts";

const WIDTH = 24;

/** A one-line progress bar, shown only if stderr is a terminal. */
export class Progress {
  readonly #start = performance.now();
  readonly #line = new ProgressLine();
  /** Whether the bar is shown, which requires stderr to be a terminal. */
  readonly isShown = process.stderr.isTTY === true;

  /** Shows that `done` of `of` steps are complete, and that `what` is running. */
  show(what: string, done: number, of: number): void {
    if (!this.isShown) return;
    this.#line.update(`${progressBar(done, of, WIDTH, "░")} ${done}/${of} ${this.#left(done, of)}${what}`);
  }

  /** Erases the progress bar from the terminal. */
  clear(): void {
    this.#line.clear();
  }

  #left(done: number, of: number): string {
    if (done === 0) return "";
    const seconds = ((performance.now() - this.#start) / 1000 / done) * (of - done);
    return seconds < 100 ? `${Math.ceil(seconds)} s left  ` : `${Math.ceil(seconds / 60)} min left  `;
  }
}
