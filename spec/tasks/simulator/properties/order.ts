import type { Event } from "../../../../src/tasks/state-machine/events.ts";
import { isOnWorker, type Job, type JobState } from "../../../../src/tasks/state-machine/job.ts";
import { check } from "../pool.ts";
import { nameOf, Property } from "./property.ts";
import { isDemanding, isRescue } from "./utilization.ts";

/** The rank of a preferred job: ahead of new ones, and behind those that have come back. */
const PREFERRED = -0.5;

/**
 * Jobs leave a queue by priority. Among one client's jobs with equal needs, subtasks go first, then jobs that have had
 * their turn and come back or that the planner prefers, and then the others, oldest first. Held jobs stay out.
 */
export class Order extends Property {
  /** Compared element by element. The lowest goes first. */
  readonly #ranks = new Map<Job, readonly [number, number, number]>();
  readonly #turns = new Map<Job, number>();
  readonly #held = new Set<Job>();
  readonly #preferred = new Set<Job>();
  #count = 0;

  override onEvent(event: Event): void {
    if (event.type === "postpone" && ["waiting", "throttled", "ready", "away"].includes(event.job.state))
      this.#held.add(event.job);
    if (event.type !== "resume" || !this.#held.delete(event.job)) return;
    if (event.isPreferred) this.#preferred.add(event.job);
    else this.#preferred.delete(event.job);
  }

  override atRest(): void {
    for (const job of this.#held)
      check(
        job.worker === 0 && job.state !== "ready" && job.state !== "throttled",
        () => `wrong order: ${nameOf(job)} is held`,
      );
    for (const job of this.world.jobsIn("waiting"))
      check(this.#held.has(job) || this.world.isResolving(job), () => `idle: ${nameOf(job)} waits for nothing`);
  }

  override onTransition(job: Job, to: JobState): void {
    const from = job.state;
    if (to === "delayed") this.#held.delete(job);
    const isAssigned = from === "ready" && to === "assigned";
    if (isAssigned) this.#turns.set(job, ++this.#count);
    if (to === "hosting" || (isAssigned && !isRescue(job, this.world.roster.of(job)))) this.#checkAssignment(job);
    if (from === "throttled" && (to === "ready" || to === "fetching")) this.#checkAdmission(job);
    if (to !== "ready" && to !== "throttled") return;
    const { event, eventCount } = this.world;
    const isBack =
      isOnWorker(from) ||
      from === "delayed" ||
      (event.type === "resolved" && job.retries > 0) ||
      (from === "away" && event.type === "returned" && event.isFirst);
    const group = job.parent === undefined ? 1 : 0;
    this.#ranks.set(
      job,
      isBack
        ? [group, -eventCount, this.#turns.get(job) ?? 0]
        : this.#preferred.has(job)
          ? [group, PREFERRED, ++this.#count]
          : [group, 0, job.number],
    );
  }

  #checkAssignment(job: Job): void {
    const { roster, scenario } = this.world;
    const { isInline } = scenario.config;
    for (const other of this.world.jobsIn("ready")) {
      if (other === job || other.cpus > 0 !== job.cpus > 0) continue;
      const isAlike = (isInline && job.cpus > 0) || needSame(job, other);
      if (isAlike) this.#checkPlace(job, other);
      if (job.cpus === 0 || other.priority < job.priority || !roster.hasResources(other) || isInline) continue;
      if (other.cpus > roster.slots) continue;
      // A job that waits for a worker or for several slots must not lose its slots to those behind it.
      const taken = job.worker !== 0 && roster.of(job).isBusy ? 0 : job.cpus;
      const isAhead = other.priority > job.priority || (isDemanding(other) && !isDemanding(job));
      const keepsSlots = isDemanding(other) && other.cpus <= roster.freeSlots - taken;
      check(!isAhead || keepsSlots, () => `wrong order: ${nameOf(job)} takes the slot of ${nameOf(other)}`);
    }
    const isDelayed = isInline && job.cpus > 0 && this.world.jobsIn("delayed").some(({ cpus }) => cpus > 0);
    check(!isDelayed, () => `wrong order: ${nameOf(job)} overtakes a retry in a pool without workers`);
  }

  #checkAdmission(job: Job): void {
    for (const other of this.world.roster.admissible) {
      check(other.priority <= job.priority, () => `wrong order: ${nameOf(job)} is admitted before ${nameOf(other)}`);
      if (other !== job) this.#checkPlace(job, other);
    }
  }

  #checkPlace(job: Job, other: Job): void {
    if (other.owner !== job.owner || other.priority !== job.priority) return;
    const [mine, theirs] = [this.#ranks.get(job)!, this.#ranks.get(other)!];
    const difference = mine[0] - theirs[0] || mine[1] - theirs[1] || mine[2] - theirs[2];
    check(difference < 0, () => `wrong order: ${nameOf(job)} overtakes ${nameOf(other)}`);
  }
}

function needSame({ call: a }: Job, { call: b }: Job): boolean {
  return (
    a.options.cpus === b.options.cpus && a.file === b.file && Bun.deepEquals(a.options.resources, b.options.resources)
  );
}
