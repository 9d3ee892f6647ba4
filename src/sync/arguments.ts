import { checkInteger } from "../base/arguments.ts";

const MAX_COUNT = 1e9;

/** @throws InvalidArgumentError if `value` is not an integer from 1 to 1,000,000,000. */
export function checkCount(value: number, what: string): number {
  return checkInteger(value, what, 1, MAX_COUNT);
}
