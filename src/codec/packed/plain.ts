import type { ValueDecoder, ValueEncoder } from "../context.ts";
import * as c from "../wire/constants.ts";
import { withIntegers } from "./numbers.ts";
import type { List } from "./packer.ts";
import { writeViews } from "./views.ts";

/** Writes a list as a MessagePack array. `depth` is the nesting depth of its elements. */
export function writePlain(encoder: ValueEncoder, values: List, count: number, p: number, depth: number): number {
  p = encoder.writeArrayHeader(count, p);
  const views = writeViews(encoder, values, count, p);
  if (views >= 0) return views;
  if (count >= c.PACKED_MIN && typeof values[0] === "number") {
    const q = writeIfIntegers(encoder, values, count, p);
    if (q >= 0) return q;
  }
  for (let i = 0; i < count; i++) {
    const value = values[i];
    if (typeof value === "number") p = encoder.writeNumber(value, p);
    else if (typeof value === "boolean") p = encoder.writeByte(c.FALSE + Number(value), p);
    else p = value === null ? encoder.writeByte(c.NIL, p) : encoder.write(value, p, depth);
  }
  return p;
}

function writeIfIntegers(encoder: ValueEncoder, values: List, count: number, p: number): number {
  return withIntegers(values, count, (integers, leading) =>
    leading < count ? -1 : writePlainIntegers(encoder, integers, count, p),
  );
}

/** Reads a plain array, with fast paths for leading integers, one-byte values and doubles. */
export function readPlain(decoder: ValueDecoder, depth: number): unknown[] {
  const count = decoder.readArrayCount();
  const { bytes, end } = decoder;
  const values: unknown[] = new Array(count);
  const view = count < c.PACKED_MIN ? null : decoder.dataView();
  const leading = view === null ? 0 : readPlainIntegers(decoder, view, values);
  let { p } = decoder;
  for (let i = leading; i < count; i++) {
    const lead = p < end ? bytes[p]! : c.ARRAY32;
    if (lead < 0x80) {
      values[i] = lead;
      p++;
    } else if (lead >= c.NIL && lead <= c.TRUE && lead !== 0xc1) {
      values[i] = lead === c.NIL ? null : lead === c.TRUE;
      p++;
    } else if (lead === c.FLOAT64 && view !== null && p + 9 <= end) {
      values[i] = view.getFloat64(p + 1);
      p += 9;
    } else {
      decoder.p = p;
      values[i] = decoder.read(depth);
      p = decoder.p;
    }
  }
  decoder.p = p;
  return values;
}

// Branch-free MessagePack integers. In a column of mixed widths, mispredicted branches take most of the time.

/**
 * For writing: the first byte and the number of bytes after it, by the number of significant bits. Negative integers
 * start at index 32. Index 0 is for fixints, which are their own first byte.
 */
const LEADS = new Uint8Array(64).fill(c.UINT8, 1).fill(c.UINT16, 9).fill(c.UINT32, 17);
LEADS.fill(c.INT8, 32).fill(c.INT16, 40).fill(c.INT32, 48);
const WIDTHS = new Uint8Array(64).fill(1, 1).fill(2, 9).fill(4, 17).fill(1, 32).fill(2, 40).fill(4, 48);

/** For reading, by first byte: the item's size (0 unless it is an integer of up to 32 bits), and its value mask. */
const SIZES = new Uint8Array(256).fill(1, 0, 0x80).fill(1, c.FIRST_SLOT);
const MASKS = new Int32Array(256).fill(-1);
SIZES[c.UINT8] = SIZES[c.INT8] = 2;
SIZES[c.UINT16] = SIZES[c.INT16] = 3;
SIZES[c.UINT32] = SIZES[c.INT32] = 5;
MASKS[c.UINT8] = 0xff;
MASKS[c.UINT16] = 0xffff;

/** Writes the same bytes as `writeNumber` does for each integer. */
function writePlainIntegers(encoder: ValueEncoder, integers: Int32Array, count: number, p: number): number {
  const { minFixint } = encoder;
  let { bytes, view, capacity } = encoder;
  for (let i = 0; i < count; i++) {
    if (p + 5 > capacity) {
      encoder.ensure(p, 5);
      ({ bytes, view, capacity } = encoder);
    }
    const value = integers[i]!;
    const sign = value >> 31;
    // All bits are set if the value is not a fixint.
    const wide = ((value - minFixint) | (0x7f - value)) >> 31;
    const index = (32 - Math.clz32(value ^ sign) + (sign & 32)) & wide;
    const width = WIDTHS[index]!;
    bytes[p] = LEADS[index]! | (value & ~wide);
    view.setInt32(p + 1, value << (32 - width * 8));
    p += 1 + width;
  }
  return p;
}

/** Reads integers into `values`, until it is full or the next item is not one. Returns how many were read. */
function readPlainIntegers(decoder: ValueDecoder, view: DataView, values: unknown[]): number {
  const { bytes } = decoder;
  const slots = decoder.shapes?.slots.length ?? 0;
  const last = decoder.end - 5;
  let { p } = decoder;
  let i = 0;
  // In the loop below, each position depends on the byte before it, which is slower for a column of small integers.
  for (; i < values.length && p <= last && bytes[p]! < 0x80; i++) values[i] = bytes[p++]!;
  for (; i < values.length && p <= last; i++) {
    const lead = bytes[p]!;
    const size = SIZES[lead]!;
    if (size === 0 || ((lead - c.FIRST_SLOT) & 0xff) < slots) break;
    // A fixint's value starts at its first byte, and that of the others at the second.
    const skip = (1 - size) >>> 31;
    const value = (view.getInt32(p + skip) >> (32 - (size - skip) * 8)) & MASKS[lead]!;
    if (lead === c.UINT32 && value < 0) break;
    values[i] = value;
    p += size;
  }
  decoder.p = p;
  return i;
}
