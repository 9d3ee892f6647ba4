import { showValue, warnOnce } from "../../base/arguments.ts";
import { isThenable } from "../../base/async/race.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { OptionNames } from "../../base/option-names.ts";
import { NO_TTL, type PutOptions, syncHints } from "../options.ts";
import type { WaitOptions } from "../wait/wait-options.ts";

/**
 * Options for `store.update`.
 *
 * @example `store.update<number>("visits", (count = 0) => count + 1, { pin: "name" });`
 */
export interface UpdateOptions extends Pick<PutOptions, "identity"> {
  /**
   * Pins a name that has no pin yet, as for `put`. Without any pin, the value can be evicted as soon as it is stored.
   * Default: false.
   */
  pin?: boolean | "name";
}

export const UPDATE_OPTION_NAMES = new OptionNames<UpdateOptions>(
  "update",
  { pin: 1, identity: 1 },
  syncHints("updateAsync"),
);
export const UPDATE_ASYNC_OPTION_NAMES = UPDATE_OPTION_NAMES.extend<UpdateOptions & WaitOptions>(
  "updateAsync",
  { timeout: "or Ms", signal: 1 },
  NO_TTL,
);

/** @throws InvalidArgumentError */
export function checkUpdate(change: unknown, options: object | undefined, store: string): void {
  if (typeof change !== "function") {
    const advice = "pass a function that returns the new value, given the old one";
    throw new InvalidArgumentError(`the function of the update is ${showValue(change)}`, { store }, advice);
  }
  if ((options as PutOptions | undefined)?.anywhere) {
    const advice = "update the name on one node, and publish its value with put() and `anywhere`";
    throw new InvalidArgumentError(
      "`anywhere` is not supported: an update is atomic on one machine",
      { store },
      advice,
    );
  }
}

/** Returns the result of a synchronous update's function. @throws InvalidArgumentError if it is a promise. */
export function checkResult<T>(result: T, store: string, advice: string): T {
  if (!isThenable(result)) return result;
  // Nobody will await it, and its rejection would end the process.
  if (result instanceof Promise) result.catch(() => {});
  throw new InvalidArgumentError("the function of a synchronous update returned a promise", { store }, advice);
}

/** Warns that `change` has turned a value into undefined. Once per function, because one may update many names. */
export function warnNoResult(change: (old: never) => unknown, name: string, store: string): void {
  const text = () =>
    `The function that updates ${JSON.stringify(name)} in the store ${JSON.stringify(store)} returned undefined, which ` +
    "replaces the value. Is a `return` missing? Return the old value to keep it. To remove it, use store.free() or cache.delete().";
  warnOnce(`update ${store} ${change}`, text, "PLASMID_UPDATE_UNDEFINED");
}
