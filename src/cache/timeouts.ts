/** A wait is checked for deadlock only after this long, because a function may request a value without awaiting it. */
export const DEADLOCK_SUSPICION_MS = 1000;

/** How often a computation with no local callers checks that another thread is still waiting for it. */
export const WAITER_POLL_MS = 100;

/** Minimum interval between two warnings about a cache's failed refreshes. */
export const REFRESH_WARNING_INTERVAL_MS = 60_000;

/** How long a computation's error stays available to the threads that waited for its value. */
export const ERROR_TTL_MS = 10_000;

/** Freeing a cleared namespace alternates between running and pausing for this long, so the application can run. */
export const SWEEP_SLICE_MS = 2;
