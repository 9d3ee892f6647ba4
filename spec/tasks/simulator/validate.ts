import {
  holdsBytes,
  isAway,
  isFinal,
  isOnWorker,
  isUnconfirmed,
  isWatched,
  type Job,
} from "../../../src/tasks/state-machine/job.ts";
import type { JobQueue } from "../../../src/tasks/state-machine/job-queue.ts";
import { MAX_UNITS, TOLERANCE } from "../../../src/tasks/state-machine/resources.ts";
import { MAX_EXTRA_WORKERS } from "../../../src/tasks/state-machine/scale.ts";
import type { State } from "../../../src/tasks/state-machine/state.ts";
import type { Worker } from "../../../src/tasks/state-machine/worker.ts";

/** Derives every counter and index again from the jobs. @throws Error that names the first one that differs */
export function validate(state: State): void {
  const jobs = [...state.jobs.values()];
  for (const job of jobs) validateJob(state, job);
  for (const worker of state.workers.values()) validateWorker(worker, jobs);
  validateQueue(state.ready, jobs, job => job.state === "ready" && job.cpus > 0);
  validateQueue(state.light, jobs, job => job.state === "ready" && job.cpus === 0);
  validateQueue(state.throttled, jobs, job => job.state === "throttled");
  const packed = withPacked(jobs) - jobs.length;
  check(
    state.packedCount === packed && state.leaders.size === count(jobs, job => job.pack !== undefined),
    "the count of packed jobs",
  );
  check(state.topLevelCount === packed + count(jobs, job => job.parent === undefined), "the count of top-level jobs");
  check(
    state.delayedCount === count(jobs, job => job.state === "delayed" && job.cpus > 0),
    "the count of delayed jobs",
  );
  check(state.workers.size <= state.config.slots + MAX_EXTRA_WORKERS, "the number of workers");
  validateActors(state, jobs);
  validateResources(state, jobs);
  validateUnits(state, jobs);
  validateBytes(state, jobs);
}

function validateJob({ jobs, workers, leaders }: State, job: Job): void {
  const { state } = job;
  check(state !== "new" && !isFinal(state), "the state of a listed job");
  check(isOnWorker(state) ? workers.has(job.worker) : job.worker === 0 && !job.isIsolated, "the worker of a job");
  check(job.retries - job.excused <= job.call.options.retries, "the retries of a job");
  check(job.inputs.length === 0 || state === "throttled" || holdsBytes(state), "the inputs of a job");
  check(!job.isPostponed || state === "waiting" || isAway(state), "the state of a postponed job");
  check(job.pack === undefined || (state === "ready" && job.pack.size > 0 && leaders.has(job)), "the pack of a job");
  const isTimed = job.call.options.timeoutMs !== undefined && (state === "running" || state === "importing");
  const mayHaveTimer = state === "cancelling" || state === "withdrawing";
  check(mayHaveTimer || (job.timerAt !== undefined) === (isTimed || state === "delayed"), "the timer of a job");
  const parent = jobs.get(job.parent ?? 0);
  check(parent === undefined || parent.children?.has(job) === true, "the parent of a job");
  for (const child of job.children ?? []) check(jobs.has(child.number), "the children of a job");
}

function validateWorker(worker: Worker, all: readonly Job[]): void {
  const jobs = all.filter(job => job.worker === worker.id);
  check(worker.jobs.size === jobs.length && jobs.every(job => worker.jobs.has(job.number)), "the jobs of a worker");
  check(worker.phase !== "starting" || jobs.length === 0, "the jobs of a starting worker");
  check(worker.light === count(jobs, job => job.cpus === 0), "the count of jobs without a slot");
  check(worker.isolated === count(jobs, job => job.isIsolated), "the count of isolated jobs");
  check(worker.expectedUs === jobs.reduce((sum, job) => sum + job.expectedUs, 0), "the expected time");
  check(worker.watched === count(jobs, job => isWatched(job) && isUnconfirmed(job.state)), "the count of watched jobs");
  check(worker.wide === undefined || jobs.includes(worker.wide), "the wide job of a worker");
  check(worker.openProbes >= 0, "the count of probes");
  for (const job of jobs) check(job.call.file === worker.file, "the bundle of a worker");
}

