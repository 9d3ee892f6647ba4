import { MAX_STRING_LENGTH } from "../../runtime/object-size.ts";
import type { DecodeContext } from "../context.ts";
import type { PayloadReader } from "../extension.ts";
import { bigIntFromBytes, bigIntToBytes, fitsInt64 } from "../wire/bigint.ts";
import * as c from "../wire/constants.ts";
import type { Output } from "../wire/output.ts";
import { TOO_LONG } from "../wire/text.ts";

/** Writes a BigInt, always as an extension, because a MessagePack integer would decode as a number. */
export function writeBigInt(output: Output, value: bigint, p: number): number {
  if (fitsInt64(value)) {
    const q = output.writeExtHeader(c.EXT_BIGINT, 8, p);
    output.ensure(q, 8);
    output.view.setBigInt64(q, value);
    return q + 8;
  }
  const bytes = bigIntToBytes(value);
  return output.writeBytes(bytes, output.writeExtHeader(c.EXT_BIGINT, bytes.length, p));
}

function readBigInt(decoder: DecodeContext, size: number): bigint {
  const start = decoder.p;
  decoder.p = start + size;
  if (size === 8) return decoder.dataView().getBigInt64(start);
  try {
    return bigIntFromBytes(decoder.bytes.subarray(start, start + size));
  } catch {
    return decoder.fail(`a BigInt of ${size} bytes exceeds this runtime's limit`, start);
  }
}

function readConstant(decoder: DecodeContext, size: number): undefined {
  const start = decoder.p;
  if (size !== 1) decoder.fail(`a constant has 1 byte, not ${size}`, start);
  const constant = decoder.bytes[start];
  if (constant === c.CONSTANT_HOLE) decoder.fail("a hole outside of an array", start);
  if (constant !== c.CONSTANT_UNDEFINED) decoder.fail(`unknown constant ${constant}`, start);
  decoder.p = start + 1;
  return undefined;
}

/** Reads a little-endian UTF-16 string, the encoding for strings with lone surrogates. */
export function readWideText(decoder: DecodeContext, size: number): string {
  const start = decoder.p;
  if (size % 2 === 1) decoder.fail(`a UTF-16 string has an odd size of ${size} bytes`, start);
  if (size / 2 > MAX_STRING_LENGTH) decoder.fail(TOO_LONG, start);
  const end = start + size;
  decoder.p = end;
  let text = "";
  // Decode in chunks, because `ucs2Slice` rejects more bytes than the maximum string length.
  for (let p = start; p < end; p += PIECE_BYTES) {
    text += Buffer.prototype.ucs2Slice.call(decoder.bytes, p, Math.min(end, p + PIECE_BYTES));
  }
  return text;
}

const PIECE_BYTES = 1 << 28;

export const scalarReaders: ReadonlyMap<number, PayloadReader> = new Map<number, PayloadReader>([
  [c.EXT_CONSTANT, readConstant],
  [c.EXT_BIGINT, readBigInt],
  [c.EXT_WIDE_TEXT, readWideText],
]);
