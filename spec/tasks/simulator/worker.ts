/** A worker on virtual time. It follows the rules of src/tasks/worker/runner.ts, and its messages take time. */

import type { Event, Inspection, Outcome } from "../../../src/tasks/core/events.ts";
import type { Job } from "../../../src/tasks/core/job.ts";
import type { Worker } from "../../../src/tasks/core/worker.ts";
import type { Call, Future, Pool } from "./pool.ts";
import { combine, expectedOf } from "./scenario.ts";

/** A job in a worker. `stage` is in memory that the host shares. */
export interface Attempt {
  readonly call: Call;
  readonly isAlone: boolean;
  readonly mayRetry: boolean;
  stage: "queued" | "taken" | "started" | "revoked";
  isAborted: boolean;
  /** Ends the wait for arguments. */
  wake?: () => void;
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
  #waits = 0;
  #blocked = 0;
  #inboxAt = 0;
  #outboxAt = 0;
  isAlive = true;
  hasCrashed = false;
  isHeldForever = false;

  constructor(pool: Pool, worker: Worker, failsToStart: boolean) {
    this.#pool = pool;
    this.#worker = worker;
    pool.after(5 + pool.random(20), () => (failsToStart ? this.exit() : this.#send({ type: "ready", worker })));
  }

  // The host's side.

  run(jobs: readonly Job[]): void {
    const attempts = jobs.map(job => {
      const [isAlone, mayRetry] = [job.isIsolated && job.cpus > 0, job.retries < job.call.options.retries];
      const attempt: Attempt = { call: this.#pool.callOf(job), isAlone, mayRetry, stage: "queued", isAborted: false };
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
      if (attempt?.stage !== "queued" && !(isForced && attempt?.stage === "taken")) return false;
      attempt.stage = "revoked";
      return this.#sent.delete(job);
    });
  }

  inspect(jobs: readonly Job[]): Inspection {
    const finished = jobs.filter(job => this.#sent.get(job)?.call.result !== undefined);
    const running = jobs.filter(job => this.#sent.get(job)?.stage === "started" && !finished.includes(job));
    return { running, finished, importing: this.#importing.at(-1) };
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
      this.#pool.emit({ type: "exited", worker, spent: [], ...this.inspect([...worker.jobs.values()]) });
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

  #after(ms: number, work: () => void): void {
    this.#pool.after(ms, () => this.#do(work));
  }

  // Blocks the thread until `arrange` calls back. `resume` then runs before anything else.
  #hold(arrange: (release: () => void) => void, resume = () => {}): void {
    const deferred: (() => void)[] = [];
    this.#deferred = deferred;
    arrange(() => {
      this.#deferred = undefined;
      for (const work of [resume, ...deferred]) this.#do(work);
    });
  }

  get #heavy(): number {
    return [...this.running].filter(({ call }) => call.job.cpus > 0).length;
  }

  #next(): void {
    const light = this.#queue.findIndex(({ call }) => call.job.cpus === 0 || this.#pool.scenario.config.isInline);
    const isAlone = this.running.values().some(({ isAlone }) => isAlone);
    const mustWait = this.#queue[0]?.isAlone && this.#queue[0].stage === "queued" && this.running.size > 0;
    const isFree = !isAlone && this.#heavy <= this.#blocked && !mustWait;
    const [attempt] = light >= 0 || isFree ? this.#queue.splice(Math.max(0, light), 1) : [];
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
    this.#finished.push({ job: attempt.call.job, attempt, outcome });
    this.#finishedMs += ms;
    // Reports are batched, so the next task can hold one back.
    this.#after(1, () => this.#flush());
    this.countBlocked();
    this.#next();
  }

  #flush(): void {
    const [finished, ms, worker] = [this.#finished, this.#finishedMs, this.#worker];
    if (finished.length === 0) return;
    this.#finished = [];
    this.#finishedMs = 0;
    this.#send(() => {
      for (const { job, attempt, outcome } of finished)
        if (this.#sent.get(job) === attempt && this.#sent.delete(job))
          this.#pool.emit({ type: "finished", worker, job, outcome });
      this.#pool.emit({ type: "reported", worker, count: finished.length, ms, rss: 0 });
    });
  }

  countBlocked(): void {
    // Inline, tasks count as blocked only if all of them are.
    const unfinished = [...this.running].filter(({ call }) => call.result === undefined);
    const canGoOn = this.#pool.scenario.config.isInline && this.#waits < unfinished.length;
    const count = canGoOn ? 0 : Math.min(this.#heavy, this.#waits);
    if (count === this.#blocked) return;
    this.#blocked = count;
    this.#pool.hasBlocked = true;
    this.#flush();
    this.#send({ type: "blocked", worker: this.#worker, count });
  }

  *#wait(calls: readonly Future[], isVisible = true, abortable?: Attempt): Body<void> {
    if (calls.every(({ result }) => result !== undefined)) return;
    const count = (change: number) => {
      this.#waits += isVisible ? change : 0;
      this.#after(1, () => {
        this.countBlocked();
        this.#next();
      });
    };
    count(1);
    yield resume => {
      let isResumed = false;
      const wake = () => {
        if (isResumed) return;
        isResumed = true;
        count(-1);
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

  *#body(attempt: Attempt): Body<Outcome> {
    const pool = this.#pool;
    const { call } = attempt;
    const { module, steps, id, throws } = call.program;
    if (!this.#modules.has(module)) {
      this.#importing.push(module);
      yield resume => this.#after(pool.scenario.importMs[module]!, resume);
      this.#importing.splice(this.#importing.indexOf(module), 1);
      this.#modules.add(module);
    }
    if (!attempt.isAborted) yield* this.#wait(call.needs, true, attempt);
    if (attempt.isAborted || attempt.stage === "revoked" || call.result !== undefined) return "cancelled";
    if (call.needs.some(({ result }) => result === "failure")) return pool.store(call, "failure");
    attempt.stage = "started";
    pool.onStart(call, this.#worker);
    let value = call.needs.map(({ result }) => result as number).reduce(combine, id);
    for (const step of steps) {
      if (step.type === "cache") {
        yield* this.#wait([pool.topLevel[step.maker]!], !pool.plant.hidesCacheWaits);
      } else if (step.type === "children") {
        const children = step.programs.map(program => pool.createCall(program));
        this.#send(() => pool.submit(children, 0, call.job));
        yield* step.isSync ? this.#waitSync(children) : this.#wait(children);
        for (const { result, program } of children) {
          if (result === "failure" && !step.catches) return pool.store(call, "failure");
          value = combine(value, result === "failure" ? expectedOf(pool.scenario, program) : result!);
        }
      } else if (step.type === "compute") {
        this.isHeldForever = step.ms === Infinity;
        yield resume => this.#hold(release => pool.after(step.ms, release), resume);
      } else {
        yield resume => this.#after(step.ms, resume);
      }
    }
    if (call.thrown >= throws) return pool.store(call, value);
    call.thrown++;
    if (attempt.isAborted) return "cancelled";
    return attempt.mayRetry ? "retry" : pool.store(call, "failure");
  }
}
