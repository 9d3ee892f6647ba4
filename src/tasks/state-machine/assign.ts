/** Admits jobs by bytes, and assigns ready jobs to workers. */

import { WAKE_MICROSECONDS } from "../protocol/pacing.ts";
import { isKillable, isUnconfirmed, type Job } from "./job.ts";
import type { ClientQueue, Level } from "./job-queue.ts";
import { failsToStart, isAtProcessLimit, scale } from "./scale.ts";
import type { State } from "./state.ts";
import type { Worker } from "./worker.ts";

/** While a worker waits for store space, it is sent at most this many tasks that may free some. */
const MAX_CONSUMERS = 4;

/** Isolation may cost this many extra processes. Beyond that, calls of the same task share workers. */
export const MAX_ISOLATION_WORKERS = 16;

/** Up to this many isolated jobs with `cpus: 0` get a process each. Beyond that, calls of the same task share one. */
export const MAX_SOLITARY_JOBS = 8;

const BUSY_FIRST = [true, false];

export function dispatch(state: State, isUrgent = false): void {
  if (state.isClosed) return;
  const start = state.effects.length;
  admit(state);
  let wanted = assign(state, isUrgent);
  if (wanted === 0 && state.firstThrottled !== undefined && !canReleaseBytes(state)) {
    admitJob(state, state.firstThrottled);
    wanted = assign(state, isUrgent);
  }
  // Dispatch again if an actor was placed: its inputs are no longer reserved, and it may now hold slots or resources
  // that the first throttled job needs.
  if (state.throttled.size > 0 && state.effects.some((effect, at) => at >= start && effect.type === "host"))
    dispatch(state, isUrgent);
  else scale(state, wanted);
}

// Returns the number of additional workers that the remaining jobs need.
function assign(state: State, isUrgent: boolean): number {
  if (state.ready.size + state.light.size === 0) return 0;
  if (state.spawnAt === Number.POSITIVE_INFINITY) {
    // A job has been queued since the pool gave up. Whatever kept workers from starting may have been fixed.
    state.spawnAt = 0;
    state.failedStarts = 0;
  }
  const wanted = new Round(state).run();
  return isUrgent && wanted > 0 ? new Round(state, false).run() : wanted;
}

function admit(state: State): void {
  for (let job = state.firstThrottled; job && state.bytes.fits(job); job = state.firstThrottled) admitJob(state, job);
}

function admitJob(state: State, job: Job): void {
  const mustFetch = job.inputs.some(({ isRemote }) => isRemote);
  state.transition(job, mustFetch ? "fetching" : "ready");
  state.throttled.levels.find(({ priority }) => priority === job.priority)?.rotate(job.owner);
  if (mustFetch) state.effects.push({ type: "fetch", job });
}

// Whether any admitted job can finish by itself. If none can, they may all be waiting for a throttled one.
function canReleaseBytes(state: State): boolean {
  const isBusy = state.usedSlots > state.actorSlots;
  return state.bytes.holders.values().some(job => {
    if (job.state === "ready") return isBusy;
    if (job.state === "fetching") return true;
    const worker = state.workers.get(job.worker)!;
    // A job that has not started counts as blocked in its worker while its inputs are restored.
    if (isUnconfirmed(job.state)) return !worker.isThreadBlocked;
    // A result that has only begun to wait for space is soon stored, or its worker reports that it is full.
    const isReportDue = worker.isVacant && !worker.isFull && !worker.isThreadBlocked;
    return job.cpus > 0 && (worker.slots > 0 || isReportDue);
  });
}

/** One pass over the queues. */
class Round {
  readonly #state: State;
  /** The workers that accept jobs, least loaded first. */
  readonly #workers: Worker[] = [];
  /** Whether a job can wait for a new worker. If not, it may share a worker with waiting calls of any task. */
  readonly #mayGrow: boolean;
  readonly #mayIsolate: boolean;
  readonly #isCrowded: boolean;
  #freeSlots: number;
  /** The number of additional workers that could be given a job right away. */
  #wanted = 0;

