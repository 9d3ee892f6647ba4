/** Only waits this long count as dependencies: a function may request a value without awaiting it. */
export const DEADLOCK_SUSPICION_MS = 1000;

/** How often a computation that only other threads await checks that they are still waiting. */
export const WAITER_POLL_MS = 100;

/** Minimum interval between two warnings about a cache's failed refreshes. */
export const REFRESH_WARNING_INTERVAL_MS = 60_000;

/** How long a computation's error stays available to the threads that waited for its value. */
export const ERROR_TTL_MS = 10_000;

/** A sweep alternates between running and pausing for this long, to leave time for the application. */
export const SWEEP_SLICE_MS = 2;
