import { Worker } from "node:worker_threads";
import { threadScript } from "../../runtime/process/thread.ts";
import { privateMemory } from "../../tasks/worker/private-memory.ts";
import { entryPoint } from "../process/entry-point.ts";
import type { MemoryWatch } from "./memory-worker-main.ts";

/** The server's ratio of memory to input size. Records need 5 to 10, and objects with varying keys up to 80. */
export const DEFAULT_MAX_EXPANSION = 256;
/** Smaller input counts as this much, because the garbage collector's slack does not shrink with the input. */
const MIN_INPUT_BYTES = 4 * 2 ** 20;
/** The memory that any input may use, however low the ratio is. */
const MIN_ALLOWED_BYTES = 128 * 2 ** 20;
/** Smaller input needs no watchdog thread, because decoding it can never use `MIN_ALLOWED_BYTES`. */
const WATCHED_FROM_BYTES = 8192;

export function expansionProblem(input: string, maxExpansion: number): string {
  if (!Number.isFinite(maxExpansion)) return `${input} needs more memory than is available: split it`;
  return `${input} needs more memory than the limit of ${maxExpansion} times its decompressed size, or than is available: split it, raise --max-expansion, or add memory`;
}

/**
 * Ends this process if decoding an input takes too much memory. The memory is measured rather than predicted, so the
 * limit holds for every format and shape, and for encoding the result.
 */
export class MemoryLimit {
  readonly #watch: MemoryWatch;
  #thread: Worker | undefined;
  #inputBytes = 0;
  #maxExpansion = 0;

  constructor(exitCode: number, message = "") {
    this.#watch = { bounds: new Float64Array(new SharedArrayBuffer(16)), exitCode, message };
    this.end();
  }

  /** Limits what the process allocates from now on, until `end`. */
  begin(maxExpansion: number): void {
    this.#inputBytes = 0;
    this.#maxExpansion = maxExpansion;
    this.count(0);
    this.#watch.bounds[0] = privateMemory();
  }

  end(): void {
    this.#watch.bounds[0] = Number.POSITIVE_INFINITY;
  }

  /** Raises the limit for `bytes` more of decompressed input. */
  readonly count = (bytes: number): void => {
    this.#inputBytes += bytes;
    const allowed = this.#maxExpansion * Math.max(MIN_INPUT_BYTES, this.#inputBytes);
    this.#watch.bounds[1] = Math.max(MIN_ALLOWED_BYTES, allowed);
    if (this.#inputBytes > WATCHED_FROM_BYTES) this.watch();
  };

  /** Starts the thread, which `count` does only once the input is large. */
  watch(): void {
    this.#thread ??= new Worker(threadScript(entryPoint("memory/memory-worker-main")), { workerData: this.#watch });
    this.#thread.unref();
  }
}
