/** Runs the scheduler's state machine against simulated workers, a store and another node, on virtual time. */

import type { Event } from "../../../src/tasks/core/events.ts";
import { isFinal, Job } from "../../../src/tasks/core/job.ts";
import type { Worker } from "../../../src/tasks/core/worker.ts";
import type { TaskCall } from "../../../src/tasks/protocol/task-call.ts";
import { inlineCallOf } from "../../../src/tasks/scheduler/requirements.ts";
import { randomFrom } from "../../support/random.ts";
import { Clock } from "./clock.ts";
import { type Call, check, type Plant, Pool, type Settlement } from "./pool.ts";
import { BYTE_LIMIT, expectedOf, OBJECT_BYTES, type Program, type Scenario, scenarioOf } from "./scenario.ts";

/** Every scenario is over long before this time. */
const TIME_LIMIT_MS = 60_000;

/** A call, and what has really happened to it. */
interface TrackedCall extends Call {
  job: Job;
  starts: number;
  startedAt: number;
  isCancelled: boolean;
}

export class World extends Pool<TrackedCall> {
  declare readonly scenario: Scenario;

  /** `change` replaces parts of the scenario that the seed stands for. */
  constructor(seed: number, plant: Plant = {}, change: Partial<Scenario> = {}) {
    const random = randomFrom(Math.imul(seed, 0x9e3779b1));
    super(new Clock(), random, { ...scenarioOf(random), ...change }, plant);
  }

  /** @throws Error if one of the five checks fails, or the state is ever invalid */
  run(): this {
    const { calls, incidents } = this.scenario;
    this.emit({ type: "tick" });
    for (const { at, owner, program } of calls) {
      const call = this.createCall(program);
      this.topLevel.push(call);
      this.at(at, () => this.submit([call], owner));
    }
    for (const incident of incidents) this.at(incident.at, () => this.#cause(incident));
    this.#drain();
    const unfinished = [...this.calls.values()].filter(
      ({ job, result }) => !isFinal(job.state) || result === undefined,
    );
    check(unfinished.length === 0, () => `hang: ${unfinished.map(({ job }) => `${job.call.task} ${job.state}`)}`);
    const { jobs, workers, minWorkers, isClosed } = this.state;
    check(this.clock.isIdle && this.timers.size + jobs.size === 0, () => "left behind: timers or jobs");
    check(workers.size === (isClosed ? 0 : minWorkers), () => `left behind: ${workers.size} workers`);
    const isRunning = this.workers.values().some(({ running }) => running.size > 0);
    check(!isRunning || this.scenario.config.isInline, () => "left behind: a running function");
    this.emit({ type: "close" });
    this.#drain();
    check(workers.size === 0, () => "left behind: workers of a closed pool");
    return this;
  }

  createCall(program: Program): TrackedCall {
    const needs = program.needs.map(index => this.topLevel[index]!);
    const counts = { starts: 0, startedAt: Infinity, thrown: 0, crashes: 0 };
    return { program, needs, job: undefined as never, waiters: [], isCancelled: false, ...counts };
  }

  submit(calls: readonly TrackedCall[], owner: number, parent?: Job): void {
    for (const call of calls) {
      const { id, module, file, options, needs, inputs } = call.program;
      const { isInline } = this.scenario.config;
      const isHeld = isInline || options.resources || options.timeoutMs || options.priority;
      const listsNeeds = inputs.length > 0 || (needs.length > 0 && isHeld);
      // Only calls of one task share a worker.
      const task = options.cpus === 0 ? "light" : `task${id}`;
      let given = { task, module, file, options, ...(listsNeeds && { needs: [] }) } as unknown as TaskCall;
      if (isInline) given = inlineCallOf(this.state, given, parent !== undefined, parent);
      call.job = new Job(this.calls.size + 1, given, owner, parent?.number, this.state.jobs.get(parent?.number ?? 0));
      this.calls.set(call.job, call);
      this.emit({ type: "submit", job: call.job, isAway: false });
    }
  }

  store(call: TrackedCall, result: number | "failure"): "done" | "failed" {
    const isRight = result === "failure" || result === expectedOf(this.scenario, call.program);
    check(isRight, () => `wrong result: ${call.job.call.task}`);
    call.result ??= result;
    for (const wake of call.waiters.splice(0)) this.after(0.05, wake);
    return result === "failure" ? "failed" : "done";
  }

  /** Called as a function starts, in a worker or on the other node. */
  onStart(call: TrackedCall, worker?: Worker): void {
    const { job, program } = call;
    call.startedAt = this.now;
    const isCancelled = job.state === "cancelling" || job.state === "killing";
    check(!isCancelled, () => `started after its cancellation: ${job.call.task}`);
    const allowed = 1 + call.thrown + (program.options.idempotent ? call.crashes : 0);
    check(++call.starts <= Math.min(allowed, 1 + program.options.retries), () => `started again: ${job.call.task}`);
    this.checkBudgets();
    if (worker !== undefined && this.scenario.config.isInline) this.emit({ type: "started", worker, job });
  }

  #drain(): void {
    do this.dispatch();
    while (this.now < TIME_LIMIT_MS && this.clock.step());
  }

