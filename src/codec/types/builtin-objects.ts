import * as types from "node:util/types";
import {
  areSizesKnown,
  type BuiltinName,
  candidatesBySize,
  hasIndexes,
  hasNoNativeState,
  hasPlainSignature,
  isEmptyObject,
  isNoBuiltin,
  MAX_SIZE,
} from "../../engine/builtin-size.ts";
import { nativeClassOf } from "../../engine/native-class.ts";
import { shallowSizeOf } from "../../engine/object-size.ts";
import type { Composite, Leaf } from "../extension.ts";
import { blob } from "./blob.ts";
import { boxed } from "./boxed.ts";
import { map, set } from "./collections.ts";
import { date } from "./date.ts";
import { domException, error } from "./error.ts";
import { hasMembersAlone, indexCount } from "./property.ts";
import { regexp } from "./regexp.ts";
import { isZonedDateTime, temporal } from "./temporal.ts";
import { arrayBuffer, sharedBuffer, view } from "./views.ts";
import { headers, searchParams, url } from "./web.ts";

// Recognizes built-ins whose prototype was replaced. See engine/builtin-size.ts for the size filter.

type Type = Leaf | Composite;

interface Candidate {
  readonly type: Type;
  is(value: object): boolean;
}

const TYPES: Readonly<Record<BuiltinName, object>> = {
  Map: map,
  Set: set,
  RegExp: regexp,
  boxed,
  DOMException: domException,
  Temporal: temporal,
  ZonedDateTime: temporal,
  Date: date,
  Blob: blob,
  URL: url,
  URLSearchParams: searchParams,
  Headers: headers,
  ArrayBuffer: arrayBuffer,
  SharedArrayBuffer: sharedBuffer,
  Error: error,
};

const bySize: readonly (readonly Candidate[])[] = candidatesBySize.map(names => names.map(candidateOf));

function candidateOf(name: BuiltinName): Candidate {
  const type = TYPES[name] as Type;
  return { type, is: name === "ZonedDateTime" ? isZonedDateTime : type.isInstance! };
}

/**
 * Whether a plain object with these enumerable properties named by text has no others, nor a lock on it, and is no built-in. The code
 * uses only the count of all own keys, so the engine makes no array of them.
 */
export function isOrdinaryObject(object: object, keys: readonly string[]): boolean {
  if (!hasMembersAlone(object, keys.length)) return false;
  if (keys.length === 0) return isEmptyObject(object);
  const bytes = shallowSizeOf(object);
  return isNoBuiltin(bytes, keys) || isOrdinaryOfSize(object, keys, bytes);
}

/** Like `isOrdinaryObject`, but checks only the first of similar wide objects completely; see `isOrdinaryWide`. */
export function isOrdinaryMember(object: object, keys: readonly string[]): boolean {
  if (!hasMembersAlone(object, keys.length)) return false;
  if (keys.length === 0) return isEmptyObject(object);
  const bytes = shallowSizeOf(object);
  return isNoBuiltin(bytes, keys) || isOrdinaryWide(object, keys, bytes);
}

/** The result of `ordinarySize` for a built-in. */
export const BUILTIN = -1;

/**
 * Returns the size of a plain object with these own keys, one at least, or `BUILTIN`. In a list, other objects with the same keys and size
 * need no further check: only if the keys are more than six can a built-in have that size, and then by a rare accident. The result is NaN,
 * which equals no size, if this does not hold.
 */
export function ordinarySize(object: object, keys: readonly string[]): number {
  const bytes = shallowSizeOf(object);
  if (!isNoBuiltin(bytes, keys) && !isOrdinaryWide(object, keys, bytes)) return BUILTIN;
  return areSizesKnown && !hasIndexes(keys) ? bytes : Number.NaN;
}

/**
 * Whether an object is plain although a built-in could have its size; most such objects have more than six properties.
 * The full check takes longer than writing the object, so it is skipped if a similar object has passed it.
 */
function isOrdinaryWide(object: object, keys: readonly string[], bytes: number): boolean {
  const isSeen = areSizesKnown && !hasIndexes(keys) && hasPlainSignature(bytes, keys.length, keys[keys.length - 1]!);
  return isSeen || isOrdinaryOfSize(object, keys, bytes);
}

/** The complete check. */
function isOrdinaryOfSize(object: object, keys: readonly string[], bytes: number): boolean {
  const names = keys.length - indexCount(keys);
  return typeOfSize(object, bytes - names) === undefined && hasNoNativeState(object, keys, bytes, names);
}

/**
 * The type that an object with these own keys is of by its internal slots, whatever it inherits from; undefined if it has none that the
 * codec knows.
 */
export function builtinTypeOf(object: object, keys: readonly (string | symbol)[]): Type | undefined {
  // These have a hidden property that takes no space.
  if (keys.length !== Object.keys(object).length) {
    if (types.isRegExp(object)) return regexp as unknown as Type;
    if (types.isStringObject(object)) return boxed;
  }
  return typeOfSize(object, shallowSizeOf(object) - keys.length + indexCount(keys));
}

/**
 * The engine's name for the class of an object with these own keys, one at least, if the codec does not know its type and it holds more than
 * its properties; null otherwise.
 */
export function strangerClassOf(object: object, keys: readonly (string | symbol)[]): string | null {
  const names = keys.length - indexCount(keys);
  return hasNoNativeState(object, keys, shallowSizeOf(object), names) ? null : nativeClassOf(object);
}

/** `size`: the estimate, less 1 for each property that is no index, because indexes take no space that counts. */
function typeOfSize(object: object, size: number): Type | undefined {
  if (ArrayBuffer.isView(object)) return view as unknown as Type;
  // A Proxy may have more keys than its own size.
  const sized = bySize[Math.min(Math.max(size, 0), MAX_SIZE)]!;
  for (let i = 0; i < sized.length; i++) if (sized[i]!.is(object)) return sized[i]!.type;
  return undefined;
}
