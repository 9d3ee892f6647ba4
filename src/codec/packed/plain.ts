import type { ValueDecoder, ValueEncoder } from "../context.ts";
import * as c from "../wire/constants.ts";
import { withIntegers } from "./numbers.ts";
import type { List } from "./packer.ts";
import { readPlainIntegers, writePlainIntegers } from "./plain-integers.ts";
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

/** Reads a plain array, with fast paths for leading integers and for one-byte values. */
export function readPlain(decoder: ValueDecoder, depth: number): unknown[] {
  const count = decoder.readArrayCount();
  const { bytes, end } = decoder;
  const values: unknown[] = new Array(count);
  const leading = count < c.PACKED_MIN ? 0 : readPlainIntegers(decoder, values);
  let { p } = decoder;
  for (let i = leading; i < count; i++) {
    const lead = p < end ? bytes[p]! : c.ARRAY32;
    if (lead < 0x80) {
      values[i] = lead;
      p++;
    } else if (lead >= c.NIL && lead <= c.TRUE && lead !== 0xc1) {
      values[i] = lead === c.NIL ? null : lead === c.TRUE;
      p++;
    } else {
      decoder.p = p;
      values[i] = decoder.read(depth);
      p = decoder.p;
    }
  }
  decoder.p = p;
  return values;
}
