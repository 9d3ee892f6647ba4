import { showValue } from "../../base/arguments.ts";
import { isThenable } from "../../base/async/race.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { OptionNames } from "../../base/option-names.ts";
import { NO_TTL, type PutOptions, syncHints } from "../options.ts";
import type { WaitOptions } from "../wait/wait-options.ts";

/**
 * Options for `store.update`.
 *
 * @example `store.update<number>("visits", (count = 0) => count + 1);`
 */
export interface UpdateOptions extends Pick<PutOptions, "identity"> {
  /**
   * As for `put`, except that the name keeps a counted pin that it has. With `false`, a full store may evict the value,
   * and the next update then starts again from `undefined`. Default: `"name"`.
   */
  pin?: boolean | "name";
}

const NOT_ANYWHERE = {
  anywhere: "An update is atomic on one machine: update the name there, and publish its value with putAsync.",
};

export const UPDATE_OPTION_NAMES = new OptionNames<UpdateOptions>(
  "update",
  { pin: 1, identity: "boolean" },
  { ...syncHints("updateAsync"), ...NOT_ANYWHERE },
);
export const UPDATE_ASYNC_OPTION_NAMES = UPDATE_OPTION_NAMES.extend<UpdateOptions & WaitOptions>(
  "updateAsync",
  { timeout: 1, signal: 1 },
  { ...NO_TTL, ...NOT_ANYWHERE },
);

/** @throws InvalidArgumentError */
export function checkUpdate(change: unknown, store: string): void {
  if (typeof change !== "function") {
    const advice = "pass a function that returns the new value, given the old one";
    throw new InvalidArgumentError(`the function of the update is ${showValue(change)}`, { store }, advice);
  }
}

/** Returns the result of a synchronous update's function. @throws InvalidArgumentError if it is a promise. */
export function checkResult<T>(result: T, store: string, advice: string): T {
  if (!isThenable(result)) return result;
  // Nobody will await it, and its rejection would end the process.
  if (result instanceof Promise) result.catch(() => {});
  throw new InvalidArgumentError("the function of a synchronous update returned a promise", { store }, advice);
}

/** A forgotten `return` must not erase the value. @throws InvalidArgumentError if `result` is undefined. */
export function checkDefined(result: unknown, name: string, store: string): void {
  if (result !== undefined) return;
  const advice = "Return the new value, or the old one to keep it. To remove it, use store.free() or cache.delete().";
  const context = { store, object: JSON.stringify(name) };
  throw new InvalidArgumentError("the function of the update returned undefined", context, advice);
}
