import { now, startTimeout, startUserTimeout, type Timeout } from "../../base/clock.ts";
import { BareRef } from "../../object/bare-ref.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { dispatcher, ignore } from "../../rpc/dispatch.ts";
import type { Store } from "../../store/store.ts";
import type { WorkerSettings } from "../process/child.ts";
import { Failure } from "../protocol/failure.ts";
import { type FromClient, type FromWorker, LONG_MS, REPORT_WORDS, type WorkerReports } from "../protocol/messages.ts";
import { freeParameters, futureRefs } from "../protocol/parameters.ts";
import { wordsOf } from "../protocol/ref-words.ts";
import { rejectResults } from "../protocol/reject-results.ts";
import type { TaskCall } from "../protocol/task-call.ts";
import { TIMEOUT_GRACE_MS } from "../timeouts.ts";
import type { Job } from "./job.ts";
import { cancelled, cancelledJob, type End } from "./job-end.ts";
import { JobQueue } from "./job-queue.ts";
import { Resources } from "./resources.ts";
import type { TaskHistory } from "./task-history.ts";
import type { WorkerProcess } from "./worker-process.ts";
import { type WorkerLimits, WorkerSet } from "./worker-set.ts";

/** A task that waits may lose so many workers. More often, reading its parameters may be what ends them. */
const MOST_DEATHS = 10;

/** The scheduler looks so often within a time limit whether the task has begun. */
const LOOKS = 20;

/** The reactions to what happens to jobs. */
export interface SchedulerEvents {
  /** A task or an actor that a worker runs wants something. */
  readonly onRequest: (message: FromClient, from: WorkerProcess) => void;
  readonly onEnd: (job: Job) => void;
}

/** Gives jobs to workers, and decides about the jobs of workers that end. */
export class Scheduler {
  readonly #store: Store;
  readonly #isNode: boolean;
  readonly #events: SchedulerEvents;
  readonly #history: TaskHistory;
  readonly #resources: Resources;
  readonly #workers: WorkerSet;
  readonly #jobs = new Map<number, Job>();
  /** Null for a job that is done: it must not keep its parameters as long as somebody has its result. */
  readonly #byResult = new WeakMap<ObjectRef, Job | null>();
  readonly #queue: JobQueue;
  /** The callers of `ended`, by their jobs. */
  readonly #awaited = new Map<Job, (() => void)[]>();
  /** The jobs that enter the queue when their parameters are there. */
  readonly #held = new Map<Job, { readonly controller: AbortController; readonly since: number }>();
  #ownCount = 0;
  #numbers = 0;
  #isClosed = false;
  #assigns = false;
  #watching: Timeout | undefined;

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

  /** How many jobs are not done. */
  get count(): number {
    return this.#jobs.size + this.#queue.packedCount;
  }

  /** The jobs that are not done. Behind many others, calls are no jobs yet. */
  get jobs(): ReadonlyMap<number, Job> {
    return this.#jobs;
  }

  get workers(): ReadonlySet<WorkerProcess> {
    return this.#workers.all;
  }

  /** The jobs that no task has submitted. */
  get ownCount(): number {
    return this.#ownCount;
  }

  /** The jobs that take one worker, and that no worker has yet. */
  get waitingCount(): number {
    return this.#queue.plainCount;
  }

