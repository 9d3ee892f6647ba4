import type { Job } from "../../../../src/tasks/state-machine/job.ts";
import { check } from "../pool.ts";
import { EPSILON, nameOf, Property, sum } from "./property.ts";

/** A few messages, or a poll for the tasks that were sent in advance and one more for the report of a wait. */
const FREE_SLOT_MS = 6;

/** A start can cross a resumption, and the tasks that were sent in advance are taken back at a poll. */
const RESUMED_MS = 12.5;

/**
 * What the functions of a graph really do, whatever the scheduler believes: no slot stays free while a ready task could
 * use it, and no task starts while all slots compute. It applies to scenarios with `isGraph`.
 */
export class Slots extends Property {
  /** Since when a slot has been free beside a ready task, without any task starting. */
  #wastedSince: number | undefined;
  /** The last time at which fewer functions computed than there are slots. */
  #hadRoomAt = 0;
  /** The jobs that have started behind another one in their worker. */
  readonly #sentAhead = new WeakSet<Job>();

  override onTransition(job: Job, to: string): void {
    if (job.state !== "ready" || to !== "assigned") return;
    if (this.world.roster.of(job).isBusy) this.#sentAhead.add(job);
    else this.#sentAhead.delete(job);
  }

  override onStart(job: Job): void {
    if (!this.world.scenario.isGraph) return;
    this.#wastedSince = undefined;
    // The function that is starting has taken no step yet.
    const count = this.#computingCount();
    if (count < this.world.scenario.config.slots) return;
    const isCrossing = this.#hadRoomAt >= this.world.callOf(job).sentAt - EPSILON;
    const allowedMs = this.#sentAhead.has(job) ? RESUMED_MS : isCrossing ? Infinity : -1;
    check(this.world.now - this.#hadRoomAt <= allowedMs, () => `over the limit: ${nameOf(job)} starts beside ${count}`);
  }

  /** Call it after everything that happens. */
  observe(): void {
    const { now, scenario, roster } = this.world;
    if (!scenario.isGraph) return;
    const isFree = this.#computingCount() < scenario.config.slots;
    if (isFree) this.#hadRoomAt = now;
    const isReady = (job: Job) => {
      const { starts, needs } = this.world.callOf(job);
      return starts === 0 && needs.every(({ result }) => result !== undefined);
    };
    const ready = isFree && roster.starting === 0 ? this.world.unfinished.find(isReady) : undefined;
    this.#wastedSince = ready && (this.#wastedSince ?? now);
    check(now - (this.#wastedSince ?? now) <= FREE_SLOT_MS, () => `free slot: ${nameOf(ready!)} is ready`);
  }

  #computingCount(): number {
    return sum(this.world.workers.values(), ({ running }) =>
      running.values().some(({ step }) => step?.type === "compute" || step?.type === "sleep"),
    );
  }
}
