import type { Effect, Event } from "../../../../src/tasks/state-machine/events.ts";
import type { Job, JobState } from "../../../../src/tasks/state-machine/job.ts";
import { WORKER_POLL_MS } from "../../../../src/tasks/timeouts.ts";
import { check } from "../pool.ts";
import { EPSILON, nameOf, Property, sum } from "./property.ts";
import { LIMITS, type Member } from "./roster.ts";

/** Whether a job asks for more than any worker and one slot. */
export function isDemanding({ call: { options, file } }: Job): boolean {
  return (options.cpus ?? options.resources ?? file) !== undefined;
}

/** No worker or slot is idle while a job that could use it waits, and no more tasks compute than there are slots. */
export class Utilization extends Property {
  /** How many jobs each worker may have in flight, given the duration of its latest tasks. Default: 1. */
  readonly #depths = new WeakMap<Member, number>();
  /** The workers that have just reported a wait. */
  readonly #blocked = new Set<Member>();

  #hasTicked = false;

  override onEvent(event: Event): void {
    if (event.type === "dispatch" && this.#hasTicked) this.#checkSlowWorkers();
    this.#hasTicked = event.type === "tick" || (this.#hasTicked && event.type !== "dispatch");
    const member = "worker" in event ? this.world.roster.members.get(event.worker) : undefined;
    if (member === undefined) return;
    if (event.type === "blocked" && event.count > 0 && !this.world.scenario.config.isInline) this.#blocked.add(member);
    if (event.type === "threadBlocked" && event.isBlocked) this.#blocked.add(member);
    if (event.type !== "reported") return;
    const ms = event.ms / event.count;
    this.#depths.set(member, Math.max(1, Math.min(LIMITS.ahead, Math.floor((2 * WORKER_POLL_MS) / ms))));
  }

  override onEffect(effect: Effect): void {
    // What it was sent in advance has had to wait.
    if (effect.type === "recall" && this.world.event.type === "tick")
      this.#depths.delete(this.world.roster.members.get(effect.worker)!);
  }

  override onTransition(job: Job, to: JobState): void {
    const { roster, scenario } = this.world;
    if (to === "hosting") {
      const fits = roster.hasResources(job) && (job.cpus === 0 || job.cpus <= roster.freeSlots);
      check(fits, () => `over budget: no room for the actor ${nameOf(job)}`);
    }
    if (job.state !== "ready" || to !== "assigned") return;
    const member = roster.of(job);
    check(roster.hasResources(job), () => `over budget: the resources of ${nameOf(job)}`);
    if (job.cpus === 0) return;
    const hasRoom = member.heavy - member.blockedCount < (this.#depths.get(member) ?? 1);
    if (isRescue(job, member)) {
      const consumers = sum(member.jobs, ({ call }) => call.consumes === true);
      check(consumers < LIMITS.consumers || hasRoom, () => "over budget: consumers in a worker that waits for space");
    } else if (member.isBusy) {
      const mayQueue = hasRoom && !scenario.config.isInline && !isDemanding(job) && member.load === 1;
      check(mayQueue, () => `wrong worker: ${nameOf(job)} is queued behind a slow task`);
      check(roster.freeSlots >= 0, () => `over budget: ${nameOf(job)} is queued while too many tasks compute`);
    } else {
      check(job.cpus <= roster.freeSlots, () => `over budget: no slot for ${nameOf(job)}`);
    }
  }

  override atRest(): void {
    const { roster, scenario } = this.world;
    for (const member of roster.members.values()) {
      const isPolled = this.world.nextTickAt <= this.world.now + WORKER_POLL_MS + EPSILON;
      check(isPolled || !member.hasQueue, () => "idle: nothing will take back a job behind a slow task");
      if (!this.#blocked.has(member)) continue;
      const isAlone = member.jobs.some(job => this.#attemptOf(job)?.isAlone);
      const isShutOut = (job: Job) =>
        job.cpus > 0 &&
        this.world.callOf(job).sentAt < this.world.now &&
        (isAlone || (!member.isVacant && this.#attemptOf(job)!.isApart));
      const stuck = member.jobs.find(job => this.#isQueued(job) && (member.isThreadBlocked || isShutOut(job)));
      check(stuck === undefined, () => `idle: ${nameOf(stuck!)} is left behind a blocked task`);
    }
    this.#blocked.clear();
    const { runnable, freeSlots } = roster;
    if (runnable.length === 0) return;
    const open = roster.all.filter(member => roster.accepts(member));
    if (scenario.config.isInline) {
      // A job that waits for its next attempt keeps its place.
      const mayStart = open.length > 0 && freeSlots > 0 && !this.world.jobsIn("delayed").some(({ cpus }) => cpus > 0);
      const next = runnable.find(job => job.cpus === 0 && open.length > 0) ?? (mayStart && runnable[0]);
      const isInLine = this.world.jobsIn("ready").length > runnable.length;
      check(!next || (next.cpus > 0 && isInLine), () => `idle: ${nameOf(next as Job)} could run in this thread`);
      return;
    }
    for (const member of open) if (member.isFull) this.#checkRescue(member, runnable);
    const due = runnable.filter(job => job.cpus === 0 || (freeSlots > 0 && hasTurn(job, runnable, freeSlots)));
    if (due.length === 0 || roster.hasHiddenWideJob) return;
    for (const job of due) {
      // An actor needs no worker, but does not overtake a task with the same needs.
      const isFirst = !runnable.some(other => other.call.actor === undefined && other.cpus === job.cpus);
      check(job.call.actor === undefined || !isFirst, () => `idle: there is room for the actor ${nameOf(job)}`);
      const isWasted = open.some(member => member.isEmpty && member.canLoad(job));
      check(!isWasted, () => `idle: a worker, while ${nameOf(job)} waits`);
    }
    const plain = sum(due, job => !isDemanding(job));
    const reserved = sum(runnable, job => (isDemanding(job) ? job.cpus : 0));
    const wanted = Math.max(Math.min(1, due.length), Math.min(plain, freeSlots - reserved));
    check(roster.starting >= wanted || !roster.mayStartWorkers, () => `idle: a slot, while ${nameOf(due[0]!)} waits`);
  }

  #checkSlowWorkers(): void {
    for (const member of this.world.roster.members.values()) {
      if (!member.hasQueue || this.world.now - member.since < WORKER_POLL_MS + EPSILON) continue;
      const late = member.jobs.find(job => job.cpus > 0 && this.#isQueued(job));
      check(late === undefined, () => `idle: ${nameOf(late!)} is left behind a slow task`);
    }
  }

  // A worker that waits for space gets the jobs that may free some, even if no slot is free.
  #checkRescue(member: Member, runnable: readonly Job[]): void {
    const consumer = runnable.find(job => isRescue(job, member) && member.canLoad(job));
    if (consumer === undefined || member.jobs.some(({ isIsolated }) => isIsolated)) return;
    const consumers = sum(member.jobs, ({ call }) => call.consumes === true);
    check(consumers >= LIMITS.consumers, () => `idle: a worker waits for space that ${nameOf(consumer)} may free`);
  }

  #attemptOf(job: Job) {
    return this.world.workers.get(this.workerOf(job))!.attemptOf(job);
  }

  #isQueued(job: Job): boolean {
    return this.#attemptOf(job)?.stage === "queued";
  }
}

export function isRescue(job: Job, member: Member): boolean {
  return member.isFull && job.call.consumes === true && !isDemanding(job);
}

// Whether slots are left for a job after all others that may go first.
function hasTurn(job: Job, runnable: readonly Job[], freeSlots: number): boolean {
  const rivals = runnable.filter(other => other !== job && other.cpus > 0 && other.priority >= job.priority);
  if (rivals.some(other => other.priority > job.priority && !isDemanding(other))) return false;
  return job.cpus + sum(rivals, other => (isDemanding(other) ? other.cpus : 0)) <= freeSlots;
}
