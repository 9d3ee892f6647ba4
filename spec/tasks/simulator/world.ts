/** Runs the scheduler's state machine against simulated workers, a store and another node, on virtual time. */

import type { ActorJob, TaskCall } from "../../../src/tasks/protocol/task-call.ts";
import { inlineCallOf } from "../../../src/tasks/scheduler/inline-worker.ts";
import type { Effect, Event } from "../../../src/tasks/state-machine/events.ts";
import { isFinal, Job, type JobState } from "../../../src/tasks/state-machine/job.ts";
import { handle } from "../../../src/tasks/state-machine/machine.ts";
import type { Worker } from "../../../src/tasks/state-machine/worker.ts";
import { randomFrom } from "../../support/random.ts";
import { Clock } from "./clock.ts";
import { outdatedEvents } from "./outdated.ts";
import { SimulatedPack } from "./pack.ts";
import { placeRetry, reclaim, runAway, steal } from "./peer.ts";
import { type Call, check, type Future, type Plant, Pool, type Settlement } from "./pool.ts";
import { Admission } from "./properties/admission.ts";
import { Cancellation } from "./properties/cancellation.ts";
import { Economy } from "./properties/economy.ts";
import { Failures } from "./properties/failures.ts";
import { Order } from "./properties/order.ts";
import type { Property } from "./properties/property.ts";
import { Roster } from "./properties/roster.ts";
import { Scaling } from "./properties/scaling.ts";
import { Sharing } from "./properties/sharing.ts";
import { Slots } from "./properties/slots.ts";
import { Utilization } from "./properties/utilization.ts";
import { scenarioOf } from "./random-scenario.ts";
import { BYTE_LIMIT, bytesOf, expectedOf, type Incident, type Program, type Scenario } from "./scenario.ts";
import { Space } from "./store.ts";
import { validate } from "./validate.ts";
import { SimulatedWorker } from "./worker.ts";

/** Every random scenario is over long before this time. */
const TIME_LIMIT_MS = 60_000;

/** Ends a loop of events in which no time passes. */
const MAX_EVENTS = 200_000;

const PROPERTIES = [Failures, Cancellation, Scaling, Utilization, Sharing, Order, Admission, Economy];

/** A call, and what has really happened to it. */
export interface TrackedCall extends Call {
  job: Job;
  parent: Job | undefined;
  starts: number;
  /** When it was last sent to a worker, when its function last started, and when it ended. */
  sentAt: number;
  startedAt: number;
  endedAt: number;
  /** The worker of its last start. */
  worker: Worker | undefined;
  cause: Settlement["cause"];
  /** It was handed back to another node. */
  isReleased: boolean;
}

export class World extends Pool<TrackedCall> {
  declare readonly scenario: Scenario;
  readonly roster = new Roster(this);
  /** The event that the state machine has got last, its number, and its time. */
  event: Event = { type: "tick" };
  eventCount = 0;
  lastEventAt = 0;
  /** The states that jobs have been in, and "packed". */
  readonly seen = new Set<string>();
  /** All effects so far, with their times. */
  readonly log: { readonly at: number; readonly effect: Effect }[] = [];
  readonly #slots = new Slots(this);
  readonly #properties: Property[] = [this.#slots, ...PROPERTIES.map(Type => new Type(this))];
  readonly #space: Space;
  readonly #imports = new Map<string, number>();
  readonly #resolving: Job[] = [];
  /** The properties take these jobs for ready, because packing must make no difference to them. */
  readonly #packed = new Set<Job>();
  /** Counts the transitions, and the events and effects other than those of polling. */
  #changes = 0;
  /** When the passing of time changes what the scheduler must do. */
  #checkAt = 0;
  /** Until when new workers die before they are ready, or cannot be started at all. */
  #outageUntil = 0;
  #refusalUntil = 0;

