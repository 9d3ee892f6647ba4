import type { Effect, Event } from "../../../../src/tasks/state-machine/events.ts";
import { isUnconfirmed, type Job, type JobState } from "../../../../src/tasks/state-machine/job.ts";
import type { Worker } from "../../../../src/tasks/state-machine/worker.ts";
import { IMBALANCE_POLL_MS, POOL_POLL_MS, SUBTASK_STALL_MS, WORKER_POLL_MS } from "../../../../src/tasks/timeouts.ts";
import { check } from "../pool.ts";
import type { Attempt } from "../worker.ts";
import { EPSILON, Property, sum } from "./property.ts";
import type { Member } from "./roster.ts";

/** The scheduler sends no needless message, polls only while there is something to find, and reports true statistics. */
export class Economy extends Property {
  readonly #probed = new Set<Worker>();
  readonly #reports = new Map<Worker, { count: number; rss: number }>();
  /** The jobs that the scheduler knows to have started. */
  readonly #started = new WeakSet<Job>();
  readonly #recalledInVain = new WeakSet<Attempt>();
  #progressAt = 0;

  override onEvent(event: Event): void {
    if (event.type === "finished" && event.job.cpus > 0) this.#progressAt = this.world.now;
    if (event.type === "answered") this.#probed.delete(event.worker);
    if (event.type !== "reported" || !this.world.roster.members.has(event.worker)) return;
    const count = (this.#reports.get(event.worker)?.count ?? 0) + event.count;
    this.#reports.set(event.worker, { count, rss: event.rss });
  }

  override onTransition(job: Job, to: JobState): void {
    if (to === "running") this.#started.add(job);
    if (to === "ready") this.#started.delete(job);
  }

  override onEffect(effect: Effect): void {
    const { roster, event, scenario, now, nextTickAt } = this.world;
    const needless = () => `needless: "${effect.type}" after "${event.type}"`;
    if (effect.type === "setTick") {
      const hasSpares = roster.members.size > roster.minWorkers;
      const slowMs = Math.max(WORKER_POLL_MS, Math.min(POOL_POLL_MS, hasSpares ? scenario.config.idleMs : Infinity));
      const isImbalanced = roster.freeSlots !== 0 && roster.all.some(({ heavy, isBusy }) => heavy > 1 && isBusy);
      const minMs = isImbalanced ? IMBALANCE_POLL_MS : roster.all.some(isWorthPolling) ? WORKER_POLL_MS : slowMs;
      check(!roster.isClosed && effect.ms >= minMs && now + effect.ms < nextTickAt + EPSILON, needless);
    }
    if (!("worker" in effect) || effect.type === "spawn" || effect.type === "settle") return;
    const member = roster.members.get(effect.worker)!;
    if (effect.type === "run") check(effect.jobs.length > 0, needless);
    if (effect.type === "probe") {
      const isCancelling = member.jobs.length > 1 && member.jobs.some(({ state }) => state === "cancelling");
      const mayBeStalled = event.type === "tick" && !member.isEmpty && now - this.#progressAt >= SUBTASK_STALL_MS;
      check(!this.#probed.has(effect.worker) && (isCancelling || member.isDoomed || mayBeStalled), needless);
      this.#probed.add(effect.worker);
    }
    if (effect.type === "inspect") {
      const isKilling = member.isDoomed || member.jobs.some(({ state }) => state === "killing");
      const isPolled = event.type === "tick" && isWorthPolling(member);
      // There may be thousands of jobs with `cpus: 0`, and nothing to learn about those that run.
      check(isKilling || (isPolled && !effect.jobs.some(job => job.cpus === 0 && job.state === "running")), needless);
    }
    if (effect.type === "recall") {
      const mayBeQueued = effect.jobs.every(job => !this.#started.has(job));
      check(mayBeQueued && (effect.jobs.length > 0 || member.isDoomed), needless);
      // A job that is importing would start over elsewhere.
      check(
        effect.isForced === (event.type === "recall" || (event.type === "inspected" && this.#condemns(effect))),
        needless,
      );
      const patienceMs = roster.freeSlots < 0 ? 0 : roster.freeSlots > 0 ? IMBALANCE_POLL_MS : WORKER_POLL_MS;
      if (event.type === "tick") check(member.heavy > 1 && now - member.since >= patienceMs - EPSILON, needless);
      if (event.type === "tick")
        for (const job of effect.jobs) {
          const attempt = this.world.workers.get(effect.worker)!.attemptOf(job);
          if (attempt?.stage !== "started") continue;
          check(!this.#recalledInVain.has(attempt), needless);
          this.#recalledInVain.add(attempt);
        }
      if (event.type === "blocked")
        check(
          event.count > 0 &&
            (!event.isVacant || member.jobs.some(({ isIsolated }) => isIsolated)) &&
            !scenario.config.isInline,
          needless,
        );
      if (event.type === "threadBlocked") check(event.isBlocked, needless);
    }
  }

  #condemns({ worker, jobs }: Extract<Effect, { type: "recall" }>): boolean {
    return this.world.roster.members.get(worker)!.isDoomed && jobs.every(({ state }) => isUnconfirmed(state));
  }

  override atRest(): void {
    const { state, roster, scenario } = this.world;
    const wrong = (what: string) => () => `wrong statistics: ${what}`;
    check(state.usedSlots === scenario.config.slots - roster.freeSlots, wrong("used slots"));
    check(
      state.resources.totalOf("gpu") === state.config.resources.gpu && state.resources.totalOf("unknown") === 0,
      wrong("resources"),
    );
    for (const worker of roster.members.keys()) {
      const { count = 0, rss = 0 } = this.#reports.get(worker) ?? {};
      check(worker.finishedCount === count && worker.rss === rss, wrong("a worker's tasks and memory"));
    }
    const inLine = this.world.jobsIn("ready").filter(({ priority, call: { options, file }, cpus }) => {
      const isPlain = scenario.config.isInline ? cpus > 0 : (options.cpus ?? options.resources ?? file) === undefined;
      return isPlain && priority === 0;
    });
    const size = state.ready.levels.find(({ priority }) => priority === 0)!.plain.get(0)?.size ?? 0;
    check(size === sum(inLine, ({ owner }) => owner === 0), wrong("a client's queued jobs"));
  }
}

// Whether a job may wait behind another, or has a start that matters and has not been seen.
function isWorthPolling({ heavy, isBusy, jobs }: Member): boolean {
  if (heavy > 1 && isBusy) return true;
  return jobs.some(
    job => isUnconfirmed(job.state) && (job.call.options.timeoutMs !== undefined || job.inputs.length > 0),
  );
}
