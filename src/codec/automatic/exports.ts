// The index from exported values to the modules that export them. Indexing a module takes several times as long as
// checking it for one value, so a query indexes only the modules that can change its answer.

import { isModuleNamespaceObject, isProxy } from "node:util/types";
import { attempt } from "../../base/attempt.ts";
import { currentExports } from "../../runtime/modules/loaded-modules.ts";
import type { Callable } from "../classes/callable.ts";
import { isObject } from "../classes/intrinsics.ts";
import { declares, IDENTIFIER, isCapitalized, keysOf, memberOf } from "./members.ts";
import { type LoadedModule, listModules, modules, modulesOf } from "./modules.ts";

/** A place where a value is exported. */
export interface Site {
  readonly module: LoadedModule;
  /** See `exportAt`. */
  readonly path: string;
}

const FUNCTION_KEYS = new Set(["length", "name"]);

const sites = new WeakMap<object, Site[]>();
/** The exported functions and constants, by the prototype that they have as `prototype`, or inherit from. */
const functions = new WeakMap<object, Callable[]>();
const constants = new WeakMap<object, object[]>();

/** What each module exported when it was indexed, if it had finished by then. */
const indexed = new Map<LoadedModule, unknown>();

/** The modules that the index still lacks: the application's own, then the installed ones. */
const pending = { own: new Set<LoadedModule>(), installed: new Set<LoadedModule>() };
/** What a pending module exported when it was found to be ordinary; see `isOrdinary`. */
const ordinary = new Map<LoadedModule, unknown>();
/** The functions for which no pending module matters. */
let found = new WeakSet<object>();

const pendingWith = ({ isInstalled }: LoadedModule): Set<LoadedModule> =>
  isInstalled ? pending.installed : pending.own;

/** Makes the queries include the modules that are new, were reloaded, or had not finished. */
export function updateIndex(isOptional: boolean): void {
  if (!listModules(isOptional)) return;
  for (const module of modules) {
    // Installed packages are many, and are not edited while a program runs.
    if (indexed.has(module) && (module.isInstalled || indexed.get(module) === currentExports(module.key))) continue;
    if (pendingWith(module).has(module) && ordinary.get(module) === currentExports(module.key)) continue;
    pendingWith(module).add(module);
    found = new WeakSet();
  }
}

/** Returns the places where a value is exported. Those that cannot affect its name may be missing. */
export function sitesOf(value: object): readonly Site[] {
  if (pending.own.size + pending.installed.size > 0 && !findOrigin(value)) indexAll();
  return sites.get(value) ?? [];
}

export function functionsWith(prototype: object): readonly Callable[] {
  indexAll();
  return functions.get(prototype) ?? [];
}

/** Any module may export an instance of a class, except that no installed package knows those of the application. */
export function constantsWith(prototype: object): readonly object[] {
  const type = memberOf(prototype, "constructor");
  const isOwn = isObject(type) && sites.get(type)?.every(({ module }) => !module.isInstalled);
  for (const module of isOwn ? pending.own : allPending()) if (!isOrdinary(module)) index(module);
  return constants.get(prototype) ?? [];
}

function allPending(): LoadedModule[] {
  return [...pending.own, ...pending.installed];
}

function indexAll(): void {
  for (const module of allPending()) index(module);
}

function index(module: LoadedModule): void {
  pendingWith(module).delete(module);
  ordinary.delete(module);
  const { state } = module;
  if (state !== undefined && addModule(module, state.exports) && state.isComplete) indexed.set(module, state.exports);
}

/**
 * Indexes the modules that export a function, and returns whether one of them declares it. It looks no further than the
 * application's modules if one of those does, but at all of them, so that the order of loading does not affect the name.
 */
function findOrigin(value: object): boolean {
  // `constantsWith` has indexed every module that exports it.
  if (typeof value !== "function") return sites.has(value);
  if (found.has(value)) return true;
  const name = memberOf(value, "name");
  if (typeof name !== "string" || !IDENTIFIER.test(name)) return false;
  for (const isInstalled of [false, true]) {
    for (const module of isInstalled ? pending.installed : pending.own)
      if (!isOrdinary(module) || hasExport(ordinary.get(module), name, value)) index(module);
    const known = [...(sites.get(value) ?? [])];
    const isOrigin = ({ module, path }: Site) =>
      (path === name || path === "default") && (isInstalled || !module.isInstalled) && declares(module.text(), name);
    if (!known.some(isOrigin) || (!isInstalled && known.some(({ module }) => module.isInstalled))) continue;
    // An entry of a library may export it inside a namespace.
    for (const library of new Set(
      known.filter(({ module }) => module.package.isLibrary).map(site => site.module.packageName),
    ))
      for (const module of modulesOf(library)) if (pendingWith(module).has(module)) index(module);
    found.add(value);
    return true;
  }
  return false;
}

