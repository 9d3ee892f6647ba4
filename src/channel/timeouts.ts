/** How long a sender or receiver may run without yielding to the event loop. */
export const TIME_SLICE_MS = 10;

/** To check whether its time slice is over, a sender or receiver reads the clock once per this many messages. */
export const MESSAGES_PER_CLOCK_READ = 64;

/** How long a message waits for space in the store. */
export const SPACE_TIMEOUT_MS = 10_000;

/** Delay before a message whose handler failed is redelivered. */
export const REDELIVERY_BACKOFF_MS = { initial: 10, max: 10_000 };

/**
 * How long after `leaseTimeout` other threads take a message back. Until then its own thread can return it, which shows
 * that the thread is not stuck.
 */
export const DEADLINE_GRACE_MS = 250;

/** Delay before the next try to move a message to a dead-letter channel that had no room. */
export const DEAD_LETTER_RETRY_MS = 1000;
