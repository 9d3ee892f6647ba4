import { checkInteger, checkOptionsStrict } from "../base/arguments.ts";
import { OptionNames } from "../base/option-names.ts";
import type { WaitOptions } from "../store/wait/wait-options.ts";

const MAX_COUNT = 1e9;

const ACQUIRE_OPTION_NAMES = new OptionNames<WaitOptions & { permits?: number }>("acquire", {
  timeoutMs: 1,
  signal: 1,
  permits: 1,
});

/** Checks the options of `acquire`. @throws InvalidArgumentError if they are not an object. */
export function checkAcquireOptions(options: unknown): void {
  checkOptionsStrict(options, "{ timeoutMs: 5000 }", ACQUIRE_OPTION_NAMES);
}

/** @throws InvalidArgumentError if `value` is not an integer from 1 to 1,000,000,000. */
export function checkCount(value: number, what: string): number {
  return checkInteger(value, what, 1, MAX_COUNT);
}
