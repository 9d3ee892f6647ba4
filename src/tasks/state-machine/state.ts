import type { Cause, Effect } from "./events.ts";
import {
  holdsBytes,
  isFinal,
  isOnWorker,
  isPlain,
  isUnconfirmed,
  isWatched,
  type Job,
  type JobState,
  NO_INPUTS,
  type Pack,
  TRANSITIONS,
} from "./job.ts";
import { JobQueue } from "./job-queue.ts";
import { type ActorShare, type Amounts, blockersOf, InputBytes, type Needs, Resources } from "./resources.ts";
import type { Worker } from "./worker.ts";

export interface Config {
  /** The number of tasks that may compute at once. */
  readonly slots: number;
  /** The number of workers that stay when the pool is idle. */
  readonly minWorkers: number;
  /** With this many workers, tasks share them. It is exceeded only to avoid a deadlock. At least `slots`. */
  readonly maxWorkers?: number | undefined;
  /** How long a worker beyond `minWorkers` may be idle, in milliseconds. */
  readonly idleMs: number;
  readonly resources: Amounts;
  readonly maxTasksPerWorker: number;
  /** Limit on a worker's private memory, in bytes. */
  readonly maxMemory: number;
  /** How long a task with a timeout may wait for its module, in milliseconds. */
  readonly importMs: number;
  /** The only worker is the host's own thread. It cannot be killed or replaced, and runs jobs strictly in order. */
  readonly isInline: boolean;
  /** The pool belongs to a cluster node, so the effect "retry" lets the cluster choose where a job is tried again. */
  readonly isNode?: boolean;
  /** Once a client has `threshold` ready jobs, further ones are packed. Default: never. */
  readonly packing?: { readonly threshold: number; create(leader: Job): Pack } | undefined;
  /** Returns a number from 0 to 1, for jitter. */
  readonly random: () => number;
}

/** Everything that the scheduler knows. The queues, resources and counters all follow from the states of the jobs. */
export class State {
  readonly config: Config;
  /** The unfinished jobs by number, except those that are packed. */
  readonly jobs = new Map<number, Job>();
  /** The jobs that have a pack, and the number of jobs in those. */
  readonly leaders = new Set<Job>();
  packedCount = 0;
  /** The workers by ID, oldest first. */
  readonly workers = new Map<number, Worker>();
  /** Ready jobs that need a slot. */
  readonly ready: JobQueue;
  /** Ready jobs with `cpus: 0`. */
  readonly light = new JobQueue(() => false);
  readonly throttled = new JobQueue(() => true);
  readonly resources: Resources;
  readonly bytes = new InputBytes();
  /** The number of unfinished top-level jobs, including packed ones. */
  topLevelCount = 0;
  /** The unfinished jobs that place an actor, and the slots of those that are "hosting". */
  readonly actorJobs = new Set<Job>();
  actorSlots = 0;
  actorShares: readonly ActorShare[] = [];
  /** The number of delayed jobs that will need a slot. */
  delayedCount = 0;
  /** The number of jobs that have ended on a worker where they had a slot. */
  endedCount = 0;

  /** The time of the current event. */
  now = 0;
  /** The effects of the current event. */
  effects: Effect[] = [];
  /** When the next "tick" is due. */
  tickAt = Number.POSITIVE_INFINITY;

  minWorkers: number;
  lastWorker = 0;
  /** Consecutive workers that died before they were ready. */
  failedStarts = 0;
  /** No worker is started before this time. Infinite while the pool has given up, which lasts until the next job. */
  spawnAt = 0;
  isClosed = false;
  /** Since when no job has ended while others were queued, and `endedCount` at that time. */
  stall: { readonly since: number; readonly endedCount: number; isProbed: boolean } | undefined;
  hasReportedStall = false;

  constructor(config: Config) {
    this.config = config;
    this.minWorkers = config.minWorkers;
    this.resources = new Resources(config.resources, true);
    // Inline, a job that overtook an earlier one and then waited for its result would never finish.
    this.ready = new JobQueue(config.isInline ? () => true : job => isPlain(job.call));
  }

