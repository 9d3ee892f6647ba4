import { statfsSync } from "node:fs";
import { availableParallelism, cpus } from "node:os";
import { testRoot } from "../support/leftovers.ts";

/** How often a full `Slots` checks for an idle core. */
const IDLE_CHECK_MS = 100;

/** While cores are idle, the load may grow to this multiple of the capacity. */
const MAX_OVERLOAD = 1.5;

/** Admits jobs in FIFO order while their total load fits the capacity. A load is a number of cores, or of MiB. */
export class Slots {
  readonly #capacity: number;
  readonly #wasIdle: () => boolean;
  readonly #waiting: { load: number; start: () => void }[] = [];
  readonly #running = new Set<{ load: number }>();
  #timer: Timer | undefined;

  /** `wasIdle` returns whether the running jobs have left CPU time unused since its last call. */
  constructor(capacity: number, wasIdle: () => boolean = () => false) {
    this.#capacity = capacity;
    this.#wasIdle = wasIdle;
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
    while (this.#admitNext(this.#capacity));
    if (this.#waiting.length === 0 || this.#timer !== undefined) return;
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      // A job for several cores, such as the C tests, is one process group. Many others would starve it.
      const areSmall = [...this.#running, ...this.#waiting.slice(0, 1)].every(({ load }) => load <= 1);
      if (this.#wasIdle() && areSmall) this.#admitNext(this.#capacity * MAX_OVERLOAD);
      this.#admit();
    }, IDLE_CHECK_MS).unref();
  }

  #admitNext(capacity: number): boolean {
    const next = this.#waiting[0];
    if (next === undefined) return false;
    const load = [...this.#running].reduce((sum, job) => sum + job.load, next.load);
    if (this.#running.size > 0 && load > capacity) return false;
    this.#waiting.shift();
    this.#running.add(next);
    next.start();
    return true;
  }
}

/** The load of a job that uses every core. */
export const ALL_CORES = availableParallelism();

let idleMs = Number.POSITIVE_INFINITY;

function wasCoreIdle(): boolean {
  const all = cpus();
  // In a container, the idle cores may be ones that this process cannot use.
  if (all.length > ALL_CORES) return false;
  const before = idleMs;
  idleMs = all.reduce((sum, { times }) => sum + times.idle, 0);
  return idleMs - before >= IDLE_CHECK_MS / 3;
}

/**
 * The CPU slots that all steps of a command share. There are more slots than cores, because most tests also wait for
 * processes, timers and disks.
 */
export const machine = new Slots(ALL_CORES * 1.5, wasCoreIdle);

let sharedMemory: Slots | undefined;

/** Runs `work` once that much shared memory is free. Only a small /dev/shm, such as a container's, makes jobs wait. */
export function withSharedMemory<T>(mebibytes: number, work: () => Promise<T>): Promise<T> {
  if (sharedMemory === undefined) {
    const { bavail, bsize } = statfsSync(testRoot());
    // A file system without a limit reports no size.
    sharedMemory = new Slots((bavail * bsize) / 2 ** 20 || Number.POSITIVE_INFINITY);
  }
  return sharedMemory.run(mebibytes, work);
}
