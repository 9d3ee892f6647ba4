import { writeFileSync } from "node:fs";

/** The maximum number of preemptions (0.1 ms or longer) recorded per thread during one measurement. */
const MAX_PER_THREAD = 2_000;
/** Doubles per thread: the count, then the start and end of each preemption. */
const STRIDE = 1 + 2 * MAX_PER_THREAD;

/** An interval in which a thread was off the CPU, in `nowNs` nanoseconds. */
export interface Preemption {
  from: number;
  to: number;
}

/**
 * Records when each thread was preempted during the current measurement. The records are in shared memory, because
 * every thread reads those of the others.
 */
export class Preemptions {
  readonly #numbers: Float64Array;

  /** Maps an existing file. */
  constructor(path: string) {
    const { buffer, byteOffset, byteLength } = Bun.mmap(path, { shared: true });
    this.#numbers = new Float64Array(buffer, byteOffset, byteLength / Float64Array.BYTES_PER_ELEMENT);
  }

  static create(path: string, threads: number): Preemptions {
    writeFileSync(path, new Uint8Array(new Float64Array(threads * STRIDE).buffer));
    return new Preemptions(path);
  }

  clear(thread: number): void {
    this.#numbers[thread * STRIDE] = 0;
  }

  add(thread: number, { from, to }: Preemption): void {
    const start = thread * STRIDE;
    const count = this.#numbers[start]!;
    if (count === MAX_PER_THREAD) return;
    this.#numbers[start + 1 + 2 * count] = from;
    this.#numbers[start + 2 + 2 * count] = to;
    this.#numbers[start] = count + 1;
  }

  /** The preemptions of these threads, sorted by start time. */
  of(threads: readonly number[]): Preemption[] {
    const found = threads.flatMap(thread => {
      const start = thread * STRIDE;
      return Array.from({ length: this.#numbers[start]! }, (_, i) => ({
        from: this.#numbers[start + 1 + 2 * i]!,
        to: this.#numbers[start + 2 + 2 * i]!,
      }));
    });
    return found.sort((a, b) => a.from - b.from);
  }
}
