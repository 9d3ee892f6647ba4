import { InvalidArgumentError } from "../base/errors.ts";
import { hasBit } from "./bits.ts";

/** Bytes per Arrow binary view: a length, then a short inline value, or else a prefix, buffer index and offset. */
export const VIEW_BYTES = 16;
export const MAX_INLINE_BYTES = 12;

/** Returns the views of a row range, followed by the data buffers trimmed to the bytes that those rows use. */
export function sliceBinaryViews(
  views: Uint8Array,
  dataBuffers: readonly Uint8Array[],
  start: number,
  length: number,
  validity: Uint8Array | null,
): Uint8Array[] {
  const sliced = views.subarray(start * VIEW_BYTES, (start + length) * VIEW_BYTES);
  const from = new DataView(sliced.buffer, sliced.byteOffset, sliced.byteLength);
  const ranges = dataBuffers.map(data => ({ first: data.length, end: 0 }));
  /** Calls `visit` for each row whose value is not inline. */
  const each = (visit: (at: number, range: { first: number; end: number }, offset: number) => void) => {
    for (let i = 0, at = 0; i < length; i++, at += VIEW_BYTES) {
      if (validity !== null && !hasBit(validity, i)) continue;
      if (from.getInt32(at, true) <= MAX_INLINE_BYTES) continue;
      const range = ranges[from.getInt32(at + 8, true)];
      const offset = from.getInt32(at + 12, true);
      if (range === undefined || offset < 0)
        throw new InvalidArgumentError(`an Arrow table is damaged: view ${start + i} lies outside of its buffer`);
      visit(at, range, offset);
    }
  };
  each((at, range, offset) => {
    range.first = Math.min(range.first, offset);
    range.end = Math.max(range.end, offset + from.getInt32(at, true));
  });
  const trimmed = dataBuffers.map((data, i) =>
    data.subarray(ranges[i]!.first, Math.max(ranges[i]!.first, ranges[i]!.end)),
  );
  if (ranges.every(({ first, end }) => first === 0 || end === 0)) return [sliced, ...trimmed];
  // Copy with the constructor, because `slice` does not copy if the array is a Buffer.
  const rebased = new Uint8Array(sliced);
  const to = new DataView(rebased.buffer);
  each((at, range, offset) => to.setInt32(at + 12, offset - range.first, true));
  return [rebased, ...trimmed];
}
