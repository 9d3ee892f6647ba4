import { isArrayBuffer } from "../buffers/buffer-fields.ts";
import { ELEMENT_BYTES, KIND_UINT8, KIND_UINT16, KIND_UINT32 } from "../buffers/typed-array.ts";
import type { ValueDecoder, ValueEncoder } from "../context.ts";
import { BufferPart } from "../tables/back-reference-reader.ts";
import { failPart } from "../types/views.ts";
import * as c from "../wire/constants.ts";

/** The value that represents null, by typed array kind: the maximum of that integer width. */
const NULLS: Readonly<Record<number, number>> = {
  [KIND_UINT8]: 0xff,
  [KIND_UINT16]: 0xffff,
  [KIND_UINT32]: 0xffffffff,
};

/** Writes a list of already encoded objects and nulls as object numbers. Returns -1 if it contains anything else. */
export function writeBackReferences(
  encoder: ValueEncoder,
  values: readonly unknown[],
  count: number,
  p: number,
): number {
  const { memo } = encoder;
  const kind = memo.count <= 0xff ? KIND_UINT8 : memo.count <= 0xffff ? KIND_UINT16 : KIND_UINT32;
  const width = ELEMENT_BYTES[kind]!;
  let q = encoder.writeByte(kind, encoder.writeExtHeader(c.EXT_BACK_REFERENCES, count * width + 1, p));
  encoder.ensure(q, count * width);
  const { bytes } = encoder;
  for (let i = 0; i < count; i++, q += width) {
    const value = values[i];
    if (value !== null && typeof value !== "object") return -1;
    const number = value === null ? NULLS[kind]! : memo.find(value);
    // Give up on ArrayBuffers: only part of one may have been written, and only the unpacked path can fix that.
    if (number < 0 || value instanceof ArrayBuffer || (encoder.usedRanges.any && isArrayBuffer(value))) return -1;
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
  decoder.claim(count);
  decoder.p = start + size;
  const view = decoder.dataView();
  const values: unknown[] = new Array(count);
  for (let i = 0, p = start + 1; i < count; i++, p += width) {
    const number = width === 1 ? view.getUint8(p) : width === 2 ? view.getUint16(p, true) : view.getUint32(p, true);
    const value = number === none ? null : decoder.objectOf(number, p);
    if (value instanceof BufferPart) failPart(decoder, p);
    values[i] = value;
  }
  return values;
}
