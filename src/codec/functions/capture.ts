import { InvalidArgumentError } from "../../base/errors.ts";
import { keptWhenHot } from "../../runtime/modules/hot-reload.ts";
import { type Captures, mark } from "./runtime.ts";

export { type Captures, scope } from "./runtime.ts";

/** For each thunk, whether several functions share its variables. */
export const isShared: WeakMap<Captures, boolean> = keptWhenHot("isShared", () => new WeakMap());

/**
 * Declares the outer variables of a function or class, so that its code can be encoded:
 * `capture(fn, () => ({ a, b }))`. Each encoding calls the thunk for the current values. The thunk may return the
 * function itself, too.
 *
 * Decoded functions with the same thunk share their variables, as closures do. Functions with different thunks share
 * only the objects in them. `shared` declares variables of an outer scope that other functions use, too.
 *
 * An arrow function that uses the outer `this` declares it as well: `() => ({ this: this })`.
 *
 * @param shared the thunk of an enclosing scope, or the result of `scope`
 * @returns the function
 * @throws InvalidArgumentError if an argument is not a function
 * @example
 * ```ts
 * const rate = 0.19;
 * const gross = capture((net: number) => net * (1 + rate), () => ({ rate }));
 * const bytes = encode(gross, { code: true });
 * ```
 */
export function capture<F extends Function>(fn: F, captures: Captures, shared?: Captures): F {
  if (typeof fn !== "function" || typeof captures !== "function") {
    const what =
      typeof fn !== "function"
        ? "a function or class as its first argument"
        : "a function that returns the variables as its second argument";
    throw new InvalidArgumentError(`capture() needs ${what}`, {}, "Write capture(fn, () => ({ a, b })).");
  }
  isShared.set(captures, isShared.has(captures));
  if (typeof shared === "function") isShared.set(shared, true);
  return mark(fn, captures, shared);
}
