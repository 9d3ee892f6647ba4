import { isCancelled } from "../../../../src/tasks/state-machine/cancel.ts";
import type { Effect, Event } from "../../../../src/tasks/state-machine/events.ts";
import { isAway, isFinal, type Job, type JobState } from "../../../../src/tasks/state-machine/job.ts";
import { MAX_RETRY_DELAY_MS, RETRY_DELAY_MS } from "../../../../src/tasks/timeouts.ts";
import { check, type Settlement } from "../pool.ts";
import { EPSILON, nameOf, Property } from "./property.ts";
import { LIMITS } from "./roster.ts";

/** What has happened to the attempts of a job. */
class History {
  retries = 0;
  /** The retries that were another task's fault. */
  excused = 0;
  /** The workers that died before they started it, and while they imported its module. */
  deaths = 0;
  failedImports = 0;
  delayedAt = 0;
  /** Whether it had started in the worker that has died last. */
  hadStarted = false;
}

/** A task fails only for its own reason, which the failure names, and only once its retries are used up. */
export class Failures extends Property {
  readonly #histories = new Map<Job, History>();
  /** The jobs that the current events must end, with the state to end in. */
  readonly #due = new Map<Job, JobState>();
  /** The retries that the cluster must be told of. */
  readonly #unplaced = new Set<Job>();

