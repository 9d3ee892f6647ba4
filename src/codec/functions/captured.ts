import { capture } from "./capture.ts";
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
  outers,
  scope,
  scopes,
} from "./runtime.ts";

const environments = new WeakMap<Captures, Environment>();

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
