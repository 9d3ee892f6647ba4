import type { ObjectRef } from "../../object/ref.ts";
import type { Assignment, Units } from "../protocol/messages.ts";
import { WAKE_MICROSECONDS } from "../protocol/pacing.ts";
import type { TaskCall } from "../protocol/task-call.ts";

/**
 * The states of a job, each with the states that may follow it.
 *
 * - `new`: not submitted yet, or in a `Pack`.
 * - `waiting`: some arguments are pending results or have been lost, or the job is postponed.
 * - `throttled`: its arguments don't fit the limit on input bytes yet.
 * - `fetching`: its arguments are arriving from other nodes.
 * - `ready`: queued for a worker.
 * - `delayed`: waits for its next attempt.
 * - `assigned`: sent to a worker, and not known to have started.
 * - `importing`: like `assigned`, while the worker imports its module, possibly for an earlier job.
 * - `running`: its function has started.
 * - `cancelling`: its signal is aborted. What it returns still counts.
 * - `killing`: it is being stopped by force.
 * - `hosting`: it holds slots and resources for an actor, which has a process of its own.
 * - `away`: handed to the cluster's task queue, which has states of its own.
 * - `withdrawing`: cancelled while away.
 */
export const TRANSITIONS = {
  new: ["waiting", "ready", "away"],
  waiting: ["throttled", "ready", "away", "failed", "cancelled"],
  throttled: ["waiting", "fetching", "ready", "away", "failed", "cancelled"],
  fetching: ["waiting", "ready", "away", "failed", "cancelled"],
  ready: ["waiting", "assigned", "hosting", "away", "failed", "cancelled"],
  delayed: ["waiting", "ready", "away", "failed", "cancelled"],
  assigned: ["importing", "running", "cancelling", "ready", "delayed", "done", "failed", "cancelled"],
  importing: ["assigned", "running", "cancelling", "ready", "delayed", "done", "failed", "cancelled"],
  running: ["cancelling", "delayed", "done", "failed", "cancelled"],
  cancelling: ["killing", "done", "failed", "cancelled"],
  killing: ["done", "failed", "cancelled"],
  hosting: ["done"],
  away: ["away", "withdrawing", "waiting", "ready", "delayed", "done", "failed", "cancelled"],
  withdrawing: ["done", "failed", "cancelled"],
  done: [],
  failed: [],
  cancelled: [],
} as const;

export type JobState = keyof typeof TRANSITIONS;

/** An object that a job reads, and that takes memory once it is restored or fetched. */
export interface Input {
  /** Identifies the object, so that jobs that share it are charged once. */
  readonly key: string;
  readonly bytes: number;
  /** The object must be fetched from another node before the job takes a worker. */
  readonly isRemote: boolean;
}

export const NO_INPUTS: readonly Input[] = [];

/** Why a job was cancelled: on request, for exceeding its `timeout`, or because its module did not load in time. */
export type CancelReason = "request" | "timeout" | "import";

/**
 * Compact storage for ready jobs that are queued directly behind another one, their leader. They are unpacked in place
 * before the leader leaves the queue, so a loop that ends the jobs of `State.jobs` reaches them too.
 */
export interface Pack {
  readonly size: number;
  /** Whether any of the jobs may free store space: see `TaskCall.consumes`. */
  readonly consumes: boolean;
  /** Appends a job that was submitted at `time`, which the caller then drops. Returns false if it does not fit. */
  add(job: TaskJob, time: number): boolean;
  has(result: ObjectRef): boolean;
  /** How many of the jobs each task has. A task may be listed several times. */
  countByTask(): [task: string, count: number][];
  /** Returns copies of the jobs, for reading only. */
  peek(): TaskJob[];
  /** Returns the jobs in order. The pack must not be used again. */
  unpack(): TaskJob[];
}

