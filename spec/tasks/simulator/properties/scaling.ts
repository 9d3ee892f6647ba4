import type { Effect, Event } from "../../../../src/tasks/state-machine/events.ts";
import type { Job, JobState } from "../../../../src/tasks/state-machine/job.ts";
import { POOL_POLL_MS, STAND_IN_IDLE_MS, WORKER_POLL_MS } from "../../../../src/tasks/timeouts.ts";
import { check } from "../pool.ts";
import { EPSILON, nameOf, Property, sum } from "./property.ts";
import type { Member } from "./roster.ts";

/** Workers start, serve and stop as the pool's options say: no sooner, no later, and no more of them. */
export class Scaling extends Property {
  #hasTicked = false;
  /** A job that needs a worker may have lost its resources to another one during this dispatch. */
  #hasTakenResources = false;

  override onEvent(event: Event): void {
    if (event.type === "dispatch" && this.#hasTicked)
      check(
        !this.world.roster.all.some(member => this.#isSurplus(member, EPSILON)),
        () => "left behind: an idle worker",
      );
    this.#hasTakenResources = false;
    this.#hasTicked = event.type === "tick";
  }

  override onTransition(job: Job, to: JobState): void {
    this.#hasTakenResources ||= to === "hosting" && job.call.options.resources !== undefined;
    if (job.state !== "ready" || to !== "assigned") return;
    const { roster } = this.world;
    const member = roster.of(job);
    this.#hasTakenResources ||= job.call.options.resources !== undefined;
    check(roster.accepts(member), () => `wrong worker: ${nameOf(job)} is sent to one that is out of service`);
    check(member.canLoad(job), () => `wrong worker: ${nameOf(job)} is sent to one with another version`);
  }

  override onEffect(effect: Effect): void {
    const { roster, scenario, event } = this.world;
    if (effect.type === "spawn") {
      check(roster.mayStartWorkers && !roster.hasGivenUp, () => "needless worker: none may start now");
      const isNeeded = this.#inService < roster.minWorkers || (!scenario.config.isInline && this.#isInDemand());
      check(isNeeded, () => "needless worker: no job could use it");
      check(roster.members.size < roster.maxWorkers || this.#isInDemand(), () => "needless worker: beyond the limit");
    }
    if (effect.type !== "stop" && effect.type !== "kill") return;
    const member = roster.members.get(effect.worker)!;
    check(member.stoppedBy === undefined, () => "a worker is stopped twice");
    if (effect.type === "kill" || event.type === "close") return;
    const isCleared = event.type === "clear" && member.received > 0 && member.since === this.world.now;
    const isDone = member.isRetired && !member.isDoomed && member.isEmpty;
    const isInTheWay =
      member.isEmpty && roster.members.size >= roster.maxWorkers && roster.runnable.some(job => !member.canLoad(job));
    const isJustified = isCleared || isDone || isInTheWay || this.#isSurplus(member);
    check(isJustified && !scenario.config.isInline, () => "a worker is stopped too early");
  }

  override atRest(): void {
    const { roster, scenario } = this.world;
    for (const member of roster.members.values()) {
      const isDone = roster.isClosed || (member.isRetired && !member.isDoomed && member.isEmpty);
      check(!isDone || member.stoppedBy !== undefined, () => "left behind: a retired worker");
    }
    if (roster.isClosed || roster.hasGivenUp) return;
    const surplus = this.#inService - roster.minWorkers;
    check(surplus >= 0 || !roster.mayStartWorkers || roster.members.size >= roster.maxWorkers, () => "too few workers");
    const pollMs = Math.max(WORKER_POLL_MS, Math.min(POOL_POLL_MS, surplus > 0 ? scenario.config.idleMs : Infinity));
    const isWatched = surplus === 0 || this.world.nextTickAt <= this.world.now + pollMs + EPSILON;
    check(isWatched || roster.members.size === roster.minWorkers, () => "the number of workers is not watched");
  }

  get #inService(): number {
    return sum(this.world.roster.members.values(), ({ isInService }) => isInService);
  }

  #isInDemand(): boolean {
    const { roster } = this.world;
    const { freeSlots, starting } = roster;
    const runnable = this.#hasTakenResources ? this.world.jobsIn("ready") : roster.runnable;
    const heavy = sum(runnable, ({ cpus }) => cpus > 0 && cpus <= freeSlots);
    return starting < sum(runnable, ({ cpus }) => cpus === 0) + Math.min(heavy, Math.max(0, freeSlots));
  }

  #isSurplus(member: Member, margin = -EPSILON): boolean {
    const { roster, scenario, now } = this.world;
    if (!member.isInService || !member.isReady || !member.isEmpty || this.#inService <= roster.minWorkers) return false;
    if (this.#inService > roster.maxWorkers) return true;
    const { slots, idleMs } = scenario.config;
    return now - member.since >= (this.#inService > slots ? Math.min(idleMs, STAND_IN_IDLE_MS) : idleMs) + margin;
  }
}
