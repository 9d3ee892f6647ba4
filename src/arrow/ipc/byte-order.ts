import { MAX_INLINE_BYTES, VIEW_BYTES } from "../binary-views.ts";
import { elementBytes, hasOffsets, isListView, isView, offsetBytes, Type, type TypeInfo } from "../format.ts";
import { viewOf } from "./flatbuffers.ts";

/** The byte widths of the fields of an interval value, indexed by interval unit. */
const INTERVALS = [[4], [4, 4], [4, 4, 8]];

/** Returns buffer number `index` of a big-endian array in little-endian order. The input is not changed. */
export function toLittleEndian(type: TypeInfo, index: number, buffer: Uint8Array): Uint8Array {
  // Copy even if nothing needs swapping, so that the result does not keep the input's memory alive.
  const bytes = new Uint8Array(buffer);
  if (index === 1 && isView(type)) {
    const view = viewOf(bytes);
    for (let at = 0; at + VIEW_BYTES <= bytes.length; at += VIEW_BYTES) {
      reverse(bytes, at, 4);
      if (view.getInt32(at, true) <= MAX_INLINE_BYTES) continue;
      reverse(bytes, at + 8, 4);
      reverse(bytes, at + 12, 4);
    }
    return bytes;
  }
  const widths = widthsOf(type, index);
  for (let at = 0, i = 0; widths.length > 0 && at < bytes.length; i++) {
    const width = widths[i % widths.length]!;
    reverse(bytes, at, width);
    at += width;
  }
  return bytes;
}

/** The byte widths of the numbers in each element of a buffer. Empty for bitmaps, type ids and plain bytes. */
function widthsOf(type: TypeInfo, index: number): readonly number[] {
  const isSizes = index === 2 && isListView(type);
  if (index !== 1 && !isSizes) return [];
  if (hasOffsets(type)) return [offsetBytes(type)];
  if (type.typeId === Type.Interval) return INTERVALS[type.unit!]!;
  return type.typeId === Type.FixedSizeBinary || type.typeId === Type.Bool ? [] : [elementBytes(type)];
}

function reverse(bytes: Uint8Array, start: number, width: number): void {
  for (let low = start, high = start + width - 1; low < high; low++, high--) {
    const byte = bytes[low]!;
    bytes[low] = bytes[high]!;
    bytes[high] = byte;
  }
}
