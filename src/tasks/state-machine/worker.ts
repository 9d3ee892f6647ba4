import { MAX_UNSTORED } from "../protocol/pacing.ts";
import type { Job } from "./job.ts";

/**
 * - `starting`: not ready for jobs yet.
 * - `ready`: accepts jobs.
 * - `retiring`: accepts no jobs, and is stopped once it has none.
 * - `condemned`: runs a function that must be stopped by force, and is killed once no other job would suffer.
 * - `stopping`: was told to exit, or was killed.
 */
export type WorkerPhase = "starting" | "ready" | "retiring" | "condemned" | "stopping";

/** The scheduler's record of one executor. */
export class Worker {
  readonly id: number;
  phase: WorkerPhase = "starting";
  /** The assigned jobs by number, in order. */
  readonly jobs = new Map<number, Job>();
  /** The number of the job that was assigned last. */
  lastJob = 0;
  /** How many of the jobs have `cpus: 0`. */
  light = 0;
  /** How many of the jobs are isolated. */
  isolated = 0;
  /** How many of the jobs are watched and not known to have started: see `isWatched`. */
  watched = 0;
  /** The sum of `Job.expectedUs`. */
  expectedUs = 0;
  /** The job that takes several slots, if any. */
  wide: Job | undefined;
  /** The number of tasks that wait for an object or for store space, as last reported. */
  reportedBlocked = 0;
  /** The blocked tasks only wait for space for their results. No function is running. */
  isVacant = false;
  /** A task is blocking the worker's thread in a synchronous wait. */
  isThreadBlocked = false;
  /** One of the worker's results is waiting for store space. */
  isFull = false;
  /** The bundle that the worker has imported: undefined for modules at their own paths, null before its first job. */
  file: string | undefined | null = null;
  /** How many more jobs the worker may be assigned before it is replaced. */
  tasksLeft: number;
  /** How many jobs the worker may be assigned at once. */
  ahead = 1;
  /** The mean duration of the tasks in its last report. */
  taskMs = 0;
  /** The time of the last report, or of the last change between having jobs and having none. */
  since: number;
  /** The number of probes that the worker's event loop has not answered. */
  openProbes = 0;
  /** When a condemned worker is killed even though it has other jobs, unless it answers first. */
  killAt = Number.POSITIVE_INFINITY;
  finishedCount = 0;
  /** Private memory in bytes, as of the last report. */
  rss = 0;

  constructor(id: number, maxTasks: number, now: number) {
    this.id = id;
    this.tasksLeft = maxTasks;
    this.since = now;
  }

  /** Whether its recent tasks took less than a round trip to another node, which is about a millisecond. */
  get hasShortTasks(): boolean {
    return this.ahead > 2 && this.taskMs < 1;
  }

  /** Whether the worker accepts jobs, or soon will. */
  get isInService(): boolean {
    return this.phase === "ready" || this.phase === "starting";
  }

  /** The number of blocked jobs. The report may predate the end of some of them. */
  get blocked(): number {
    return Math.min(this.reportedBlocked, this.jobs.size - this.light);
  }

  /** The number of jobs that are computing or queued to do so. */
  get active(): number {
    return this.jobs.size - this.light - this.blocked;
  }

  /** The number of the pool's slots that this worker occupies. */
  get slots(): number {
    if (this.isThreadBlocked || this.active === 0) return 0;
    // With that many results waiting for space, a worker keeps its slot for their consumers, if it can still take any.
    if (this.phase === "retiring" && this.isVacant && this.blocked >= MAX_UNSTORED) return 0;
    return this.wide !== undefined && this.blocked === 0 ? this.wide.cpus : 1;
  }

  /** Whether the worker has jobs that stay for a while without occupying a slot. */
  get hasIdleJobs(): boolean {
    return this.light > 0 || this.blocked > 0;
  }

  /** Whether a job that is sent now may start while the function of another one waits. */
  get hasWaitingTasks(): boolean {
    return this.light > 0 || (this.blocked > 0 && !this.isVacant);
  }

  /** Whether a job may be queued behind another one. */
  get hasQueue(): boolean {
    return this.active > 0 && this.jobs.size - this.light > 1;
  }

  /** A process never loads two versions of a module. */
  canLoad(file: string | undefined): boolean {
    return this.file === file || this.file === null;
  }
}
