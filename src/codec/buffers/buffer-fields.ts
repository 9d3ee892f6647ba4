import * as types from "node:util/types";
import { getterOf } from "../classes/intrinsics.ts";

// The engine's own fields of a buffer. Its properties may be overridden.

type Field<Value> = (this: ArrayBufferLike) => Value;

const ownLength = getterOf(ArrayBuffer.prototype, "byteLength") as Field<number>;
const ownMaxLength = getterOf(ArrayBuffer.prototype, "maxByteLength") as Field<number>;
const isResizableBuffer = getterOf(ArrayBuffer.prototype, "resizable") as Field<boolean>;
const isDetachedBuffer = getterOf(ArrayBuffer.prototype, "detached") as Field<boolean>;
const sharedLength = getterOf(SharedArrayBuffer.prototype, "byteLength") as Field<number>;
const isGrowable = getterOf(SharedArrayBuffer.prototype, "growable") as Field<boolean>;

/** Whether a buffer is no SharedArrayBuffer, whatever its class. */
export function isArrayBuffer(buffer: unknown): buffer is ArrayBuffer {
  return buffer instanceof ArrayBuffer || types.isArrayBuffer(buffer);
}

/** Whether a value is a buffer, shared or not, whatever its class. */
export function isAnyBuffer(value: unknown): value is ArrayBuffer {
  return value instanceof ArrayBuffer || types.isAnyArrayBuffer(value);
}

/** In bytes. @throws TypeError for a SharedArrayBuffer */
export function lengthOfBuffer(buffer: ArrayBuffer): number {
  return ownLength.call(buffer);
}

/** In bytes, of a buffer that is shared or not. */
export function lengthOfEither(buffer: ArrayBufferLike): number {
  return isArrayBuffer(buffer) ? ownLength.call(buffer) : sharedLength.call(buffer);
}

/** In bytes. @throws TypeError for a SharedArrayBuffer */
export function maxLengthOfBuffer(buffer: ArrayBuffer): number {
  return ownMaxLength.call(buffer);
}

/** @throws TypeError for a SharedArrayBuffer */
export function isResizable(buffer: ArrayBuffer): boolean {
  return isResizableBuffer.call(buffer);
}

/** Whether a buffer can change its length, shared or not. */
export function canGrow(buffer: ArrayBufferLike): boolean {
  return types.isSharedArrayBuffer(buffer) ? isGrowable.call(buffer) : isResizableBuffer.call(buffer);
}

/** Whether the bytes of a buffer are gone. A SharedArrayBuffer keeps its bytes. */
export function isDetached(buffer: ArrayBufferLike): boolean {
  return types.isArrayBuffer(buffer) && isDetachedBuffer.call(buffer);
}
