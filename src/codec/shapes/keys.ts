import { hasIndexes } from "../../runtime/values/index-keys.ts";
import { MAX_SHAPE_KEY_LENGTH, MAX_SHAPE_KEYS } from "../wire/constants.ts";

/** Whether an object with `count` properties defines a shape. */
export function definesShape(count: number): boolean {
  return count > 0 && count <= MAX_SHAPE_KEYS;
}

/**
 * Whether a message may refer to a shape. A reference can be one byte, so it must not expand to a huge key, or to an
 * object with only an index key, which takes 300 bytes in JavaScriptCore.
 */
export function isReferable(keys: readonly string[]): boolean {
  for (let i = 0; i < keys.length; i++) {
    const key = keys[i];
    if (typeof key !== "string" || key.length > MAX_SHAPE_KEY_LENGTH) return false;
  }
  return keys.length > 1 || !hasIndexes(keys);
}

/** Returns about the number of bytes that writing these keys takes. */
export function sizeOfKeys(keys: readonly string[]): number {
  let bytes = keys.length;
  for (let i = 0; i < keys.length; i++) bytes += keys[i]!.length;
  return bytes;
}

/** Hashes the length, the middle character and the last three of each key, or of a sample of 64 or more keys. */
export function hashKeys(keys: readonly string[]): number {
  let hash = keys.length;
  for (let i = keys.length - 1, step = 1 + (keys.length >> 6); i >= 0; i -= step) {
    const key = keys[i]!;
    const { length } = key;
    let bits = length === 0 ? 1 : length ^ (key.charCodeAt(length >> 1) << 4);
    for (let k = Math.max(length - 3, 0); k < length; k++) bits = (bits << 7) ^ key.charCodeAt(k);
    hash = Math.imul(hash + bits, 0x9e3779b1);
  }
  return hash;
}

export function areSameKeys(a: readonly string[], b: readonly string[]): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/** Returns every second field from the index `first`: the keys or the values of a composite. */
export function everySecond<T>(fields: readonly unknown[], first: number): T[] {
  const picked: T[] = [];
  for (let i = first; i < fields.length; i += 2) picked.push(fields[i] as T);
  return picked;
}
