import { Worker } from "node:worker_threads";
import { formatBytes } from "../base/units/size-text.ts";
import { threadScript } from "../runtime/process/thread.ts";
import { privateMemory } from "../tasks/worker/private-memory.ts";
import { entryPoint } from "./entry-point.ts";
import type { MemoryWatch } from "./memory-worker-main.ts";

/** Allowed ratio of memory to input size. Records need 5 to 10, and an object with a million short keys about 20. */
export const DEFAULT_MAX_EXPANSION = 24;
/** The memory that any input may use, however small it is. */
const MIN_ALLOWED_BYTES = 128 * 2 ** 20;
/** Smaller input needs no watchdog thread, because decoding it can never use `MIN_ALLOWED_BYTES`. */
const WATCHED_FROM_BYTES = 8192;

export function expansionProblem(input: string, maxExpansion: number): string {
  return `${input} needs more memory than the limit of ${maxExpansion} times its decompressed size, or ${formatBytes(MIN_ALLOWED_BYTES)}: split it, or raise --max-expansion`;
}

/**
 * Ends this process if decoding an input takes too much memory. The memory is measured rather than predicted, so the
 * limit holds for every format and shape, and for encoding the result.
 */
export class MemoryLimit {
  readonly #watch: MemoryWatch;
  #thread: Worker | undefined;
  #baseline = Number.POSITIVE_INFINITY;
  #inputBytes = 0;
  #maxExpansion = 0;

  constructor(exitCode: number, message = "") {
    this.#watch = { ceiling: new Float64Array(new SharedArrayBuffer(8)), exitCode, message };
    this.count(0);
  }

  /** Limits what the process allocates from now on, until `end`. */
  begin(maxExpansion: number): void {
    this.#baseline = privateMemory();
    this.#inputBytes = 0;
    this.#maxExpansion = maxExpansion;
    this.count(0);
  }

  end(): void {
    this.#baseline = Number.POSITIVE_INFINITY;
    this.count(0);
  }

  /** Raises the limit for `bytes` more of decompressed input. */
  readonly count = (bytes: number): void => {
    this.#inputBytes += bytes;
    this.#watch.ceiling[0] = this.#baseline + Math.max(MIN_ALLOWED_BYTES, this.#maxExpansion * this.#inputBytes);
    if (this.#inputBytes > WATCHED_FROM_BYTES) this.watch();
  };

  /** Starts the thread, which `count` does only once the input is large. */
  watch(): void {
    this.#thread ??= new Worker(threadScript(entryPoint("memory-worker-main")), { workerData: this.#watch });
    this.#thread.unref();
  }
}
