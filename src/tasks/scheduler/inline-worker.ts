import { coalesced, now } from "../../base/clock.ts";
import type { Store } from "../../store/store.ts";
import { watchWaitsOf } from "../../store/wait/thread-waits.ts";
import { taskContext } from "../client/context.ts";
import type { TaskFunction } from "../client/sent-functions.ts";
import { findTask, taskConflictOf } from "../client/task.ts";
import type { Inspection, Outcome } from "../core/events.ts";
import type { Job } from "../core/job.ts";
import type { Worker } from "../core/worker.ts";
import { Failure } from "../protocol/failure.ts";
import { rejectResults } from "../protocol/reject-results.ts";
import type { TaskCall } from "../protocol/task-call.ts";
import { IDLE_TASK_POLL_MS } from "../timeouts.ts";
import { runCall } from "../worker/run-call.ts";
import type { Executor, ExecutorHost } from "./executor.ts";

/** Runs jobs in the host's own thread. */
export class InlineWorker implements Executor {
  readonly pid = process.pid;
  readonly exitSummary = "";
  readonly #store: Store;
  readonly #worker: Worker;
  readonly #host: ExecutorHost;
  /** The host's start time on this process's monotonic clock. */
  readonly #origin: number;
  /** Weak, because a cancelled function may never return. */
  readonly #attempts = new WeakMap<Job, AbortController>();
  readonly #jobs = new WeakMap<AbortSignal, Job>();
  /** The number of pending waits of each job's current attempt. */
  readonly #waits = new WeakMap<Job, { count: number }>();

  /** `origin` is the host's start time in milliseconds since the Unix epoch. */
  constructor(store: Store, origin: number, worker: Worker, host: ExecutorHost) {
    this.#store = store;
    this.#origin = origin - performance.timeOrigin;
    this.#worker = worker;
    this.#host = host;
    host.emit({ type: "ready", worker });
  }

  /** The unfinished job whose function is calling, if it belongs to this pool. */
  get caller(): Job | undefined {
    const signal = taskContext()?.signal;
    return signal && this.#jobs.get(signal);
  }

  run(jobs: readonly Job[]): void {
    for (const job of jobs) void this.#run(job);
    this.#reportBlocked();
    if (this.#worker.jobs.size > 1) this.#checkWaitsLater();
  }

  // Jobs begin as soon as they arrive.
  recall(): Job[] {
    return [];
  }

  // Starts are reported as they happen, so the states are up to date.
  inspect(jobs: readonly Job[]): Inspection {
    return { running: jobs.filter(({ state }) => state === "running"), finished: [], importing: undefined };
  }

  abort(job: Job): void {
    this.#attempts.get(job)?.abort();
  }

  probe(): void {
    this.#host.emit({ type: "answered", worker: this.#worker });
  }

  kill(): void {}

  async stop(): Promise<void> {}

  async #run(job: Job): Promise<void> {
    const worker = this.#worker;
    const controller = new AbortController();
    this.#attempts.set(job, controller);
    this.#jobs.set(controller.signal, job);
    const start = now();
    const waits = { count: 0 };
    this.#waits.set(job, waits);
    const onWait = (change: number) => {
      waits.count += change;
      this.#checkWaitsLater();
    };
    const outcome = await watchWaitsOf(() => this.#call(job, controller), onWait);
    this.#jobs.delete(controller.signal);
    const ms = now() - start;
    if (outcome !== "retry") {
      const times = { start: Math.round((start - this.#origin) * 1000), duration: Math.round(ms * 1000) };
      this.#host.record({ task: job.call.task, pid: this.pid, ...times, hasFailed: outcome !== "done" });
    }
    this.#host.emit({ type: "finished", worker, job, outcome });
    if (job.call.stream) this.#reportBlocked();
  }

  async #call(job: Job, controller: AbortController): Promise<Outcome> {
    const { module, task, code = false, results, options } = job.call;
    const defined = await loadFunction(job.call);
    if (defined === undefined) {
      const message = `the module ${module} ${taskConflictOf(module, task) ?? `does not define task "${task}"`}`;
      rejectResults(this.#store, results, new Failure({ kind: "unknown", message, task, pid: this.pid }));
      return "failed";
    }
    const mayStart = () => {
      if (job.worker === 0) return false;
      const jobs = [job];
      const started = { jobs, running: jobs, finished: [], importing: undefined };
      this.#host.emit({ type: "inspected", worker: this.#worker, ...started });
      return true;
    };
    const mayRetry = job.retries < options.retries;
    try {
      return await runCall(this.#store, { ...job.call, code, defined, mayStart, mayRetry }, controller);
    } catch (error) {
      // Ignore errors caused by the pool closing in the meantime.
      if (this.#store.closed) return "failed";
      throw error;
    }
  }

  // Tasks stay one at a time while any of them can go on. If all are waiting, it may be for a later task.
  readonly #checkWaitsLater = coalesced(() => {
    if (this.#store.closed) return;
    const { jobs } = this.#worker;
    const countWaiting = () => jobs.values().reduce((sum, job) => sum + Number(!!this.#waits.get(job)?.count), 0);
    // Complete the waits for subtasks that have just finished.
    if (jobs.size > 0 && countWaiting() === jobs.size) this.#store.internals.waits.poll();
    const waiting = countWaiting();
    this.#reportBlocked(waiting === jobs.size);
    // Keep checking, because a job that is cancelled by force leaves without notice.
    if (waiting > 0 && waiting < jobs.size) this.#checkWaitsLater();
  }, IDLE_TASK_POLL_MS);

  // A generator always counts as blocked: its reader may be a later task, which must be able to start.
  #reportBlocked(areAllWaiting = false): void {
    const worker = this.#worker;
    if (worker.jobs.size === worker.light && worker.reportedBlocked === 0) return;
    const count = worker.jobs
      .values()
      .reduce((sum, { call, cpus }) => sum + Number(cpus > 0 && (areAllWaiting || !!call.stream)), 0);
    if (count !== worker.reportedBlocked) this.#host.emit({ type: "blocked", worker, count });
  }
}

// Finds a call's function, importing its module if needed: an actor can submit tasks unknown to this process.
async function loadFunction(call: TaskCall): Promise<TaskFunction | undefined> {
  // A task with the `code` option carries its function in its arguments, so return a placeholder.
  if (call.code) return { run: () => undefined, options: {} };
  const found = findTask(call.module, call.task);
  if (found !== undefined) return found;
  // bun-ignore TS100064: a compiled program has already imported its tasks.
  await import(call.module).catch(() => undefined);
  return findTask(call.module, call.task);
}
