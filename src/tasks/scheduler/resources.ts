import { InvalidArgumentError } from "../../base/errors.ts";
import type { TaskCall } from "../protocol/task-call.ts";
import type { Job } from "./job.ts";

/** The part of a resource that a job may lack. Sums of fractions are not exact, so less may come back than was taken. */
const ROUNDING = 1e-9;

/** The workers and named resources of a host, and which jobs have them. */
export class Resources {
  readonly #workers: number;
  readonly #totals: Readonly<Record<string, number>>;
  readonly #free: Record<string, number>;
  readonly #taken = new Set<Job>();
  /** A job that lacks nothing but workers. */
  #waiting: Job | undefined;

  constructor(workers: number, totals: Readonly<Record<string, number>>) {
    this.#workers = workers;
    this.#totals = totals;
    this.#free = { ...totals };
  }

  /** Whether a job waits for idle workers, so that no other job may get them. */
  get idleWorkersAreClaimed(): boolean {
    return this.#waiting?.state === "queued";
  }

  /** @throws InvalidArgumentError if a call needs more than there is in all */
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

  /** Takes what a job needs, if `idle` workers suffice and the resources are free. */
  take(job: Job, idle: number): boolean {
    const { cpus = 1, resources = {} } = job.call.options;
    const needs = Object.entries(resources);
    if (needs.some(([name, amount]) => amount - this.#free[name]! > this.#totals[name]! * ROUNDING)) return false;
    if (idle < Math.max(1, cpus)) {
      if (!this.idleWorkersAreClaimed) this.#waiting = job;
      return false;
    }
    if (this.#waiting === job) this.#waiting = undefined;
    for (const [name, amount] of needs) this.#free[name]! -= amount;
    this.#taken.add(job);
    return true;
  }

  /** Gives back what a job has taken. Returns false if it has taken nothing. */
  give(job: Job): boolean {
    if (!this.#taken.delete(job)) return false;
    for (const [name, amount] of Object.entries(job.call.options.resources ?? {})) this.#free[name]! += amount;
    return true;
  }
}
