import { truncateToWidth } from "../../runtime/values/values.ts";

export interface Terminal {
  readonly columns?: number;
  write(text: string): unknown;
}

const ERASE_TO_END = "\x1b[K";

/** A terminal line that is redrawn in place. The caller checks that the stream is a TTY. */
export class ProgressLine {
  readonly #terminal: Terminal;
  #text = "";

  constructor(terminal: Terminal = process.stderr) {
    this.#terminal = terminal;
  }

  /** Replaces the line. Truncates it to the terminal's width, because a wrapped line cannot be redrawn. */
  update(text: string): void {
    if (text === this.#text) return;
    this.#text = text;
    // Stay out of the last column, where the erase sequence would delete the final character.
    const width = (this.#terminal.columns || Infinity) - 1;
    this.#terminal.write(`\r${truncateToWidth(text, width)}${ERASE_TO_END}`);
  }

  clear(): void {
    this.update("");
  }

  /** Leaves the text on the screen and moves to the next line. */
  finish(): void {
    if (this.#text !== "") this.#terminal.write("\n");
    this.#text = "";
  }
}

/** Returns a bar of `width` cells that is full only when `done` reaches `total`. */
export function progressBar(done: number, total: number, width: number, empty = " "): string {
  return "█".repeat(total === 0 ? width : Math.floor((done / total) * width)).padEnd(width, empty);
}
