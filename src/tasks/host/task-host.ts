import { resolve } from "node:path";
import { WaitGroup } from "../../base/async/wait-group.ts";
import { now, type Timeout } from "../../runtime/time/clock.ts";
import { attachmentOf, type GatedStore, gateOf, refsOf } from "../../store/access.ts";
import { withoutFingerprints } from "../protocol/definitions.ts";
import { ACTOR_STOP_GRACE_MS } from "../timeouts.ts";
import { watchBlockedJobs } from "./blocked-jobs.ts";
import "../client/names.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { unixMs } from "../../runtime/process/process.ts";
import type { Store } from "../../store/store.ts";
import type { Progress } from "../client/progress.ts";
import type { ServedCode } from "../code/served-code.ts";
import type { OutputListener } from "../process/output-relay.ts";
import { hasYielded } from "../protocol/arguments.ts";
import type { ActorAddress, ActorId, ClientRequests, FoundActor, Welcome } from "../protocol/messages.ts";
import type { MethodCall, TaskCall } from "../protocol/task-call.ts";
import { awaitedBy } from "../scheduler/explain.ts";
import { Scheduler, type SchedulerOptions } from "../scheduler/scheduler.ts";
import type { CallCounter, Totals } from "../scheduler/task-history.ts";
import { isCancelled } from "../state-machine/cancel.ts";
import { isAssigned, isOnWorker, type Job } from "../state-machine/job.ts";
import { GroupHost } from "./actor-group.ts";
import type { ActorServices } from "./actor-host.ts";
import type { ActorProcesses } from "./actor-process.ts";
import { type ActorReport, Actors } from "./actors.ts";
import { Clients } from "./clients.ts";
import { watchDeadlocks } from "./deadlocks.ts";
import type { CallObserver, Placement } from "./placement.ts";
import { type Answerers, Requests } from "./requests.ts";

/** A message names at most this many actors. */
const MAX_BLOCKERS = 5;

export interface HostOptions extends SchedulerOptions {
  /** The maximum number of tasks that compute at once. With 0, tasks run in this process. */
  readonly workers: number;
  /** The store's directory. */
  readonly directory: string;
  /** The store for in-process tasks and actors. Its lock may time out, because the call's result reports the error. */
  readonly inlineStore?: Store;
  /** On a server, the code that clients may run. By default any module may run, and edits to it are not tracked. */
  readonly served?: ServedCode;
  /** Whether workers forward their console output to clients. Default: false. */
  readonly forwardsLines?: boolean;
  /** See `WorkerSettings`. */
  readonly onOutput?: OutputListener;
  /** See `WorkerSettings`. */
  readonly keepAlive?: boolean | undefined;
  /** Drop the host's refs to finished results. Only safe if all clients are other processes. Default: false. */
  readonly ownsResults?: boolean;
  /** The host's name, if it is a cluster node. */
  readonly node?: string | undefined;
  /** Whether arguments and results may contain serialized functions. Default: false. */
  readonly code?: boolean | undefined;
  readonly log?: ActorServices["log"];
}

export type CallCounts = Totals & { waiting: number; running: number };

export function progressOf(calls: readonly CallCounts[]): Progress {
  const sum = (state: Parameters<CallCounter>[1]) => calls.reduce((total, row) => total + row[state], 0);
  const failed = sum("failed");
  return { waiting: sum("waiting"), running: sum("running"), done: sum("done") + failed + sum("cancelled"), failed };
}

/** Runs its clients' tasks and actors in child processes. */
export class TaskHost {
  readonly welcome: Welcome;
  readonly #store: GatedStore;
  readonly #served: ServedCode | undefined;
  readonly requests: Requests;
  readonly scheduler: Scheduler;
  /** Undefined outside a cluster. */
  placement: Placement | undefined;
  readonly actorRegistry: Actors;
  readonly clients = new Clients(
    () => this.scheduler.jobs,
    () => this.#clientsOfCalls(),
  );
  readonly #ownsResults: boolean;
  /** Refs to release at the end of this turn. */
  readonly #released: ObjectRef[] = [];
  observer: CallObserver | undefined;
  /** Called whenever a job finishes. */
  onEnd: () => void = () => undefined;
  /** Lets a client exceed its `queue` option by `count` calls. */
  onAllowance = (owner: number, count: number): unknown => this.clients.allow(owner, count);
  /** Tracks the unfinished jobs while `stop` waits for them. */
  #draining: WaitGroup | undefined;
  #blockedWatch: Timeout | undefined;
  #deadlockWatch: Timeout | undefined;

