import type { Effect, Event } from "../../../../src/tasks/state-machine/events.ts";
import { isOnWorker, type Job, type JobState } from "../../../../src/tasks/state-machine/job.ts";
import { check } from "../pool.ts";
import { BYTE_LIMIT, bytesOf } from "../scenario.ts";
import { nameOf, Property, sum } from "./property.ts";

/** Jobs are admitted while their inputs fit, and beyond that only if no admitted job can finish by itself. */
export class Admission extends Property {
  /** The jobs that are admitted and read large objects. */
  readonly #readers = new Set<Job>();
  /** The jobs whose remote inputs are here. */
  readonly #supplied = new WeakSet<Job>();
  /** The jobs that have been told the sizes of their inputs. */
  readonly #measured = new WeakSet<Job>();
  #hasOverdrawn = false;

  override onEvent(event: Event): void {
    if (event.type === "dispatch") this.#hasOverdrawn = false;
    if (event.type === "fetched" && event.job.state === "fetching") this.#supplied.add(event.job);
    if (event.type === "inputLost") this.#readers.delete(event.job);
    if (event.type !== "resolved" || event.job.state !== "waiting") return;
    this.#supplied.delete(event.job);
    if (event.inputs.length > 0) this.#measured.add(event.job);
  }

  override onTransition(job: Job, to: JobState): void {
    const isAdmitted = to === "ready" || to === "fetching";
    if (!isAdmitted && !isOnWorker(to)) this.#readers.delete(job);
    if (!this.#measured.has(job) || !isAdmitted) return;
    const isRemote = this.#inputsOf(job).some(i => i % 2 === 1);
    const isHere = !isRemote || this.#supplied.has(job);
    check(
      isHere === (to === "ready"),
      () => `${nameOf(job)} is ${to}, and its inputs are ${isHere ? "here" : "remote"}`,
    );
    if (job.state !== "throttled" && job.state !== "waiting") return;
    check(this.world.roster.admissible.includes(job), () => `over budget: ${nameOf(job)} must wait for an actor`);
    if (!this.#fits(job)) {
      check(!this.#canProceed() && !this.#awaitsWorker(), () => `over budget: ${this.#bytesWith(job)} bytes`);
      this.#hasOverdrawn = true;
    }
    this.#readers.add(job);
  }

  override onEffect(effect: Effect): void {
    if (effect.type === "fetch") check(effect.job.state === "fetching", () => "a needless fetch");
  }

  override atRest(): void {
    const throttled = this.world.roster.admissible;
    if (throttled.length === 0 || this.#hasOverdrawn) return;
    const { starting, mayStartWorkers } = this.world.roster;
    check(!throttled.every(job => this.#fits(job)), () => `idle: the inputs of ${nameOf(throttled[0]!)} would fit`);
    const isWaiting = this.#canProceed() || starting > 0 || !mayStartWorkers;
    check(isWaiting, () => `idle: ${nameOf(throttled[0]!)} waits for the bytes of blocked tasks`);
  }

  // Whether a job will go on as soon as a worker has started.
  #awaitsWorker(): boolean {
    const { runnable, freeSlots, hasHiddenWideJob } = this.world.roster;
    return runnable.length > 0 && !hasHiddenWideJob && runnable.every(({ cpus }) => cpus === 0 || cpus <= freeSlots);
  }

  #inputsOf(job: Job): readonly number[] {
    return this.world.callOf(job).program.inputs;
  }

  #bytesWith(...jobs: Job[]): number {
    return sum(new Set([...this.#readers, ...jobs].flatMap(job => this.#inputsOf(job))), i => bytesOf(i));
  }

  #fits(job: Job): boolean {
    return this.#readers.size === 0 || this.#bytesWith(job) <= Math.max(BYTE_LIMIT, this.#bytesWith());
  }

  // Whether an admitted job is getting its inputs, computing, or waiting for a task that computes.
  #canProceed(): boolean {
    const { roster } = this.world;
    return this.#readers.values().some(job => {
      if (job.worker === 0) return job.state === "fetching" || roster.freeSlots < roster.slots;
      const { isThreadBlocked, isVacant, isFull, load } = roster.of(job);
      if (job.state === "assigned" || job.state === "importing") return !isThreadBlocked;
      // A vacant worker will report again: either the function has started, or its result is waiting for space.
      return job.cpus > 0 && (load > 0 || (isVacant && !isFull && !isThreadBlocked));
    });
  }
}
