import { OpaqueValue } from "../classes/opaque.ts";
import { isObjectPrototype } from "../classes/unsupported-reasons.ts";
import type { Composite, Leaf } from "../extension.ts";
import { nullObject } from "../types/collections.ts";
import { instance } from "../types/instance.ts";
import { opaqueType } from "../types/opaque.ts";
import { addTypesFor, equivalentType, typeByPrototype } from "./by-prototype.ts";

/** Returns an object's extension type, ignoring subclasses and own properties; null for arrays and plain objects. */
export function baseTypeOf(value: object): Leaf | Composite | null {
  if (Array.isArray(value)) return null;
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === null) return nullObject as Composite;
  if (isObjectPrototype(prototype)) return null;
  if (prototype === OpaqueValue.prototype) return opaqueType(value as OpaqueValue);
  let at: object | null = prototype;
  for (; at !== null && at !== Object.prototype; at = Object.getPrototypeOf(at) as object | null) {
    const type = typeByPrototype.get(at) ?? equivalentType(at);
    if (type !== undefined) return type;
  }
  return instance as unknown as Composite;
}

/** Returns the nearest prototype in the chain that is Array's or has an extension type, or null. */
export function basePrototypeOf(prototype: object): object | null {
  addTypesFor(prototype);
  for (let at: object | null = prototype; at !== null; at = Object.getPrototypeOf(at) as object | null) {
    if (at === Array.prototype || typeByPrototype.has(at)) return at;
  }
  return null;
}