  constructor(store: GatedStore, options: HostOptions) {
    const { workers, directory, inlineStore, served, node, code = false, forwardsLines = false } = options;
    this.#store = store;
    this.requests = new Requests(this, store, served);
    this.#served = served;
    this.welcome = { workers, isNode: node !== undefined };
    const settings: ActorProcesses = {
      open: {
        store: store.name,
        directory,
        origin: unixMs(),
        parent: process.pid,
        code,
        gc: attachmentOf(store).gc.mode,
        polling: attachmentOf(store).waits.pollingOption,
        forwardsLines,
        modules: served?.rules.paths.map(path => resolve(path)) ?? true,
        node,
        ...this.welcome,
      },
      inlineStore,
      onOutput: options.onOutput,
      keepAlive: options.keepAlive,
      code: served,
      get program() {
        return served?.program;
      },
    };

    this.#ownsResults = options.ownsResults === true;
    this.scheduler = new Scheduler(store, settings, options, {
      onRequest: (message, worker) =>
        "printed" in message ? this.#onPrinted(message) : this.requests.receive(message, worker, 0),
      onEnd: job => this.#ended(job),
      onStall: (queued, warning) => this.clients.warn(queued, warning, "PLASMID_STALLED"),
      isLeftToOwner: job =>
        this.#draining !== undefined &&
        job.parent === undefined &&
        (job.call.isGuest === true || job.node !== undefined || this.#willBeResubmitted(job)),
      onAllowance: (owner, count) => this.onAllowance(owner, count),
      versions: served && {
        code: served,
        setVersion: (call, version) => this.setVersion(call, version),
        onLacksCode: job => this.placement!.onLacksCode(job),
      },
    });
    this.actorRegistry = new Actors({
      store,
      workers: settings,
      scheduler: this.scheduler,
      log: options.log ?? ignore,
      submit: (call, owner, parent) => {
        this.#blockedWatch ??= watchBlockedJobs(this, store);
        this.submit(call, owner, parent);
      },
      awaitedBy: job => this.awaitedBy(job),
      command: (job, command) => this.placement!.command(job, command),
      nameOf: node => this.placement!.nameOf(node),
      hasEnded: client => this.clients.hasEnded(client),
      onAdd: () => (this.#deadlockWatch ??= watchDeadlocks(this, store)),
      onFinished: (call, hasFailed) => {
        const { args, result, isReceived, client } = call;
        if (call.loan?.isRetryable) this.observer?.onGroupCallEnd(call);
        this.countCall(client, hasFailed);
        // Even a freed object takes an entry of the object table while there are refs to it.
        if (args.handle !== null) this.release(args);
        if (isReceived || this.#ownsResults) this.release(result);
      },
      onRequest: (message, child, actor) => {
        // Attribute an actor's output and child actors to the client that created it, and its tasks to no client (0).
        if ("printed" in message) this.#onPrinted(message, actor.owner);
        else this.requests.receive(message, child, "createActor" in message ? actor.owner : 0, actor);
      },
    });
    served?.listeners.add(() => this.scheduler.replaceWorkers());
  }

  /** Routes calls through a cluster from now on. */
  join(placement: Placement) {
    this.placement = placement;
    this.#blockedWatch ??= watchBlockedJobs(this, this.#store);
    this.actorRegistry.others = placement;
    // Reserve the names of existing actors, because a server accepts clients shortly before it joins its cluster.
    const reserve = async (name: string) => {
      if (!(await placement.reserveName(name).catch(() => false))) this.loseActorName(name);
    };
    for (const { name } of this.actorRegistry.reports) if (name !== undefined) void reserve(name);
  }

  get progress(): Progress {
    return progressOf(this.countByName());
  }

  /** The calls of each task and method, with `moreWaiting`. In a cluster, each node counts those that it runs. */
  countByName(moreWaiting: readonly Job[] = []): CallCounts[] {
    for (const host of this.actorRegistry.hosts) host.takeReplies();
    const { jobs, history } = this.scheduler;
    const rowOf = (totals: Totals): CallCounts => ({ ...totals, waiting: 0, running: 0 });
    const rows = new Map(history.totals.values().map(totals => [totals, rowOf(totals)]));
    const add: CallCounter = (task, state, count) => {
      rows.getOrInsertComputed(history.totalsOf(task), rowOf)[state] += count;
    };
    for (const { state, node, call, pack } of jobs.values()) {
      if (call.actor === undefined && (isOnWorker(state) || node === undefined))
        add(call.task, isOnWorker(state) ? "running" : "waiting", 1);
      for (const [task, count] of pack?.countByTask() ?? []) add(task, "waiting", count);
    }
    for (const { call } of moreWaiting) add(call.task, "waiting", 1);
    for (const target of this.actorRegistry.targets)
      target.queue.countUnfinished(add, target instanceof GroupHost ? 0 : target.settings.concurrency);
    return [...rows.values()];
  }

  /** Notifies a client of the end of an actor call. See `MethodCall.client`. */
  countCall(client: number | undefined, hasFailed: boolean): void {
    if (client) this.clients.countEnd(client, hasFailed, "returned");
  }

  #clientsOfCalls(): (number | undefined)[] {
    const oldest = this.actorRegistry.hosts.flatMap(({ queue: { state } }) => [
      ...state.calls.values().take(state.concurrency),
    ]);
    const local = oldest.map(({ state, request }) => (state === "sent" ? request.client : undefined));
    return local.concat(Array.from(this.placement?.actorCalls.all ?? [], ({ client }) => client));
  }

  get actors(): ActorReport[] {
    return this.actorRegistry.reports;
  }

  /** The jobs that are next in their queues, but must wait for an actor to stop. */
  get blockedJobs(): Job[] {
    const { ready, light, throttled } = this.scheduler.state;
    const queues = [ready, light, throttled, ...(this.placement?.queues ?? [])];
    return queues.flatMap(queue => queue.heads()).filter(job => this.#blockersOf(job).length > 0);
  }

  /** Describes the actors of which one must stop before a queued job can start where it waits. */
  #blockersOf(job: Job): string[] {
    if (job.state === "away") return this.placement?.blockersOf(job) ?? [];
    const isQueued = job.state === "ready" || job.state === "throttled";
    return isQueued ? this.scheduler.state.blockersOf(job.call.options).map(({ label }) => label) : [];
  }

  /** Describes what an unassigned job waits for. */
  awaitedBy(job: Job): string | undefined {
    const what = awaitedBy(this.scheduler.state, job) ?? this.placement?.awaitedBy(job);
    const blockers = this.#blockersOf(job).slice(0, MAX_BLOCKERS);
    return blockers.length === 0 ? what : `${what}, held by ${blockers.map(withoutFingerprints).join(", ")}`;
  }

  /**
   * Counts the running subtasks of `parent`, or with 0 the client's own tasks, that may be waiting for deferred calls. While
   * all slots are taken, a deferred call could only start if it needs none.
   */
  #countRunning(owner: number, parent: number): number {
    const { jobs, state, queue } = this.scheduler;
    const hasSlot = state.usedSlots < state.config.slots || queue !== undefined;
    const isOwn = (job: Job) => (job.parent ?? 0) === parent && (parent !== 0 || job.owner === owner);
    const counts = (job: Job) => job.call.actor === undefined && isAssigned(job) && (hasSlot || job.cpus === 0);
    return [...jobs.values().filter(job => isOwn(job) && counts(job))].length;
  }

  /**
   * Counts the unfinished calls of a client or of all, with those of their tasks and actors, up to about `max`. Unless `isAll`,
   * omits cancelled calls, guests, which their own node counts, and generators: whoever reads one is counted instead.
   */
  countCalls(owner: number | undefined, max: number, isAll = false): number | Promise<number> {
    const { jobs } = this.scheduler;
    const isWanted = (job: Job | undefined): boolean =>
      job === undefined || (!isCancelled(job) && isWanted(jobs.get(job.parent ?? 0)));
    // The tasks of actors belong to no client.
    const ofActors = owner === undefined ? [] : this.actorRegistry.subtasksOf(owner);
    const actorJobs = new Set(ofActors.map(result => this.scheduler.producerOf(result)));
    const isOwn = (job: Job) => job.owner === (owner ?? job.owner) || actorJobs.has(job);
    let count = this.actorRegistry.countCalls(owner, max, isAll) + (this.placement?.actorCalls.countOf(owner) ?? 0);
    for (const job of jobs.values()) {
      if (count >= max) break;
      if (!isOwn(job) || job.call.actor !== undefined) continue;
      count += Number(isAll || (!job.call.stream && !job.call.isGuest && isWanted(job))) + (job.pack?.size ?? 0);
    }
    if (count >= max || owner === undefined || this.placement === undefined) return count;
    return this.placement.countCalls(owner, max - count).then(elsewhere => count + elsewhere);
  }

  // Of an actor that another node owns, only the calls from this node are known.
  #countCallsOf(actor: ActorAddress): number {
    if (this.#isRemote(actor)) return this.placement!.actorCalls.countTo(actor);
    const target = this.actorRegistry.targets.find(({ number }) => number === actor.number);
    return target?.queue.wantedCalls().reduce(count => count + 1, 0) ?? 0;
  }

  /** Removes a client, cancels its tasks, and stops its named actors unless they are detached. */
  disconnect(owner: number): void {
    // Its postponed requests go first.
    gateOf(this.#store).run(() => {
      this.clients.delete(owner);
      this.scheduler.cancelAll(owner);
      void this.actorRegistry.endAllOf(owner);
      this.placement?.onDisconnect(owner);
    });
  }

