import * as types from "node:util/types";
import { getterOf } from "../classes/intrinsics.ts";

// Reads buffers through the built-in getters, because subclasses and own properties can shadow them.

type Field<Value> = (this: ArrayBufferLike) => Value;

const ownLength = getterOf(ArrayBuffer.prototype, "byteLength") as Field<number>;
const ownMaxLength = getterOf(ArrayBuffer.prototype, "maxByteLength") as Field<number>;
const isResizableBuffer = getterOf(ArrayBuffer.prototype, "resizable") as Field<boolean>;
const isDetachedBuffer = getterOf(ArrayBuffer.prototype, "detached") as Field<boolean>;
const sharedLength = getterOf(SharedArrayBuffer.prototype, "byteLength") as Field<number>;
const isGrowable = getterOf(SharedArrayBuffer.prototype, "growable") as Field<boolean>;

/** Tests for a non-shared ArrayBuffer, whatever its prototype. */
export function isArrayBuffer(buffer: unknown): buffer is ArrayBuffer {
  return buffer instanceof ArrayBuffer || types.isArrayBuffer(buffer);
}

/** Tests for an ArrayBuffer or SharedArrayBuffer, whatever its prototype. */
export function isAnyBuffer(value: unknown): value is ArrayBuffer {
  return value instanceof ArrayBuffer || types.isAnyArrayBuffer(value);
}

/** Returns the byte length of an ArrayBuffer. @throws TypeError for a SharedArrayBuffer */
export function lengthOfBuffer(buffer: ArrayBuffer): number {
  return ownLength.call(buffer);
}

/** Returns the byte length of an ArrayBuffer or SharedArrayBuffer. */
export function lengthOfAnyBuffer(buffer: ArrayBufferLike): number {
  return isArrayBuffer(buffer) ? ownLength.call(buffer) : sharedLength.call(buffer);
}

/** Returns the `maxByteLength` of an ArrayBuffer. @throws TypeError for a SharedArrayBuffer */
export function maxLengthOfBuffer(buffer: ArrayBuffer): number {
  return ownMaxLength.call(buffer);
}

/** @throws TypeError for a SharedArrayBuffer */
export function isResizable(buffer: ArrayBuffer): boolean {
  return isResizableBuffer.call(buffer);
}

/** Whether a buffer is a resizable ArrayBuffer or a growable SharedArrayBuffer. */
export function canGrow(buffer: ArrayBufferLike): boolean {
  return types.isSharedArrayBuffer(buffer) ? isGrowable.call(buffer) : isResizableBuffer.call(buffer);
}

/** Always false for a SharedArrayBuffer. */
export function isDetached(buffer: ArrayBufferLike): boolean {
  return types.isArrayBuffer(buffer) && isDetachedBuffer.call(buffer);
}
