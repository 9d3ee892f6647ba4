import type { Timeout } from "../../base/clock.ts";
import { cancelledMessage, type FailureData } from "../protocol/failure.ts";
import type { TaskCall } from "../protocol/task-call.ts";

/** The worker that a job was sent to: see `WorkerProcess`. */
export interface JobWorker {
  readonly pid: number;
  readonly blocked: number;
  takeBack(job: Job): boolean;
  isBusyWith(job: Job): boolean;
  cancel(job: Job): void;
  kill(): void;
}

/** One call of a task, from its submission to its result. */
export interface Job {
  readonly number: number;
  readonly call: TaskCall;
  /** The client that submitted the job. Clients are served round-robin. */
  readonly owner: number;
  /** The number of the job that submitted this one; undefined for a top-level job. */
  readonly parent: number | undefined;
  /** The unfinished jobs that this one submitted. */
  children: Set<Job> | undefined;
  /** Retries left. */
  retries: number;
  /** How many workers have died after receiving this job but before starting it. */
  deaths: number;
  state: "queued" | "running" | "away" | "cancelled" | "done";
  worker: JobWorker | undefined;
  /** Identifies the job's slot in its worker's `WorkerState`. */
  claim: number;
  timer: Timeout | undefined;
  /** Cancels the job on the node that runs it. Set only while the job is on another node. */
  cancelRemote: (() => void) | undefined;
  /** The job was cancelled while it was on another node. */
  isCancelled: boolean;
  /** The job exceeded its `timeoutMs`. */
  hasTimedOut: boolean;
  hasFailed: boolean;
}

/** A failure that the scheduler stores in place of a job's result. */
export type JobFailure = Omit<FailureData, "task">;

export function cancelled(message: string): JobFailure {
  return { kind: "cancelled", message, pid: 0 };
}

export function cancelledJob({ call: { task, options }, hasTimedOut }: Job): JobFailure {
  return cancelled(cancelledMessage(task, hasTimedOut ? options.timeoutMs : undefined));
}
