/** A worker on virtual time. It follows the rules of src/tasks/worker/runner.ts, and its messages take time. */

import { DEFAULT_TIMEOUTS } from "../../../src/base/timeouts.ts";
import { MAX_UNSTORED } from "../../../src/tasks/protocol/pacing.ts";
import type { Event, Inspection, Outcome } from "../../../src/tasks/state-machine/events.ts";
import type { Job } from "../../../src/tasks/state-machine/job.ts";
import type { Worker } from "../../../src/tasks/state-machine/worker.ts";
import { RESULT_SPACE_TIMEOUT_MS, SPACE_WAIT_REPORT_DELAY_MS } from "../../../src/tasks/timeouts.ts";
import type { Timer } from "./clock.ts";
import { type Call, check, type Future, type Pool } from "./pool.ts";
import { combine, expectedOf, type Step } from "./scenario.ts";

/** A job in a worker. `stage` is in memory that the host shares. */
export interface Attempt {
  readonly call: Call;
  readonly isAlone: boolean;
  readonly isApart: boolean;
  readonly mayRetry: boolean;
  stage: "queued" | "taken" | "started" | "revoked";
  isAborted: boolean;
  /** Ends a wait that respects the signal. */
  wake?: () => void;
  /** When the function started. */
  startedAt?: number;
  /** What the function is doing. */
  step?: Step;
  /** The function has returned, and its result waits for space. */
  hasReturned?: boolean;
}

/** Yields functions that arrange for it to be resumed. */
type Body<T> = Generator<(resume: () => void) => void, T>;

export class SimulatedWorker {
  readonly #pool: Pool;
  readonly #worker: Worker;
  readonly #sent = new Map<Job, Attempt>();
  readonly #queue: Attempt[] = [];
  readonly running = new Set<Attempt>();
  readonly #modules = new Set<string>();
  readonly #importing: string[] = [];
  /** What the event loop does once the thread is free. Undefined while it is. */
  #deferred: (() => void)[] | undefined;
  #finished: { job: Job; attempt: Attempt; outcome: Outcome }[] = [];
  #finishedMs = 0;
  #wasVacant = false;
  /** The attempts that wait, and those of them that have been waiting while the thread was free. */
  readonly #waiting = new Set<Attempt>();
  readonly #idle = new Set<Attempt>();
  /** In memory that the host shares. */
  #resumed: "no" | "yes" | "seen" = "no";
  #isResumeKnown = false;
  #blocked = 0;
  /** The number of results that wait for space, and of those that the host has been told about. */
  #unstored = 0;
  #longUnstored = 0;
  #rss = 0;
  #inboxAt = 0;
  #outboxAt = 0;
  isAlive = true;
  hasCrashed = false;
  /** The last time at which the thread was free. */
  heldSince = 0;
  /** The task that has computed last. */
  holder: Attempt | undefined;

  constructor(pool: Pool, worker: Worker, failsToStart: boolean, startMs = 5 + pool.random(20)) {
    this.#pool = pool;
    this.#worker = worker;
    pool.after(startMs, () => (failsToStart ? this.exit() : this.#send({ type: "ready", worker })));
  }

  /** The module that is being imported. */
  get importing(): string | undefined {
    return this.#importing.at(-1);
  }

  get isHeld(): boolean {
    return this.#deferred !== undefined;
  }

  attemptOf(job: Job): Attempt | undefined {
    return this.#sent.get(job);
  }

  // The host's side.

  run(jobs: readonly Job[]): void {
    const attempts = jobs.map(job => {
      const [isAlone, mayRetry] = [job.isIsolated && job.cpus > 0, job.hasRetriesLeft];
      const isApart = job.cpus > 0 && !isAlone && !job.isShared && !this.#pool.scenario.config.isInline;
      const call = this.#pool.callOf(job);
      const attempt: Attempt = { call, isAlone, isApart, mayRetry, stage: "queued", isAborted: false };
      this.#sent.set(job, attempt);
      return attempt;
    });
    this.#receive(() => {
      this.#queue.push(...attempts);
      this.#next();
    });
  }

  recall(jobs: readonly Job[], isForced: boolean): Job[] {
    return jobs.filter(job => {
      const attempt = this.#sent.get(job);
      if (attempt === undefined || !["queued", isForced && "taken"].includes(attempt.stage)) return false;
      attempt.stage = "revoked";
      return this.#sent.delete(job);
    });
  }

