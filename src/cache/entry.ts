/** A value with its times, as the cache knows it. Times are those of `CachedObjects.clock`. */
export interface Entry {
  readonly value: unknown;
  /** When the value was stored. */
  readonly madeAt: number;
  readonly freshUntil: number;
  /** As of the last look. */
  isFresh: boolean;
  /** For so long after that it is stale, and then useless. */
  readonly grace: number;
  /** `Invalidations.number` when the value began to be computed. */
  readonly since: number;
  /** Its slots among the invalidations: those of its tags. */
  readonly slots: readonly number[];
  /** The key, if the name has only its hash. */
  readonly key: string | undefined;
}

/** The format that `packEntry` writes. Version 1 has no tag, so that it costs no bytes: see `laterVersionOf`. */
export const ENTRY_VERSION = 1;

/** Whole numbers are decoded fastest. No ttl is -1. */
const FOR_EVER = -1;

const NO_SLOTS: readonly number[] = [];

/**
 * The entry as it is stored: a list, because its parts are the same in each entry. `ttl` and `grace` are milliseconds from `madeAt` on, and from the
 * end of `ttl` on.
 */
export function packEntry(
  value: unknown,
  madeAt: number,
  ttl: number,
  grace: number,
  since: number,
  slots: readonly number[],
  key: string | undefined,
): unknown[] {
  const packed = [value, madeAt, wholeOf(ttl), wholeOf(grace), since];
  if (slots.length > 0 || key !== undefined) packed.push(slots, key);
  return packed;
}

function wholeOf(ms: number): number {
  return ms === Infinity ? FOR_EVER : Math.ceil(ms);
}

/** Undefined if the object is no entry, because it was put in another way. */
export function unpackEntry(stored: unknown): Entry | undefined {
  if (!Array.isArray(stored) || (stored.length !== 5 && stored.length !== 7)) return undefined;
  const madeAt: unknown = stored[1];
  const ttl: unknown = stored[2];
  const grace: unknown = stored[3];
  const since: unknown = stored[4];
  if (typeof madeAt !== "number" || typeof ttl !== "number" || typeof grace !== "number" || typeof since !== "number") {
    return undefined;
  }
  return {
    value: stored[0],
    madeAt,
    freshUntil: ttl === FOR_EVER ? Infinity : madeAt + ttl,
    isFresh: true,
    grace: grace === FOR_EVER ? Infinity : grace,
    since,
    slots: stored.length === 5 ? NO_SLOTS : stored[5],
    key: stored[6],
  };
}

/** The version of an entry that a later release wrote. Its second element is a tag such as "v2", where version 1 has a number. */
export function laterVersionOf(stored: unknown): number | undefined {
  const tag: unknown = Array.isArray(stored) ? stored[1] : undefined;
  const version = typeof tag === "string" && /^v\d+$/.test(tag) ? Number(tag.slice(1)) : 0;
  return version > ENTRY_VERSION ? version : undefined;
}
