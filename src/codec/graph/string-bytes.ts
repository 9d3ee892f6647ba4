import { attempt } from "../../base/attempt.ts";
import { isSerialized, REDUCE } from "../classes/serializers.ts";
import { utf8Length } from "../wire/text.ts";

/** The scan gives up on values with more nested fields than this. */
const MAX_FIELDS = 1_000_000;

/**
 * Whether the strings in a value certainly exceed `limit` bytes, so that an oversized message fails before gigabytes
 * are written. Counts only strings in plain containers, which are always encoded.
 */
export function stringsExceed(root: unknown, limit: number): boolean {
  // If a getter throws, or an object lacks its internal slots, the encoder will report that properly.
  return attempt(() => countStringBytes(root, limit) > limit) ?? false;
}

function countStringBytes(root: unknown, limit: number): number {
  const pending: unknown[] = [root];
  const seen = new Set<object>();
  let left = MAX_FIELDS;
  let bytes = 0;
  while (pending.length > 0 && bytes <= limit) {
    const value = pending.pop();
    // A string with a lone surrogate is not written as UTF-8, but each code unit takes at least one byte.
    if (typeof value === "string") bytes += value.isWellFormed() ? utf8Length(value) : value.length;
    if (typeof value !== "object" || value === null || seen.has(value)) continue;
    seen.add(value);
    left -= sizeOf(value);
    if (left < 0) return 0;
    for (const field of fieldsOf(value)) pending.push(field);
  }
  return bytes;
}

function sizeOf(value: object): number {
  if (Array.isArray(value)) return value.length;
  return value instanceof Map || value instanceof Set ? value.size : 1;
}

function fieldsOf(value: object): Iterable<unknown> {
  if (Array.isArray(value)) return value;
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === null || isSerialized(prototype) || REDUCE in value) return [];
  if (prototype === Object.prototype) return Object.values(value);
  if (prototype === Map.prototype) return [...(value as Map<unknown, unknown>)].flat();
  return prototype === Set.prototype ? (value as Set<unknown>) : [];
}
