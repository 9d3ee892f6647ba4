import { fitsDouble } from "./json-parser.ts";

const { rawJSON } = JSON as unknown as { rawJSON(text: string): unknown };

/**
 * Serializes a value that `isJson` accepts, so that numbers round-trip exactly. @throws RangeError if it is too deep or
 * long
 */
export function writeJson(value: unknown): string {
  if (!hasSpecialNumber(value)) return JSON.stringify(value);
  return JSON.stringify(value, (_, part) =>
    isSpecialNumber(part) ? rawJSON(typeof part === "bigint" ? String(part) : numberJson(part)) : part,
  );
}

/** A double in JSON. NaN and the infinities are null, as in `JSON.stringify`. */
export function numberJson(value: number): string {
  if (!Number.isFinite(value)) return "null";
  if (!isSpecialNumber(value)) return String(value);
  // Written as integers, -0 would be read as 0 by Python, and 2 ** 60 as the BigInt 1152921504606847000.
  return value === 0 ? "-0.0" : value.toExponential();
}

/** Whether the value is a BigInt, or a number that would not round-trip through `JSON.stringify`. */
function isSpecialNumber(value: unknown): boolean {
  if (typeof value !== "number") return typeof value === "bigint";
  return Object.is(value, -0) || (Math.abs(value) > Number.MAX_SAFE_INTEGER && !fitsDouble(String(value)));
}

function hasSpecialNumber(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return isSpecialNumber(value);
  return (Array.isArray(value) ? value : Object.values(value)).some(hasSpecialNumber);
}