  /** Takes a call. `parent`: the job that made it. @throws InvalidArgumentError if no worker can ever run it */
  add(call: TaskCall, owner: number, parent?: number): void {
    // Other nodes know jobs by their calls.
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

  /** Whether there are enough workers and resources for a call, when all are free. */
  canRun(call: Pick<TaskCall, "task" | "options">): boolean {
    try {
      this.#resources.check(call);
      return true;
    } catch {
      return false;
    }
  }

  /** Takes a call for another node. */
  addAway(call: TaskCall, owner: number, parent?: number): Job {
    if (parent === undefined) this.#ownCount++;
    const job = this.#jobFor(call, owner, parent);
    job.state = "away";
    return job;
  }

  /** Puts a job into the queue that was taken for another node. Without enough workers or resources here, it fails. `refusal`: the message in that case. `isFirst`: it came from the queue. */
  keep(job: Job, { refusal = "", isFirst = false } = {}): void {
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

  // A job keeps its named resources while it waits in a worker. The tasks that make its parameters may need them first. A worker
  // that waits for objects of another node would count as idle, and get the jobs that idle nodes could run.
  #enqueue(job: Job): void {
    const { needs, options } = job.call;
    const open = needs && (options.resources || this.#isNode) ? futureRefs(this.#store, needs) : undefined;
    if (open === undefined || open.length === 0) this.#queue.add(job);
    else void this.#enqueueAfter(job, open);
  }

  async #enqueueAfter(job: Job, open: readonly ObjectRef[]): Promise<void> {
    const controller = new AbortController();
    this.#held.set(job, { controller, since: now() });
    // The worker reports why a parameter cannot be read.
    await this.#store.wait(open, { signal: controller.signal }).catch(() => undefined);
    if (!this.#held.delete(job)) return;
    this.#queue.add(job);
    this.#assignSoon();
  }

  /** Takes up to `count` jobs out of the queue. Another node can run them. */
  takeAway(count: number, isPossible: (job: Job) => boolean): Job[] {
    // Sending a short task costs this process more than many of them cost a worker.
    if (this.workers.size > 0 && this.workers.values().every(({ hasShortTasks }) => hasShortTasks)) return [];
    const taken = this.#queue.take(count);
    for (const job of taken.toReversed()) if (!isPossible(job)) this.#queue.addFirst(job);
    const jobs = taken.filter(isPossible);
    for (const job of jobs) job.state = "away";
    return jobs;
  }

  /** How many workers have been idle for so long, and get no job of the queue. */
  idleFor(ms: number): number {
    if (this.waitingCount > 0 || this.#resources.idleWorkersAreClaimed) return 0;
    return [...this.workers].filter(({ isIdle, silentMs }) => isIdle && silentMs >= ms).length;
  }

  /** How many jobs have been waiting for their parameters for less than so long. */
  heldWithin(ms: number): number {
    const from = now() - ms;
    return this.#held.values().reduce((count, { since }) => count + Number(since > from), 0);
  }

  /** Gives jobs to workers now. Returns whether the one with this result still waits for a worker. */
  isWaiting(result: ObjectRef): boolean {
    this.#assign();
    return this.#jobOf(result)?.state === "queued" || this.#queue.hasPacked(result);
  }

  /** Resolves when the job with this result has ended. */
  async ended(result: ObjectRef): Promise<void> {
    const job = this.#jobOf(result);
    if (job === undefined) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const others = this.#awaited.get(job);
    if (others === undefined) this.#awaited.set(job, [resolve]);
    else others.push(resolve);
    await promise;
  }

  /** Another node has run the job, and its results are there. */
  finishAway(job: Job, hasFailed: boolean): void {
    job.hasFailed = hasFailed;
    this.#remove(job);
  }

  /** Takes back a job that may have begun on another node. True: it is to run again, and needs a place. */
  takeBackAway(job: Job, failure: End): boolean {
    job.cancelAway = undefined;
    if (job.state !== "away") return false;
    const again = !job.isCancelled && this.#outlivesDeath(job);
    if (again) job.retries--;
    else this.#end(job, job.isCancelled ? cancelledJob(job) : failure);
    return again;
  }

  #jobFor(call: TaskCall, owner: number, parent: number | undefined): Job {
    const parentJob = this.#jobs.get(parent ?? 0);
    const job: Job = {
      number: ++this.#numbers,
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
      cancelAway: undefined,
      isCancelled: false,
      isLate: false,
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

  /** Cancels the job with this result. The second time, it ends the worker of a task that goes on. Returns false if there is no such job. */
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

  /** Cancels the jobs of a client that has ended. */
  cancelAll(owner: number): void {
    this.#queue.unpackAll();
    for (const job of [...this.#jobs.values()]) if (job.owner === owner) this.#cancelSoon(job);
  }

  /** Lets each worker end after the tasks that it has, and starts others. */
  replaceWorkers(): void {
    this.#workers.replaceAll();
  }

  /** Lets the workers end, and starts others only for tasks. */
  rest(): void {
    this.#workers.rest();
  }

  /** Cancels the jobs that no worker has. */
  cancelWaiting(): void {
    this.#queue.unpackAll();
    for (const job of [...this.#jobs.values()]) if (job.worker === undefined) this.#cancel(job);
  }

  /** Ends all jobs and workers. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#watching?.cancel();
    this.#endAll(({ call }) => cancelled(`the pool of task "${call.task}" was closed`));
    await this.#workers.close();
  }

  #jobOf(result: ObjectRef): Job | undefined {
    const job = this.#byResult.get(result);
    if (job !== undefined) return job ?? undefined;
    // Another object with the same id, or one of several results.
    for (const other of this.#jobs.values()) if (other.call.results.some(ref => ref.equals(result))) return other;
    return undefined;
  }

  #cancel(job: Job): void {
    if (job.cancelAway !== undefined) {
      job.isCancelled = true;
      job.cancelAway();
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

  // Ends the worker too if the task goes on.
  #cancelSoon(job: Job): void {
    this.#cancel(job);
    job.timer?.cancel();
    if (job.worker !== undefined) job.timer = startTimeout(() => this.#kill(job), TIMEOUT_GRACE_MS);
    else if (job.cancelAway !== undefined) job.timer = startTimeout(() => job.cancelAway?.(), TIMEOUT_GRACE_MS);
  }

  // Only a task that ran wants the results of the tasks that it submitted. `isEnforced`: one that goes on ends with its worker.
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

  // A worker skips a cancelled task that it has not begun. Its death would only hurt the task before it.
  #kill(job: Job): void {
    if (job.worker?.isBusyWith(job)) job.worker.kill();
  }

  #dequeue(job: Job): void {
    job.state = "cancelled";
    this.#held.get(job)?.controller.abort();
    if (!this.#held.delete(job)) this.#queue.remove(job);
  }

  // Calls of the same turn share a message.
  #assignSoon(): void {
    if (this.#assigns) return;
    this.#assigns = true;
    queueMicrotask(() => {
      this.#assigns = false;
      this.#assign();
    });
  }

  #assign(): void {
    const { versionError } = this.#workers;
    if (versionError !== undefined) this.#endQueued({ kind: "version", message: versionError.message, pid: 0 });
    this.#queue.offerSpecial(job => this.#startSpecial(job));
    if (this.#queue.plainCount === 0) return;
    for (const worker of this.workers) {
      while (worker.takesConsumers) {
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

  // A job that needs several workers runs in one, and keeps the others free. While it waits for them, no other job gets an idle worker.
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
    for (const job of jobs) this.#limitTime(job);
    if (worker.jobs.size > 1) this.#watchLong();
  }

  // A worker gets short tasks ahead of their turn. If the one before them takes long, other workers run them.
  #watchLong(): void {
    this.#watching ??= startTimeout(() => {
      this.#watching = undefined;
      for (const worker of this.workers) if (worker.silentMs >= LONG_MS) this.#takeBackWaiting(worker);
      if ([...this.workers].some(({ jobs }) => jobs.size > 1)) this.#watchLong();
    }, LONG_MS);
  }

  #takeBackWaiting(worker: WorkerProcess): void {
    worker.slowDown();
    // The last one comes first, because the worker may go on from the other side meanwhile.
    const jobs = [...worker.jobs.values()].reverse().filter(job => worker.takeBack(job));
    for (const job of jobs) {
      this.#release(job);
      job.state = "queued";
      this.#queue.addFirst(job);
    }
    if (jobs.length > 0) this.#assignSoon();
  }

  // Frees what a job that ran had taken.
  #release(job: Job): void {
    job.timer?.cancel();
    job.worker = undefined;
    if (!this.#resources.give(job)) return;
    for (const worker of this.workers) if (worker.reservedFor === job) worker.reservedFor = undefined;
  }

  // The time begins with the task, which a worker may get before its turn.
  #limitTime(job: Job): void {
    const { timeoutMs } = job.call.options;
    if (timeoutMs === undefined) return;
    const look = () => {
      const hasBegun = job.worker?.isBusyWith(job) === true;
      job.timer = hasBegun
        ? startUserTimeout(() => this.#timedOut(job), timeoutMs)
        : startUserTimeout(look, timeoutMs / LOOKS);
    };
    look();
  }

  #timedOut(job: Job): void {
    job.isLate = true;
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
        else if (job !== undefined) this.#again(job);
      },
      called: ignore,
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
    // A worker leaves the results of a cancelled task to its host.
    if (!wasCancelled || this.#isDone(job)) return;
    this.#fail(job, { ...cancelledJob(job), pid });
    this.#cancelChildren(job, job.isLate);
  }

  #remove(job: Job): void {
    job.state = "done";
    this.#byResult.set(job.call.results[0]!, null);
    if (!job.call.isGuest) freeParameters(this.#store, job.call.args);
    if (this.#jobs.delete(job.number) && job.parent === undefined) this.#ownCount--;
    this.#jobs.get(job.parent ?? 0)?.children?.delete(job);
    this.#events.onEnd(job);
    if (this.#awaited.size === 0) return;
    for (const resolve of this.#awaited.get(job) ?? []) resolve();
    this.#awaited.delete(job);
  }

  #again(job: Job): void {
    this.#release(job);
    job.retries--;
    job.state = "queued";
    this.#queue.addFirst(job);
  }

  #end(job: Job, failure: End): void {
    job.hasFailed = true;
    this.#release(job);
    this.#remove(job);
    this.#history.failed();
    this.#fail(job, failure);
  }

  #endAll(failureOf: (job: Job) => End): void {
    this.#queue.unpackAll();
    for (const job of [...this.#jobs.values()]) {
      if (job.state === "queued") this.#dequeue(job);
      this.#end(job, failureOf(job));
    }
  }

  #endQueued(failure: End): void {
    this.#queue.unpackAll();
    for (const job of [...this.#jobs.values()]) {
      if (job.state !== "queued") continue;
      this.#dequeue(job);
      this.#end(job, failure);
    }
  }

  #fail({ call: { task, results } }: Job, failure: End): void {
    rejectResults(this.#store, results, new Failure({ ...failure, task }));
  }

  #isDone({ call }: Job): boolean {
    return !this.#store.internals.node.isPromised(wordsOf(call.results[0]!));
  }

  #replace(worker: WorkerProcess): void {
    if (this.#isClosed) return;
    const { importing } = worker;
    if (importing !== undefined) this.#endImport(importing, worker);
    // The last one is the first of the queue in the end.
    for (const job of [...worker.jobs.values()].reverse()) this.#takeBack(job, worker);
    if (this.#workers.replace(worker)) {
      this.#assignSoon();
    } else {
      const message = `no worker of the pool starts: ${worker.lastWords}`;
      this.#endAll(() => ({ kind: "died", message, pid: worker.pid }));
    }
  }

  // A module that ends its process would end one worker after another.
  #endImport(module: string, worker: WorkerProcess): void {
    const message = `process ${worker.pid} died while it imported ${module}: ${worker.lastWords}`;
    this.#queue.unpackAll();
    for (const job of [...this.#jobs.values()]) {
      if (job.call.module !== module || job.state === "away" || (job.worker !== undefined && job.worker !== worker))
        continue;
      if (job.state === "queued") this.#dequeue(job);
      worker.finished(job.number);
      this.#end(job, { kind: "died", message, pid: worker.pid });
    }
  }

  // Whether a job runs again that had begun. Its worker may have freed the parameters: see `UsedParameters`. Those of another node may be away.
  #outlivesDeath({ call: { args, options }, retries }: Job): boolean {
    const hasArgs = () => this.#store.contains(args) || this.#store.internals.node.isPromised(wordsOf(args));
    return options.idempotent && retries > 0 && hasArgs();
  }

  // Decides about a job whose worker has ended.
  #takeBack(job: Job, worker: WorkerProcess): void {
    if (this.#isDone(job)) {
      this.#finish(job);
    } else if (job.state === "cancelled") {
      this.#end(job, { ...cancelledJob(job), pid: worker.pid });
      this.#cancelChildren(job, true);
    } else if (!worker.hasBegun(job) && job.deaths++ < MOST_DEATHS) {
      job.retries++;
      this.#again(job);
    } else if (this.#outlivesDeath(job)) {
      this.#again(job);
    } else {
      const message = `process ${worker.pid} died while it ran task "${job.call.task}": ${worker.lastWords}`;
      this.#end(job, { kind: "died", message, pid: worker.pid });
    }
  }
}

// A job keeps its parameters for as long as it lives.
function withOwnArgs(store: Store, call: TaskCall): TaskCall {
  const { args } = call;
  return args instanceof BareRef ? { ...call, args: store.internals.node.adopt(args.token, wordsOf(args), 0) } : call;
}
