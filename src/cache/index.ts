/**
 * A cache that all processes and Workers of a machine share.
 *
 * @module
 */
export type { Duration } from "../base/units/duration.ts";
export { Cache, type CachedEntry, type InferredValue } from "./cache.ts";
export type { CacheOptions, ComputeContext, GetOrSetOptions, Jitter, SetOptions, TtlFunction } from "./options.ts";
export type { CacheCounters, CacheStats } from "./stats.ts";
