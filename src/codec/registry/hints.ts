// Hints are non-enumerable properties with which a reader can improve an object that is complete without them. Earlier
// releases keep them as such. docs/internals/format.md specifies them.

import { isNative } from "../../runtime/values/is-native.ts";
import { getOrInsertComputed } from "../../runtime/values/maps.ts";
import { constantOf, staticOf } from "../automatic/constants.ts";
import { formatName } from "../automatic/name.ts";
import { optionalNameOf, writtenNameOf } from "../automatic/names.ts";
import { loadedValue } from "../automatic/resolve.ts";
import { isObject } from "../classes/intrinsics.ts";
import { nativeAncestor, ownConstructor, rebuildAdvice } from "../classes/unsupported-reasons.ts";
import type { DecodeContext, TypeOptions } from "../context.ts";
import { isBuiltinPrototype, isPlainError } from "../types/error.ts";
import { basePrototypeOf } from "./by-prototype.ts";
import { hasPrivateMembers, hasPrivateState } from "./private-state.ts";
import { matchContents } from "./same-contents.ts";

/** Holds the automatic name of the class that an error, or an object in it, had before it became plain. */
export const CLASS_HINT = "plasmid.class";
/** Holds the key of a constant in its class, or its automatic name. */
export const CONSTANT_HINT = "plasmid.constant";

export const isHintKey = (key: unknown): boolean => key === CLASS_HINT || key === CONSTANT_HINT;

/** Returns the hints of an object that is not a plain one. */
export function hintsOf(value: object, allowed: TypeOptions): [key: string, text: string][] {
  const hints: [string, string | undefined][] = [
    [CLASS_HINT, errorHintOf(value, allowed)],
    [CONSTANT_HINT, constantHintOf(value, allowed.automatic.isEnabled)],
  ];
  return hints.filter((hint): hint is [string, string] => hint[1] !== undefined);
}

/** By prototype. Null if there is none. */
const classHints = new WeakMap<object, string | null>();

/** Returns the class hint of an error that is written as a plain one. */
export function errorHintOf(value: object, allowed: TypeOptions): string | undefined {
  if (!allowed.hintsClasses || !(value instanceof Error) || classHints.get(Object.getPrototypeOf(value)) === null)
    return undefined;
  return isPlainError(value, allowed) ? classHintOf(value) : undefined;
}

/** Names an object's class if a copy would work with it. An error whose class is private gets the nearest exported one. */
export function classHintOf(value: object): string | undefined {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === null) return undefined;
  return (
    getOrInsertComputed(classHints, prototype, () => findClassHint(prototype, value instanceof Error)) ?? undefined
  );
}

function findClassHint(prototype: object, isError: boolean): string | null {
  for (let at = prototype; at !== null; at = Object.getPrototypeOf(at)) {
    const type = ownConstructor(at);
    if (type !== undefined && isNative(type)) break;
    const isUsable = type?.prototype === at && !hasPrivateState(type) && !hasPrivateMembers(type);
    const name = isUsable ? optionalNameOf(type) : undefined;
    if (name !== undefined) return formatName(writtenNameOf(type!)!);
    if (!isError) break;
  }
  return null;
}

/** Explains which method of an error a reader replaces with another, because it gets a superclass. Null if none. */
export function lostMethodReason(error: object): string | null {
  for (let at = Object.getPrototypeOf(error); !isBuiltinPrototype(at); at = Object.getPrototypeOf(at)) {
    const type = ownConstructor(at);
    if ((type !== undefined && isNative(type)) || findClassHint(at, false) !== null) break;
    const isOverride = (key: string | symbol) =>
      key !== "constructor" &&
      typeof Object.getOwnPropertyDescriptor(at, key)!.value === "function" &&
      (key === "toJSON" || key in (Object.getPrototypeOf(at) ?? {})) &&
      // It is stored or reported like any other property.
      !Object.hasOwn(error, key);
    const key = Reflect.ownKeys(at).find(isOverride);
    if (key === undefined) continue;
    const lost = `a reader gets a superclass, without its method ${String(key)}`;
    return type !== undefined && (hasPrivateState(type) || hasPrivateMembers(type))
      ? `its class has private members, so ${lost}; ${rebuildAdvice(error)}`
      : `no loaded module exports its class, so ${lost}; export the class, or register() it on both sides`;
  }
  return null;
}

export function constantHintOf(value: object, allowsAutomatic: boolean): string | undefined {
  const { key, name, original } = constantOf(value) ?? {};
  if (original !== undefined)
    return matchContents(value, original) === null ? undefined : constantHintOf(original, allowsAutomatic);
  if (key !== undefined) return staticOf(value, key) === value ? key : undefined;
  return name !== undefined && allowsAutomatic ? formatName(name) : undefined;
}

/** How many objects have stayed plain in this thread, because it lacked their class. */
export const missedHints = { count: 0 };

/** Gives a plain copy the class that it had. Returns false if this process lacks that. */
export function applyClassHint(object: object, text: string, decoder: DecodeContext): boolean {
  const isApplied = setHintedClass(object, text, decoder);
  if (!isApplied) missedHints.count++;
  return isApplied;
}

function setHintedClass(object: object, text: string, decoder: DecodeContext): boolean {
  const type = loadedValue(text, decoder.options);
  const prototype: unknown = typeof type === "function" ? type.prototype : undefined;
  if (!isObject(prototype)) return false;
  const base = basePrototypeOf(prototype);
  if (base === null && nativeAncestor(Object.create(prototype)) !== null) return false;
  if ((base ?? Object.prototype) !== Object.getPrototypeOf(object)) return false;
  decoder.checkRestoredClass(type);
  return Reflect.setPrototypeOf(object, prototype);
}
