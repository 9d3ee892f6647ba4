import type { FinishedTask } from "../protocol/trace.ts";

const MAX_TASKS = 10_000;

/** Counts finished tasks and keeps the most recent runs in a ring buffer. */
export class TaskHistory {
  readonly #last: FinishedTask[] = [];
  #next = 0;
  /** The number of finished tasks, including failed ones. */
  doneCount = 0;
  failedCount = 0;

  /** The most recent runs, oldest first. */
  get tasks(): FinishedTask[] {
    return [...this.#last.slice(this.#next), ...this.#last.slice(0, this.#next)];
  }

  record(task: FinishedTask): void {
    this.#last[this.#next] = task;
    this.#next = (this.#next + 1) % MAX_TASKS;
  }

  count(hasFailed: boolean): void {
    this.doneCount++;
    if (hasFailed) this.failedCount++;
  }
}
