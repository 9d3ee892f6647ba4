/** One run of a node's server. Follows TaskHost, ClusterTasks and ServedTasks. */

import type { Derivation } from "../../../src/cluster/lineage/graph.ts";
import type { Guest, Member } from "../../../src/cluster/tasks/state-machine/events.ts";
import { isQuiet } from "../../../src/cluster/tasks/state-machine/machine.ts";
import { fits } from "../../../src/cluster/tasks/state-machine/routing.ts";
import { LAST_REPORTS_TIMEOUT_MS, PEER_REQUEST_TIMEOUT_MS } from "../../../src/cluster/timeouts.ts";
import type { ActorJob, TaskCall } from "../../../src/tasks/protocol/task-call.ts";
import type { Effect, Event } from "../../../src/tasks/state-machine/events.ts";
import { isFinal, isOnWorker, Job } from "../../../src/tasks/state-machine/job.ts";
import { handle } from "../../../src/tasks/state-machine/machine.ts";
import type { Timer } from "../../tasks/simulator/clock.ts";
import { check, type Future, Pool, type Result, type Settlement } from "../../tasks/simulator/pool.ts";
import { BYTE_LIMIT, expectedOf, type Program, type Step } from "../../tasks/simulator/scenario.ts";
import { validate } from "../../tasks/simulator/validate.ts";
import { complete } from "./actor.ts";
import type { ActorHost } from "./actor-host.ts";
import { ServerCall } from "./call.ts";
import type { Cluster } from "./cluster.ts";
import type { Node } from "./node.ts";
import { checkPlace, isCrowdedOut } from "./placement.ts";
import { Queue } from "./queue.ts";
import { type Lease, RENEWAL_MS } from "./redis.ts";
import { Results } from "./results.ts";
import { CLIENTS, type ClusterProgram, STALL_MS, STORE_BYTES } from "./scenario.ts";
import { Task } from "./task.ts";

const BYTES_PER_UNIT = 100_000;

export class Server extends Pool<ServerCall> {
  readonly cluster: Cluster;
  readonly queue: Queue;
  readonly results: Results;
  /** The actors that have not exited, including those of other nodes. */
  readonly actors = new Set<ActorHost>();
  /** The other nodes, as of the last renewal. */
  readonly #peers = new Map<Node, Pick<Lease, "member" | "isRestarting">>();
  /** The callbacks that wait for the end of an own task. */
  readonly #unfinished = new Map<Task, (() => void)[]>();
  /** The jobs that must wait for an argument to be recomputed. */
  readonly #lostInputs = new WeakSet<Job>();
  /** The clients that have disconnected. */
  readonly exited = new Set<number>();
  #turns = 0;
  /** The requests of other nodes that will time out if it exits now. */
  openRequests = 0;
  isAlive = true;
  hasJoined = false;
  isStopping = false;
  lastClient = CLIENTS.length;
  /** The number of functions that have started here. */
  starts = 0;
  /** When it last had a job or a task of another node, or waited for a worker to start. */
  busyAt = -Infinity;

  constructor(
    readonly node: Node,
    readonly epoch: string,
    journal: readonly Derivation[],
  ) {
    const { cluster, setup } = node;
    const limits = { idleMs: 100, maxTasksPerWorker: Infinity, maxMemory: Infinity, importMs: 30_000, isInline: false };
    const config = {
      slots: setup.slots,
      minWorkers: setup.slots,
      resources: setup.resources,
      isNode: true,
      ...limits,
    };
    const failedStarts = setup.breakage === "failsToStart" ? Infinity : 0;
    const scenario = { config, calls: cluster.scenario.calls, importMs: { a: 0, b: 5 }, failedStarts };
    super(cluster.clock, cluster.random, scenario, {});
    this.cluster = cluster;
    this.queue = new Queue(this);
    this.results = new Results(this, journal);
  }

