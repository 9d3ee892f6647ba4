import { attempt } from "../../base/attempt.ts";
import { isNative } from "../../runtime/values/is-native.ts";
import { isObject } from "../classes/intrinsics.ts";
import { capturableExports, requireModule } from "../classes/module-name.ts";

/** Identifies a value that every process has: a global, or an export of a built-in module. */
export interface BuiltinName {
  /** Null for a global. */
  readonly module: string | null;
  /** `Map` or `Math.max` for a global. For a module, the export name, or "" for the module itself. */
  readonly name: string;
}

/** Global namespaces whose members can be encoded by name, such as `Math.max`. */
const NAMESPACES = [
  "Math",
  "JSON",
  "Reflect",
  "Atomics",
  "Intl",
  "WebAssembly",
  "Temporal",
  "console",
  "Bun",
  "process",
  "performance",
  "crypto",
];
const PLAIN_MODULES =
  "assert assert/strict async_hooks buffer child_process cluster console crypto dgram diagnostics_channel dns dns/promises events fs fs/promises http http2 https module net os path path/win32 perf_hooks querystring readline readline/promises stream stream/consumers stream/promises stream/web string_decoder timers timers/promises tls tty url util/types util v8 vm worker_threads zlib";
const MODULES = [...PLAIN_MODULES.split(" ").map(name => `node:${name}`), "bun:sqlite"];

type Names = Map<unknown, BuiltinName>;
let names: Names | null = null;

/** Returns the name of a built-in function or namespace, or null for other values. */
export function builtinName(value: unknown): BuiltinName | null {
  names ??= listGlobals();
  const known = names.get(value) ?? capturableExports.get(value as object);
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
  const exports: unknown = attempt(() => Object.getOwnPropertyDescriptor(value, "default")?.value);
  if (Object.prototype.toString.call(value) === "[object Module]") return exports;
  // In CommonJS, compilers copy the exports to an ordinary object.
  const keys = names!.get(exports)?.name === "" ? Object.keys(exports as object) : [];
  return keys.length > 0 && keys.every(key => Object.hasOwn(value as object, key)) ? exports : undefined;
}

/**
 * Looks up a name, or returns undefined. Packages are resolved from the working directory.
 *
 * @throws if it can't be imported
 */
export function builtinNamed({ module, name }: BuiltinName): unknown {
  return memberOf(module === null ? globalThis : importNow(module), name);
}

export function memberOf(holder: unknown, name: string): unknown {
  if (name === "" || isWholeDefault(holder, name)) return holder;
  for (const step of name.split(".")) holder = (holder as Record<string, unknown> | undefined)?.[step];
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
  return defaults.getOrInsertComputed(value, () => (attempt(() => importNow(module)) === value ? "" : "default"));
}

function importNow(module: string): unknown {
  if (!MODULES.includes(module)) return requireModule(module);
  // bun-ignore TS100064: the callers handle a module that `bun compile` has left out.
  return process.getBuiltinModule(module);
}

function listGlobals(): Names {
  const found = new Map<unknown, BuiltinName>();
  indexMembers(found, globalThis, { module: null, name: "" });
  for (const name of NAMESPACES)
    if (name in globalThis) found.set(Reflect.get(globalThis, name), { module: null, name });
  for (const [holder, name] of [...found]) indexMembers(found, holder as object, name);
  return found.set(globalThis, { module: null, name: "globalThis" });
}

let modulesListed = false;

function listModules(found: Names): void {
  if (modulesListed) return;
  modulesListed = true;
  for (const module of MODULES) {
    // Skip modules that `bun compile` left out. The application does not import them, so it has none of their values.
    const exports = attempt(() => importNow(module) as object | undefined);
    if (exports === undefined) continue;
    if (!found.has(exports)) found.set(exports, { module, name: "" });
    indexMembers(found, exports, { module, name: "" });
  }
  // Node.js loads many global classes on first use.
  const classes = Object.getOwnPropertyNames(globalThis).filter(key => /^([A-Z]|fetch$|structuredClone$)/.test(key));
  indexMembers(found, globalThis, { module: null, name: "" }, classes);
  // Longer names come last, because the other runtime is less likely to have them.
  const holders = [...found].filter(([holder]) => holder !== globalThis) as [Function, BuiltinName][];
  for (const [holder, { module, name }] of holders) {
    indexMembers(found, holder, { module, name });
    if (module === null && holder.prototype)
      indexMembers(found, holder.prototype, { module, name: `${name}.prototype` });
  }
}

/** Members whose initialization takes 50 ms or emits a deprecation warning, or that the application sets. */
const SKIPPED = /^(_?std(err|in|out)|sql|fips|[FRWX]_OK|constructor|prepareStackTrace)$|\./;
/** The global objects whose methods Node.js implements in JavaScript, besides its own classes. */
const SCRIPTED = /^(console|crypto|performance|process)\b/;
const INHERITING = /^(crypto|performance|Uint8Array)$/;

/** Adds the functions of `holder` to `found`. Skips those that the application may have added to the engine's globals. */
function indexMembers(found: Names, holder: object, { module, name }: BuiltinName, lazy?: string[]): void {
  const isClass = typeof holder === "function" && !Function.prototype.toString.call(holder).includes("[native code]");
  const isScripted = module !== null || isClass || SCRIPTED.test(name);
  // Some module exports are lazy getters.
  const callsGetters = lazy !== undefined || (module !== null && name === "");
  const owners = INHERITING.test(name) ? [holder, Object.getPrototypeOf(holder)] : [holder];
  for (const key of lazy ?? owners.flatMap(owner => Object.getOwnPropertyNames(owner))) {
    if (SKIPPED.test(key) || (module === null && key === "Console")) continue;
    const member = Object.getOwnPropertyDescriptor(Object.hasOwn(holder, key) ? holder : owners[1], key);
    const value: unknown = callsGetters ? attempt(() => Reflect.get(holder, key)) : member?.value;
    if (typeof value !== "function" || found.has(value) || !(isScripted || isNative(value))) continue;
    found.set(value, { module, name: name === "" ? key : `${name}.${key}` });
  }
}

/** Placeholder for a built-in that is encoded by name. */
export class BuiltinValue {
  constructor(readonly name: BuiltinName) {}
}
