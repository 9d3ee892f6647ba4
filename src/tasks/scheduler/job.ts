import type { Timeout } from "../../base/clock.ts";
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
  /** The client that submitted it. Clients take turns. */
  readonly owner: number;
  /** The number of the job that submitted it; undefined if a program did. */
  readonly parent: number | undefined;
  /** The jobs that it has submitted, and that are not done. */
  children: Set<Job> | undefined;
  /** How often it may run again. */
  retries: number;
  /** The workers that died with it before it began. */
  deaths: number;
  state: "queued" | "running" | "away" | "cancelled" | "done";
  worker: JobWorker | undefined;
  /** See `WorkerState`. */
  claim: number;
  timer: Timeout | undefined;
  /** Another node has the job. This function cancels it there. */
  cancelAway: (() => void) | undefined;
  /** It was cancelled while another node had it. */
  isCancelled: boolean;
  /** It took longer than its `timeoutMs`. */
  isLate: boolean;
  /** Its result is a failure. */
  hasFailed: boolean;
}