  /** Nothing happens on a server that has exited, and everything waits while its machine is paused. */
  override at(at: number, work: () => void): Timer {
    const timer: Timer = { at, work };
    const run = () => {
      if (!this.isAlive || timer.work === undefined) return;
      if (this.now < this.node.pausedUntil) this.clock.at(this.node.pausedUntil, run);
      else this.turn(work);
    };
    this.clock.at(at, run);
    return timer;
  }

  override latency(): number {
    return this.cluster.scenario.hasJitter ? super.latency() : 0.1;
  }

  /** One turn of the event loop. */
  turn(work: () => void): void {
    this.cluster.progress.check();
    if (this.#isBusy) this.busyAt = this.now;
    work();
    if (!this.isAlive) return;
    const hasChanged = this.dispatch();
    if (hasChanged) this.queue.dispatchSoon();
    // Validation takes time in proportion to the jobs, so with many it is done less often.
    if (++this.#turns % (1 + (this.state.jobs.size >> 2)) !== 0) return;
    if (hasChanged) validate(this.state);
    this.queue.validate();
  }

  get #isBusy(): boolean {
    const { workers, ready, throttled } = this.state;
    for (const { jobs, phase } of workers.values()) if (jobs.size > 0 || phase === "starting") return true;
    return this.queue.guests.size + throttled.size + this.state.actorJobs.size > 0 || ready.size > 1;
  }

  log(describe: () => string | undefined): void {
    this.cluster.trace?.add(this.now, this.node.id, describe());
  }

  // The life of the server.

  get takesRequests(): boolean {
    return this.isAlive && this.hasJoined && !this.isStopping && this.now >= this.node.pausedUntil;
  }

  get taskCount(): number {
    return this.state.jobs.size - this.state.actorJobs.size;
  }

  get takesGuests(): boolean {
    return this.isAlive && !this.queue.state.isDraining;
  }

  start(): void {
    const { defect, breakage } = this.node.setup;
    this.log(() => "starts");
    this.announce();
    this.after(0, () => {
      if (defect !== "noWorkers") this.emit({ type: "tick" });
      this.hasJoined = true;
      this.#renew();
      for (const task of this.node.tasks) this.#resubmit(task);
    });
    if (breakage === "failsToStart") this.cluster.disturb();
    if (defect !== "wrongSecret" && defect !== "unreachable") return;
    this.cluster.disturb(this.queue.state.config.silentMs);
    this.after(this.random(300), () => {
      this.queue.problem = defect;
      this.queue.update();
    });
  }

  setDraining(isDraining: boolean): void {
    this.cluster.disturb();
    this.queue.emit({ type: "drain", isDraining });
    this.announce();
  }

  /** SIGTERM. */
  stop(then: () => void): void {
    const { jobs } = this.state;
    this.isStopping = true;
    this.setDraining(true);
    for (const job of [...jobs.values()])
      if (!isOnWorker(job.state) && job.node === undefined && !jobs.has(job.parent ?? 0) && !job.call.actor)
        this.emit({ type: "cancel", job, isEnforced: false });
    this.poll(
      () => this.taskCount === 0,
      this.cluster.scenario.shutdownMs,
      () => {
        for (const job of jobs.values())
          if (this.callOf(job).hasStarted || job.node !== undefined) this.callOf(job).task.interrupt();
        this.emit({ type: "close" });
        for (const host of this.actors) {
          if (host.guest === undefined) host.actor.isOver = true;
          host.end();
        }
        if (this.actors.size === 0) this.#leave(then);
        else
          this.poll(
            () => this.actors.size === 0,
            Infinity,
            () => this.#leave(then),
          );
      },
    );
  }

  #leave(then: () => void): void {
    this.poll(
      () => isQuiet(this.queue.state),
      LAST_REPORTS_TIMEOUT_MS,
      isDelivered => {
        if (!isDelivered && this.cluster.isDisrupted) this.cluster.doubt(this.node, 0);
        this.queue.streams.close();
        if (this.node.reachesRedis) this.announce(true);
        this.exit();
        then();
      },
    );
  }

