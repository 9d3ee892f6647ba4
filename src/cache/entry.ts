/** An unpacked cache entry. Timestamps are milliseconds on a monotonic clock that all processes share. */
export interface Entry {
  readonly value: unknown;
  /** When the value was stored. */
  readonly createdAt: number;
  /** The end of the ttl, or the earlier time at which one of the entry's tags was expired. */
  freshUntil: number;
  /** Whether the ttl had not yet expired at the last check; set by `Entries.isServable`. */
  isFresh: boolean;
  /** Milliseconds after `freshUntil` during which the stale value may still be served. */
  readonly grace: number;
  /** The invalidation sequence number when the computation began. Only later invalidations affect this entry. */
  readonly since: number;
  /** Positions in the invalidation table that record when each of the entry's tags was last deleted. */
  readonly slots: readonly number[];
  /** The full key, if the object's name is a hash of it. */
  readonly key: string | undefined;
}

/** The format version of cache entries. To save space, version 1 entries don't store it; see `laterVersionOf`. */
export const ENTRY_VERSION = 1;

/** Stands for an infinite duration. Durations are stored as integers, which decode fastest. */
const FOREVER = -1;

export const NO_SLOTS: readonly number[] = [];

/**
 * Packs an entry into an array, which avoids storing field names. `ttl` is in milliseconds from `createdAt`, and
 * `grace` in milliseconds from the end of `ttl`.
 */
export function packEntry(
  value: unknown,
  createdAt: number,
  ttl: number,
  grace: number,
  since: number,
  slots: readonly number[],
  key: string | undefined,
): unknown[] {
  const packed = [value, createdAt, packDuration(ttl), packDuration(grace), since];
  if (slots.length > 0 || key !== undefined) packed.push(slots, key);
  return packed;
}

function packDuration(ms: number): number {
  return ms === Infinity ? FOREVER : Math.ceil(ms);
}

/** Unpacks a stored entry. Returns undefined for any other object, such as one put into the store directly. */
export function unpackEntry(stored: unknown): Entry | undefined {
  if (!Array.isArray(stored) || (stored.length !== 5 && stored.length !== 7)) return undefined;
  const createdAt: unknown = stored[1];
  const ttl: unknown = stored[2];
  const grace: unknown = stored[3];
  const since: unknown = stored[4];
  if (
    typeof createdAt !== "number" ||
    typeof ttl !== "number" ||
    typeof grace !== "number" ||
    typeof since !== "number"
  ) {
    return undefined;
  }
  return {
    value: stored[0],
    createdAt,
    freshUntil: ttl === FOREVER ? Infinity : createdAt + ttl,
    isFresh: true,
    grace: grace === FOREVER ? Infinity : grace,
    since,
    slots: stored.length === 5 ? NO_SLOTS : stored[5],
    key: stored[6],
  };
}

/** Returns an entry's format version if a later release wrote it. Such entries have a tag like "v2" at index 1. */
export function laterVersionOf(stored: unknown): number | undefined {
  const tag: unknown = Array.isArray(stored) ? stored[1] : undefined;
  const version = typeof tag === "string" && /^v\d+$/.test(tag) ? Number(tag.slice(1)) : 0;
  return version > ENTRY_VERSION ? version : undefined;
}
