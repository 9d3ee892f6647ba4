/** Runs the scheduler's state machine against simulated workers, a store and another node, on virtual time. */

import type { Effect, Event } from "../../../src/tasks/core/events.ts";
import { isFinal, Job } from "../../../src/tasks/core/job.ts";
import { handle } from "../../../src/tasks/core/machine.ts";
import { State } from "../../../src/tasks/core/state.ts";
import { validate } from "../../../src/tasks/core/validate.ts";
import type { Worker } from "../../../src/tasks/core/worker.ts";
import type { TaskCall } from "../../../src/tasks/protocol/task-call.ts";
import { inlineCallOf } from "../../../src/tasks/scheduler/requirements.ts";
import { type Random, randomFrom } from "../../support/random.ts";
import { BYTE_LIMIT, expectedOf, OBJECT_BYTES, type Program, type Scenario, scenarioOf } from "./scenario.ts";
import { SimulatedWorker } from "./worker.ts";

/** Every scenario is over long before this time. */
const TIME_LIMIT_MS = 60_000;

/** One call of a program, and what has really happened to it. */
export interface Call {
  readonly program: Program;
  readonly needs: readonly Call[];
  job: Job;
  result?: number | "failure";
  readonly waiters: (() => void)[];
  starts: number;
  startedAt: number;
  thrown: number;
  /** How often its worker or node has crashed under it. */
  crashes: number;
  isCancelled: boolean;
}

/** A fault to plant, by changing what passes between the state machine and the world. */
export interface Plant {
  readonly event?: (event: Event, world: World) => Event;
  /** Returns true if it has dealt with the effect. */
  readonly effect?: (effect: Effect, world: World) => boolean;
  readonly hidesCacheWaits?: boolean;
}

export class World {
  readonly scenario: Scenario;
  readonly random: Random;
  readonly plant: Plant;
  readonly state: State;
  readonly topLevel: Call[] = [];
  readonly stalls: Extract<Effect, { type: "stalled" }>[] = [];
  /** The states that jobs have been in. */
  readonly seen = new Set<string>();
  readonly workers = new Map<Worker, SimulatedWorker>();
  now = 0;
  /** Whether any task has given up its slot. It then resumes regardless of the limits. */
  hasBlocked = false;
  readonly #calls = new Map<Job, Call>();
  /** What is going to happen, the earliest last. */
  readonly #agenda: { at: number; work: (() => void) | undefined }[] = [];
  readonly #timers = new Map<Job | "tick", { work: unknown }>();
  #effects: Effect[] | undefined;
  #isDispatchDue = false;

