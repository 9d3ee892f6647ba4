import { dlopen, ptr } from "bun:ffi";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { buildDirectory } from "./build-directory.ts";

const { symbols } = dlopen(join(buildDirectory, "libperf_limits.so"), {
  barrier_join: { args: ["ptr", "u32", "i32"], returns: "f64" },
  barrier_end: { args: ["ptr"], returns: "void" },
  ping_pong: { args: ["u32"], returns: "f64" },
});

const BYTES = 4096;
const ENDED = -1;

/** A barrier in a mapped file, at which the threads of several processes start together. */
export class Barrier {
  /** The mapped file. Holding this reference keeps the garbage collector from unmapping it. */
  readonly #memory: Uint8Array;

  /** Maps an existing barrier file. */
  constructor(path: string) {
    this.#memory = Bun.mmap(path, { shared: true });
  }

  static create(path: string): Barrier {
    writeFileSync(path, new Uint8Array(BYTES));
    return new Barrier(path);
  }

  /**
   * Blocks until `count` threads have joined. Returns their common start time (`nowNs`), or undefined if the barrier
   * was cancelled.
   * @throws on timeout
   */
  join(count: number, timeoutMs: number): number | undefined {
    const startNs = symbols.barrier_join(ptr(this.#memory), count, timeoutMs);
    if (startNs === ENDED) return undefined;
    if (startNs < 0) throw new Error(`fewer than ${count} threads reached the barrier within ${timeoutMs / 1000} s`);
    return startNs;
  }

  /** Cancels the barrier and wakes all waiters, for when a thread will never arrive. */
  end(): void {
    symbols.barrier_end(ptr(this.#memory));
  }
}

/** Measures core-to-core cache line latency in ns. Returns undefined if there is only one core. */
export function cacheLineLatencyNs(turns: number): number | undefined {
  const ns = symbols.ping_pong(turns);
  return ns < 0 ? undefined : ns;
}
