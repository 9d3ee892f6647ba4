/** How long a sender or receiver may run without yielding to the event loop. */
export const TIME_SLICE_MS = 10;

/** Messages between two clock reads within a time slice. */
export const MESSAGES_PER_CLOCK_READ = 64;