  exit(): void {
    this.log(() => "exits");
    this.isAlive = false;
    for (const { actor, guest } of this.actors) if (guest === undefined) actor.onEnd();
    this.cluster.disturb(this.openRequests > 0 ? PEER_REQUEST_TIMEOUT_MS : 0);
    this.cluster.redis.unblock(this.queue.streams);
    for (const [task, entry] of this.node.store) {
      entry.waiters.length = 0;
      if (entry.result === undefined && task.home !== this.node) this.node.store.delete(task);
    }
  }

  /** Calls `then` once `isMet` returns true, or after `ms`. */
  poll(isMet: () => boolean, ms: number, then: (isMet: boolean) => void): void {
    this.after(5, () => (isMet() || ms <= 5 ? then(isMet()) : this.poll(isMet, ms - 5, then)));
  }

  // Membership.

  stateOf(node: Node): "active" | "restarting" | "gone" {
    const peer = this.#peers.get(node);
    return peer?.isRestarting ? "restarting" : peer !== undefined || node === this.node ? "active" : "gone";
  }

  /** Renews the lease, and publishes a change of the node's record at once. */
  announce(isRestarting = false): void {
    const { node, epoch } = this;
    const { leases } = this.cluster.redis;
    if (!node.reachesRedis || !this.isAlive) return;
    const { isDraining } = this.queue.state;
    const workers = node.setup.defect === "noWorkers" ? 0 : node.setup.slots;
    const startProblem = this.queue.state.slots === 0 ? "its workers fail to start" : undefined;
    const problem = workers === 0 ? "it was started without --workers" : (this.queue.state.problem ?? startProblem);
    const isActive = !isDraining;
    const known = leases.get(node)?.member;
    const isSame = known?.epoch === epoch && known.isActive === isActive && known.problem === problem;
    const { resources } = this.state.config;
    const actors = this.state.actorShares;
    const member: Member =
      isSame && known.actors === actors
        ? known
        : { id: node.id, name: node.id, epoch, isActive, workers, resources, problem, actors };
    leases.set(node, { member, isRestarting, renewedAt: this.now });
  }

  #renew(): void {
    this.after(RENEWAL_MS - this.random(100), () => this.#renew());
    this.refresh();
  }

