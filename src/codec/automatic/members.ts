// Reads the exports of a module without running its code.

import { isModuleNamespaceObject, isProxy } from "node:util/types";
import { attempt } from "../../base/attempt.ts";
import { findInChain, isObject } from "../classes/intrinsics.ts";
import { REDUCE } from "../classes/serializers.ts";

/** An export has a path of up to three keys, such as `Point`, `geometry.Point` or `default.Money.compare`. */
const MAX_KEYS = 3;

export const IDENTIFIER = /^[\p{ID_Start}$_][\p{ID_Continue}$]*$/u;

export const isCapitalized = (key: string): boolean => key.charCodeAt(0) >= 0x41 && key.charCodeAt(0) <= 0x5a;

/** Escapes an identifier or the path of an export for a regular expression. */
export const escaped = (name: string): string => name.replace(/[$.]/g, "\\$&");

/** Whether a file appears to declare a name, instead of importing it. A wrong answer still selects a valid name. */
export function declares(source: string, name: string): boolean {
  const word = `${escaped(name)}(?![\\w$])`;
  const declaration = String.raw`\b(?:class|function)[\s*]+${word}|[\s.]${word}\s*(?::[^=;\n]+)?=\s*(?:class|function|async|new|\()|\bexport\s+default\s+(?:class|function)\s*(?:extends\b|[({])`;
  return new RegExp(declaration).test(source);
}

/**
 * The getters with which compilers define exports only return a variable or a property. Others may load modules or print
 * warnings.
 */
const PLAIN_GETTER = /^(?:\(\)=>|[\w$]+\(\))\{?(?:(?:return)?\()?[\w$]+(?:\.[\w$]+|\[[^\]()]+\])?[);}]*$/;
/** Compilers write no longer getters. */
const MAX_GETTER_LENGTH = 300;

function isPlainGetter(get: () => unknown): boolean {
  const source = Function.prototype.toString.call(get);
  if (source.length > MAX_GETTER_LENGTH || /\bnew\b/.test(source)) return false;
  return PLAIN_GETTER.test(source.replace(/\/\*[^*/]*\*\/|\s/g, ""));
}

/** Returns an own property, or undefined if reading it could run code. @throws ReferenceError if it is uninitialized */
export function memberOf(holder: unknown, key: string): unknown {
  if (!isObject(holder) || isProxy(holder)) return undefined;
  const { value, get } = Object.getOwnPropertyDescriptor(holder, key) ?? {};
  if (get === undefined) return value;
  return isPlainGetter(get) ? attempt(() => get.call(holder)) : undefined;
}

/** Returns the keys that may be exports, including those of static methods. */
export function keysOf(holder: unknown): string[] {
  if (!isObject(holder) || isProxy(holder) || Array.isArray(holder) || ArrayBuffer.isView(holder)) return [];
  const keys = Object.getOwnPropertyNames(holder);
  return typeof holder === "function" ? keys.filter(key => !/^(?:prototype|arguments|caller)$/.test(key)) : keys;
}

/** A CommonJS module is its own default export, unless it declares another. */
function defaultOf(exports: unknown): unknown {
  return memberOf(exports, "default") ?? (isModuleNamespaceObject(exports) ? undefined : exports);
}

/**
 * Returns the export at a path. Builds of a package disagree on whether something is a named export, a member of the
 * default export, or the default export itself, so this accepts all three.
 */
export function exportAt(exports: unknown, path: string): unknown {
  const [first, ...rest] = path.split(".", MAX_KEYS + 1) as [string, ...string[]];
  if (rest.length >= MAX_KEYS || [first, ...rest].includes("prototype")) return undefined;
  return attempt(() => {
    if (first === "default") return rest.reduce(memberOf, defaultOf(exports));
    const found = memberOf(exports, first) ?? memberOf(defaultOf(exports), first);
    const isDefault = found === undefined && memberOf(defaultOf(exports), "name") === first;
    return rest.reduce(memberOf, isDefault ? defaultOf(exports) : found);
  });
}

const builders = new WeakSet<object>();

/** Empty if the value is not a class with a reducer. */
function reducerSourceOf(type: unknown): string {
  const prototype = typeof type === "function" ? memberOf(type, "prototype") : undefined;
  const reducer: unknown = findInChain(prototype, at => Object.getOwnPropertyDescriptor(at, REDUCE))?.value;
  return typeof reducer === "function" ? Function.prototype.toString.call(reducer) : "";
}

/**
 * Whether a message may call a function that a module exports. The reducer of that class, or of a class of the same module,
 * must return it.
 */
export function isBuilder(build: object, exports: unknown): boolean {
  if (builders.has(build)) return true;
  const name = memberOf(build, "name");
  const word = typeof name === "string" && IDENTIFIER.test(name) ? escaped(name) : "constructor";
  // Compilers call a decorated class `Name_1`.
  const itself = new RegExp(String.raw`(?<![\w$])(?:constructor|${word}(?:_\d+)?)(?![\w$.])`);
  // It starts an array that is not the second element of another, and is not a property of the instance.
  const first = new RegExp(String.raw`[^,[\s]\s*\[\s*(?!this\.(?!constructor\.))(?:[\w$]+\.)*${word}\s*,`);
  const isFound =
    itself.test(reducerSourceOf(build)) ||
    ["default", ...keysOf(exports)].some(key => first.test(reducerSourceOf(exportAt(exports, key))));
  if (isFound) builders.add(build);
  return isFound;
}
