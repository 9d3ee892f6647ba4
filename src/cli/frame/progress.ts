import { ProgressLine } from "../../base/progress-line.ts";
import { sizeText } from "../../base/size-text.ts";
import { printable } from "./printable.ts";

/** Work that takes less time shows nothing. */
const QUIET_MS = 500;
const EVERY_MS = 100;

/** Shows the progress of long work on a terminal, in one line that disappears at the end. */
export class Progress implements Disposable {
  readonly #what: string;
  readonly #read: () => { bytes: number; of?: number };
  readonly #timer: Timer | undefined;
  readonly #since = performance.now();
  readonly #line = new ProgressLine();

  /** `read` returns the bytes done, and their total if it is known. */
  constructor(what: string, read: () => { bytes: number; of?: number }) {
    this.#what = printable(what);
    this.#read = read;
    if (process.stderr.isTTY) this.#timer = setInterval(() => this.#show(), EVERY_MS);
  }

  #show(): void {
    const ms = performance.now() - this.#since;
    if (ms < QUIET_MS) return;
    const { bytes, of } = this.#read();
    const total = of === undefined ? "" : ` of ${sizeText(of)}`;
    this.#line.update(`${this.#what}: ${sizeText(bytes)}${total}, ${sizeText(Math.round((bytes / ms) * 1000))}/s`);
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    this.#line.clear();
  }
}
