import { fitsDouble, MAX_JSON_DIGITS } from "./json-parser.ts";

const BIGINT_LIMIT = 10n ** BigInt(MAX_JSON_DIGITS);

/** Whether `parseJson` returns an equal value for the text of `writeJson`. */
export function isJson(value: unknown): boolean {
  // With a list of its own, because values may be deeper than the stack.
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
      // A small BigInt would come back as a number, and a huge one not at all.
      if ((next < 0n ? -next : next) >= BIGINT_LIMIT || fitsDouble(String(next))) return false;
      continue;
    }
    if (typeof next !== "object" || seen.has(next)) return false;
    seen.add(next);
    const prototype: unknown = Object.getPrototypeOf(next);
    if (Array.isArray(next)) {
      if (prototype !== Array.prototype || Object.keys(next).length !== next.length) return false;
      for (const item of next) rest.push(item);
    } else {
      if (prototype !== Object.prototype && prototype !== null) return false;
      if (Object.hasOwn(next, "toJSON") || Object.getOwnPropertySymbols(next).length > 0) return false;
      // A missing property reads as undefined, too.
      for (const property of Object.values(next)) if (property !== undefined) rest.push(property);
    }
  }
  return true;
}
