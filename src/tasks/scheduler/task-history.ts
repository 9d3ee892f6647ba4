import type { PackedReports } from "../protocol/messages.ts";
import type { FinishedTask } from "../protocol/trace.ts";

const MAX_TASKS = 10_000;

/** Counts finished tasks and keeps the most recent ones in a ring buffer. */
export class TaskHistory {
  readonly #last: FinishedTask[] = [];
  #next = 0;
  /** The number of finished tasks, including failed ones. */
  doneCount = 0;
  failedCount = 0;

  /** The most recent tasks, oldest first. */
  get tasks(): FinishedTask[] {
    return [...this.#last.slice(this.#next), ...this.#last.slice(0, this.#next)];
  }

  /** Records the task whose report starts at index `at`. */
  add(task: string, pid: number, reports: PackedReports, at: number): FinishedTask {
    const hasFailed = reports[at + 3] !== 0;
    this.doneCount++;
    if (hasFailed) this.failedCount++;
    const finished = { task, pid, start: reports[at + 1]!, duration: reports[at + 2]!, hasFailed };
    this.#last[this.#next] = finished;
    this.#next = (this.#next + 1) % MAX_TASKS;
    return finished;
  }

  /** Counts a task that failed without a report from a worker. */
  failed(): void {
    this.doneCount++;
    this.failedCount++;
  }
}