/** One call of a task, from its submission to its result. */
class TaskJob {
  readonly number: number;
  readonly call: TaskCall;
  /** The client that submitted the job, or its top-level ancestor. Clients are served round-robin. */
  readonly owner: number;
  /** The number of the job that submitted this one; undefined for a top-level job. */
  readonly parent: number | undefined;
  readonly priority: number;
  /** The number of slots that the job takes while it computes. */
  readonly cpus: number;
  /** The nearest ancestor with a timeout or a signal, whose cancellation would stop this job by force, or 0. */
  readonly scope: number;
  /** Assigned only by `State.transition`. */
  state: JobState = "new";
  /** The unfinished jobs that this one submitted. */
  children: Set<TaskJob> | undefined;
  /** The attempts that have ended with the death of their worker. */
  crashes = 0;
  /** The number of retries used. */
  retries = 0;
  /** How many of the retries don't count, because the worker was killed on account of another job. */
  excused = 0;
  /** How many workers have died after receiving this job but before starting it. */
  deaths = 0;
  /** How many workers have died while importing the job's module. */
  failedImports = 0;
  inputs = NO_INPUTS;
  /** Set while the job is charged for named resources. */
  units: Units | undefined;
  cancelReason: CancelReason = "request";
  /** For statistics: it has ended without a value because of a request, and not because of a fault or a timeout. */
  wasCancelled = false;
  /** If the job ignores its cancellation, it is stopped by force, and so are its subtasks. */
  isEnforced = false;
  /** The ID of the worker that has the job, or 0. */
  worker = 0;
  /** The current attempt does not share its process with jobs that must survive if it is killed. */
  isIsolated = false;
  /** The caller or a waiting job relies on the report of this one's end, so its worker must not batch that. */
  isAwaited: boolean;
  /** The job stays `waiting`, or out of the cluster's queue, until the event "resume". */
  isPostponed = false;
  /** The job is queued ahead of its client's other jobs with the same priority and requirements. */
  isPreferred = false;
  /** Whether this attempt may start on a worker that has waiting tasks. If not, it is recalled from such a worker. */
  isShared = false;
  /** The job's worker died while it ran other jobs too. It now runs alone, so only the culprit dies again. */
  isSuspect = false;
  /** Until the job is assigned, the number of a job that has stored its results, and may not be reported yet. Or 0. */
  predecessor = 0;
  /** When the job's timer fires, if it has one. */
  timerAt: number | undefined;
  /** The job's place in its `JobQueue` list. */
  rank = 0;
  previous: TaskJob | undefined;
  next: TaskJob | undefined;
  /** The jobs that were queued next. Never empty. */
  pack: Pack | undefined;
  /** The node that has been granted the job. The cluster sets it, and the state machine never reads it. */
  node: string | undefined;
  /** The job has ended with its results pending, because another server or node will run it. The host sets it. */
  hasLeftResults = false;
  /** Since when the job could have started. Undefined while it waits for other results. The host sets it. */
  queuedAt: number | undefined;
  /** The `backlogOf` the usual duration of its task. The host may lower it before the job is assigned. */
  expectedUs = WAKE_MICROSECONDS + 1;
  /** The encoded result, if the worker has sent it instead of storing it. The host sets it. */
  reply: string | undefined;
  /** Who has cancelled the job, unless that was its caller. The host sets it. */
  cancelledBy: string | undefined;

  /** `parent` is the number of the submitting job, and `parentJob` that job if it is still unfinished. */
  constructor(number: number, call: TaskCall, owner: number, parent?: number, parentJob?: TaskJob) {
    this.number = number;
    this.call = call;
    this.owner = parentJob?.owner ?? owner;
    this.parent = parent;
    this.isAwaited = call.onEnd !== undefined;
    this.priority = call.options.priority ?? parentJob?.priority ?? 0;
    this.cpus = call.options.cpus ?? 1;
    this.scope = parentJob === undefined ? 0 : isKillable(parentJob) ? parentJob.number : parentJob.scope;
  }

  /** The number of the current or next attempt, from 1, including those on other nodes. */
  get attempt(): number {
    return (this.call.usedRetries ?? 0) + this.retries + 1;
  }

  /** Undefined for an ordinary first attempt without resources. */
  get assignment(): Assignment | undefined {
    const { attempt, units } = this;
    return attempt === 1 && !units ? undefined : { attempt, resources: units ?? {} };
  }

  get retriesLeft(): number {
    return this.call.options.retries - this.retries + this.excused;
  }

  get hasRetriesLeft(): boolean {
    return this.retriesLeft > 0;
  }
}

// With the same name as the public class `Job`, one of the two would be renamed in the bundle.
export { TaskJob as Job };

/** Whether a worker or another node has the job. */
export const isAssigned = ({ state, node }: TaskJob): boolean => isOnWorker(state) || node !== undefined;

export function isFinal(state: JobState): boolean {
  return state === "done" || state === "failed" || state === "cancelled";
}

/** Whether a job in this state is on a worker. It then holds its resources. */
export function isOnWorker(state: JobState): boolean {
  return isUnconfirmed(state) || state === "running" || state === "cancelling" || state === "killing";
}

/** Whether a job in this state is on a worker, and may not have started. */
export function isUnconfirmed(state: JobState): boolean {
  return state === "assigned" || state === "importing";
}

/** Whether a job in this state is charged for its inputs. */
export function holdsBytes(state: JobState): boolean {
  return state === "ready" || state === "fetching" || isOnWorker(state);
}

export function isAway(state: JobState): boolean {
  return state === "away" || state === "withdrawing";
}

/** Whether a call needs just one slot, and any worker will do. */
export function isPlain({ options, file, actor }: TaskCall): boolean {
  return options.cpus === undefined && options.resources === undefined && file === undefined && actor === undefined;
}

/** Whether a job's caller has prepared for stopping it by force. */
export function isKillable({ call: { options } }: TaskJob): boolean {
  return options.timeoutMs !== undefined || options.hasSignal === true;
}

/** Whether the scheduler must learn when a job starts: to start its timeout, or to see that its inputs are in use. */
export function isWatched({ call, inputs }: TaskJob): boolean {
  return call.options.timeoutMs !== undefined || inputs.length > 0;
}
