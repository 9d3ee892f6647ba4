import { attempt } from "../../base/attempt.ts";
import { MAX_STRING_LENGTH } from "../../runtime/values/object-size.ts";

/**
 * Writes as much of a string as fits at `offset`, and returns the byte count. This Buffer method also accepts a plain
 * Uint8Array. It is the fastest UTF-8 encoder available; passing a length would cost 5%.
 */
export const utf8Write = Buffer.prototype.utf8Write as (this: Uint8Array, text: string, offset: number) => number;

/**
 * A slice retains the string that it was cut from. One of this size costs hardly more time than a short string, and
 * takes under 300 bytes with the slice.
 */
export const SMALL_WINDOW_BYTES = 240;

export const utf8Slice = Buffer.prototype.utf8Slice as (this: Uint8Array, start: number, end: number) => string;
/** Decodes bytes that are known to be ASCII. */
export const latin1Slice = Buffer.prototype.latin1Slice as (this: Uint8Array, start: number, end: number) => string;
export const ucs2Write = Buffer.prototype.ucs2Write as (
  this: Uint8Array,
  text: string,
  at: number,
  size: number,
) => number;
export const latin1Write = Buffer.prototype.latin1Write as (this: Uint8Array, text: string, offset: number) => number;
const strict = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Returns the UTF-8 byte length. A lone surrogate counts as three bytes. */
export function utf8Length(text: string): number {
  return Buffer.byteLength(text, "utf8");
}

export const TOO_LONG = `a string of more than ${MAX_STRING_LENGTH} characters, which is this runtime's limit`;

/** Explains why `readText` returned null for this many bytes. */
export function textProblem(size: number): string {
  return size > MAX_STRING_LENGTH ? `invalid UTF-8, or ${TOO_LONG}` : "invalid UTF-8";
}

/** Decodes bytes `[start, end)`. Returns null if they are not valid UTF-8. */
export function readText(bytes: Uint8Array, start: number, end: number): string | null {
  // `utf8Slice` rejects more bytes than the maximum string length, even if they would decode to a shorter string.
  if (end - start > MAX_STRING_LENGTH) return readStrictly(bytes, start, end);
  const text = utf8Slice.call(bytes, start, end);
  // U+FFFD may replace invalid UTF-8 or be part of the original string. Strict decoding distinguishes the two.
  return text.includes("\uFFFD") ? readStrictly(bytes, start, end) : text;
}

function readStrictly(bytes: Uint8Array, start: number, end: number): string | null {
  return attempt(() => strict.decode(bytes.subarray(start, end))) ?? null;
}
