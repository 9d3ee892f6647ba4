import type { Effect, Event } from "../../../../src/tasks/state-machine/events.ts";
import { isAway, isFinal, type Job, type JobState } from "../../../../src/tasks/state-machine/job.ts";
import {
  BUSY_WORKER_MS,
  POOL_POLL_MS,
  STUCK_WORKER_MS,
  TIMEOUT_GRACE_MS,
  WORKER_POLL_MS,
} from "../../../../src/tasks/timeouts.ts";
import { check, type Settlement } from "../pool.ts";
import type { Attempt, SimulatedWorker } from "../worker.ts";
import { EPSILON, nameOf, Property } from "./property.ts";

/** The longest time from a kill to the event "exited". */
const EXIT_MS = 1;

/** The cancellation of an unfinished job. */
interface Request {
  readonly reason: "request" | "timeout" | "import";
  readonly at: number;
  /** From then on, its function may be stopped by force. */
  forceAt: number;
  /** It must have been stopped by then. */
  deadline: number;
  /** Its subtasks are stopped by force too. */
  isEnforced: boolean;
  /** When its worker or node was last told. */
  toldAt: number | undefined;
}

/**
 * Timeouts and cancellations take effect neither early nor late. A job that has not started ends at once. A function
 * is told at once, and gets its grace period. A worker is killed only for a function that outlives it, and with other
 * tasks only if its thread has stopped responding.
 */
export class Cancellation extends Property {
  readonly #requests = new Map<Job, Request>();
  /** The jobs that must end before anything else happens. */
  readonly #due = new Set<Job>();
  /** The jobs whose actors must be told to stop. */
  readonly #evicted = new Set<Job>();

  override onEvent(event: Event): void {
    const { roster, now } = this.world;
    if (event.type === "cancel" && event.job.state === "hosting") {
      this.#evicted.add(event.job);
    } else if (event.type === "cancel" && !isFinal(event.job.state)) {
      const request = this.#requests.get(event.job);
      if (request === undefined) this.#cancel(event.job, "request", event.isEnforced);
      else if (request.forceAt > now) this.#enforce(request, now);
    }
    if (event.type === "exited" && roster.members.has(event.worker))
      for (const job of event.worker.jobs.values()) {
        const request = this.#requests.get(job);
        if (request !== undefined) this.#enforce(request, now);
      }
  }

