/** Cancellation, from the abort signal to the killing of a worker. */

import { BUSY_WORKER_MS, STUCK_WORKER_MS, TIMEOUT_GRACE_MS } from "../timeouts.ts";
import type { Inspection } from "./events.ts";
import { isAway, isFinal, isOnWorker, isUnconfirmed, type Job } from "./job.ts";
import { stop } from "./scale.ts";
import type { State } from "./state.ts";
import type { Worker } from "./worker.ts";

/** See the event "cancel". */
export function cancel(state: State, job: Job, isEnforced: boolean): void {
  const from = job.state;
  if (isFinal(from) || from === "killing") return;
  const worker = state.workers.get(job.worker)!;
  job.isEnforced ||= isEnforced || isCancelled(job);
  if (isAway(from)) {
    if (from === "away") state.transition(job, "withdrawing");
    state.effects.push({ type: "withdraw", job });
  } else if (from === "hosting") {
    state.effects.push({ type: "evict", job });
    return;
  } else if (!isOnWorker(from)) {
    settleCancelled(state, job);
    return;
  } else if (from === "cancelling") {
    state.transition(job, "killing");
    if (state.config.isInline) settleCancelled(state, job);
    else inspect(state, worker);
    return;
  } else {
    // A job that was last seen importing may have started since, and its timer is the much longer limit for imports.
    const timeoutAt = from === "running" ? job.timerAt : undefined;
    const leftMs = timeoutAt === undefined ? job.call.options.timeoutMs : Math.max(0, timeoutAt - state.now);
    state.transition(job, "cancelling");
    // A task that ignores its signal is still bound by its timeout.
    if (leftMs !== undefined && !isEnforced) state.setTimer(job, leftMs + TIMEOUT_GRACE_MS);
    if (isUnconfirmed(from)) state.effects.push({ type: "recall", worker, jobs: [job], isForced: false });
    state.effects.push({ type: "abort", worker, job });
    if (worker.jobs.size > 1 && worker.openProbes === 0) probe(state, worker);
  }
  if (isEnforced) state.setTimer(job, TIMEOUT_GRACE_MS);
}

/** Ends a cancelled job that has no result, and cancels its subtasks. */
export function settleCancelled(state: State, job: Job): void {
  const { isEnforced } = job;
  state.settle(job, "cancelled", job.cancelReason);
  for (const child of job.children ?? []) {
    if (!isCancelled(child)) {
      cancel(state, child, isEnforced);
    } else if (isEnforced && !child.isEnforced) {
      child.isEnforced = true;
      state.setTimer(child, Math.min(TIMEOUT_GRACE_MS, (child.timerAt ?? Number.POSITIVE_INFINITY) - state.now));
    }
  }
}

export function isCancelled({ state }: Pick<Job, "state">): boolean {
  return state === "cancelling" || state === "killing" || state === "withdrawing";
}

export function inspect(state: State, worker: Worker, jobs = [...worker.jobs.values()]): void {
  state.effects.push({ type: "inspect", worker, jobs });
}

export function probe(state: State, worker: Worker): void {
  worker.openProbes++;
  state.effects.push({ type: "probe", worker });
}

/**
 * Stops the "killing" jobs of a worker, given an inspection of all its jobs. Killing the process would also kill the
 * other tasks that have started in it. If there are any, the cancelled jobs end now and the process is killed later.
 */
export function enforce(state: State, worker: Worker, { running, finished, importing }: Inspection): void {
  const killing = [...worker.jobs.values()].filter(job => job.state === "killing");
  if (worker.phase === "stopping" || (killing.length === 0 && worker.phase !== "condemned")) return;
  for (const job of finished) if (job.worker === worker.id) state.settle(job, "done");
  const culprits: Job[] = [];
  for (const job of killing) {
    if (isFinal(job.state)) continue;
    if (running.includes(job) || job.call.module === importing) culprits.push(job);
    else settleCancelled(state, job); // The abort has made sure that it never starts.
  }
  if (worker.phase !== "condemned") {
    if (culprits.length > 0) condemn(state, worker);
    return;
  }
  for (const job of [...worker.jobs.values()])
    if (job.state === "cancelling" && !running.includes(job)) settleCancelled(state, job);
  if (worker.jobs.values().every(job => job.state === "killing")) {
    stop(state, worker, "kill");
  } else {
    if (worker.openProbes > 0 && isLikelyComputing(worker, culprits))
      worker.killAt = Math.min(worker.killAt, state.now + STUCK_WORKER_MS);
    for (const job of culprits) settleCancelled(state, job);
  }
}

/** Bounds the time for which an abandoned function can keep the remaining jobs of its worker from finishing. */
export function watchCondemned(state: State, worker: Worker): void {
  if (worker.openProbes === 0) probe(state, worker);
  // Jobs with `cpus: 0` only wait. Any other may be the one that computes.
  const ms = worker.light === worker.jobs.size ? STUCK_WORKER_MS : BUSY_WORKER_MS;
  worker.killAt = Math.min(worker.killAt, state.now + ms);
  inspect(state, worker);
}

// Takes back all jobs that have not started, so that none can start between the next inspection and the kill.
function condemn(state: State, worker: Worker): void {
  worker.phase = "condemned";
  const jobs = [...worker.jobs.values()].filter(job => isUnconfirmed(job.state));
  state.effects.push({ type: "recall", worker, jobs, isForced: true });
  inspect(state, worker);
}

// Whether an unresponsive thread is probably held by one of these jobs. A worker starts a job with a slot only while
// all earlier ones are blocked, so the last such job is the one that computes, unless it is blocked too.
function isLikelyComputing(worker: Worker, jobs: readonly Job[]): boolean {
  const last = [...worker.jobs.values()].findLast(({ cpus }) => cpus > 0);
  return jobs.some(job => job === last || (job.cpus === 0 && worker.active === 0));
}