  /** `change` replaces parts of the scenario that the seed stands for. */
  constructor(seed: number, plant: Plant = {}, change: Partial<Scenario> = {}) {
    this.random = randomFrom(Math.imul(seed, 0x9e3779b1));
    this.scenario = { ...scenarioOf(this.random), ...change };
    this.plant = plant;
    this.state = new State({ ...this.scenario.config, random: () => this.random(100) / 100 });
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
    const unfinished = [...this.#calls.values()].filter(
      ({ job, result }) => !isFinal(job.state) || result === undefined,
    );
    check(unfinished.length === 0, () => `hang: ${unfinished.map(({ job }) => `${job.call.task} ${job.state}`)}`);
    const { jobs, workers, minWorkers, isClosed } = this.state;
    check(this.#agenda.length + this.#timers.size + jobs.size === 0, () => "left behind: timers or jobs");
    check(workers.size === (isClosed ? 0 : minWorkers), () => `left behind: ${workers.size} workers`);
    const isRunning = this.workers.values().some(({ running }) => running.size > 0);
    check(!isRunning || this.scenario.config.isInline, () => "left behind: a running function");
    this.emit({ type: "close" });
    this.#drain();
    check(workers.size === 0, () => "left behind: workers of a closed pool");
    return this;
  }

  at(at: number, work: () => void): { work: unknown } {
    const entry = { at, work };
    if (at < Infinity) this.#agenda.splice(this.#agenda.findLastIndex(other => other.at > at) + 1, 0, entry);
    return entry;
  }

  after(ms: number, work: () => void): { work: unknown } {
    return this.at(this.now + ms, work);
  }

  /** Messages are sometimes slower than the scheduler's polling. */
  latency(): number {
    return this.scenario.config.isInline ? 0 : this.random(20) === 0 ? 15 : 0.1;
  }

  emit(event: Event): void {
    this.#isDispatchDue = true;
    this.#handle(this.plant.event?.(event, this) ?? event);
  }

  callOf(job: Job): Call {
    return this.#calls.get(job)!;
  }

  createCall(program: Program): Call {
    const needs = program.needs.map(index => this.topLevel[index]!);
    const counts = { starts: 0, startedAt: Infinity, thrown: 0, crashes: 0 };
    return { program, needs, job: undefined as never, waiters: [], isCancelled: false, ...counts };
  }

  submit(calls: readonly Call[], owner: number, parent?: Job): void {
    for (const call of calls) {
      const { id, module, file, options, needs, inputs } = call.program;
      const { isInline } = this.scenario.config;
      const isHeld = isInline || options.resources || options.timeoutMs || options.priority;
      const listsNeeds = inputs.length > 0 || (needs.length > 0 && isHeld);
      let given = { task: `task${id}`, module, file, options, ...(listsNeeds && { needs: [] }) } as unknown as TaskCall;
      if (isInline) given = inlineCallOf(this.state, given, parent !== undefined, parent);
      call.job = new Job(this.#calls.size + 1, given, owner, parent?.number, this.state.jobs.get(parent?.number ?? 0));
      this.#calls.set(call.job, call);
      this.emit({ type: "submit", job: call.job, isAway: false });
    }
  }

  store(call: Call, result: number | "failure"): "done" | "failed" {
    const isRight = result === "failure" || result === expectedOf(this.scenario, call.program);
    check(isRight, () => `wrong result: ${call.job.call.task}`);
    call.result ??= result;
    for (const wake of call.waiters.splice(0)) this.after(0.05, wake);
    return result === "failure" ? "failed" : "done";
  }

  whenStored(calls: readonly Call[], work: () => void): void {
    const pending = calls.find(({ result }) => result === undefined);
    if (pending === undefined) this.after(0, work);
    else pending.waiters.push(() => this.whenStored(calls, work));
  }

  /** Called as a function starts, in a worker or on the other node. */
  onStart(call: Call, worker?: Worker): void {
    const { job, program } = call;
    call.startedAt = this.now;
    const isCancelled = job.state === "cancelling" || job.state === "killing";
    check(!isCancelled, () => `started after its cancellation: ${job.call.task}`);
    const allowed = 1 + call.thrown + (program.options.idempotent ? call.crashes : 0);
    check(++call.starts <= Math.min(allowed, 1 + program.options.retries), () => `started again: ${job.call.task}`);
    const started = [...this.workers.values()]
      .flatMap(({ running }) => [...running])
      .filter(({ stage, call }) => stage === "started" && call.result === undefined)
      .map(({ call }) => call.job);
    const gpus = started.reduce((sum, { call }) => sum + (call.options.resources?.gpu ?? 0), 0);
    check(gpus <= 1.000001, () => `over budget: ${gpus} GPUs`);
    const cpus = started.reduce((sum, { cpus }) => sum + cpus, 0);
    check(this.hasBlocked || cpus <= this.scenario.config.slots, () => `over budget: ${cpus} slots`);
    if (worker !== undefined && this.scenario.config.isInline) this.emit({ type: "started", worker, job });
  }

  #drain(): void {
    while (this.now < TIME_LIMIT_MS) {
      while (this.#isDispatchDue) this.#dispatch();
      const next = this.#agenda.pop();
      if (next === undefined) return;
      if (next.work === undefined) continue;
      this.now = next.at;
      next.work();
    }
  }

  #dispatch(): void {
    const { state } = this;
    const { bytes, config } = state;
    const [slots, used] = [state.usedSlots, bytes.used];
    const reading = bytes.used > 0 ? [...bytes.holders].filter(job => this.#isReading(job)) : [];
    this.#isDispatchDue = false;
    this.#handle({ type: "dispatch" });
    // Resumed tasks can exceed the slots, but no assignment may add to that.
    const isWithin = config.isInline || state.usedSlots <= Math.max(slots, config.slots);
    check(isWithin, () => `over budget: ${state.usedSlots} slots`);
    const fits = bytes.used <= Math.max(used, BYTE_LIMIT) || reading.length === 0;
    check(fits, () => `over budget: ${bytes.used} bytes`);
  }

  // Whether a job is loading its inputs, or using them in a pool where nothing has ever been blocked.
  #isReading({ state, cpus, worker }: Job): boolean {
    if (this.state.workers.get(worker)?.isThreadBlocked) return false;
    return state === "fetching" || state === "assigned" || (state === "running" && cpus > 0 && !this.hasBlocked);
  }

  #handle(event: Event): void {
    const effects = handle(this.state, event, this.now);
    if (event.type !== "dispatch" || effects.length > 0) {
      validate(this.state);
      for (const { state } of this.state.jobs.values()) this.seen.add(state);
    }
    if (this.#effects !== undefined) {
      this.#effects.push(...effects);
      return;
    }
    this.#effects = effects;
    for (const effect of effects) if (!this.plant.effect?.(effect, this)) this.perform(effect);
    this.#effects = undefined;
  }

