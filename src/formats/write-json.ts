import { SharedList } from "../collections/index.ts";

const { rawJSON } = JSON as unknown as { rawJSON(text: string): unknown };

/** Serializes a value that `isJson` accepts, with exact numbers. @throws RangeError if it is too deep or long */
export function writeJson(value: unknown): string {
  if (value instanceof SharedList) return `[${value.values().map(writeJson).toArray().join(",")}]`;
  if (!needsReplacer(value)) return JSON.stringify(value);
  return JSON.stringify(value, (_, part) => {
    if (part instanceof SharedList) return part.slice();
    return isSpecialNumber(part) ? rawJSON(typeof part === "bigint" ? String(part) : numberJson(part)) : part;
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
