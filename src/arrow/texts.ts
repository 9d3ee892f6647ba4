import { hasBit } from "./bits.ts";

/** A view has 16 bytes: the length, then the text itself if it is short, else 4 bytes of it, the buffer and the offset. */
export const VIEW_BYTES = 16;
export const MAX_INLINE_BYTES = 12;

/** The views of some rows, and the buffers behind them without the parts that only other rows show. */
export function shownTexts(
  views: Uint8Array,
  texts: readonly Uint8Array[],
  start: number,
  length: number,
  validity: Uint8Array | null,
): Uint8Array[] {
  const own = views.subarray(start * VIEW_BYTES, (start + length) * VIEW_BYTES);
  const from = new DataView(own.buffer, own.byteOffset, own.byteLength);
  const ranges = texts.map(text => ({ first: text.length, end: 0 }));
  /** Calls `visit` for each row whose text is in a buffer. */
  const each = (visit: (at: number, range: { first: number; end: number }, offset: number) => void) => {
    for (let i = 0, at = 0; i < length; i++, at += VIEW_BYTES) {
      if (validity !== null && !hasBit(validity, i)) continue;
      if (from.getInt32(at, true) <= MAX_INLINE_BYTES) continue;
      visit(at, ranges[from.getInt32(at + 8, true)]!, from.getInt32(at + 12, true));
    }
  };
  each((at, range, offset) => {
    range.first = Math.min(range.first, offset);
    range.end = Math.max(range.end, offset + from.getInt32(at, true));
  });
  const shown = texts.map((text, i) => text.subarray(ranges[i]!.first, Math.max(ranges[i]!.first, ranges[i]!.end)));
  if (ranges.every(({ first, end }) => first === 0 || end === 0)) return [own, ...shown];
  // `slice` of a Buffer would not copy.
  const moved = new Uint8Array(own);
  const to = new DataView(moved.buffer);
  each((at, range, offset) => to.setInt32(at + 12, offset - range.first, true));
  return [moved, ...shown];
}
