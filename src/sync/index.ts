/** Locks, semaphores, counters and rate limits that all processes of a store share. */
export type { Duration } from "../base/units/duration.ts";
export { Counter } from "./counter.ts";
export { type LockInfo, type LockUser, listLocks } from "./list-locks.ts";
export { Lock } from "./lock.ts";
export { Permit } from "./permit.ts";
export { type RateLimit, RateLimiter, type RateLimiterOptions, type RateLimiterStats } from "./rate-limiter.ts";
export { Semaphore, type SemaphoreOptions } from "./semaphore.ts";
