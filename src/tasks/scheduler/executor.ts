import type { ObjectRef } from "../../object/ref.ts";
import type { ErrorText } from "../protocol/failure.ts";
import type { FinishedTask } from "../protocol/trace.ts";
import type { Event, Inspection } from "../state-machine/events.ts";
import type { Job } from "../state-machine/job.ts";
import type { State } from "../state-machine/state.ts";

/**
 * Runs jobs for the scheduler: in a process, in the host's own thread, or anywhere else. It reports through its
 * `ExecutorHost`, beginning with "ready". Methods ignore jobs that the executor no longer has.
 */
export interface Executor {
  /** The process in which the jobs run. */
  readonly pid: number;
  /** Why the executor has exited. */
  readonly exitSummary: string;
  /** Queues jobs. Each is answered by "finished", unless it is recalled or the executor exits. */
  run(jobs: readonly Job[]): void;
  /** Returns those jobs that it will never start. Without `isForced`, it keeps jobs that it is already preparing. */
  recall(jobs: readonly Job[], isForced: boolean): Job[];
  inspect(jobs: readonly Job[]): Inspection;
  /** Aborts a job's signal, and prevents its function from starting if it has not yet. */
  abort(job: Job): void;
  /** Reports "answered" once no task blocks the thread. */
  probe(): void;
  /** Returns true, once, if a task has resumed since the executor last reported it as blocked. */
  noticeResumed?(): boolean;
  /** While the host's thread is blocked, jobs start where they are, because none can be recalled. */
  setHostBlocked?(isBlocked: boolean): void;
  /** Calls `TaskCall.onEnd` for finished jobs whose batched report is held up, because a later task blocks the thread. */
  notifyCallers?(): void;
  /** Sets `Job.reply` for the jobs whose replies have arrived. */
  takeReplies?(): void;
  /** Exits at once, with everything that runs there. */
  kill(): void;
  /** Resolves when the executor has exited. */
  stop(): Promise<void>;
}

export interface ExecutorHost {
  readonly emit: (event: Event) => void;
  /** Adds an attempt to the trace. */
  readonly record: (task: FinishedTask, job: Job, error?: ErrorText) => void;
  /** Precedes "finished" if a job's results have at least `MIN_REPORTED_BYTES`. */
  readonly onLargeResults: (job: Job, bytes: number) => void;
}

/** The cluster's side of the jobs that are away. */
export interface ClusterQueue {
  /** The number of workers that other nodes have for this one's jobs. */
  readonly otherWorkers: number;
  /** See the effect "withdraw". */
  withdraw(job: Job): void;
  /** See the effect "retry". */
  retry(job: Job): void;
  /** Stops offering a job that no node has been granted, until `resume`. */
  postpone(job: Job): void;
  resume(job: Job): void;
  /** Called when the arguments of a job cannot be fetched. */
  onFetchError(job: Job, error: unknown): void;
  /** Called when slots may have become free, or jobs have been queued. */
  onDispatch(): void;
}

/** An actor call that waits for the results of tasks. */
export interface ActorConsumer {
  /** Its place among the numbers of jobs. */
  readonly number: number;
  /** The same for the calls from one caller to one actor, which start in order. */
  readonly queue: string;
  readonly needs: readonly ObjectRef[];
  /** Does not retain the object. */
  readonly result: ObjectRef;
}

/** The members of `Scheduler` that its components use. */
export interface SchedulerView {
  readonly state: State;
  /** The number of unfinished calls, including packed ones. */
  readonly count: number;
  readonly emit: (event: Event) => void;
  readonly dispatch: () => void;
  readonly queue: ClusterQueue | undefined;
  /** Each is listed under the first job that it waits for. */
  readonly actorConsumers: WeakMap<Job, readonly ActorConsumer[]>;
  /** The unfinished job that produces a result, if any. */
  producerOf(result: ObjectRef): Job | undefined;
}
