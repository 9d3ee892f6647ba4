/** Delay before a wait is checked for deadlock. A cycle may be harmless: a function may not await what it requested. */
export const DEADLOCK_SUSPICION_MS = 1000;

/** How often a computation with no local callers checks that another thread is still waiting for it. */
export const WAITER_POLL_MS = 100;

/** Minimum interval between two warnings about a cache's failed refreshes. */
export const REFRESH_WARNING_INTERVAL_MS = 60_000;

/** How long a computation's error stays available to the threads that waited for its value. */
export const ERROR_TTL_MS = 10_000;

/** A cleared namespace is freed in slices of this length, with equally long pauses in which the application runs. */
export const SWEEP_SLICE_MS = 2;