  perform(effect: Effect): void {
    if (effect.type === "settle") this.#settle(effect);
    else if (effect.type === "stalled") this.stalls.push(effect);
    else if (effect.type === "setTick") this.#setTimer("tick", effect.ms, { type: "tick" });
    else if (effect.type === "setTimer") this.#setTimer(effect.job, effect.ms, { type: "timer", job: effect.job });
    else if ("worker" in effect) this.#command(effect);
    else if (effect.type === "fetch") this.#emitTwice(this.random(30), { type: "fetched", job: effect.job });
    else if (effect.type === "resolve") this.#resolve(effect.job);
    // The other node answers every job in the end, so "withdraw" needs no action.
  }

  #command(effect: Extract<Effect, { worker: Worker }>): void {
    const { type, worker } = effect;
    const simulated = this.workers.get(worker)!;
    if (type === "spawn")
      this.workers.set(worker, new SimulatedWorker(this, worker, worker.id <= this.scenario.failedStarts));
    else if (type === "run") simulated.run(effect.jobs);
    else if (type === "abort") simulated.abort(effect.job);
    else if (type === "probe") simulated.probe();
    else if (type === "recall")
      this.emit({ type: "recalled", worker, jobs: simulated.recall(effect.jobs, effect.isForced) });
    else if (type === "inspect") this.emit({ ...effect, type: "inspected", ...simulated.inspect(effect.jobs) });
    else simulated.exit();
  }

  #setTimer(key: Job | "tick", ms: number | undefined, event: Event): void {
    const earlier = this.#timers.get(key);
    if (earlier !== undefined) earlier.work = undefined;
    this.#timers.delete(key);
    if (ms === undefined) return;
    const fire = () => this.#timers.delete(key) && this.emit(event);
    this.#timers.set(key, this.after(ms, fire));
  }

  #emitTwice(ms: number, event: Event): void {
    this.after(ms, () => {
      this.emit(event);
      this.emit(event);
    });
  }

  #resolve(job: Job): void {
    const { needs, program } = this.callOf(job);
    const inputs = program.inputs.map(i => ({ key: `${i}`, bytes: OBJECT_BYTES[i]!, isRemote: i % 2 === 1 }));
    this.whenStored(needs, () => this.emit({ type: "resolved", job, inputs, byteLimit: BYTE_LIMIT }));
  }

  // Checks that the scheduler fails a task only for a reason that has really occurred.
  #settle({ job, cause, worker }: Extract<Effect, { type: "settle" }>): void {
    const call = this.callOf(job);
    this.seen.add(job.state);
    const isCancelled = (other?: Call): boolean =>
      other !== undefined && (other.isCancelled || isCancelled([...this.#calls.values()][(other.job.parent ?? 0) - 1]));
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
    const [, simulated] =
      pick([...this.workers].filter(([{ phase }, { isAlive }]) => isAlive && phase !== "starting")) ?? [];
    if (type === "crash" && simulated !== undefined) {
      simulated.hasCrashed = true;
      for (const { call } of simulated.running) call.crashes++;
      simulated.exit();
    }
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
  #runAway(call: Call): void {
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

function check(isTrue: boolean | undefined, describe: () => string): void {
  if (!isTrue) throw new Error(describe());
}