  inspect(jobs: readonly Job[]): Inspection {
    const finished = jobs.filter(job => this.#sent.get(job)?.call.result !== undefined);
    const running = jobs.filter(job => this.#sent.get(job)?.stage === "started" && !finished.includes(job));
    return { running, finished, importing: this.importing };
  }

  abort(job: Job): void {
    const attempt = this.#sent.get(job);
    if (attempt === undefined) return;
    if (attempt.stage === "taken") attempt.stage = "revoked";
    this.#receive(() => {
      attempt.isAborted = true;
      attempt.wake?.();
    });
  }

  noticeResumed(): boolean {
    if (this.#isResumeKnown || this.#resumed === "no") return false;
    this.#resumed = "seen";
    this.#isResumeKnown = true;
    return true;
  }

  probe(): void {
    this.#receive(() => this.#send({ type: "answered", worker: this.#worker }));
  }

  exit(): void {
    if (!this.isAlive) return;
    this.isAlive = false;
    this.running.clear();
    // Messages that are under way may be lost.
    this.#pool.after(this.#pool.random(2), () => {
      const worker = this.#worker;
      const jobs = [...worker.jobs.values()];
      const spent = jobs.filter(job => this.#pool.callOf(job).isSpent);
      this.#pool.emit({ type: "exited", worker, spent, ...this.inspect(jobs) });
    });
  }

  crash(): void {
    this.hasCrashed = true;
    for (const { call } of this.running) call.crashes++;
    this.exit();
  }

  /** A task that has finished leaves a rejection behind. */
  onStrayError(): void {
    this.#do(() => this.#send({ type: "retire", worker: this.#worker }));
  }

  /** Blocks the thread for `ms`, unless it is blocked already. */
  pause(ms: number): void {
    if (this.#deferred === undefined) this.#hold(release => this.#pool.after(ms, release));
  }

  // The worker's side.

  #receive(work: () => void): void {
    this.#inboxAt = Math.max(this.#inboxAt, this.#pool.now + this.#pool.latency());
    this.#pool.at(this.#inboxAt, () => this.#do(work));
  }

