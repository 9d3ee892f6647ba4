/** Starts and stops workers. Slots limit how many compute, so a pool can have more workers than slots. */

import { STAND_IN_IDLE_MS, WORKER_LIMIT_WAIT_MS } from "../timeouts.ts";
import type { State } from "./state.ts";
import { Worker } from "./worker.ts";

/** Maximum number of workers beyond the slots. They stand in for workers that have only blocked tasks. */
export const MAX_EXTRA_WORKERS = 128;

/** Workers are given up on after this many consecutive failed starts, times the slots if none is running. */
export const MAX_FAILED_STARTS = 3;

/** Whether no further worker can be expected for now, for example because the store has no room for more clients. */
export function failsToStart({ failedStarts, now, spawnAt }: State): boolean {
  return failedStarts >= MAX_FAILED_STARTS && now < spawnAt;
}

export function isAtProcessLimit({ workers, config }: State): boolean {
  return workers.size >= config.slots + MAX_EXTRA_WORKERS;
}

// Returns whether a worker may soon be available for a job that none can take now. If not, waiting at `maxWorkers`
// could deadlock: all workers may be blocking their threads, or be unable to retire until their subtasks have run.
function makesRoom(state: State): boolean {
  const workers = [...state.workers.values()];
  if (workers.some(({ phase }) => phase === "starting" || phase === "stopping")) return true;
  // Make room by stopping an idle worker that cannot take the job because it has loaded different code.
  const idle = workers.find(({ phase, jobs, file }) => phase === "ready" && jobs.size === 0 && file !== null);
  if (idle !== undefined) stop(state, idle);
  return (
    idle !== undefined || workers.some(({ slots, since }) => slots > 0 && state.now - since < WORKER_LIMIT_WAIT_MS)
  );
}

/** Stops retired workers, and starts new ones up to the minimum, or until `wanted` of them are starting. */
export function scale(state: State, wanted: number): void {
  let inService = 0;
  let starting = 0;
  for (const worker of state.workers.values()) {
    if (worker.phase === "retiring" && worker.jobs.size === 0) stop(state, worker);
    if (worker.isInService) inService++;
    if (worker.phase === "starting") starting++;
  }
  if (state.now < state.spawnAt) return;
  const missing = Math.max(state.minWorkers - inService, state.config.isInline ? 0 : wanted - starting);
  for (let i = 0; i < missing && !isAtProcessLimit(state); i++) {
    if (state.workers.size >= (state.config.maxWorkers ?? Infinity) && (wanted === 0 || makesRoom(state))) return;
    const worker = new Worker(++state.lastWorker, state.config.maxTasksPerWorker, state.now);
    state.workers.set(worker.id, worker);
    state.effects.push({ type: "spawn", worker });
  }
}

/** Stops the workers beyond the minimum that have been idle for long enough, the newest first. */
export function stopIdle(state: State): void {
  const { slots, idleMs, maxWorkers = Number.POSITIVE_INFINITY } = state.config;
  const workers = [...state.workers.values()].filter(({ isInService }) => isInService);
  let count = workers.length;
  for (const worker of workers.reverse()) {
    if (count <= state.minWorkers) return;
    const limit = count > maxWorkers ? 0 : count > slots ? Math.min(idleMs, STAND_IN_IDLE_MS) : idleMs;
    if (worker.phase !== "ready" || worker.jobs.size > 0 || state.now - worker.since < limit) continue;
    stop(state, worker);
    count--;
  }
}

/** Takes a worker out of service. It exits once it has finished its jobs. */
export function retire(state: State, worker: Worker): void {
  if (worker.isInService && !state.config.isInline) worker.phase = "retiring";
}

export function stop(state: State, worker: Worker, type: "stop" | "kill" = "stop"): void {
  worker.phase = "stopping";
  state.effects.push({ type, worker });
}