  #emitTwice(ms: number, event: Event): void {
    this.after(ms, () => {
      this.emit(event);
      this.emit(event);
    });
  }

  protected fetch(job: Job): void {
    this.#emitTwice(this.random(30), { type: "fetched", job });
  }

  // The other node answers every job in the end.
  protected withdraw(): void {}

  protected resolve(job: Job): void {
    const { needs, program } = this.callOf(job);
    const inputs = program.inputs.map(i => ({ key: `${i}`, bytes: OBJECT_BYTES[i]!, isRemote: i % 2 === 1 }));
    this.whenStored(needs, () => this.emit({ type: "resolved", job, inputs, byteLimit: BYTE_LIMIT }));
  }

  // Checks that the scheduler fails a task only for a reason that has really occurred.
  protected settle({ job, cause, worker }: Settlement): void {
    const call = this.callOf(job);
    const isCancelled = (other?: TrackedCall): boolean =>
      other !== undefined && (other.isCancelled || isCancelled([...this.calls.values()][(other.job.parent ?? 0) - 1]));
    const hasCrashed = worker !== undefined && this.workers.get(worker)!.hasCrashed;
    const reasons: Record<string, boolean> = {
      request: cause === "request" && isCancelled(call),
      timeout: this.now >= call.startedAt + job.call.options.timeoutMs!,
      closed:
        this.state.isClosed || this.scenario.incidents.some(({ type, at }) => type === "close" && at === this.now),
      died: hasCrashed,
      diedImporting: hasCrashed,
      stuck: worker !== undefined && this.workers.get(worker)!.isHeldForever,
    };
    const isJustified = typeof cause === "string" ? reasons[cause] : cause === undefined || call.crashes > 0;
    check(isJustified || call.result !== undefined, () => `innocent task failed: ${job.call.task} (${cause})`);
    check(cause !== undefined || call.result !== undefined, () => `hang: ${job.call.task} ended without a result`);
    call.isCancelled ||= job.state === "cancelled";
    if (cause !== undefined) this.store(call, "failure");
    if (worker !== undefined && this.scenario.config.isInline) this.workers.get(worker)!.countBlocked();
  }

  #cause({ type, target }: Scenario["incidents"][number]): void {
    const pick = <T>(items: T[]): T | undefined => items[target % items.length];
    const jobs = [...this.state.jobs.values()];
    const cancel = (job: Job | undefined, isEnforced: boolean) => {
      if (job === undefined) return;
      this.callOf(job).isCancelled = true;
      this.emit({ type: "cancel", job, isEnforced });
    };
    const simulated = pick(this.liveWorkers);
    if (type === "crash") simulated?.crash();
    if (type === "stray") simulated?.onStrayError();
    if (type === "pause") simulated?.pause(target * 3);
    if (type === "cancel" || type === "kill") cancel(pick(jobs), false);
    if (type === "kill") cancel(pick(jobs), false);
    if (type === "disconnect") for (const job of jobs) if (job.owner === target % 2) cancel(job, true);
    if (type === "replace") this.emit({ type: "replace", rests: target % 4 === 0 });
    if (type === "close") this.emit({ type: target % 2 === 0 ? "close" : "clear" });
    if (type !== "steal") return;
    for (const job of [...this.state.ready.plainJobs()]) {
      this.emit({ type: "sendAway", job });
      this.#runAway(this.callOf(job));
      // An independent cancellation would rarely hit the short time that a job is away.
      if (target % 2 === 0) this.after(target % 8, () => cancel(job, false));
    }
  }

  // The other node refuses a job, runs it, or dies while it does.
  #runAway(call: TrackedCall): void {
    const { job } = call;
    const fate = this.random(3);
    if (fate === 0) {
      this.after(this.random(30), () => this.emit({ type: "returned", job, isFirst: true, failure: undefined }));
      return;
    }
    this.onStart(call);
    this.after(this.random(30), () => {
      if (fate === 1) {
        this.store(call, expectedOf(this.scenario, call.program));
        this.#emitTwice(1, { type: "finishedAway", job, hasFailed: false });
        return;
      }
      call.crashes++;
      this.emit({ type: "lost", job, isSpent: false, failure: { kind: "died", message: "the node left", pid: 0 } });
      if (job.state === "away") this.#runAway(call);
    });
  }
}
