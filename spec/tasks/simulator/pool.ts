/** A host for the scheduler's state machine, with simulated workers. A subclass adds the store and the clients. */

import type { Effect, Event } from "../../../src/tasks/state-machine/events.ts";
import type { Job } from "../../../src/tasks/state-machine/job.ts";
import { handle } from "../../../src/tasks/state-machine/machine.ts";
import { State } from "../../../src/tasks/state-machine/state.ts";
import type { Worker } from "../../../src/tasks/state-machine/worker.ts";
import type { Random } from "../../support/random.ts";
import type { Clock, Timer } from "./clock.ts";
import { BYTE_LIMIT, type Program, type Scenario, type Step } from "./scenario.ts";
import { validate } from "./validate.ts";
import { SimulatedWorker } from "./worker.ts";

export type Result = number | "failure";
export type Settlement = Extract<Effect, { type: "settle" }>;

/** A result in the store. */
export interface Future {
  result?: Result | undefined;
  readonly waiters: (() => void)[];
}

/** One call of a program, as workers see it. */
export interface Call extends Future {
  readonly program: Program;
  readonly needs: readonly Future[];
  readonly job: Job;
  thrown: number;
  /** How often its worker or node has crashed under it. */
  crashes: number;
  /** How many workers have crashed while they read its arguments. */
  poisoned?: number;
  /** It has yielded a value, or its arguments were freed to make room for its result. */
  isSpent?: boolean;
}

/** A fault to plant, by changing what passes between the state machine and its host. */
export interface Plant {
  readonly event?: (event: Event, pool: Pool) => Event;
  /** Returns true if it has dealt with the effect. */
  readonly effect?: (effect: Effect, pool: Pool) => boolean;
  readonly hidesCacheWaits?: boolean;
}

export abstract class Pool<C extends Call = Call> {
  readonly state: State;
  /** The calls that "cache" steps refer to. */
  readonly topLevel: C[] = [];
  readonly stalls: Extract<Effect, { type: "stalled" }>[] = [];
  readonly workers = new Map<Worker, SimulatedWorker>();
  /** Whether any task has given up its slot. It then resumes regardless of the limits. */
  hasBlocked = false;
  protected readonly calls = new Map<Job, C>();
  protected readonly timers = new Map<Job | "tick", Timer>();
  /** The jobs that were sent to a worker that waits for space, because they may free some. They need no slot. */
  readonly #rescuers = new WeakSet<Job>();
  #effects: Effect[] | undefined;
  #isDispatchDue = false;

  constructor(
    readonly clock: Clock,
    readonly random: Random,
    readonly scenario: Omit<Scenario, "incidents">,
    readonly plant: Plant,
  ) {
    this.state = new State({ ...scenario.config, random: () => random(100) / 100 });
  }

  abstract createCall(program: Program): C;
  abstract submit(calls: readonly C[], owner: number, parent?: Job): void;
  abstract store(call: C, result: Result): "done" | "failed";
  /** Called as a function starts. */
  abstract onStart(call: C, worker: Worker): void;
  protected abstract resolve(job: Job): void;
  protected abstract fetch(job: Job): void;
  protected abstract withdraw(job: Job): void;
  protected abstract settle(settlement: Settlement): void;

  /** Takes the space for a call's result. If the store is full, returns a future for when to try again. */
  reserve(_call: C): Future | undefined {
    return undefined;
  }

  /** Frees the arguments of a call whose result has waited for space. */
  spend(_call: C): void {}

  /** Called if a result has waited for space in vain. */
  onStoreFull(_call: C): void {}

  /** Returns the result of a task's call of an actor. */
  callActor(_caller: C, _step: Extract<Step, { type: "call" }>): Future {
    return { result: 0, waiters: [] };
  }

  /** The jobs whose actors have a process. */
  protected get hosted(): Job[] {
    return [];
  }

  /** Returns how long a worker takes to import a module, or what goes wrong. */
  importOf(module: string): number | "crash" {
    return this.scenario.importMs[module]!;
  }

  protected spawn(worker: Worker): void {
    this.workers.set(worker, new SimulatedWorker(this, worker, worker.id <= this.scenario.failedStarts));
  }

  /** Passes an event to the state machine. */
  protected apply(event: Event): Effect[] {
    const effects = handle(this.state, event, this.now);
    if (event.type !== "dispatch" || effects.length > 0) validate(this.state);
    return effects;
  }

  get now(): number {
    return this.clock.now;
  }

  /** The workers that have started and not exited. */
  get liveWorkers(): SimulatedWorker[] {
    return [...this.workers].flatMap(([{ phase }, worker]) => (worker.isAlive && phase !== "starting" ? [worker] : []));
  }

  at(at: number, work: () => void): Timer {
    return this.clock.at(at, work);
  }

  after(ms: number, work: () => void): Timer {
    return this.at(this.now + ms, work);
  }

