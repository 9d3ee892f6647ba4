/** What the scheduler does as time passes. One timer serves the whole pool, so short tasks never need their own. */

import { IMBALANCE_POLL_MS, POOL_POLL_MS, STALL_MS, SUBTASK_STALL_MS, WORKER_POLL_MS } from "../timeouts.ts";
import { inspect, probe, watchCondemned } from "./cancel.ts";
import { isUnconfirmed, type Job } from "./job.ts";
import { stop, stopIdle } from "./scale.ts";
import type { State } from "./state.ts";
import type { Worker } from "./worker.ts";

export function tick(state: State): void {
  state.tickAt = Number.POSITIVE_INFINITY;
  const excess = state.usedSlots - state.config.slots;
  for (const worker of state.workers.values()) {
    if (worker.phase === "stopping") continue;
    // Workers are sent short tasks in advance. If one turns out to be slow, reassign those queued behind it.
    const isSlow = worker.hasQueue && state.now - worker.since >= (excess < 0 ? IMBALANCE_POLL_MS : WORKER_POLL_MS);
    // Nor may they start while resumed tasks exceed the slots.
    const mustReturn = isSlow || (worker.hasQueue && excess > 0);
    if (mustReturn) recallQueued(state, worker);
    if (worker.killAt <= state.now) stop(state, worker, "kill");
    else if (worker.phase === "condemned") watchCondemned(state, worker);
    else if (mustReturn || worker.watched > 0)
      inspect(state, worker, [...worker.jobs.values().filter(isWorthInspecting)]);
  }
  stopIdle(state);
  if (!state.hasReportedStall) checkStall(state);
}

function isWorthInspecting({ cpus, state }: Job): boolean {
  return cpus > 0 || state !== "running";
}

/** Takes back the jobs that a worker has not dequeued, and sends it none in advance until its next report. */
export function recallQueued(state: State, worker: Worker, candidates = [...worker.jobs.values()]): void {
  worker.ahead = 1;
  // A job with `cpus: 0` is never queued behind others, but a blocked thread may be waiting for it.
  const isQueued = (job: Job) => isUnconfirmed(job.state) && (job.cpus > 0 || worker.isThreadBlocked);
  const jobs = candidates.filter(isQueued);
  if (jobs.length > 0) state.effects.push({ type: "recall", worker, jobs, isForced: false });
}

/** Requests the next tick, unless there is nothing to wait for. */
export function scheduleTick(state: State): void {
  const ms = nextTickMs(state);
  if (state.isClosed || state.now + ms >= state.tickAt) return;
  state.tickAt = state.now + ms;
  state.effects.push({ type: "setTick", ms });
}

function nextTickMs(state: State): number {
  const { workers, jobs, minWorkers, spawnAt, config } = state;
  for (const worker of workers.values())
    if (worker.hasQueue) return state.usedSlots === config.slots ? WORKER_POLL_MS : IMBALANCE_POLL_MS;
  for (const worker of workers.values()) if (worker.watched > 0) return WORKER_POLL_MS;
  if (workers.size > minWorkers) return Math.max(WORKER_POLL_MS, Math.min(POOL_POLL_MS, config.idleMs));
  const lacksWorkers = workers.size < minWorkers && Number.isFinite(spawnAt);
  return jobs.size > 0 || lacksWorkers ? POOL_POLL_MS : Number.POSITIVE_INFINITY;
}

// Reports, once, that queued jobs cannot start although no task computes. The tasks in their way may be waiting for
// them by means that the pool cannot see, such as a promise that they share.
function checkStall(state: State): void {
  const { ready, light, throttled, endedCount, now } = state;
  const queues = [ready, light, throttled];
  if (queues.every(({ size }) => size === 0) || state.stall?.endedCount !== endedCount) state.stall = undefined;
  state.stall ??= { since: now, endedCount, isProbed: false };
  const ms = now - state.stall.since;
  if (ms < SUBTASK_STALL_MS) return;
  const queued = queues.flatMap(queue => [...queue.jobs()]);
  // A queue of top-level jobs behind slow I/O is normal, so it gets more time.
  if (ms < STALL_MS && !queued.some(({ parent }) => parent !== undefined)) return;
  const busy = [...state.workers.values()].filter(({ jobs }) => jobs.size > 0);
  if (!state.stall.isProbed) {
    state.stall.isProbed = true;
    for (const worker of busy) if (worker.openProbes === 0) probe(state, worker);
    return;
  }
  state.stall = undefined;
  // Deeply nested tasks make progress by starting one extra worker after another.
  if (state.workers.values().some(({ phase }) => phase === "starting")) return;
  // A worker that has not answered is computing.
  if (busy.some(({ openProbes, isThreadBlocked }) => openProbes > 0 && !isThreadBlocked)) return;
  const holds = (job: Job, worker: Worker) => job.call.options.resources !== undefined || job.cpus * worker.slots > 0;
  const holders = busy.flatMap(worker => [...worker.jobs.values()].filter(job => holds(job, worker)));
  // The host reports the jobs that wait only for actors.
  if (holders.length === 0) return;
  for (const job of state.actorJobs)
    if (job.state === "hosting" && (job.cpus > 0 || job.call.options.resources !== undefined)) holders.push(job);
  state.hasReportedStall = true;
  state.effects.push({ type: "stalled", holders, queued, ms });
}
