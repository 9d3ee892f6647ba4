import { now } from "../../base/clock.ts";
import { Child, type WorkerSettings } from "../process/child.ts";
import type { FromWorker, NamedTask, PackedReports, RefWords, ToWorker } from "../protocol/messages.ts";
import { aheadAfter, REPORT_WORDS, RunFlag } from "../protocol/messages.ts";
import { wordsOf } from "../protocol/ref-words.ts";
import { WorkerState } from "../protocol/worker-state.ts";
import type { Job } from "./job.ts";

export interface WorkerEvents {
  readonly onMessage: (worker: WorkerProcess, message: FromWorker) => void;
  readonly onExit: (worker: WorkerProcess) => void;
}

/** While a worker waits for store space, it is sent at most this many tasks that may free some. */
const MAX_CONSUMERS = 4;

/** The host's handle to a worker process. */
export class WorkerProcess {
  readonly #child: Child;
  readonly #state: WorkerState;
  /** The jobs assigned to this worker, in order. */
  readonly jobs = new Map<number, Job>();
  /** The number of this worker's tasks that are waiting for an object or for space in the store. */
  blocked = 0;
  /** The number of this worker's tasks with `cpus: 0`. */
  #light = 0;
  isReady = false;
  /** The bundle that the worker has imported; undefined if it imports modules from their own paths. */
  #file: string | undefined;
  #hasRun = false;
  /** A task is blocking the worker's thread in `getSync`. */
  isBlocked = false;
  /** One of the worker's results is waiting for store space. */
  isFull = false;
  /** The job that has exclusive use of this worker, for example because it needs several CPUs. */
  reservedFor: Job | undefined;
  /** The scheduler killed this worker to cancel a job. */
  wasKilled = false;
  /** The worker gets no new tasks and exits after its current ones. */
  isRetiring = false;
  /** How many more tasks the worker may be assigned before it is replaced. */
  tasksLeft: number;
  finishedCount = 0;
  /** Resident memory in bytes, as of the last report. */
  rss = 0;
  /** The time of the last report, or of the first assignment after being idle. */
  #since = 0;
  /** How many tasks the worker may be assigned at once. */
  #ahead = 1;
  /** Maps each task definition already sent to the worker to the number by which later messages refer to it. */
  readonly #known = new Map<string, number>();

