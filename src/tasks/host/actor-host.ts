import { pause, race } from "../../base/async/race.ts";
import { timeouts } from "../../base/timeouts.ts";
import { warn } from "../../base/warnings.ts";
import { InlineRef } from "../../object/inline-ref.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { now, sleep, startTimeout, type Timeout } from "../../runtime/time/clock.ts";
import { random } from "../../runtime/values/random.ts";
import { attachmentOf, type GatedStore, gateOf, pendingOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { Child } from "../process/child.ts";
import { workerVersionError } from "../process/worker-version.ts";
import { freeArguments } from "../protocol/arguments.ts";
import { withoutFingerprints } from "../protocol/definitions.ts";
import { ActorDiedError, TaskError, WorkerDiedError } from "../protocol/errors.ts";
import {
  cancelledCall,
  errorTextOf,
  type Failure,
  failureOf,
  rejectResults,
  requestedErrors,
} from "../protocol/failure.ts";
import {
  type ActorDetails,
  type ActorInfo,
  type ActorPlan,
  type ActorSource,
  type ActorStatus,
  type ActorTraits,
  CONSTRUCTOR_CALL,
  type FromClient,
  wordsOf,
} from "../protocol/messages.ts";
import {
  type ActorCommand,
  type ActorJob,
  type ActorPlacement,
  type MethodCall,
  resultsOf,
  type TaskCall,
} from "../protocol/task-call.ts";
import type { Scheduler } from "../scheduler/scheduler.ts";
import { outcomeOfError } from "../scheduler/task-history.ts";
import { ActorState } from "../state-machine/actor.ts";
import { isFinal, type Job } from "../state-machine/job.ts";
import { ACTOR_STOP_GRACE_MS, DRAIN_POLL_MS, REMOTE_ACTOR_STOP_MS } from "../timeouts.ts";
import { type ActorExit, actorGone, DISPOSED, type EndedActor } from "./actor-exit.ts";
import { ActorProcess, type ActorProcesses, type ProcessEvents } from "./actor-process.ts";
import { ActorQueue, type Call, hasResult } from "./actor-queue.ts";
import { CallTimers } from "./call-timers.ts";
import type { Client } from "./clients.ts";

/** What the host needs to start or restart an actor. */
export interface ActorSettings extends ActorSource, ActorPlan {
  /** The constructor's stored argument list. */
  readonly args: ObjectRef;
  /** Set for an actor of a group. The others need `args` too, so it does not free them. */
  readonly sharesArgs?: boolean;
  /** Set if the actor is placed like a task, by a job that then holds its slots and resources. */
  readonly placement?: ActorPlacement | undefined;
  /** Set if the actor runs here for another node, which owns `job` and is notified of each start. */
  readonly guest?: {
    readonly job: Job;
    isEvicted(): boolean;
    onStatus(status: ActorStatus): void;
    onExit(exit: ActorExit): void;
  };
}

/** The subset of `TaskHost` that actors use. */
export interface ActorServices {
  readonly store: GatedStore;
  readonly workers: ActorProcesses;
  readonly scheduler: Scheduler;
  /** See `TaskHost.submit`. */
  submit(call: TaskCall, owner: number, parent: number): void;
  /** Passes a command to the node that has been granted the job. */
  command(job: Job, command: ActorCommand): void;
  nameOf(node: string): string;
  hasEnded(client: number): boolean;
  awaitedBy(job: Job): string | undefined;
  log(event: string, details: Record<string, unknown>): void;
  /** Called for each new actor. */
  onAdd(): void;
  onFinished(call: MethodCall, hasFailed: boolean): void;
  onRequest(message: FromClient, from: Client, actor: ActorHost): void;
}

export interface ActorCondition {
  /** The actor's number on the node that has created it. */
  readonly id: string;
  /** "waiting": for a node or for resources. */
  readonly state: "waiting" | "starting" | "running" | "restarting";
  /** What it waits for, and why its last instance has ended. */
  readonly note?: string;
}

/** Manages one actor: places it, starts and restarts its process, and passes its calls on. */
export class ActorHost {
  readonly number: number;
  readonly id: string;
  readonly settings: ActorSettings;
  /** The client that has created the actor, or 0 if it is detached. */
  readonly owner: number;
  readonly queue: ActorQueue;
  /** Called when the actor has died and will not be restarted, or its job has been cancelled. */
  onEnd: (graceMs?: number) => void = () => undefined;
  /** Called when the actor has started, or has ended the call `finished`. */
  onChange: (finished?: MethodCall) => void = ignore;
  /** Set once it takes no more calls. */
  hasExited = false;
  /** Resolves when the constructor has first returned. @throws (rejects) TaskError, ActorDiedError */
  readonly constructed: Promise<void>;
  /** Undefined until the actor has been constructed for the first time. */
  traits: ActorTraits | undefined;
  readonly #services: ActorServices;
  readonly #state: ActorState<Call>;
  readonly #constructed = Promise.withResolvers<void>();
  #process: ActorProcess | undefined;
  /** The job of a placed actor. It outlasts restarts of the process, so that nothing else takes its resources. */
  #job: Job | undefined;
  /** Resolves when the end of that job has been handled. */
  #jobEnded: Promise<void> | undefined;
  #restartTimer: Timeout | undefined;
  /** See `ActorDetails`. */
  #version: string | undefined;
  /** The process and the name of the node of the last instance. */
  #pid = 0;
  #node: string | undefined;
  /** Why the last start has failed, if the constructor threw. */
  #startFailure: Failure | undefined;
  /** Why the actor has stopped. If undefined, `exitReason` supplies a default. */
  #exit: ActorExit | undefined;
  #hasWarned = false;
  /** Why the last instance has ended, until the next one runs. */
  #lossReason: string | undefined;
  #deaths = 0;
  /** Whether an instance has been constructed, and has not died. */
  isRunning = false;
  #isPaused = false;
  /** Its instance on another node has returned a call, and so is restarting or leaving. */
  #hasReturnedCall = false;
  #isStopping = false;
  /** Whether the actor's creator has exited. Pending calls then don't keep it alive, as they may never finish. */
  isAbandoned = false;
  /** Set if the dispose method of an instance on this node has thrown, or has not returned. */
  disposalError: TaskError | undefined;

  constructor(services: ActorServices, number: number, settings: ActorSettings, owner: number) {
    this.#services = services;
    this.number = number;
    this.id = settings.id ?? String(number);
    this.settings = settings;
    this.owner = owner;
    this.#job = settings.guest?.job;
    if (settings.isRestart) this.traits = { hasWith: false };
    this.#state = new ActorState(settings, settings.usedRestarts);
    this.queue = new ActorQueue(services, settings.type, this.#state, {
      send: calls => this.#send(calls),
      pid: () => this.#pid,
      onFinished: (call, hasFailed) => {
        services.onFinished(call, hasFailed);
        this.onChange(call);
      },
      cancelTask: (store, result) => {
        // Don't cancel the subtask twice, which would cut its grace period short.
        if (!services.scheduler.producerOf(result)?.isEnforced) services.scheduler.cancel(store, result, true);
      },
    });
    this.constructed = this.#constructed.promise;
    this.constructed.catch(ignore);
  }

  get callCount(): number {
    return this.#state.calls.size;
  }

  get isStarting(): boolean {
    return this.traits === undefined;
  }

  /** Whether an instance takes calls now. */
  get isAvailable(): boolean {
    const isLeaving = this.#hasReturnedCall || this.#process?.timers.verdict !== undefined;
    return this.isRunning && this.#state.target !== undefined && !isLeaving;
  }

  get isLocal(): boolean {
    return this.#process !== undefined;
  }

  /** Whether its calls run, or will run, in this thread. */
  get isInline(): boolean {
    return !(this.#process?.child instanceof Child);
  }

  get details(): ActorDetails {
    const { type, module } = this.settings;
    const { code } = this.#services.workers;
    const version = this.#version;
    return {
      type: withoutFingerprints(type),
      module,
      isStarting: this.isStarting,
      ...(version !== undefined && { version }),
      isOutdated: version !== undefined && this.#versionOf(code?.rules.successorOf(module, true) ?? module) !== version,
    };
  }

  get report(): ActorInfo & ActorCondition {
    const { type, isOutdated } = this.details;
    const job = this.#job;
    const node = job?.node && { node: this.#services.nameOf(job.node) };
    const isWaiting = this.settings.placement !== undefined && job?.state !== "hosting" && !node;
    const state = isWaiting ? "waiting" : this.isRunning ? "running" : this.isStarting ? "starting" : "restarting";
    const awaited = isWaiting && job && this.#services.awaitedBy(job);
    const note = [this.#lossReason, awaited && `waits for ${awaited}`].filter(Boolean).join("; ");
    const pid = state === "running" || this.#process !== undefined ? this.#pid : 0;
    const counts = { calls: this.callCount, restarts: this.#state.restarts, isOutdated };
    return { id: this.id, type, name: this.settings.name, pid, ...counts, state, ...node, ...(note && { note }) };
  }

  /** The origin of the calls that this actor makes during its own call `number`. */
  originOf(number = CONSTRUCTOR_CALL): MethodCall["origin"] {
    const [call, deaths] = [this.#state.calls.get(number), this.#deaths];
    const isInterrupted = () => call?.isCancelled || call?.isAborted || this.#deaths > deaths;
    return { pid: this.#pid, source: `${this.number} ${number}`, isInterrupted };
  }

  get exitReason(): ActorExit {
    const { guest } = this.settings;
    if (this.#exit !== undefined) return this.#exit;
    if (guest === undefined || guest.isEvicted()) return DISPOSED;
    return { why: `node ${this.#services.workers.open.node} was drained or stopped`, mayRestart: true };
  }

  get endedActor(): EndedActor {
    return { ...this.exitReason, type: this.settings.type, pid: this.#pid, node: this.#node };
  }

  start(): void {
    const start = (store: Store) => {
      this.#restartTimer = undefined;
      if (this.#isStopping) return;
      if (this.settings.placement === undefined || this.#job !== undefined) this.#spawn(store);
      else this.#place(store);
    };
    gateOf(this.#services.store).run(start, error => this.#onFailedStart(error, true));
  }

  call(request: MethodCall): void {
    if (this.isAvailable || !request.loan?.takeBack(false)) this.queue.add(request, !this.isInline);
  }

  /** Brings `hasResult` up to date. */
  takeReplies(): void {
    this.#process?.child.takeReplies();
  }

  /** Cancels the call with this result, whether or not it has started. Returns false if there is no such call. */
  cancel(store: Store, result: ObjectRef): boolean {
    const call = this.queue.find(result);
    if (call === undefined) return false;
    this.takeReplies();
    this.queue.cancel(store, call);
    if (call.state !== "sent") return true;
    if (this.#process === undefined) this.#command({ cancel: call.number });
    else this.#process.child.send({ cancel: call.number });
    return true;
  }

  #expire(call: Call | undefined, timeoutMs: number): void {
    const expire = (store: Store) => {
      this.takeReplies();
      if (call === undefined || call.isCancelled || hasResult(store, call)) return;
      const { method, result, onExpired, onReply } = call.request;
      // Only the actor's own node knows whether a generator has yielded.
      const results = this.isLocal ? resultsOf(call.request) : [result];
      rejectResults(store, results, cancelledCall(`${this.settings.type}.${method}`, this.#pid, timeoutMs));
      onExpired?.(timeoutMs);
      onReply?.();
      this.cancel(store, result);
    };
    gateOf(this.#services.store).run(expire, ignore);
  }

  /** The client that created the actor has exited. All tasks that the actor has submitted will end with it. */
  abandon(): void {
    this.isAbandoned = true;
    this.#command({ abandon: true });
  }

  /** Stops sending calls to the actor. Resolves when those already sent have finished, or after `timeoutMs`. */
  async pause(timeoutMs: number): Promise<void> {
    this.#isPaused = true;
    this.#state.target = undefined;
    if (this.#process === undefined && this.#restartTimer !== undefined) {
      // The restart that was due happens on the next node.
      this.#restartTimer.cancel();
      this.#restartTimer = undefined;
      this.#state.restarts = Math.max(0, this.#state.restarts - 1);
      this.settings.guest?.onStatus({ pid: 0, restarts: this.#state.restarts });
    }
    await this.#drain(timeoutMs);
  }

  /** Waits until the calls have finished, also across restarts, or until `signal`. Returns the number left after `waitMs`. */
  async finishCalls(waitMs: number, signal: AbortSignal): Promise<number> {
    const deadline = now() + waitMs;
    while (!signal.aborted && this.queue.wantedCalls().some(() => true)) {
      if (now() >= deadline) return this.queue.wantedCalls().toArray().length;
      await pause(DRAIN_POLL_MS, signal);
    }
    return 0;
  }

  /** Gives pending calls a grace period, and disposes of the actor. Failed calls report `why`. Call `exit` next. */
  async dispose(why?: string, graceMs = ACTOR_STOP_GRACE_MS): Promise<void> {
    if (why !== undefined) this.#exit = { why, mayRestart: false };
    this.#isStopping = true;
    this.queue.flush();
    // Pause a guest actor instead of draining it: its owner node keeps sending calls, and takes back unstarted ones.
    const drained = this.settings.guest === undefined ? this.#drain(graceMs) : this.pause(graceMs);
    // Also wait for a running constructor, because what it opens can only be disposed of once it has returned.
    await Promise.all([drained, race(this.#process?.constructing, { timeoutMs: ACTOR_STOP_GRACE_MS })]);
    await this.pause(0);
    for (const call of this.#state.calls.values()) call.isAborted = true;
    const failure = await this.#process?.dispose();
    const task = withoutFingerprints(this.settings.type);
    if (failure !== undefined) this.disposalError = new TaskError(failure, { task, pid: this.#pid, node: this.#node });
  }

  /** Stops the actor's process, and ends the remaining calls. */
  async exit(): Promise<void> {
    const { store, scheduler } = this.#services;
    const { guest, type, args } = this.settings;
    await this.#process?.child.end();
    const job = this.#job;
    if (job !== undefined && guest === undefined) {
      scheduler.emit(job.state === "hosting" ? { type: "vacate", job } : { type: "cancel", job, isEnforced: false });
      await race(this.#jobEnded, { timeoutMs: REMOTE_ACTOR_STOP_MS + timeouts.actorDisposeMs + timeouts.stopHookMs });
    }
    // Queued behind the handling of the process's exit, in case the lock is stuck.
    gateOf(store).run(() => {
      this.hasExited = true;
      for (const call of this.#state.close("lost")) this.#fail(call, this.exitReason);
      for (const call of this.#state.calls.values()) {
        if (guest === undefined) this.#fail(call, this.exitReason);
        else this.queue.remove(call, true);
      }
      if (this.isAbandoned) this.queue.cancelSubtasks();
      guest?.onExit(this.exitReason);
    });
    const { data } = actorGone(withoutFingerprints(type), this.endedActor);
    const error = new ActorDiedError(data.message, data);
    if (data.isRequested) requestedErrors.add(error);
    this.#constructed.reject(error);
    if (guest === undefined && !this.settings.sharesArgs) freeArguments(store, args);
  }

  async #drain(timeoutMs: number): Promise<void> {
    const hasInstance = () => this.#process !== undefined || this.#state.target !== undefined;
    const isBusy = () => hasInstance() && (this.#isPaused ? this.#state.isBusy : this.callCount > 0);
    for (const deadline = now() + timeoutMs; isBusy() && now() < deadline;) await sleep(DRAIN_POLL_MS);
  }

  #versionOf(module: string): string {
    return this.#services.workers.code?.executable ?? versions().versionOf(module);
  }

  // A restart loads the current files.
  #currentModule(given: string): string {
    const module = this.#services.workers.code?.rules.successorOf(given) ?? given;
    // A bundle from another node has no files here to compare it with.
    if (this.settings.detached && this.settings.file === undefined)
      this.#version = this.#versionOf(module) || undefined;
    return module;
  }

  #spawn(store: Store): void {
    const { workers } = this.#services;
    const { type, args, concurrency, guest } = this.settings;
    const versionError = workerVersionError(workers.program);
    if (versionError !== undefined) {
      this.#onFailedStart(versionError, false);
      return;
    }
    const { module, file } = this.#job?.call ?? this.settings;
    const message = {
      number: this.number,
      module: this.#currentModule(module),
      type,
      ...(file !== undefined && { file }),
      relocation: this.#job?.call.relocation,
      args: wordsOf(args),
      concurrency,
      isRestart: !this.isStarting,
      assignment: {
        attempt: this.#state.restarts + 1,
        resources: { ...this.#job?.call.sharedUnits, ...this.#job?.units },
      },
      reportsAtOnce: guest !== undefined,
      origin: this.#services.scheduler.history.journal && workers.open.origin,
    };
    const [expire, kill] = [this.#expire.bind(this), () => this.#process?.child.kill()];
    const timers = new CallTimers({ store, state: this.#state, expire, kill });
    this.#process = new ActorProcess(store, workers, message, this.#processEvents, timers);
    this.#pid = this.#process.child.pid;
    this.#node = workers.open.node;
  }

  readonly #processEvents: ProcessEvents = {
    onConstructed: outcome => {
      if ("error" in outcome) {
        this.#noteFailure(outcome.error);
        if (this.isStarting) this.#constructed.reject(outcome.error);
        return;
      }
      this.queue.keepSubtasks(CONSTRUCTOR_CALL);
      this.#open("process", outcome.value);
    },
    onReply: (number, value) => this.queue.onReply(number, value),
    onCalled: ({ called, failed, runs }) => {
      const time = now();
      for (const number of called) {
        const call = this.#state.calls.get(number);
        if (call?.state === "sent") this.queue.finish(call, time, failed?.includes(number) === true, runs?.[number]);
      }
    },
    onRequest: (message, from) => this.#services.onRequest(message, from, this),
    onExit: store => {
      const time = now();
      for (const call of this.#state.calls.values())
        if (call.state === "sent" && hasResult(store, call)) this.queue.finish(call, time);
      const [{ reason }, { verdict }] = [this.#process!.child, this.#process!.timers];
      const failure = this.#startFailure?.data;
      this.#process = undefined;
      this.queue.cancelSubtasks(CONSTRUCTOR_CALL);
      if (failure === undefined)
        this.#onLoss("died", { why: verdict ?? reason, mayRestart: true }, verdict !== undefined);
      else this.#onLoss("died", { why: failure.message, cause: failure.cause, mayRestart: !this.isStarting });
    },
  };

  #open(target: "process" | "node", traits: ActorTraits): void {
    if (this.#lossReason !== undefined) this.#log("actor restarted");
    this.#lossReason = undefined;
    this.isRunning = true;
    this.traits = traits;
    this.#hasWarned = false;
    this.#hasReturnedCall = false;
    const { hasWith, members } = traits;
    this.settings.guest?.onStatus({ pid: this.#pid, restarts: this.#state.restarts, hasWith, members });
    this.#constructed.resolve();
    if (this.#isPaused || this.#process?.child.hasEnded) return;
    this.#state.open(target, now());
    this.queue.flush();
    this.onChange();
  }

  #log(event: string, details?: object): void {
    const { type, name = withoutFingerprints(type) } = this.settings;
    const instance = { pid: this.#pid, ...(this.#node && { node: this.#node }), restarts: this.#state.restarts };
    this.#services.log(event, { id: this.id, actor: name, ...instance, ...details });
  }

  #noteLoss(event: string, why: string, willRestart: boolean): void {
    this.isRunning = false;
    this.#deaths++;
    this.#lossReason = withoutFingerprints(why).split("\n", 1)[0];
    this.#log(event, { reason: this.#lossReason, willRestart });
    if (event === "actor left its node") return;
    const { type, name } = this.settings;
    const death = { id: this.id, type, name, pid: this.#pid, node: this.#node, cause: why, willRestart };
    this.#services.scheduler.history.journal?.onDeath(death);
  }

  #noteFailure(error: unknown): void {
    this.#startFailure = failureOf(error, { task: this.settings.type, pid: 0 });
    const failed = { task: this.settings.type, outcome: "failed", pid: this.#pid } as const;
    this.#services.scheduler.history.journal?.onMethodEnd({ ...failed, error: errorTextOf(this.#startFailure) });
  }

  // No instance exists, because neither a process nor a node could be found for it.
  #onFailedStart(error: unknown, mayRestart: boolean): void {
    if (this.isStarting) this.#constructed.reject(error);
    this.#noteFailure(error);
    const { message: why, cause } = this.#startFailure!.data;
    this.#onLoss("lost", { why, cause, mayRestart: mayRestart && !this.isStarting });
  }

  // Fails the calls that the last instance may have started, and keeps the others for a restart.
  #onLoss(how: "died" | "lost" | "left", exit: ActorExit, isRestartFree = false): void {
    const hasFailedToStart = this.#startFailure !== undefined;
    const willRestart = !this.#isStopping && exit.mayRestart && (isRestartFree || this.#state.hasRestartsLeft);
    this.#startFailure = undefined;
    const event = hasFailedToStart ? "failed to start" : how === "left" && exit.mayRestart ? "left its node" : "died";
    if (!this.#isStopping || hasFailedToStart) this.#noteLoss(`actor ${event}`, exit.why, willRestart);
    for (const call of this.#state.close(how)) this.#fail(call, this.#isStopping ? this.exitReason : exit);
    for (const call of this.#state.calls.values()) {
      if (call.isCancelled) this.queue.drop(call);
      else this.queue.giveBack(call, false);
    }
    // An actor that is leaving its node restarts on the next one.
    if (this.#isStopping || (this.#isPaused && willRestart)) return;
    if (!willRestart) {
      this.#exit = { ...exit, mayRestart: false };
      this.onEnd();
      return;
    }
    // With many restarts left, callers would otherwise wait for a long time without learning why.
    if (hasFailedToStart && !this.#hasWarned) {
      const what = `Actor "${this.settings.type}" failed to restart, and will be tried again: ${exit.why}`;
      warn("PLASMID_RESTART_FAILED", withoutFingerprints(what));
      this.#hasWarned = true;
    }
    this.#restartTimer = startTimeout(() => this.start(), this.#state.restart(now(), random()));
    if (isRestartFree) this.#state.restarts--;
    this.settings.guest?.onStatus({ pid: 0, restarts: this.#state.restarts });
  }

  #fail(call: Call, exit: ActorExit, mayHaveStarted = true): void {
    if (this.queue.giveBack(call, mayHaveStarted)) return;
    const ended = { ...exit, pid: this.#pid, node: this.#node };
    const failure = actorGone(`${this.settings.type}.${call.request.method}`, ended, this.#isStopping);
    this.queue.fail(call, failure);
  }

  #send(calls: readonly Call[]): void {
    if (this.#process === undefined) {
      for (const { number, request } of calls) this.#command({ call: number, request });
      return;
    }
    let values = "";
    for (const { request } of calls) if (request.args instanceof InlineRef) values += request.args.encoded;
    this.#process.child.send({
      call: calls.map(({ number, request: { method, args, result, first, loan, onReply } }) => ({
        job: number,
        method,
        args: args instanceof InlineRef ? args.encoded.length : wordsOf(args),
        result: wordsOf(result),
        replies: onReply && true,
        first: first && wordsOf(first),
        ticket: loan?.ticket && wordsOf(loan.ticket),
        isRetryable: loan?.isRetryable || undefined,
      })),
      values,
    });
    const { child } = this.#process;
    const { store } = this.#services;
    // A thread that polls for several actors of a group would compete with them for the cores.
    const { onReply, loan } = calls[0]!.request;
    if (onReply && !loan && child instanceof Child && attachmentOf(store).waits.usesPoller) child.expectReply();
  }

  #command(command: ActorCommand): void {
    if (this.#job?.node !== undefined) this.#services.command(this.#job, command);
  }

  // Submits the job that reserves the actor's slots and resources, on this node or another.
  #place(store: Store): void {
    const { module, type, file, args, placement, restarts, concurrency, detached, name } = this.settings;
    const usedRestarts = this.#state.restarts;
    const result = pendingOf(store).promise() as ObjectRef<ActorExit>;
    const ended = Promise.withResolvers<void>();
    const actor: ActorJob = {
      plan: { restarts, concurrency, detached, name, id: this.id, usedRestarts, isRestart: !this.isStarting },
      host: () => this.start(),
      evict: () => this.onEnd(),
      onStatus: ({ pid, restarts, hasWith, members }) => {
        if (pid === 0 && this.isRunning) this.#noteLoss("actor died", `process ${this.#pid} died`, true);
        this.#pid = pid;
        this.#node = this.#job?.node && this.#services.nameOf(this.#job.node);
        this.#state.restarts = restarts;
        if (hasWith === undefined) return;
        this.#open("node", { hasWith, members });
        if (this.isAbandoned) this.abandon();
      },
      onUnsent: number => this.#state.markUnsent(number),
      callOf: number => this.#state.calls.get(number)?.request,
      onReturned: (number, mayHaveStarted) => {
        const call = this.#state.calls.get(number);
        this.#hasReturnedCall = true;
        if (call?.isCancelled) this.queue.drop(call);
        else if (call) this.#fail(call, { why: `process ${this.#pid} died`, mayRestart: true }, mayHaveStarted);
      },
      onExpired: (number, timeoutMs) => this.#expire(this.#state.calls.get(number), timeoutMs),
      onCalled: (number, hasFailed, collect) => {
        const call = this.#state.calls.get(number);
        if (call?.state !== "sent") return;
        collect(call.request);
        // Each node counts the calls that it ran.
        call.outcome ??= hasFailed ? "failed" : "done";
        this.queue.finish(call, now(), hasFailed);
      },
    };
    const source = { module: this.#currentModule(module), task: type, ...(file !== undefined && { file }) };
    const call = { ...source, ...placement!, args, results: [result], actor, onEnd: () => ended.resolve() };
    // Pass 0 as the parent, so that the job is not counted among any client's top-level tasks.
    this.#services.submit(call, this.owner, 0);
    const job = this.#services.scheduler.producerOf(result);
    this.#job = job;
    this.#jobEnded = ended.promise.then(() => this.#onJobEnd(job, result));
  }

  async #onJobEnd(job: Job | undefined, result: ObjectRef<ActorExit>): Promise<void> {
    const { store } = this.#services;
    const how = job?.state === "done" ? "left" : "lost";
    // The job can be unfinished here only if the store was destroyed. Otherwise, stop sending calls to its node now.
    if (job !== undefined && !isFinal(job.state)) return;
    this.#state.target = undefined;
    this.#job = undefined;
    if (this.#isStopping) return this.#onLoss(how, this.exitReason);
    try {
      this.#onLoss(how, await gateOf(store).retry(store => store.get(result)));
    } catch (error) {
      if (error instanceof WorkerDiedError) this.#onLoss("lost", { why: error.message, mayRestart: true });
      else this.#onFailedStart(error, job?.cancelledBy === undefined);
    }
  }
}

// Loaded lazily, because only detached actors need it.
function versions(): typeof import("../code/version.ts") {
  return require("../code/version.ts");
}

/** Fails a call that arrives after its actor has stopped. */
export function refuseCall({ store, scheduler, onFinished }: ActorServices, call: MethodCall, ended: EndedActor): void {
  const [task, { result }] = [`${ended.type}.${call.method}`, call];
  const failure = actorGone(task, ended);
  rejectResults(store, resultsOf(call), failure);
  const outcome = outcomeOfError(ended);
  scheduler.history.countMethod({ task, outcome, pid: 0, result, error: errorTextOf(failure) });
  freeArguments(store, call.args);
  onFinished(call, outcome === "failed");
  call.onReply?.();
}
