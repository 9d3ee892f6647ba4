import { Ring } from "../../base/arrays/ring.ts";
import { truncateMiddle } from "../../base/text/error-chain.ts";
import { idText, type ObjectRef, refAt } from "../../object/ref.ts";
import { unixMs } from "../../runtime/process/process.ts";
import { withoutFingerprints } from "../../tasks/protocol/definitions.ts";
import { type ErrorText, errorTextOf, type Failure } from "../../tasks/protocol/failure.ts";
import type { ClientRequests, Printed } from "../../tasks/protocol/messages.ts";
import type { FinishedTask } from "../../tasks/protocol/trace.ts";
import {
  type ActorDeath,
  type CallOutcome,
  type Journal,
  type MethodEnd,
  outcomeOfJob,
} from "../../tasks/scheduler/task-history.ts";
import type { Job } from "../../tasks/state-machine/job.ts";

export const MAX_RECENT_TASKS = 1000;
/** Failures are retained separately too, so that a stream of successful tasks doesn't push them out. */
export const MAX_RECENT_FAILURES = 200;
const MAX_RECENT_DEATHS = 100;

/** Limits on the console output retained per task. The oldest output is dropped first. */
const MAX_LOG_LENGTH = 4096;
const MAX_LOG_WRITES = 100;

/** `atMs` is Unix time in milliseconds. */
export type DeathRecord = ActorDeath & { readonly atMs: number };

/** What is known about a recent call of a task or an actor. */
export interface TaskRecord {
  /** Unique until the host restarts. */
  readonly id: number;
  readonly task: string;
  state: "running" | CallOutcome;
  /** The process of its last attempt, or 0 if it is unknown or the task never started. */
  pid: number;
  attempts: number;
  /** Unix time in milliseconds; null while it runs. */
  endMs: number | null;
  /** Duration of its last attempt; null unless a worker lived to report it. */
  durationMs: number | null;
  error: ErrorText | null;
  /** For a failed call of a map, the position of its item in the source. */
  index?: number;
  readonly log: Printed[];
  isLogTruncated: boolean;
  /** The output of an actor is not recorded. */
  readonly isActor?: true | undefined;
}

/** Retains the outcomes, errors and console output of a server's recent tasks, in bounded memory. */
export class TaskJournal implements Journal {
  readonly #origin: number;
  /** The unfinished jobs about which a worker has sent something. */
  readonly #open = new Map<Job, TaskRecord>();
  readonly #recent = new Ring<TaskRecord>(MAX_RECENT_TASKS);
  readonly #failures = new Ring<TaskRecord>(MAX_RECENT_FAILURES);
  /** By the ID of their result, so that the caller's notice and the host's report of a failure meet. */
  readonly #failedByResult = new Map<string, TaskRecord>();
  readonly #deaths = new Ring<DeathRecord>(MAX_RECENT_DEATHS);
  deathCount = 0;
  #lastId = 0;

  /** `origin` is the host's start time in milliseconds since the Unix epoch. */
  constructor(origin: number) {
    this.#origin = origin;
  }

  /** Running tasks that have printed something, then finished tasks, most recent first. */
  get tasks(): TaskRecord[] {
    return [...this.#open.values(), ...this.#recent.toArray().reverse()];
  }

  /** Tasks that failed or timed out, most recent first. */
  get failures(): TaskRecord[] {
    return this.#failures.toArray().reverse();
  }

  /** Most recent first. */
  get deaths(): DeathRecord[] {
    return this.#deaths.toArray().reverse();
  }

  onPrinted(job: Job, pid: number, { printed, isError }: Printed): void {
    const record = this.#recordOf(job);
    const { log } = record;
    record.pid = pid;
    record.attempts = job.attempt;
    const isCut = printed.length > MAX_LOG_LENGTH;
    // Copy the slice, which would otherwise retain the whole string.
    log.push({ printed: isCut ? Buffer.from(printed.slice(-MAX_LOG_LENGTH)).toString() : printed, isError });
    record.isLogTruncated ||= isCut;
    let length = log.reduce((sum, each) => sum + each.printed.length, 0);
    while (length > MAX_LOG_LENGTH || log.length > MAX_LOG_WRITES) {
      length -= log.shift()!.printed.length;
      record.isLogTruncated = true;
    }
  }

  onRun(job: Job, run: FinishedTask, error: ErrorText | undefined): void {
    const record = this.#recordOf(job);
    record.pid = run.pid;
    this.#setRun(record, run);
    record.error = error ?? null;
  }

  onEnd(job: Job, failure: Failure | undefined): void {
    const record = this.#recordOf(job);
    this.#open.delete(job);
    record.attempts = job.attempt;
    if (failure !== undefined) {
      record.pid ||= failure.data.pid;
      record.error = errorTextOf(failure);
    }
    this.#add(record, outcomeOfJob(job), job.call.results[0]);
  }

  onMethodEnd({ task, outcome, pid, result, run, error }: MethodEnd): void {
    const record = this.#newRecord(task, true);
    record.pid = pid;
    if (run !== undefined) this.#setRun(record, run);
    record.error = error ?? null;
    this.#add(record, outcome, result);
  }

  /** The call's own report may come later, or never if it ran on another node. */
  onFailedItem({ failedItem: index, result, task, message }: ClientRequests["failedItem"]): void {
    const known = this.#failedByResult.get(idText(refAt(result)));
    if (known !== undefined) known.index = index;
    else {
      const error = { message: truncateMiddle(message, MAX_LOG_LENGTH), stack: null };
      this.#add({ ...this.#newRecord(truncateMiddle(task, MAX_LOG_LENGTH)), error, index }, "failed", refAt(result));
    }
  }

  onDeath({ type, cause, ...death }: ActorDeath): void {
    const text = truncateMiddle(withoutFingerprints(cause), MAX_LOG_LENGTH);
    this.#deaths.push({ ...death, type: withoutFingerprints(type), cause: text, atMs: unixMs() });
    this.deathCount++;
  }

  forget(job: Job): void {
    this.#open.delete(job);
  }

  #setRun(record: TaskRecord, { start, duration }: Pick<FinishedTask, "start" | "duration">): void {
    record.endMs = this.#origin + (start + duration) / 1000;
    record.durationMs = duration / 1000;
  }

  #add(record: TaskRecord, outcome: CallOutcome, result: ObjectRef | undefined): void {
    record.state = outcome;
    record.endMs ??= unixMs();
    const id = outcome === "failed" && result !== undefined ? idText(result) : undefined;
    const early = id === undefined ? undefined : this.#failedByResult.get(id);
    if (early !== undefined) {
      Object.assign(early, record);
      return;
    }
    this.#recent.push(record);
    if (outcome === "failed") this.#failures.push(record);
    if (id !== undefined && this.#failedByResult.set(id, record).size > MAX_RECENT_TASKS)
      this.#failedByResult.delete(this.#failedByResult.keys().next().value!);
  }

  #recordOf(job: Job): TaskRecord {
    return this.#open.getOrInsertComputed(job, ({ call }) => this.#newRecord(call.task));
  }

  #newRecord(task: string, isActor?: true): TaskRecord {
    return {
      id: ++this.#lastId,
      task: withoutFingerprints(task),
      state: "running",
      pid: 0,
      attempts: 1,
      endMs: null,
      durationMs: null,
      error: null,
      log: [],
      isLogTruncated: false,
      isActor,
    };
  }
}