function validateQueue(queue: JobQueue, all: readonly Job[], belongs: (job: Job) => boolean): void {
  const listed = [...queue.jobs()];
  check(withPacked(listed) === queue.size && listed.length === count(all, belongs), "the size of a queue");
  check(listed.every(belongs), "the jobs of a queue");
  check(
    listed.every((job, i) => i === 0 || listed[i - 1]!.priority >= job.priority),
    "the order of a queue",
  );
  let plainCount = 0;
  for (const level of queue.levels) {
    for (const part of level.plain.values()) plainCount += part.size;
    for (const parts of [level.plain, level.special])
      for (const part of parts.values())
        check(part.size > 0 && part.size === withPacked([...part]), "the size of a client's queue");
  }
  const ofLevels = queue.levels.reduce((sum, level) => sum + level.plainCount, 0);
  check(queue.plainCount === plainCount && ofLevels === plainCount, "the count of plain jobs");
}

function validateActors({ actorJobs, actorSlots, config }: State, all: readonly Job[]): void {
  const jobs = all.filter(job => job.call.actor !== undefined);
  check(actorJobs.size === jobs.length && jobs.every(job => actorJobs.has(job)), "the jobs of actors");
  for (const job of all)
    check(job.call.actor === undefined ? job.state !== "hosting" : job.worker === 0, "the state of an actor's job");
  const held = jobs.reduce((sum, { state, cpus }) => sum + (state === "hosting" ? cpus : 0), 0);
  check(actorSlots === held && held <= config.slots, "the slots of actors");
}

function holdsResources({ worker, state, call }: Job): boolean {
  return (worker !== 0 || state === "hosting") && call.options.resources !== undefined;
}

function validateResources({ resources }: State, all: readonly Job[]): void {
  for (const [name, used] of resources.used) {
    const held = all.filter(holdsResources).reduce((sum, { call }) => sum + (call.options.resources![name] ?? 0), 0);
    const total = resources.totalOf(name);
    check(Math.abs(used - held) <= total * TOLERANCE && held <= total * (1 + 2 * TOLERANCE), `the use of "${name}"`);
  }
}

function validateUnits({ resources }: State, all: readonly Job[]): void {
  const holders = all.filter(holdsResources);
  check(resources.shares.size === holders.length, "the holders of units");
  for (const job of all) check((job.units !== undefined) === holdsResources(job), "the units of a job");
  for (const [name, free] of resources.free) {
    const total = resources.totalOf(name);
    if (total > MAX_UNITS) continue;
    const isClose = (a: number, b: number) => Math.abs(a - b) <= 2 * Math.max(1, total) * TOLERANCE;
    const left = free.map((_, unit) => Math.min(1, total - unit));
    for (const job of holders) {
      const shares = resources.shares.get(job)?.get(name) ?? new Map<number, number>();
      check(String(job.units![name] ?? []) === String([...shares.keys()]), `a job's units of "${name}"`);
      for (const [unit, share] of shares) left[unit]! -= share;
      const held = shares.values().reduce((sum, share) => sum + share, 0);
      check(isClose(held, job.call.options.resources![name] ?? 0), `a job's share of "${name}"`);
    }
    for (const [unit, room] of left.entries())
      check(isClose(room, free[unit]!) && (room > 0 || isClose(room, 0)), `the use of a unit of "${name}"`);
  }
}

function validateBytes({ bytes }: State, all: readonly Job[]): void {
  const holders = all.filter(job => job.inputs.length > 0 && holdsBytes(job.state));
  check(bytes.holders.size === holders.length && holders.every(job => bytes.holders.has(job)), "the holders of bytes");
  if (holders.length === 0 && bytes.used === 0) return;
  const sizes = new Map(holders.flatMap(({ inputs }) => inputs.map(({ key, bytes }) => [key, bytes])));
  check(bytes.used === sizes.values().reduce((sum, size) => sum + size, 0), "the admitted bytes");
}

function withPacked(jobs: readonly Job[]): number {
  return jobs.reduce((sum, { pack }) => sum + 1 + (pack?.size ?? 0), 0);
}

function count(jobs: readonly Job[], matches: (job: Job) => boolean): number {
  return jobs.reduce((sum, job) => sum + Number(matches(job)), 0);
}

function check(isValid: boolean, what: string): void {
  if (!isValid) throw new Error(`The scheduler's state is invalid: ${what}`);
}
