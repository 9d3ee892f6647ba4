/** How fast tasks are sent and retried. Hosts and workers both compute this. */

import { backoffDelay } from "../../base/async/backoff.ts";
import { MAX_RETRY_DELAY_MS, RETRY_DELAY_MS, WORKER_POLL_MS } from "../timeouts.ts";

/** Maximum number of short tasks in flight per worker. */
export const MAX_AHEAD = 64;

/** Once this many results wait for store space, a worker starts only tasks that may free some. */
export const MAX_UNSTORED = 8;

/** About what it costs to wake a process, in microseconds. Calls that take less together go to one that is awake. */
export const WAKE_MICROSECONDS = 50;

/** Tasks below this duration are short: waiting for the next message would cost more than running the task. */
const SHORT_MS = 1;

/** Returns how many tasks a worker may have in flight, given that it took `ms` for its last `count` tasks. */
export function aheadAfter(ahead: number, count: number, ms: number): number {
  const each = ms / count;
  if (each < SHORT_MS) return Math.min(MAX_AHEAD, ahead * 2);
  return each < WORKER_POLL_MS ? 2 : 1;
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
