import type { Effect, Event } from "../../../../src/tasks/state-machine/events.ts";
import type { Job, JobState } from "../../../../src/tasks/state-machine/job.ts";
import type { Worker } from "../../../../src/tasks/state-machine/worker.ts";
import { WORKER_START_RETRY_MS } from "../../../../src/tasks/timeouts.ts";
import { Property, sum } from "./property.ts";

/** The documented limits. They are repeated here, so that a change to one in the sources is noticed. */
export const LIMITS = {
  extraWorkers: 128,
  isolationWorkers: 16,
  solitaryJobs: 8,
  ahead: 64,
  consumers: 4,
  unstored: 8,
  starts: 3,
  deaths: 10,
  limitWaitMs: 10_000,
};

/** What a worker has reported, and what it has been told. */
export class Member {
  isReady = false;
  /** There is a reason to replace it. */
  isRetired = false;
  /** A function or an import in it has outlived its grace period. */
  isDoomed = false;
  stoppedBy: "stop" | "kill" | undefined;
  blockedCount = 0;
  /** Its blocked tasks wait for space for their results, and not inside their functions. */
  isVacant = false;
  isThreadBlocked = false;
  isFull = false;
  /** The jobs that it was sent and has not given back. */
  received = 0;
  /** The versions of the code that it was sent. */
  readonly files = new Set<string | undefined>();
  /** When it last reported, or got its first job, or lost its last. */
  since = 0;

  constructor(readonly worker: Worker) {}

  get jobs(): Job[] {
    return [...this.worker.jobs.values()];
  }

  get isEmpty(): boolean {
    return this.worker.jobs.size === 0;
  }

  get isInService(): boolean {
    return !this.isRetired && !this.isDoomed && this.stoppedBy === undefined;
  }

  /** The number of its jobs that take a slot unless they are blocked. */
  get heavy(): number {
    let count = 0;
    for (const { cpus } of this.worker.jobs.values()) if (cpus > 0) count++;
    return count;
  }

  /** Whether one of its jobs needs a CPU. */
  get isBusy(): boolean {
    return this.heavy > this.blockedCount;
  }

  /** Whether a job may be waiting behind another one. */
  get hasQueue(): boolean {
    return this.heavy > 1 && this.isBusy && this.stoppedBy === undefined;
  }

  get hasIdleJobs(): boolean {
    return this.heavy < this.worker.jobs.size || (this.blockedCount > 0 && !this.isEmpty);
  }

  get hasWaitingTasks(): boolean {
    return this.heavy < this.worker.jobs.size || (this.hasIdleJobs && !this.isVacant);
  }

  /** The slots that it uses. Its tasks share one thread. */
  get load(): number {
    if (this.isThreadBlocked || !this.isBusy) return 0;
    if (this.worker.phase === "retiring" && this.isVacant && this.blockedCount >= LIMITS.unstored) return 0;
    let load = 1;
    if (this.blockedCount === 0) for (const { cpus } of this.worker.jobs.values()) load = Math.max(load, cpus);
    return load;
  }

  canLoad({ call }: Job): boolean {
    return this.files.size === 0 || this.files.has(call.file);
  }
}

/** Follows the workers and the queue for the other properties. It checks nothing itself. */
export class Roster extends Property {
  readonly members = new Map<Worker, Member>();
  minWorkers = this.world.scenario.config.minWorkers;
  isClosed = false;
  /** Consecutive workers that died before they were ready. */
  failedStarts = 0;
  /** Until then, starting a worker would probably fail again. */
  backoffUntil = 0;
  /** Workers cannot start, and no job has asked for one since. */
  hasGivenUp = false;
  /** The current event shows that workers cannot start. */
  givesUp = false;

  get all(): Member[] {
    return [...this.members.values()];
  }

  /** The slots that no actor holds. */
  get slots(): number {
    return this.world.scenario.config.slots - sum(this.world.jobsIn("hosting"), ({ cpus }) => cpus);
  }

  get freeSlots(): number {
    return this.slots - sum(this.members.values(), ({ load }) => load);
  }

  get isAtLimit(): boolean {
    return this.members.size >= this.world.scenario.config.slots + LIMITS.extraWorkers;
  }

  get maxWorkers(): number {
    return this.world.scenario.config.maxWorkers ?? Infinity;
  }

  /** At the pool's own limit, a worker starts only if none of the others can be expected to make room. */
  get mustWaitForRoom(): boolean {
    if (this.members.size < this.maxWorkers) return false;
    const mayFinish = ({ load, since }: Member) => load > 0 && this.world.now - since < LIMITS.limitWaitMs;
    return this.all.some(one => (!one.isReady && one.isInService) || one.stoppedBy !== undefined || mayFinish(one));
  }

  get mayStartWorkers(): boolean {
    return !this.isAtLimit && !this.mustWaitForRoom && !this.isClosed && this.world.now >= this.backoffUntil;
  }

