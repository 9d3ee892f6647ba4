import { timeouts } from "../../base/timeouts.ts";
import { warn, warnOnce } from "../../base/warnings.ts";
import { BareRef } from "../../object/bare-ref.ts";
import { idText, type ObjectRef } from "../../object/ref.ts";
import {
  coalesced,
  MAX_TIMER_MS,
  now,
  startTimeout,
  startUserTimeout,
  type Timeout,
} from "../../runtime/time/clock.ts";
import { random } from "../../runtime/values/random.ts";
import { type GatedStore, gateOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { taskContext } from "../client/context.ts";
import { Child, type WorkerSettings } from "../process/child.ts";
import { workerVersionError } from "../process/worker-version.ts";
import { freeArguments, isPending, isSpent, isStored, isUnusable } from "../protocol/arguments.ts";
import { withoutFingerprints } from "../protocol/definitions.ts";
import { Failure, failureOf, rejectResults } from "../protocol/failure.ts";
import type { ActorAddress } from "../protocol/messages.ts";
import { backlogOf } from "../protocol/pacing.ts";
import type { MethodCall, TaskCall } from "../protocol/task-call.ts";
import { isCancelled } from "../state-machine/cancel.ts";
import type { Effect, Event, JobFailure } from "../state-machine/events.ts";
import { isAway, isFinal, isOnWorker, Job } from "../state-machine/job.ts";
import { handle } from "../state-machine/machine.ts";
import { type Config, State } from "../state-machine/state.ts";
import type { Worker } from "../state-machine/worker.ts";
import { IDLE_WORKER_MS, LONE_WAIT_MS } from "../timeouts.ts";
import type { ActorConsumer, ClusterQueue, Executor } from "./executor.ts";
import { failureFor, type Involved, shortageError, stallWarning } from "./explain.ts";
import { InlineWorker, inlineCallOf } from "./inline-worker.ts";
import { Inputs } from "./inputs.ts";
import { PackedCalls } from "./packed-calls.ts";
import type { Planner } from "./planner.ts";
import { TaskHistory } from "./task-history.ts";
import { type ProcessHost, WorkerProcess } from "./worker-process.ts";

/** Once a client has this many jobs queued, its further ones are packed. */
const PACK_THRESHOLD = 1024;

const loadPlanner = () => require("./planner.ts") as typeof import("./planner.ts");

const DISPATCH: Event = { type: "dispatch" };

type Limits = Pick<Config, "minWorkers" | "maxWorkers" | "idleMs" | "resources" | "maxTasksPerWorker" | "maxMemory">;

/** The options of a pool besides its maximum number of workers. By default, all workers stay when it is idle. */
export interface SchedulerOptions extends Partial<Limits> {
  /** Processes to use for the first workers. The scheduler removes those that it takes from the array. */
  readonly spawned?: Child[];
}

export interface SchedulerEvents extends Pick<ProcessHost, "onRequest" | "versions"> {
  readonly onEnd: (job: Job) => void;
  readonly onStall: (queued: readonly Job[], warning: string) => void;
  /** Whether the host is stopping, and the job will run elsewhere or later with the same arguments and results. */
  readonly isLeftToOwner: (job: Job) => boolean;
  /** Lets a client exceed its `queue` option by `count` calls. */
  readonly onAllowance: (owner: number, count: number) => void;
}

/** Drives the state machine: turns calls into events, and performs the effects. */
export class Scheduler {
  /** For reading only. */
  readonly state: State;
  readonly history: TaskHistory;
  readonly actorConsumers = new WeakMap<Job, ActorConsumer[]>();
  /** Set in a cluster. */
  queue: ClusterQueue | undefined;
  readonly #store: GatedStore;
  readonly #settings: WorkerSettings;
  readonly #events: SchedulerEvents;
  readonly #inputs: Inputs;
  readonly #spawned: Child[];
  readonly #executors = new WeakMap<Worker, Executor>();
  /** Why a worker has no executor. */
  readonly #spawnErrors = new WeakMap<Worker, Involved>();
  inline: InlineWorker | undefined;
  #planner: Planner | undefined;
  /** The unfinished jobs by the slots of their results in the object table. */
  readonly #bySlot = new Map<number, Job>();
  /** By the ID of their first result, the jobs whose caller has released a result, and whose slot another job has. */
  readonly #displaced = new Map<string, Job>();
  /** For each job, the callbacks of those waiting in `ended`. */
  readonly #awaited = new Map<Job, (() => void)[]>();
  /** See `awaitLone`. */
  #lone: { readonly job: Job; readonly resolve: () => void } | undefined;
  readonly #timers = new Map<Job, Timeout>();
  #tick: Timeout | undefined;
  /** The effects being performed. Events that they cause append theirs, so that all stay in order. */
  #effects: Effect[] | undefined;
  #lastNumber = 0;
  #isDispatchDue = false;

  constructor(store: GatedStore, settings: WorkerSettings, options: SchedulerOptions, events: SchedulerEvents) {
    this.#store = store;
    this.#settings = settings;
    this.#events = events;
    this.history = new TaskHistory(settings.open.origin);
    this.#spawned = options.spawned ?? [];
    const isInline = settings.open.workers === 0;
    const slots = isInline ? 1 : settings.open.workers;
    const limits = isInline ? {} : options;
    this.state = new State({
      slots,
      minWorkers: limits.minWorkers ?? slots,
      maxWorkers: limits.maxWorkers,
      idleMs: limits.idleMs ?? IDLE_WORKER_MS,
      maxTasksPerWorker: limits.maxTasksPerWorker ?? Number.POSITIVE_INFINITY,
      maxMemory: limits.maxMemory ?? Number.POSITIVE_INFINITY,
      resources: options.resources ?? {},
      importMs: timeouts.importMs,
      isInline,
      isNode: settings.open.isNode,
      // Cluster nodes identify a peer's job by its call object, which packing would replace.
      packing: settings.open.isNode
        ? undefined
        : { threshold: PACK_THRESHOLD, create: leader => new PackedCalls(store, leader, this.#index) },
      random,
    });
    this.#inputs = new Inputs(store, this);
    this.dispatch();
  }

  /** The number of unfinished jobs, including packed ones, but not those of actors. */
  get count(): number {
    return this.state.jobs.size + this.state.packedCount - this.state.actorJobs.size;
  }

  /** See `State.jobs`. */
  get jobs(): ReadonlyMap<number, Job> {
    return this.state.jobs;
  }

  /** All unfinished jobs in the order of submission, for reading only. */
  *allJobs(): Generator<Job> {
    for (const job of [...this.jobs.values()].sort((a, b) => a.number - b.number)) {
      yield job;
      if (job.pack !== undefined) yield* job.pack.peek();
    }
  }

  /** The process of the worker with this ID, or 0. */
  pidOf(id: number): number {
    const worker = this.state.workers.get(id);
    return (worker && this.#executors.get(worker)?.pid) ?? 0;
  }

  /**
   * Queues a call. `parent` is the job that submitted it. `isReceived` says that it arrived in a message, which in a pool
   * without workers only actors send.
   *
   * @throws InvalidArgumentError if it can never be run
   */
  add(call: TaskCall, owner: number, parent?: number, isReceived = false): void {
    if (this.inline !== undefined) this.#addInline(call, owner, isReceived);
    else if (this.state.canRun(call.options)) this.submit(call, owner, parent);
    else {
      if (isReceived) this.#dropArguments(call, false);
      throw shortageError(this.state, call);
    }
  }

  /**
   * Assigns jobs before this thread blocks, then returns whether the job with this result still depends on it. Blocks until
   * `deadline` for that job's arguments.
   */
  isWaiting(store: Store, result: ObjectRef, deadline: number): boolean {
    if (this.inline === undefined) {
      this.#planner?.abandon();
      this.#inputs.resolveBlocking(store, this.#jobOf(store, result), deadline, () => this.#dispatchUrgently());
      this.#dispatchUrgently();
    }
    const job = this.#jobOf(store, result);
    return job !== undefined && (this.inline !== undefined || !isOnWorker(job.state));
  }

  #dispatchUrgently(): void {
    this.emit({ type: "dispatch", isUrgent: true });
    this.dispatch();
    this.#setHostBlocked(true);
    queueMicrotask(() => this.#setHostBlocked(false));
  }

  /** See `Executor.takeReplies`. */
  takeReplies(): void {
    for (const worker of this.state.workers.values()) this.#executors.get(worker)?.takeReplies?.();
  }

  #setHostBlocked(isBlocked: boolean): void {
    for (const worker of this.state.workers.values()) this.#executors.get(worker)?.setHostBlocked?.(isBlocked);
  }

  /** Resolves when the job with this result has ended. */
  async ended(result: ObjectRef): Promise<void> {
    await gateOf(this.#store).retry(store => {
      const job = this.#jobOf(store, result);
      return job && new Promise<void>(resolve => this.#awaited.getOrInsert(job, []).push(resolve));
    });
  }

  /**
   * If the job with this result is the only unfinished one and not sent yet, resolves when it has ended, or else soon. Its
   * report then is the only message: a wait in the store would add a wake-up, and return while the worker still seems busy.
   */
  awaitLone(result: ObjectRef): Promise<void> | undefined {
    const job = this.count <= 2 && this.inline === undefined ? this.producerOf(result) : undefined;
    if (job?.state !== "ready" || job.isAwaited || (this.count === 2 && job.predecessor === 0)) return undefined;
    const { promise, resolve } = Promise.withResolvers<void>();
    job.isAwaited = true;
    this.#endLoneWait();
    this.#lone = { job, resolve };
    this.#endLoneWaitSoon();
    return promise;
  }

  #endLoneWait(): void {
    this.#lone?.resolve();
    this.#lone = undefined;
  }

  // Only a wait in the store notices that the result was freed, or the store destroyed.
  readonly #endLoneWaitSoon = coalesced(() => this.#endLoneWait(), LONE_WAIT_MS);

  /** Cancels the job with this result; a second call stops it by force. Returns false if there is no such job. */
  cancel(store: Store, result: ObjectRef, isEnforced = false): boolean {
    const job = this.#jobOf(store, result);
    if (job !== undefined) this.emit({ type: "cancel", job, isEnforced });
    return job !== undefined;
  }

  /**
   * Cancels a job on behalf of someone other than its caller, and kills it after a grace period. `result` is matched by
   * ID only, because its slot differs between nodes. Returns undefined if there is no such job.
   */
  cancelFor(by: string, result: ObjectRef): Job | undefined {
    this.#unpack(result);
    const job = this.jobs.values().find(({ call }) => call.results.some(ref => ref.equals(result)));
    if (job === undefined) return undefined;
    job.cancelledBy = by;
    this.emit({ type: "cancel", job, isEnforced: true });
    return job;
  }

  /** Cancels the tasks of a disconnected client. */
  cancelAll(owner: number): void {
    for (const job of this.jobs.values())
      if (job.owner === owner && job.call.actor === undefined) this.emit({ type: "cancel", job, isEnforced: true });
  }

  /** Cancels the jobs that are not assigned to a worker, except those that a running task or its client relies on. */
  cancelWaiting(): void {
    for (const job of this.jobs.values()) {
      const isRunning = isOnWorker(job.state) || job.node !== undefined || job.call.actor !== undefined;
      if (!isRunning && !this.jobs.has(job.parent ?? 0)) this.emit({ type: "cancel", job, isEnforced: false });
    }
  }

  /** Replaces each worker once it has finished its current tasks. */
  replaceWorkers(): void {
    this.emit({ type: "replace", rests: false });
  }

  /** Retires all workers, and starts new ones only on demand. */
  rest(): void {
    this.emit({ type: "replace", rests: true });
  }

  /** Cancels all jobs and stops the workers. */
  async close(): Promise<void> {
    this.emit({ type: "close" });
    this.#tick?.cancel();
    await Promise.all([...this.state.workers.values()].map(worker => this.#executors.get(worker)?.stop()));
  }

  /** Created for the first large result. */
  get planner(): Planner {
    this.#planner ??= new (loadPlanner().Planner)(this.#store, this, this.#events.onAllowance);
    return this.#planner;
  }

  // The cluster uses the following methods, and `queue`, `submit` and `emit`, to move jobs between nodes.

  /** Lets the jobs that need a lost object wait without reserving their inputs, because its recomputation may need the room. */
  awaitLostInputs(isLost: (ref: ObjectRef) => boolean): void {
    const { throttled, bytes } = this.state;
    for (const job of [...throttled.plainJobs(), ...bytes.holders]) this.#inputs.checkForLosses(job, isLost);
  }

  /** Takes back a job that may have started on another node. Returns true if the caller should place it again. */
  retryLost(job: Job, failure: JobFailure): boolean {
    if (isAway(job.state)) this.emit({ type: "lost", job, isSpent: isSpent(this.#store, job.call), failure });
    return job.state === "away";
  }

  #addInline(call: TaskCall, owner: number, isFromActor: boolean): void {
    if (!this.state.canRun(call.options)) {
      const text = shortageError(this.state, call).message.replace(call.task, withoutFingerprints);
      warnOnce("PLASMID_RESOURCES_IGNORED", `${text} It runs anyway, because the pool has no workers.`);
    }
    if (call.actor !== undefined) {
      const { options } = inlineCallOf(this.state, call, false, undefined);
      this.submit({ ...call, options: { ...options, cpus: 0 } }, owner, 0);
      return;
    }
    const parent = isFromActor ? undefined : this.inline!.caller;
    const isNested = isFromActor || taskContext() !== undefined;
    this.submit(inlineCallOf(this.state, call, isNested, parent), owner, parent?.number);
  }

  /** Like `add`, without its checks. With `isAway`, the cluster chooses a node for the job. */
  submit(call: TaskCall, owner: number, parent?: number, isAway = false): Job {
    const job = new Job(++this.#lastNumber, call, owner, parent, parent ? this.jobs.get(parent) : undefined);
    job.expectedUs = backlogOf(this.history.meanUsOf(call.task));
    if (call.needs !== undefined && parent === undefined) this.#unpackProducers(call.needs, owner);
    if (call.needs === undefined) job.predecessor = this.#unreportedJob()?.number ?? 0;
    this.emit({ type: "submit", job, isAway, mayPack: !this.#planner?.plans(owner) });
    if (job.state !== "new" && !isFinal(job.state)) this.#index(job);
    if (job.state === "ready") job.queuedAt = this.state.now;
    this.#planner?.onSubmit(job);
    return job;
  }

  // A sequential caller reads a result before the worker has reported it.
  #unreportedJob(): Job | undefined {
    const last = this.inline === undefined ? this.jobs.get(this.#lastNumber - 1) : undefined;
    return last && isOnWorker(last.state) && isStored(this.#store, last.call.results[0]!) ? last : undefined;
  }

  readonly #index = (job: Job): void => {
    for (const { slot } of job.call.results) {
      const old = this.#bySlot.get(slot);
      if (old !== undefined && old !== job) this.#displaced.set(idText(old.call.results[0]!), old);
      this.#bySlot.set(slot, job);
    }
  };

  // Restores the packed job with this result, if there is one.
  #unpack(result: ObjectRef): void {
    const leader = this.state.leaders.values().find(({ pack }) => pack!.has(result));
    if (leader !== undefined) this.emit({ type: "unpack", job: leader });
  }

  // `Inputs` can wait cheaply only for unpacked producers. Unpack all of the client's jobs, because searching the packs
  // for each argument would take quadratic time.
  #unpackProducers(needs: readonly ObjectRef[], owner?: number): void {
    const mayBePacked = (ref: ObjectRef) => this.producerOf(ref) === undefined && isPending(this.#store, ref);
    if (this.state.leaders.size === 0 || !needs.some(mayBePacked)) return;
    for (const job of this.state.leaders) if (job.owner === (owner ?? job.owner)) this.emit({ type: "unpack", job });
  }

  /** Records an actor call as a consumer of the tasks whose results it waits for. */
  addConsumer({ number, node }: ActorAddress, { needs = [], result, caller }: MethodCall): void {
    this.#unpackProducers(needs);
    const job = needs.map(ref => this.producerOf(ref)).find(Boolean);
    if (job === undefined) return;
    const queue = `${number} ${node} ${caller}`;
    const consumer = { number: ++this.#lastNumber, queue, needs, result: refsOf(this.#store).borrow(result) };
    this.actorConsumers.getOrInsert(job, []).push(consumer);
    this.#planner?.onActorCall(job, consumer);
  }

  /** The unfinished job with this result, whose ref must have its slot in this store. */
  producerOf(result: ObjectRef): Job | undefined {
    const job = this.#bySlot.get(result.slot);
    if (job?.call.results.some(ref => ref.equals(result))) return job;
    return this.#displaced.size === 0 ? undefined : this.#displaced.get(idText(result));
  }

  #jobOf(store: Store, result: ObjectRef): Job | undefined {
    if (this.producerOf(result) === undefined) this.#unpack(result);
    // A ref that was parsed but never used may have the slot of another store or node.
    const local = this.producerOf(result) || store.closed ? result : refsOf(store).localRef(result);
    return local && this.producerOf(local);
  }

  readonly emit = (event: Event): void => {
    if (!this.#isDispatchDue) {
      // Dispatch in a microtask, so that calls from the same turn are batched into one message.
      this.#isDispatchDue = true;
      queueMicrotask(this.dispatch);
    }
    this.#handle(event);
  };

  /** Assigns queued jobs to workers. Every event also schedules this for the next microtask. */
  readonly dispatch = (): void => {
    this.#planner?.update();
    for (const worker of this.state.workers.values())
      if (worker.blocked > 0 && this.#executors.get(worker)?.noticeResumed?.())
        this.#handle({ type: "blocked", worker, count: worker.blocked - 1 });
    this.#isDispatchDue = false;
    this.#handle(DISPATCH);
    this.queue?.onDispatch();
  };

  #handle(event: Event): void {
    const effects = handle(this.state, event, now());
    if (this.#effects !== undefined) {
      for (const effect of effects) this.#effects.push(effect);
    } else if (effects.length > 0) {
      this.#effects = effects;
      try {
        for (const effect of effects) this.#attempt(effect);
      } finally {
        this.#effects = undefined;
      }
    }
  }

  // The state already reflects all effects, so an error in one must not drop the others, nor leave its jobs waiting.
  #attempt(effect: Effect): void {
    try {
      this.#perform(effect);
    } catch (error) {
      if (effect.type === "spawn") {
        const { worker } = effect;
        this.#spawnErrors.set(worker, { pid: 0, exitSummary: String(error) });
        this.emit({ type: "exited", worker, running: [], finished: [], importing: undefined, spent: [] });
        return;
      }
      this.#warn(effect.type, error);
      if (effect.type === "run") for (const job of effect.jobs) this.fail(job, error);
      else if (effect.type === "settle" || effect.type === "stalled" || effect.type === "setTick") return;
      // The worker's state is unknown, so its jobs are settled when it exits.
      else if ("worker" in effect) this.#executors.get(effect.worker)?.kill();
      else if (!isFinal(effect.job.state)) this.fail(effect.job, error);
    }
  }

  /** Ends a job in any state, because a step of its handling has thrown `error`. */
  fail(job: Job, error: unknown): void {
    rejectResults(this.#store, job.call.results, failureOf(error, { task: job.call.task, pid: 0 }));
    // Cancelling again would repeat the step, if that was part of the cancellation.
    if (isCancelled(job)) this.emit({ type: "returned", job, isFirst: false, failure: undefined });
    else this.emit({ type: "cancel", job, isEnforced: true });
  }

  #warn(step: string, error: unknown): void {
    warn("PLASMID_BACKGROUND_FAILURE", `The pool "${this.#store.name}" failed in the step "${step}": ${error}`);
  }

  #despiteErrors(step: () => void): void {
    try {
      step();
    } catch (error) {
      this.#warn("settle", error);
    }
  }

  #perform(effect: Effect): void {
    switch (effect.type) {
      case "settle":
        this.#settle(effect);
        break;
      case "spawn":
        this.#spawn(effect.worker);
        break;
      case "host":
        effect.job.call.actor!.host();
        break;
      case "evict":
        effect.job.call.actor!.evict();
        break;
      case "resolve":
        this.#inputs.resolve(effect.job);
        break;
      case "fetch":
        this.#inputs.fetch(effect.job);
        break;
      case "withdraw":
        this.queue!.withdraw(effect.job);
        break;
      case "retry":
        // A server takes calls shortly before it joins its cluster.
        if (this.queue !== undefined) this.queue.retry(effect.job);
        else this.emit({ type: "returned", job: effect.job, isFirst: true, failure: undefined });
        break;
      case "setTimer":
        this.#setTimer(effect.job, effect.ms);
        break;
      case "setTick":
        this.#tick?.cancel();
        this.#tick = startTimeout(() => this.#onTick(), effect.ms).unref();
        break;
      case "stalled":
        this.#events.onStall(effect.queued, stallWarning(this.#store.name, effect.holders, effect.queued, effect.ms));
        break;
      default:
        this.#command(effect);
    }
  }

  #command(effect: Exclude<Extract<Effect, { worker: Worker }>, { type: "spawn" }>): void {
    const { worker } = effect;
    const executor = this.#executors.get(worker);
    if (executor === undefined) return;
    switch (effect.type) {
      case "run":
        executor.run(effect.jobs);
        for (const job of effect.jobs) this.#inputs.onSent(job);
        break;
      case "recall":
        this.emit({ type: "recalled", worker, jobs: executor.recall(effect.jobs, effect.isForced) });
        break;
      case "inspect":
        this.emit({ type: "inspected", worker, jobs: effect.jobs, ...executor.inspect(effect.jobs) });
        break;
      case "abort":
        executor.abort(effect.job);
        break;
      default:
        void executor[effect.type]();
    }
  }

  #spawn(worker: Worker): void {
    const { open, program, inlineStore, onOutput } = this.#settings;
    const { onRequest, versions } = this.#events;
    const onLargeResults = (job: Job, bytes: number) => this.planner.onLargeResults(job, bytes);
    const { record } = this.history;
    const areOthersBusy = () => {
      for (const other of this.state.workers.values()) if (other !== worker && other.jobs.size > 0) return true;
      return false;
    };
    const host: ProcessHost = {
      emit: this.emit,
      record,
      onRequest,
      onLargeResults,
      versions,
      areOthersBusy,
    };
    if (this.state.config.isInline) {
      this.inline = new InlineWorker(inlineStore!, open.origin, worker, host);
      this.#executors.set(worker, this.inline);
      return;
    }
    const refusal = workerVersionError(program);
    if (refusal !== undefined) {
      this.emit({ type: "refused", worker, failure: { kind: "version", message: refusal.message, pid: 0 } });
      return;
    }
    const child = this.#spawned.shift() ?? new Child(program, onOutput);
    if (this.#settings.keepAlive === false) child.unref();
    this.#executors.set(worker, new WorkerProcess(this.#store, child, open, worker, host));
  }

  #onTick(): void {
    const [first] = this.jobs.values();
    if (first !== undefined && isUnusable(this.#store, first.call.args)) {
      // Like callers that wait in the store, these must not wait for results that can never be read.
      for (const job of this.state.leaders) this.emit({ type: "unpack", job });
      for (const { call, reply } of this.jobs.values()) call.onEnd?.(reply);
    }
    for (const worker of this.state.workers.values()) this.#executors.get(worker)?.notifyCallers?.();
    this.emit({ type: "tick" });
  }

  #setTimer(job: Job, ms: number | undefined): void {
    this.#timers.get(job)?.cancel();
    this.#timers.delete(job);
    if (ms === undefined) return;
    const fire = () => {
      this.#timers.delete(job);
      if (job.state === "delayed") job.queuedAt = now();
      this.emit({ type: "timer", job });
    };
    // If this thread was blocked, the report that a generator has paused may still be unread.
    const onDue = job.call.stream && job.call.each ? () => this.#timers.set(job, startUserTimeout(fire, 1)) : fire;
    this.#timers.set(job, startUserTimeout(onDue, Math.min(ms, MAX_TIMER_MS)));
  }

  #dropArguments({ args, isGuest, actor }: TaskCall, isLeftToOwner: boolean): void {
    if (!isGuest && !isLeftToOwner && actor === undefined) freeArguments(this.#store, args);
    if (args instanceof BareRef && !this.#store.closed) refsOf(this.#store).forget(args.token);
  }

  #settle({ job, from, cause, worker }: Extract<Effect, { type: "settle" }>): void {
    const { task, results } = job.call;
    for (const { slot } of results) if (this.#bySlot.get(slot) === job) this.#bySlot.delete(slot);
    if (this.#displaced.size > 0 && this.#displaced.get(idText(results[0]!)) === job)
      this.#displaced.delete(idText(results[0]!));
    // Like a stored result, a reply that has arrived counts.
    if (cause !== undefined && worker !== undefined) this.#executors.get(worker)?.takeReplies?.();
    const mayBeLeft = (cause === "request" || cause === "closed") && job.cancelledBy === undefined;
    const isLeft = mayBeLeft && this.#events.isLeftToOwner(job);
    job.hasLeftResults = isLeft;
    // Free the arguments first, because the failure may need their space.
    this.#despiteErrors(() => this.#dropArguments(job.call, isLeft));
    const involved = cause && worker && (this.#executors.get(worker) ?? this.#spawnErrors.get(worker));
    const failure = cause && new Failure({ ...failureFor(job, cause, involved), task });
    const { onNoCode } = job.call;
    if (onNoCode !== undefined && typeof cause === "object" && cause.kind === "version") onNoCode(cause.message);
    else if (failure !== undefined && !isLeft) rejectResults(this.#store, results, failure);
    // A worker process aborts its tasks when it is stopped.
    if (cause === "closed") this.inline?.abort(job);
    job.wasCancelled ||=
      cause === "request" ||
      cause === "closed" ||
      (!cause && isCancelled({ state: from }) && job.cancelReason === "request");
    // Each node counts the tasks that it ran.
    if (job.call.actor === undefined && (cause !== undefined || !isAway(from))) this.history.count(job, failure);
    else this.history.journal?.forget(job);
    this.#despiteErrors(() => this.#inputs.onEnd(job));
    this.#despiteErrors(() => this.#planner?.onEnd(job, isAway(from)));
    this.#despiteErrors(() => this.#events.onEnd(job));
    job.call.onEnd?.(job.reply);
    if (this.#lone?.job === job) this.#endLoneWait();
    if (this.#awaited.size === 0) return;
    for (const resolve of this.#awaited.get(job) ?? []) resolve();
    this.#awaited.delete(job);
  }
}