  /** Messages are sometimes slower than the scheduler's polling. */
  latency(): number {
    return this.scenario.config.isInline ? 0 : this.random(20) === 0 && !this.scenario.isGraph ? 15 : 0.1;
  }

  emit(event: Event): void {
    this.#isDispatchDue = true;
    this.#handle(this.plant.event?.(event, this) ?? event);
  }

  callOf(job: Job): C {
    return this.calls.get(job)!;
  }

  whenStored(futures: readonly Future[], work: () => void): void {
    const pending = futures.find(({ result }) => result === undefined);
    if (pending === undefined) this.after(0, work);
    else pending.waiters.push(() => this.whenStored(futures, work));
  }

  /** Call it after each batch of events. Returns false if there was none. */
  dispatch(): boolean {
    const wasDue = this.#isDispatchDue;
    while (this.#isDispatchDue) this.#dispatch();
    return wasDue;
  }

  /** Checks what the functions and actors that are really running use. */
  checkBudgets(): void {
    const started = [...this.workers.values()]
      .flatMap(({ running }) => [...running])
      .filter(({ stage, call }) => stage === "started" && call.result === undefined)
      .map(({ call }) => call.job)
      .concat(this.hosted);
    for (const [name, total] of Object.entries(this.scenario.config.resources)) {
      const used = started.reduce((sum, { call }) => sum + (call.options.resources?.[name] ?? 0), 0);
      check(used <= total + 1e-6, () => `over budget: ${used} of "${name}"`);
    }
    const cpus = started.reduce((sum, job) => sum + (this.#rescuers.has(job) ? 0 : job.cpus), 0);
    check(this.hasBlocked || cpus <= this.scenario.config.slots, () => `over budget: ${cpus} slots`);
  }

  #dispatch(): void {
    const { state } = this;
    const { bytes, config } = state;
    for (const worker of state.workers.values())
      if (worker.blocked > 0 && this.workers.get(worker)?.noticeResumed())
        this.#handle({ type: "blocked", worker, count: worker.blocked - 1 });
    const [slots, used] = [state.usedSlots, bytes.used];
    const reading = bytes.used > 0 ? [...bytes.holders].filter(job => this.#isReading(job)) : [];
    this.#isDispatchDue = false;
    this.#handle({ type: "dispatch" });
    // Resumed tasks can exceed the slots, but no assignment may add to that, except to free space.
    const isFull = state.workers.values().some(({ isFull }) => isFull);
    const isWithin = config.isInline || isFull || state.usedSlots <= Math.max(slots, config.slots);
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
    const effects = this.apply(event);
    if (this.#effects !== undefined) {
      this.#effects.push(...effects);
      return;
    }
    this.#effects = effects;
    for (const effect of effects) if (!this.plant.effect?.(effect, this)) this.perform(effect);
    this.#effects = undefined;
  }

  perform(effect: Effect): void {
    if (effect.type === "settle") this.settle(effect);
    else if (effect.type === "stalled") this.stalls.push(effect);
    else if (effect.type === "setTick") this.#setTimer("tick", effect.ms, { type: "tick" });
    else if (effect.type === "setTimer") this.#setTimer(effect.job, effect.ms, { type: "timer", job: effect.job });
    else if ("worker" in effect) this.#command(effect);
    else if (effect.type === "fetch") this.fetch(effect.job);
    else if (effect.type === "resolve") this.resolve(effect.job);
    else if (effect.type === "host" || effect.type === "evict") effect.job.call.actor![effect.type]();
    else this.withdraw(effect.job);
  }

  #command(effect: Extract<Effect, { worker: Worker }>): void {
    const { type, worker } = effect;
    const simulated = this.workers.get(worker);
    if (type === "run" && worker.isFull) for (const job of effect.jobs) if (job.call.consumes) this.#rescuers.add(job);
    if (type === "spawn") this.spawn(worker);
    else if (simulated === undefined) return;
    else if (type === "run") simulated.run(effect.jobs);
    else if (type === "abort") simulated.abort(effect.job);
    else if (type === "probe") simulated.probe();
    else if (type === "recall")
      this.emit({ type: "recalled", worker, jobs: simulated.recall(effect.jobs, effect.isForced) });
    else if (type === "inspect") this.emit({ ...effect, type: "inspected", ...simulated.inspect(effect.jobs) });
    else simulated.exit();
  }

  #setTimer(key: Job | "tick", ms: number | undefined, event: Event): void {
    const earlier = this.timers.get(key);
    if (earlier !== undefined) earlier.work = undefined;
    this.timers.delete(key);
    if (ms === undefined) return;
    const fire = () => this.timers.delete(key) && this.emit(event);
    this.timers.set(key, this.after(ms, fire));
  }
}

export function check(isTrue: boolean | undefined, describe: () => string): void {
  if (!isTrue) throw new Error(describe());
}
