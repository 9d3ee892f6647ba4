import { constants } from "node:buffer";
import { inspect } from "node:util";
import * as types from "node:util/types";
import { addon, BARE_ARRAY, BARE_OBJECT, hiddenClasses } from "../core/addon.node.ts";

export const MAYBE_BUILTIN = 1;
/** A summary has the result of `readHiddenClass` in its low bits, and the object's identity hash above them. */
export const HASH_SHIFT = 11;

export function summaryOf(object: object): number {
  return hiddenClasses.summarize(object);
}

function classIn(summary: number): number {
  return summary & ((1 << HASH_SHIFT) - 1);
}

/**
 * V8 has no size estimate. This stands in for it as the filter of builtin-size.ts:
 *
 * - `BARE_OBJECT + n` if the hidden class proves that the object is ordinary, with n named properties
 * - `MAYBE_BUILTIN` if it may be a built-in whose data the codec can encode
 * - otherwise 0
 */
export function shallowSizeOf(object: object): number {
  return sizeIn(hiddenClasses.read(object), object);
}

export function sizeIn(summary: number, object: object): number {
  return classIn(summary) >= BARE_OBJECT ? classIn(summary) : mayBeBuiltin(object) ? MAYBE_BUILTIN : 0;
}

function mayBeBuiltin(object: object): boolean {
  const isCollection = types.isMap(object) || types.isSet(object);
  const isBinary = ArrayBuffer.isView(object) || types.isAnyArrayBuffer(object);
  const isOther = types.isDate(object) || types.isRegExp(object) || types.isBoxedPrimitive(object);
  return isCollection || isBinary || isOther || Error.isError(object);
}

/** `Reflect.ownKeys` takes several times as long. */
export function ownKeyCount(object: object): number {
  return Object.getOwnPropertyNames(object).length + Object.getOwnPropertySymbols(object).length;
}

export function hasNoExtraKeys(object: object, count: number, size?: number): boolean {
  return size === BARE_OBJECT + count || ownKeyCount(object) === count;
}

/** Up to this length, listing all keys is faster than `inspect`. */
const MAX_LISTED = 32;

const OMIT_ELEMENTS = {
  // Overrides what the application may have set in `inspect.defaultOptions`.
  ...{ colors: false, getters: false, numericSeparator: false, sorted: false },
  ...{ showHidden: true, maxArrayLength: 0, depth: 0, customInspect: false, compact: true, breakLength: Infinity },
};

// Match the end of `inspect`'s output for an array or view without extra properties, which would be printed last.
const END_OF_ARRAY = /\[ \.\.\. \d+ more items, \[length\]: \d+ \]$/;
const END_OF_VIEW =
  /, \[buffer\]: \[?\w+\]?( \{ \[?byteLength\]?: \d+ \})?(, parent: \[Getter\], offset: \[Getter\])? \]$/;

/** `names` is the number of named properties that every such array has. */
function hasNoOtherNames(array: ArrayLike<unknown>, names: number, end: RegExp): boolean {
  if (types.isProxy(array)) return false;
  if (addon.countNames !== undefined) return addon.countNames(array) === names;
  // Indexes are listed first, and symbols last.
  if (array.length <= MAX_LISTED) return Reflect.ownKeys(array).at(-1) === (names ? "length" : lastIndexOf(array));
  const shown = inspect(array, OMIT_ELEMENTS);
  // `inspect` also prints prototype members for a Float16Array on Node.js 26.0, and for all types under
  // --frozen-intrinsics. So if the pattern fails, compare with the output for an ordinary array of the same type.
  return end.test(shown) || shown === inspect(ordinaryTwinOf(array), OMIT_ELEMENTS);
}

function ordinaryTwinOf(array: ArrayLike<unknown>): object {
  const field = (name: PropertyKey) => Reflect.get(Uint8Array.prototype, name, array);
  const View = Array.isArray(array) ? undefined : Reflect.get(globalThis, field(Symbol.toStringTag));
  const twin = View ? new View(field("buffer"), field("byteOffset"), field("length")) : new Array(array.length);
  return Object.setPrototypeOf(twin, Object.getPrototypeOf(array));
}

const lastIndexOf = ({ length }: ArrayLike<unknown>): string | undefined => (length ? `${length - 1}` : undefined);

export function isOrdinaryArray(array: readonly unknown[], summary: number = hiddenClasses.read(array)): boolean {
  if (classIn(summary) === BARE_ARRAY) return true;
  return hasNoOtherNames(array, 1, END_OF_ARRAY);
}

export function isOrdinaryTypedArray(array: ArrayBufferView): boolean {
  return hasNoOtherNames(array as Uint8Array, 0, END_OF_VIEW);
}

export const isOrdinaryAfterBufferRead: (array: ArrayBufferView) => boolean = isOrdinaryTypedArray;

export const MAX_STRING_LENGTH: number = constants.MAX_STRING_LENGTH;

/** V8 aborts the process if an array needs more than 2^27 slots, which includes its room to grow. */
export const MAX_ARRAY_LENGTH: number = 100_000_000;

/** V8's limit for a Map. A WeakSet holds more, but aborts the process when it is full. */
export const MAX_HASHED: number = 1 << 24;

export function isPool(buffer: ArrayBuffer, bytes: number): boolean {
  const { isMarkedAsUntransferable } = process.getBuiltinModule("node:worker_threads");
  // A pool has some extra bytes for alignment.
  return bytes >= Buffer.poolSize && bytes <= Buffer.poolSize + 64 && isMarkedAsUntransferable(buffer);
}
