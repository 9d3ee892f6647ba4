import { readFileSync } from "node:fs";
import { write } from "./output.ts";

const CLEAR = "\x1b[H\x1b[J";
const ENTER_ALT_SCREEN = "\x1b[?1049h\x1b[?25l";
const LEAVE_ALT_SCREEN = "\x1b[?25h\x1b[?1049l";

const CTRL_C = "\x03";
const CTRL_Z = "\x1a";

/** The terminal's alternate screen, for output that refreshes. Disposing restores the terminal. */
export class Screen implements Disposable {
  readonly #quit = new AbortController();
  /** Aborts when the user presses q or Ctrl-C. */
  readonly signal = this.#quit.signal;
  #readsKeys = false;
  #text = "";

  constructor() {
    this.#enter();
  }

  show(text: string): void {
    this.#text = text;
    // Truncate the text to the terminal's height, so that the screen does not scroll.
    const lines = text.split("\n").slice(0, (process.stdout.rows || 24) - 1);
    write(Buffer.from(`${CLEAR}${lines.join("\n")}\n`));
  }

  [Symbol.dispose](): void {
    this.#leave();
  }

  #enter(): void {
    this.#readsKeys = process.stdin.isTTY && !isBackground();
    if (this.#readsKeys) process.stdin.setRawMode(true).on("data", this.#onKeys).resume();
    write(Buffer.from(ENTER_ALT_SCREEN));
  }

  #leave(): void {
    if (this.#readsKeys) process.stdin.setRawMode(false).off("data", this.#onKeys).pause();
    write(Buffer.from(LEAVE_ALT_SCREEN));
  }

  // In raw mode, the terminal sends control keys as input instead of raising signals.
  readonly #onKeys = (keys: Buffer): void => {
    if (["q", "Q", CTRL_C].some(key => keys.includes(key))) this.#quit.abort();
    else if (keys.includes(CTRL_Z)) this.#suspend();
  };

  #suspend(): void {
    this.#leave();
    process.kill(0, "SIGTSTP");
    this.#enter();
    this.show(this.#text);
  }
}

/** Whether this is a background job, as under `timeout`. The kernel would stop it for reading the terminal. */
function isBackground(): boolean {
  const stat = readFileSync("/proc/self/stat", "utf8");
  const [, , group, , , foreground] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return foreground !== "-1" && foreground !== group;
}
