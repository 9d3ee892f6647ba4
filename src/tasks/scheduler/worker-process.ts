import { InlineRef } from "../../object/inline-ref.ts";
import { dispatcher, ignore } from "../../rpc/dispatch.ts";
import { now } from "../../runtime/time/clock.ts";
import { attachmentOf, type GatedStore } from "../../store/access.ts";
import type { ServedCode } from "../code/served-code.ts";
import type { Child } from "../process/child.ts";
import { isPending, isSpent, isStored } from "../protocol/arguments.ts";
import {
  type Assignment,
  type FromClient,
  type NamedTask,
  type OpenMessage,
  REPORT_WORDS,
  type RefWords,
  RunFlag,
  type Stamp,
  type ToWorker,
  type WorkerReports,
  wordsOf,
} from "../protocol/messages.ts";
import { WAKE_MICROSECONDS } from "../protocol/pacing.ts";
import type { TaskCall } from "../protocol/task-call.ts";
import { isCancelled } from "../state-machine/cancel.ts";
import type { Inspection } from "../state-machine/events.ts";
import type { Job } from "../state-machine/job.ts";
import type { Worker } from "../state-machine/worker.ts";
import { WORKER_POLL_MS } from "../timeouts.ts";
import type { Executor, ExecutorHost } from "./executor.ts";

/** From this many calls of `pool.run` in one message, the worker reports them in batches like other tasks. */
const MIN_BURST = 8;

export interface ProcessHost extends ExecutorHost {
  /** Called when a task sends a request. */
  readonly onRequest: (message: FromClient, from: WorkerProcess) => void;
  /** Whether any other worker has jobs. */
  areOthersBusy(): boolean;
  readonly versions?: VersionHost | undefined;
}

/** On a server, handles calls whose code changes while they are queued. */
export interface VersionHost {
  readonly code: Pick<ServedCode, "graphOf" | "refresh">;
  /** Records that a call runs another version than it was submitted with. */
  setVersion(call: TaskCall, version: string): void;
  /** Called when a job's required version is gone. The job has been requeued, and this callback must dequeue it. */
  onLacksCode(job: Job): void;
}

/** After a job has hit this many stale workers, skip the check, so that constantly changing files cannot starve it. */
const MAX_STALE_WORKERS = 3;
const staleCounts = new WeakMap<Job, number>();

/** Runs jobs in a child process. */
export class WorkerProcess implements Executor {
  readonly #store: GatedStore;
  readonly #worker: Worker;
  readonly #host: ProcessHost;
  readonly #child: Child;
  /** The jobs that the process has not reported, by number. `ticket` identifies a job's slot in the `WorkerState`. */
  readonly #sent = new Map<number, { readonly job: Job; readonly ticket: number; isBatched: boolean }>();
  /** Maps each task definition already sent to the process to the number by which later messages refer to it. */
  readonly #known = new Map<string, number>();
  /** The task definitions by number. */
  readonly #tasks: NamedTask[] = [];
  #lastTask = 0;
  /** Whether `noticeResumed` has returned true since the process last reported its blocked tasks. */
  #isResumeKnown = false;
  /** On a server, the version of each module that the process was sent a task of. */
  readonly #versions = new Map<string, string>();

  constructor(store: GatedStore, child: Child, open: OpenMessage, worker: Worker, host: ProcessHost) {
    this.#store = store;
    this.#worker = worker;
    this.#host = host;
    this.#child = child.open(open, this.#receive, () => this.#onExit());
    child.onReply = (number, value) => {
      const sent = this.#sent.get(number);
      if (sent !== undefined) sent.job.reply = value;
    };
  }

  get pid(): number {
    return this.#child.pid;
  }

  get exitSummary(): string {
    return this.#child.exitSummary;
  }

