import * as types from "node:util/types";
import { canGrow, lengthOfBuffer, lengthOfEither, maxLengthOfBuffer } from "./buffer-fields.ts";
import { ELEMENT_BYTES, makeTrackingView, makeView, placeOf, viewKind } from "./typed-array.ts";

// Views on buffers that can be resized. Nothing says directly whether a view has a length of its own or follows its buffer's.

const keysOf = Uint8Array.prototype.keys as (this: ArrayBufferView) => unknown;

/** Whether a buffer has shrunk so far that a view on it shows nothing any more. */
export function isOutOfBounds(view: ArrayBufferView): boolean {
  try {
    if (types.isDataView(view)) placeOf(view);
    else keysOf.call(view);
    return false;
  } catch {
    return true;
  }
}

/**
 * Returns whether a view's length follows its buffer. A view that ends before its buffer has a length of its own. For others, a resized copy
 * shows it. Growable shared buffers cannot be copied, so a view to their end counts as following, as a view without a length does.
 */
export function tracksLength(view: ArrayBufferView): boolean {
  const { buffer, byteOffset, byteLength } = placeOf(view);
  const elementBytes = ELEMENT_BYTES[viewKind(view)]!;
  if (!canGrow(buffer) || byteOffset + byteLength + elementBytes <= lengthOfEither(buffer)) return false;
  return types.isArrayBuffer(buffer) ? followsCopy(view, elementBytes) : true;
}

function followsCopy(view: ArrayBufferView, elementBytes: number): boolean {
  const { byteOffset, byteLength } = placeOf(view);
  const copy = structuredClone(view);
  const buffer = placeOf(copy).buffer as ArrayBuffer;
  const longer = lengthOfBuffer(buffer) + elementBytes;
  if (longer <= maxLengthOfBuffer(buffer)) {
    buffer.resize(longer);
    return placeOf(copy).byteLength > byteLength;
  }
  // The copy cannot grow, so it shrinks to the start of the view. A view that follows stays valid.
  buffer.resize(byteOffset);
  return !isOutOfBounds(copy) && byteLength > 0;
}

/** The same view of the same bytes, with none of what a class or properties of its own may say about them. */
export function bareView(view: ArrayBufferView): ArrayBufferView {
  const { buffer, byteOffset, byteLength } = placeOf(view);
  const kind = viewKind(view);
  if (canGrow(buffer) && tracksLength(view)) return makeTrackingView(kind, buffer as ArrayBuffer, byteOffset);
  return makeView(kind, buffer as ArrayBuffer, byteOffset, byteLength / ELEMENT_BYTES[kind]!);
}
