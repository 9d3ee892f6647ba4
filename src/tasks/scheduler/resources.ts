import { InvalidArgumentError } from "../../base/errors.ts";
import type { TaskCall } from "../protocol/task-call.ts";
import type { Job } from "./job.ts";

/** Relative tolerance for rounding errors, which accumulate as fractional amounts are acquired and released. */
const TOLERANCE = 1e-9;

/** Tracks which jobs hold a host's named resources, and which job is next in line for idle workers. */
export class Resources {
  readonly #workers: number;
  readonly #totals: Readonly<Record<string, number>>;
  readonly #free: Record<string, number>;
  readonly #taken = new Set<Job>();
  /** A job whose resources are available and that only waits for idle workers. */
  #waiting: Job | undefined;

  constructor(workers: number, totals: Readonly<Record<string, number>>) {
    this.#workers = workers;
    this.#totals = totals;
    this.#free = { ...totals };
  }

  /** Whether a job is waiting for idle workers, in which case no other job may use them. */
  get idleWorkersAreClaimed(): boolean {
    return this.#waiting?.state === "queued";
  }

  /** @throws InvalidArgumentError if a call needs more than the pool's total */
  check({ task, options: { cpus = 1, resources = {} } }: Pick<TaskCall, "task" | "options">): void {
    if (cpus > this.#workers) {
      const what = `task "${task}" needs ${cpus} workers, and the pool has ${this.#workers}`;
      throw new InvalidArgumentError(what, {}, "open the pool with more workers");
    }
    for (const [name, amount] of Object.entries(resources)) {
      const total = Object.hasOwn(this.#totals, name) ? this.#totals[name]! : 0;
      if (amount <= total) continue;
      const what = `task "${task}" needs ${amount} of "${name}", and the pool has ${total}`;
      throw new InvalidArgumentError(what, {}, "open the pool with more resources");
    }
  }

  /** Acquires a job's resources. Returns false if they are in use, or the job needs more than `idle` workers. */
  take(job: Job, idle: number): boolean {
    const { cpus = 1, resources = {} } = job.call.options;
    const needs = Object.entries(resources);
    if (needs.some(([name, amount]) => amount - this.#free[name]! > this.#totals[name]! * TOLERANCE)) return false;
    if (idle < Math.max(1, cpus)) {
      if (!this.idleWorkersAreClaimed) this.#waiting = job;
      return false;
    }
    if (this.#waiting === job) this.#waiting = undefined;
    for (const [name, amount] of needs) this.#free[name]! -= amount;
    this.#taken.add(job);
    return true;
  }

  /** Releases a job's resources. Returns false if it held none. */
  release(job: Job): boolean {
    if (!this.#taken.delete(job)) return false;
    for (const [name, amount] of Object.entries(job.call.options.resources ?? {})) this.#free[name]! += amount;
    return true;
  }
}
