/** A key of a SharedMap, or a member of a SharedSet. */
export type Key = string | number | bigint;

export function isKey(value: unknown): value is Key {
  return typeof value === "string" || typeof value === "number" || typeof value === "bigint";
}

/** Whether a Map considers two keys equal. */
export function isSameKey(a: Key, b: Key): boolean {
  return a === b || Object.is(a, b);
}

/** Orders numbers and BigInts by value, then NaN, then strings by UTF-16 code units. `1` and `1n` are tied. */
export function compareKeys(a: Key, b: Key): number {
  const byRank = rankOf(a) - rankOf(b);
  if (byRank !== 0) return byRank;
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Whether two keys are both strings, both NaN, or both other numbers or BigInts. */
export function isSameKind(a: Key, b: Key): boolean {
  return rankOf(a) === rankOf(b);
}

function rankOf(key: Key): number {
  return typeof key === "string" ? 2 : Number.isNaN(key) ? 1 : 0;
}
