import { isSerialized } from "../classes/serializers.ts";
import type { ValueDecoder, ValueEncoder } from "../context.ts";
import { EngineDate } from "../types/date.ts";
import * as c from "../wire/constants.ts";
import { readArrays, writeArrays } from "./arrays.ts";
import { readBackReferences, writeBackReferences } from "./back-references.ts";
import { readDates, writeDates } from "./dates.ts";
import { readNumbers, writeNumbers } from "./numbers.ts";
import { readRecords, writeRecords } from "./records.ts";
import { readStrings, writeStrings } from "./strings.ts";
import { writeViews } from "./views.ts";

/** Maximum number of leading nulls skipped to find the value that determines a list's type. */
const MAX_LEADING_NULLS = 1000;

/** Writes values as a packed list. Returns -1 without side effects if they can't be packed or packing saves nothing. */
export function writePacked(
  encoder: ValueEncoder,
  values: readonly unknown[],
  count: number,
  p: number,
  depth: number,
): number {
  let first = values[0];
  for (let i = 1; first === null && i < count && i < MAX_LEADING_NULLS; i++) first = values[i];
  if (typeof first === "number") return writeNumbers(encoder, values, count, p);
  if (typeof first === "string") return writeStrings(encoder, values, count, p);
  if (typeof first !== "object" || first === null) return -1;
  if (encoder.memo.find(first) >= 0) return writeBackReferences(encoder, values, count, p);
  if (Array.isArray(first)) return depth >= c.MAX_RECURSION ? -1 : writeArrays(encoder, values, count, p, depth);
  const prototype = Object.getPrototypeOf(first) as unknown;
  if (prototype === EngineDate.prototype)
    return isSerialized(EngineDate.prototype) ? -1 : writeDates(encoder, values, count, p);
  if (prototype !== Object.prototype || values[0] === null || depth >= c.MAX_RECURSION) return -1;
  return writeRecords(encoder, values, count, p, depth);
}

/** Writes values as a packed list if possible, otherwise as a plain array. */
export function writeList(
  encoder: ValueEncoder,
  values: readonly unknown[],
  count: number,
  p: number,
  depth: number,
): number {
  const packed = writePacked(encoder, values, count, p, depth);
  if (packed >= 0) return packed;
  p = encoder.writeArrayHeader(count, p);
  const views = writeViews(encoder, values, count, p);
  if (views >= 0) return views;
  for (let i = 0; i < count; i++) p = encoder.write(values[i], p, depth);
  return p;
}

/** Reads a packed or plain list. `depth` is the nesting depth of its elements. */
export function readList(decoder: ValueDecoder, depth: number): unknown[] {
  const start = decoder.p;
  const lead = decoder.readByte();
  decoder.p = start;
  if (!c.isExt(lead)) return readPlain(decoder, depth);
  return readPacked(decoder, depth, -1);
}

/** Reads a packed list. `slot` is the back-reference number reserved for the resulting array, or -1. */
export function readPacked(decoder: ValueDecoder, depth: number, slot: number): unknown[] {
  const start = decoder.p;
  const lead = decoder.readByte();
  if (!c.isExt(lead)) decoder.fail("expected a packed list", start);
  const size = decoder.readExtSize(lead);
  const code = decoder.readByte();
  const end = decoder.p + size;
  if (end > decoder.end) decoder.truncated();
  if (size === 0) decoder.fail("a packed list without a payload", start);
  switch (code) {
    case c.EXT_NUMBERS:
      return readNumbers(decoder, size);
    case c.EXT_STRINGS:
      return readStrings(decoder, size);
    case c.EXT_DATES:
      return readDates(decoder, size);
    case c.EXT_RECORDS:
      return readRecords(decoder, end, depth, slot);
    case c.EXT_BACK_REFERENCES:
      return readBackReferences(decoder, size);
    case c.EXT_ARRAYS:
      return readArrays(decoder, end, depth, slot);
    default:
      return decoder.fail(`extension type ${code} where a packed list is expected`, start);
  }
}

/** Reads a plain array, with a fast path for one-byte values: booleans, null and small integers. */
function readPlain(decoder: ValueDecoder, depth: number): unknown[] {
  const count = decoder.readArrayCount();
  const { bytes, end } = decoder;
  const values: unknown[] = new Array(count);
  let { p } = decoder;
  for (let i = 0; i < count; i++) {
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
