import { now, startTimeout, startUserTimeout, type Timeout } from "../../base/clock.ts";
import { BareRef } from "../../object/bare-ref.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { dispatcher, ignore } from "../../rpc/dispatch.ts";
import type { Store } from "../../store/store.ts";
import type { WorkerSettings } from "../process/child.ts";
import { freeArguments, pendingRefs } from "../protocol/arguments.ts";
import { Failure } from "../protocol/failure.ts";
import { type FromClient, type FromWorker, LONG_MS, REPORT_WORDS, type WorkerReports } from "../protocol/messages.ts";
import { wordsOf } from "../protocol/ref-words.ts";
import { rejectResults } from "../protocol/reject-results.ts";
import type { TaskCall } from "../protocol/task-call.ts";
import { TIMEOUT_GRACE_MS } from "../timeouts.ts";
import type { Job } from "./job.ts";
import { cancelled, cancelledJob, type JobFailure } from "./job.ts";
import { JobQueue } from "./job-queue.ts";
import { Resources } from "./resources.ts";
import type { TaskHistory } from "./task-history.ts";
import type { WorkerProcess } from "./worker-process.ts";
import { type WorkerLimits, WorkerSet } from "./worker-set.ts";

/** A job fails after this many workers die before starting it, since reading its arguments may be the cause. */
const MAX_DEATHS = 10;

/** A task's timeout begins when it starts. To detect that, the scheduler polls this many times per `timeoutMs`. */
const START_CHECKS = 20;

export interface SchedulerEvents {
  /** Called when a task running in a worker sends a request. */
  readonly onRequest: (message: FromClient, from: WorkerProcess) => void;
  readonly onEnd: (job: Job) => void;
  /** Whether the host is stopping, and the job's client will submit it again with the same arguments and results. */
  readonly isLeftToOwner: (job: Job) => boolean;
}

/** Assigns jobs to workers, and retries or fails the jobs of workers that die. */
export class Scheduler {
  readonly #store: Store;
  readonly #isNode: boolean;
  readonly #events: SchedulerEvents;
  readonly #history: TaskHistory;
  readonly #resources: Resources;
  readonly #workers: WorkerSet;
  readonly #jobs = new Map<number, Job>();
  /** The job for each result. Set to null when the job is done, so that a result does not keep its arguments alive. */
  readonly #byResult = new WeakMap<ObjectRef, Job | null>();
  readonly #queue: JobQueue;
  /** For each job, the callbacks of those waiting in `ended` for it to finish. */
  readonly #awaited = new Map<Job, (() => void)[]>();
  /** Jobs held out of the queue until their arguments are ready. */
  readonly #held = new Map<Job, { readonly controller: AbortController; readonly since: number }>();
  #ownCount = 0;
  #lastNumber = 0;
  #isClosed = false;
  #isAssignScheduled = false;
  #slowTaskTimer: Timeout | undefined;

