import { KIND_UINT8, KIND_UINT16 } from "../buffers/typed-array.ts";
import type { ValueDecoder, ValueEncoder } from "../context.ts";

/** `of[i]` is the length of the list's i-th string or array, or equals `none` if that element is null. */
export interface Lengths {
  readonly of: Uint8Array | Uint16Array;
  readonly none: number;
}

/** The one-byte and two-byte lengths that represent null. */
export const NULL_8 = 0xff;
export const NULL_16 = 0xffff;

/** Rewrites one-byte lengths as two-byte lengths, and updates the kind byte at `kindAt`. -1 represents null. */
export function writeLongLengths(encoder: ValueEncoder, lengths: readonly number[], kindAt: number, p: number): number {
  const count = lengths.length;
  encoder.ensure(p, count * 2);
  const { view } = encoder;
  encoder.bytes[kindAt] = KIND_UINT16;
  // `setUint16` stores a null's length, -1, as 0xffff, which is `NULL_16`.
  for (let i = 0; i < count; i++) view.setUint16(p + i * 2, lengths[i]!, true);
  return p + count * 2;
}

/** Reads the width of the lengths, their count and the lengths. The count is charged to the element limit. */
export function readLengths(decoder: ValueDecoder): Lengths {
  const start = decoder.p;
  const kind = decoder.readByte();
  if (kind !== KIND_UINT8 && kind !== KIND_UINT16) decoder.fail(`invalid length kind ${kind} in a packed list`, start);
  const count = decoder.readUint();
  decoder.chargeElements(count);
  const { bytes, end, p } = decoder;
  const size = kind === KIND_UINT8 ? count : count * 2;
  if (end - p < size) decoder.truncated();
  decoder.p = p + size;
  if (kind === KIND_UINT8) return { of: new Uint8Array(bytes.buffer, bytes.byteOffset + p, count), none: NULL_8 };
  const view = decoder.dataView();
  const of = new Uint16Array(count);
  for (let i = 0; i < count; i++) of[i] = view.getUint16(p + i * 2, true);
  return { of, none: NULL_16 };
}

/** Sums the lengths in `[start, end)`, skipping nulls. */
export function sumLengths({ of, none }: Lengths, start: number, end: number): number {
  let sum = 0;
  for (let i = start; i < end; i++) if (of[i] !== none) sum += of[i]!;
  return sum;
}
