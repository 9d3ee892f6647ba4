// The codec checks every object for extra properties, so the check must be cheap. Listing the keys of a plain object
// takes 10 ns, because JavaScriptCore caches them per structure, but for an array it takes 70 ns plus 40 ns per
// element. The engine's size estimate takes 8 ns, and for arrays it depends only on the number of named properties.

import { estimateShallowMemoryUsageOf } from "bun:jsc";

/** Returns JavaScriptCore's estimate of an object's own size in bytes. */
export const shallowSizeOf = estimateShallowMemoryUsageOf as (value: object) => number;

/** Returns what one call into the engine reveals about an object, for `sizeIn`, `isOrdinaryArray` and `ObjectFilter`. */
export const summaryOf: (object: object) => number = shallowSizeOf;

/** Returns the `shallowSizeOf` an object, given its summary. */
export function sizeIn(summary: number, _object: object): number {
  return summary;
}

/** Returns the size of an array or view without named properties, or 0 if the estimate ignores such properties. */
function bareSizeOf(create: () => object): number {
  const bare = create();
  if (ArrayBuffer.isView(bare)) void bare.buffer;
  const before = shallowSizeOf(bare);
  Object.defineProperty(bare, "named", { value: 1 });
  return shallowSizeOf(bare) > before ? before : 0;
}

const ARRAY_BYTES = bareSizeOf(() => [1, 2, 3]);
const TYPED_ARRAY_BYTES = bareSizeOf(() => new Uint8Array(1));

/** Whether an array is certainly free of named properties. If false, the caller must check fully. */
export function isOrdinaryArray(array: readonly unknown[], summary: number = summaryOf(array)): boolean {
  return summary === ARRAY_BYTES;
}

/** Like `isOrdinaryArray`, for a typed array. Reads `buffer` first, so that the size excludes the elements. */
export function isOrdinaryTypedArray(array: ArrayBufferView): boolean {
  void array.buffer;
  return isOrdinaryAfterBufferRead(array);
}

/** Like `isOrdinaryTypedArray`, for a caller that has already read the array's `buffer`. */
export function isOrdinaryAfterBufferRead(array: ArrayBufferView): boolean {
  return shallowSizeOf(array) === TYPED_ARRAY_BYTES;
}

/** Only the length is used, which lets JavaScriptCore skip allocating the array. */
export function ownKeyCount(object: object): number {
  return Reflect.ownKeys(object).length;
}

/**
 * Whether an object with `count` enumerable string keys has no other keys. On V8, passing its
 * `shallowSizeOf` makes this faster.
 */
export function hasNoExtraKeys(object: object, count: number, _size?: number): boolean {
  return ownKeyCount(object) === count;
}

export const MAX_STRING_LENGTH: number = 2 ** 31 - 1;

/** Maximum length of a decoded array. Unlimited here, because JavaScriptCore throws at its own limit. */
export const MAX_ARRAY_LENGTH: number = Number.POSITIVE_INFINITY;

/** Maximum number of keys that the codec puts into a Map, Set or WeakSet. */
export const MAX_HASHED: number = Number.POSITIVE_INFINITY;

/** Whether this buffer is a pool from which the runtime allocates unrelated Buffers. */
export function isPool(_buffer: ArrayBuffer, _bytes: number): boolean {
  return false;
}
