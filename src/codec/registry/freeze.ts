// Freezes the values that several reads share.

import { isNative } from "../../runtime/values/is-native.ts";
import { isOrdinaryArray } from "../../runtime/values/object-size.ts";
import { getterOf } from "../classes/intrinsics.ts";
import { ownConstructor } from "../classes/unsupported-reasons.ts";
import { isForeign, isOwnBuilder } from "../types/custom.ts";
import { throwReadOnly } from "../types/property.ts";
import { REFERENCE_MARK } from "../wire/constants.ts";
import { builtinTypeOf, typeByPrototype } from "./by-prototype.ts";

/** Shadows the mutating methods and setters of an extensible object with guards, because `Object.freeze` does not stop those. */
export function addGuards(object: object): void {
  if (Array.isArray(object) || Object.getPrototypeOf(object) === Object.prototype) return;
  // In V8, `stack` is an accessor, whose setter still works on a frozen error.
  if (object instanceof Error && Object.getOwnPropertyDescriptor(object, "stack")?.set)
    Reflect.defineProperty(object, "stack", { value: object.stack, writable: false });
  const type = builtinTypeOf(object);
  // A FormData is written as a call, so it has no type. The first use of its global makes Node.js load its HTTP client.
  const isForm = type === null && "append" in object && object instanceof FormData;
  for (const name of isForm ? ["append", "delete", "set"] : (type?.mutators ?? [])) {
    const get = getterOf(object, name);
    if (name in object)
      Reflect.defineProperty(object, name, get === undefined ? { value: throwReadOnly } : { get, set: throwReadOnly });
  }
}

export const staysWritable = (object: object): boolean => builtinTypeOf(object)?.staysWritable?.(object) === true;

export const isRef = (object: object): boolean => REFERENCE_MARK in object;
const IGNORED: PropertyDescriptor = { value: (): void => {} };

/** Calls `enter` for the objects among `roots`, and for the members of each for which it returns true. */
export function walk(roots: readonly unknown[], enter: (object: object) => boolean): void {
  const pending: object[] = [];
  const add = (member: unknown) => {
    if (typeof member === "object" && member !== null) pending.push(member);
  };
  roots.forEach(add);
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    if (!enter(next)) continue;
    builtinTypeOf(next)?.contents(next)?.forEach(add);
    // Listing the keys of a long array is slow.
    if (Array.isArray(next) && isOrdinaryArray(next)) Object.values(next).forEach(add);
    else for (const key of Reflect.ownKeys(next)) add(Object.getOwnPropertyDescriptor(next, key)!.value);
  }
}

/**
 * Freezes the objects that the decoder created for a value, in place, except for those that `isSpared` and their
 * members. Needs `recordForeignObjects`, because the results of reducers and serializers may have existed before.
 */
export function deepFreeze<T>(value: T, isSpared?: (object: object) => boolean): T {
  walk([value], object => {
    // A reader that disposed of a ref would release its object for all others.
    if (isRef(object)) Reflect.defineProperty(object, Symbol.dispose, IGNORED);
    // The decoder locks nothing that has members, so an object that is not extensible has been visited.
    if (!Object.isExtensible(object) || isForeign(object) || isSpared?.(object) || isRef(object)) return false;
    if (staysWritable(object)) return false;
    addGuards(object);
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