  get failsToStart(): boolean {
    return this.failedStarts >= LIMITS.starts && this.world.now < this.backoffUntil;
  }

  get starting(): number {
    return sum(this.members.values(), member => !member.isReady && member.isInService);
  }

  /** The ready jobs whose resources are free, and that fit beside the actors. */
  get runnable(): Job[] {
    const { isInline } = this.world.scenario.config;
    return this.world.jobsIn("ready").filter(job => this.hasResources(job) && (job.cpus <= this.slots || isInline));
  }

  /** Next to a blocked task, a wide job counts as one slot, but the dispatch that has sent it there reserved all. */
  get hasHiddenWideJob(): boolean {
    return this.all.some(member => member.blockedCount > 0 && member.jobs.some(({ cpus }) => cpus > 1));
  }

  of(job: Job): Member {
    return this.members.get(this.workerOf(job))!;
  }

  accepts(member: Member): boolean {
    const isOpen = !member.isDoomed && member.stoppedBy === undefined && (!member.isRetired || this.isAtLimit);
    return isOpen && member.isReady && !member.isThreadBlocked;
  }

  /** The throttled jobs that fit beside the actors. */
  get admissible(): Job[] {
    return this.world.jobsIn("throttled").filter(job => job.cpus <= this.slots && this.hasResources(job, []));
  }

  hasResources({ call: { options } }: Job, members = this.all): boolean {
    if (options.resources === undefined) return true;
    const holders = [...members.flatMap(({ jobs }) => jobs), ...this.world.jobsIn("hosting")];
    return Object.entries(options.resources).every(([name, amount]) => {
      const used = sum(holders, ({ call }) => call.options.resources?.[name] ?? 0);
      return used + amount <= this.world.scenario.config.resources[name]! + 1e-6;
    });
  }

  override onEvent(event: Event): void {
    const { isInline, maxMemory, slots } = this.world.scenario.config;
    const { now } = this.world;
    this.givesUp = false;
    if (event.type === "dispatch" && this.hasGivenUp && this.world.jobsIn("ready").length > 0) this.#tryAgain();
    if (event.type === "close") this.isClosed = true;
    const replaces = event.type === "replace" || (event.type === "refused" && this.members.has(event.worker));
    if (replaces) for (const member of this.all) member.isRetired = !isInline;
    const rests = event.type === "clear" || event.type === "close" || (event.type === "replace" && event.rests);
    if (rests && !isInline) this.minWorkers = 0;
    const member = "worker" in event ? this.members.get(event.worker) : undefined;
    if (member === undefined) return;
    if (event.type === "ready" || event.type === "reported") member.since = now;
    if (event.type === "blocked") [member.blockedCount, member.isVacant] = [event.count, event.isVacant === true];
    if (event.type === "threadBlocked") member.isThreadBlocked = event.isBlocked;
    if (event.type === "full") member.isFull = event.isFull;
    if (event.type === "retire" || (event.type === "reported" && event.rss > maxMemory)) member.isRetired = !isInline;
    if (event.type === "recalled") member.received -= sum(event.jobs, job => job.worker === event.worker.id);
    if (event.type === "ready") [member.isReady, this.failedStarts] = [true, 0];
    if (event.type === "refused") this.givesUp = true;
    if (event.type === "exited" && !member.isReady && member.isInService) {
      this.failedStarts++;
      if (this.all.some(other => other.isReady && other.isInService)) this.backoffUntil = now + WORKER_START_RETRY_MS;
      else if (this.failedStarts >= LIMITS.starts * slots) this.givesUp = true;
    }
    this.hasGivenUp ||= this.givesUp;
    if (this.hasGivenUp) this.backoffUntil = 0;
  }

  override onTransition(job: Job, to: JobState): void {
    if (job.state === "throttled" && to === "ready" && this.hasGivenUp) this.#tryAgain();
    if (job.worker === 0) return;
    const member = this.of(job);
    const isNew = job.state === "ready";
    const leaves = ["ready", "delayed", "done", "failed", "cancelled"].includes(to);
    if (isNew ? member.isEmpty : leaves && member.worker.jobs.size === 1) member.since = this.world.now;
    // The count is from before this job ended.
    if (leaves) member.blockedCount = Math.min(member.blockedCount, member.heavy - Math.sign(job.cpus));
    if (!isNew) return;
    member.files.add(job.call.file);
    if (++member.received >= this.world.scenario.config.maxTasksPerWorker) member.isRetired = true;
  }

  override onEffect(effect: Effect): void {
    if (effect.type === "spawn") this.members.set(effect.worker, new Member(effect.worker));
    if (effect.type === "stop" || effect.type === "kill") this.members.get(effect.worker)!.stoppedBy = effect.type;
  }

  #tryAgain(): void {
    this.hasGivenUp = false;
    this.failedStarts = 0;
  }

  /** Call it once an event and its effects have been checked. */
  forget(event: Event): void {
    if (event.type === "exited" || event.type === "refused") this.members.delete(event.worker);
  }
}
