import { now } from "../../base/clock.ts";
import { Child, type WorkerSettings } from "../process/child.ts";
import type { FromWorker, NamedTask, PackedReports, RefWords, ToWorker } from "../protocol/messages.ts";
import { aheadAfter, REPORT_WORDS, RunFlag } from "../protocol/messages.ts";
import { wordsOf } from "../protocol/ref-words.ts";
import { WorkerState } from "../protocol/worker-state.ts";
import type { Job } from "./job.ts";

/** The host's reactions to a worker. */
export interface WorkerEvents {
  readonly onMessage: (worker: WorkerProcess, message: FromWorker) => void;
  readonly onExit: (worker: WorkerProcess) => void;
}

/** The tasks that a worker runs beside one whose result waits for space. */
const MOST_CONSUMERS = 4;

/** A process that runs tasks. */
export class WorkerProcess {
  readonly #child: Child;
  readonly #state: WorkerState;
  /** The tasks that it has got, in order. */
  readonly jobs = new Map<number, Job>();
  /** Its tasks that wait for the store. */
  blocked = 0;
  /** Its tasks that need no processor. */
  #light = 0;
  isReady = false;
  /** The bundle that it has imported; undefined: it imports modules where they are. */
  #file: string | undefined;
  #hasRun = false;
  /** A task blocks its thread until an object is there. */
  isBlocked = false;
  /** Results of its tasks wait for space in the store. */
  isFull = false;
  /** A job that needs several workers has this one. */
  reservedFor: Job | undefined;
  /** It ends when its tasks are done, because it has run many or takes much memory. */
  isRetiring = false;
  /** The tasks that it may still get before another process replaces it. */
  tasksLeft: number;
  /** The tasks that it has finished. */
  finishedCount = 0;
  /** The bytes of memory that it took at its last report. */
  rss = 0;
  /** When it had nothing to do, or reported last. */
  #since = 0;
  /** The tasks that it may have at once. */
  #ahead = 1;
  /** The numbers of the tasks that it knows. */
  readonly #known = new Map<string, number>();

  constructor(settings: WorkerSettings, mostTasks: number, { onMessage, onExit }: WorkerEvents) {
    this.tasksLeft = mostTasks;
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

  /** See `Child.lastWords`. */
  get lastWords(): string {
    return this.#child.lastWords;
  }

  get #isAvailable(): boolean {
    return this.isReady && !this.isBlocked && !this.isRetiring && !this.#isReserved && !this.#child.hasEnded;
  }

  // A job that waits for the store lends its workers to others: it may wait for their results.
  get #isReserved(): boolean {
    return this.reservedFor !== undefined && !this.reservedFor.worker?.blocked;
  }

  /** For how long it has had tasks, and reported none. */
  get silentMs(): number {
    return now() - this.#since;
  }

  /** The tasks that it computes, or that wait for their turn. */
  get #active(): number {
    return this.jobs.size - this.#light - this.blocked;
  }

  /** How many further tasks it may get now. */
  get space(): number {
    return this.#isAvailable ? Math.min(this.#ahead - this.#active, this.tasksLeft) : 0;
  }

  /** Whether it takes another task that may make space. */
  get takesConsumers(): boolean {
    if (!this.isFull || !this.#isAvailable || !this.canRun(undefined)) return false;
    return [...this.jobs.values()].filter(({ call }) => call.consumes).length < MOST_CONSUMERS;
  }

  /** Whether it works through tasks that take less than a message. */
  get hasShortTasks(): boolean {
    return this.#ahead > 2 && this.#active > 1;
  }

  get isIdle(): boolean {
    return this.#isAvailable && this.#active <= 0;
  }

  /** Whether it can run modules of this bundle, or without one, those that are here. */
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
      const again = retries === 0 ? 0 : RunFlag.RETRY | (call.options.idempotent ? RunFlag.OUTLIVES : 0);
      run.push(again | (isLight ? RunFlag.LIGHT : 0) | (call.consumes ? RunFlag.CONSUMES : 0), job.claim);
      if (results.length > 1) more.push([number, results.slice(1).map(wordsOf)]);
    }
    this.#child.send({ run, tasks, ...(more.length > 0 && { more }) });
  }

  /** Notes the end of a task. */
  finished(number: number): Job | undefined {
    const job = this.jobs.get(number);
    if (job === undefined) return undefined;
    this.jobs.delete(number);
    this.#state.remove(job.claim);
    if (job.call.options.cpus === 0) this.#light--;
    return job;
  }

  /** Takes back a task that waits for its turn. False: it has come to it. */
  takeBack({ number, claim }: Job): boolean {
    if (!this.#state.takeBack(claim)) return false;
    this.finished(number);
    this.tasksLeft++;
    return true;
  }

  /** It gets no tasks ahead of their turn until its next report. */
  slowDown(): void {
    this.#ahead = 1;
  }

  /** Whether the function of a task has begun. Before, the task waits for its turn or for its parameters. */
  hasBegun({ claim }: Job): boolean {
    return this.#state.hasBegun(claim);
  }

  /** Whether the task runs, or waits for the import of its module. */
  isBusyWith(job: Job): boolean {
    return this.hasBegun(job) || this.importing === job.call.module;
  }

  /** The module that it imports. */
  get importing(): string | undefined {
    const { importing } = this.#state;
    return importing === undefined ? undefined : [...this.#known.keys()][importing]?.split("\n")[0];
  }

  /** Takes a report. Short tasks come in larger groups from then on. */
  reported(done: PackedReports, ms: number, rss: number): void {
    this.finishedCount += done.length / REPORT_WORDS;
    this.#since = now();
    this.rss = rss;
    this.#ahead = aheadAfter(this.#ahead, done, ms);
  }

  /** Aborts the signal of a task. One whose function has not begun never does. */
  cancel({ number, claim }: Job): void {
    this.#state.forbid(claim);
    this.#child.send({ cancel: number });
  }

  send(message: ToWorker): void {
    this.#child.send(message);
  }

  kill(): void {
    this.#child.kill();
  }

  /** Lets the process end, and waits for it. */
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
