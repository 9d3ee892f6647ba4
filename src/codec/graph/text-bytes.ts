import { isSerialized, REDUCE } from "../classes/serializers.ts";

/** A value with more parts is not looked through. */
const MOST_PARTS = 1_000_000;

/**
 * Whether the texts in a value certainly take more than `limit` bytes in a message. An encoder of a large message asks this early, because it
 * would otherwise write gigabytes before it finds out. Only the texts in plain containers count, because these are certainly written.
 */
export function hasTextsBeyond(root: unknown, limit: number): boolean {
  try {
    return countTexts(root, limit) > limit;
  } catch {
    // A getter has thrown, or an object is not what it seems. The encoder has the right error for it.
    return false;
  }
}

function countTexts(root: unknown, limit: number): number {
  const open: unknown[] = [root];
  const seen = new Set<object>();
  let left = MOST_PARTS;
  let bytes = 0;
  while (open.length > 0 && bytes <= limit) {
    const value = open.pop();
    // Each unit of a text takes at least one byte.
    if (typeof value === "string") bytes += value.length;
    if (typeof value !== "object" || value === null || seen.has(value)) continue;
    seen.add(value);
    left -= sizeOf(value);
    if (left < 0) return 0;
    for (const part of partsOf(value)) open.push(part);
  }
  return bytes;
}

function sizeOf(value: object): number {
  if (Array.isArray(value)) return value.length;
  return value instanceof Map || value instanceof Set ? value.size : 1;
}

function partsOf(value: object): Iterable<unknown> {
  if (Array.isArray(value)) return value;
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === null || isSerialized(prototype) || REDUCE in value) return [];
  if (prototype === Object.prototype) return Object.values(value);
  if (prototype === Map.prototype) return [...(value as Map<unknown, unknown>)].flat();
  return prototype === Set.prototype ? (value as Set<unknown>) : [];
}
