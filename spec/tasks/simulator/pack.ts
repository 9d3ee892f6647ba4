import type { Job, Pack } from "../../../src/tasks/state-machine/job.ts";

const MAX_JOBS = 4;

/** Holds the jobs themselves, so that the simulator can follow them. */
export class SimulatedPack implements Pack {
  readonly #jobs: Job[] = [];

  get size(): number {
    return this.#jobs.length;
  }

  get consumes(): boolean {
    return this.#jobs.some(({ call }) => call.consumes);
  }

  add(job: Job): boolean {
    return this.size < MAX_JOBS && this.#jobs.push(job) > 0;
  }

  has(): boolean {
    throw new Error("The state machine must not search for results.");
  }

  countByTask(): [string, number][] {
    return this.#jobs.map(({ call }) => [call.task, 1]);
  }

  peek(): Job[] {
    return [...this.#jobs];
  }

  unpack(): Job[] {
    return this.#jobs.splice(0);
  }
}
