import { now, startInterval, type Timeout } from "../../base/clock.ts";
import { ProgressLine } from "../../base/progress-line.ts";
import { sizeText } from "../../base/size-text.ts";
import { printable } from "./printable.ts";

/** Delay before progress is shown, so that quick commands print nothing. */
const QUIET_MS = 500;
const REDRAW_MS = 100;

/** Shows bytes transferred and throughput on a terminal. The line is erased on dispose. */
export class Progress implements Disposable {
  readonly #what: string;
  readonly #read: () => { bytes: number; of?: number };
  readonly #timer: Timeout | undefined;
  readonly #since = now();
  readonly #line = new ProgressLine();

  /** `read` returns the bytes transferred so far, and the total if known. */
  constructor(what: string, read: () => { bytes: number; of?: number }) {
    this.#what = printable(what);
    this.#read = read;
    if (process.stderr.isTTY) this.#timer = startInterval(() => this.#show(), REDRAW_MS);
  }

  #show(): void {
    const ms = now() - this.#since;
    if (ms < QUIET_MS) return;
    const { bytes, of } = this.#read();
    const total = of === undefined ? "" : ` of ${sizeText(of)}`;
    this.#line.update(`${this.#what}: ${sizeText(bytes)}${total}, ${sizeText(Math.round((bytes / ms) * 1000))}/s`);
  }

  [Symbol.dispose](): void {
    this.#timer?.cancel();
    this.#line.clear();
  }
}
