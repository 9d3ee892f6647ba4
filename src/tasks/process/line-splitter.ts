import { startTimeout, type Timeout } from "../../runtime/time/clock.ts";
import { PARTIAL_LINE_MS } from "../timeouts.ts";

/** A longer line comes in pieces, which bounds the memory here and the size of a log entry. */
const MAX_LINE_LENGTH = 8192;
const PIECES = new RegExp(`[^\\n]{1,${MAX_LINE_LENGTH}}`, "gu");

/** Turns a stream of text into lines, without their line breaks. Empty lines are dropped. */
export class LineSplitter {
  readonly #onLines: (lines: string[]) => void;
  #partial = "";
  #timer: Timeout | undefined;

  constructor(onLines: (lines: string[]) => void) {
    this.#onLines = onLines;
  }

  write(text: string): void {
    if (text === "") return;
    const lines = (this.#partial + text).match(PIECES) ?? [];
    this.#partial = text.endsWith("\n") ? "" : lines.pop()!;
    if (lines.length > 0) {
      this.#cancelTimer();
      this.#onLines(lines);
    }
    if (this.#partial !== "") this.#timer ??= startTimeout(() => this.flush(), PARTIAL_LINE_MS).unref();
  }

  /** Passes on a line that has no line break yet. */
  flush(): void {
    this.#cancelTimer();
    if (this.#partial !== "") this.#onLines([this.#partial]);
    this.#partial = "";
  }

  #cancelTimer(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
