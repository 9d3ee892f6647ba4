import { availableParallelism } from "node:os";

/** Admits jobs in FIFO order while their total load fits the capacity. A job's load is the number of cores it uses. */
export class Slots {
  readonly #capacity: number;
  readonly #waiting: { load: number; start: () => void }[] = [];
  readonly #running = new Set<{ load: number }>();

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** Runs `work` when there is room for it. A job with more load than the capacity runs alone. */
  async run<T>(load: number, work: () => Promise<T>): Promise<T> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const job = { load, start: resolve };
    this.#waiting.push(job);
    this.#admit();
    await promise;
    try {
      return await work();
    } finally {
      this.#running.delete(job);
      this.#admit();
    }
  }

  #admit(): void {
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      const load = [...this.#running].reduce((sum, job) => sum + job.load, next.load);
      if (this.#running.size > 0 && load > this.#capacity) return;
      this.#waiting.shift();
      this.#running.add(next);
      next.start();
    }
  }
}

/** The load of a job that uses every core. */
export const ALL_CORES = availableParallelism();

/**
 * The CPU slots that all steps of a command share. There are more slots than cores, because most tests also wait for
 * processes, timers and disks.
 */
export const machine = new Slots(ALL_CORES * 1.5);
