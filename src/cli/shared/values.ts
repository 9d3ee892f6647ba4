import { parseTime } from "../../base/duration.ts";
import { UsageError } from "./errors.ts";

/** Returns a parser for a non-negative integer option. */
export function count(option: string): (text: string) => number {
  return text => {
    if (/^\d{1,9}$/.test(text)) return Number(text);
    throw new UsageError(`${option} needs a whole number, not "${text}"`);
  };
}

/** Collects the values of an option that can be repeated. */
export function collect(value: string, previous: readonly string[] | undefined): string[] {
  return [...(previous ?? []), value];
}

/** Returns a parser that converts a duration such as `5`, `5s`, `200ms` or `2m` to milliseconds. */
export function time(option: string): (text: string) => number {
  return text => {
    const ms = parseTime(text);
    if (ms === undefined) throw new UsageError(`${option} needs a time such as 5s or 2m, not "${text}"`);
    return ms;
  };
}
