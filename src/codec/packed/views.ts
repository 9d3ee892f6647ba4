import { isOrdinaryAfterBufferRead } from "../../runtime/values/object-size.ts";
import { isArrayBuffer, isResizable, lengthOfBuffer } from "../buffers/buffer-fields.ts";
import { isOfKind, kindOfPrototype } from "../buffers/typed-array.ts";
import { isSerialized } from "../classes/serializers.ts";
import type { ValueEncoder } from "../context.ts";
import { writeWholeView } from "../types/views.ts";
import { REFERENCE_MARK } from "../wire/constants.ts";
import { areDistinct } from "./distinct.ts";

/** Minimum list length for `writeViews`, which is no faster for shorter lists. */
export const MIN_VIEWS = 8;

/**
 * Writes typed arrays of one kind that each cover their own whole buffer. Produces the same bytes as writing them one
 * by one, three times faster. Returns -1 without side effects if the list contains another value.
 */
export function writeViews(encoder: ValueEncoder, values: readonly unknown[], count: number, p: number): number {
  // Skip this fast path if there is a `bufferFilter`: it is user code, and could detach a buffer after its check.
  if (!ArrayBuffer.isView(values[0]) || encoder.bufferFilter !== null) return -1;
  const prototype = Object.getPrototypeOf(values[0]) as object;
  const kind = kindOfPrototype(prototype);
  if (kind < 0 || isSerialized(prototype) || REFERENCE_MARK in prototype) return -1;
  const views: Uint8Array[] = new Array(count);
  const buffers: ArrayBuffer[] = new Array(count);
  for (let i = 0; i < count; i++) {
    const view = values[i] as Uint8Array;
    const buffer = bufferOf(view, prototype, kind);
    if (buffer === null) return -1;
    views[i] = view;
    buffers[i] = buffer;
  }
  const distinct = areDistinct(buffers, [views.map(view => view[0]), views.map(view => view[view.length >> 1])]);
  const remembered = encoder.identity ? views : [];
  if (distinct === false || !encoder.memo.addViews(remembered, prototype, buffers, distinct === true)) return -1;
  for (let i = 0; i < count; i++) p = writeWholeView(encoder, kind, buffers[i]!, 0, views[i]!.byteLength, p);
  return p;
}

/** Returns a view's buffer if the view covers all of it and has no subclass or named properties; otherwise null. */
function bufferOf(view: Uint8Array, prototype: object, kind: number): ArrayBuffer | null {
  if (!ArrayBuffer.isView(view) || Object.getPrototypeOf(view) !== prototype) return null;
  try {
    const { buffer, byteLength, length } = view;
    if (!isOrdinaryAfterBufferRead(view) || !isOfKind(view, kind)) return null;
    if (!isArrayBuffer(buffer) || isResizable(buffer)) return null;
    return length > 0 && byteLength === lengthOfBuffer(buffer) ? buffer : null;
  } catch {
    // The getters throw for a typed array that was given the prototype of a DataView.
    return null;
  }
}
