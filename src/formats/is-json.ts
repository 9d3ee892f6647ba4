import { SharedList } from "../collections/index.ts";
import { MAX_JSON_DIGITS } from "./json-parser.ts";

const BIGINT_LIMIT = 10n ** BigInt(MAX_JSON_DIGITS);

/** Whether a value survives a round trip through `writeJson` and `parseJson`. A SharedList counts as an array. */
export function isJson(value: unknown): boolean {
  // Iterative, because deeply nested values would overflow the call stack.
  const seen = new Set<object>();
  const rest: unknown[] = [value];
  while (rest.length > 0) {
    const next = rest.pop();
    if (next === null || typeof next === "string" || typeof next === "boolean") continue;
    if (typeof next === "number") {
      if (!Number.isFinite(next)) return false;
      continue;
    }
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
      if (prototype !== Array.prototype || Object.keys(next).length !== next.length) return false;
      for (const item of next) rest.push(item);
    } else {
      if (prototype !== Object.prototype && prototype !== null) return false;
      if (Object.hasOwn(next, "toJSON") || Object.getOwnPropertySymbols(next).length > 0) return false;
      // Dropping an undefined property loses nothing, because a missing one also reads as undefined.
      for (const property of Object.values(next)) if (property !== undefined) rest.push(property);
    }
  }
  return true;
}
