import { KIND_UINT8 } from "../buffers/typed-array.ts";
import type { ValueDecoder, ValueEncoder } from "../context.ts";
import * as c from "../wire/constants.ts";
import { readText, utf8Length, utf8Slice, utf8Write } from "../wire/text.ts";
import { type Lengths, NULL_8, NULL_16, readLengths, sumLengths, writeLongLengths } from "./lengths.ts";

/** Maximum number of UTF-16 code units that are joined at once. Above it, only format 2 packs, in blocks. */
const MAX_UNITS = 1 << 24;
/** Number of strings per block. */
const BLOCK = 4096;
/** Format 1 packs strings up to this mean length. Format 2 splits off every string that is not `isShortString`. */
const MAX_MEAN_UNITS = 512;
/** If the strings average at most this length, copying them character by character is faster than joining them. */
const SHORT_UNITS = 16;
const SAMPLES = 16;
/**
 * The decoder slices strings from a larger decoded string, the window. Each slice keeps its window alive, so a window
 * holds at most `WINDOW` strings, or `WINDOW_BYTES` bytes unless a single string is longer.
 */
const WINDOW = 128;
const WINDOW_BYTES = 4096;
/** Maximum number of continuation bytes in a UTF-8 character. */
const MAX_TRAIL = 3;

/** Whether a value is a string whose length fits in a byte. Joining longer strings gains nothing. */
export function isShortString(value: unknown): value is string {
  return typeof value === "string" && value.length < NULL_8;
}

/** Writes strings and nulls as their UTF-16 lengths, then one concatenated string. Returns -1 for any other list. */
export function writeStrings(encoder: ValueEncoder, values: readonly unknown[], count: number, p: number): number {
  const short = areShort(values, count) ? writeShort(encoder, values, count, p) : -1;
  return short < 0 ? writeJoined(encoder, values, count, p) : short;
}

/** Whether the mean string length is at most `SHORT_UNITS`, estimated from a sample. */
function areShort(values: readonly unknown[], count: number): boolean {
  let units = 0;
  for (let i = 0; i < SAMPLES; i++) {
    const value = values[Math.floor((i * count) / SAMPLES)];
    if (typeof value === "string") units += value.length;
  }
  return units <= SAMPLES * SHORT_UNITS;
}

/** Single-pass fast path for ASCII strings shorter than 255 characters. */
function writeShort(encoder: ValueEncoder, values: readonly unknown[], count: number, p: number): number {
  const lengths = writeHead(encoder, count, p);
  const text = lengths + count;
  encoder.ensure(text, 5);
  const q = copyAscii(encoder, values, lengths, count);
  if (q < 0) return -1;
  encoder.bytes[text] = c.STR32;
  encoder.view.setUint32(text + 1, q - text - 5);
  encoder.closeExt(p, q);
  return q;
}

/**
 * Writes the lengths at offset `lengths`, leaves room for a header, then writes the strings. Returns the end offset, or
 * -1 if a string is too long or not ASCII. The loop avoids calls, which would force the JIT to recheck the buffer.
 */
function copyAscii(encoder: ValueEncoder, values: readonly unknown[], lengths: number, count: number): number {
  let { bytes, capacity } = encoder;
  let q = lengths + count + 5;
  for (let i = 0; i < count; i++) {
    const value = values[i];
    if (typeof value !== "string") {
      if (value !== null) return -1;
      bytes[lengths + i] = NULL_8;
      continue;
    }
    const { length } = value;
    if (length >= NULL_8) return -1;
    if (q + length > capacity) {
      encoder.ensure(q, length);
      ({ bytes, capacity } = encoder);
    }
    bytes[lengths + i] = length;
    let union = 0;
    let k = 0;
    for (; k + 4 <= length; k += 4, q += 4) {
      const a = value.charCodeAt(k);
      const b = value.charCodeAt(k + 1);
      const c = value.charCodeAt(k + 2);
      const d = value.charCodeAt(k + 3);
      union |= a | b | c | d;
      bytes[q] = a;
      bytes[q + 1] = b;
      bytes[q + 2] = c;
      bytes[q + 3] = d;
    }
    for (; k < length; k++) {
      const unit = value.charCodeAt(k);
      union |= unit;
      bytes[q++] = unit;
    }
    if (union >= 0x80) return -1;
  }
  return q;
}