  constructor(settings: WorkerSettings, maxTasks: number, { onMessage, onExit }: WorkerEvents) {
    this.tasksLeft = maxTasks;
    this.#state = new WorkerState(settings.open.directory);
    this.#child = new Child(
      settings,
      message => onMessage(this, message),
      () => onExit(this),
      this.#state.file,
    );
    this.#state.close();
  }

  get pid(): number {
    return this.#child.pid;
  }

  get exitSummary(): string {
    return this.#child.exitSummary;
  }

  get #isAvailable(): boolean {
    return this.isReady && !this.isBlocked && !this.isRetiring && !this.#isReserved && !this.#child.hasEnded;
  }

  // Whether a job has reserved this worker. False while that job is blocked, since it may be waiting for other jobs.
  get #isReserved(): boolean {
    return this.reservedFor !== undefined && !this.reservedFor.worker?.blocked;
  }

  /** Milliseconds since the worker last reported, or was assigned work after being idle. */
  get silentMs(): number {
    return now() - this.#since;
  }

  /** The number of this worker's tasks that are running or queued, excluding blocked ones and those with `cpus: 0`. */
  get #active(): number {
    return this.jobs.size - this.#light - this.blocked;
  }

  /** How many more tasks the worker can accept now. */
  get space(): number {
    return this.#isAvailable ? Math.min(this.#ahead - this.#active, this.tasksLeft) : 0;
  }

  /** Whether the worker is waiting for store space and can accept another task that may free some. */
  get acceptsConsumers(): boolean {
    if (!this.isFull || !this.#isAvailable || !this.canRun(undefined)) return false;
    return [...this.jobs.values()].filter(({ call }) => call.consumes).length < MAX_CONSUMERS;
  }

  /** Whether the worker is busy with tasks so short that running one is cheaper than sending it elsewhere. */
  get hasShortTasks(): boolean {
    return this.#ahead > 2 && this.#active > 1;
  }

  get isIdle(): boolean {
    return this.#isAvailable && this.#active <= 0;
  }

  /** Whether the worker can run modules from this bundle, or local modules if `file` is undefined. */
  canRun(file: string | undefined): boolean {
    return this.#file === file || !this.#hasRun;
  }

  run(jobs: readonly Job[]): void {
    if (this.jobs.size === 0) this.#since = now();
    this.#file = jobs[0]?.call.file;
    this.#hasRun = true;
    const run: number[] = [];
    const tasks: NamedTask[] = [];
    const more: [number, RefWords[]][] = [];
    this.tasksLeft -= jobs.length;
    if (this.tasksLeft <= 0) this.isRetiring = true;
    for (const job of jobs) {
      const { number, call, retries } = job;
      job.worker = this;
      job.state = "running";
      job.claim = this.#state.add();
      this.jobs.set(number, job);
      const isLight = call.options.cpus === 0;
      if (isLight) this.#light++;
      const { args, results } = call;
      const [result] = results as [Job["call"]["args"]];
      run.push(number, this.#numberOf(call, tasks), args.slot, args.a, args.b, args.c, args.d);
      run.push(result.slot, result.a, result.b, result.c, result.d);
      const retryFlags = retries === 0 ? 0 : RunFlag.RETRY | (call.options.idempotent ? RunFlag.OUTLIVES : 0);
      run.push(retryFlags | (isLight ? RunFlag.LIGHT : 0) | (call.consumes ? RunFlag.CONSUMES : 0), job.claim);
      if (results.length > 1) more.push([number, results.slice(1).map(wordsOf)]);
    }
    this.#child.send({ run, tasks, ...(more.length > 0 && { more }) });
  }

  /** Removes a job from the worker and returns it. */
  finished(number: number): Job | undefined {
    const job = this.jobs.get(number);
    if (job === undefined) return undefined;
    this.jobs.delete(number);
    this.#state.remove(job.claim);
    if (job.call.options.cpus === 0) this.#light--;
    return job;
  }

  /** Takes back a queued job. Returns false if the worker has already dequeued it. */
  takeBack({ number, claim }: Job): boolean {
    if (!this.#state.takeBack(claim)) return false;
    this.finished(number);
    this.tasksLeft++;
    return true;
  }

  /** Stops sending tasks in advance until the worker's next report. */
  slowDown(): void {
    this.#ahead = 1;
  }

  /** Whether a job's function has started. False while the job is queued or waiting for its arguments. */
  hasStarted({ claim }: Job): boolean {
    return this.#state.hasStarted(claim);
  }

  /** Whether the worker is running the job or importing its module. */
  isBusyWith(job: Job): boolean {
    return this.hasStarted(job) || this.importing === job.call.module;
  }

  /** The module that the worker is currently importing. */
  get importing(): string | undefined {
    const { importing } = this.#state;
    return importing === undefined ? undefined : [...this.#known.keys()][importing]?.split("\n")[0];
  }

  /** Records a report and adapts the batch size: shorter tasks are sent in larger batches. */
  reported(done: PackedReports, ms: number, rss: number): void {
    this.finishedCount += done.length / REPORT_WORDS;
    this.#since = now();
    this.rss = rss;
    this.#ahead = aheadAfter(this.#ahead, done, ms);
  }

  /** Aborts a job's signal, and prevents its function from starting if it has not yet. */
  cancel({ number, claim }: Job): void {
    this.#state.forbid(claim);
    this.#child.send({ cancel: number });
  }

  send(message: ToWorker): void {
    this.#child.send(message);
  }

  kill(): void {
    this.wasKilled = true;
    this.#child.kill();
  }

  /** Stops the process and waits for it to exit. */
  async end(): Promise<void> {
    await this.#child.end();
  }

  #numberOf({ module, task, code, each, file }: Job["call"], tasks: NamedTask[]): number {
    const key = `${module}\n${task}\n${code === true}\n${each === true}`;
    const known = this.#known.get(key);
    if (known !== undefined) return known;
    const number = this.#known.size;
    this.#known.set(key, number);
    tasks.push({ module, task, ...(code && { code }), ...(each && { each }), ...(file !== undefined && { file }) });
    return number;
  }
}
