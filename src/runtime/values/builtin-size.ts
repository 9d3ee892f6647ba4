// A Map whose prototype was set to Object.prototype looks like a plain object, and the codec would drop its entries.
// Testing every object for Map, URL and so on would take longer than encoding it, so JavaScriptCore's size estimate
// serves as a filter. An object created by JavaScript has inline slots for its first properties, usually six; a
// built-in has none. The "base size" is the estimate minus 1 per named property:
//   32, 48, 64, 112               built-ins of a fixed size
//   32                            plain objects of native addons, which have no inline slots either
//   64 and more                   built-ins that grow with their contents
//   30, 31, 44 to 47, 58 to 63    JavaScript objects with up to six inline slots
//   72 and more                   JavaScript objects with more slots

import * as types from "node:util/types";
import { hasIndexes } from "./index-keys.ts";
import { nativeClassOf } from "./native-class.ts";
import { shallowSizeOf } from "./object-size.ts";

/** Deleted properties still add to the size estimate. A built-in with more deletions may pass for a plain object. */
const MAX_DELETED = 7;

const fixed = <Name extends string>(name: Name, size: number) => ({ name, from: size, to: size + MAX_DELETED });
const growing = <Name extends string>(name: Name, from: number) => ({ name, from, to: Number.POSITIVE_INFINITY });

/** The base sizes of built-ins, ordered so that the cheapest instance tests come first. */
const SIZES = [
  ...(["Map", "Set", "RegExp", "boxed value", "DOMException", "Temporal"] as const).map(name => fixed(name, 32)),
  fixed("Date", 48),
  fixed("Blob", 48),
  fixed("DOMException", 48), // since Bun 1.5
  fixed("ZonedDateTime", 64),
  growing("URLSearchParams", 64), // 72 before Bun 1.5
  // In practice, these have a size of at least 128.
  ...(["ArrayBuffer", "SharedArrayBuffer", "Error", "URL", "Headers"] as const).map(name => growing(name, 104)),
  fixed("Temporal", 112),
  // Blob is tested last, because its test is slow: it throws for every other object.
  growing("Blob", 150),
];

export type BuiltinName = (typeof SIZES)[number]["name"];

/** Whether the estimates match the table above. If not, every object gets every test. */
export const areSizesKnown: boolean = [new Map(), new Date(0), { a: 1, b: 2 }].map(shallowSizeOf).join() === "32,48,32";

export const MAX_SIZE: number = 150;

/** The built-ins that an object may be, indexed by base size. The last entry also covers all larger sizes. */
export const candidatesBySize: readonly (readonly BuiltinName[])[] = listCandidates();

// Plain loops, because this runs in the interpreter when the codec is imported.
function listCandidates(): BuiltinName[][] {
  const lists = Array.from({ length: MAX_SIZE + 1 }, (): BuiltinName[] => []);
  for (const { name, from, to } of SIZES) {
    const last = areSizesKnown ? Math.min(to, MAX_SIZE) : MAX_SIZE;
    for (let size = areSizesKnown ? from : 0; size <= last; size++) lists[size]!.push(name);
  }
  return lists;
}

/** Indexed by base size: 1 if no built-in has that size, so that an object of that size must be plain. */
const isPlainSize = Uint8Array.from(candidatesBySize, names => (names.length === 0 ? 1 : 0));

const EMPTY_BYTES = shallowSizeOf({});

/**
 * Whether an object of size `bytes` with these own keys (at least one) is certainly not a built-in. It is also false
 * for typed arrays and DataViews, which either have index keys or the same size as a Date.
 */
export function isNotBuiltin(bytes: number, keys: readonly string[]): boolean {
  return isPlainSize[bytes - keys.length] === 1 && !hasIndexes(keys);
}

/** Whether an object is certainly not a built-in, whatever its prototype. True for most objects. */
export function isCertainlyPlain(object: object): boolean {
  const keys = Object.keys(object);
  // Some built-ins have a non-enumerable property that doesn't count towards the size.
  if (Reflect.ownKeys(object).length !== keys.length) return false;
  return keys.length === 0 ? isEmptyObject(object) : isNotBuiltin(shallowSizeOf(object), keys);
}

const clone = structuredClone;

/**
 * Whether an object without properties is not a built-in of any kind. `structuredClone` picks the clone's class from
 * the internal slots, and takes 30 ns for such an object.
 */
export function isEmptyObject(object: object): boolean {
  try {
    if (Object.getPrototypeOf(clone(object)) !== Object.prototype) return false;
    return shallowSizeOf(object) === EMPTY_BYTES || nativeClassOf(object) === null;
  } catch {
    return types.isProxy(object);
  }
}

const SIGNATURE_BITS = 10;
/** Signatures of objects that turned out to be plain although a built-in could have their size. */
const plainSignatures = new Int32Array(1 << SIGNATURE_BITS);
/** The last key of each of those objects. */
const lastKeys = new Array<string | symbol | undefined>(1 << SIGNATURE_BITS);
/** Smaller base sizes are those of common built-ins, so a signature alone would soon match one. */
const MIN_GROWING_SIZE = 64;

function signatureOf(bytes: number, names: number, last: string | symbol): number {
  return (bytes << 20) | (names << 10) | (typeof last === "string" ? last.length & 0x3ff : 0);
}

function slotOf(signature: number): number {
  return Math.imul(signature, 0x9e3779b1) >>> (32 - SIGNATURE_BITS);
}

/**
 * Whether an object with the same size, number of named properties and length of the last key was found to be plain.
 * For a small size, the last key itself must match. A built-in matches only by rare coincidence.
 */
export function hasPlainSignature(bytes: number, names: number, last: string | symbol): boolean {
  const signature = signatureOf(bytes, names, last);
  const slot = slotOf(signature);
  if (bytes > 0xfff || names > 0x3ff || plainSignatures[slot] !== signature) return false;
  return bytes - names >= MIN_GROWING_SIZE || lastKeys[slot] === last;
}

/**
 * Whether an object has no native state, given that it is none of the built-ins in `SIZES`. `bytes` is its size
 * estimate, and `names` is the number of its keys that are not indexes.
 */
export function hasNoNativeState(
  object: object,
  keys: readonly (string | symbol)[],
  bytes: number,
  names: number,
): boolean {
  if (areSizesKnown && (isPlainSize[bytes - names] === 1 || (names === 0 && bytes === EMPTY_BYTES))) return true;
  const last = keys[keys.length - 1]!;
  if (names > 0 && hasPlainSignature(bytes, names, last)) return true;
  if (nativeClassOf(object) !== null) return false;
  if (names > 0 && bytes <= 0xfff && names <= 0x3ff) {
    const signature = signatureOf(bytes, names, last);
    plainSignatures[slotOf(signature)] = signature;
    lastKeys[slotOf(signature)] = last;
  }
  return true;
}
