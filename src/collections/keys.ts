import { entryStep, showKey } from "../codec/wire/path.ts";

/** A key that is not an array, or an element of one that is. */
export type ScalarKey = string | number | bigint;

/** A key of a SharedMap, or a member of a SharedSet. Arrays are compared element by element. */
export type Key = ScalarKey | readonly ScalarKey[];

/** A type without values. In a parameter's type, it makes the compiler infer `[string, number]` for `["DE", 1]`. */
export type TupleHint = readonly [never];

/** A bound of an ordered query. For array keys it can be any array, such as a prefix of a key. */
export type Bound<K extends Key> = K | (K extends ScalarKey ? never : readonly ScalarKey[]);

/** Describes the valid keys in error messages. */
export const KEY_TYPES = "a string, number or BigInt, or an array of those";

export function isScalarKey(value: unknown): value is ScalarKey {
  return typeof value === "string" || typeof value === "number" || typeof value === "bigint";
}

export function isKey(value: unknown): value is Key {
  return isScalarKey(value) || isArrayKey(value);
}

export function isArrayKey(value: unknown): value is readonly ScalarKey[] {
  if (!Array.isArray(value)) return false;
  // Unlike `every`, this visits holes.
  for (let i = 0; i < value.length; i++) if (!isScalarKey(value[i])) return false;
  return true;
}

/** Whether two keys are equal. Scalars are compared as in a Map, and arrays element by element. */
export function isSameKey(a: Key, b: Key): boolean {
  return a === b || Object.is(a, b) || (typeof a === "object" && isSameArray(a, b));
}

function isSameArray(a: readonly ScalarKey[], b: Key): boolean {
  return typeof b === "object" && a.length === b.length && a.every((element, i) => isSameKey(element, b[i]!));
}

/** Converts a key to a primitive for use in an ordinary Map or Set. Two results are equal exactly if `isSameKey`. */
export function identityOf(key: Key): ScalarKey {
  // Arrays become strings that start with "\0[". No string becomes one, because a leading "\0" is doubled.
  if (typeof key === "object") return `\0[${key.map(literalOf).join()}`;
  return typeof key === "string" && key.charCodeAt(0) === 0 ? `\0${key}` : key;
}

function literalOf(key: ScalarKey): string {
  return typeof key === "string" ? JSON.stringify(key) : typeof key === "bigint" ? `${key}n` : String(key);
}

/**
 * Orders numbers and BigInts by value, then NaN, then strings by UTF-16 code units, then arrays element by element, with
 * a prefix before its extensions. `1` and `1n` are tied.
 */
export function compareKeys(a: Key, b: Key): number {
  // Testing strings for equality is faster than ordering them a second time.
  if (typeof a === "string" && typeof b === "string") return a < b ? -1 : a === b ? 0 : 1;
  const byRank = rankOf(a) - rankOf(b);
  if (byRank !== 0) return byRank;
  if (typeof a === "object") return compareArrays(a, b as typeof a);
  return a < b ? -1 : a > b ? 1 : 0;
}

function compareArrays(a: readonly ScalarKey[], b: readonly ScalarKey[]): number {
  for (let i = 0; i < a.length && i < b.length; i++) {
    const order = compareKeys(a[i]!, b[i]!);
    if (order !== 0) return order;
  }
  return a.length - b.length;
}

/** Whether a string key starts with `prefix`, or an array key's leading elements compare equal to `prefix`. */
export function hasPrefix(key: Key, prefix: string | readonly ScalarKey[]): boolean {
  if (typeof prefix === "string") return typeof key === "string" && key.startsWith(prefix);
  return typeof key === "object" && compareArrays(key.slice(0, prefix.length), prefix) === 0;
}

/** Whether two keys are both arrays, both strings, both NaN, or both other numbers or BigInts. */
export function isSameKind(a: Key, b: Key): boolean {
  return rankOf(a) === rankOf(b);
}

function rankOf(key: Key): number {
  return typeof key === "string" ? 2 : typeof key === "object" ? 3 : Number.isNaN(key) ? 1 : 0;
}

/** The path of a key's value, for error messages. */
export function pathOfKey(key: unknown): string {
  return isArrayKey(key) ? `$.get([${key.map(showKey).join(", ")}])` : `$${entryStep(1, key)}`;
}
