import { attempt } from "../../base/attempt.ts";
import { keptWhenHot } from "../../runtime/modules/hot-reload.ts";

/** Returns the current values of a function's outer variables, by name. */
export type Captures = () => object;

// Modules rewritten by the loader plugin import this file at startup, so it has few imports. The rest of the codec loads
// when the first function is sent.

export const capturesOf: WeakMap<Function, Captures> = keptWhenHot("captures", () => new WeakMap());

/** Maps a thunk to the thunk of its enclosing scope. */
export const outers: WeakMap<Captures, Captures> = keptWhenHot("outers", () => new WeakMap());

/** The thunks that were passed to `scope`. Several functions can share the variables of such a thunk. */
export const scopes: WeakSet<Captures> = keptWhenHot("scopes", () => new WeakSet());

/** Records a function's captures and returns the function. `shared` is the thunk of an enclosing scope. */
export function mark<F extends Function>(fn: F, captures: Captures, shared?: Captures): F {
  capturesOf.set(fn, captures);
  if (shared !== undefined) outers.set(captures, shared);
  return fn;
}

/** Like `mark`, for `object[name]`. Defining an anonymous function in an object literal preserves its inferred name. */
export function captureNamed<F extends Function>(
  object: Record<string, F>,
  name: string,
  captures: Captures,
  shared?: Captures,
): F {
  return mark(object[name] as F, captures, shared);
}

/** The key that `computedKey` last returned. `captureKeyed` reads it when the property's value is evaluated. */
let lastKey: PropertyKey = "";

/** Evaluates and records the computed key of a property whose value is an anonymous function. */
export function computedKey(key: PropertyKey): PropertyKey {
  [lastKey = ""] = Reflect.ownKeys({ [key]: undefined });
  return lastKey;
}

/** Like `captureNamed`, for the key recorded by `computedKey`. */
export function captureKeyed<F extends Function>(
  make: (key: PropertyKey) => Record<PropertyKey, F>,
  captures: Captures,
  shared?: Captures,
): F {
  return mark(make(lastKey)[lastKey] as F, captures, shared);
}

/** Matches the source of a method or accessor with a computed name. */
const COMPUTED = /^(?:async|[gs]et)?\s*(?:\*\s*)?\[/;
const toSource = Function.prototype.toString;

/**
 * Records captures for the methods and accessors of a new object. `table` maps each key to its thunk and shared scope;
 * `computed` applies to all members with computed names.
 */
export function captureMethods<T extends object>(
  object: T,
  table: Record<string, [Captures, Captures?]>,
  computed?: [Captures, Captures?],
): T {
  for (const [key, args] of Object.entries(table)) for (const fn of functionsAt(object, key)) mark(fn, ...args);
  if (computed === undefined) return object;
  for (const key of Reflect.ownKeys(object)) {
    for (const fn of functionsAt(object, key)) {
      // Mark only methods written with a computed name. Other function values were defined elsewhere.
      if (!capturesOf.has(fn) && COMPUTED.test(toSource.call(fn))) mark(fn, ...computed);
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
  if (Object(captures) !== captures) {
    // Importing `wrongType` would split a chunk of the bundle, which every program would load as one more file.
    const error = new TypeError("scope() needs a function that returns the variables. Write scope(() => ({ a, b })).");
    throw Object.assign(error, { code: "ERR_PLASMID_INVALID" });
  }
  scopes.add(captures);
  if (outer !== undefined) outers.set(captures, outer);
  return captures;
}

/** A variable that the codec can assign, to find out which other names stand for it. */
export interface Settable {
  get(): unknown;
  set(value: unknown): void;
}

export const settables: Set<WeakRef<Settable>> = keptWhenHot("settables", () => new Set());

/** Registers a variable for as long as the result is reachable. Rewritten modules do so for their shared exports. */
export function settable(get: Settable["get"], set: Settable["set"]): Settable {
  const cell = { get, set };
  settables.add(new WeakRef(cell));
  return cell;
}

/** A captured variable that functions may share. */
export interface Variable {
  readonly get: Settable["get"];
  /** An object that identifies the variable, or else its setter. An import has neither. */
  readonly cell: Record<string, unknown> | Settable["set"] | undefined;
}

const listing: { found: Set<unknown> | null } = keptWhenHot("listing", () => ({ found: null }));

/** Marks a variable in a thunk of a rewritten module. Returns its value, except during `listVariables`. */
export function variable(get: Variable["get"], cell?: Variable["cell"]): unknown {
  if (listing.found === null) return get();
  const marked: Variable = { get, cell };
  listing.found.add(marked);
  return marked;
}

/** Returns the variables that a thunk marks, with their names. */
export function listVariables(captures: Captures): [string, Variable][] {
  const found = new Set();
  listing.found = found;
  try {
    return Object.entries(captures()).filter(([, value]) => found.has(value));
  } finally {
    listing.found = null;
  }
}

class ImportedOfLoad {
  constructor(
    readonly value: unknown,
    readonly module: string,
    /** The export; "" for the module itself. */
    readonly name: string,
  ) {}
}

/** A captured variable that is an import. It is encoded by module and name, not by value. */
export type Imported = ImportedOfLoad;
export const Imported: typeof ImportedOfLoad = keptWhenHot("Imported", () => ImportedOfLoad);

/** Marks a captured variable as an import: `capture(fn, () => ({ map: imported(map, "lodash", "map") }))`. */
export function imported(value: unknown, module: string, name: string): Imported {
  return new Imported(value, module, name);
}

/** Decoded functions call `exported` at each use of a variable, and resolving a module is slow. Null if it is missing. */
const modules = new Map<string, unknown>();
let builtin: typeof import("./builtin.ts") | undefined;

/** Returns the export of a module, resolved from the working directory; undefined if the module does not exist. */
export function exported(module: string, name: string): Imported | undefined {
  builtin ??= require("./builtin.ts") as typeof import("./builtin.ts");
  if (!modules.has(module)) modules.set(module, attempt(() => builtin!.builtinNamed({ module, name: "" })) ?? null);
  const exports = modules.get(module);
  return exports === null ? undefined : imported(builtin.memberOf(exports, name), module, name);
}
