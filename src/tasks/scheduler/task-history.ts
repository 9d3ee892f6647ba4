import { Ring } from "../../base/arrays/ring.ts";
import type { ErrorText, Failure } from "../protocol/failure.ts";
import type { Printed } from "../protocol/messages.ts";
import type { FinishedTask, TraceEvent } from "../protocol/trace.ts";
import type { Job } from "../state-machine/job.ts";

const MAX_TASKS = 10_000;

/** The mean duration is kept for this many different tasks, and reflects about their last `MEAN_RUNS` runs. */
const MAX_MEANS = 1000;
const MEAN_RUNS = 32;

/** Retains what a server shows about its recent tasks. */
export interface Journal {
  onPrinted(job: Job, pid: number, lines: Printed): void;
  /** A worker has reported a job's last attempt. */
  onRun(job: Job, run: FinishedTask, error: ErrorText | undefined): void;
  /** A job has ended on this node. `failure` is set if the scheduler ended it. */
  onEnd(job: Job, failure: Failure | undefined): void;
  /** An actor's constructor or method has failed. */
  onActorFailure(call: { id: number; task: string; pid: number; durationMs: number | null; error: ErrorText }): void;
  /** A job has moved to another node. */
  forget(job: Job): void;
}

/** Counts finished tasks and keeps the most recent runs in a ring buffer. */
export class TaskHistory {
  readonly #last = new Ring<FinishedTask>(MAX_TASKS);
  readonly #meanUs = new Map<string, { value: number }>();
  /** The number of finished tasks, including failed ones. */
  doneCount = 0;
  failedCount = 0;
  /** Set by a server. */
  journal: Journal | undefined;

  /** `origin` is the host's start time in milliseconds since the Unix epoch. */
  constructor(readonly origin: number) {}

  /** The most recent runs, oldest first. */
  get trace(): TraceEvent[] {
    return this.#last.toArray().map(({ task, pid, start, duration, hasFailed }) => ({
      name: task,
      ph: "X",
      ts: this.origin * 1000 + start,
      dur: duration,
      pid,
      tid: pid,
      args: { failed: hasFailed },
    }));
  }

  readonly record = (task: FinishedTask, job: Job, error?: ErrorText): void => {
    this.#last.push(task);
    if (this.#meanUs.size > MAX_MEANS) this.#meanUs.clear();
    const mean = this.#meanUs.get(task.task) ?? this.#meanUs.getOrInsert(task.task, { value: task.duration });
    mean.value += (task.duration - mean.value) / MEAN_RUNS;
    this.journal?.onRun(job, task, error);
  };

  /** The recent mean duration of a task in microseconds. */
  meanUsOf(task: string): number {
    return this.#meanUs.get(task)?.value ?? Infinity;
  }

  /** Counts a job that has ended on this node. `failure` is set if the scheduler ended it. */
  count(job: Job, failure: Failure | undefined): void {
    this.doneCount++;
    if (job.state !== "done") this.failedCount++;
    this.journal?.onEnd(job, failure);
  }
}
