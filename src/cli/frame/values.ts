import { parseTime } from "../../base/duration.ts";
import { UsageError } from "./errors.ts";

/** Reads a whole number, as an option's value. */
export function count(option: string): (text: string) => number {
  return text => {
    if (/^\d{1,9}$/.test(text)) return Number(text);
    throw new UsageError(`${option} needs a whole number, not "${text}"`);
  };
}

/** Collects the values of an option that can be repeated. */
export function collect(value: string, before: readonly string[] | undefined): string[] {
  return [...(before ?? []), value];
}

/** Reads a time such as `5`, `5s`, `200ms` or `2m`, and returns milliseconds. */
export function time(option: string): (text: string) => number {
  return text => {
    const ms = parseTime(text);
    if (ms === undefined) throw new UsageError(`${option} needs a time such as 5s or 2m, not "${text}"`);
    return ms;
  };
}