  override onTransition(job: Job, to: JobState): void {
    const { event, now, scenario, roster } = this.world;
    if (to === "cancelling" && event.type === "timer" && event.job === job) {
      const isImport = job.state === "importing";
      const { timeoutMs = Infinity } = job.call.options;
      const dueAt = isImport
        ? this.world.callOf(job).sentAt + Math.max(timeoutMs, scenario.config.importMs)
        : (this.#attemptOf(job)?.startedAt ?? (this.#hasResult(job) ? -Infinity : Infinity)) + timeoutMs;
      check(now >= dueAt - EPSILON, () => `innocent task failed: ${nameOf(job)} (early timeout)`);
      this.#cancel(job, isImport ? "import" : "timeout", true);
    }
    const request = this.#requests.get(job);
    if (to === "cancelling" || to === "withdrawing" || to === "killing")
      check(request !== undefined, () => `innocent task failed: ${nameOf(job)} is ${to}`);
    if (to === "killing") {
      const mustGo = this.#isRunning(job) || this.#simulatedOf(job).importing === job.call.module;
      check(now >= request!.forceAt - EPSILON || !this.#isRunning(job), () => `no grace period for ${nameOf(job)}`);
      request!.isEnforced = true;
      if (mustGo && !scenario.config.isInline) roster.of(job).isDoomed = true;
    }
    if (!isFinal(to)) return;
    this.#due.delete(job);
    if (to !== "cancelled" || request === undefined || event.type === "close" || event.type === "clear") return;
    const isAbandoned = job.worker !== 0 && this.#isRunning(job) && event.type !== "exited";
    check(!isAbandoned || job.state === "killing", () => `no grace period for ${nameOf(job)}`);
    for (const child of this.world.state.jobs.values()) {
      if (child.parent !== job.number) continue;
      const earlier = this.#requests.get(child);
      if (earlier === undefined) this.#cancel(child, "request", request.isEnforced);
      else if (request.isEnforced) this.#enforce(earlier, now + TIMEOUT_GRACE_MS);
    }
  }

  override onEffect(effect: Effect): void {
    if (effect.type === "settle") this.#onSettle(effect);
    if (effect.type === "kill") this.#onKill(effect);
    if (effect.type === "evict") check(this.#evicted.delete(effect.job), () => 'needless: "evict"');
    if (effect.type !== "abort" && effect.type !== "withdraw") return;
    const { job } = effect;
    const request = this.#requests.get(job);
    // A second withdrawal stops the job by force.
    const isDue =
      request !== undefined && (request.toldAt === undefined || this.world.now >= request.forceAt - EPSILON);
    check(isDue, () => `innocent task failed: ${nameOf(job)} is told to stop`);
    request!.toldAt = this.world.now;
  }

  override atRest(): void {
    check(this.#evicted.size === 0, () => "late: an actor is not told of its cancellation");
    for (const job of this.#due)
      check(false, () => `late: ${nameOf(job)} has not started, and is not cancelled at once`);
    for (const member of this.world.roster.members.values()) {
      if (!member.isDoomed || member.stoppedBy !== undefined) continue;
      const job = member.jobs.find(job => job.state === "assigned" || job.state === "importing");
      check(job === undefined, () => `${nameOf(job!)} may still start in a worker that will be killed`);
    }
    for (const [job, { toldAt }] of this.#requests)
      check(toldAt !== undefined, () => `late: ${nameOf(job)} is not told of its cancellation`);
  }

  override onTime(): void {
    const { roster, now, scenario } = this.world;
    for (const [job, { deadline, forceAt, toldAt }] of this.#requests) {
      const isForwarded = isAway(job.state) && toldAt! >= forceAt - EPSILON;
      check(now <= deadline + EXIT_MS + EPSILON || isForwarded, () => `late: ${nameOf(job)} outlives its grace period`);
    }
    for (const member of roster.members.values()) {
      if (member.stoppedBy !== undefined) continue;
      const isOverdue = member.isDoomed && member.isEmpty && now > member.since + POOL_POLL_MS + EPSILON;
      check(!isOverdue, () => "late: a worker with nothing but an abandoned function is not killed");
      for (const job of member.worker.jobs.values()) {
        const { timeoutMs } = job.call.options;
        if (timeoutMs === undefined || this.#requests.has(job)) continue;
        const dueAt = (this.#attemptOf(job)?.startedAt ?? Infinity) + timeoutMs;
        const pollMs = scenario.config.isInline ? 0 : WORKER_POLL_MS;
        check(now <= dueAt + pollMs + EPSILON, () => `late: the timeout of ${nameOf(job)}`);
      }
    }
  }

  #cancel(job: Job, reason: Request["reason"], isEnforced: boolean): void {
    const { now, scenario } = this.world;
    const attempt = job.worker === 0 ? undefined : this.#attemptOf(job);
    const request = { reason, at: now, forceAt: Infinity, deadline: Infinity, isEnforced: false, toldAt: undefined };
    this.#requests.set(job, request);
    if (job.worker === 0 ? !isAway(job.state) : attempt?.stage === "queued") this.#due.add(job);
    if (isEnforced) {
      this.#enforce(request, now + TIMEOUT_GRACE_MS);
    } else if (job.worker !== 0) {
      // A task that ignores its signal is still bound by its timeout.
      request.forceAt = (attempt?.startedAt ?? now) + (job.call.options.timeoutMs ?? Infinity) + TIMEOUT_GRACE_MS;
      request.deadline = request.forceAt + (scenario.config.isInline ? 0 : WORKER_POLL_MS);
    }
  }

  #enforce(request: Request, at: number): void {
    request.isEnforced = true;
    request.forceAt = Math.min(request.forceAt, at);
    request.deadline = Math.min(request.deadline, at);
  }

  #onSettle({ job, cause }: Settlement): void {
    const reason = this.#requests.get(job)?.reason;
    this.#requests.delete(job);
    if (cause !== "request" && cause !== "timeout" && cause !== "import") return;
    check(cause === reason && job.state === "cancelled", () => `innocent task failed: ${nameOf(job)} (${cause})`);
  }

  #onKill({ worker }: Extract<Effect, { type: "probe" | "stop" | "kill" }>): void {
    const member = this.world.roster.members.get(worker)!;
    const simulated = this.world.workers.get(worker)!;
    check(member.isDoomed, () => "a worker is killed for no reason");
    const victim = member.jobs.find(({ state }) => state !== "killing");
    if (victim === undefined || !simulated.isAlive) return;
    const heldMs = simulated.isHeld ? this.world.now - simulated.heldSince : 0;
    const holder = simulated.holder?.call.job;
    const isInnocent = holder !== undefined && holder.cpus > 0 && !isFinal(holder.state) && holder.state !== "killing";
    // The probe was under way, or its answer is.
    const limit = (isInnocent ? BUSY_WORKER_MS : STUCK_WORKER_MS) - 30;
    check(heldMs >= limit, () => `innocent task failed: ${nameOf(victim)} (its thread was held for ${heldMs} ms)`);
  }

  #simulatedOf(job: Job): SimulatedWorker {
    return this.world.workers.get(this.workerOf(job))!;
  }

  #attemptOf(job: Job): Attempt | undefined {
    return this.#simulatedOf(job).attemptOf(job);
  }

  #hasResult(job: Job): boolean {
    return this.world.callOf(job).result !== undefined;
  }

  #isRunning(job: Job): boolean {
    return this.#attemptOf(job)?.stage === "started" && !this.#hasResult(job);
  }
}
