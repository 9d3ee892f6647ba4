import { Ring } from "../../base/arrays/ring.ts";
import type { ErrorText, Failure } from "../protocol/failure.ts";
import type { Printed } from "../protocol/messages.ts";
import type { FinishedTask, TraceEvent } from "../protocol/trace.ts";
import type { Job } from "../state-machine/job.ts";

const MAX_TASKS = 10_000;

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
    this.journal?.onRun(job, task, error);
  };

  /** Counts a job that has ended on this node. `failure` is set if the scheduler ended it. */
  count(job: Job, failure: Failure | undefined): void {
    this.doneCount++;
    if (job.state !== "done") this.failedCount++;
    this.journal?.onEnd(job, failure);
  }
}
