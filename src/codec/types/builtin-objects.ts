import * as types from "node:util/types";
import { nativeClassOf } from "../../engine/native-class.ts";
import { bytesOf, hasMembersAlone } from "../../engine/object-size.ts";
import type { Composite, Leaf } from "../extension.ts";
import { blob } from "./blob.ts";
import { boxed } from "./boxed.ts";
import { map, set } from "./collections.ts";
import { date } from "./date.ts";
import { domException, error } from "./error.ts";
import { indexCount } from "./property.ts";
import { regexp } from "./regexp.ts";
import { isZonedDateTime, temporal } from "./temporal.ts";
import { arrayBuffer, sharedBuffer, view } from "./views.ts";
import { headers, searchParams, url } from "./web.ts";

// A Map that inherits from Object.prototype looks like a plain object, and would be written without its entries. A test for a Map, a URL and
// so on would take longer than the object itself. So the engine's estimate of its size comes first. An object that JavaScript makes has space
// inside for its first properties, mostly for six. A built-in has none, and each property adds 1 to the estimate. Less 1 for each property,
// the estimate is
//
//     32, 48, 64, 112                 for built-ins of a fixed size
//     72 and more                     for those that grow with what they hold
//     30, 31, 44 to 47, 58 to 63      for objects of JavaScript's with space for up to six properties
//     72 and more                     for those with space for more

type Type = Leaf | Composite;

/** The sizes of a type's objects, and how to ask an object of such a size whether it is one. */
interface Sized {
  readonly type: Type;
  readonly from: number;
  readonly to: number;
  is(value: object): boolean;
}

/** A property that was deleted still counts. With more of them a built-in may be taken for an object of JavaScript's. */
const DELETED = 7;

function fixed(size: number, type: object, is = (type as Type).isInstance!): Sized {
  return { type: type as Type, from: size, to: size + DELETED, is };
}

function growing(from: number, type: object): Sized {
  return { type: type as Type, from, to: Number.POSITIVE_INFINITY, is: (type as Type).isInstance! };
}

/** Those first that are asked in the least time. */
const SIZES: readonly Sized[] = [
  ...[map, set, regexp, boxed, domException, temporal].map(type => fixed(32, type)),
  fixed(48, date),
  fixed(48, blob),
  fixed(64, temporal, isZonedDateTime),
  growing(72, searchParams),
  // These take 128 and more.
  ...[arrayBuffer, sharedBuffer, error, url, headers].map(type => growing(104, type)),
  fixed(112, temporal),
  // Only this one can't be asked without an exception.
  growing(150, blob),
];

/** Whether the engine estimates sizes as is said above. Otherwise each object is asked for everything. */
const isKnown = [new Map(), new Date(0), { a: 1, b: 2 }].map(bytesOf).join() === "32,48,32";

const LARGEST = 150;
/** The types that objects of each size may be of; the last entry is for all larger ones. */
const bySize = Array.from({ length: LARGEST + 1 }, (_, size) =>
  SIZES.filter(({ from, to }) => !isKnown || (size >= from && size <= to)),
);

/** 1 for the sizes that no built-in has. */
const isNone = Uint8Array.from(bySize, sized => (sized.length === 0 ? 1 : 0));

/** Whether an object of this size with these own keys, one at least, certainly is no built-in. A view has indexes, or the size of a Date. */
function isNoBuiltin(bytes: number, keys: readonly string[]): boolean {
  return isNone[bytes - keys.length] === 1 && !hasIndexes(keys);
}

/** Whether an object with these keys, one at least, may have indexes, which come first and take no space that counts. */
function hasIndexes(keys: readonly string[]): boolean {
  return keys[0]!.charCodeAt(0) < 0x3a;
}

/**
 * Whether a plain object with these enumerable properties named by text has no others, nor a lock on it, and is no built-in. The code
 * uses only the count of all own keys, so the engine makes no array of them.
 */
export function isOrdinaryObject(object: object, keys: readonly string[]): boolean {
  if (!hasMembersAlone(object, keys.length)) return false;
  if (keys.length === 0) return isEmptyObject(object);
  const bytes = bytesOf(object);
  return isNoBuiltin(bytes, keys) || isOrdinaryOfSize(object, keys, bytes);
}