  override onEvent(event: Event): void {
    const { roster } = this.world;
    if (event.type === "finished" && event.job.worker === event.worker.id)
      if (event.outcome === "done" || event.outcome === "failed") this.#due.set(event.job, event.outcome);
    if (event.type === "finishedAway" && isAway(event.job.state))
      this.#due.set(event.job, event.hasFailed ? "failed" : "done");
    if (event.type === "returned" && event.job.state === "away" && event.failure) this.#due.set(event.job, "failed");
    if (event.type === "close" || event.type === "clear")
      for (const job of this.world.unfinished) if (!isStoppedByHost(job)) this.#due.set(job, "cancelled");
    if (event.type === "vacate" && event.job.state === "hosting") this.#due.set(event.job, "done");
    if (event.type === "submit" && roster.isClosed) this.#due.set(event.job, "cancelled");
    if (event.type !== "exited" && event.type !== "refused") return;
    const member = roster.members.get(event.worker);
    if (member === undefined) return;
    const queued = this.world.unfinished.filter(
      job => job.worker === 0 && !isAway(job.state) && job.state !== "hosting",
    );
    if (roster.givesUp) for (const job of queued) this.#cannotStart(job);
    if (event.type === "refused") return;
    for (const job of member.jobs) {
      const history = this.#historyOf(job);
      history.hadStarted = event.running.includes(job);
      if (!history.hadStarted) history.deaths++;
      const isExcused = history.hadStarted && member.stoppedBy === "kill" && job.call.options.retries > 0;
      if (isExcused && history.excused < LIMITS.deaths) history.excused++;
      if (event.finished.includes(job)) this.#due.set(job, "done");
    }
    if (member.stoppedBy !== undefined) return;
    for (const job of [...member.jobs, ...queued]) {
      if (job.call.module !== event.importing || this.#due.has(job)) continue;
      if (++this.#historyOf(job).failedImports > importRetriesOf(job)) this.#cannotStart(job);
    }
  }

  override onTransition(job: Job, to: JobState): void {
    const { event, now } = this.world;
    const history = this.#historyOf(job);
    const { isNode } = this.world.scenario.config;
    if (to === "delayed" && isNode && job.call.isGuest) this.#unplaced.add(job);
    if (to === "delayed" || (to === "away" && job.state === "away")) {
      const isThrown = event.type === "finished" || event.type === "failedAway";
      const isMoved = this.#due.get(job) === "delayed" && this.#due.delete(job);
      check(isThrown || isMoved || this.#mayRunAgain(job), () => `started again: ${nameOf(job)} is retried`);
      const isDeserved = event.type !== "exited" || isMoved || history.hadStarted || history.deaths > LIMITS.deaths;
      check(isDeserved, () => `${nameOf(job)} loses a retry without having started`);
      // That death counts against its module instead.
      if (isMoved && job.worker !== 0) history.deaths--;
      history.retries++;
      history.delayedAt = now;
    }
    if (to === "ready" && event.type === "exited")
      check(!history.hadStarted && history.deaths <= LIMITS.deaths, () => `started again: ${nameOf(job)} is requeued`);
    if (job.state !== "delayed" || isFinal(to) || event.type === "release") return;
    check((to === "away") === (isNode === true && !job.call.isGuest), () => `the retry of ${nameOf(job)} is ${to}`);
    if (to === "away") this.#unplaced.add(job);
    const { retryDelayMs = RETRY_DELAY_MS } = job.call.options;
    const minMs = Math.min(MAX_RETRY_DELAY_MS, retryDelayMs * 2 ** (history.retries - 1));
    const ms = now - history.delayedAt;
    check(ms >= minMs - EPSILON && ms <= 1.5 * minMs, () => `${nameOf(job)} is retried after ${ms} ms, not ${minMs}`);
  }

  override onEffect(effect: Effect): void {
    if (effect.type === "run")
      for (const job of effect.jobs)
        check(job.retries === this.#historyOf(job).retries, () => `wrong count of the retries of ${nameOf(job)}`);
    if (effect.type === "retry") check(this.#unplaced.delete(effect.job), () => 'needless: "retry"');
    if (effect.type !== "settle") return;
    const { job, cause } = effect;
    const expected = this.#due.get(job);
    this.#due.delete(job);
    check(this.#isJustified(effect), () => `innocent task failed: ${nameOf(job)} (${JSON.stringify(cause)})`);
    check(job.state === (expected ?? job.state), () => `${nameOf(job)} is ${job.state}, not ${expected}`);
    check(!job.hasLeftResults, () => `${nameOf(job)} leaves its results to a host that has not asked for that`);
    const call = this.world.callOf(job);
    check(
      cause !== undefined || call.result !== undefined || call.isReleased,
      () => `hang: ${nameOf(job)} has no result`,
    );
  }

  override atRest(): void {
    for (const job of [...this.#due.keys(), ...this.#unplaced])
      check(false, () => `late: ${nameOf(job)} is still ${job.state}`);
  }

  #isJustified({ job, cause, worker }: Settlement): boolean {
    const { event, roster } = this.world;
    const history = this.#historyOf(job);
    switch (cause) {
      case "closed":
        return roster.isClosed || event.type === "clear";
      case "died":
      case "stuck": {
        const wasKilled = roster.members.get(worker!)?.stoppedBy === "kill";
        const isHit = history.hadStarted || history.deaths > LIMITS.deaths;
        const isLost = isHit && !this.#mayRunAgain(job) && this.world.callOf(job).result === undefined;
        return isLost && (cause === "stuck" ? wasKilled : !wasKilled && this.world.workers.get(worker!)!.hasCrashed);
      }
      case "diedImporting":
        return history.failedImports > importRetriesOf(job) && worker !== undefined;
      case "noWorkers":
        return event.type === "exited" && roster.givesUp && worker === event.worker;
      default:
        // `Cancellation` checks the other names.
        if (typeof cause !== "object") return true;
        return "failure" in event && cause === event.failure && (event.type !== "lost" || !this.#mayRunAgain(job));
    }
  }

  // In a cluster, another node may be able to start it.
  #cannotStart(job: Job): void {
    const { isNode } = this.world.scenario.config;
    if (isNode && job.state === "delayed") return;
    this.#due.set(job, isNode && !isCancelled(job) && this.#mayRunAgain(job, false) ? "delayed" : "failed");
  }

  #mayRunAgain(job: Job, isSpent = this.world.callOf(job).isSpent): boolean {
    const { idempotent, retries } = job.call.options;
    const history = this.#historyOf(job);
    return idempotent && history.retries - history.excused < retries && !isSpent;
  }

  #historyOf(job: Job): History {
    return this.#histories.get(job) ?? this.#histories.getOrInsert(job, new History());
  }
}

function isStoppedByHost({ state, call }: Job): boolean {
  return state === "hosting" || (call.actor !== undefined && !call.isGuest);
}

// The first death may have had another cause, so any job gets a second chance.
function importRetriesOf({ call: { options } }: Job): number {
  return Math.max(1, options.idempotent ? options.retries : 0);
}
