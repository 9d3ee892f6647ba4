// Freezes the values that several reads share.

import { isProxy } from "node:util/types";
import { asInvalid } from "../../base/arguments.ts";
import { isNative } from "../../runtime/values/is-native.ts";
import { isOrdinaryArray } from "../../runtime/values/object-size.ts";
import { customOf } from "../classes/serializers.ts";
import { nativeAncestor, ownConstructor } from "../classes/unsupported-reasons.ts";
import { formData, isForeign, isOwnBuilder } from "../types/custom.ts";
import { instance } from "../types/instance.ts";
import { REFERENCE_MARK } from "../wire/constants.ts";
import { baseTypeOf, typeByPrototype } from "./by-prototype.ts";

/** Shadows each mutating method of a shared value, because `Object.freeze` does not stop those. */
export function throwReadOnly(): never {
  const shared = 'a constant, the value of store.current, or that of a cache with decoded: "shared"';
  throw asInvalid(new TypeError(`this object cannot be modified, because it is part of ${shared}: make a copy`));
}

function mutatorsOf(object: object): readonly string[] {
  if (Array.isArray(object) || Object.getPrototypeOf(object) === Object.prototype) return [];
  // The first use of `FormData` makes Node.js load its HTTP client.
  if ("append" in object && object instanceof FormData) return formData.mutators!;
  return baseTypeOf(object)?.mutators ?? [];
}

/** Shadows the mutating methods and setters of an extensible object with ones that throw. */
function forbidChanges(object: object): void {
  // In V8, `stack` is an accessor, whose setter still works on a frozen error.
  if (object instanceof Error && Object.getOwnPropertyDescriptor(object, "stack")?.set)
    Reflect.defineProperty(object, "stack", { value: object.stack, writable: false });
  for (const name of mutatorsOf(object)) {
    const get = object instanceof URL ? Object.getOwnPropertyDescriptor(URL.prototype, name)!.get : undefined;
    Reflect.defineProperty(object, name, get === undefined ? { value: throwReadOnly } : { get, set: throwReadOnly });
  }
}

/** Binary data can't be frozen, and a frozen global or sticky RegExp throws on use. */
function staysWritable(object: object): boolean {
  if (object instanceof RegExp) return object.global || object.sticky;
  return ArrayBuffer.isView(object) || object instanceof ArrayBuffer;
}

const isRef = (object: object): boolean => REFERENCE_MARK in object;
const IGNORED: PropertyDescriptor = { value: (): void => {} };

/** Calls `enter` for `root`, and for the members of each object for which it returns true. Functions are skipped. */
function walk(root: unknown, enter: (object: object) => boolean): void {
  const pending: object[] = [];
  const add = (member: unknown) => {
    if (typeof member === "object" && member !== null) pending.push(member);
  };
  add(root);
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    // Listing the keys of a long array is slow.
    const hasOnlyElements = Array.isArray(next) && isOrdinaryArray(next);
    if (!enter(next)) continue;
    if (next instanceof Map) for (const key of next.keys()) add(key);
    if (next instanceof Map || next instanceof Set) for (const member of next.values()) add(member);
    if (next instanceof URL) add(next.searchParams);
    if (hasOnlyElements) for (const element of Object.values(next)) add(element);
    else for (const key of Reflect.ownKeys(next)) add(Object.getOwnPropertyDescriptor(next, key)!.value);
  }
}

/**
 * Freezes the objects that the decoder created for a value, in place, except for those that `isSpared` and their
 * members. Needs `recordForeignObjects`, because the results of reducers and serializers may have existed before.
 */
export function deepFreeze<T>(value: T, isSpared?: (object: object) => boolean): T {
  /** Objects that were already non-extensible when reached. Their members may not be frozen. */
  let seen: Set<object> | undefined;
  walk(value, object => {
    // A reader that disposed of a ref would release its object for all others.
    if (isRef(object)) Reflect.defineProperty(object, Symbol.dispose, IGNORED);
    if (isForeign(object) || isSpared?.(object) || staysWritable(object) || isRef(object)) return false;
    if (Object.isExtensible(object)) forbidChanges(object);
    else if (seen?.has(object)) return false;
    else seen = (seen ?? new Set<object>()).add(object);
    Object.freeze(object);
    return true;
  });
  return value;
}

const classPrototypes = new WeakMap<object, boolean>();

/** Whether an object has a class of the application or a library, whose methods may write to it when it is only read. */
export function hasOwnClass(object: object): boolean {
  const prototype = Object.getPrototypeOf(object) as object | null;
  if (prototype === Object.prototype || prototype === null || typeByPrototype.has(prototype)) return false;
  return classPrototypes.getOrInsertComputed(prototype, () => {
    const type = ownConstructor(prototype);
    return type === undefined || !(isNative(type) || isOwnBuilder(type));
  });
}

const frozenConstants = new WeakSet<object>();

/** Freezes a constant of this process deeply. If a part of it would remain mutable, freezes nothing and returns false. */
export function freezeConstant(constant: object): boolean {
  if (frozenConstants.has(constant)) return true;
  const parts = new Set<object>();
  let isPossible = true;
  walk(constant, object => {
    if (!isPossible || parts.has(object) || frozenConstants.has(object)) return false;
    // What a reducer or serializer returns is up to the application.
    if (object !== constant && !isProxy(object) && (customOf(object) !== null || isRef(object))) return false;
    parts.add(object);
    isPossible = canFreeze(object);
    return isPossible;
  });
  if (!isPossible) return false;
  for (const part of parts) {
    forbidChanges(part);
    frozenConstants.add(Object.freeze(part));
  }
  return true;
}

function canFreeze(object: object): boolean {
  if (isProxy(object) || staysWritable(object)) return false;
  if (baseTypeOf(object) === (instance as unknown) && nativeAncestor(object) !== null) return false;
  // The methods of a Map that the application has frozen still work, and can't be shadowed.
  return Object.isExtensible(object) || mutatorsOf(object).every(name => Object.hasOwn(object, name));
}
