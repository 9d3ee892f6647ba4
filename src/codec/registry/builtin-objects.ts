import * as types from "node:util/types";
import {
  areSizesKnown,
  type BuiltinName,
  candidatesBySize,
  hasNoNativeState,
  hasPlainSignature,
  isCertainlyPlain,
  isEmptyObject,
  isNotBuiltin,
  MAX_SIZE,
} from "../../runtime/values/builtin-size.ts";
import { hasIndexes } from "../../runtime/values/index-keys.ts";
import { nativeClassOf } from "../../runtime/values/native-class.ts";
import { hasNoExtraKeys, shallowSizeOf } from "../../runtime/values/object-size.ts";
import { getterOf } from "../classes/intrinsics.ts";
import { ownConstructor, prototypeReason } from "../classes/unsupported-reasons.ts";
import type { Composite, Leaf } from "../extension.ts";
import { boxed } from "../types/boxed.ts";
import { indexCount } from "../types/property.ts";
import { regexp } from "../types/regexp.ts";
import { isZonedDateTime, temporal } from "../types/temporal.ts";
import { view } from "../types/views.ts";
import { builtinTypes } from "./by-prototype.ts";

// Recognizes built-ins whose prototype was replaced. See runtime/values/builtin-size.ts for the size filter.

type Type = Leaf | Composite;

interface Candidate {
  readonly type: Type;
  is(value: object): boolean;
}

const bySize: readonly (readonly Candidate[])[] = candidatesBySize.map(names => names.map(candidateOf));

function candidateOf(name: BuiltinName): Candidate {
  if (name === "ZonedDateTime") return { type: temporal, is: isZonedDateTime };
  const type = builtinTypes.find(({ label }) => label === name)!;
  return { type, is: type.isInstance! };
}

/** Whether an object has no own keys besides `keys` and is not a built-in. */
export function isOrdinaryObject(object: object, keys: readonly string[]): boolean {
  if (!hasNoExtraKeys(object, keys.length)) return false;
  if (keys.length === 0) return isEmptyObject(object);
  const bytes = shallowSizeOf(object);
  return isNotBuiltin(bytes, keys) || isOrdinaryOfSize(object, keys, bytes);
}

/** A faster `isOrdinaryObject`, which skips the slow check for built-ins if a similar object has passed it. */
export function isOrdinaryMember(object: object, keys: readonly string[], bytes = shallowSizeOf(object)): boolean {
  if (!hasNoExtraKeys(object, keys.length, bytes)) return false;
  return keys.length === 0 ? isEmptyObject(object) : isNotBuiltin(bytes, keys) || isOrdinaryWide(object, keys, bytes);
}

/**
 * Returns the keys and values of an object of the estimated size `bytes`, or null if it may not be ordinary. Lists the
 * keys only once: none of them is hidden if there are as many values.
 */
export function ordinaryEntries(object: object, bytes: number): { keys: string[]; values: unknown[] } | null {
  // A Proxy may list its keys in another order for the values.
  if (types.isProxy(object)) return null;
  const keys = Reflect.ownKeys(object) as string[];
  if (typeof keys.at(-1) !== "string" || !isOrdinaryWide(object, keys, bytes)) return null;
  const values = Object.values(object);
  return values.length === keys.length ? { keys, values } : null;
}

/** Returned by `ordinarySize` instead of a size if the object is a built-in, such as a Map, and not plain. */
export const BUILTIN = -1;

/**
 * Checks that an object with these own keys (at least one) is plain. Returns `BUILTIN` if not, otherwise `bytes`, its
 * estimated size. The caller can skip the check for objects with the same keys and size; a built-in matches those only by rare
 * coincidence. Returns NaN instead of the size if skipping would be unsafe.
 */
export function ordinarySize(object: object, keys: readonly string[], bytes: number): number {
  if (!isNotBuiltin(bytes, keys) && !isOrdinaryWide(object, keys, bytes)) return BUILTIN;
  return areSizesKnown && !hasIndexes(keys) ? bytes : Number.NaN;
}

/**
 * Whether an object is plain even though its size matches a built-in's, as is common above six properties. The full
 * check takes longer than writing the object, so it is skipped if a similar object has passed it.
 */
function isOrdinaryWide(object: object, keys: readonly string[], bytes: number): boolean {
  const isSeen = areSizesKnown && !hasIndexes(keys) && hasPlainSignature(bytes, keys.length, keys[keys.length - 1]!);
  return isSeen || isOrdinaryOfSize(object, keys, bytes);
}

/** Whether an object is plain. Tests it against every built-in class that can have the estimated size `bytes`. */
function isOrdinaryOfSize(object: object, keys: readonly string[], bytes: number): boolean {
  const names = keys.length - indexCount(keys);
  return typeOfSize(object, bytes - names) === undefined && hasNoNativeState(object, keys, bytes, names);
}

/** Identifies a supported built-in by its internal slots, ignoring its prototype. `keys` are its own keys. */
function builtinTypeOf(object: object, keys: readonly (string | symbol)[]): Type | undefined {
  // Test for RegExps and boxed strings directly, because their non-enumerable property skews the size estimate.
  if (keys.length !== Object.keys(object).length) {
    if (types.isRegExp(object)) return regexp;
    if (types.isStringObject(object)) return boxed;
  }
  return typeOfSize(object, shallowSizeOf(object) - keys.length + indexCount(keys));
}

/** Returns an object's built-in type, if any. `size` is its size estimate minus 1 per non-index property. */
function typeOfSize(object: object, size: number): Type | undefined {
  if (ArrayBuffer.isView(object)) return view;
  // Clamp the size: it is negative for a Proxy that reports many keys.
  const sized = bySize[Math.min(Math.max(size, 0), MAX_SIZE)]!;
  for (let i = 0; i < sized.length; i++) if (sized[i]!.is(object)) return sized[i]!.type;
  return undefined;
}

/** Returns a typed array's class name even if its prototype was replaced, and undefined for other values. */
const arrayName = getterOf<ArrayBufferView, string | undefined>(Uint8Array.prototype, Symbol.toStringTag);

/**
 * Detects a built-in whose prototype was replaced, which would otherwise be encoded as a plain object and lose its
 * internal data. Returns the reason to reject it, or null.
 */
export function lostPrototypeReason(value: object): string | null {
  // To the addon of Node.js, a built-in class's prototype is a plain object.
  const prototype = Object.hasOwn(value, "constructor") ? prototypeReason(value) : null;
  if (prototype !== null || isCertainlyPlain(value)) return prototype;
  const keys = Reflect.ownKeys(value);
  const type = builtinTypeOf(value, keys);
  if (type !== undefined) {
    // All views share one extension type, so take the class name from the view itself.
    const name = ArrayBuffer.isView(value)
      ? (arrayName.call(value) ?? "DataView")
      : ownConstructor(type.prototypes[0]!)?.name;
    return `it is a ${name} that lost its prototype; restore it with Object.setPrototypeOf(value, ${name}.prototype), or copy its data`;
  }
  if (keys.length > 0) {
    if (hasNoNativeState(value, keys, shallowSizeOf(value), keys.length - indexCount(keys))) return null;
    const name = nativeClassOf(value);
    return (
      name && `it lost its prototype, and holds the native state of class ${name}; copy its properties: { ...value }`
    );
  }
  // It has no properties, so only native state can have made it fail the check for a plain object.
  const parent = Object.getPrototypeOf(value) as object | null;
  if (parent !== null && parent !== Object.prototype && nativeClassOf(value) === null) return null;
  return "it lost its prototype, and holds native state, which cannot leave this process; leave it out";
}
