import { InvalidArgumentError } from "../../base/errors.ts";
import { Environment } from "./environment.ts";
import { injectedHelpers } from "./factory.ts";
import {
  type Captures,
  captureKeyed,
  captureMethods,
  captureNamed,
  capturesOf,
  computedKey,
  exported,
  imported,
  mark,
  outers,
  scope,
  scopes,
} from "./runtime.ts";

export type { Captures } from "./runtime.ts";
export { scope } from "./runtime.ts";

const environments = new WeakMap<Captures, Environment>();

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
  return mark(fn, captures, shared);
}

/** Returns the cached Environment for a captures thunk. */
export function environmentOf(captures: Captures): Environment {
  let environment = environments.get(captures);
  if (environment === undefined) {
    const outer = outers.get(captures);
    environment = new Environment(captures, outer === undefined ? null : environmentOf(outer));
    environments.set(captures, environment);
  }
  return environment;
}

/** Whether a value is a thunk returned by `scope`. */
export function isScope(value: unknown): value is Captures {
  return typeof value === "function" && scopes.has(value as Captures);
}

/** Returns a function's captured environment, or null if none was declared. */
export function captured(fn: Function): Environment | null {
  const captures = capturesOf.get(fn);
  return captures === undefined ? null : environmentOf(captures);
}

/** Registers a decoded environment under its own thunk, so that it can be encoded again. */
export function adopt<E extends Environment>(environment: E): E {
  environments.set(environment.captures, environment);
  scopes.add(environment.captures);
  return environment;
}

injectedHelpers.$plasmidCapture = capture;
injectedHelpers.$plasmidNamed = captureNamed;
injectedHelpers.$plasmidMethods = captureMethods;
injectedHelpers.$plasmidKey = computedKey;
injectedHelpers.$plasmidKeyed = captureKeyed;
injectedHelpers.$plasmidScope = scope;
injectedHelpers.$plasmidImported = imported;
injectedHelpers.$plasmidExported = exported;