  /** The number of slots in use. It exceeds `Config.slots` for a while when blocked tasks resume. */
  get usedSlots(): number {
    let slots = this.actorSlots;
    for (const worker of this.workers.values()) slots += worker.slots;
    return slots;
  }

  /** The free slots that no queued job is about to take. None while a worker waits for store space. */
  get idleSlots(): number {
    const idle = this.config.slots - this.usedSlots - this.ready.size - this.throttled.size;
    return idle > 0 && !this.workers.values().some(({ isFull }) => isFull) ? idle : 0;
  }

  /** The next job to admit. Skips jobs that wait for an actor to stop, which could block the queue indefinitely. */
  get firstThrottled(): Job | undefined {
    if (this.throttled.size === 0) return undefined;
    return this.throttled.plainJobs().find(({ call }) => !this.isCrowdedOut(call.options));
  }

  /** Whether the pool has enough slots and resources in total to ever run a call. */
  canRun({ cpus = 1, resources }: Needs): boolean {
    return (cpus <= this.config.slots || this.config.isInline) && this.resources.lacking(resources) === undefined;
  }

  /** Whether actors hold so much that a call cannot start until one of them stops, which may be never. */
  isCrowdedOut(needs: Needs): boolean {
    if (this.actorJobs.size === 0 || this.config.isInline) return false;
    return !this.canRun(needs) || this.blockersOf(needs).length > 0;
  }

  blockersOf(needs: Needs): ActorShare[] {
    return blockersOf(needs, { cpus: this.config.slots, resources: this.config.resources }, this.actorShares);
  }

  /**
   * The only way to change a job's state. For "assigned", set `job.worker` first. `isFirst` puts it ahead in its queue.
   *
   * @throws Error if the table of transitions forbids the change, which is a bug in the scheduler
   */
  transition(job: Job, to: JobState, isFirst = false): void {
    const from = job.state;
    if (!(TRANSITIONS[from] as readonly JobState[]).includes(to))
      throw new Error(`The scheduler cannot move task "${job.call.task}" from ${from} to ${to}. Please report this.`);
    if (job.pack !== undefined) this.unpack(job);
    job.state = to;
    if (job.timerAt !== undefined) this.setTimer(job, undefined);
    this.#queueOf(job, from)?.remove(job);
    this.#queueOf(job, to)?.add(job, isFirst);
    if (job.cpus > 0) this.delayedCount += Number(to === "delayed") - Number(from === "delayed");
    if (job.worker !== 0) this.#updateWorker(job, from, to);
    else if (job.call.actor !== undefined) this.#updateActors(job, from, to);
    if (job.inputs.length > 0) this.#updateBytes(job, from, to);
    if (from === "new") this.#register(job);
    else if (isFinal(to)) this.#unregister(job);
  }

  /** Queues a new job in compact form, if it joins a long queue of plain jobs. Returns false otherwise. */
  pack(job: Job): boolean {
    const { packing } = this.config;
    const leader = packing && this.ready.lastOf(job, packing.threshold);
    if (leader === undefined || leader.isPreferred) return false;
    if (job.parent !== undefined || job.call.needs !== undefined || !isPlain(job.call)) return false;
    const pack = leader.pack ?? packing!.create(leader);
    if (!pack.add(job, this.now)) return false;
    if (leader.pack === undefined) this.leaders.add(leader);
    leader.pack = pack;
    this.#countPacked(leader, 1);
    return true;
  }

  /** Restores the jobs that are packed behind this one, if any. They keep their place in the queue. */
  unpack(leader: Job): void {
    const { pack } = leader;
    if (pack === undefined) return;
    leader.pack = undefined;
    this.leaders.delete(leader);
    this.#countPacked(leader, -pack.size);
    for (const job of pack.unpack()) this.transition(job, "ready");
  }