/** Like `isOrdinaryObject`, but checks only the first of similar wide objects completely; see `isOrdinaryWide`. */
export function isOrdinaryMember(object: object, keys: readonly string[]): boolean {
  if (!hasMembersAlone(object, keys.length)) return false;
  if (keys.length === 0) return isEmptyObject(object);
  const bytes = bytesOf(object);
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
  const bytes = bytesOf(object);
  if (!isNoBuiltin(bytes, keys) && !isOrdinaryWide(object, keys, bytes)) return BUILTIN;
  return isKnown && !hasIndexes(keys) ? bytes : Number.NaN;
}

/** Signatures of objects that hold nothing but their properties, although a built-in may have their size. */
const ordinary = new Int32Array(1024);

/**
 * Whether an object is no built-in, although one may have its size; most such objects have more than six properties. The complete check takes
 * longer than to write the object. So it is left out for an object that has the size, the number of properties and the last key's length of one
 * that passed. A built-in of a fixed size never has them; one that grows with what it holds has them only by a rare accident.
 */
function isOrdinaryWide(object: object, keys: readonly string[], bytes: number): boolean {
  const isSeen = isKnown && !hasIndexes(keys) && isFamiliar(bytes, keys.length, keys[keys.length - 1]!);
  return isSeen || isOrdinaryOfSize(object, keys, bytes);
}

/** The complete check. */
function isOrdinaryOfSize(object: object, keys: readonly string[], bytes: number): boolean {
  const names = keys.length - indexCount(keys);
  return typeOfSize(object, bytes - names) === undefined && holdsPropertiesAlone(object, keys, bytes, names);
}

function signatureOf(bytes: number, names: number, last: string | symbol): number {
  return (bytes << 20) | (names << 10) | (typeof last === "string" ? last.length & 0x3ff : 0);
}

function slotOf(bytes: number, names: number): number {
  return (bytes + names * 31) & (ordinary.length - 1);
}

function isFamiliar(bytes: number, names: number, last: string | symbol): boolean {
  return bytes <= 0xfff && names <= 0x3ff && ordinary[slotOf(bytes, names)] === signatureOf(bytes, names, last);
}

/**
 * Whether an object of no type that the codec knows holds nothing but its properties, of which so many are no indexes. An object without such
 * properties mostly has the size of an empty one, and only few built-ins have that.
 */
function holdsPropertiesAlone(
  object: object,
  keys: readonly (string | symbol)[],
  bytes: number,
  names: number,
): boolean {
  if (isKnown && (isNone[bytes - names] === 1 || (names === 0 && bytes === EMPTY))) return true;
  const last = keys[keys.length - 1]!;
  if (names > 0 && isFamiliar(bytes, names, last)) return true;
  if (nativeClassOf(object) !== null) return false;
  if (names > 0 && bytes <= 0xfff && names <= 0x3ff) ordinary[slotOf(bytes, names)] = signatureOf(bytes, names, last);
  return true;
}

const EMPTY = bytesOf({});

/** Whether an object certainly is no built-in, as most are not, whatever it inherits from. */
export function isCertainlyNone(object: object): boolean {
  const keys = Object.keys(object);
  // Some built-ins have a hidden property that takes no space.
  if (Reflect.ownKeys(object).length !== keys.length) return false;
  return keys.length === 0 ? isEmptyObject(object) : isNoBuiltin(bytesOf(object), keys);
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
  return typeOfSize(object, bytesOf(object) - keys.length + indexCount(keys));
}

/**
 * The engine's name for the class of an object with these own keys, one at least, if the codec does not know its type and it holds more than
 * its properties; null otherwise.
 */
export function strangerClassOf(object: object, keys: readonly (string | symbol)[]): string | null {
  const names = keys.length - indexCount(keys);
  return holdsPropertiesAlone(object, keys, bytesOf(object), names) ? null : nativeClassOf(object);
}

const clone = structuredClone;

/**
 * Whether an object without properties is none of the engine's, known here or not. A clone is of the class that the object is of by its
 * internal slots. To clone an object without properties takes 30 ns.
 */
function isEmptyObject(object: object): boolean {
  try {
    if (Object.getPrototypeOf(clone(object)) !== Object.prototype) return false;
    return bytesOf(object) === EMPTY || nativeClassOf(object) === null;
  } catch {
    return types.isProxy(object);
  }
}

/** `size`: the estimate, less 1 for each property that is no index, because indexes take no space that counts. */
function typeOfSize(object: object, size: number): Type | undefined {
  if (ArrayBuffer.isView(object)) return view as unknown as Type;
  // A Proxy may have more keys than its own size.
  const sized = bySize[Math.min(Math.max(size, 0), LARGEST)]!;
  for (let i = 0; i < sized.length; i++) if (sized[i]!.is(object)) return sized[i]!.type;
  return undefined;
}
