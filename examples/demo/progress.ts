/**
 * Shows the current step on stderr (stdout is for the report): as one updating line on a terminal, otherwise as one
 * line per step.
 */
export class Progress {
  #live = process.stderr.isTTY;
  #step = "";
  #started = 0;

  /** Completes the previous step, and shows `name` as the current one. */
  step(name: string): void {
    this.done();
    this.#step = name;
    this.#started = performance.now();
    this.update();
  }

  /** Shows the step's progress, from 0 to 1. */
  update(share?: number): void {
    if (!this.#live) return;
    const bar = share === undefined ? "…" : ` ${drawBar(share, 20)} ${Math.round(share * 100)}%`;
    this.#rewrite(`  ${this.#step}${bar}`);
  }

  /** Marks the step as complete. */
  done(): void {
    if (!this.#step) return;
    const seconds = ((performance.now() - this.#started) / 1000).toFixed(1);
    if (this.#live) this.#rewrite("");
    else process.stderr.write(`${this.#step}: ${seconds} s\n`);
    this.#step = "";
  }

  /** Clears the step without reporting it as complete. */
  abandon(): void {
    if (this.#live && this.#step) this.#rewrite("");
    this.#step = "";
  }

  /** Prints a permanent line above the progress line. */
  note(text: string): void {
    if (this.#live) this.#rewrite("");
    process.stderr.write(`${text}\n`);
    if (this.#step) this.update();
  }

  #rewrite(line: string): void {
    process.stderr.write(`\r\x1b[2K${line.slice(0, (process.stderr.columns || 80) - 1)}`);
  }
}

/** Draws a progress bar `width` characters wide, in steps of 1/8 of a character. `share` is from 0 to 1. */
export function drawBar(share: number, width: number): string {
  const eighths = Math.round(Math.min(1, Math.max(0, share)) * width * 8);
  const part = " ▏▎▍▌▋▊▉"[eighths % 8]!;
  return ("█".repeat(Math.floor(eighths / 8)) + part).slice(0, width).padEnd(width);
}
