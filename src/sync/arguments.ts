import { checkInteger, checkOnlyOptions } from "../base/arguments.ts";
import { OptionNames } from "../base/option-names.ts";
import type { WaitOptions } from "../store/wait/wait-options.ts";

const MOST = 1e9;

const ACQUIRE_OPTION_NAMES = new OptionNames<WaitOptions & { permits?: number }>("acquire", {
  timeoutMs: 1,
  signal: 1,
  permits: 1,
});

/** Checks the options of a wait for permits. @throws InvalidArgumentError if they are no object. */
export function checkAcquireOptions(options: unknown): void {
  checkOnlyOptions(options, "{ timeoutMs: 5000 }", ACQUIRE_OPTION_NAMES);
}

/** @throws InvalidArgumentError if it is not a whole number from 1 to 1,000,000,000. */
export function wholeNumber(value: number, what: string): number {
  return checkInteger(value, what, 1, MOST);
}
