import { rawJSON } from "../codec/types/raw-json.ts";
import { SharedList } from "../collections/index.ts";
import { isOrdinaryArray } from "../runtime/values/object-size.ts";
import { MAX_JSON_DIGITS } from "./json-parser.ts";

const BIGINT_LIMIT = 10n ** BigInt(MAX_JSON_DIGITS);

/** Whether a value survives a round trip through `writeJson` and `parseJson`. A SharedList counts as an array. */
export function isJson(value: unknown): boolean {
  // Iterative, because deeply nested values would overflow the call stack.
  const seen = new Set<object>();
  const rest: unknown[] = [value];
  while (rest.length > 0) {
    const next = rest.pop();
    if (next === null || isScalar(next)) continue;
    if (typeof next === "bigint") {
      // A small BigInt would be parsed back as a number, and a huge one would be rejected.
      if ((next < 0n ? -next : next) >= BIGINT_LIMIT || Number.isSafeInteger(Number(next))) return false;
      continue;
    }
    if (typeof next !== "object" || seen.has(next)) return false;
    seen.add(next);
    if (next instanceof SharedList) {
      // Check each element separately, so that `seen` does not hold them all.
      if (!next.values().every(isJson)) return false;
      continue;
    }
    const prototype: unknown = Object.getPrototypeOf(next);
    if (Array.isArray(next)) {
      if (prototype !== Array.prototype) return false;
      // Listing the keys creates a string for each index. Holes are found below.
      if (!isOrdinaryArray(next) && (Object.keys(next).length !== next.length || hasSymbols(next))) return false;
      for (const item of next) {
        if (item === undefined) return false;
        if (!isScalar(item)) rest.push(item);
      }
    } else {
      if (prototype !== Object.prototype && prototype !== null) return false;
      if (Object.hasOwn(next, "toJSON") || hasSymbols(next)) return false;
      // Dropping an undefined property loses nothing, because a missing one also reads as undefined.
      for (const property of Object.values(next))
        if (property !== undefined && !isScalar(property)) rest.push(property);
    }
  }
  return true;
}

function hasSymbols(object: object): boolean {
  return Object.getOwnPropertySymbols(object).length > 0;
}

function isScalar(value: unknown): boolean {
  return typeof value === "string" || Number.isFinite(value) || typeof value === "boolean";
}

/** Serializes a value that `isJson` accepts, with exact numbers. @throws RangeError if it is too deep or long */
export function writeJson(value: unknown): string {
  if (value instanceof SharedList) return `[${value.values().map(writeJson).toArray().join(",")}]`;
  if (!needsReplacer(value)) return JSON.stringify(value);
  return JSON.stringify(value, (_, item) => {
    if (item instanceof SharedList) return item.slice();
    return isSpecialNumber(item) ? rawJSON(typeof item === "bigint" ? String(item) : numberJson(item)) : item;
  });
}

/** Formats a double as JSON. NaN and the infinities become null, as in `JSON.stringify`. */
export function numberJson(value: number): string {
  if (!Number.isFinite(value)) return "null";
  if (!isSpecialNumber(value)) return String(value);
  // Use float notation. As integers, Python would read -0 as 0, and `parseJson` would turn 1e16 into a BigInt.
  return value === 0 ? "-0.0" : value.toExponential();
}

/** Whether the value is a BigInt, or a number that would not round-trip through `JSON.stringify`. */
function isSpecialNumber(value: unknown): boolean {
  if (typeof value !== "number") return typeof value === "bigint";
  return Object.is(value, -0) || Math.abs(value) > Number.MAX_SAFE_INTEGER;
}

function needsReplacer(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return isSpecialNumber(value);
  return value instanceof SharedList || (Array.isArray(value) ? value : Object.values(value)).some(needsReplacer);
}
