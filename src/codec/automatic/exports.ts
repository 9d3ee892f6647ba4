// The index from exported values to the modules that export them.

import { isModuleNamespaceObject, isProxy } from "node:util/types";
import { currentExports } from "../../runtime/modules/loaded-modules.ts";
import { getOrInsert } from "../../runtime/values/maps.ts";
import type { Callable } from "../classes/callable.ts";
import { isObject } from "../classes/intrinsics.ts";
import { IDENTIFIER, isCapitalized, keysOf, memberOf } from "./members.ts";
import { type LoadedModule, listModules, modules } from "./modules.ts";

/** A place where a value is exported. */
export interface Site {
  readonly module: LoadedModule;
  /** See `exportAt`. */
  readonly path: string;
}

const sites = new WeakMap<object, Site[]>();
/** The exported functions and constants, by the prototype that they have as `prototype`, or inherit from. */
const functions = new WeakMap<object, Callable[]>();
const constants = new WeakMap<object, object[]>();

/** What each module exported when it was indexed, if it had finished by then. */
const indexed = new Map<LoadedModule, unknown>();

export const sitesOf = (value: object): readonly Site[] => sites.get(value) ?? [];
export const functionsWith = (prototype: object): readonly Callable[] => functions.get(prototype) ?? [];
export const constantsWith = (prototype: object): readonly object[] => constants.get(prototype) ?? [];

/** Indexes the modules that are new, were reloaded, or had not finished. */
export function updateIndex(isOptional: boolean): void {
  if (!listModules(isOptional)) return;
  for (const module of modules) {
    // Installed packages are many, and are not edited while a program runs.
    if (indexed.has(module) && (module.isInstalled || indexed.get(module) === currentExports(module.key))) continue;
    const { state } = module;
    if (state !== undefined && addModule(module, state.exports) && state.isComplete) indexed.set(module, state.exports);
  }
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
    if (isObject(prototype)) getOrInsert(functions, prototype, []).push(value as Callable);
  } else {
    const prototype = isProxy(value) ? null : (Object.getPrototypeOf(value) as object | null);
    if (prototype === null || prototype === Object.prototype || Array.isArray(value)) return;
    // Any other exported object is likely to be modified, so a reader needs its own copy.
    if (!isCapitalized(key) && !Object.isFrozen(value)) return;
    getOrInsert(constants, prototype, []).push(value);
  }
  sites.set(value, [site]);
}
