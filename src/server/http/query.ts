import { isIntegerIn } from "../../base/arguments.ts";
import { parseTime } from "../../base/units/duration.ts";
import { badRequest } from "./http-error.ts";

/** Parses a boolean parameter: `?pin`, `?pin=true` and `?pin=1` are true. `choices` appears in the error message. */
export function flag(query: URLSearchParams, name: string, choices = "true or false"): boolean {
  const value = query.get(name);
  if (value === null || value === "false" || value === "0") return false;
  if (value === "" || value === "true" || value === "1") return true;
  throw badRequest(`${name} is ${value}: expected ${choices}`);
}

/** Parses `?pin`, for a request that binds a name. */
export function pinOf(query: URLSearchParams): boolean | "name" {
  return (query.get("pin") ?? "name") === "name" ? "name" : flag(query, "pin", "true, false or name");
}

/** Parses an integer parameter from `min` to `max`, such as `limit=50`. Returns `fallback` if it is absent. */
export function wholeNumber(query: URLSearchParams, name: string, fallback: number, max: number, min = 1): number {
  const value = query.get(name);
  const number = Number(value ?? fallback);
  if (isIntegerIn(number, min, max)) return number;
  throw badRequest(`${name} is ${value}: expected an integer from ${min} to ${max}`);
}

const MAX_SECONDS = 3600;

/** Parses a duration parameter, such as `wait=5s`, into seconds. Returns 0 if it is absent. */
export function seconds(query: URLSearchParams, name: string): number {
  const value = query.get(name);
  if (value === null) return 0;
  const time = (parseTime(value) ?? Number.NaN) / 1000;
  if (time <= MAX_SECONDS) return time;
  throw badRequest(`${name} is ${value}: expected a duration of at most an hour, such as 5s`);
}
