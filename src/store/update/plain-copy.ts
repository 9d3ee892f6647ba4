import * as types from "node:util/types";
import { isBareBuiltin, isPlainArray, isPlainObject } from "../../codec/registry/select.ts";
import { RECREATE } from "../../codec/wire/parts.ts";
import { BUFFER_THRESHOLD } from "../../object/object-encoder.ts";

const MAX_DEPTH = 64;
const NOT_PLAIN = Symbol("not plain");

/**
 * Returns what storing and reading a value would return, several times faster, if it is a tree of plain data, small
 * typed arrays and collections. Otherwise returns undefined. Collections are immutable, and so are not copied.
 */
export function plainCopyOf(value: unknown): unknown {
  try {
    return copyOf(value, new Set(), 0);
  } catch {
    // That includes the error of a getter, which a put will report.
    return undefined;
  }
}

function copyOf(value: unknown, seen: Set<object>, depth: number): unknown {
  if (typeof value === "function" || typeof value === "symbol") throw NOT_PLAIN;
  if (typeof value !== "object" || value === null) return value;
  if (depth++ === MAX_DEPTH || seen.size === seen.add(value).size) throw NOT_PLAIN;
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (Array.isArray(value)) {
    if (prototype !== Array.prototype || !isPlainArray(value)) throw NOT_PLAIN;
    return value.map(element => copyOf(element, seen, depth));
  }
  if (prototype === Object.prototype && isPlainObject(value)) {
    const copy: Record<string, unknown> = { ...value };
    for (const key of Object.keys(copy)) {
      const child = copy[key];
      if (typeof child !== "string" && typeof child !== "number") copy[key] = copyOf(child, seen, depth);
    }
    return copy;
  }
  if (RECREATE in value) return value;
  // A large array is faster to store than to copy, which needs new pages.
  if (ArrayBuffer.isView(value) && value.byteLength >= BUFFER_THRESHOLD) throw NOT_PLAIN;
  if (prototype === null || !isBareBuiltin(value, prototype)) throw NOT_PLAIN;
  // The `slice` of a Buffer is no copy.
  if (types.isTypedArray(value) && !Buffer.isBuffer(value)) {
    const { buffer } = value;
    const isWhole = types.isArrayBuffer(buffer) && !buffer.resizable && buffer.byteLength === value.byteLength;
    if (!isWhole || seen.size === seen.add(buffer).size || !isBareBuiltin(buffer, Object.getPrototypeOf(buffer)))
      throw NOT_PLAIN;
    return value.slice();
  }
  if (prototype === Date.prototype && types.isDate(value)) return new Date(value.getTime());
  if (prototype === Set.prototype && types.isSet(value))
    return new Set(value.values().map(member => copyOf(member, seen, depth)));
  if (prototype !== Map.prototype || !types.isMap(value)) throw NOT_PLAIN;
  const map = new Map<unknown, unknown>();
  for (const [key, child] of value) map.set(copyOf(key, seen, depth), copyOf(child, seen, depth));
  return map;
}
