import { now, startTimeout, type Timeout } from "../../base/clock.ts";
import { race } from "../../base/race.ts";
import type { Job } from "../../tasks/scheduler/job.ts";
import type { Scheduler } from "../../tasks/scheduler/scheduler.ts";
import type { NodeService } from "../node-service.ts";
import { FREE_WORKER_TIMEOUT_MS, OFFER_DELAY_MS, PEER_RETRY_MS } from "../timeouts.ts";
import type { RemoteDispatcher } from "./remote-dispatcher.ts";
import type { RemoteExecutor } from "./remote-executor.ts";
import { ASK_LOAD, checkLoad, type Load, TaskPath } from "./task-messages.ts";

/** A node that finishes its jobs within this time gets more at once, because the messages take longer than the jobs. */
const QUICK_MS = 20;
const MOST_AHEAD = 64;

/** The load of a node that takes no tasks. */
export const NO_LOAD: Load = { workers: 0, free: 0, idle: 0 };

/** A node, and the jobs whose parameters it has. */
class Target {
  /** In order. Cancelled ones leave when their turn comes. */
  readonly jobs = new Set<Job>();
  /** Since when it has had no worker for them. */
  fullSince = Number.POSITIVE_INFINITY;
  /** The jobs that it gets for each free worker. */
  ahead = 1;
  /** When it got jobs for all of its free workers last. */
  filledAt = Number.NEGATIVE_INFINITY;
  /** Ends the pause before the next look at it. */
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

/** Gives jobs to nodes as their workers become free. A job stays here until then, because it cannot leave the queue of another node. */
export class Offers {
  readonly #node: NodeService;
  readonly #scheduler: Scheduler;
  readonly #away: RemoteDispatcher;
  readonly #guests: RemoteExecutor;
  /** The nodes that are looked at, as long as any job waits. */
  readonly #targets = new Map<string, Target>();
  readonly #workers = new Map<string, number>();
  #timer: Timeout | undefined;
  /** The scheduler's queue has had jobs for `OFFER_DELAY_MS`. */
  #isQueueDue = false;
  #isStopped = false;

  constructor(node: NodeService, scheduler: Scheduler, away: RemoteDispatcher, guests: RemoteExecutor) {
    this.#node = node;
    this.#scheduler = scheduler;
    this.#away = away;
    this.#guests = guests;
  }

  /** The workers of all other nodes. */
  get otherWorkers(): number {
    return this.#workers.values().reduce((sum, count) => sum + count, 0);
  }

  get ownLoad(): Load {
    const { arriving } = this.#guests;
    const [free, idle] = [0, OFFER_DELAY_MS].map(ms => Math.max(0, this.#scheduler.idleFor(ms) - arriving));
    return { workers: this.#scheduler.workers.size, free: free!, idle: idle! };
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Takes a job whose parameters are on another node. */
  add(job: Job, node: string): void {
    const target = this.#targetOf(node);
    target.jobs.add(job);
    if (target.jobs.size === 1) target.wake();
    this.onWaiting();
  }

  /** Jobs may wait that other nodes could run. */
  onWaiting(): void {
    this.#timer ??= startTimeout(() => {
      this.#timer = undefined;
      this.#isQueueDue = this.#scheduler.waitingCount > 0;
      if (this.#hasJobs) for (const node of [this.#node.number, ...this.#node.others]) this.#targetOf(node);
    }, OFFER_DELAY_MS).unref();
  }

  /** A node has finished jobs of this one. */
  onDone(node: string): void {
    const target = this.#targets.get(node);
    if (target === undefined) return;
    if (target.jobs.size > 0) target.wake();
    else startTimeout(() => target.wake(), OFFER_DELAY_MS).unref();
  }

  /** Takes note of nodes that have come or left. */
  update(living: ReadonlySet<string>): void {
    for (const node of this.#workers.keys()) if (!living.has(node)) this.#workers.delete(node);
    for (const node of living) if (!this.#workers.has(node)) void this.#loadOf(node);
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

  // Each node has its own loop, so that one that does not answer delays no other.
  async #serve(node: string, target: Target): Promise<void> {
    const isOwn = node === this.#node.number;
    while (!this.#isStopped && this.#hasJobs && (isOwn || this.#node.others.includes(node))) {
      const { promise, resolve } = Promise.withResolvers<void>();
      target.wake = resolve;
      const load = isOwn ? this.ownLoad : await this.#loadOf(node);
      const jobs = this.#takeOwn(node, target, load);
      jobs.push(...this.#takeOthers(node, load.idle - jobs.length));
      const queued = isOwn ? [] : this.#takeQueued(node, load.idle - jobs.length);
      if (isOwn) this.#keep(jobs);
      else await this.#send(node, jobs, queued);
      await race(promise, { timeoutMs: isOwn ? OFFER_DELAY_MS : PEER_RETRY_MS });
    }
    this.#targets.delete(node);
    this.#keep(target.take(Number.POSITIVE_INFINITY));
  }

  // The jobs whose parameters the node has.
  #takeOwn(node: string, target: Target, { workers, free }: Load): Job[] {
    // They would wait as long as all other workers are busy.
    if (workers === 0) this.#keep(target.take(Number.POSITIVE_INFINITY));
    const time = now();
    if (free > 0) target.ahead = time - target.filledAt < QUICK_MS ? Math.min(MOST_AHEAD, target.ahead * 2) : 1;
    const isOverdue = time - target.fullSince > FREE_WORKER_TIMEOUT_MS;
    const turns = isOverdue ? workers - this.#away.jobCountOf(node) : 0;
    const jobs = target.take(Math.max(free * target.ahead, turns));
    if (target.jobs.size === 0) return jobs;
    if (free > 0) target.filledAt = time;
    target.fullSince = Math.min(target.fullSince, time);
    return jobs;
  }

  // Jobs that wait for other nodes.
  #takeOthers(node: string, count: number): Job[] {
    const isPossible = (job: Job) => node === this.#node.number || this.#canSend(node, job);
    const jobs: Job[] = [];
    for (const other of this.#targets.values())
      if (now() - other.fullSince >= OFFER_DELAY_MS) jobs.push(...other.take(count - jobs.length, isPossible));
    if (this.#scheduler.waitingCount === 0) this.#isQueueDue = false;
    return jobs;
  }

  #takeQueued(node: string, count: number): Job[] {
    return this.#isQueueDue ? this.#scheduler.takeAway(count, job => this.#canSend(node, job)) : [];
  }

  // The node of a guest expects its result here.
  #canSend(node: string, job: Job): boolean {
    return this.#away.isPossible(node, job) && !this.#guests.has(job);
  }

  // Jobs of the queue that the node does not take get their places back, ahead of later ones.
  async #send(node: string, jobs: readonly Job[], queued: readonly Job[]): Promise<void> {
    const back = new Set(await this.#away.send(node, [...jobs, ...queued]));
    for (const job of queued.toReversed()) if (back.delete(job)) this.#scheduler.keep(job, { isFirst: true });
    this.#keep([...back]);
  }

  #keep(jobs: readonly Job[]): void {
    for (const job of jobs) this.#scheduler.keep(job);
    if (jobs.length > 0) this.onWaiting();
  }

  async #loadOf(node: string): Promise<Load> {
    if (!this.#node.isDirectoryAvailable) return NO_LOAD;
    const load = await this.#node
      .ask(node, TaskPath.IDLE, ASK_LOAD)
      .then(checkLoad)
      .catch(() => NO_LOAD);
    // Nobody asks again when an absent node is back.
    if (load.workers > 0 || !this.#workers.has(node)) this.#workers.set(node, load.workers);
    return load;
  }
}
