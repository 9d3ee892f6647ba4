import type { Event } from "../../../../src/tasks/state-machine/events.ts";
import type { Job, JobState } from "../../../../src/tasks/state-machine/job.ts";
import type { Worker } from "../../../../src/tasks/state-machine/worker.ts";
import { check } from "../pool.ts";
import { nameOf, Property, sum } from "./property.ts";
import { LIMITS, type Member } from "./roster.ts";
import { isDemanding, isRescue } from "./utilization.ts";

/**
 * A crash or a kill ends every function in its process. So a function starts next to another only where the manual
 * says so, and where it does, no process is started for it.
 */
export class Sharing extends Property {
  /** The jobs whose current attempts were allowed to have company, and those that were promised none. */
  readonly #joined = new WeakSet<Job>();
  readonly #isolated = new WeakSet<Job>();
  /** The jobs that have died together with others. */
  readonly #suspects = new WeakSet<Job>();
  /** As of the start of the dispatch. */
  #hasExtraWorkers = true;
  /** The workers that would be left if every job that can start were isolated. */
  #spare = Infinity;
  #canGrow = true;
  #isCrowded = false;

  override onEvent(event: Event): void {
    const { roster } = this.world;
    if (
      event.type === "exited" &&
      event.running.length > 1 &&
      roster.members.get(event.worker)?.stoppedBy === undefined
    )
      for (const job of event.running) this.#suspects.add(job);
    if (event.type === "dispatch") this.#survey();
  }

  #survey(): void {
    const { roster, scenario } = this.world;
    const occupied = sum(roster.members.values(), ({ hasIdleJobs }) => hasIdleJobs);
    this.#hasExtraWorkers = !roster.failsToStart && occupied < scenario.config.slots + LIMITS.isolationWorkers;
    const light = sum(this.world.jobsIn("ready"), ({ cpus }) => cpus === 0);
    this.#spare = roster.maxWorkers - occupied - light - scenario.config.slots;
    this.#hasExtraWorkers &&= this.#spare > 0;
    this.#canGrow =
      !roster.failsToStart && !roster.isAtLimit && roster.members.size < roster.maxWorkers && !scenario.isUrgent;
    const isSolitary = (job: Job) =>
      job.cpus === 0 && (job.worker === 0 ? job.state === "ready" : this.#isolated.has(job));
    this.#isCrowded = sum(this.world.state.jobs.values(), isSolitary) > LIMITS.solitaryJobs;
  }

  override onTransition(job: Job, to: JobState): void {
    if (job.state === "throttled" && to === "ready" && job.cpus === 0) this.#hasExtraWorkers &&= --this.#spare > 0;
    if (job.state !== "ready" || to !== "assigned" || this.world.scenario.config.isInline) return;
    const member = this.world.roster.of(job);
    const meets = job.cpus === 0 ? !member.isEmpty : member.hasWaitingTasks;
    const isRescuer = isRescue(job, member) && !member.jobs.some(other => this.#isolated.has(other));
    const mayJoin = isRescuer || this.#mayJoin(job, member);
    check(
      mayJoin || (!meets && !member.hasIdleJobs),
      () => `wrong worker: ${nameOf(job)} joins ${member.jobs.map(nameOf)}`,
    );
    if (meets || isRescuer) this.#joined.add(job);
    else this.#joined.delete(job);
    if (this.#needsIsolation(job) && !isRescuer) this.#isolated.add(job);
    else this.#isolated.delete(job);
  }

  override onStart(job: Job, worker: Worker): void {
    if (this.world.scenario.config.isInline || job.cpus === 0 || this.#joined.has(job)) return;
    for (const { call, stage, hasReturned } of this.world.workers.get(worker)!.running) {
      const isUnderWay = call.job !== job && stage === "started" && !hasReturned && call.job.cpus > 0;
      check(!isUnderWay, () => `wrong worker: ${nameOf(job)} starts next to ${nameOf(call.job)}`);
    }
  }

  override atRest(): void {
    const { roster, scenario } = this.world;
    const { runnable } = roster;
    if (scenario.config.isInline || runnable.length === 0 || roster.hasHiddenWideJob) return;
    // An urgent dispatch has a second round, which may find workers to spare.
    if (scenario.isUrgent && !this.#hasExtraWorkers) this.#survey();
    // Among unequal jobs, the one that could join may be behind one that cannot.
    for (const jobs of Map.groupBy(runnable, ({ cpus }) => cpus === 0).values()) {
      if (jobs[0]!.cpus > 0 && (roster.freeSlots <= 0 || jobs.some(isDemanding))) continue;
      const isOpen = (member: Member) => (job: Job) =>
        member.canLoad(job) && (job.cpus === 0 || !member.isBusy) && this.#mayJoin(job, member);
      const member = roster.all.find(member => roster.accepts(member) && jobs.every(isOpen(member)));
      check(
        member === undefined,
        () => `idle: ${nameOf(jobs[0]!)} waits, although it may join ${member!.jobs.map(nameOf)}`,
      );
    }
  }

  #needsIsolation(job: Job): boolean {
    const { timeoutMs, hasSignal } = job.call.options;
    return (
      this.#hasExtraWorkers &&
      (timeoutMs !== undefined || hasSignal === true || job.cpus > 1 || this.#suspects.has(job))
    );
  }

  #mayJoin(job: Job, member: Member): boolean {
    const { jobs } = member;
    const [first] = jobs;
    if (first === undefined) return true;
    const isPeer = first.call.task === job.call.task;
    const areLightPeers = isPeer && job.cpus === 0 && member.heavy === 0;
    if (this.#needsIsolation(job))
      return areLightPeers && this.#isCrowded && jobs.every(one => this.#isolated.has(one));
    if (jobs.some(other => this.#isolated.has(other))) return false;
    if (job.cpus > 0 && !member.hasWaitingTasks) return true;
    if (!this.#canGrow) return true;
    return this.#hasExtraWorkers ? areLightPeers && this.#scopeOf(first) === this.#scopeOf(job) : isPeer;
  }

  // The nearest ancestor that may be stopped by force, and would take the job with it.
  #scopeOf(job: Job): Job | undefined {
    const { parent } = this.world.callOf(job);
    if (parent === undefined) return undefined;
    const { timeoutMs, hasSignal } = parent.call.options;
    return timeoutMs !== undefined || hasSignal ? parent : this.#scopeOf(parent);
  }
}
