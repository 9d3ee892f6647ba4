import { now, startTimeout, type Timeout } from "../../base/clock.ts";
import { race } from "../../base/race.ts";
import type { Job } from "../../tasks/core/job.ts";
import type { Scheduler } from "../../tasks/scheduler/scheduler.ts";
import type { NodeService } from "../node-service.ts";
import { FREE_WORKER_TIMEOUT_MS, OFFER_DELAY_MS, PEER_RETRY_MS } from "../timeouts.ts";
import type { RemoteDispatcher } from "./remote-dispatcher.ts";
import type { RemoteExecutor } from "./remote-executor.ts";
import { ASK_LOAD, checkLoad, type Load, TaskPath } from "./task-messages.ts";

/** If a node finishes a batch of jobs within this time, its next batch is larger, to amortize the messaging. */
const QUICK_MS = 20;
const MAX_AHEAD = 64;

/** The load reported by a node that accepts no tasks. */
export const NO_LOAD: Load = { workers: 0, free: 0, idle: 0 };

/** A node, and the jobs that should preferably run on it because it holds their arguments. */
class Target {
  /** In submission order. Cancelled jobs are removed when they reach the front. */
  readonly jobs = new Set<Job>();
  /** When these jobs first found all of the node's workers busy. Infinity if they have not. */
  fullSince = Number.POSITIVE_INFINITY;
  /** How many jobs to send for each free worker of the node. */
  ahead = 1;
  /** When the node was last sent jobs for all of its free workers. */
  filledAt = Number.NEGATIVE_INFINITY;
  /** Triggers the next poll of this node immediately. */
  wake: () => void = () => undefined;

  take(count: number, isPossible: (job: Job) => boolean = () => true): Job[] {
    const taken: Job[] = [];
    for (const job of this.jobs) {
      if (job.state === "away" && (taken.length >= count || !isPossible(job))) break;
      this.jobs.delete(job);
      if (job.state === "away") taken.push(job);
    }
    if (this.jobs.size === 0) this.fullSince = Number.POSITIVE_INFINITY;
    return taken;
  }
}

/**
 * Hands jobs to nodes as their workers become free. Jobs wait here until then, because a job queued on another node
 * cannot be taken back.
 */
export class Offers {
  readonly #node: NodeService;
  readonly #scheduler: Scheduler;
  readonly #dispatcher: RemoteDispatcher;
  readonly #executor: RemoteExecutor;
  /** The nodes whose load is being polled. Polling continues as long as any job is waiting for a worker. */
  readonly #targets = new Map<string, Target>();
  readonly #workers = new Map<string, number>();
  #timer: Timeout | undefined;
  /** Whether jobs have waited in the local queue for `OFFER_DELAY_MS`, after which other nodes may take them. */
  #isQueueDue = false;
  #isStopped = false;

  constructor(node: NodeService, scheduler: Scheduler, dispatcher: RemoteDispatcher, executor: RemoteExecutor) {
    this.#node = node;
    this.#scheduler = scheduler;
    this.#dispatcher = dispatcher;
    this.#executor = executor;
  }

  /** Total workers on all other nodes. */
  get otherWorkers(): number {
    return this.#workers.values().reduce((sum, count) => sum + count, 0);
  }

