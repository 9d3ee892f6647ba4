/**
 * The share of a store's bytes and of its table entries that a caller's unfinished calls may take, for their arguments
 * and for results that await a consumer. It only keeps overflow rare: calls finish however much they take.
 */
export const STORE_SHARE = 1 / 4;

/** A call has one entry in the object table for its arguments, and one for its result. */
export const ENTRIES_PER_CALL = 2;