  /** Renews the lease, and reads the other nodes' records. */
  refresh(): void {
    const { node, cluster, queue } = this;
    if (!node.reachesRedis) return;
    this.announce();
    for (const expelled of cluster.redis.expire()) cluster.onExpelled(expelled);
    for (const other of cluster.nodes) {
      const [known, lease] = [this.#peers.get(other), cluster.redis.leases.get(other)];
      if (other === node) continue;
      if (lease !== undefined) {
        if (!other.server.isAlive && !lease.isRestarting) cluster.disturb();
        this.#peers.set(other, lease);
        const problem = other.secret === node.secret ? lease.member.problem : "it has another secret";
        if (known?.member !== lease.member) queue.emit({ type: "member", member: { ...lease.member, problem } });
      } else if (this.#peers.delete(other)) {
        queue.streams.remove(other.id);
        queue.emit({ type: "left", node: other.id });
      }
    }
  }

  // Tasks.

  createCall(program: Program): ServerCall {
    return this.callFor(new Task(program as ClusterProgram, this.node));
  }

  callFor(task: Task, guest?: Guest): ServerCall {
    return new ServerCall(task, this.node, guest);
  }

  /** A worker submits subtasks. */
  submit(calls: readonly ServerCall[], owner: number, parent: Job): void {
    for (const { task } of calls) {
      task.parent = this.callOf(parent);
      task.version = task.parent.version;
      this.accept(task, owner, parent);
    }
  }

  accept(task: Task, owner: number, parent?: Job): void {
    this.results.onSubmit(task);
    this.place(task, owner, parent);
  }

  place(task: Task, owner: number, parent?: Job, actor?: ActorJob): ServerCall {
    const { name, program, needs, lacksCode } = task;
    const { module, options, near, isStream: stream } = program;
    const code = { file: parent?.call.file, version: String(task.version), lacksCode };
    const given = {
      task: name,
      module,
      ...code,
      options,
      stream,
      near,
      actor,
      needs: needs.length > 0 ? [] : undefined,
    };
    const canRun = fits({ workers: this.node.setup.slots, resources: this.state.config.resources }, options);
    const hasPlace = needs.length > 0 || near !== undefined || program.stalls === "locating";
    const isPlaced = hasPlace || !canRun || lacksCode || this.queue.state.locating.has(owner);
    const call = this.callFor(task);
    this.log(() => `is given ${name}`);
    this.#unfinished.set(task, []);
    task.submittedAt = this.now;
    task.preferred = this.node;
    this.#noteCrowding(task);
    this.add(call, given as unknown as TaskCall, owner, parent, isPlaced);
    if (isPlaced) this.#locate(call);
    else call.readyAt = this.now;
    return call;
  }

  add(call: ServerCall, given: TaskCall, owner: number, parent?: Job, isAway = false): void {
    // Only calls of one task share a worker.
    if (given.isGuest && given.options.cpus === 0) Object.assign(given, { task: "light" });
    const number = given.actor !== undefined && !given.isGuest ? 0 : parent?.number;
    call.job = new Job(this.calls.size + 1, given, owner, number, this.state.jobs.get(number ?? 0));
    this.calls.set(call.job, call);
    this.emit({ type: "submit", job: call.job, isAway });
  }

  cancel(task: Task): void {
    const job = this.state.jobs.values().find(job => !job.call.isGuest && this.callOf(job).task === task);
    task.isCancelled ||= job !== undefined;
    if (job !== undefined) this.emit({ type: "cancel", job, isEnforced: false });
  }

  disconnect(owner: number): void {
    for (const job of [...this.state.jobs.values()]) {
      if (job.owner !== owner || job.call.actor !== undefined) continue;
      const call = this.callOf(job);
      // A guest can outlive its client only by mistake.
      if (call.guest === undefined) call.task.isCancelled = true;
      this.emit({ type: "cancel", job, isEnforced: true });
    }
    for (const { actor, guest } of this.actors)
      if (guest === undefined && actor.setup.client === owner) actor.dispose();
    this.exited.add(owner);
    this.queue.emit({ type: "disconnect", client: owner });
  }

  isComputing(task: Task): boolean {
    return this.queue.guests.values().some(call => call.task === task);
  }

  onStart(call: ServerCall): void {
    this.log(() => `runs ${call.task.name}`);
    call.hasStarted = true;
    this.starts++;
    const owner = call.task.home.server;
    const isAwaited = (job: Job) => job.node === this.node.id && owner.callOf(job).task === call.task;
    const isGivenUp = call.guest !== undefined && !owner.state.jobs.values().some(isAwaited);
    call.task.checkStart(this.node, call.version, isGivenUp);
    checkPlace(this, call);
    // A generator yields at once, unless it is about to throw.
    call.isSpent = call.program.isStream && call.thrown >= call.program.throws;
    call.task.hasYielded ||= call.isSpent;
    if (call.guest === undefined) call.task.isRead = call.isSpent;
    else this.queue.onGuestStart(call);
    this.checkBudgets();
    this.#checkMemory();
  }

  store(call: ServerCall, result: Result): "done" | "failed" {
    const { name, program } = call.task;
    check(result === "failure" || result === expectedOf(this.scenario, program), () => `wrong result: ${name}`);
    if (result === "failure" && call.result === undefined && call.hasStarted) call.task.checkError(call);
    call.end(result);
    for (const wake of call.waiters.splice(0)) this.after(0.05, wake);
    return result === "failure" ? "failed" : "done";
  }

  override callActor({ job }: ServerCall, { actor, ms }: Extract<Step, { type: "call" }>): Future {
    return this.cluster.actors[actor]!.invoke({ ms }, `job ${job.number} of ${this.epoch}`);
  }

  protected override get hosted(): Job[] {
    return [...this.actors].flatMap(({ process, placement }) => (process?.isAlive && placement?.job) || []);
  }

  override reserve({ program }: ServerCall): Future | undefined {
    if (this.now >= this.node.fullUntil || program.bytes === 0) return undefined;
    const space: Future = { waiters: [] };
    this.at(this.node.fullUntil, () => {
      space.result = 0;
      for (const wake of space.waiters.splice(0)) wake();
    });
    return space;
  }

  put(task: Task, result: Result): void {
    this.store(this.callFor(task), result);
  }

  /** A wait for a result on another node fetches it. */
  override whenStored(futures: readonly Future[], work: () => void): void {
    super.whenStored(futures, work);
    for (const [task, entry] of this.node.store) if (entry.waiters.length > 0) this.results.fetch(task);
  }

  onLostInput(need: Task): void {
    const { throttled, bytes } = this.state;
    for (const job of [...throttled.plainJobs(), ...bytes.holders]) {
      if (!this.callOf(job).task.needs.includes(need)) continue;
      this.#lostInputs.add(job);
      this.cluster.seen.add("input lost");
      this.emit({ type: "inputLost", job });
    }
  }

  override perform(effect: Effect): void {
    if (effect.type === "run") for (const job of effect.jobs) this.callOf(job).wasOnWorker = true;
    if (effect.type === "host") this.#onHost(this.callOf(effect.job));
    // A task that has waited for a worker in vain has used a retry.
    if (effect.type === "retry" && this.node.setup.breakage === "failsToStart")
      this.callOf(effect.job).task.interruptions++;
    if (effect.type === "retry") this.queue.emit(effect);
    else super.perform(effect);
  }

  #onHost(call: ServerCall): void {
    call.wasOnWorker = call.hasStarted = true;
    this.starts++;
    call.task.checkStart(this.node, call.version);
    checkPlace(this, call);
    for (const task of this.cluster.tasks.values()) this.#noteCrowding(task);
  }

