/** The keys of maps and members of sets in JSON Lines. Keys that JSON cannot express are written as objects. */
import { isArrayKey, isScalarKey, type Key, type ScalarKey } from "../collections/keys.ts";

/** Returns the JSON value that `keyFromJson` reads as `key`: `{ bigint: "17" }` for 17n, `{ number: "NaN" }` for NaN. */
export function keyToJson(key: unknown): unknown {
  if (isArrayKey(key)) return key.map(keyToJson);
  if (typeof key === "bigint" && Number.isSafeInteger(Number(key))) return { bigint: String(key) };
  return typeof key === "number" && !Number.isFinite(key) ? { number: String(key) } : key;
}

/** Returns the key that a JSON value stands for, if any. */
export function keyFromJson(value: unknown): Key | undefined {
  if (!Array.isArray(value)) return scalarFromJson(value);
  const elements = value.map(scalarFromJson);
  return isArrayKey(elements) ? elements : undefined;
}

function scalarFromJson(value: unknown): ScalarKey | undefined {
  if (isScalarKey(value)) return value;
  if (typeof value !== "object" || value === null || Object.keys(value).length !== 1) return undefined;
  const { bigint, number } = value as Record<string, unknown>;
  if (typeof bigint === "string" && /^-?\d{1,16}$/.test(bigint)) return BigInt(bigint);
  return number === "NaN" || number === "Infinity" || number === "-Infinity" ? Number(number) : undefined;
}