  /** Without a `scenario`, the seed stands for one. With a `threshold`, jobs are packed behind that many others. */
  constructor(seed: number, plant: Plant = {}, scenario?: Scenario, threshold?: number) {
    const random = randomFrom(Bun.hash.murmur32v3(`${seed}`));
    const given = scenario ?? scenarioOf(random);
    const packing = threshold === undefined ? undefined : { threshold, create: () => new SimulatedPack() };
    super(new Clock(), random, { ...given, config: { ...given.config, packing } }, plant);
    this.#space = new Space(this.scenario.storeBytes ?? Infinity);
    const transition = this.state.transition.bind(this.state);
    this.state.transition = (job, to, ...rest) => {
      if (!this.#packed.delete(job)) this.#onTransition(job, to);
      transition(job, to, ...rest);
    };
  }

  #onTransition(job: Job, to: JobState): void {
    this.#changes++;
    this.seen.add(to);
    if (job.state === "ready" && to === "assigned") this.callOf(job).sentAt = this.now;
    for (const property of this.#properties) property.onTransition(job, to);
    this.roster.onTransition(job, to);
  }

  get nextTickAt(): number {
    return this.timers.get("tick")?.at ?? Infinity;
  }

  get unfinished(): Job[] {
    return [...this.state.jobs.values(), ...this.#packed];
  }

  hasTimer(job: Job): boolean {
    return this.timers.has(job);
  }

  isResolving(job: Job): boolean {
    return this.#resolving.includes(job);
  }

  jobsIn(state: JobState): Job[] {
    const jobs: Job[] = [];
    for (const job of this.state.jobs.values()) if (job.state === state) jobs.push(job);
    return state === "ready" ? [...jobs, ...this.#packed] : jobs;
  }

  /** @throws Error if a property does not hold, a task hangs, or something is left behind */
  run(): this {
    const { calls, incidents, config, limitMs = TIME_LIMIT_MS } = this.scenario;
    this.emit({ type: "dispatch" });
    for (const { program } of calls) this.topLevel.push(this.createCall(program));
    // Calls with the same time and client are submitted in one turn.
    for (const batch of Map.groupBy(calls.keys(), i => `${calls[i]!.at} ${calls[i]!.owner}`).values()) {
      const { at, owner } = calls[batch[0]!]!;
      this.at(at, () =>
        this.submit(
          batch.map(i => this.topLevel[i]!),
          owner,
        ),
      );
    }
    for (const incident of incidents) this.at(incident.at, () => this.#cause(incident));
    this.#drain(limitMs);
    const unfinished = [...this.calls.values()].filter(
      ({ job, result }) => !isFinal(job.state) || result === undefined,
    );
    check(unfinished.length === 0, () => `hang: ${unfinished.map(({ job }) => `${job.call.task} ${job.state}`)}`);
    const { jobs, workers } = this.state;
    check(this.clock.isIdle && this.timers.size + jobs.size === 0, () => "left behind: timers or jobs");
    check(workers.size <= this.roster.minWorkers, () => `left behind: ${workers.size} workers`);
    const isRunning = this.workers.values().some(({ running }) => running.size > 0);
    check(!isRunning || config.isInline, () => "left behind: a running function");
    this.emit({ type: "close" });
    this.#drain(Infinity);
    check(workers.size === 0, () => "left behind: workers of a closed pool");
    return this;
  }

  createCall(program: Program): TrackedCall {
    const call: TrackedCall = {
      program,
      needs: program.needs.map(index => this.topLevel[index]!),
      job: undefined as never,
      parent: undefined,
      waiters: [],
      result: undefined,
      starts: 0,
      thrown: 0,
      crashes: 0,
      sentAt: Infinity,
      startedAt: Infinity,
      endedAt: Infinity,
      worker: undefined,
      cause: undefined,
      isReleased: false,
      isSpent: false,
    };
    this.#space.addReader(call);
    return call;
  }

  submit(calls: readonly TrackedCall[], owner: number, parent?: Job): void {
    const { isInline } = this.scenario.config;
    for (const call of calls) {
      const { id, name = `task${id}`, module, file, options, needs, inputs, isAway = false, isGuest } = call.program;
      const listed = inputs.length + needs.length > 0 ? [] : undefined;
      let given = {
        task: name,
        module,
        file,
        options,
        isGuest,
        actor: call.program.actorMs === undefined ? undefined : this.#actorFor(call),
        needs: listed,
        consumes: needs.length > 0,
      } as unknown as TaskCall;
      if (isInline) given = inlineCallOf(this.state, given, parent !== undefined, parent);
      const parentJob = this.state.jobs.get(parent?.number ?? 0);
      const job = new Job(this.calls.size + 1, given, owner, parent?.number, parentJob);
      const isInherited = job.owner === (parentJob?.owner ?? owner) && job.cpus === (given.options.cpus ?? 1);
      check(isInherited && job.priority === (options.priority ?? parentJob?.priority ?? 0), () => `wrong job: ${name}`);
      // The estimate may be wrong, so it has nothing to do with the program.
      if (this.scenario.seemsTiny) job.expectedUs = 1 + (job.number % 4) * 16;
      call.job = job;
      call.parent = parentJob;
      this.calls.set(job, call);
      this.emit({ type: "submit", job, isAway, mayPack: true });
      if (job.state === "new") {
        this.seen.add("packed");
        this.#packed.add(job);
        this.#onTransition(job, "ready");
      }
      check(isFinal(job.state) || isAway === (job.state === "away"), () => `${name} is submitted, and ${job.state}`);
      if (job.state === "away") runAway(this, job);
    }
  }

  #actorFor(call: TrackedCall): ActorJob {
    const stopAfter = (ms: number) =>
      this.after(ms, () => {
        this.store(call, call.program.id);
        this.emit({ type: "vacate", job: call.job });
      });
    const host = () => {
      this.onStart(call);
      stopAfter(call.program.actorMs!);
    };
    const plan = { restarts: 0, concurrency: 1, detached: false, usedRestarts: 0, isRestart: false };
    return { plan, host, evict: () => stopAfter(5) };
  }

  protected override get hosted(): Job[] {
    return this.jobsIn("hosting");
  }

  store(call: TrackedCall, result: number | "failure"): "done" | "failed" {
    const isRight = result === "failure" || result === expectedOf(this.scenario, call.program);
    check(isRight, () => `wrong result: ${call.job.call.task}`);
    call.result ??= result;
    for (const wake of call.waiters.splice(0)) this.after(0.05, wake);
    return result === "failure" ? "failed" : "done";
  }

  override reserve(call: TrackedCall): Future | undefined {
    return this.#space.reserve(call);
  }

  override spend(call: TrackedCall): void {
    call.isSpent = true;
    this.#space.removeReader(call);
  }

  override onStoreFull({ job }: TrackedCall): void {
    check(false, () => `innocent task failed: ${job.call.task} (the store is full)`);
  }

  override importOf(module: string): number | "crash" {
    const count = (this.#imports.get(module) ?? 0) + 1;
    this.#imports.set(module, count);
    const { times = 0, ms = "crash" } = this.scenario.badImports?.[module] ?? {};
    return count <= times ? ms : super.importOf(module);
  }

  /** Called as a function starts, in a worker or on the other node. */
  onStart(call: TrackedCall, worker?: Worker): void {
    const { job, program } = call;
    call.startedAt = this.now;
    call.worker = worker;
    const isCancelled = job.state === "cancelling" || job.state === "killing" || isFinal(job.state);
    check(
      !isCancelled || this.event.type === "close" || call.cause === "closed",
      () => `started after its cancellation: ${job.call.task}`,
    );
    const allowed = 1 + call.thrown + (program.options.idempotent ? call.crashes : 0);
    check(
      ++call.starts <= Math.min(allowed, 1 + program.options.retries + job.excused),
      () => `started again: ${job.call.task}`,
    );
    check(!call.isSpent, () => `started again: ${job.call.task} is spent`);
    this.checkBudgets();
    if (worker !== undefined) for (const property of this.#properties) property.onStart(job, worker);
    if (worker !== undefined && this.scenario.config.isInline) this.emit({ type: "started", worker, job });
  }

  override perform(effect: Effect): void {
    if (effect.type === "kill") for (const { call } of this.workers.get(effect.worker)!.running) call.crashes++;
    if (effect.type === "retry") placeRetry(this, effect.job);
    else super.perform(effect);
  }

  protected override apply(given: Event): Effect[] {
    const event = given.type === "dispatch" && this.scenario.isUrgent ? { ...given, isUrgent: true } : given;
    const properties = this.#properties;
    if (this.now > this.lastEventAt) for (const property of properties) property.onTime();
    this.event = event;
    check(++this.eventCount < MAX_EVENTS, () => `hang: an endless series of "${event.type}"`);
    if (event.type !== "tick" && event.type !== "dispatch" && event.type !== "inspected") this.#changes++;
    this.lastEventAt = this.now;
    this.roster.onEvent(event);
    for (const property of properties) property.onEvent(event);
    const effects = handle(this.state, event, this.now);
    for (const effect of effects) {
      for (const property of properties) property.onEffect(effect);
      this.roster.onEffect(effect);
      if (effect.type !== "setTick" && effect.type !== "inspect") this.#changes++;
      this.log.push({ at: this.now, effect });
    }
    this.roster.forget(event);
    return effects;
  }

  #drain(limitMs: number): void {
    let checked = -1;
    do {
      this.#slots.observe();
      if (!this.dispatch()) continue;
      // Most ticks change nothing.
      if (checked === this.#changes && this.now < this.#checkAt) continue;
      checked = this.#changes;
      this.#checkAt = this.roster.backoffUntil > this.now ? this.roster.backoffUntil : Infinity;
      validate(this.state);
      for (const property of this.#properties) property.atRest();
    } while (this.now < limitMs && this.clock.step());
  }

  protected override spawn(worker: Worker): void {
    const failure = { kind: "version", message: "another version of the package", pid: 0 } as const;
    const fails = worker.id <= this.scenario.failedStarts || this.now < this.#outageUntil;
    if (this.now < this.#refusalUntil) this.emit({ type: "refused", worker, failure });
    else this.workers.set(worker, new SimulatedWorker(this, worker, fails, this.scenario.startMs));
  }

  protected fetch(job: Job): void {
    this.after(this.random(30), () => this.emit({ type: "fetched", job }));
  }

  // The other node answers every job in the end.
  protected withdraw(): void {}

  protected resolve(job: Job): void {
    const { needs, program } = this.callOf(job);
    const inputs = program.inputs.map(i => ({ key: `${i}`, bytes: bytesOf(i), isRemote: i % 2 === 1 }));
    const byteLimit = inputs.length > 0 ? BYTE_LIMIT : Infinity;
    check(job.call.needs !== undefined && !job.isPostponed, () => 'needless: "resolve"');
    this.#resolving.push(job);
    this.whenStored(needs, () => {
      this.#resolving.splice(this.#resolving.indexOf(job), 1);
      this.emit({ type: "resolved", job, inputs, byteLimit });
    });
  }

  protected settle({ job, cause, worker }: Settlement): void {
    const call = this.callOf(job);
    call.cause = cause;
    call.endedAt = this.now;
    if (cause !== undefined) this.store(call, "failure");
    this.#space.removeReader(call);
    if (worker !== undefined && this.scenario.config.isInline) this.workers.get(worker)!.countBlocked();
  }

  #cause({ type, target, ms = 3 * target }: Incident): void {
    const pick = <T>(items: T[]): T | undefined => items[target % items.length];
    const [leader] = this.state.leaders;
    if (leader !== undefined && target % 2 === 0) this.emit({ type: "unpack", job: leader });
    const jobs = [...this.state.jobs.values()];
    const cancel = (job: Job | undefined, isEnforced = false) => job && this.emit({ type: "cancel", job, isEnforced });
    const simulated = pick(this.liveWorkers);
    if (type === "crash") simulated?.crash();
    if (type === "stray") simulated?.onStrayError();
    if (type === "pause") simulated?.pause(ms);
    if (type === "cancel" || type === "kill") cancel(pick(jobs));
    if (type === "kill") cancel(pick(jobs));
    if (type === "disconnect")
      for (const job of this.state.jobs.values()) if (job.owner === target % 2) cancel(job, true);
    if (type === "replace" || type === "rest") this.emit({ type: "replace", rests: type === "rest" });
    if (type === "close" || type === "clear") this.emit({ type });
    // The host then stops its own actors.
    if (type === "close" || type === "clear")
      for (const job of jobs) if (job.call.actor !== undefined && !job.call.isGuest) cancel(job);
    if (type === "outage") this.#outageUntil = this.now + ms;
    if (type === "refusal") this.#refusalUntil = this.now + ms;
    if (type === "reclaim") reclaim(this);
    if (type === "echo") this.#echo();
    if (type === "unqueue") for (const worker of this.state.workers.values()) this.emit({ type, worker });
    if (type === "postpone")
      for (const job of jobs) {
        if (this.random(4) === 0) continue;
        this.emit({ type, job });
        this.after(this.random(ms + 1), () => this.emit({ type: "resume", job, isPreferred: this.random(2) === 0 }));
      }
    if (type === "fill") {
      const bytes = this.#space.fill();
      this.after(ms, () => this.#space.release(bytes));
    }
    if (type === "lose")
      for (const job of jobs) {
        if (job.inputs.length === 0) continue;
        this.emit({ type: "inputLost", job });
        check(job.worker !== 0 || job.state === "waiting", () => `${job.call.task} does not wait for a lost input`);
      }
    if (type !== "steal") return;
    // An independent cancellation would rarely hit the short time that a job is away.
    for (const job of steal(this)) if (target % 2 === 0) this.after(target % 8, () => cancel(job, target % 4 === 0));
  }

  #echo(): void {
    const changes = this.#changes;
    for (const event of outdatedEvents(this, [...this.calls.keys()])) {
      const isIgnored = handle(this.state, event, this.now).length === 0 && changes === this.#changes;
      check(isIgnored, () => `an outdated "${event.type}" is not ignored`);
    }
    validate(this.state);
  }
}
