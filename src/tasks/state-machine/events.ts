/** The inputs and outputs of the state machine. */

import type { FailureData } from "../protocol/failure.ts";
import type { CancelReason, Input, Job, JobState } from "./job.ts";
import type { Worker } from "./worker.ts";

/** A failure that is stored in place of a job's result. */
export type JobFailure = Omit<FailureData, "task">;

/**
 * Why the scheduler ends a job that has no result, besides a `CancelReason` and a failure that came with an event.
 *
 * - `closed`: the pool was closed.
 * - `died`: its worker died.
 * - `diedImporting`: a worker died while it imported the job's module.
 * - `stuck`: its worker was killed, because a cancelled task blocked the thread that both shared.
 * - `noWorkers`: workers keep dying before they are ready.
 */
export type Cause = CancelReason | "closed" | "died" | "diedImporting" | "stuck" | "noWorkers" | JobFailure;

/** How an attempt ended. After "retry" or "cancelled", the results are still pending. */
export type Outcome = "done" | "failed" | "retry" | "cancelled";

/** What an executor knows about its jobs. Jobs in neither list have not started. */
export interface Inspection {
  readonly running: readonly Job[];
  /** Jobs whose results are stored, but that have not been reported yet. */
  readonly finished: readonly Job[];
  /** The module that is being imported. */
  readonly importing: string | undefined;
}

export type Event =
  // From clients.
  /** With `mayPack`, the job may go into a `Pack`. It then stays "new", and the host drops it. */
  | { type: "submit"; job: Job; isAway: boolean; mayPack?: boolean }
  /** Restores the jobs that are packed behind this one, so that other events can refer to them. */
  | { type: "unpack"; job: Job }
  /** A second cancellation stops the job by force. With `isEnforced`, that follows after a grace period. */
  | { type: "cancel"; job: Job; isEnforced: boolean }
  /** Replaces all workers once they have finished their jobs. With `rests`, new ones start only on demand. */
  | { type: "replace"; rests: boolean }
  /** Cancels all jobs like "close", but still runs later ones, on workers that start on demand. */
  | { type: "clear" }
  | { type: "close" }
  /**
   * Assigns jobs and starts workers. Send it after each batch of other events, so that jobs share messages. With
   * `isUrgent`, the host is about to block its thread, so jobs cannot wait for new workers.
   */
  | { type: "dispatch"; isUrgent?: boolean }
  /** The actor of a "hosting" job has stopped. */
  | { type: "vacate"; job: Job }
  // From the store. `byteLimit` is the current limit for the inputs of all admitted jobs.
  | { type: "resolved"; job: Job; inputs: readonly Input[]; byteLimit: number }
  | { type: "fetched"; job: Job }
  /** An input must be recomputed first, so the job gives up its bytes. */
  | { type: "inputLost"; job: Job }
  // From the planner, which orders graphs of tasks whose results may not fit in the store.
  /** Keeps a job from starting until "resume", unless it is being fetched for, is on a worker, or awaits a retry. */
  | { type: "postpone"; job: Job }
  | { type: "resume"; job: Job; isPreferred: boolean }
  /** Requeues the jobs that a worker has not dequeued. A worker asks for this too, after it has stored large results. */
  | { type: "unqueue"; worker: Worker }
  // From timers.
  | { type: "timer"; job: Job }
  | { type: "tick" }
  // From executors.
  | { type: "ready"; worker: Worker }
  /** Optional: the scheduler also learns of starts by inspection. */
  | { type: "started"; worker: Worker; job: Job }
  | { type: "finished"; worker: Worker; job: Job; outcome: Outcome }
  /** Follows a batch of `count` finished jobs, which took `ms` together. */
  | { type: "reported"; worker: Worker; count: number; ms: number; rss: number }
  | { type: "blocked"; worker: Worker; count: number; isVacant?: boolean | undefined }
  /** A map's generator waits for its reader, which does not count toward its timeout, or goes on after `ranMs` of running. */
  | { type: "paused"; worker: Worker; job: Job; ranMs: number | undefined }
  | { type: "threadBlocked"; worker: Worker; isBlocked: boolean }
  | { type: "full"; worker: Worker; isFull: boolean }
  | { type: "retire"; worker: Worker }
  | { type: "answered"; worker: Worker }
  | { type: "recalled"; worker: Worker; jobs: readonly Job[] }
  | ({ type: "inspected"; worker: Worker; jobs: readonly Job[] } & Inspection)
  /** `spent` are the jobs that cannot run again: their arguments no longer exist, or they have yielded a value. */
  | ({ type: "exited"; worker: Worker; spent: readonly Job[] } & Inspection)
  /** No worker can be started for now. */
  | { type: "refused"; worker: Worker; failure: JobFailure }
  // From the cluster.
  | { type: "sendAway"; job: Job }
  /** Requeues those of the jobs that are on a worker but have not started. Release them before the next dispatch. */
  | { type: "recall"; jobs: readonly Job[] }
  /** Ends a job of another node that is not on a worker, and leaves its results pending. */
  | { type: "release"; job: Job }
  /** The job has not started elsewhere. It is queued here, unless `failure` says why it cannot run here. */
  | { type: "returned"; job: Job; isFirst: boolean; failure: JobFailure | undefined }
  | { type: "finishedAway"; job: Job; hasFailed: boolean }
  /** An attempt on another node has failed, and may be retried. */
  | { type: "failedAway"; job: Job }
  /** The job may have started on a node that is gone. It stays away if it may run again. */
  | { type: "lost"; job: Job; isSpent: boolean; failure: JobFailure };

export type Effect =
  /** Answered by "ready", "exited" or "refused". */
  | { type: "spawn"; worker: Worker }
  // For executors: see `Executor`.
  | { type: "run"; worker: Worker; jobs: readonly Job[] }
  | { type: "recall"; worker: Worker; jobs: readonly Job[]; isForced: boolean }
  | { type: "inspect"; worker: Worker; jobs: readonly Job[] }
  | { type: "abort"; worker: Worker; job: Job }
  | { type: "probe" | "stop" | "kill"; worker: Worker }
  /** Starts or stops the actor of a job. Answered by "vacate" once it has stopped. */
  | { type: "host" | "evict"; job: Job }
  /** Waits for pending arguments, or fetches remote ones. Answered by "resolved" or "fetched". */
  | { type: "resolve" | "fetch"; job: Job }
  /** Cancels a job that is away. Answered by "returned", "finishedAway" or "lost". */
  | { type: "withdraw"; job: Job }
  /** Asks the cluster to place a local job whose retry is due, or lets it return a failed guest to its owner. */
  | { type: "retry"; job: Job }
  /** Replaces a job's timer, or clears it if `ms` is undefined. */
  | { type: "setTimer"; job: Job; ms: number | undefined }
  /** Replaces the timer for the next "tick". */
  | { type: "setTick"; ms: number }
  /** The job has ended. `cause` is set if the host must reject its results, and `worker` if one was involved. */
  | { type: "settle"; job: Job; from: JobState; cause: Cause | undefined; worker: Worker | undefined }
  /** For `ms`, the `holders` of slots or resources have only waited, while the `queued` jobs could not start. */
  | { type: "stalled"; holders: readonly Job[]; queued: readonly Job[]; ms: number };
