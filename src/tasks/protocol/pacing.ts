/** How fast calls are sent and retried. */

import { backoffDelay } from "../../base/async/backoff.ts";
import { MAX_RETRY_DELAY_MS, RETRY_DELAY_MS, WORKER_POLL_MS } from "../timeouts.ts";

/** Maximum number of short tasks in flight per worker. */
export const MAX_AHEAD = 64;

/** Once this many results wait for store space, a worker starts only tasks that may free some. */
export const MAX_UNSTORED = 8;

/** About what it costs to wake a process, in microseconds. Calls that take less together go to one that is awake. */
export const WAKE_MICROSECONDS = 50;

/** About what a host spends on one call. Meanwhile, its worker runs the earlier ones. */
const CALL_MICROSECONDS = 10;

/** How much a task of this duration delays the next in its worker. Any delay beyond a wake-up counts the same. */
export function backlogOf(us: number): number {
  return Math.min(Math.max(0, Math.ceil(us - CALL_MICROSECONDS)), WAKE_MICROSECONDS + 1);
}

/** The work that a process gets in advance. It lasts while the sender handles other results, or waits for a core. */
export const AHEAD_MS = 2 * WORKER_POLL_MS;

/** How many calls of `ms` each a worker or an actor may have in flight. Pools, groups and maps use it, and nodes prefetch by it. */
export function callsAhead(ms: number, aheadMs = AHEAD_MS): number {
  return Math.max(1, Math.min(MAX_AHEAD, Math.floor(aheadMs / ms) || 0));
}

/** The next value of `ahead` for a process that took `ms` for its last `count` calls. One short call only doubles it. */
export function aheadAfter(ahead: number, count: number, ms: number): number {
  return Math.min(2 * ahead, callsAhead(ms / count));
}

/** The delay before a retry. `random`, from 0 to 1, adds up to half, so that tasks that fail together spread out. */
export function retryDelay(
  { retryDelayMs: initial = RETRY_DELAY_MS }: { readonly retryDelayMs?: number },
  earlierRetries: number,
  random: number,
): number {
  if (initial === 0) return 0;
  return backoffDelay({ initial, max: Math.max(initial, MAX_RETRY_DELAY_MS) }, earlierRetries) * (1 + random / 2);
}