  run(assigned: readonly Job[]): void {
    const { versions } = this.#host;
    const stamps = versions && this.#stampsFor(assigned, versions);
    const jobs = versions === undefined ? assigned : this.#withoutOutdated(assigned, versions);
    const run: number[] = [];
    const more: [number, RefWords[]][] = [];
    let assignments: Record<number, Assignment> | undefined;
    let values = "";
    const knownCount = this.#tasks.length;
    for (const job of jobs) {
      const { number, call, assignment } = job;
      const ticket = this.#child.state.add();
      // A report for each call of a burst would cost more than the call. See `notifyCallers`.
      const isBatched = call.onEnd !== undefined && job.cpus > 0 && jobs.length >= MIN_BURST && job !== jobs.at(-1);
      this.#sent.set(number, { job, ticket, isBatched });
      const { args, results } = call;
      const { slot, a, b, c, d } = results[0]!;
      run.push(number, this.#numberOf(call), args.slot, args.a, args.b, args.c, args.d, slot, a, b, c, d);
      const inline = args instanceof InlineRef ? args.encoded : "";
      values += inline;
      run.push(flagsOf(job) & ~(isBatched ? RunFlag.AWAITED : 0), ticket, inline.length);
      if (results.length > 1) more.push([number, results.slice(1).map(wordsOf)]);
      if (assignment === undefined) continue;
      assignments ??= {};
      assignments[number] = assignment;
    }
    const tasks = this.#tasks.length > knownCount ? this.#tasks.slice(knownCount) : undefined;
    this.#child.send({ run, values, tasks, more: more.length > 0 ? more : undefined, stamps, assignments });
    // The reports of the previous exchange may still be on their way.
    const isQuick = this.#worker.expectedUs <= WAKE_MICROSECONDS || (this.#sent.size <= 2 && jobs.length === 1);
    // A thread that polls for several workers would compete with them for the cores.
    if (isQuick && attachmentOf(this.#store).waits.usesPoller && !this.#host.areOthersBusy()) this.#child.expectReply();
  }

  #stampsFor(jobs: readonly Job[], { code }: VersionHost): Record<string, readonly Stamp[]> | undefined {
    let stamps: Record<string, readonly Stamp[]> | undefined;
    for (const job of jobs) {
      const { module } = job.call;
      if (this.#versions.has(module) || job.call.code || job.call.file !== undefined) continue;
      const { version, files } = code.graphOf(module);
      this.#versions.set(module, version);
      if ((staleCounts.get(job) ?? 0) < MAX_STALE_WORKERS) stamps = { ...stamps, [module]: files };
    }
    return stamps;
  }

  #withoutOutdated(jobs: readonly Job[], versions: VersionHost): readonly Job[] {
    const outdated: Job[] = [];
    for (const job of jobs) {
      const { call } = job;
      const loaded = call.version && this.#versions.get(call.module)!;
      if (loaded === call.version) continue;
      if (call.isExact) outdated.push(job);
      else versions.setVersion(call, loaded!);
    }
    if (outdated.length === 0) return jobs;
    this.#host.emit({ type: "recalled", worker: this.#worker, jobs: outdated });
    for (const job of outdated) if (job.state === "ready") versions.onLacksCode(job);
    return jobs.filter(job => !outdated.includes(job));
  }

  #onStale(module: string): void {
    const worker = this.#worker;
    this.#host.emit({ type: "retire", worker });
    this.#host.versions?.code.refresh(module);
    const jobs = this.recall([...worker.jobs.values()], true);
    for (const job of jobs) staleCounts.set(job, (staleCounts.get(job) ?? 0) + 1);
    this.#host.emit({ type: "recalled", worker, jobs });
  }

  recall(jobs: readonly Job[], isForced: boolean): Job[] {
    // Start at the end of the queue, because the process may be dequeuing from the front.
    const recalled = jobs.toReversed().filter(({ number }) => {
      const ticket = this.#sent.get(number)?.ticket ?? 0;
      return (
        (this.#child.state.takeBack(ticket) || (isForced && this.#child.state.forbid(ticket))) && this.#remove(number)
      );
    });
    return recalled.reverse();
  }

  inspect(jobs: readonly Job[]): Inspection {
    // A result that is merely no longer pending may have been freed while its task runs.
    return this.#inspect(jobs, ({ call }) => isStored(this.#store, call.results[0]!));
  }

  takeReplies(): void {
    this.#child.takeReplies();
  }

  notifyCallers(): void {
    if (now() - this.#worker.since < WORKER_POLL_MS) return;
    this.#child.takeReplies();
    for (const { job, isBatched } of this.#sent.values())
      if (isBatched && (job.reply !== undefined || isStored(this.#store, job.call.results[0]!)))
        job.call.onEnd!(job.reply);
  }

  abort({ number }: Job): void {
    const sent = this.#sent.get(number);
    if (sent === undefined) return;
    this.#child.state.forbid(sent.ticket);
    this.#child.send({ cancel: number });
  }

  probe(): void {
    this.#child.send({ probe: true });
  }

  noticeResumed(): boolean {
    if (this.#isResumeKnown || !this.#child.state.noticeResumed()) return false;
    this.#isResumeKnown = true;
    return true;
  }

  setHostBlocked(isBlocked: boolean): void {
    this.#child.state.isHostBlocked = isBlocked;
  }

  kill(): void {
    this.#child.kill();
  }

  stop(): Promise<void> {
    return this.#child.end();
  }

  send(message: ToWorker): void {
    this.#child.send(message);
  }

  readonly #receive = dispatcher<WorkerReports, [], FromClient>(
    {
      done: report => this.#onDone(report),
      retry: ({ retry }) => {
        const job = this.#remove(retry);
        if (job !== undefined) this.#host.emit({ type: "finished", worker: this.#worker, job, outcome: "retry" });
      },
      paused: ({ paused, ranMs }) => {
        const job = this.#sent.get(paused)?.job;
        if (job !== undefined) this.#host.emit({ type: "paused", worker: this.#worker, job, ranMs });
      },
      ready: () => this.#host.emit({ type: "ready", worker: this.#worker }),
      blocked: ({ blocked: count, isVacant }) => {
        this.#isResumeKnown = false;
        this.#host.emit({ type: "blocked", worker: this.#worker, count, isVacant });
      },
      isBlocked: ({ isBlocked }) => this.#host.emit({ type: "threadBlocked", worker: this.#worker, isBlocked }),
      isFull: ({ isFull }) => this.#host.emit({ type: "full", worker: this.#worker, isFull }),
      answered: () => this.#host.emit({ type: "answered", worker: this.#worker }),
      retire: () => this.#host.emit({ type: "retire", worker: this.#worker }),
      stale: ({ stale }) => this.#onStale(stale),
      called: ignore,
      clock: ignore,
      disposed: ignore,
    },
    request => this.#host.onRequest(request, this),
  );

  #onDone({ done, ms, rss, errors, sizes, returnsQueue }: WorkerReports["done"]): void {
    const { pid } = this;
    const worker = this.#worker;
    for (let at = 0; at < done.length; at += REPORT_WORDS) {
      const job = this.#remove(done[at]!);
      if (job === undefined) continue;
      const hasFailed = done[at + 3] !== 0;
      const run = { task: job.call.task, pid, start: done[at + 1]!, duration: done[at + 2]!, hasFailed };
      this.#host.record(run, job, errors?.[job.number]);
      if (sizes?.[job.number] !== undefined) this.#host.onLargeResults(job, sizes[job.number]!);
      // A worker reports a cancelled task as failed, and leaves its results pending.
      const hasGivenUp = hasFailed && isCancelled(job) && isPending(this.#store, job.call.results[0]!);
      const outcome = hasGivenUp ? "cancelled" : hasFailed ? "failed" : "done";
      this.#host.emit({ type: "finished", worker, job, outcome });
    }
    this.#host.emit({ type: "reported", worker, count: done.length / REPORT_WORDS, ms, rss });
    if (returnsQueue) this.#host.emit({ type: "unqueue", worker });
  }

  #onExit(): void {
    const { versionError } = this.#child;
    if (versionError !== undefined) {
      const failure = { kind: "version", message: versionError.message, pid: 0 } as const;
      this.#host.emit({ type: "refused", worker: this.#worker, failure });
    }
    const jobs = [...this.#worker.jobs.values()];
    const inspection = this.#inspect(jobs, ({ call }) => !isPending(this.#store, call.results[0]!));
    const spent = jobs.filter(({ call }) => call.options.idempotent && isSpent(this.#store, call));
    this.#sent.clear();
    this.#host.emit({ type: "exited", worker: this.#worker, ...inspection, spent });
  }

  #inspect(jobs: readonly Job[], isFinished: (job: Job) => boolean): Inspection {
    const running: Job[] = [];
    const finished: Job[] = [];
    this.#child.takeReplies();
    for (const job of jobs) {
      const sent = this.#sent.get(job.number);
      if (sent === undefined) continue;
      // A job can also finish without starting, if its arguments or its module cannot be read.
      if (job.reply !== undefined || isFinished(job)) finished.push(job);
      else if (this.#child.state.hasStarted(sent.ticket)) running.push(job);
    }
    return { running, finished, importing: this.#tasks[this.#child.state.importing ?? -1]?.module };
  }

  #remove(number: number): Job | undefined {
    const sent = this.#sent.get(number);
    if (sent === undefined) return undefined;
    this.#sent.delete(number);
    this.#child.state.remove(sent.ticket);
    return sent.job;
  }

  #numberOf({ module, task, code, each, file, relocation }: TaskCall): number {
    // Consecutive calls usually have the same task, which saves building the key.
    const last = this.#tasks[this.#lastTask];
    const isSame = last?.task === task && last.module === module && last.code === code && last.each === each;
    if (isSame && last.relocation === relocation) return this.#lastTask;
    this.#lastTask = this.#known.getOrInsert(
      `${module}\n${task}\n${code === true}\n${each === true}\n${relocation}`,
      this.#known.size,
    );
    if (this.#lastTask === this.#tasks.length)
      this.#tasks.push({ module, task, code: code || undefined, each: each || undefined, file, relocation });
    return this.#lastTask;
  }
}

function flagsOf({ call, hasRetriesLeft, cpus, isIsolated, isShared, isAwaited }: Job): number {
  const { options, consumes, onEnd } = call;
  const retryFlags = hasRetriesLeft ? RunFlag.RETRY | (options.idempotent ? RunFlag.OUTLIVES : 0) : 0;
  const sharingFlags = cpus === 0 ? RunFlag.LIGHT : isIsolated ? RunFlag.ALONE : isShared ? 0 : RunFlag.APART;
  const reportFlags = (isAwaited ? RunFlag.AWAITED : 0) | (onEnd === undefined ? 0 : RunFlag.REPLIES);
  return retryFlags | sharingFlags | reportFlags | (consumes ? RunFlag.CONSUMES : 0);
}
