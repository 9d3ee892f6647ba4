import { isIntegerIn } from "../../base/arguments.ts";
import { parseTime } from "../../base/duration.ts";
import { HttpError } from "./http-error.ts";

/** `?pin`, `?pin=true` and `?pin=1` are true. `choices`: what an error suggests. */
export function flag(query: URLSearchParams, name: string, choices = "true or false"): boolean {
  const value = query.get(name);
  if (value === null || value === "false" || value === "0") return false;
  if (value === "" || value === "true" || value === "1") return true;
  throw new HttpError(400, "ERR_PLASMID_INVALID", `${name} is ${value}: give ${choices}`);
}

/** A whole number of the query from 1 to `most`, such as `limit=50`; `usual` if it is not there. */
export function wholeNumber(query: URLSearchParams, name: string, usual: number, most: number): number {
  const value = query.get(name);
  const number = Number(value ?? usual);
  if (isIntegerIn(number, 1, most)) return number;
  throw new HttpError(400, "ERR_PLASMID_INVALID", `${name} is ${value}: give a whole number from 1 to ${most}`);
}

const LONGEST_S = 3600;

/** A time of the query, such as `wait=5s`; 0 if it is not there. */
export function seconds(query: URLSearchParams, name: string): number {
  const value = query.get(name);
  if (value === null) return 0;
  const time = (parseTime(value) ?? Number.NaN) / 1000;
  if (time <= LONGEST_S) return time;
  throw new HttpError(400, "ERR_PLASMID_INVALID", `${name} is ${value}: give a time of at most an hour, such as 5s`);
}
