/**
 * The probes whose instructions can be counted, with their repetition counts. Each count is large enough to amortize a
 * garbage collection, but no larger, since Callgrind runs 50 times slower. `get-refs` is excluded because a background
 * thread releases its refs at random moments, which made the C core's count vary by 4% for identical code.
 */
export const COUNTED: Readonly<Record<string, number>> = {
  peek: 100_000,
  "peek-name": 100_000,
  "peek-held": 100_000,
  get: 50_000,
  put: 200_000,
  "put-name": 50_000,
  seal: 300,
  wait: 200,
  "encode:small-object": 20_000,
  "decode:small-object": 20_000,
  "encode:records": 8,
  "decode:records": 8,
  "encode:graph": 8,
  "decode:graph": 8,
  "encode:manifests": 150,
  "decode:manifests": 150,
  "encode:tree": 30,
  "decode:tree": 30,
};

/**
 * The probes of `bun perf gate --release`, with the repetitions per batch. Most batches end without a collection.
 * Drafts and large puts are excluded, because the core's counts for them varied by 12% and 3%.
 */
export const BRIEF: Readonly<Record<string, number>> = {
  peek: 256,
  "peek-name": 256,
  "peek-held": 256,
  get: 256,
  "put-name": 128,
  "encode:small-object": 128,
  "decode:small-object": 128,
  "encode:orders": 1,
  "decode:orders": 1,
};
export const BRIEF_BATCHES = 4;

/**
 * The probes of `BRIEF` that leave objects to the garbage collector, so each counted batch gets a new store. In a used one,
 * the time of the last collection decides whether a put reuses a slot and an extent, which moves the core's count by 5%.
 */
export const NEEDS_NEW_STORE: ReadonlySet<string> = new Set(["put-name"]);

/**
 * The repetitions per batch of each call in a crowded store, and the number of batches. They are short, because the
 * notifier thread has all watches compared up to ten times a second, whatever the speed of the calls.
 */
export const CROWD_TIMES = 2;
export const CROWD_BATCHES = 8;