/** Whether a module has no constants, and exports each function under its own name or as the default. */
function isOrdinary(module: LoadedModule): boolean {
  const known = ordinary.get(module);
  if (known !== undefined && (module.isInstalled || known === currentExports(module.key))) return true;
  const { state } = module;
  if (state === undefined || !state.isComplete || (attempt(() => mayHaveConstantOrAlias(state.exports)) ?? true))
    return false;
  ordinary.set(module, state.exports);
  return true;
}

function hasExport(exports: unknown, name: string, value: object): boolean {
  const isExported = () => memberOf(exports, name) === value || memberOf(exports, "default") === value;
  return exports === value || (attempt(isExported) ?? true);
}

/** Whether an object is neither plain nor an array. */
function isInstance(value: object): boolean {
  const prototype = isProxy(value) ? null : (Object.getPrototypeOf(value) as object | null);
  return prototype !== null && prototype !== Object.prototype && !Array.isArray(value);
}

/** A quick test that is true at least whenever `addModule` would find a constant, or a function under another name. */
function mayHaveConstantOrAlias(exports: unknown): boolean {
  const isNamespace = isModuleNamespaceObject(exports);
  for (const key of isNamespace ? Object.keys(exports as object) : keysOf(exports)) {
    const value = isNamespace ? (exports as Record<string, unknown>)[key] : memberOf(exports, key);
    if (!isObject(value) || value === exports) continue;
    if (typeof value === "object" && (key === "default" || isInstance(value))) return true;
    if (typeof value === "function" && key !== "default" && memberOf(value, "name") !== key) return true;
    if (key === "default" && keysOf(value).some(inner => !FUNCTION_KEYS.has(inner))) return true;
    if (isProxy(value) || Array.isArray(value)) continue;
    for (const inner of Object.getOwnPropertyNames(value)) {
      const member = isCapitalized(inner) ? memberOf(value, inner) : undefined;
      if (typeof member === "object" && member !== null && isInstance(member)) return true;
    }
  }
  return false;
}

/** Returns false if an export is not initialized yet. */
function addModule(module: LoadedModule, exports: unknown): boolean {
  let isComplete = true;
  const read = (holder: unknown, key: string): unknown => {
    try {
      return memberOf(holder, key);
    } catch {
      isComplete = false;
      return undefined;
    }
  };
  const addExport = (key: string, value: unknown): void => {
    if (!isObject(value) || value === exports || !IDENTIFIER.test(key)) return;
    add(value, key, { module, path: key });
    // The members of other objects are often settings, which may differ in the reader.
    const holdsExports = typeof value === "function" || isModuleNamespaceObject(value);
    for (const inner of keysOf(value)) {
      if (!(holdsExports || isCapitalized(inner))) continue;
      const member = read(value, inner);
      const isDeclared = isCapitalized(inner) || (typeof member === "function" && read(member, "name") === inner);
      if (isDeclared && isObject(member) && IDENTIFIER.test(inner))
        add(member, inner, { module, path: `${key}.${inner}` });
    }
  };
  if (typeof exports === "function") add(exports, "default", { module, path: "default" });
  for (const key of keysOf(exports)) addExport(key, read(exports, key));
  // These are the named exports of the CommonJS build.
  const main = read(exports, "default");
  if (main !== exports) for (const key of keysOf(main)) addExport(key, read(main, key));
  return isComplete;
}

function add(value: object, key: string, site: Site): void {
  const known = sites.get(value);
  if (known !== undefined) {
    if (!known.some(({ module, path }) => module === site.module && path === site.path)) known.push(site);
    return;
  }
  if (typeof value === "function") {
    const prototype = memberOf(value, "prototype");
    if (isObject(prototype)) functions.getOrInsert(prototype, []).push(value as Callable);
  } else {
    if (!isInstance(value)) return;
    // Any other exported object is likely to be modified, so a reader needs its own copy.
    if (!isCapitalized(key) && !Object.isFrozen(value)) return;
    constants.getOrInsert(Object.getPrototypeOf(value) as object, []).push(value);
  }
  sites.set(value, [site]);
}
