/** One run of a node's server. Follows TaskHost, ClusterTasks and ServedTasks. */

import type { Derivation } from "../../../src/cluster/lineage/graph.ts";
import type { Guest, Member } from "../../../src/cluster/tasks/core/events.ts";
import { isQuiet } from "../../../src/cluster/tasks/core/machine.ts";
import { fits } from "../../../src/cluster/tasks/core/routing.ts";
import { LAST_REPORTS_TIMEOUT_MS } from "../../../src/cluster/timeouts.ts";
import type { Amounts } from "../../../src/tasks/core/budgets.ts";
import type { Effect } from "../../../src/tasks/core/events.ts";
import { isFinal, isOnWorker, Job } from "../../../src/tasks/core/job.ts";
import type { TaskCall } from "../../../src/tasks/protocol/task-call.ts";
import type { Timer } from "../../tasks/simulator/clock.ts";
import { check, type Future, Pool, type Result, type Settlement } from "../../tasks/simulator/pool.ts";
import { BYTE_LIMIT, expectedOf, type Program } from "../../tasks/simulator/scenario.ts";
import { ServerCall } from "./call.ts";
import type { Cluster } from "./cluster.ts";
import type { Node } from "./node.ts";
import { Queue } from "./queue.ts";
import { type Lease, RENEWAL_MS } from "./redis.ts";
import { Results } from "./results.ts";
import { type ClusterProgram, STORE_BYTES } from "./scenario.ts";
import { Task } from "./task.ts";

/** The scheduler's number for the client on the node. */
export const CLIENT = 1;

const GPU: Amounts = { gpu: 1 };

