import type { Effect, Event } from "../../../../src/tasks/state-machine/events.ts";
import type { Job, JobState } from "../../../../src/tasks/state-machine/job.ts";
import type { Worker } from "../../../../src/tasks/state-machine/worker.ts";
import type { World } from "../world.ts";

/** Covers the rounding errors of virtual time. */
export const EPSILON = 1e-6;

/**
 * Something that the scheduler promises. A property watches a simulation and throws if the promise is broken. It keeps
 * its own records, and trusts the state machine only for the states of the jobs and where they are.
 */
export abstract class Property {
  constructor(protected readonly world: World) {}

  /** Called before the state machine gets an event. */
  onEvent(_event: Event): void {}

  /** Called before a job changes its state. For "assigned", `job.worker` is set. */
  onTransition(_job: Job, _to: JobState): void {}

  /** Called for each effect of an event, before any is performed. */
  onEffect(_effect: Effect): void {}

  /** Called as a function starts. */
  onStart(_job: Job, _worker: Worker): void {}

  /** Called when the scheduler has done all that it will do about the events so far. */
  atRest(): void {}

  /** Called before the first event at a later time, with the state that has lasted until then. */
  onTime(): void {}

  protected workerOf(job: Job): Worker {
    return this.world.state.workers.get(job.worker)!;
  }
}

export function nameOf(job: Job): string {
  return job.call.task;
}

export function sum<T>(items: Iterable<T>, amountOf: (item: T) => number | boolean): number {
  let total = 0;
  for (const item of items) total += Number(amountOf(item));
  return total;
}
