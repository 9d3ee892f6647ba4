// On V8, the "size" of an object only tells whether it may be a built-in: see object-size.node.ts.
import type { BuiltinName } from "./builtin-size.ts";
import { hasIndexes } from "./index-keys.ts";
import { nativeClassOf } from "./native-class.node.ts";
import { MAYBE_BUILTIN, ownKeyCount, shallowSizeOf } from "./object-size.node.ts";

export const areSizesKnown: boolean = true;

export const MAX_SIZE = 0;

/** Omits the classes that Node.js implements in JavaScript, because their brand checks throw for every other object. */
export const candidatesBySize: readonly (readonly BuiltinName[])[] = [
  ["Map", "Set", "RegExp", "boxed value", "Date", "ArrayBuffer", "SharedArrayBuffer", "Error"],
];

export function isNotBuiltin(bytes: number, keys: readonly string[]): boolean {
  return bytes !== MAYBE_BUILTIN && !hasIndexes(keys);
}

export function isCertainlyPlain(object: object): boolean {
  if (shallowSizeOf(object) > MAYBE_BUILTIN) return true;
  const keys = Object.keys(object);
  if (ownKeyCount(object) !== keys.length) return false;
  return keys.length === 0 ? isEmptyObject(object) : isNotBuiltin(shallowSizeOf(object), keys);
}

export function isEmptyObject(object: object): boolean {
  return shallowSizeOf(object) > MAYBE_BUILTIN || nativeClassOf(object) === null;
}

export function hasPlainSignature(bytes: number, _names: number, _last: string | symbol): boolean {
  return bytes !== MAYBE_BUILTIN;
}

export function hasNoNativeState(object: object, _keys: readonly (string | symbol)[], _bytes: number, _names: number) {
  return nativeClassOf(object) === null;
}