  constructor(state: State, canWait = true) {
    this.#state = state;
    const { slots, isInline, maxWorkers = Number.POSITIVE_INFINITY } = state.config;
    // If no more processes can start, workers serve beyond their retirement. Their tasks may be waiting for subtasks.
    const usesRetiring = isAtProcessLimit(state);
    let occupied = 0;
    let light = state.light.size;
    this.#freeSlots = slots - state.actorSlots;
    for (const worker of state.workers.values()) {
      this.#freeSlots -= worker.slots;
      if (worker.hasIdleJobs) occupied++;
      if (worker.isolated > 0) light += worker.light;
      const isOpen = worker.phase === "ready" || (usesRetiring && worker.phase === "retiring");
      if (isOpen && !worker.isThreadBlocked) this.#workers.push(worker);
    }
    if (this.#workers.length > 1) this.#workers.sort(byLoad);
    // Even if every job that can start now is isolated, a worker must be left for their subtasks to share.
    const leavesWorker = occupied + state.light.size + slots < maxWorkers;
    this.#mayIsolate = !isInline && !failsToStart(state) && occupied < slots + MAX_ISOLATION_WORKERS && leavesWorker;
    this.#mayGrow = canWait && !isInline && !failsToStart(state) && !usesRetiring && state.workers.size < maxWorkers;
    this.#isCrowded = light > MAX_SOLITARY_JOBS;
  }

  /** Returns the number of additional workers that the remaining jobs need. */
  run(): number {
    const { light, ready, config, delayedCount } = this.#state;
    if (light.size > 0)
      for (const level of [...light.levels]) for (const queue of level.special.values()) this.#assignLight(queue);
    if (ready.size === 0 || (config.isInline && delayedCount > 0)) return this.#wanted;
    for (const worker of this.#workers) if (worker.isFull) this.#assignConsumers(worker);
    for (let at = 0; at < ready.levels.length;) {
      const level = ready.levels[at]!;
      if (!this.#assignLevel(level)) break;
      // A level that has been emptied is gone.
      if (ready.levels[at] === level) at++;
    }
    return this.#wanted;
  }

  #assignLight(queue: ClientQueue): void {
    const batches = new Map<Worker, Job[]>();
    for (let job = queue.first; job !== undefined && this.#state.resources.fits(job); job = queue.first) {
      if (this.#hosts(job)) continue;
      const open = this.#workers.sort(byLoad).filter(worker => this.#accepts(worker, job));
      // Put light jobs on at most `slots` workers, because each of those forces a new worker to start for other jobs.
      const used = open.filter(({ light }) => light > 0);
      const [worker] = this.#mayGrow && used.length >= this.#state.config.slots ? used : open;
      if (worker === undefined) {
        this.#wanted += this.#isolates(job) && !this.#isCrowded ? queue.size : 1;
        break;
      }
      batches.getOrInsert(worker, []).push(this.#assign(job, worker));
    }
    for (const [worker, jobs] of batches) this.#state.effects.push({ type: "run", worker, jobs });
  }

  // Sends jobs that may free store space to a worker that waits for some. They need no slot of their own.
  #assignConsumers(worker: Worker): void {
    if (!worker.canLoad(undefined) || worker.isolated > 0) return;
    const consumes = ({ call }: Job) => call.consumes === true;
    const free = MAX_CONSUMERS - [...worker.jobs.values()].filter(consumes).length;
    const room = isAtProcessLimit(this.#state) ? free : Math.min(free, worker.tasksLeft);
    if (room <= 0) return;
    const jobs: Job[] = [];
    for (const job of this.#state.ready.plainJobs()) {
      if (consumes(job) && jobs.push(job) >= room) break;
      // Unpacking inserts the jobs directly after this one, so the loop visits them next.
      if (job.pack?.consumes) this.#state.unpack(job);
    }
    if (jobs.length === 0) return;
    this.#freeSlots += worker.slots;
    for (const job of jobs) this.#assign(job, worker, false).isShared = true;
    this.#freeSlots -= worker.slots;
    this.#state.effects.push({ type: "run", worker, jobs });
  }

  // Returns false if jobs are left that lower priorities must not overtake.
  #assignLevel(level: Level): boolean {
    for (const queue of level.special.values()) if (!this.#assignSpecial(queue)) return false;
    for (let before = 0; level.plainCount !== before;) {
      before = level.plainCount;
      this.#assignPlain(level);
      // A job that has moved to the front may suit a worker that was passed over.
      if (this.#mayIsolate || this.#freeSlots <= 0) break;
    }
    if (level.plainCount === 0) return true;
    this.#wanted += Math.max(0, Math.min(this.#freeSlots, level.plainCount));
    return false;
  }

  // Shares the jobs evenly among the workers that can take some.
  #assignPlain(level: Level): void {
    for (const queue of level.plain.values()) if (queue.first!.predecessor !== 0) this.#follow(queue.first!);
    this.#gather(level);
    if (level.plainCount === 0) return;
    let left = Math.min(Math.max(0, this.#freeSlots), this.#count(isIdle)) + this.#count(hasRoomInQueue);
    for (const worker of this.#workers) {
      if (level.plainCount === 0) return;
      const canStart = isIdle(worker) && this.#freeSlots > 0;
      // Let queues drain while more tasks compute than there are slots.
      if (!canStart && !(hasRoomInQueue(worker) && this.#freeSlots >= 0)) continue;
      const share = Math.ceil(level.plainCount / Math.max(1, left--));
      const jobs = this.#takePlain(level, worker, Math.min(share, worker.ahead - worker.active));
      if (jobs.length === 0) continue;
      if (canStart) this.#freeSlots--;
      this.#state.effects.push({ type: "run", worker, jobs });
    }
  }

  // A few tiny jobs end sooner behind each other than in workers that must be woken first. Busy workers are awake, and
  // of the idle ones the oldest is the most likely to be.
  #gather(level: Level): void {
    const first = level.plain.values().next().value?.first;
    if (first === undefined || first.expectedUs > WAKE_MICROSECONDS) return;
    if (first.expectedUs * level.plainCount > WAKE_MICROSECONDS * this.#workers.length) return;
    for (const isBusy of BUSY_FIRST)
      for (const worker of isBusy ? this.#workers.toReversed() : this.#workers) {
        const { active, ahead, wide } = worker;
        if (level.plainCount === 0) return;
        if (active > 0 !== isBusy || active >= ahead || wide !== undefined || this.#freeSlots < (isBusy ? 0 : 1))
          continue;
        const jobs = this.#takePlain(level, worker, ahead - active, WAKE_MICROSECONDS);
        if (jobs.length === 0) continue;
        if (!isBusy) this.#freeSlots--;
        this.#state.effects.push({ type: "run", worker, jobs });
      }
  }

  // Assigns up to `count` jobs to a worker, round-robin across clients, while it is expected to end all within `maxUs`.
  #takePlain(level: Level, worker: Worker, count: number, maxUs = Infinity): Job[] {
    const jobs: Job[] = [];
    for (let before = -1; jobs.length > before;) {
      before = jobs.length;
      for (const queue of level.plain.values()) {
        const job = queue.first!;
        if (worker.expectedUs + job.expectedUs > maxUs) continue;
        if (!this.#accepts(worker, job) || !this.#state.resources.fits(job)) continue;
        jobs.push(this.#assign(job, worker));
        if (jobs.length < count) continue;
        level.rotate(job.owner);
        return jobs;
      }
    }
    return jobs;
  }

  // A worker whose last job has stored its results is as good as idle, and unlike the others it is awake.
  #follow(job: Job): void {
    const worker = this.#workers.find(({ lastJob, jobs }) => lastJob === job.predecessor && jobs.has(lastJob));
    if (worker === undefined || this.#freeSlots < 0 || this.#isolates(job) || !this.#accepts(worker, job)) return;
    if (worker.hasIdleJobs || worker.isFull || worker.isolated > 0 || worker.wide !== undefined) return;
    this.#state.effects.push({ type: "run", worker, jobs: [this.#assign(job, worker)] });
  }

  // Assigns jobs with `cpus`, `resources` or a bundle to idle workers. Returns false if one of them waits for slots,
  // which no other job may then take.
  #assignSpecial(queue: ClientQueue): boolean {
    for (let job = queue.first; job !== undefined && this.#state.resources.fits(job); job = queue.first) {
      // Don't reserve slots for a job that can only start once an actor stops, because that may never happen.
      if (job.cpus > this.#freeSlots) return job.cpus > this.#state.config.slots - this.#state.actorSlots;
      this.#freeSlots -= job.cpus;
      if (this.#hosts(job)) continue;
      const worker = this.#workers.find(worker => isIdle(worker) && this.#accepts(worker, job));
      if (worker === undefined) {
        this.#wanted++;
        break;
      }
      this.#state.effects.push({ type: "run", worker, jobs: [this.#assign(job, worker)] });
    }
    return true;
  }

  // Starts an actor's job, which needs no worker. Returns false for any other job.
  #hosts(job: Job): boolean {
    if (job.call.actor === undefined) return false;
    this.#state.transition(job, "hosting");
    this.#state.effects.push({ type: "host", job });
    return true;
  }

  #count(matches: (worker: Worker) => boolean): number {
    let count = 0;
    for (const worker of this.#workers) if (matches(worker)) count++;
    return count;
  }

  #accepts(worker: Worker, job: Job): boolean {
    if (worker.tasksLeft <= 0 && !isAtProcessLimit(this.#state)) return false;
    if (!worker.canLoad(job.call.file) || !this.#canShare(worker, job)) return false;
    if (this.#mayIsolate || !this.#mayGrow || worker.hasWaitingTasks) return true;
    // Past the isolation limit, prefer a worker with waiting calls of the same task, and leave this one to other tasks.
    return !this.#workers.some(other => other.hasWaitingTasks && isIdle(other) && this.#accepts(other, job));
  }

  // Avoids sharing a worker with waiting tasks, because they would die too if the job crashed or had to be killed.
  #canShare(worker: Worker, job: Job): boolean {
    // The job only queues behind the others.
    if (job.cpus > 0 && !worker.hasIdleJobs) return true;
    const other = worker.jobs.values().next().value;
    if (other === undefined) return true;
    const isPeer = other.call.task === job.call.task;
    const areLightPeers = isPeer && job.cpus === 0 && worker.light === worker.jobs.size;
    if (this.#isolates(job)) return areLightPeers && this.#isCrowded && worker.isolated === worker.light;
    if (worker.isolated > 0) return false;
    if (!this.#mayGrow || (job.cpus > 0 && !worker.hasWaitingTasks)) return true;
    return this.#mayIsolate ? areLightPeers && other.scope === job.scope : isPeer;
  }

  // Jobs that are likely to be killed are isolated. So are wide ones, because a worker reports only how many of its
  // tasks are blocked, and their slots are free only while they are blocked themselves.
  #isolates(job: Job): boolean {
    return this.#mayIsolate && (isKillable(job) || job.cpus > 1 || job.isSuspect);
  }

  #assign(job: Job, worker: Worker, isIsolated = this.#isolates(job)): Job {
    job.worker = worker.id;
    job.predecessor = 0;
    worker.lastJob = job.number;
    job.isIsolated = isIsolated;
    job.isShared = worker.hasWaitingTasks;
    this.#state.transition(job, "assigned");
    worker.file = job.call.file;
    if (--worker.tasksLeft <= 0) worker.phase = "retiring";
    return job;
  }
}

function byLoad(a: Worker, b: Worker): number {
  return a.jobs.size - b.jobs.size;
}

function isIdle(worker: Worker): boolean {
  return worker.active === 0;
}

// Whether a busy worker should be sent short tasks in advance. Its queue drains by half first, so they go in batches.
function hasRoomInQueue({ active, ahead, wide }: Worker): boolean {
  return active > 0 && 2 * active <= ahead && wide === undefined;
}
