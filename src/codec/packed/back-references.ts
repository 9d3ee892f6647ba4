import { isArrayBuffer } from "../buffers/buffer-fields.ts";
import { ELEMENT_BYTES, KIND_UINT8, KIND_UINT16, KIND_UINT32 } from "../buffers/typed-array.ts";
import type { ValueDecoder, ValueEncoder } from "../context.ts";
import { BufferSlice } from "../tables/back-reference-reader.ts";
import { failSlice } from "../types/views.ts";
import * as c from "../wire/constants.ts";
import { type List, type Packer, selectWhere } from "./packer.ts";

/** The value that represents null, by typed array kind: the maximum of that integer width. */
const NULLS: Readonly<Record<number, number>> = {
  [KIND_UINT8]: 0xff,
  [KIND_UINT16]: 0xffff,
  [KIND_UINT32]: 0xffffffff,
};

/** Packs objects that were already written, and nulls, as back-reference numbers. */
export class BackReferencePacker implements Packer {
  readonly validates = true;
  readonly write = writeBackReferences;

  constructor(private readonly encoder: ValueEncoder) {}

  select(values: List, count: number, missed: number[]): List {
    return selectWhere(values, count, missed, value => value === null || numberOf(this.encoder, value, values) >= 0);
  }
}

/** Returns the back-reference number of an element of `list`, or -1 if it has none or must be written unpacked. */
function numberOf(encoder: ValueEncoder, value: unknown, list: List): number {
  // The decoder creates the list only after it has read the numbers, so the list can't contain itself.
  if (typeof value !== "object" || value === list) return -1;
  // An earlier view may have written only part of this ArrayBuffer. Only the unpacked path can extend that range.
  if (value instanceof ArrayBuffer || (encoder.usedRanges.any && isArrayBuffer(value!))) return -1;
  return encoder.memo.find(value!);
}

function writeBackReferences(encoder: ValueEncoder, values: List, count: number, p: number): number {
  const { memo } = encoder;
  const kind = memo.count <= 0xff ? KIND_UINT8 : memo.count <= 0xffff ? KIND_UINT16 : KIND_UINT32;
  const width = ELEMENT_BYTES[kind]!;
  let q = encoder.writeByte(kind, encoder.writeExtHeader(c.EXT_BACK_REFERENCES, count * width + 1, p));
  encoder.ensure(q, count * width);
  const { bytes } = encoder;
  for (let i = 0; i < count; i++, q += width) {
    const value = values[i];
    const number = value === null ? NULLS[kind]! : numberOf(encoder, value, values);
    if (number < 0) return -1;
    encoder.checkCreated(number);
    bytes[q] = number;
    if (width === 1) continue;
    bytes[q + 1] = number >> 8;
    if (width === 2) continue;
    bytes[q + 2] = number >> 16;
    bytes[q + 3] = number >> 24;
  }
  encoder.noteBackReference();
  return q;
}

export function readBackReferences(decoder: ValueDecoder, size: number): unknown[] {
  const start = decoder.p;
  const kind = decoder.readByte();
  const none = NULLS[kind];
  if (none === undefined) return decoder.fail(`a list of back references of kind ${kind}`, start);
  const width = ELEMENT_BYTES[kind]!;
  const count = (size - 1) / width;
  if (!Number.isInteger(count)) decoder.fail(`${size - 1} bytes is not a whole number of back references`, start);
  decoder.chargeElements(count);
  decoder.p = start + size;
  const view = decoder.dataView();
  const values: unknown[] = new Array(count);
  for (let i = 0, p = start + 1; i < count; i++, p += width) {
    const number = width === 1 ? view.getUint8(p) : width === 2 ? view.getUint16(p, true) : view.getUint32(p, true);
    const value = number === none ? null : decoder.objectOf(number, p);
    if (value instanceof BufferSlice) failSlice(decoder, p);
    values[i] = value;
  }
  return values;
}