  #countPacked(leader: Job, change: number): void {
    this.ready.countPacked(leader, change);
    this.packedCount += change;
    this.topLevelCount += change;
  }

  /** Ends a job. Without a `cause`, its results are already stored. */
  settle(job: Job, to: "done" | "failed" | "cancelled", cause?: Cause, worker = this.workers.get(job.worker)): void {
    const from = job.state;
    this.transition(job, to);
    this.effects.push({ type: "settle", job, from, cause, worker });
  }

  /** Stops charging a job that is on a worker for its inputs. */
  releaseInputs(job: Job): void {
    this.bytes.release(job);
    job.inputs = NO_INPUTS;
    if (isUnconfirmed(job.state) && !isWatched(job)) this.workers.get(job.worker)!.watched--;
  }

  /** Sets the job's only timer, which the next transition clears. */
  setTimer(job: Job, ms: number | undefined): void {
    job.timerAt = ms === undefined ? undefined : this.now + ms;
    this.effects.push({ type: "setTimer", job, ms });
  }

  #queueOf(job: Job, state: JobState): JobQueue | undefined {
    if (state === "ready") return job.cpus === 0 ? this.light : this.ready;
    return state === "throttled" ? this.throttled : undefined;
  }

  #updateWorker(job: Job, from: JobState, to: JobState): void {
    const worker = this.workers.get(job.worker)!;
    if (isWatched(job)) worker.watched += Number(isUnconfirmed(to)) - Number(isUnconfirmed(from));
    const sign = Number(isOnWorker(to)) - Number(isOnWorker(from));
    if (sign === 0) return;
    this.resources.charge(job, sign);
    worker.expectedUs += sign * job.expectedUs;
    if (job.cpus === 0) worker.light += sign;
    if (job.isIsolated) worker.isolated += sign;
    if (sign > 0) {
      if (worker.jobs.size === 0) worker.since = this.now;
      if (job.cpus > (worker.wide?.cpus ?? 1)) worker.wide = job;
      worker.jobs.set(job.number, job);
    } else {
      worker.jobs.delete(job.number);
      if (worker.jobs.size === 0) worker.since = this.now;
      // Update the count before the worker's next report, or a job assigned in the meantime would count as blocked.
      worker.reportedBlocked = worker.blocked;
      // At the limit on processes, wide jobs share a worker.
      if (worker.wide === job) worker.wide = widestOf(worker);
      if (job.cpus > 0 && to !== "ready") this.endedCount++;
      job.worker = 0;
      job.isIsolated = false;
    }
  }

  #updateActors(job: Job, from: JobState, to: JobState): void {
    this.actorJobs[isFinal(to) ? "delete" : "add"](job);
    const sign = Number(to === "hosting") - Number(from === "hosting");
    if (sign === 0) return;
    this.resources.charge(job, sign);
    this.actorSlots += sign * job.cpus;
    this.actorShares = sharesOf(this.actorJobs);
  }

  #updateBytes(job: Job, from: JobState, to: JobState): void {
    if (holdsBytes(to)) {
      if (!holdsBytes(from)) this.bytes.acquire(job);
    } else if (to !== "throttled") {
      if (holdsBytes(from)) this.bytes.release(job);
      job.inputs = NO_INPUTS;
    }
  }

  #register(job: Job): void {
    this.jobs.set(job.number, job);
    if (job.parent === undefined) {
      this.topLevelCount++;
      return;
    }
    const parent = this.jobs.get(job.parent);
    if (parent === undefined) return;
    parent.children ??= new Set();
    parent.children.add(job);
  }

  #unregister(job: Job): void {
    this.jobs.delete(job.number);
    if (job.parent === undefined) this.topLevelCount--;
    else this.jobs.get(job.parent)?.children?.delete(job);
  }
}

function widestOf({ jobs }: Worker): Job | undefined {
  return [...jobs.values()].filter(({ cpus }) => cpus > 1).sort((a, b) => b.cpus - a.cpus)[0];
}

function sharesOf(jobs: Iterable<Job>): ActorShare[] {
  const shares = new Map<string, { label: string; cpus: number; resources: Record<string, number> }>();
  for (const { state, cpus, call } of jobs) {
    const { task, actor, options } = call;
    if (state !== "hosting" || (cpus === 0 && options.resources === undefined)) continue;
    const label = `actor "${task}"${actor!.plan.name ? ` named "${actor!.plan.name}"` : ""}`;
    const share = shares.getOrInsert(label, { label, cpus: 0, resources: {} });
    share.cpus += cpus;
    for (const [name, n] of Object.entries(options.resources ?? {}))
      share.resources[name] = (share.resources[name] ?? 0) + n;
  }
  return [...shares.values()];
}
