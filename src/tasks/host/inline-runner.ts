import { startUserTimeout, type Timeout } from "../../base/clock.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { taskContext } from "../client/context.ts";
import type { Progress } from "../client/progress.ts";
import type { TaskFunction } from "../client/sent-functions.ts";
import { findTask, taskConflictOf } from "../client/task.ts";
import { freeArguments } from "../protocol/arguments.ts";
import { cancelledMessage, Failure } from "../protocol/failure.ts";
import { rejectResults } from "../protocol/reject-results.ts";
import type { TaskCall } from "../protocol/task-call.ts";
import { TIMEOUT_GRACE_MS } from "../timeouts.ts";
import { type CallOutcome, runCall } from "../worker/run-call.ts";

interface InlineCall {
  readonly call: TaskCall;
  readonly controller: AbortController;
  /** The signal of the task that submitted this one; undefined for a top-level task. */
  readonly parent: AbortSignal | undefined;
  hasStarted: boolean;
  /** The task exceeded its `timeoutMs`. */
  hasTimedOut: boolean;
  /** Resolves when the task has finished or been abandoned, so the next one can start. */
  readonly settled: PromiseWithResolvers<void>;
}

/** Runs tasks in this process, one at a time. */
export class InlineRunner {
  readonly #store: Store;
  readonly #jobs = new Set<InlineCall>();
  #last: Promise<void> = Promise.resolve();
  #doneCount = 0;
  #failedCount = 0;

  readonly #onEnd: () => void;

  constructor(store: Store, onEnd: () => void) {
    this.#store = store;
    this.#onEnd = onEnd;
  }

  get jobCount(): number {
    return this.#jobs.size;
  }

  get progress(): Progress {
    const running = [...this.#jobs].filter(({ hasStarted }) => hasStarted).length;
    return { waiting: this.#jobs.size - running, running, done: this.#doneCount, failed: this.#failedCount };
  }

  /** Adds a call. `isNested` means that it comes from a task or an actor, so the running task may be waiting for it. */
  add(call: TaskCall, isNested = taskContext() !== undefined): void {
    const settled = Promise.withResolvers<void>();
    const job = {
      call,
      controller: new AbortController(),
      parent: taskContext()?.signal,
      hasStarted: false,
      hasTimedOut: false,
      settled,
    };
    this.#jobs.add(job);
    // Start subtasks immediately. Queued behind a parent task that waits for them, they would deadlock.
    if (isNested || call.options.cpus === 0) void this.#run(job);
    else this.#last = this.#last.then(() => this.#runInOrder(job));
  }

  /** Whether the task with this result is unfinished. */
  isWaiting(result: ObjectRef): boolean {
    return [...this.#jobs].some(({ call }) => call.results.some(ref => ref.equals(result)));
  }

  /** See `PoolClient.cancel`. There is no worker to kill, so cancelling twice just stops waiting for the task. */
  cancel(result: ObjectRef): void {
    for (const job of this.#jobs) if (job.call.results.some(ref => ref.equals(result))) this.#cancel(job);
  }

  #cancel(job: InlineCall): void {
    if (job.hasStarted && !job.controller.signal.aborted) job.controller.abort();
    else this.#drop(job);
  }

  close(): void {
    for (const job of this.#jobs) if (!job.hasStarted) this.#drop(job);
  }

  // Runs a job and waits for it, unless it is a generator: its reader may be a later task, which must be able to start.
  async #runInOrder(job: InlineCall): Promise<void> {
    const end = this.#run(job);
    if (!job.call.stream) await Promise.race([end, job.settled.promise]);
  }

  async #run(job: InlineCall): Promise<void> {
    if (!this.#jobs.has(job)) return;
    job.hasStarted = true;
    const { code = false, options } = job.call;
    const { timeoutMs } = options;
    const onTimeout = () => {
      job.hasTimedOut = true;
      job.controller.abort();
      timer = startUserTimeout(() => this.#drop(job), TIMEOUT_GRACE_MS).unref();
    };
    let timer: Timeout | undefined;
    // As in a worker, each attempt gets the full timeout, counted from when its arguments are ready.
    const mayStart = () => {
      timer?.cancel();
      if (timeoutMs !== undefined) timer = startUserTimeout(onTimeout, timeoutMs);
      return true;
    };
    const found = await loadFunction(job);
    if (found === undefined) {
      const { module, task, results } = job.call;
      const message = `the module ${module} ${taskConflictOf(module, task) ?? `does not define task "${task}"`}`;
      rejectResults(this.#store, results, new Failure({ kind: "unknown", message, task, pid: process.pid }));
      return this.#end(job, true);
    }
    let retries = options.retries;
    const call = { ...job.call, code, defined: found, mayStart };
    let outcome: CallOutcome = "failed";
    try {
      do outcome = await runCall(this.#store, { ...call, mayRetry: retries-- > 0 }, job.controller);
      while (outcome === "retry" && this.#jobs.has(job));
    } catch (error) {
      // Ignore errors caused by the pool closing in the meantime.
      if (!this.#store.closed) throw error;
    }
    timer?.cancel();
    if (outcome === "cancelled") this.#drop(job);
    else this.#end(job, outcome === "failed");
  }

  // Rejects the results as cancelled without waiting for the function, which may never return.
  #drop(job: InlineCall): void {
    if (!this.#jobs.has(job)) return;
    const { task, results, options } = job.call;
    const message = cancelledMessage(task, job.hasTimedOut ? options.timeoutMs : undefined);
    const pid = job.hasStarted ? process.pid : 0;
    rejectResults(this.#store, results, new Failure({ kind: "cancelled", message, task, pid }));
    this.#end(job, true);
    if (!job.hasStarted) return;
    const { signal } = job.controller;
    for (const child of this.#jobs)
      if (child.parent === signal && !child.controller.signal.aborted) this.#cancel(child);
  }

  #end(job: InlineCall, hasFailed: boolean): void {
    job.settled.resolve();
    // A task that was cancelled by force has already been removed and counted.
    if (!this.#jobs.delete(job)) return;
    freeArguments(this.#store, job.call.args);
    this.#doneCount++;
    if (hasFailed) this.#failedCount++;
    this.#onEnd();
  }
}

// Finds a call's function, importing its module if needed: an actor can submit tasks unknown to this process.
async function loadFunction({ call }: InlineCall): Promise<TaskFunction | undefined> {
  // A task with the `code` option carries its function in its arguments, so return a placeholder.
  if (call.code) return { run: () => undefined, options: {} };
  const found = findTask(call.module, call.task);
  if (found !== undefined) return found;
  // bun-ignore TS100064: a compiled program has already imported its tasks.
  await import(call.module).catch(() => undefined);
  return findTask(call.module, call.task);
}
