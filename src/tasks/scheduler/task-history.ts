import { Ring } from "../../base/arrays/ring.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { withoutFingerprints } from "../protocol/definitions.ts";
import type { ErrorText, Failure } from "../protocol/failure.ts";
import type { ClientRequests, Printed } from "../protocol/messages.ts";
import type { FinishedTask, TraceEvent } from "../protocol/trace.ts";
import type { Job } from "../state-machine/job.ts";

const MAX_TASKS = 10_000;

/** The mean duration is kept for this many different tasks, and reflects about their last `MEAN_RUNS` runs. */
const MAX_MEANS = 1000;
const MEAN_RUNS = 32;

/** Clients choose the names of calls. Those beyond these limits are counted together. */
const MAX_NAMES = 256;
const MAX_NAME_LENGTH = 200;
const OTHERS = "(other)";

/** The typical duration of a task is the median of this many of its latest runs that have succeeded. */
const MAX_DURATIONS = 101;

/** A call that exceeds its timeout has failed. "cancelled" is for those that an application or an operator has stopped. */
export type CallOutcome = "done" | "failed" | "cancelled";

/** Adds unfinished calls to a sum, or ones whose outcome is not counted yet. */
export type CallCounter = (task: string, state: "waiting" | "running" | CallOutcome, count: number) => void;

/** The finished calls of a task or method. Only a server retains `durations`, which are in microseconds. */
export type Totals = Record<CallOutcome, number> & { readonly name: string; readonly durations: Ring<number> };

/** A call of an actor, or with no `result` its constructor. `run` is set if the actor has reported it. */
export interface MethodEnd {
  readonly task: string;
  readonly outcome: CallOutcome;
  readonly pid: number;
  readonly result?: ObjectRef;
  readonly run?: Pick<FinishedTask, "start" | "duration"> | undefined;
  readonly error?: ErrorText | undefined;
}

/** An unexpected exit of an actor's process. */
export interface ActorDeath {
  readonly id: string;
  readonly type: string;
  readonly name: string | undefined;
  readonly pid: number;
  readonly node: string | undefined;
  readonly cause: string;
  readonly willRestart: boolean;
}

/** Retains what a server shows about its recent calls. */
export interface Journal {
  onPrinted(job: Job, pid: number, lines: Printed): void;
  /** A worker has reported a job's last attempt. */
  onRun(job: Job, run: FinishedTask, error: ErrorText | undefined): void;
  /** A job has ended on this node. `failure` is set if the scheduler ended it. */
  onEnd(job: Job, failure: Failure | undefined): void;
  onMethodEnd(call: MethodEnd): void;
  onFailedItem(item: ClientRequests["failedItem"]): void;
  onDeath(death: ActorDeath): void;
  /** A job has moved to another node. */
  forget(job: Job): void;
}

export function outcomeOfError({ isRequested }: { readonly isRequested?: boolean | undefined }): CallOutcome {
  return isRequested ? "cancelled" : "failed";
}

export function outcomeOfJob({ state, wasCancelled }: Job): CallOutcome {
  return state === "done" ? state : wasCancelled ? "cancelled" : "failed";
}

/** Counts the finished calls of each task and method, and keeps the most recent runs in a ring buffer. */
export class TaskHistory {
  readonly #last = new Ring<FinishedTask>(MAX_TASKS);
  readonly #meanUs = new Map<string, { value: number }>();
  readonly totals = new Map<string, Totals>();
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
    this.#addRun(task);
    // A task that fails because an argument was cancelled counts as cancelled too.
    if (error?.isRequested) job.wasCancelled = true;
    if (this.#meanUs.size > MAX_MEANS) this.#meanUs.clear();
    const mean = this.#meanUs.get(task.task) ?? this.#meanUs.getOrInsert(task.task, { value: task.duration });
    mean.value += (task.duration - mean.value) / MEAN_RUNS;
    this.journal?.onRun(job, task, error);
  };

  /** The recent mean duration of a task in microseconds. */
  meanUsOf(task: string): number {
    return this.#meanUs.get(task)?.value ?? Infinity;
  }

  #addRun(run: FinishedTask): void {
    this.#last.push(run);
    if (this.journal !== undefined && !run.hasFailed) this.totalsOf(run.task).durations.push(run.duration);
  }

  /** Counts a job that has ended on this node. `failure` is set if the scheduler ended it. */
  count(job: Job, failure: Failure | undefined): void {
    this.totalsOf(job.call.task)[outcomeOfJob(job)]++;
    this.journal?.onEnd(job, failure);
  }

  countMethod(call: MethodEnd): void {
    const { task, outcome, pid, run } = call;
    this.totalsOf(task)[outcome]++;
    if (run !== undefined) this.#addRun({ task, pid, ...run, hasFailed: outcome !== "done" });
    this.journal?.onMethodEnd(call);
  }

  totalsOf(task: string): Totals {
    const { totals } = this;
    const known = totals.get(task);
    if (known !== undefined) return known;
    const name = withoutFingerprints(task);
    const isListed = totals.has(name) || (totals.size < MAX_NAMES && name.length <= MAX_NAME_LENGTH);
    const create = (name: string) => ({
      name,
      done: 0,
      failed: 0,
      cancelled: 0,
      durations: new Ring<number>(MAX_DURATIONS),
    });
    return totals.getOrInsertComputed(isListed ? name : OTHERS, create);
  }
}