  #noteCrowding(task: Task): void {
    if (task.runs.length > 0 && this.cluster.actors.length > 0)
      for (const node of this.cluster.nodes) if (isCrowdedOut(task, node)) task.crowdedNodes.add(node);
    const near = this.cluster.nodes[task.program.near ?? -1];
    if (near === undefined || task.submittedAt === Infinity) return;
    task.wasCrowdedOut ||= [near, task.home].some(node => task.fits(node) && isCrowdedOut(task, node));
  }

  /** The scheduler has a simulation of its own, so its state is validated only at the end of a turn. */
  protected override apply(event: Event): Effect[] {
    return handle(this.state, event, this.now);
  }

  protected resolve(job: Job): void {
    const { task, needs } = this.callOf(job);
    const report = () => {
      const inputs = [...new Set(task.needs)].map(need => ({
        key: need.name,
        bytes: need.program.bytes,
        isRemote: this.node.entryOf(need).result === undefined,
      }));
      this.emit({ type: "resolved", job, inputs, byteLimit: BYTE_LIMIT });
    };
    if (this.#lostInputs.has(job)) this.whenStored(needs, report);
    else report();
  }

  protected fetch(job: Job): void {
    this.#checkMemory();
    this.whenStored(this.callOf(job).needs, () => this.emit({ type: "fetched", job }));
  }

  protected withdraw(job: Job): void {
    this.queue.emit({ type: "cancel", job });
  }

  protected settle({ job, cause, worker }: Settlement): void {
    const call = this.callOf(job);
    const { task, guest } = call;
    this.cluster.endedAt = this.now;
    const resubmits = job.owner <= CLIENTS.length && task.isResubmittable && task.hasClient;
    const isLeft =
      this.isStopping && job.parent === undefined && (guest !== undefined || job.node !== undefined || resubmits);
    job.hasLeftResults = isLeft && (cause === "request" || cause === "closed");
    this.log(() => `ends ${task.name}: ${job.state} ${typeof cause === "object" ? cause.message : (cause ?? "")}`);
    // A stopping server does not wait for the next attempt of a task that has thrown.
    if (job.hasLeftResults && call.hasStarted && job.retries > 0) task.interrupt();
    if (cause !== undefined && !job.hasLeftResults) {
      if (!call.isVoid && call.result === undefined)
        task.checkFailure(cause, this, this.workers.get(worker!)?.hasCrashed === true);
      call.end("failure");
      this.store(call, "failure");
    }
    if (guest !== undefined) {
      this.queue.onGuestEnd(call);
      return;
    }
    task.endedAt = this.now;
    complete(task.ended);
    const isLost = typeof cause === "object" && cause.kind === "died";
    task.actor?.onJobEnd(call, isLost);
    task.actor?.host?.onJobEnd(call, isLost);
    task.isLeftRunning = job.hasLeftResults && !resubmits;
    if (this.queue.state.tasks.has(job)) this.queue.emit({ type: "closed", job, isKept: task.isLeftRunning });
    if (job.parent !== undefined && this.exited.has(job.owner))
      this.queue.emit({ type: "disconnect", client: job.owner });
    if (!job.hasLeftResults) this.results.onEnd(task, job);
    for (const wake of this.#unfinished.get(task) ?? []) this.after(0, wake);
    this.#unfinished.delete(task);
  }

  // The client submits its idempotent tasks again. The others are lost if the last server has died.
  #resubmit(task: Task): void {
    const { result, at } = this.node.entryOf(task);
    if (result !== undefined || at !== undefined) {
      complete(task.ended);
    } else if (task.isResubmittable && !task.isCancelled && task.hasClient) {
      task.resubmissions++;
      this.accept(task, task.client);
    } else {
      task.checkLoss({ cause: "notIdempotent" });
      this.put(task, "failure");
      complete(task.ended);
    }
  }

  // Waits for the tasks that compute the arguments, and then finds a node that has one.
  #locate(call: ServerCall): void {
    const { job, task } = call;
    const { node, queue } = this;
    const pending = task.needs.find(need => this.#unfinished.has(need));
    if (pending !== undefined) this.#unfinished.get(pending)!.push(() => this.#locate(call));
    if (pending !== undefined || isFinal(job.state)) return;
    const remote = call.needs.find(({ result, at }) => result === undefined && at !== undefined)?.at;
    const best = this.cluster.nodes[task.program.near ?? -1] ?? remote ?? node;
    const onLocated = () => {
      if (task.needs.length > 0) job.call.sizes = task.needs.map(({ program }) => program.bytes * BYTES_PER_UNIT);
      call.readyAt = this.now;
      task.preferred = best;
    };
    const located = () => {
      onLocated();
      queue.emit({ type: "located", job, node: best.id });
    };
    const isKnown = remote === undefined && task.program.stalls !== "locating";
    if (isKnown) onLocated();
    queue.lineUp(call);
    queue.emit({ type: "submit", job, node: isKnown ? best.id : undefined });
    if (task.program.stalls === "locating") this.after(STALL_MS, located);
    else if (remote !== undefined) this.cluster.network.request(this, remote, () => true, located);
  }

  // Blocked tasks may exceed the budget, because they may be waiting for the task that comes next.
  #checkMemory(): void {
    if (this.hasBlocked) return;
    const jobs = [...this.state.jobs.values()].filter(
      ({ state, cpus }) => state === "fetching" || (isOnWorker(state) && cpus > 0),
    );
    const needs = new Set(jobs.flatMap(job => this.callOf(job).task.needs));
    const bytes = needs.values().reduce((sum, { program }) => sum + program.bytes, 0);
    check(bytes <= STORE_BYTES, () => `over budget: ${bytes} bytes of arguments in one store`);
  }
}
