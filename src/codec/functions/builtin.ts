import { attempt } from "../../base/attempt.ts";
import { isNative } from "../../runtime/values/is-native.ts";
import { getOrInsertComputed } from "../../runtime/values/maps.ts";
import { isObject } from "../classes/intrinsics.ts";
import { requireModule } from "../classes/module-name.ts";

/** Identifies a value that every process has: a global, or an export of a built-in module. */
export interface BuiltinName {
  /** Null for a global. */
  readonly module: string | null;
  /** `Map` or `Math.max` for a global. For a module, the export name, or "" for the module itself. */
  readonly name: string;
}

/** Global namespaces whose members can be encoded by name, such as `Math.max`. */
const NAMESPACES = ["Math", "JSON", "Reflect", "Atomics", "Intl", "console", "Bun", "process", "performance", "crypto"];
const PLAIN_MODULES =
  "assert async_hooks buffer child_process cluster console crypto diagnostics_channel dns dns/promises events fs fs/promises http http2 https module net os path path/win32 perf_hooks querystring readline readline/promises stream stream/consumers stream/promises string_decoder timers timers/promises tls tty url util util/types v8 vm worker_threads zlib";
const MODULES = [...PLAIN_MODULES.split(" ").map(name => `node:${name}`), "bun:sqlite"];

let names: Map<unknown, BuiltinName> | null = null;

/** Returns the name of a built-in function or namespace, or null for other values. */
export function builtinName(value: unknown): BuiltinName | null {
  names ??= listGlobals();
  const known = names.get(value);
  if (known !== undefined) return known;
  if (!mayBeModule(value)) return null;
  listModules(names);
  return names.get(value) ?? names.get(defaultOf(value)) ?? null;
}

/** Number of properties that `mayBeModule` scans. Every built-in module has a function among its first 32 exports. */
const FIRST_MEMBERS = 32;

/** Whether a value may be a function or module. If not, the caller can skip indexing all modules (100 ms). */
function mayBeModule(value: unknown): boolean {
  if (typeof value !== "object" || value === null || Array.isArray(value) || ArrayBuffer.isView(value))
    return typeof value === "function";
  let left = FIRST_MEMBERS;
  for (const key in value) {
    const member = Object.getOwnPropertyDescriptor(value, key);
    // Modules use getters for lazily loaded exports.
    if (typeof member?.value === "function" || member?.get !== undefined) return true;
    if (--left === 0) break;
  }
  return false;
}

/** Returns the default export if `value` is a module namespace, so that `import * as path` matches `import path`. */
function defaultOf(value: unknown): unknown {
  const isNamespace = Object.prototype.toString.call(value) === "[object Module]";
  return isNamespace ? (value as { default?: unknown }).default : undefined;
}

/**
 * Looks up a name, or returns undefined. Packages are resolved from the working directory.
 *
 * @throws if it can't be imported
 */
export function builtinNamed({ module, name }: BuiltinName): unknown {
  let holder: unknown = module === null ? globalThis : importNow(module);
  if (name === "" || isWholeDefault(holder, name)) return holder;
  for (const step of name.split(".")) {
    if (holder === null || holder === undefined || !Object.hasOwn(holder, step)) return undefined;
    holder = (holder as Record<string, unknown>)[step];
  }
  return holder;
}

/** Whether `default` refers to the whole exports object, as in CommonJS and JSON modules. */
function isWholeDefault(holder: unknown, name: string): boolean {
  return name === "default" && isObject(holder) && !Object.hasOwn(holder, name);
}

const defaults = new WeakMap<object, string>();

/**
 * Returns the export name to encode for a default import: "" if the import is the module itself, as with CommonJS, even
 * if the module has a `default` property.
 */
export function nameOfDefault(value: object, module: string): string {
  // A module that cannot be imported here may still resolve in the decoding process.
  return getOrInsertComputed(defaults, value, () => (attempt(() => importNow(module)) === value ? "" : "default"));
}

function importNow(module: string): unknown {
  if (!MODULES.includes(module)) return requireModule(module);
  // bun-ignore TS100064: the callers handle a module that `bun compile` has left out.
  return process.getBuiltinModule(module);
}

function listGlobals(): Map<unknown, BuiltinName> {
  const found = new Map<unknown, BuiltinName>();
  found.set(globalThis, { module: null, name: "globalThis" });
  indexMembers(found, null, globalThis, "");
  for (const name of NAMESPACES) {
    const holder = (globalThis as unknown as Record<string, unknown>)[name];
    if (holder === undefined) continue;
    found.set(holder, { module: null, name });
    indexMembers(found, null, holder as object, `${name}.`);
  }
  return found;
}

let modulesListed = false;

function listModules(found: Map<unknown, BuiltinName>): void {
  if (modulesListed) return;
  modulesListed = true;
  for (const module of MODULES) {
    // Skip modules that `bun compile` left out. The application does not import them, so it has none of their values.
    const exports = attempt(() => importNow(module) as object | undefined);
    if (exports === undefined) continue;
    if (!found.has(exports)) found.set(exports, { module, name: "" });
    indexMembers(found, module, exports, "");
  }
}

/** Globals and their members that are not indexed, because initializing them takes 50 ms. */
const SLOW_MEMBERS = ["Console", "_stderr", "_stdout", "sql", "stderr", "stdin", "stdout"];
/** Exports whose getters emit a deprecation warning on Node.js. None is a function. */
const DEPRECATED_EXPORTS = ["fips", "F_OK", "R_OK", "W_OK", "X_OK"];

/** Adds the functions of `holder` to `found`. Skips non-native globals, which the application may have added. */
function indexMembers(found: Map<unknown, BuiltinName>, module: string | null, holder: object, prefix: string): void {
  for (const key of Object.getOwnPropertyNames(holder)) {
    if ((module === null ? SLOW_MEMBERS : DEPRECATED_EXPORTS).includes(key)) continue;
    const member = Object.getOwnPropertyDescriptor(holder, key);
    // Some module exports are lazy getters.
    const value: unknown = module !== null && member?.get !== undefined ? member.get.call(holder) : member?.value;
    if (typeof value !== "function" || found.has(value) || key.includes(".")) continue;
    const own = module !== null || isNative(value);
    if (own) found.set(value, { module, name: prefix + key });
  }
}

/** Placeholder for a built-in that is encoded by name. */
export class BuiltinValue {
  constructor(readonly name: BuiltinName) {}
}