  #send(message: Event | (() => void)): void {
    if (!this.isAlive) return;
    this.#outboxAt = Math.max(this.#outboxAt, this.#pool.now + this.#pool.latency());
    this.#pool.at(this.#outboxAt, typeof message === "function" ? message : () => this.#pool.emit(message));
  }

  #do(work: () => void): void {
    if (this.#deferred !== undefined) this.#deferred.push(work);
    else if (this.isAlive) work();
  }

  #after(ms: number, work: () => void): Timer {
    return this.#pool.after(ms, () => this.#do(work));
  }

  // Blocks the thread until `arrange` calls back. `resume` then runs before anything else.
  #hold(arrange: (release: () => void) => void, resume = () => {}): void {
    const deferred: (() => void)[] = [];
    this.#deferred = deferred;
    this.heldSince = this.#pool.now;
    this.holder = undefined;
    arrange(() => {
      this.#deferred = undefined;
      for (const work of [resume, ...deferred]) this.#do(work);
    });
  }

  get #heavy(): number {
    return [...this.running].filter(({ call }) => call.job.cpus > 0).length;
  }

  get #isVacant(): boolean {
    return this.#heavy <= this.#unstored;
  }

  #next(): void {
    const light = this.#queue.findIndex(({ call }) => call.job.cpus === 0 || this.#pool.scenario.config.isInline);
    const isAlone = this.running.values().some(({ isAlone }) => isAlone);
    const [first] = this.#queue;
    const mustWait =
      first?.stage === "queued" && (first.isAlone ? this.running.size > 0 : first.isApart && !this.#isVacant);
    const isFree = !isAlone && this.#heavy <= this.#blocked && !mustWait;
    const takesConsumer = this.#longUnstored > 0 && !isAlone && this.#heavy > this.#blocked;
    const consumer = takesConsumer
      ? this.#queue.findIndex(({ call, isAlone }) => call.job.call.consumes && !isAlone)
      : -1;
    const at = light >= 0 ? light : isFree ? 0 : consumer;
    const [attempt] = at >= 0 ? this.#queue.splice(at, 1) : [];
    if (attempt === undefined) return;
    if (attempt.stage === "queued") this.#start(attempt);
    this.#do(() => this.#next());
  }

  #start(attempt: Attempt): void {
    attempt.stage = "taken";
    this.running.add(attempt);
    const [body, start] = [this.#body(attempt), this.#pool.now];
    const resume = () => {
      const step = body.next();
      if (step.done) this.#finish(attempt, step.value, this.#pool.now - start);
      else step.value(resume);
    };
    resume();
  }

  #finish(attempt: Attempt, outcome: Outcome, ms: number): void {
    this.running.delete(attempt);
    // As in `Runner`, the count goes first. Inline, the host sees both at once.
    const blocked = this.#blocked;
    if (!this.#pool.scenario.config.isInline) this.countBlocked();
    this.#finished.push({ job: attempt.call.job, attempt, outcome });
    this.#finishedMs += ms;
    // Reports are batched, so the next task can hold one back.
    if (blocked === this.#blocked) this.#after(1, () => this.#flush());
    else this.#flush();
    this.countBlocked();
    this.#next();
  }

  #flush(): void {
    const [finished, ms, rss, worker] = [this.#finished, this.#finishedMs, this.#rss, this.#worker];
    if (finished.length === 0) return;
    this.#finished = [];
    this.#finishedMs = 0;
    this.#send(() => {
      for (const { job, attempt, outcome } of finished)
        if (this.#sent.get(job) === attempt && this.#sent.delete(job))
          this.#pool.emit({ type: "finished", worker, job, outcome });
      this.#pool.emit({ type: "reported", worker, count: finished.length, ms, rss });
    });
  }

  countBlocked(evenIfUnchanged = false): void {
    const isHeavy = ({ call }: Attempt) => call.job.cpus > 0;
    // Inline, tasks count as blocked only if all of them are.
    const unfinished = [...this.running].filter(({ call }) => call.result === undefined);
    const inline = unfinished.every(one => this.#waiting.has(one)) ? unfinished.filter(isHeavy).length : 0;
    const idle = [...this.#idle].filter(isHeavy).length - Math.max(0, this.#unstored - MAX_UNSTORED);
    const count = this.#pool.scenario.config.isInline ? inline : Math.max(0, idle);
    const isVacant = count > 0 && this.#isVacant;
    if (count === this.#blocked && isVacant === this.#wasVacant && !evenIfUnchanged) return;
    this.#wasVacant = isVacant;
    this.#blocked = count;
    this.#pool.hasBlocked = true;
    this.#flush();
    this.#send(() => {
      this.#isResumeKnown = false;
      this.#pool.emit({ type: "blocked", worker: this.#worker, count, isVacant });
    });
  }

  #onThreadFree(mustReport = false): void {
    for (const attempt of this.#waiting) this.#idle.add(attempt);
    this.countBlocked(mustReport);
    this.#next();
  }

  #onResume(attempt: Attempt): void {
    this.#waiting.delete(attempt);
    const wasIdle = this.#idle.delete(attempt) && attempt.call.job.cpus > 0;
    if (this.#pool.scenario.config.isInline) this.#after(1, () => this.#onThreadFree());
    if (!wasIdle || this.#resumed !== "no" || this.#pool.scenario.config.isInline) return;
    this.#resumed = "yes";
    this.#after(0, () => {
      const isSeen = this.#resumed === "seen";
      this.#resumed = "no";
      this.#onThreadFree(isSeen);
    });
  }

  *#wait(attempt: Attempt, calls: readonly Future[], isVisible = true, abortable?: Attempt): Body<void> {
    if (calls.every(({ result }) => result !== undefined)) return;
    if (isVisible) this.#waiting.add(attempt);
    this.#after(1, () => this.#onThreadFree());
    yield resume => {
      let isResumed = false;
      const wake = () => {
        if (isResumed) return;
        isResumed = true;
        this.#onResume(attempt);
        resume();
      };
      if (abortable !== undefined) abortable.wake = wake;
      this.#pool.whenStored(calls, () => this.#do(wake));
    };
  }

  *#waitSync(calls: readonly Future[]): Body<void> {
    const report = (isBlocked: boolean) => this.#send({ type: "threadBlocked", worker: this.#worker, isBlocked });
    this.#pool.hasBlocked = true;
    this.#flush();
    report(true);
    yield resume => this.#hold(release => this.#pool.whenStored(calls, release), resume);
    report(false);
  }

  *#sleep(ms: number, abortable: Attempt | undefined): Body<void> {
    yield resume => {
      let isResumed = false;
      const wake = () => {
        if (isResumed) return;
        isResumed = true;
        timer.work = undefined;
        resume();
      };
      const timer = this.#after(ms, wake);
      if (abortable !== undefined) abortable.wake = wake;
    };
  }

  *#crash(): Body<void> {
    yield () => this.crash();
  }

  // Stores a result as src/tasks/worker/fulfil.ts does.
  *#fulfil(attempt: Attempt, value: number): Body<Outcome> {
    const { call, mayRetry } = attempt;
    const pool = this.#pool;
    let change = pool.reserve(call);
    if (change === undefined) return pool.store(call, value);
    const report = (isFull: boolean) => this.#send({ type: "full", worker: this.#worker, isFull });
    let [isLong, isOver, isLate] = [false, false, false];
    const after = (ms: number, work: () => void) => this.#after(ms, () => isOver || work());
    const keptMs = mayRetry && call.program.options.idempotent ? DEFAULT_TIMEOUTS.keptArgumentsMs : 0;
    const wake: Future = { waiters: [] };
    const notify = () => {
      wake.result = 0;
      for (const waiter of wake.waiters.splice(0)) waiter();
    };
    const timers = [
      after(SPACE_WAIT_REPORT_DELAY_MS, () => {
        isLong = true;
        if (++this.#longUnstored === 1) report(true);
        this.#next();
      }),
      after(SPACE_WAIT_REPORT_DELAY_MS + keptMs, () => pool.spend(call)),
      after(RESULT_SPACE_TIMEOUT_MS, () => {
        isLate = true;
        notify();
      }),
    ];
    attempt.hasReturned = true;
    this.#unstored++;
    for (; change !== undefined && !isLate; change = pool.reserve(call)) {
      wake.result = undefined;
      pool.whenStored([change], notify);
      yield* this.#wait(attempt, [wake]);
    }
    this.#unstored--;
    isOver = true;
    for (const timer of timers) timer.work = undefined;
    if (isLong && --this.#longUnstored === 0) report(false);
    if (change !== undefined) pool.onStoreFull(call);
    return pool.store(call, change === undefined ? value : "failure");
  }

  *#body(attempt: Attempt): Body<Outcome> {
    const pool = this.#pool;
    const { call } = attempt;
    const { module, steps, id, throws, obeys, leaks = 0, poisons = 0 } = call.program;
    const abortable = obeys ? attempt : undefined;
    if (!this.#modules.has(module)) {
      this.#importing.push(module);
      const ms = pool.importOf(module);
      yield* ms === "crash" ? this.#crash() : this.#sleep(ms, undefined);
      this.#importing.splice(this.#importing.indexOf(module), 1);
      this.#modules.add(module);
    }
    if ((call.poisoned ?? 0) < poisons) {
      call.poisoned = (call.poisoned ?? 0) + 1;
      yield* this.#crash();
    }
    const isReady = call.needs.every(({ result }) => result !== undefined);
    check(isReady, () => `wrong worker: ${call.job.call.task} was sent before its arguments were ready`);
    if (attempt.isAborted || attempt.stage === "revoked" || call.result !== undefined) return "cancelled";
    attempt.stage = "started";
    if (call.needs.some(({ result }) => result === "failure")) return pool.store(call, "failure");
    attempt.startedAt = pool.now;
    this.#rss += leaks;
    pool.onStart(call, this.#worker);
    let value = call.needs.map(({ result }) => result as number).reduce(combine, id);
    for (const step of steps) {
      attempt.step = step;
      if (step.type === "cache") {
        yield* this.#wait(attempt, [pool.topLevel[step.maker]!], !pool.plant.hidesCacheWaits, abortable);
      } else if (step.type === "call") {
        yield* this.#wait(attempt, [pool.callActor(call, step)], true, abortable);
      } else if (step.type === "children") {
        const children = step.programs.map(program => pool.createCall(program));
        this.#send(() => pool.submit(children, 0, call.job));
        yield* step.isSync ? this.#waitSync(children) : this.#wait(attempt, children, true, abortable);
        if (obeys && attempt.isAborted) return "cancelled";
        for (const { result, program } of children) {
          if (result === "failure" && !step.catches) return pool.store(call, "failure");
          value = combine(value, result === "failure" ? expectedOf(pool.scenario, program) : result!);
        }
      } else if (step.type === "compute") {
        yield resume => {
          this.#hold(release => pool.after(step.ms, release), resume);
          this.holder = attempt;
        };
      } else if (step.type === "yield") {
        call.isSpent = true;
      } else if (step.type === "crash") {
        if (call.crashes < step.times) yield* this.#crash();
      } else {
        yield* this.#sleep(step.ms, abortable);
      }
      if (obeys && attempt.isAborted) return "cancelled";
    }
    if (call.thrown >= throws) return yield* this.#fulfil(attempt, value);
    call.thrown++;
    if (attempt.isAborted) return "cancelled";
    return attempt.mayRetry && !call.isSpent ? "retry" : pool.store(call, "failure");
  }
}