export class Server extends Pool<ServerCall> {
  readonly cluster: Cluster;
  readonly queue: Queue;
  readonly results: Results;
  /** The other nodes, as of the last renewal. */
  readonly #peers = new Map<Node, Pick<Lease, "member" | "isRestarting">>();
  /** The callbacks that wait for the end of an own task. */
  readonly #unfinished = new Map<Task, (() => void)[]>();
  /** The jobs that must wait for an argument to be recomputed. */
  readonly #lostInputs = new WeakSet<Job>();
  isAlive = true;
  hasJoined = false;
  isStopping = false;
  lastClient = CLIENT;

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
      resources: setup.hasGpu ? GPU : {},
      isNode: true,
      ...limits,
    };
    const scenario = { config, calls: cluster.scenario.calls, importMs: { a: 0, b: 5 }, failedStarts: 0 };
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

  /** One turn of the event loop. */
  turn(work: () => void): void {
    work();
    if (!this.isAlive) return;
    if (this.dispatch()) this.queue.dispatchSoon();
    this.queue.validate();
  }

  log(describe: () => string | undefined): void {
    this.cluster.trace?.add(this.now, this.node.id, describe());
  }

  // The life of the server.

  get takesRequests(): boolean {
    return this.isAlive && this.hasJoined && !this.isStopping && this.now >= this.node.pausedUntil;
  }

  start(): void {
    const { defect } = this.node.setup;
    this.log(() => "starts");
    this.announce();
    this.after(0, () => {
      if (defect !== "noWorkers") this.emit({ type: "tick" });
      this.hasJoined = true;
      this.#renew();
      for (const task of this.node.tasks) this.#resubmit(task);
    });
    if (defect !== "wrongSecret" && defect !== "unreachable") return;
    this.after(this.random(300), () => {
      this.queue.problem = defect;
      this.queue.update();
    });
  }

  setDraining(isDraining: boolean): void {
    this.queue.emit({ type: "drain", isDraining });
    this.announce();
  }

  /** SIGTERM. */
  stop(then: () => void): void {
    const { jobs } = this.state;
    this.isStopping = true;
    this.setDraining(true);
    for (const job of [...jobs.values()])
      if (!isOnWorker(job.state) && job.node === undefined && !jobs.has(job.parent ?? 0))
        this.emit({ type: "cancel", job, isEnforced: false });
    this.poll(
      () => jobs.size === 0,
      this.cluster.scenario.shutdownMs,
      () => {
        for (const job of jobs.values())
          if (this.callOf(job).hasStarted || job.node !== undefined) this.callOf(job).task.interruptions++;
        this.emit({ type: "close" });
        this.poll(
          () => isQuiet(this.queue.state),
          LAST_REPORTS_TIMEOUT_MS,
          isDelivered => {
            if (!isDelivered && this.cluster.isDisrupted) this.cluster.losses++;
            this.queue.streams.close();
            if (this.node.reachesRedis) this.announce(true);
            this.exit();
            then();
          },
        );
      },
    );
  }

  exit(): void {
    this.log(() => "exits");
    this.isAlive = false;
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
    const { isDraining, problem } = this.queue.state;
    const workers = node.setup.defect === "noWorkers" ? 0 : node.setup.slots;
    const isActive = workers > 0 && !isDraining;
    const known = leases.get(node)?.member;
    const isSame = known?.epoch === epoch && known.isActive === isActive && known.problem === problem;
    const { resources } = this.state.config;
    const member: Member = isSame
      ? known
      : { id: node.id, name: node.id, epoch, isActive, workers, resources, problem };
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
      this.accept(task, owner, parent);
    }
  }

  accept(task: Task, owner: number, parent?: Job): void {
    this.results.onSubmit(task);
    this.place(task, owner, parent);
  }

  place(task: Task, owner: number, parent?: Job): void {
    const { name, program, needs } = task;
    const { module, options, near, isStream: stream } = program;
    const given = { task: name, module, options, stream, near, needs: needs.length > 0 ? [] : undefined };
    const canRun = fits({ workers: this.node.setup.slots, resources: this.state.config.resources }, options);
    const isPlaced = needs.length > 0 || near !== undefined || !canRun || this.queue.state.locating.has(owner);
    const call = this.callFor(task);
    this.log(() => `is given ${name}`);
    this.#unfinished.set(task, []);
    this.add(call, given as unknown as TaskCall, owner, parent, isPlaced);
    if (isPlaced) this.#locate(call);
  }

  add(call: ServerCall, given: TaskCall, owner: number, parent?: Job, isAway = false): void {
    // Only calls of one task share a worker.
    if (given.isGuest && given.options.cpus === 0) Object.assign(given, { task: "light" });
    call.job = new Job(this.calls.size + 1, given, owner, parent?.number, this.state.jobs.get(parent?.number ?? 0));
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
      if (job.owner !== owner) continue;
      const call = this.callOf(job);
      // A guest can outlive its client only by mistake.
      if (call.guest === undefined) call.task.isCancelled = true;
      this.emit({ type: "cancel", job, isEnforced: true });
    }
    this.queue.emit({ type: "disconnect", client: owner });
  }

  isComputing(task: Task): boolean {
    return this.queue.guests.values().some(call => call.task === task);
  }

  onStart(call: ServerCall): void {
    this.log(() => `runs ${call.task.name}`);
    call.hasStarted = true;
    call.task.checkStart();
    this.checkBudgets();
    this.#checkMemory();
  }

  store(call: ServerCall, result: Result): "done" | "failed" {
    const { name, program } = call.task;
    check(result === "failure" || result === expectedOf(this.scenario, program), () => `wrong result: ${name}`);
    call.end(result);
    for (const wake of call.waiters.splice(0)) this.after(0.05, wake);
    return result === "failure" ? "failed" : "done";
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

  override perform(effect: Effect): void {
    if (effect.type === "retry") this.queue.emit(effect);
    else super.perform(effect);
  }

  protected withdraw(job: Job): void {
    this.queue.emit({ type: "cancel", job });
  }

  protected settle({ job, cause, worker }: Settlement): void {
    const call = this.callOf(job);
    const { task, guest } = call;
    this.cluster.endedAt = this.now;
    const resubmits = job.owner <= CLIENT && task.isResubmittable && !this.node.hasNoClient;
    const isLeft =
      this.isStopping && job.parent === undefined && (guest !== undefined || job.node !== undefined || resubmits);
    job.hasLeftResults = isLeft && (cause === "request" || cause === "closed");
    this.log(() => `ends ${task.name}: ${job.state} ${typeof cause === "object" ? cause.message : (cause ?? "")}`);
    // A stopping server does not wait for the next attempt of a task that has thrown.
    if (job.hasLeftResults && call.hasStarted && job.retries > 0) task.interruptions++;
    if (cause !== undefined && !job.hasLeftResults) {
      if (!call.isVoid && call.result === undefined)
        task.checkFailure(cause, this, this.workers.get(worker!)?.hasCrashed === true);
      this.store(call, "failure");
    }
    if (guest !== undefined) {
      this.queue.onGuestEnd(call);
      return;
    }
    if (this.queue.state.tasks.has(job))
      this.queue.emit({ type: "closed", job, isKept: job.hasLeftResults && !resubmits });
    if (!job.hasLeftResults) this.results.onEnd(task, job);
    for (const wake of this.#unfinished.get(task) ?? []) this.after(0, wake);
    this.#unfinished.delete(task);
  }

  // The client submits its idempotent tasks again. The others are lost if the last server has died.
  #resubmit(task: Task): void {
    const { result, at } = this.node.entryOf(task);
    if (result !== undefined || at !== undefined) return;
    if (task.isResubmittable && !task.isCancelled && !this.node.hasNoClient) {
      task.resubmissions++;
      this.accept(task, CLIENT);
    } else {
      task.checkLoss({ cause: "notIdempotent" });
      this.put(task, "failure");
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
    const best = (this.cluster.nodes[task.program.near ?? -1] ?? remote ?? node).id;
    queue.emit({ type: "submit", job, node: remote === undefined ? best : undefined });
    if (remote !== undefined)
      this.cluster.network.request(
        this,
        remote,
        () => true,
        () => queue.emit({ type: "located", job, node: best }),
      );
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
