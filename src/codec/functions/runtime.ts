/**
 * Returns the current values of a function's outer variables, by name.
 *
 * @example `const captures: Captures = () => ({ rows });`
 */
export type Captures = () => object;

// Rewritten modules load this file when they start, so it is one file that imports nothing. The rest of the codec comes with the first
// function that is sent.

/** The captures of functions. */
export const capturesOf = new WeakMap<Function, Captures>();

/** The thunks around thunks. */
export const outers = new WeakMap<Captures, Captures>();

/** Thunks that functions share. */
export const scopes = new WeakSet<Captures>();

/** Notes what a function closes over, and gives the function back. */
export function mark<F extends Function>(fn: F, captures: Captures, shared?: Captures): F {
  capturesOf.set(fn, captures);
  if (shared !== undefined) outers.set(captures, shared);
  return fn;
}

/** As `mark`, of the property `name` of an object that was made for it: so a function without a name gets this one. */
export function captureNamed<F extends Function>(
  object: Record<string, F>,
  name: string,
  captures: Captures,
  shared?: Captures,
): F {
  return mark(object[name] as F, captures, shared);
}

/** The last key that `computedKey` returned. The value of its property is made next. */
let lastKey: PropertyKey = "";

/** Returns the computed key of a property whose value is a function without a name. */
export function computedKey(key: PropertyKey): PropertyKey {
  [lastKey = ""] = Reflect.ownKeys({ [key]: undefined });
  return lastKey;
}

/** As `mark`, of the function that `make` gives the key from `computedKey`: so it gets the name that it would have without captures. */
export function captureKeyed<F extends Function>(
  make: (key: PropertyKey) => Record<PropertyKey, F>,
  captures: Captures,
  shared?: Captures,
): F {
  return mark(make(lastKey)[lastKey] as F, captures, shared);
}

/** The text of a method or accessor whose name was computed. */
const COMPUTED = /^(?:async|[gs]et)?\s*(?:\*\s*)?\[/;
const asText = Function.prototype.toString;

/**
 * Captures for methods and accessors of an object that was just made: by key, the thunk and the shared scope. `computed` is for all those
 * whose names were computed.
 */
export function captureMethods<T extends object>(
  object: T,
  table: Record<string, [Captures, Captures?]>,
  computed?: [Captures, Captures?],
): T {
  for (const [key, given] of Object.entries(table)) for (const fn of functionsAt(object, key)) mark(fn, ...given);
  if (computed === undefined) return object;
  for (const key of Reflect.ownKeys(object)) {
    for (const fn of functionsAt(object, key)) {
      // Others come from elsewhere, and may have captures of their own.
      if (!capturesOf.has(fn) && COMPUTED.test(asText.call(fn))) mark(fn, ...computed);
    }
  }
  return object;
}

function functionsAt(object: object, key: string | symbol): Function[] {
  const member = Object.getOwnPropertyDescriptor(object, key);
  return [member?.value, member?.get, member?.set].filter(fn => typeof fn === "function") as Function[];
}

/** The name of `mark` in rewritten modules. */
export { mark as capture };

/**
 * Declares a scope for `capture`: the variables of a thunk, inside those of an outer one.
 *
 * @example
 * ```ts
 * let count = 0;
 * const counter = scope(() => ({ count }));
 * const next = capture(() => ++count, counter);
 * ```
 */
export function scope(captures: Captures, outer?: Captures): Captures {
  scopes.add(captures);
  if (outer !== undefined) outers.set(captures, outer);
  return captures;
}

/** A captured variable that is an import: it goes by its name. */
export class Imported {
  constructor(
    readonly value: unknown,
    readonly module: string,
    /** The export; "" for the module itself. */
    readonly name: string,
  ) {}
}

/** Says where a captured variable was imported from: `capture(fn, () => ({ map: imported(map, "lodash", "map") }))`. */
export function imported(value: unknown, module: string, name: string): Imported {
  return new Imported(value, module, name);
}

/** Returns the export of a module, resolved from the working directory; undefined if the module does not exist. */
export function exported(module: string, name: string): Imported | undefined {
  const { builtinNamed } = require("./builtin.ts") as typeof import("./builtin.ts");
  try {
    return imported(builtinNamed({ module, name }), module, name);
  } catch {
    return undefined;
  }
}