/** Writes the header, and reserves space for the lengths. */
function writeHead(encoder: ValueEncoder, count: number, p: number): number {
  const q = encoder.writeUint(count, encoder.writeByte(KIND_UINT8, encoder.writeOpenExtHeader(c.EXT_STRINGS, 0, p)));
  encoder.ensure(q, count);
  return q;
}

/** Writes the strings joined into one, because a single UTF-8 conversion is cheaper than one per string. */
function writeJoined(encoder: ValueEncoder, values: readonly unknown[], count: number, p: number): number {
  const strings: (string | null)[] = new Array(count);
  const lengths = writeHead(encoder, count, p);
  const bytes = encoder.bytes;
  let maxLength = 0;
  let units = 0;
  let union = 0;
  for (let i = 0; i < count; i++) {
    const value = values[i];
    if (typeof value === "string") {
      const { length } = value;
      strings[i] = value;
      bytes[lengths + i] = length;
      units += length;
      if (length > maxLength) maxLength = length;
      // `charCodeAt` makes JavaScriptCore flatten a concatenated string once; `join` would redo that on every encode.
      if (length > 0) union |= value.charCodeAt(0);
    } else {
      if (value !== null) return -1;
      strings[i] = null;
      bytes[lengths + i] = NULL_8;
    }
  }
  // Never true; it stops the JIT from eliminating the `charCodeAt` calls above.
  if (union > 0xffff) return -1;
  if (encoder.format > 1 && maxLength >= NULL_8) return -1;
  if (encoder.format === 1 && (units > MAX_UNITS || units > count * MAX_MEAN_UNITS || maxLength >= NULL_16)) return -1;
  let q = lengths + count;
  if (maxLength >= NULL_8) {
    const long = strings.map(text => text?.length ?? -1);
    q = writeLongLengths(encoder, long, p + 6, lengths);
  }
  // `join` treats null as an empty string.
  const end = units > MAX_UNITS ? writeBlocks(encoder, strings, q) : encoder.writeUtf8(strings.join(""), q);
  if (end >= 0) encoder.closeExt(p, end);
  return end;
}

/** Writes the strings as one text, joining a block at a time. Returns -1 if a block has a lone surrogate. */
function writeBlocks(encoder: ValueEncoder, strings: readonly (string | null)[], p: number): number {
  encoder.ensure(p, 5);
  let q = p + 5;
  for (let i = 0; i < strings.length; i += BLOCK) {
    const text = strings.slice(i, i + BLOCK).join("");
    if (!text.isWellFormed()) return -1;
    encoder.ensure(q, utf8Length(text));
    q += utf8Write.call(encoder.bytes, text, q);
  }
  encoder.bytes[p] = c.STR32;
  encoder.view.setUint32(p + 1, q - p - 5);
  return q;
}

export function readStrings(decoder: ValueDecoder, size: number): (string | null)[] {
  const start = decoder.p;
  const end = start + size;
  const lengths = readLengths(decoder);
  const units = sumLengths(lengths, 0, lengths.of.length);
  const body = decoder.p;
  const bytes = decoder.readTextSize();
  const p = decoder.p;
  if (p + bytes !== end) decoder.fail("packed strings don't match the declared size", start);
  decoder.p = end;
  // Valid UTF-8 with one byte per code unit is ASCII.
  if (bytes === units)
    return splitAscii(decoder, lengths, p) ?? decoder.fail("packed strings don't match their declared lengths", body);
  return splitUtf8(decoder, lengths, p) ?? decoder.fail("packed strings don't match their declared lengths", body);
}

