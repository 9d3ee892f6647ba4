import { MAX_STRING_LENGTH } from "../../runtime/values/object-size.ts";
import type { DecodeContext, EncodeContext } from "../context.ts";
import type { PayloadReader } from "../extension.ts";
import * as c from "../wire/constants.ts";
import type { Output } from "../wire/output.ts";
import { TOO_LONG } from "../wire/text.ts";

// BigInts are big-endian two's complement. Readers accept any length. Writers use 8 bytes, or more if necessary.

const MIN_INT64 = -(2n ** 63n);
const MAX_INT64 = 2n ** 63n - 1n;

/** Returns the shortest encoding. Runs in linear time, because converting to hex needs no division. */
function bigIntToBytes(value: bigint): Uint8Array {
  const magnitude = value < 0n ? -value - 1n : value;
  let digits = magnitude.toString(16);
  if (digits.length % 2 === 1) digits = `0${digits}`;
  // The top bit is the sign: a magnitude that reaches it needs one more byte.
  if (digits.charCodeAt(0) >= 0x38) digits = `00${digits}`;
  const bytes = Uint8Array.fromHex(digits);
  if (value < 0n) for (let i = 0; i < bytes.length; i++) bytes[i] = ~bytes[i]!;
  return bytes;
}

/**
 * Decodes a two's complement BigInt. An empty array decodes as 0.
 *
 * @throws RangeError if the value exceeds the maximum BigInt size.
 */
export function bigIntFromBytes(bytes: Uint8Array): bigint {
  if (bytes.length === 0) return 0n;
  const magnitude = BigInt(`0x${bytes.toHex()}`);
  return bytes[0]! < 0x80 ? magnitude : magnitude - (1n << BigInt(bytes.length * 8));
}

/** Writes a BigInt, always as an extension, because a MessagePack integer would decode as a number. */
export function writeBigInt(output: Output, value: bigint, p: number): number {
  if (value >= MIN_INT64 && value <= MAX_INT64) {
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

const REGISTERED = 0;
const WELL_KNOWN = 1;

const wellKnown = new Map<string, symbol>();
const wellKnownNames = new Map<symbol, string>();
for (const name of Object.getOwnPropertyNames(Symbol)) {
  const value = (Symbol as unknown as Record<string, unknown>)[name];
  if (typeof value !== "symbol") continue;
  wellKnown.set(name, value);
  wellKnownNames.set(value, name);
}

/** Why a symbol can't be written; null if it can. */
export function symbolReason(value: symbol): string | null {
  if (Symbol.keyFor(value) !== undefined || wellKnownNames.has(value)) return null;
  return "it is unique to this process; leave it out, or if your own code creates it, use Symbol.for() or a string";
}

/** Writes a registered or well-known symbol: a kind byte, then its key or name. */
export function writeSymbol(encoder: EncodeContext, value: symbol, p: number): number {
  const key = Symbol.keyFor(value);
  const name = key ?? wellKnownNames.get(value);
  if (name === undefined) encoder.refuse(value);
  const q = encoder.writeByte(
    key === undefined ? WELL_KNOWN : REGISTERED,
    encoder.writeOpenExtHeader(c.EXT_SYMBOL, 0, p),
  );
  const end = encoder.writeString(name, q);
  encoder.closeExt(p, end);
  return end;
}

function readSymbol(decoder: DecodeContext): symbol {
  const start = decoder.p;
  const kind = decoder.readByte();
  if (kind > WELL_KNOWN) decoder.fail(`unknown kind of symbol ${kind}`, start);
  const name = decoder.readKey() ?? decoder.fail("a symbol's name must be a string");
  if (kind === REGISTERED) return Symbol.for(name);
  return wellKnown.get(name) ?? decoder.fail(`there is no symbol Symbol.${name} here`, start);
}

export const scalarReaders: ReadonlyMap<number, PayloadReader> = new Map<number, PayloadReader>([
  [c.EXT_CONSTANT, readConstant],
  [c.EXT_BIGINT, readBigInt],
  [c.EXT_WIDE_TEXT, readWideText],
  [c.EXT_SYMBOL, readSymbol],
]);