  /** Drops the host's ref to an object of a finished call. Otherwise an idle server would hold it until the next GC. */
  release(result: ObjectRef): void {
    // Deferred, because a failure may still be written to the result later in this turn.
    if (this.#released.push(result) === 1)
      queueMicrotask(() => this.#store.closed || refsOf(this.#store).release(this.#released.splice(0)));
  }

  cancel(store: Store, result: ObjectRef): void {
    if (!this.scheduler.cancel(store, result) && !this.actorRegistry.cancel(store, result))
      this.placement?.actorCalls.cancel(result);
  }

  /** See `Actors.create`. */
  async createActor(...request: Parameters<Actors["create"]>): Promise<ActorId> {
    return this.#withNode(await this.actorRegistry.create(...request));
  }

  /** Searches only this node. */
  findOwnActor(name: string): FoundActor | undefined {
    const found = this.actorRegistry.find(name);
    return found && this.#withNode(found);
  }

  /** Stops the local actor whose name has been taken over by an actor on another node. */
  loseActorName(name: string): void {
    const found = this.actorRegistry.find(name);
    const why = `another actor got the name ${JSON.stringify(name)} while its node was cut off`;
    if (found !== undefined) void this.actorRegistry.end(found.number, why);
  }

  callActor(actor: ActorAddress, call: MethodCall): void {
    if (call.needs !== undefined) this.scheduler.addConsumer(actor, call);
    if (this.#isRemote(actor)) {
      // The node that owns a group keeps its lineage.
      if (!actor.isIdempotent) this.observer?.onActorCall(call.method, call.result);
      this.placement!.actorCalls.call(actor, call);
    } else {
      this.placement?.allowOverflow(call.needs);
      const group = this.observer && this.actorRegistry.groupOf(actor.number);
      if (group?.isIdempotent && group.actors[0]!.settings.placement) this.observer!.onGroupCall(actor.number, call);
      this.actorRegistry.call(actor.number, call);
    }
  }

  /** See `Actors.dispose`. */
  disposeActor(actor: ActorAddress, waitMs: number | undefined, why?: string): Promise<number> {
    return this.#isRemote(actor)
      ? this.placement!.endActor(actor, waitMs)
      : this.actorRegistry.dispose(actor.number, waitMs, why);
  }

  /** Cancels queued tasks, waits up to `ms` for running ones and for actor calls, then closes the host. */
  async stop(ms: number): Promise<void> {
    this.#draining ??= new WaitGroup();
    this.clients.announceStop();
    this.scheduler.cancelWaiting();
    this.#draining.set(this.scheduler.count);
    const deadline = now() + ms;
    await this.#draining.wait(ms);
    await this.close(Math.max(ACTOR_STOP_GRACE_MS, deadline - now()));
  }

  async close(actorGraceMs?: number): Promise<void> {
    this.#blockedWatch?.cancel();
    this.#deadlockWatch?.cancel();
    // The dispose methods of actors may still run tasks.
    this.scheduler.emit({ type: "clear" });
    // The stop hooks of actors and workers run at the same time, so that their limits don't add up.
    await this.actorRegistry.endAll(() => this.scheduler.close(), actorGraceMs);
  }

  readonly answers: Answerers = {
    findActor: name => this.placement?.findActor(name) ?? this.findOwnActor(name),
    listActors: () => this.actors.map(({ id: _id, isDetached: _is, state: _state, note: _note, ...info }) => info),
    trace: () => this.scheduler.history.trace,
    countRunning: (parent, owner) => this.#countRunning(owner, parent),
    countCalls: ({ max, isAll }, owner) => (this.#draining && !isAll ? undefined : this.countCalls(owner, max, isAll)),
    countActorCalls: actors => actors.reduce((sum, actor) => sum + this.#countCallsOf(actor), 0),
    // An actor that disposes of itself would wait for its own call.
    endActor: ({ actor, waitMs }, _, asker) =>
      this.disposeActor(actor, this.actorRegistry.get(asker ?? 0)?.id === String(actor.number) ? undefined : waitMs),
  };

  /** The origin of the actor calls of a job. */
  originOf(number: number): MethodCall["origin"] {
    const job = this.scheduler.jobs.get(number);
    if (job === undefined) return undefined;
    const { crashes } = job;
    const isInterrupted = () => job.state === "cancelled" || job.crashes > crashes;
    return { pid: this.scheduler.pidOf(job.worker), source: number, isInterrupted };
  }

  // Output is never postponed: it needs no lock, and its job may have ended by the time the lock is free.
  #onPrinted({ job: number = 0, ...lines }: ClientRequests["printed"], owner = 0): void {
    const job = this.scheduler.jobs.get(number);
    if (job !== undefined) this.scheduler.history.journal?.onPrinted(job, this.scheduler.pidOf(job.worker), lines);
    this.clients.send(job?.owner ?? owner, lines);
  }

  #willBeResubmitted({ owner, call }: Job): boolean {
    return this.clients.resubmits(owner, call.options) && !hasYielded(this.#store, call);
  }

  /** Runs a call here or on another node. @throws if the rules forbid its module, or it can never run */
  submit(call: TaskCall, owner: number, parent?: number): void {
    this.#route(this.#withCode(call, owner), owner, parent);
  }

  /** Like `submit`, for the call of a client, of which the observer learns too. */
  accept(call: TaskCall, owner: number, parent: number | undefined): void {
    const accepted = this.#withCode(call, owner);
    this.observer?.onSubmit(accepted);
    this.#route(accepted, owner, parent);
  }

  /** Records that a call runs another version than it was submitted with. */
  setVersion(call: TaskCall, version: string): void {
    if (call.version === version) return;
    call.version = version;
    this.observer?.onVersion(call);
  }

  // On a server, checks that the call's code is allowed, and adds the local path and version of its module.
  #withCode(call: TaskCall, owner: number): TaskCall {
    const served = this.#served;
    if (served === undefined || call.file !== undefined) return call;
    if (call.code) {
      served.rules.checkCode(call.task);
      return call;
    }
    if (call.isExact) return { ...call, ...(served.find(call.module, call.version!) ?? { lacksCode: true }) };
    const local = served.admit(call.module);
    const executable = this.clients.executableOf(owner);
    if (executable === undefined || !served.differsFrom(executable)) return { ...call, ...local };
    const { version } = executable;
    if (this.placement?.hasExecutable(version)) return { ...call, version, isExact: true, lacksCode: true };
    served.checkSupersedes(executable);
    return { ...call, ...local };
  }

  #route(call: TaskCall, owner: number, parent: number | undefined): void {
    const { placement } = this;
    const isPlaced =
      call.lacksCode ||
      call.needs !== undefined ||
      call.near !== undefined ||
      !this.scheduler.state.canRun(call.options);
    if (placement !== undefined && (isPlaced || placement.isPlacing(owner))) placement.place(call, owner, parent);
    else this.scheduler.add(call, owner, parent, true);
  }

  /** Returns the local path of the module of an actor. @throws if the rules forbid it */
  actorModule(module: string, owner: number): string {
    const served = this.#served;
    if (served === undefined) return module;
    const local = served.admit(module);
    const executable = this.clients.executableOf(owner);
    if (executable !== undefined && served.differsFrom(executable)) served.checkSupersedes(executable);
    return local.module;
  }

  #withNode<Id extends ActorId>(actor: Id): Id {
    const found = { ...actor, store: this.#store.name };
    return this.placement === undefined ? found : { ...found, node: this.placement.node };
  }

  #isRemote({ node }: ActorAddress): boolean {
    return this.placement !== undefined && node !== undefined && node !== this.placement.node;
  }

  #ended(job: Job): void {
    this.onEnd();
    this.#draining?.set(this.scheduler.count);
    this.placement?.onEnd(job, job.hasLeftResults && !this.#willBeResubmitted(job));
    const isOwnTask = !job.call.isGuest && job.call.actor === undefined;
    if (isOwnTask) this.observer?.onEnd(job);
    this.clients.ended(job);
    if (this.#ownsResults && isOwnTask) for (const result of job.call.results) this.release(result);
  }
}
