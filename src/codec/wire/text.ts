import { attempt } from "../../base/attempt.ts";
import { MAX_STRING_LENGTH } from "../../runtime/values/object-size.ts";

/**
 * Writes as much of a string as fits at `offset`, and returns the byte count. This Buffer method also accepts a plain
 * Uint8Array. It is the fastest UTF-8 encoder available; passing a length would cost 5%.
 */
export const utf8Write = Buffer.prototype.utf8Write as (this: Uint8Array, text: string, offset: number) => number;

export const utf8Slice = Buffer.prototype.utf8Slice as (this: Uint8Array, start: number, end: number) => string;
/** Decodes bytes that are known to be ASCII. */
export const latin1Slice = Buffer.prototype.latin1Slice as (this: Uint8Array, start: number, end: number) => string;
const strict = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Returns the UTF-8 byte length. A lone surrogate counts as three bytes. */
export function utf8Length(text: string): number {
  return Buffer.byteLength(text, "utf8");
}

/** Strings up to this size go through the `recent` cache. */
const CACHED_BYTES = 16;
/** Up to this size a loop checks for ASCII; longer strings go straight to the native decoder. */
const SCANNED_BYTES = 48;
const SLOTS = 2048;

export const TOO_LONG = `a string of more than ${MAX_STRING_LENGTH} characters, which is this runtime's limit`;

/** Explains why `readText` returned null for this many bytes. */
export function textProblem(size: number): string {
  return size > MAX_STRING_LENGTH ? `invalid UTF-8, or ${TOO_LONG}` : "invalid UTF-8";
}

/** Direct-mapped cache of short ASCII strings. Comparing ten bytes is five times faster than allocating a string. */
const recent: string[] = new Array(SLOTS).fill("");

/** Decodes bytes `[start, end)`. Returns null if they are not valid UTF-8. */
export function readText(bytes: Uint8Array, start: number, end: number): string | null {
  const size = end - start;
  if (size <= CACHED_BYTES) return readShort(bytes, start, end);
  if (size <= SCANNED_BYTES) {
    let union = 0;
    for (let i = start; i < end; i++) union |= bytes[i]!;
    if (union < 0x80) return latin1Slice.call(bytes, start, end);
  }
  return readUtf8(bytes, start, end);
}

function readShort(bytes: Uint8Array, start: number, end: number): string | null {
  const size = end - start;
  if (size === 0) return "";
  const slot = asciiSlot(bytes, start, end, SLOTS);
  if (slot < 0) return readUtf8(bytes, start, end);
  const known = recent[slot]!;
  if (known.length === size && isAsciiAt(known, bytes, start)) return known;
  const text = latin1Slice.call(bytes, start, end);
  recent[slot] = text;
  return text;
}

/** Hashes bytes `[start, end)` to one of `slots` cache slots, a power of two. Returns -1 if they are not ASCII. */
function asciiSlot(bytes: Uint8Array, start: number, end: number, slots: number): number {
  let hash = end - start;
  let union = 0;
  for (let i = start; i < end; i++) {
    const byte = bytes[i]!;
    union |= byte;
    hash = (Math.imul(hash, 31) + byte) | 0;
  }
  return union < 0x80 ? (hash ^ (hash >>> 11)) & (slots - 1) : -1;
}

/** Whether the bytes at `p` start with the ASCII string `text`. */
export function isAsciiAt(text: string, bytes: Uint8Array, p: number): boolean {
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) !== bytes[p + i]) return false;
  return true;
}

function readUtf8(bytes: Uint8Array, start: number, end: number): string | null {
  // `utf8Slice` rejects more bytes than the maximum string length, even if they would decode to a shorter string.
  if (end - start > MAX_STRING_LENGTH) return readStrictly(bytes, start, end);
  const text = utf8Slice.call(bytes, start, end);
  // U+FFFD may replace invalid UTF-8 or be part of the original string. Strict decoding distinguishes the two.
  return text.includes("\uFFFD") ? readStrictly(bytes, start, end) : text;
}

function readStrictly(bytes: Uint8Array, start: number, end: number): string | null {
  return attempt(() => strict.decode(bytes.subarray(start, end))) ?? null;
}

/** Longer keys are not cached. */
const MAX_KEY_BYTES = 31;
const KEY_SLOTS = 4096;

/**
 * A recently decoded key, and the slot of the key that followed it. Similar objects repeat their key order, so the next
 * key can usually be predicted and compared without hashing.
 *
 * `next` is a slot index rather than a reference, because a chain of references could keep evicted keys alive.
 */
export class Key {
  next = 0;

  constructor(
    readonly text: string,
    readonly slot: number,
  ) {}
}

/** Cached ASCII keys by hash. A collision overwrites the slot. Unused slots hold the empty key. */
export const recentKeys: Key[] = new Array(KEY_SLOTS).fill(new Key("", 0));

/** Dummy keys, indexed by an object's key count modulo 16, whose `next` predicts that object's first key. */
export const keyHeads: readonly Key[] = Array.from({ length: 16 }, () => new Key("", 0));

/** Returns the cached key for bytes `[start, end)`, adding it if needed; null if it is not ASCII or too long. */
export function findKey(bytes: Uint8Array, start: number, end: number): Key | null {
  const size = end - start;
  if (size > MAX_KEY_BYTES) return null;
  const slot = asciiSlot(bytes, start, end, KEY_SLOTS);
  if (slot < 0) return null;
  const known = recentKeys[slot]!;
  if (known.text.length === size && isAsciiAt(known.text, bytes, start)) return known;
  const key = new Key(latin1Slice.call(bytes, start, end), slot);
  recentKeys[slot] = key;
  return key;
}
