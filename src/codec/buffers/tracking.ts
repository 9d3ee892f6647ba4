import * as types from "node:util/types";
import { canGrow, lengthOfAnyBuffer, lengthOfBuffer, maxLengthOfBuffer } from "./buffer-fields.ts";
import { ELEMENT_BYTES, makeTrackingView, makeView, viewKind, viewRange } from "./typed-array.ts";

// Helpers for views on resizable buffers. No API reports whether a view tracks its buffer's length.

const keysOf = Uint8Array.prototype.keys as (this: ArrayBufferView) => unknown;

/** Whether a view's buffer has shrunk below the view's range. */
export function isOutOfBounds(view: ArrayBufferView): boolean {
  try {
    if (types.isDataView(view)) viewRange(view);
    else keysOf.call(view);
    return false;
  } catch {
    return true;
  }
}

/**
 * Whether a view's length follows its buffer's. If the view reaches the end of the buffer, this resizes a copy to find
 * out. A growable SharedArrayBuffer can't be copied, so a view that reaches its end is assumed to follow it.
 */
export function tracksLength(view: ArrayBufferView): boolean {
  const { buffer, byteOffset, byteLength } = viewRange(view);
  const elementBytes = ELEMENT_BYTES[viewKind(view)]!;
  if (!canGrow(buffer) || byteOffset + byteLength + elementBytes <= lengthOfAnyBuffer(buffer)) return false;
  return types.isArrayBuffer(buffer) ? copyTracksLength(view, elementBytes) : true;
}

function copyTracksLength(view: ArrayBufferView, elementBytes: number): boolean {
  const { byteOffset, byteLength } = viewRange(view);
  const copy = structuredClone(view);
  const buffer = viewRange(copy).buffer as ArrayBuffer;
  const longer = lengthOfBuffer(buffer) + elementBytes;
  if (longer <= maxLengthOfBuffer(buffer)) {
    buffer.resize(longer);
    return viewRange(copy).byteLength > byteLength;
  }
  // The copy can't grow, so shrink it to the view's start. Only a length-tracking view stays in bounds.
  buffer.resize(byteOffset);
  return !isOutOfBounds(copy) && byteLength > 0;
}

/** Returns an equivalent view of the same memory, without a subclass or own properties. */
export function bareView(view: ArrayBufferView): ArrayBufferView {
  const { buffer, byteOffset, byteLength } = viewRange(view);
  const kind = viewKind(view);
  if (canGrow(buffer) && tracksLength(view)) return makeTrackingView(kind, buffer as ArrayBuffer, byteOffset);
  return makeView(kind, buffer as ArrayBuffer, byteOffset, byteLength / ELEMENT_BYTES[kind]!);
}
