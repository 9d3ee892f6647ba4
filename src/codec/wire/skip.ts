import * as c from "./constants.ts";
import { FIXED_BYTES, LENGTH_BYTES } from "./token.ts";

/** In format 2, the number of keys of each shape, and of the shape in each slot. */
interface Shapes {
  /** Null after an extension that may have defined shapes, which are then unknown. */
  sizes: number[] | null;
  readonly slots: number[];
  longReferences: number;
}

/** Returns the end of a message's first value, which is at `p`, or Infinity if only a decoder can tell. */
export function skipValue(bytes: Uint8Array, p: number, format: number): number {
  return skip(bytes, p, 1, 0, format === 1 ? undefined : { sizes: [], slots: [], longReferences: 0 });
}

// A cache calls this for each entry that it sweeps or loads. With `tokenAt`, it took twice as long.
function skip(bytes: Uint8Array, p: number, count: number, depth: number, shapes: Shapes | undefined): number {
  for (; count > 0; count--) {
    if (p >= bytes.length || depth > c.MAX_RECURSION) return Infinity;
    const lead = bytes[p++]!;
    if (lead >= c.FIXSTR && lead < c.NIL) p += lead & 31;
    else if (lead === c.SHAPE || lead >= c.FIRST_SLOT) {
      if (shapes === undefined || lead >= c.FIRST_SLOT + c.SHAPE_SLOTS) continue;
      // The number in a long reference is a fixint for the first 128 shapes.
      if (shapes.sizes === null || (lead === c.SHAPE && bytes[p]! >= c.FIXMAP)) return Infinity;
      const slot = lead === c.SHAPE ? shapes.longReferences++ % c.SHAPE_SLOTS : lead - c.FIRST_SLOT;
      if (lead === c.SHAPE) shapes.slots[slot] = shapes.sizes[bytes[p++]!]!;
      p = skip(bytes, p, shapes.slots[slot] ?? 0, depth + 1, shapes);
    } else if (lead >= c.FIXMAP) {
      let length = lead < c.NIL ? lead & 15 : 0;
      if (lead >= c.NIL) {
        for (let left = LENGTH_BYTES[lead - c.NIL]!; left > 0; left--) length = length * 256 + bytes[p++]!;
        if (shapes && c.isExt(lead) && !isOpaque(bytes[p]!)) shapes.sizes = null;
        p += FIXED_BYTES[lead - c.NIL]!;
      }
      const isMap = lead < c.FIXARRAY || lead >= c.MAP16;
      if (lead >= c.NIL && lead < c.ARRAY16) p += length;
      else p = skip(bytes, p, isMap ? 2 * length : length, depth + 1, shapes);
      if (isMap && length > 0 && length <= c.MAX_SHAPE_KEYS && shapes?.sizes?.push(length) === c.SHAPE_NUMBERS)
        shapes.sizes = null;
    }
  }
  return p;
}

/** Whether an extension of this type contains no values. */
function isOpaque(type: number): boolean {
  return type <= c.EXT_REFERENCE || [c.EXT_REPEATED_STRING, c.EXT_INLINE_VIEW, c.EXT_TIMESTAMP].includes(type);
}