  constructor(
    store: Store,
    settings: WorkerSettings,
    { resources = {}, ...limits }: WorkerLimits & { readonly resources?: Readonly<Record<string, number>> },
    history: TaskHistory,
    events: SchedulerEvents,
  ) {
    this.#store = store;
    this.#isNode = settings.open.isNode;
    this.#history = history;
    this.#resources = new Resources(settings.open.workers, resources);
    this.#events = events;
    this.#queue = new JobQueue(store, ({ call, owner }) => this.#jobFor(call, owner, undefined));
    this.#workers = new WorkerSet(settings, limits, {
      onMessage: (from, message) => this.#receive(from, message),
      onExit: ended => this.#replace(ended),
      hasJobs: () => this.count > 0,
      onVersionError: () => this.#assignSoon(),
    });
    this.#workers.startAll();
  }

  /** The number of unfinished calls, including those queued in compact form without a `Job` object. */
  get count(): number {
    return this.#jobs.size + this.#queue.packedCount;
  }

  /** The unfinished jobs. Excludes calls that are queued in compact form and have no `Job` object yet. */
  get jobs(): ReadonlyMap<number, Job> {
    return this.#jobs;
  }

  get workers(): ReadonlySet<WorkerProcess> {
    return this.#workers.all;
  }

  /** The number of top-level jobs: those not submitted by another task. */
  get ownCount(): number {
    return this.#ownCount;
  }

  /** The number of queued jobs that need just one worker. */
  get waitingCount(): number {
    return this.#queue.plainCount;
  }

  /** Queues a call. `parent` is the job that submitted it. @throws InvalidArgumentError if it can never be run */
  add(call: TaskCall, owner: number, parent?: number): void {
    // Cluster nodes never queue calls in compact form, because they identify a peer's job by its call object.
    const isPacked = parent === undefined && !this.#isNode && this.#queue.addPacked(call, owner);
    if (!isPacked) {
      const owned = withOwnArgs(this.#store, call);
      this.#resources.check(owned);
      this.#enqueue(this.#jobFor(owned, owner, parent));
    }
    if (parent === undefined) this.#ownCount++;
    if (this.workers.size === 0 || this.#workers.versionError !== undefined) this.#workers.startAll();
    this.#assignSoon();
  }

  /** Whether the pool has enough workers and resources in total to ever run this call. */
  canRun(call: Pick<TaskCall, "task" | "options">): boolean {
    try {
      this.#resources.check(call);
      return true;
    } catch {
      return false;
    }
  }

  /** Creates a job that will run on another node. */
  addRemote(call: TaskCall, owner: number, parent?: number): Job {
    if (parent === undefined) this.#ownCount++;
    const job = this.#jobFor(call, owner, parent);
    job.state = "away";
    return job;
  }

  /**
   * Queues a remote job locally instead, at the front if `isFirst`. If this node lacks the workers or resources, the
   * job fails with `refusal` as its message.
   */
  runLocally(job: Job, { refusal = "", isFirst = false } = {}): void {
    if (job.state !== "away") return; // It was cancelled.
    if (job.isCancelled) {
      this.#end(job, cancelledJob(job));
      return;
    }
    try {
      this.#resources.check(job.call);
    } catch (error) {
      this.#end(job, { kind: "task", message: refusal || (error as Error).message, pid: 0 });
      return;
    }
    job.state = "queued";
    if (isFirst) this.#queue.addFirst(job);
    else this.#enqueue(job);
    this.#assignSoon();
  }

  // Queues a job. If it needs resources, or in a cluster, first waits for its arguments: waiting in a worker would
  // hold resources needed to produce those arguments, and the worker would seem idle and attract more jobs.
  #enqueue(job: Job): void {
    const { needs, options } = job.call;
    const open = needs && (options.resources || this.#isNode) ? pendingRefs(this.#store, needs) : undefined;
    if (open === undefined || open.length === 0) this.#queue.add(job);
    else void this.#enqueueAfter(job, open);
  }

  async #enqueueAfter(job: Job, open: readonly ObjectRef[]): Promise<void> {
    const controller = new AbortController();
    this.#held.set(job, { controller, since: now() });
    // Errors are ignored here: the worker reports why an argument cannot be read.
    await this.#store.wait(open, { signal: controller.signal }).catch(() => undefined);
    if (!this.#held.delete(job)) return;
    this.#queue.add(job);
    this.#assignSoon();
  }

  /** Dequeues up to `count` jobs to run on another node. */
  takeForRemote(count: number, isPossible: (job: Job) => boolean): Job[] {
    // Keep the jobs here if all workers run short tasks. Forwarding one would take longer than running many.
    if (this.workers.size > 0 && this.workers.values().every(({ hasShortTasks }) => hasShortTasks)) return [];
    const taken = this.#queue.take(count);
    for (const job of taken.toReversed()) if (!isPossible(job)) this.#queue.addFirst(job);
    const jobs = taken.filter(isPossible);
    for (const job of jobs) job.state = "away";
    return jobs;
  }

  /** The number of workers that have been idle for at least `ms`; 0 if queued jobs are about to use them. */
  idleFor(ms: number): number {
    if (this.waitingCount > 0 || this.#resources.idleWorkersAreClaimed) return 0;
    return [...this.workers].filter(({ isIdle, silentMs }) => isIdle && silentMs >= ms).length;
  }

  /** The number of jobs that have been waiting for their arguments for less than `ms`. */
  heldWithin(ms: number): number {
    const from = now() - ms;
    return this.#held.values().reduce((count, { since }) => count + Number(since > from), 0);
  }

  /** Assigns jobs immediately, then returns whether the job with this result still has no worker. */
  isWaiting(result: ObjectRef): boolean {
    this.#assign();
    return this.#jobOf(result)?.state === "queued" || this.#queue.hasPacked(result);
  }

  /** Resolves when the job with this result has ended. */
  async ended(result: ObjectRef): Promise<void> {
    const job = this.#jobOf(result);
    if (job === undefined) return;
    await new Promise<void>(resolve => this.#awaited.getOrInsert(job, []).push(resolve));
  }

  /** Completes a job that ran on another node and whose results are stored. */
  finishRemote(job: Job, hasFailed: boolean): void {
    job.hasFailed = hasFailed;
    this.#remove(job);
  }

  /** Takes back a job that may have started on another node. Returns true if the caller should place it again. */
  takeBackRemote(job: Job, failure: JobFailure): boolean {
    job.cancelRemote = undefined;
    if (job.state !== "away") return false;
    const again = !job.isCancelled && this.#canRetryAfterCrash(job);
    if (again) job.retries--;
    else this.#end(job, job.isCancelled ? cancelledJob(job) : failure);
    return again;
  }

  #jobFor(call: TaskCall, owner: number, parent: number | undefined): Job {
    const parentJob = this.#jobs.get(parent ?? 0);
    const job: Job = {
      number: ++this.#lastNumber,
      call,
      owner: parentJob?.owner ?? owner,
      parent,
      children: undefined,
      retries: call.options.retries,
      deaths: 0,
      state: "queued",
      worker: undefined,
      claim: 0,
      timer: undefined,
      cancelRemote: undefined,
      isCancelled: false,
      hasTimedOut: false,
      hasFailed: false,
    };
    this.#jobs.set(job.number, job);
    if (parentJob !== undefined) {
      parentJob.children ??= new Set();
      parentJob.children.add(job);
    }
    this.#byResult.set(call.results[0]!, job);
    return job;
  }

  /** Cancels the job with this result; a second call kills its worker. Returns false if there is no such job. */
  cancel(result: ObjectRef): boolean {
    const packed = this.#byResult.has(result) ? undefined : this.#queue.takePacked(result);
    if (packed !== undefined) {
      const job = this.#jobFor(packed.call, packed.owner, undefined);
      this.#end(job, cancelledJob(job));
      return true;
    }
    const job = this.#jobOf(result);
    if (job !== undefined) this.#cancel(job);
    return job !== undefined;
  }

  /** Cancels the jobs of a disconnected client. */
  cancelAll(owner: number): void {
    this.#queue.unpackAll();
    for (const job of [...this.#jobs.values()]) if (job.owner === owner) this.#cancelSoon(job);
  }

  /** Replaces each worker once it has finished its current tasks. */
  replaceWorkers(): void {
    this.#workers.replaceAll();
  }

  /** Retires all workers, and starts new ones only on demand. */
  rest(): void {
    this.#workers.rest();
  }

  /** Cancels the jobs that are not assigned to a worker, except those that a running task or its client relies on. */
  cancelWaiting(): void {
    this.#queue.unpackAll();
    for (const job of [...this.#jobs.values()]) {
      const isRunning = job.worker !== undefined || (job.cancelRemote !== undefined && this.#events.isLeftToOwner(job));
      if (!isRunning && !this.#jobs.has(job.parent ?? 0)) this.#cancel(job);
    }
  }

  /** Cancels all jobs and stops the workers. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#slowTaskTimer?.cancel();
    this.#endAll(({ call }) => cancelled(`the pool of task "${call.task}" was closed`));
    await this.#workers.close();
  }

  #jobOf(result: ObjectRef): Job | undefined {
    const job = this.#byResult.get(result);
    if (job !== undefined) return job ?? undefined;
    // Slow path: a different ref object with the same ID, or a result other than the first.
    for (const other of this.#jobs.values()) if (other.call.results.some(ref => ref.equals(result))) return other;
    return undefined;
  }

  #cancel(job: Job): void {
    if (job.cancelRemote !== undefined) {
      job.isCancelled = true;
      job.cancelRemote();
    } else if (job.state === "cancelled") {
      this.#kill(job);
    } else if (job.worker !== undefined && !job.worker.takeBack(job)) {
      job.worker.cancel(job);
      job.state = "cancelled";
    } else {
      if (job.state === "queued") this.#dequeue(job);
      this.#end(job, cancelledJob(job));
    }
  }

  // Cancels a job, and kills its worker if it is still running after a grace period.
  #cancelSoon(job: Job): void {
    this.#cancel(job);
    job.timer?.cancel();
    if (job.worker !== undefined) job.timer = startTimeout(() => this.#kill(job), TIMEOUT_GRACE_MS);
    else if (job.cancelRemote !== undefined) job.timer = startTimeout(() => job.cancelRemote?.(), TIMEOUT_GRACE_MS);
  }

  // Cancels the subtasks of a cancelled job. With `isEnforced`, workers that keep running them are killed.
  #cancelChildren({ children }: Job, isEnforced: boolean): void {
    if (children === undefined) return;
    queueMicrotask(() => {
      for (const child of children) {
        if (child.state === "done" || child.state === "cancelled" || child.isCancelled) continue;
        if (isEnforced) this.#cancelSoon(child);
        else this.#cancel(child);
      }
    });
  }

  // Kills a job's worker, but only if it is running that job. A worker skips a cancelled job that has not started.
  #kill(job: Job): void {
    if (job.worker?.isBusyWith(job)) job.worker.kill();
  }

  #dequeue(job: Job): void {
    job.state = "cancelled";
    this.#held.get(job)?.controller.abort();
    if (!this.#held.delete(job)) this.#queue.remove(job);
  }

  // Assigns jobs to workers in a microtask, so that calls from the same turn are batched into one message.
  #assignSoon(): void {
    if (this.#isAssignScheduled) return;
    this.#isAssignScheduled = true;
    queueMicrotask(() => {
      this.#isAssignScheduled = false;
      this.#assign();
    });
  }

  #assign(): void {
    const { versionError } = this.#workers;
    if (versionError !== undefined) this.#endQueued({ kind: "version", message: versionError.message, pid: 0 });
    this.#queue.offerSpecial(job => this.#startSpecial(job));
    if (this.#queue.plainCount === 0) return;
    for (const worker of this.workers) {
      while (worker.acceptsConsumers) {
        const job = this.#queue.takeConsumer();
        if (job === undefined) break;
        this.#run(worker, [job]);
      }
    }
    if (![...this.workers].some(worker => worker.canRun(undefined))) this.#workers.retireOne(undefined);
    const isFree = (worker: WorkerProcess) =>
      worker.space > 0 && worker.canRun(undefined) && !(worker.isIdle && this.#resources.idleWorkersAreClaimed);
    const workers = [...this.workers].filter(isFree).sort((a, b) => a.jobs.size - b.jobs.size);
    let left = workers.length;
    for (const worker of workers) {
      const share = Math.ceil(this.#queue.plainCount / left--);
      const jobs = this.#queue.take(Math.min(share, worker.space));
      if (jobs.length === 0) break;
      this.#run(worker, jobs);
    }
  }

  // Tries to start a job with special requirements. If it needs several workers, it runs in one and reserves the rest.
  #startSpecial(job: Job): boolean {
    const { file, options } = job.call;
    const { cpus = 1 } = options;
    const fits = (worker: WorkerProcess) => worker.isReady && !worker.isRetiring && worker.canRun(file);
    const ready = [...this.workers].filter(fits);
    if (ready.length < Math.max(1, cpus)) this.#workers.retireOne(file);
    const workers = cpus === 0 ? ready.sort((a, b) => a.jobs.size - b.jobs.size) : ready.filter(({ isIdle }) => isIdle);
    if (!this.#resources.take(job, workers.length)) return false;
    const [worker, ...others] = workers.slice(0, Math.max(1, cpus)) as [WorkerProcess, ...WorkerProcess[]];
    this.#run(worker, [job]);
    if (cpus === 0) return true;
    for (const reserved of [worker, ...others]) reserved.reservedFor = job;
    return true;
  }

  #run(worker: WorkerProcess, jobs: readonly Job[]): void {
    worker.run(jobs);
    for (const job of jobs) this.#armTimeout(job);
    if (worker.jobs.size > 1) this.#watchSlowTasks();
  }

  // Workers are sent short tasks in advance. If one task turns out slow, reassign those queued after it.
  #watchSlowTasks(): void {
    this.#slowTaskTimer ??= startTimeout(() => {
      this.#slowTaskTimer = undefined;
      for (const worker of this.workers) if (worker.silentMs >= LONG_MS) this.#takeBackWaiting(worker);
      if ([...this.workers].some(({ jobs }) => jobs.size > 1)) this.#watchSlowTasks();
    }, LONG_MS);
  }

  #takeBackWaiting(worker: WorkerProcess): void {
    worker.slowDown();
    // Take jobs back from the end of the worker's queue, because the worker may be dequeuing from the front.
    const jobs = [...worker.jobs.values()].reverse().filter(job => worker.takeBack(job));
    for (const job of jobs) {
      this.#release(job);
      job.state = "queued";
      this.#queue.addFirst(job);
    }
    if (jobs.length > 0) this.#assignSoon();
  }

  // Releases a job's timer, worker and resources.
  #release(job: Job): void {
    job.timer?.cancel();
    job.worker = undefined;
    if (!this.#resources.release(job)) return;
    for (const worker of this.workers) if (worker.reservedFor === job) worker.reservedFor = undefined;
  }

  // Sets up a job's timeout. It counts from the task's start, which can be later than its assignment to a worker.
  #armTimeout(job: Job): void {
    const { timeoutMs } = job.call.options;
    if (timeoutMs === undefined) return;
    const check = () => {
      const hasStarted = job.worker?.isBusyWith(job) === true;
      job.timer = hasStarted
        ? startUserTimeout(() => this.#timedOut(job), timeoutMs)
        : startUserTimeout(check, timeoutMs / START_CHECKS);
    };
    check();
  }

  #timedOut(job: Job): void {
    job.hasTimedOut = true;
    this.#cancelSoon(job);
  }

  readonly #dispatch = dispatcher<WorkerReports, [WorkerProcess], FromClient>(
    {
      done: ({ done, ms, rss }, worker) => {
        worker.reported(done, ms, rss);
        for (let at = 0; at < done.length; at += REPORT_WORDS) {
          const job = worker.finished(done[at]!);
          if (job === undefined) continue;
          job.hasFailed = this.#history.add(job.call.task, worker.pid, done, at).hasFailed;
          this.#finish(job);
        }
        this.#workers.retire(worker);
      },
      ready: (_, worker) => this.#workers.isReady(worker),
      isBlocked: ({ isBlocked }, worker) => {
        worker.isBlocked = isBlocked;
        if (isBlocked) this.#takeBackWaiting(worker);
        this.#workers.replaceBlocked();
      },
      isFull: ({ isFull }, worker) => (worker.isFull = isFull),
      blocked: ({ blocked }, worker) => (worker.blocked = blocked),
      retry: ({ retry }, worker) => {
        const job = worker.finished(retry);
        if (job?.state === "cancelled") this.#finish(job);
        else if (job !== undefined) this.#retry(job);
      },
      called: ignore,
      disposed: ignore,
    },
    (request, worker) => this.#events.onRequest(request, worker),
  );

  #receive(worker: WorkerProcess, message: FromWorker): void {
    this.#dispatch(message, worker);
    if (worker.isRetiring) this.#workers.retire(worker);
    this.#assignSoon();
  }

  #finish(job: Job): void {
    const wasCancelled = job.state === "cancelled";
    const pid = job.worker?.pid ?? 0;
    this.#release(job);
    this.#remove(job);
    // Workers leave the result of a cancelled task pending, so store its cancellation error here.
    if (!wasCancelled || this.#isDone(job)) return;
    this.#fail(job, { ...cancelledJob(job), pid });
    this.#cancelChildren(job, job.hasTimedOut);
  }

  #remove(job: Job, keepsArguments = job.call.isGuest): void {
    job.state = "done";
    this.#byResult.set(job.call.results[0]!, null);
    if (!keepsArguments) freeArguments(this.#store, job.call.args);
    if (this.#jobs.delete(job.number) && job.parent === undefined) this.#ownCount--;
    this.#jobs.get(job.parent ?? 0)?.children?.delete(job);
    this.#events.onEnd(job);
    if (this.#awaited.size === 0) return;
    for (const resolve of this.#awaited.get(job) ?? []) resolve();
    this.#awaited.delete(job);
  }

  #retry(job: Job): void {
    this.#release(job);
    job.retries--;
    job.state = "queued";
    this.#queue.addFirst(job);
  }

  #end(job: Job, failure: JobFailure): void {
    const isLeft = failure.kind === "cancelled" && !job.hasTimedOut && this.#events.isLeftToOwner(job);
    job.hasFailed = true;
    this.#release(job);
    this.#remove(job, isLeft || job.call.isGuest);
    this.#history.failed();
    if (!isLeft) this.#fail(job, failure);
  }

  #endAll(failureOf: (job: Job) => JobFailure): void {
    this.#queue.unpackAll();
    for (const job of [...this.#jobs.values()]) {
      if (job.state === "queued") this.#dequeue(job);
      this.#end(job, failureOf(job));
    }
  }

  #endQueued(failure: JobFailure): void {
    this.#queue.unpackAll();
    for (const job of [...this.#jobs.values()]) {
      if (job.state !== "queued") continue;
      this.#dequeue(job);
      this.#end(job, failure);
    }
  }

  #fail({ call: { task, results } }: Job, failure: JobFailure): void {
    rejectResults(this.#store, results, new Failure({ ...failure, task }));
  }

  #isDone({ call }: Job): boolean {
    return !this.#store.internals.node.isPromised(wordsOf(call.results[0]!));
  }

  #replace(worker: WorkerProcess): void {
    if (this.#isClosed) return;
    const { importing } = worker;
    if (importing !== undefined && !worker.wasKilled) this.#failModuleJobs(importing, worker);
    // Requeue in reverse, so the jobs end up at the front in their original order.
    for (const job of [...worker.jobs.values()].reverse()) this.#recover(job, worker);
    if (this.#workers.replace(worker)) {
      this.#assignSoon();
    } else {
      const message = `the pool's workers fail to start: ${worker.exitSummary}`;
      this.#endAll(() => ({ kind: "died", message, pid: worker.pid }));
    }
  }

  // Fail all jobs of a module that crashes on import, or it would kill one worker after another.
  #failModuleJobs(module: string, worker: WorkerProcess): void {
    const message = `process ${worker.pid} died while importing ${module}: ${worker.exitSummary}`;
    this.#queue.unpackAll();
    for (const job of [...this.#jobs.values()]) {
      if (job.call.module !== module || job.state === "away" || (job.worker !== undefined && job.worker !== worker))
        continue;
      if (job.state === "queued") this.#dequeue(job);
      worker.finished(job.number);
      this.#end(job, { kind: "died", message, pid: worker.pid });
    }
  }

  // Whether a job can be retried after its worker died. The worker may have freed the arguments (see `UsedArguments`),
  // so check that they are still stored, or are still to be fetched from another node.
  #canRetryAfterCrash({ call: { args, options }, retries }: Job): boolean {
    const hasArgs = () => this.#store.contains(args) || this.#store.internals.node.isPromised(wordsOf(args));
    return options.idempotent && retries > 0 && hasArgs();
  }

  // Finishes, retries or fails a job whose worker has exited.
  #recover(job: Job, worker: WorkerProcess): void {
    if (this.#isDone(job)) {
      this.#finish(job);
    } else if (job.state === "cancelled") {
      this.#end(job, { ...cancelledJob(job), pid: worker.pid });
      this.#cancelChildren(job, true);
    } else if (!worker.hasStarted(job) && job.deaths++ < MAX_DEATHS) {
      job.retries++;
      this.#retry(job);
    } else if (this.#canRetryAfterCrash(job)) {
      this.#retry(job);
    } else {
      const message = `process ${worker.pid} died while it ran task "${job.call.task}": ${worker.exitSummary}`;
      this.#end(job, { kind: "died", message, pid: worker.pid });
    }
  }
}

// Upgrades a `BareRef` to a full ref, so the job keeps its arguments alive.
function withOwnArgs(store: Store, call: TaskCall): TaskCall {
  const { args } = call;
  return args instanceof BareRef ? { ...call, args: store.internals.node.adopt(args.token, wordsOf(args), 0) } : call;
}
