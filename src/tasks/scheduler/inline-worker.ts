import { AsyncLocalStorage } from "node:async_hooks";
import { inEmptyContext } from "../../runtime/context/empty-context.ts";
import { coalesced, now } from "../../runtime/time/clock.ts";
import { attachmentOf, valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { watchWaitsOf } from "../../store/wait/thread-waits.ts";
import { abortedCalls, Cancellation } from "../client/context.ts";
import { hasStopHooks, runStopHooks } from "../client/stop-hooks.ts";
import { definedTasks } from "../client/task.ts";
import { Failure, rejectResults } from "../protocol/failure.ts";
import type { TaskCall } from "../protocol/task-call.ts";
import type { Inspection, Outcome } from "../state-machine/events.ts";
import type { Job } from "../state-machine/job.ts";
import type { State } from "../state-machine/state.ts";
import type { Worker } from "../state-machine/worker.ts";
import { IDLE_TASK_POLL_MS } from "../timeouts.ts";
import { largeResultBytes } from "../worker/fulfil.ts";
import { pauseReporter, runCall } from "../worker/run-call.ts";
import type { Executor, ExecutorHost } from "./executor.ts";

/** The worker and the number of the running job. A task's context has no job number, which other pools would misread. */
const current = new AsyncLocalStorage<readonly [InlineWorker, number]>();

class Attempt extends Cancellation {
  /** The number of pending waits. */
  waits = 0;
}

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
  readonly #attempts = new WeakMap<Job, Attempt>();
  #stopped: Promise<void> | undefined;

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
    const [worker, number = 0] = current.getStore() ?? [];
    return worker === this ? this.#worker.jobs.get(number) : undefined;
  }

  run(jobs: readonly Job[]): void {
    for (const job of jobs) void inEmptyContext(() => current.run([this, job.number], () => this.#run(job)));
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

  async stop(): Promise<void> {
    if (hasStopHooks() || abortedCalls.unfinished.count > 0) this.#stopped ??= runStopHooks();
    await this.#stopped;
  }

  async #run(job: Job): Promise<void> {
    const worker = this.#worker;
    const attempt = new Attempt();
    this.#attempts.set(job, attempt);
    const start = now();
    const mark = valuesOf(this.#store).writer.requestedBytes;
    const onWait = (change: number) => {
      attempt.waits += change;
      this.#checkWaitsLater();
    };
    const outcome = await watchWaitsOf(() => this.#call(job, attempt), onWait);
    this.#attempts.delete(job);
    const ms = now() - start;
    if (outcome !== "retry") {
      const [us, duration] = [Math.round((start - this.#origin) * 1000), Math.round(ms * 1000)];
      this.#host.record(
        { task: job.call.task, pid: this.pid, start: us, duration, hasFailed: outcome !== "done" },
        job,
      );
    }
    const bytes = outcome === "done" ? largeResultBytes(this.#store, job.call.results, mark) : 0;
    if (bytes > 0) this.#host.onLargeResults(job, bytes);
    this.#host.emit({ type: "finished", worker, job, outcome });
    if (job.call.stream) this.#reportBlocked();
  }

  async #call(job: Job, attempt: Attempt): Promise<Outcome> {
    const { module, task, code, each, args, results, sharedUnits } = job.call;
    let why: string | undefined;
    // An actor can submit tasks that are unknown to this process.
    if (!code && definedTasks.find(module, task) === undefined)
      // bun-ignore TS100064: a compiled program has already imported its tasks.
      await import(module).catch(error => (why = `cannot be imported: ${error}`));
    const defined = code ? undefined : definedTasks.find(module, task);
    if (defined === undefined && !code) {
      const message = `the module ${module} ${why ?? definedTasks.conflictOf(module, task) ?? `does not define task "${task}"`}`;
      rejectResults(this.#store, results, new Failure({ kind: "unknown", message, task, pid: this.pid }));
      return "failed";
    }
    const mayStart = () => {
      if (job.worker === 0) return false;
      this.#host.emit({ type: "started", worker: this.#worker, job });
      return true;
    };
    const report = (ranMs?: number) => this.#host.emit({ type: "paused", worker: this.#worker, job, ranMs });
    const mayRetry = job.hasRetriesLeft;
    const assignment = sharedUnits
      ? { ...job.assignment, attempt: job.attempt, resources: { ...sharedUnits, ...job.units } }
      : job.assignment;
    try {
      return await runCall(
        this.#store,
        {
          task,
          each,
          args,
          results,
          mayStart,
          mayRetry,
          assignment,
          onPause: each ? pauseReporter(report) : undefined,
        },
        defined,
        attempt,
      );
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
    const countWaiting = () => jobs.values().reduce((sum, job) => sum + Number(!!this.#attempts.get(job)?.waits), 0);
    // Complete the waits for subtasks that have just finished.
    if (jobs.size > 0 && countWaiting() === jobs.size) attachmentOf(this.#store).waits.poll();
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

/**
 * Adapts a call to a pool without workers, which starts a task only if no running one can make progress. A call from a
 * task or an actor (`isNested`) therefore takes no slot. To avoid deadlocks, a call never waits for a resource whose
 * holder may be waiting for that call.
 */
export function inlineCallOf(state: State, call: TaskCall, isNested: boolean, parent: Job | undefined): TaskCall {
  const isLight = isNested || call.options.cpus === 0;
  if (call.options.resources === undefined && call.options.cpus === (isLight ? 0 : undefined)) return call;
  const { cpus: _, resources = {}, ...options } = call.options;
  // Generators and calls from actors reserve no resources, which could deadlock: a generator's reader may be a later
  // task, and any task may be waiting for an actor.
  const reserves = !call.stream && (!isNested || parent !== undefined);
  const amounts = Object.entries(reserves ? resources : {})
    .map(([name, amount]): [string, number] => [name, Math.min(amount, state.resources.totalOf(name))])
    .filter(([name, amount]) => amount > 0 && holderOf(state, parent, name) === undefined);
  const unitsOf = (name: string, amount: number) =>
    holderOf(state, parent, name)?.units?.[name]?.slice(0, Math.ceil(amount)) ??
    (state.resources.free.get(name) ?? []).slice(0, Math.ceil(amount)).map((_, unit) => unit);
  return {
    ...call,
    sharedUnits: Object.fromEntries(Object.entries(resources).map(([name, amount]) => [name, unitsOf(name, amount)])),
    options: {
      ...options,
      ...(isLight && { cpus: 0 }),
      ...(amounts.length > 0 && { resources: Object.fromEntries(amounts) }),
    },
  };
}

// Returns `first` or its nearest ancestor that holds the named resource.
function holderOf({ jobs }: State, first: Job | undefined, name: string): Job | undefined {
  for (let job = first; job !== undefined; job = jobs.get(job.parent ?? 0))
    if (Object.hasOwn(job.call.options.resources ?? {}, name)) return job;
  return undefined;
}