/** Splits the ASCII data at `p` into strings. Returns null if it is not ASCII. */
function splitAscii(decoder: ValueDecoder, lengths: Lengths, p: number): (string | null)[] | null {
  const count = lengths.of.length;
  const strings: (string | null)[] = new Array(count);
  for (let i = 0; i < count; i += WINDOW) {
    const stop = Math.min(i + WINDOW, count);
    const units = sumLengths(lengths, i, stop);
    const window = utf8Slice.call(decoder.bytes, p, p + units);
    // Check for U+FFFD as well as the length, because an invalid byte also decodes to one code unit.
    if (window.length !== units || window.includes("\uFFFD")) return null;
    cut(window, lengths, i, stop, strings);
    p += units;
  }
  return strings;
}

/**
 * Splits the UTF-8 data in `[p, decoder.p)` into strings. Returns null if the lengths don't match. A window ends on a
 * character boundary, possibly inside a string; the next window then starts with that string.
 */
function splitUtf8(decoder: ValueDecoder, lengths: Lengths, p: number): (string | null)[] | null {
  const { bytes, p: end } = decoder;
  const count = lengths.of.length;
  const strings: (string | null)[] = new Array(count);
  let size = WINDOW_BYTES;
  for (let i = 0; i < count;) {
    const stop = p + size < end ? characterBoundary(bytes, p + size) : end;
    const window = readText(bytes, p, stop) ?? decoder.fail("invalid UTF-8", p);
    const next = lastCompleteString(window, lengths, i);
    const left = window.length - cut(window, lengths, i, next, strings);
    if (stop === end && (next === i || left > 0)) return null;
    size = next === i ? size * 2 : WINDOW_BYTES;
    if (next > i) p = left === 0 ? stop : stop - utf8Length(window.slice(-left));
    i = next;
  }
  return p === end ? strings : null;
}

/** Returns the nearest UTF-8 character boundary at or before `p`, or `p` if the data is invalid. */
function characterBoundary(bytes: Uint8Array, p: number): number {
  for (let back = 0; back <= MAX_TRAIL; back++) if ((bytes[p - back]! & 0xc0) !== 0x80) return p - back;
  return p;
}

/**
 * Returns the index after the last string, starting from `i`, that fits in the window and ends on a character boundary.
 * Adjacent strings can hold the two halves of a surrogate pair, which form one character in the window.
 */
function lastCompleteString(window: string, { of, none }: Lengths, i: number): number {
  let whole = i;
  let units = 0;
  while (i < of.length) {
    if (of[i] !== none) units += of[i]!;
    if (units > window.length) break;
    i++;
    if ((window.charCodeAt(units) & 0xfc00) !== 0xdc00) whole = i;
  }
  return whole;
}

/** Slices strings `[start, end)` from the start of `window`. Returns the number of code units consumed. */
function cut(window: string, { of, none }: Lengths, start: number, end: number, strings: (string | null)[]): number {
  let at = 0;
  for (let i = start; i < end; i++) {
    const length = of[i]!;
    if (length === none) {
      strings[i] = null;
    } else {
      strings[i] = length === 2 ? pairAt(window, at) : window.substring(at, at + length);
      at += length;
    }
  }
  return at;
}

/** Cache of two-character ASCII strings. It is faster than JavaScriptCore's own. */
const pairs: (string | undefined)[] = new Array(128 * 128).fill(undefined);

function pairAt(window: string, at: number): string {
  const a = window.charCodeAt(at);
  const b = window.charCodeAt(at + 1);
  if ((a | b) >= 0x80) return String.fromCharCode(a, b);
  const known = pairs[a * 128 + b];
  if (known !== undefined) return known;
  const pair = String.fromCharCode(a, b);
  pairs[a * 128 + b] = pair;
  return pair;
}
