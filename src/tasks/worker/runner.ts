import { reader } from "../../codec/automatic/reader.ts";
import { InlineRef } from "../../object/inline-ref.ts";
import { refAt } from "../../object/ref.ts";
import { inEmptyContext } from "../../runtime/context/empty-context.ts";
import { inNextTurn, now, startTimeout, type Timeout } from "../../runtime/time/clock.ts";
import { attachmentOf, refsOf, valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { watchWaitsOf } from "../../store/wait/thread-waits.ts";
import { Cancellation } from "../client/context.ts";
import { definedTasks, type Task } from "../client/task.ts";
import { setRelocation } from "../protocol/definitions.ts";
import { type ErrorText, errorTextOf, Failure, processText, rejectResults, thisNode } from "../protocol/failure.ts";
import {
  type NamedTask,
  type OpenMessage,
  REPORT_WORDS,
  Run,
  RunFlag,
  type Stamp,
  type WorkerCommands,
} from "../protocol/messages.ts";
import { aheadAfter, MAX_UNSTORED } from "../protocol/pacing.ts";
import type { WorkerState } from "../protocol/worker-state.ts";
import type { Outcome } from "../state-machine/events.ts";
import { IDLE_TASK_POLL_MS, MEMORY_SAMPLE_INTERVAL_MS, TASK_REPORT_DELAY_MS } from "../timeouts.ts";
import { largeResultBytes, unstoredResults, watchSpace } from "./fulfil.ts";
import type { HostLink } from "./host-link.ts";
import { importModule } from "./import-module.ts";
import { privateMemory } from "./private-memory.ts";
import { pauseReporter, type RunnableCall, runCall } from "./run-call.ts";

/** The part of the store that the workers of a pool may fill with the results of tasks that were sent in advance. */
const BATCH_SHARE = 1 / 16;

const NOT_DEFINED = "does not define it. Define tasks at the top of their module";

interface QueuedCall extends RunnableCall {
  readonly job: number;
  readonly retriesOnCrash: boolean;
  readonly isLight: boolean;
  readonly isAlone: boolean;
  readonly isApart: boolean;
  readonly isAwaited: boolean;
  readonly consumes: boolean;
  /** The index of the task's definition in `Runner.#tasks`. */
  readonly number: number;
  /** See `WorkerState`. */
  readonly ticket: number;
}

interface RunningCall {
  readonly call: QueuedCall;
  readonly start: number;
  /** See `largeResultBytes`. */
  readonly mark: number;
  readonly cancellation: Cancellation;
  /** The number of its pending waits for the store. */
  waits: number;
  isReported: boolean;
  error: ErrorText | undefined;
}

/**
 * Runs a worker's tasks one at a time. The next can start while a result waits for space, and, unless it is `APART`, while
 * a function waits.
 */
export class Runner {
  readonly #store: Store;
  readonly #state: WorkerState;
  /** The host's start time on this process's monotonic clock. */
  readonly #origin: number;
  readonly #open: OpenMessage;
  readonly #link: HostLink;
  /** Whether the last message found this worker idle, and had one task. */
  #wasLone = false;
  readonly #queue: QueuedCall[] = [];
  readonly #running = new Map<number, RunningCall>();
  /** Whether the running task must stay the only one. */
  #isAlone = false;
  #startedCount = 0;
  /** The numbers of the tasks whose modules are being imported. */
  readonly #importing: number[] = [];
  /** The running jobs with a slot whose results are not stored yet. */
  readonly #begun = new Set<number>();
  /** The running calls with a slot that have pending waits. */
  readonly #waiting = new Set<RunningCall>();
  /** Those of them that have been waiting while the thread was free. Others may still be computing. */
  readonly #idle = new Set<RunningCall>();
  /** The number of running tasks with `cpus: 0`. */
  #light = 0;
  /** The task definitions received from the host, indexed by task number. */
  readonly #tasks: NamedTask[] = [];
  /** Errors of modules that threw during import after defining their tasks. Test files do that in a worker. */
  readonly #importErrors = new Map<string, string>();
  /** The modules that are not known to have been imported in the version that the server expects. */
  readonly #unverified = new Map<string, readonly Stamp[]>();
  #done: number[] = [];
  /** The errors of the tasks in `#done`, by job number. */
  #errors: Record<number, ErrorText> | undefined;
  /** The sizes of the large results of the tasks in `#done`. */
  #sizes: Record<number, number> | undefined;
  readonly #maxBatchBytes: number;
  /** The bytes of the large results since the host last sent tasks. */
  #batchBytes = 0;
  /** The last call that the host will take back. The queue is paused until it has done so. */
  #returned: QueuedCall | undefined;
  /** When the first task in `#done` started. */
  #unreportedSince = 0;
  #reportTimer: Timeout | undefined;
  /** How many tasks the host may send in advance. */
  #ahead = 1;
  /** The time of the last report, or when the worker last became busy. */
  #since = 0;
  #rss = 0;
  #rssSampledAt = Number.NEGATIVE_INFINITY;
  #blocked = 0;
  #wasVacant = false;
  #isFull = false;
  #hasEnded = false;
  #timer: Timeout | undefined;

  constructor(store: Store, open: OpenMessage, state: WorkerState, link: HostLink) {
    this.#link = link;
    this.#store = store;
    this.#state = state;
    this.#origin = open.origin - performance.timeOrigin;
    this.#open = open;
    this.#maxBatchBytes = (BATCH_SHARE * attachmentOf(store).segment.capacityMiB * 2 ** 20) / open.workers;
    watchSpace(isFull => {
      this.#isFull = isFull;
      this.#link.send({ isFull });
      this.#next();
    });
  }

  add({ run, values, tasks, more, stamps, assignments }: WorkerCommands["run"]): void {
    if (this.#running.size === 0) this.#since = now();
    this.#wasLone = this.#running.size === 0 && run.length === Run.size;
    this.#batchBytes = 0;
    if (tasks !== undefined) for (const task of tasks) this.#tasks.push(task);
    for (const module in stamps) this.#unverified.set(module, stamps[module]!);
    const others = more && new Map(more);
    for (let at = 0, valuesAt = 0; at < run.length; at += Run.size) {
      const job = run[at + Run.job]!;
      const number = run[at + Run.task]!;
      const flags = run[at + Run.flags]!;
      const ticket = run[at + Run.ticket]!;
      const { task, each } = this.#tasks[number]!;
      // Borrowed refs are enough: the host keeps these objects alive until the job is reported done.
      const results = [refsOf(this.#store).borrowAt(run, at + Run.result)];
      if (others !== undefined) results.push(...(others.get(job) ?? []).map(words => refAt(words)));
      const inline = values.slice(valuesAt, valuesAt + run[at + Run.inline]!);
      valuesAt += inline.length;
      const begin = () => !this.#hasEnded && this.#state.begin(ticket);
      const call: QueuedCall = {
        task,
        each,
        job,
        number,
        args: inline === "" ? refsOf(this.#store).borrowAt(run, at + Run.args) : new InlineRef(inline),
        results,
        assignment: assignments?.[job],
        mayRetry: (flags & RunFlag.RETRY) !== 0,
        retriesOnCrash: (flags & RunFlag.OUTLIVES) !== 0,
        isLight: (flags & RunFlag.LIGHT) !== 0,
        isAlone: (flags & RunFlag.ALONE) !== 0,
        isApart: (flags & RunFlag.APART) !== 0,
        isAwaited: (flags & RunFlag.AWAITED) !== 0,
        consumes: (flags & RunFlag.CONSUMES) !== 0,
        ticket,
        onPause: each ? pauseReporter(ranMs => this.#link.send({ paused: job, ranMs })) : undefined,
        mayStart: begin,
        mayFail: begin,
        reply: (flags & RunFlag.REPLIES) === 0 ? undefined : value => this.#link.reply(job, value),
        onStored: outcome => (call.isAwaited ? this.#report(job, outcome) : this.#begun.delete(job)),
        onFailure: this.#open.forwardsLines ? failure => this.#noteFailure(job, failure) : undefined,
      };
      if (!call.isLight) this.#queue.push(call);
      else if (this.#state.take(call.ticket)) this.#start(call);
    }
    this.#next();
  }

  get hasRunningTasks(): boolean {
    return this.#running.size > 0;
  }

  get isIdle(): boolean {
    return this.#running.size + this.#queue.length === 0;
  }

  /** Aborts the running tasks, and starts no more. */
  end(): void {
    this.#hasEnded = true;
    this.#queue.length = 0;
    for (const { cancellation } of this.#running.values()) cancellation.abort();
  }

  cancel(job: number): void {
    this.#running.get(job)?.cancellation.abort();
  }

  /**
   * Handles an uncaught error. `job` is the task that caused it, if known. Returns false if the process should exit,
   * because that harms only the task that is at fault. Otherwise the process is replaced once it has finished its tasks.
   */
  survives(error: unknown, job: number | undefined): boolean {
    const culprit = this.#startedCount === 1 ? this.#running.values().next().value : this.#running.get(job ?? 0);
    if (culprit !== undefined && this.#running.size === 1) return false;
    this.#link.send({ retire: true });
    if (culprit === undefined) return true;
    const { task, retriesOnCrash } = culprit.call;
    const message = `task "${task}" left an uncaught error in ${processText(process.pid)}: ${error}`;
    if (!retriesOnCrash)
      this.#reject(culprit.call, new Failure({ kind: "died", message, task, pid: process.pid, node: thisNode.name }));
    culprit.cancellation.abort();
    this.#finish(culprit, retriesOnCrash ? "retry" : "failed");
    return true;
  }

  /** The number of running tasks that need the CPU and are not waiting for the store. */
  get #active(): number {
    return this.#running.size - this.#light - this.#blocked;
  }

  /** Whether no task's function is running, apart from those with `cpus: 0`. */
  get #isVacant(): boolean {
    return this.#begun.size <= unstoredResults();
  }

  #mustKeepApart({ isApart, ticket }: QueuedCall): boolean {
    return isApart && !this.#isVacant && this.#state.canReturn(ticket);
  }

  #next(): void {
    for (;;) {
      const call = this.#takeNext();
      if (call === undefined) break;
      if (this.#state.take(call.ticket)) this.#start(call);
    }
    this.#watch();
  }

  #isReturnable({ ticket }: QueuedCall): boolean {
    return this.#state.canReturn(ticket) && this.#state.isQueued(ticket);
  }

  #takeNext(): QueuedCall | undefined {
    if (this.#returned !== undefined && this.#isReturnable(this.#returned)) return undefined;
    this.#returned = undefined;
    if (this.#isAlone) return undefined;
    if (this.#active <= 0) {
      // The host takes back a task that needs a process of its own, once it learns of the others.
      const [first] = this.#queue;
      if (first === undefined) return undefined;
      const mustWait = first.isAlone ? this.#running.size > 0 : this.#mustKeepApart(first);
      return mustWait && this.#state.isQueued(first.ticket) ? undefined : this.#queue.shift();
    }
    // If a result is waiting for store space, start a task that may free some.
    const at = this.#isFull ? this.#queue.findIndex(({ consumes, isAlone }) => consumes && !isAlone) : -1;
    return at < 0 ? undefined : this.#queue.splice(at, 1)[0];
  }

  #start(call: QueuedCall): void {
    const cancellation = new Cancellation();
    const mark = valuesOf(this.#store).writer.requestedBytes;
    const running = { call, start: now(), mark, cancellation, waits: 0, isReported: false, error: undefined };
    this.#running.set(call.job, running);
    this.#startedCount++;
    if (call.isLight) this.#light++;
    else this.#begun.add(call.job);
    if (call.isAlone) this.#isAlone = true;
    const onWait = (change: number) => call.isLight || this.#onWait(running, change);
    // The caller may be a timer or the end of another task, whose context the new one must not inherit.
    void inEmptyContext(() => watchWaitsOf(() => this.#run(running), onWait));
  }

  async #run(running: RunningCall): Promise<void> {
    const { call, cancellation } = running;
    const { number } = call;
    const { module, task, code, relocation } = this.#tasks[number]!;
    let outcome: Outcome = "failed";
    const isUnverified = !code && this.#unverified.size > 0 && this.#unverified.has(module);
    const known = isUnverified ? undefined : definedTasks.find(module, task);
    const found = code ? undefined : (known ?? (await this.#import(number)));
    setRelocation(relocation);
    reader.file = code ? undefined : module;
    // Without a ticket, the host cannot take the call back.
    if (isUnverified && call.ticket !== 0 && !this.#verify(module)) {
      this.#link.send({ stale: module });
    } else if (found instanceof Failure) {
      // A call that was recalled during the import may succeed elsewhere. So may a retry, in a cluster.
      const isOurs = this.#state.begin(call.ticket);
      if (isOurs && this.#open.isNode && call.mayRetry) outcome = "retry";
      else if (isOurs) this.#reject(call, found);
    } else {
      const why = this.#importErrors.get(module);
      const defined =
        found && why !== undefined ? { run: withImportError(found.run, why), options: found.options } : found;
      outcome = await runCall(this.#store, call, defined, cancellation);
    }
    this.#finish(running, outcome);
  }

  #reject({ results, onFailure }: QueuedCall, failure: Failure): void {
    onFailure?.(failure);
    rejectResults(this.#store, results, failure);
  }

  #noteFailure(job: number, failure: Failure): void {
    const running = this.#running.get(job);
    if (running !== undefined) running.error = errorTextOf(failure);
  }

  #finish(running: RunningCall, outcome: Outcome): void {
    const { call } = running;
    const { job } = call;
    // It may have failed with an uncaught error, or have been taken back and sent again.
    if (this.#running.get(job) !== running) return;
    if (outcome !== "cancelled" || !this.#state.isRemoved(call.ticket)) this.#report(job, outcome);
    this.#running.delete(job);
    this.#forget(running);
    if (call.isLight) this.#light--;
    if (call.isAlone) this.#isAlone = false;
    // The next task may keep the timer from firing, and must not count as blocked meanwhile.
    if (this.#blocked > 0) this.#reportBlocked();
    this.#next();
    if (this.isIdle) this.#link.onIdle();
  }

  #forget(running: RunningCall): void {
    this.#begun.delete(running.call.job);
    this.#waiting.delete(running);
    this.#idle.delete(running);
  }

  #report(job: number, outcome: Outcome): void {
    const running = this.#running.get(job);
    if (running === undefined || running.isReported) return;
    running.isReported = true;
    this.#forget(running);
    // The count goes first, or the host would take another task for blocked in place of this one, and give its slot away.
    // It would also start an extra worker if it did not know that this one is vacant.
    const wasBlocked = this.#blocked > 0 && this.#reportBlocked();
    if (outcome === "retry") {
      this.flush();
      this.#link.send({ retry: job });
      return;
    }
    const { call, start, mark, error } = running;
    if (error !== undefined) {
      this.#errors ??= {};
      this.#errors[job] = error;
    }
    const us = (ms: number) => Math.round(ms * 1000);
    const time = now();
    this.#done.push(job, us(start - this.#origin), us(time - start), outcome === "done" ? 0 : 1);
    if (this.#done.length === REPORT_WORDS) this.#unreportedSince = start;
    const bytes = outcome === "done" ? largeResultBytes(this.#store, call.results, mark) : 0;
    if (bytes > 0 && this.#noteLargeResults(job, bytes)) return;
    // Batch reports, but flush once half of the assigned tasks are done, so that the host can send more in time.
    // Report a lone task at once, or the host would consider this worker busy and send the next to a sleeping one.
    const isLone = this.#wasLone && this.#queue.length === 0;
    const isDue = call.isAwaited || wasBlocked || isLone || 2 * (this.#done.length / REPORT_WORDS) >= this.#ahead;
    if (isDue || time - this.#unreportedSince > TASK_REPORT_DELAY_MS) this.flush();
    else this.#reportTimer ??= startTimeout(() => this.flush(), TASK_REPORT_DELAY_MS);
  }

  // A batch of short tasks could fill the store before the host learns their result sizes and reorders them. So past
  // `#maxBatchBytes`, ask the host to take back the rest of the batch. Returns true if that request was sent.
  #noteLargeResults(job: number, bytes: number): boolean {
    this.#sizes ??= {};
    this.#sizes[job] = bytes;
    this.#batchBytes += bytes;
    const next = this.#queue.find(call => this.#isReturnable(call));
    if (this.#batchBytes <= this.#maxBatchBytes || next === undefined) return false;
    this.#returned = next;
    this.flush(true);
    this.#ahead = 1;
    return true;
  }

  /** Reports the finished tasks to the host. */
  flush(returnsQueue?: true): void {
    this.#reportTimer?.cancel();
    this.#reportTimer = undefined;
    if (this.#done.length === 0) return;
    const done = this.#done;
    this.#done = [];
    const time = now();
    this.#ahead = aheadAfter(this.#ahead, done.length / REPORT_WORDS, time - this.#since);
    if (time - this.#rssSampledAt > MEMORY_SAMPLE_INTERVAL_MS) {
      this.#rss = privateMemory();
      this.#rssSampledAt = time;
    }
    this.#link.send({
      done,
      ms: time - this.#since,
      rss: this.#rss,
      errors: this.#errors,
      sizes: this.#sizes,
      returnsQueue,
    });
    this.#errors = undefined;
    this.#sizes = undefined;
    this.#since = time;
  }

  #onWait(running: RunningCall, change: number): void {
    // The waits that a finished task has left behind say nothing about the others.
    if (running.isReported || this.#running.get(running.call.job) !== running) return;
    running.waits += change;
    if (running.waits > 0) this.#waiting.add(running);
    else this.#waiting.delete(running);
    // The end of any wait may let the task compute, and most waits are followed by the next at once. So the host is not
    // sent a message, but checks the shared memory whenever it is about to start a task.
    if (change < 0 && this.#idle.delete(running) && this.#state.resume())
      inNextTurn(() => this.#onThreadFree(this.#state.endResume()));
    else this.#watch();
  }

  #watch(): void {
    // Keep polling only while tasks are queued, because a pool may have many workers that are just waiting.
    const mayStart = this.#returned !== undefined || (this.#blocked > 0 && this.#queue.length > 0);
    if (this.#timer !== undefined || (!mayStart && this.#waiting.size === this.#idle.size)) return;
    this.#timer = startTimeout(() => {
      this.#timer = undefined;
      this.#onThreadFree(false);
    }, IDLE_TASK_POLL_MS);
  }

  #onThreadFree(mustReport: boolean): void {
    for (const running of this.#waiting) this.#idle.add(running);
    this.#reportBlocked(mustReport);
    if (this.#queue.length > 0) this.#next();
  }

  /** Returns whether it has sent a report. */
  #reportBlocked(evenIfUnchanged = false): boolean {
    const blocked = Math.max(0, this.#idle.size - Math.max(0, unstoredResults() - MAX_UNSTORED));
    const isVacant = blocked > 0 && this.#isVacant;
    if (blocked === this.#blocked && isVacant === this.#wasVacant && !evenIfUnchanged) return false;
    this.#blocked = blocked;
    this.#wasVacant = isVacant;
    // The host must not subtract the count from tasks that have already finished.
    this.flush();
    this.#link.send({ blocked, isVacant });
    return true;
  }

  // An edit between the server's scan and this import would make the call run an unknown mix of versions.
  #verify(module: string): boolean {
    const { areCurrent } = require("../code/stamp.ts") as typeof import("../code/stamp.ts");
    if (!areCurrent(this.#unverified.get(module) ?? [])) return false;
    this.#unverified.delete(module);
    return true;
  }

  // Imports a call's module and looks up its task.
  async #import(number: number): Promise<Task | Failure> {
    const { module, task, file = module } = this.#tasks[number]!;
    let why = NOT_DEFINED;
    this.#importing.push(number);
    this.#state.importing = number;
    try {
      await importModule(file);
    } catch (error) {
      why = `cannot be imported: ${error}`;
    }
    this.#importing.splice(this.#importing.indexOf(number), 1);
    this.#state.importing = this.#importing.at(-1);
    const { pid } = process;
    const reason = (why === NOT_DEFINED && definedTasks.conflictOf(module, task)) || why;
    const message = `task "${task}" is unknown in ${processText(pid)}: the module ${module} ${reason}`;
    const found = definedTasks.find(module, task);
    if (found !== undefined && why !== NOT_DEFINED) this.#importErrors.set(module, why);
    return found ?? new Failure({ kind: "unknown", message, task, pid, node: thisNode.name });
  }
}

/** Wraps a task whose module failed midway through import, adding that cause to any ReferenceError it throws. */
function withImportError(run: (...args: never[]) => unknown, why: string): (...args: never[]) => unknown {
  const explain = (error: unknown) => {
    if (error instanceof ReferenceError)
      error.message = `${error.message.replace(/\.$/, "")}, because the module ${why}`;
  };
  // The wrapper is not async, because a delay would let other code mutate the result before it is stored.
  return (...args) => {
    try {
      const returned = run(...args);
      if (returned instanceof Promise) returned.catch(explain);
      return returned;
    } catch (error) {
      explain(error);
      throw error;
    }
  };
}