  get ownLoad(): Load {
    const { arriving } = this.#executor;
    const [free, idle] = [0, OFFER_DELAY_MS].map(ms => Math.max(0, this.#scheduler.idleFor(ms) - arriving));
    return { workers: this.#scheduler.slots, free: free!, idle: idle! };
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Queues a job for the node that holds its arguments. */
  add(job: Job, node: string): void {
    const target = this.#targetOf(node);
    target.jobs.add(job);
    if (target.jobs.size === 1) target.wake();
    this.onWaiting();
  }

  /** Starts polling peers for idle workers after a short delay. Call it whenever a job may have been queued. */
  onWaiting(): void {
    this.#timer ??= startTimeout(() => {
      this.#timer = undefined;
      this.#isQueueDue = this.#scheduler.waitingCount > 0;
      if (this.#hasJobs) for (const node of [this.#node.number, ...this.#node.peerIds]) this.#targetOf(node);
    }, OFFER_DELAY_MS).unref();
  }

  /** Polls a peer early, because it has just finished jobs from this node and may have room for more. */
  onDone(node: string): void {
    const target = this.#targets.get(node);
    if (target === undefined) return;
    if (target.jobs.size > 0) target.wake();
    else startTimeout(() => target.wake(), OFFER_DELAY_MS).unref();
  }

  /** Updates the per-node worker counts after nodes have joined or left. `live` lists the current nodes. */
  update(live: ReadonlySet<string>): void {
    for (const node of this.#workers.keys()) if (!live.has(node)) this.#workers.delete(node);
    for (const node of live) if (!this.#workers.has(node)) void this.#loadOf(node);
    this.onWaiting();
  }

  get #hasJobs(): boolean {
    return this.#scheduler.waitingCount > 0 || this.#targets.values().some(({ jobs }) => jobs.size > 0);
  }

  #targetOf(node: string): Target {
    const known = this.#targets.get(node);
    if (known !== undefined) return known;
    const target = new Target();
    this.#targets.set(node, target);
    queueMicrotask(() => void this.#serve(node, target));
    return target;
  }

  // Polls one node's load and sends it jobs. Each node has its own loop, so that a slow node delays no others.
  async #serve(node: string, target: Target): Promise<void> {
    const isOwn = node === this.#node.number;
    while (!this.#isStopped && this.#hasJobs && (isOwn || this.#node.peerIds.includes(node))) {
      const { promise, resolve } = Promise.withResolvers<void>();
      target.wake = resolve;
      const load = isOwn ? this.ownLoad : await this.#loadOf(node);
      const jobs = this.#takeOwn(node, target, load);
      jobs.push(...this.#takeOthers(node, load.idle - jobs.length));
      const queued = isOwn ? [] : this.#takeQueued(node, load.idle - jobs.length);
      if (isOwn) this.#runLocally(jobs);
      else await this.#send(node, jobs, queued);
      await race(promise, { timeoutMs: isOwn ? OFFER_DELAY_MS : PEER_RETRY_MS });
    }
    this.#targets.delete(node);
    this.#runLocally(target.take(Number.POSITIVE_INFINITY));
  }

  // Dequeues the jobs whose arguments are on `node`, as many as its current load allows.
  #takeOwn(node: string, target: Target, { workers, free }: Load): Job[] {
    // The node accepts no tasks. Run its jobs locally; otherwise they would wait until some worker is idle.
    if (workers === 0) this.#runLocally(target.take(Number.POSITIVE_INFINITY));
    const time = now();
    if (free > 0) target.ahead = time - target.filledAt < QUICK_MS ? Math.min(MAX_AHEAD, target.ahead * 2) : 1;
    const isOverdue = time - target.fullSince > FREE_WORKER_TIMEOUT_MS;
    const turns = isOverdue ? workers - this.#dispatcher.jobCountOf(node) : 0;
    const jobs = target.take(Math.max(free * target.ahead, turns));
    if (target.jobs.size === 0) return jobs;
    if (free > 0) target.filledAt = time;
    target.fullSince = Math.min(target.fullSince, time);
    return jobs;
  }

  // Dequeues up to `count` jobs for `node` from among those that are waiting for another, busy node.
  #takeOthers(node: string, count: number): Job[] {
    const isPossible = (job: Job) => node === this.#node.number || this.#canSend(node, job);
    const jobs: Job[] = [];
    for (const other of this.#targets.values())
      if (now() - other.fullSince >= OFFER_DELAY_MS) jobs.push(...other.take(count - jobs.length, isPossible));
    if (this.#scheduler.waitingCount === 0) this.#isQueueDue = false;
    return jobs;
  }

  #takeQueued(node: string, count: number): Job[] {
    return this.#isQueueDue ? this.#scheduler.takeForRemote(count, job => this.#canSend(node, job)) : [];
  }

  // Whether a job may go to `node`. Jobs received from a peer stay here, where that peer expects the result.
  #canSend(node: string, job: Job): boolean {
    return this.#dispatcher.isPossible(node, job) && !this.#executor.has(job);
  }

  // Sends jobs to a node. Rejected jobs run locally; those from `queued` return to the front of the local queue.
  async #send(node: string, jobs: readonly Job[], queued: readonly Job[]): Promise<void> {
    const rejected = new Set(await this.#dispatcher.send(node, [...jobs, ...queued]));
    for (const job of queued.toReversed()) if (rejected.delete(job)) this.#scheduler.runLocally(job, { isFirst: true });
    this.#runLocally([...rejected]);
  }

  #runLocally(jobs: readonly Job[]): void {
    for (const job of jobs) this.#scheduler.runLocally(job);
    if (jobs.length > 0) this.onWaiting();
  }

  async #loadOf(node: string): Promise<Load> {
    if (!this.#node.isDirectoryAvailable) return NO_LOAD;
    const load = await this.#node
      .request(node, TaskPath.IDLE, ASK_LOAD)
      .then(checkLoad)
      .catch(() => NO_LOAD);
    // Don't overwrite a known worker count with 0, which only means that the node accepts no tasks at the moment.
    if (load.workers > 0 || !this.#workers.has(node)) this.#workers.set(node, load.workers);
    return load;
  }
}
