const WIDTH = 24;

/** A one-line progress bar, shown only if stderr is a terminal. */
export class Progress {
  readonly #start = performance.now();
  /** Whether there is a terminal. */
  readonly isShown = process.stderr.isTTY === true;

  /** Shows that `done` of `of` steps are complete, and that `what` is running. */
  show(what: string, done: number, of: number): void {
    if (!this.isShown) return;
    const filled = of === 0 ? WIDTH : Math.round((WIDTH * done) / of);
    const bar = "█".repeat(filled) + "░".repeat(WIDTH - filled);
    process.stderr.write(`\r\x1b[K${bar} ${done}/${of} ${this.#left(done, of)}${what}`);
  }

  /** Removes the line. */
  clear(): void {
    if (this.isShown) process.stderr.write("\r\x1b[K");
  }

  #left(done: number, of: number): string {
    if (done === 0) return "";
    const seconds = ((performance.now() - this.#start) / 1000 / done) * (of - done);
    return seconds < 100 ? `${Math.ceil(seconds)} s left  ` : `${Math.ceil(seconds / 60)} min left  `;
  }
}
