// Hashes and compares property keys as they are in a message, four bytes at a time. A key's `size` includes its header.

import { FIXSTR, NIL, STR8 } from "./constants.ts";
import { readText, utf8Length } from "./text.ts";

/** Encodes a key of at most 255 bytes as the encoder does. */
export function encodeKey(key: string): DataView {
  const length = utf8Length(key);
  const bytes = Buffer.from(`${length < 32 ? " " : "  "}${key}`);
  bytes.set(length < 32 ? [FIXSTR + length] : [STR8, length]);
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Returns the size of the string at `p`, or 0 unless it is a fixstr or a str8 that ends by `end`. */
export function keySizeAt(view: DataView, p: number, end: number): number {
  if (p >= end) return 0;
  const lead = view.getUint8(p);
  let size = lead >= FIXSTR && lead < NIL ? 1 + lead - FIXSTR : 0;
  if (lead === STR8 && p + 1 < end) size = 2 + view.getUint8(p + 1);
  return p + size <= end ? size : 0;
}

/** Returns a key's last four bytes, or all bytes of a shorter key. The words before it may overlap it. */
export function lastWord(view: DataView, p: number, size: number): number {
  if (size >= 4) return view.getInt32(p + size - 4, true);
  return view.getUint8(p) | (view.getUint8(p + (size >> 1)) << 8) | (view.getUint8(p + size - 1) << 16);
}

export function mix(hash: number, word: number): number {
  const product = Math.imul(hash ^ word, 0x9e3779b1);
  return product ^ (product >>> 15);
}

export function hashKey(view: DataView, p: number, size: number): number {
  let hash = mix(size, lastWord(view, p, size));
  for (let at = p; at < p + size - 4; at += 4) hash = mix(hash, view.getInt32(at, true));
  return hash;
}

/** Returns the number of words that `storeKey` takes. */
export function wordsOfKey(size: number): number {
  return 2 + ((size - 1) >> 2);
}

/** Stores the key at `p` from `words[w]`: its size, its last word, and the other words. */
export function storeKey(words: Int32Array | number[], w: number, view: DataView, p: number, size: number): void {
  words[w] = size;
  words[w + 1] = lastWord(view, p, size);
  for (let at = p, i = w + 2; at < p + size - 4; at += 4) words[i++] = view.getInt32(at, true);
}

/** Whether the key that is stored from `words[w]` is at `p`, and ends by `end`. */
export function isKeyAt(words: Int32Array, w: number, view: DataView, p: number, end: number): boolean {
  const size = words[w]!;
  if (size > end - p || lastWord(view, p, size) !== words[w + 1]) return false;
  for (let at = p, i = w + 2; at < p + size - 4; at += 4) if (view.getInt32(at, true) !== words[i++]) return false;
  return true;
}

const SLOT_BITS = 12;
/** Enough for any fixstr. */
const SLOT_WORDS = wordsOfKey(32);

/** A direct-mapped cache for the keys of unknown shapes, which the engine then interns only once. */
const recentKeys: string[] = new Array(1 << SLOT_BITS).fill("");
const recentWords = new Int32Array(SLOT_WORDS << SLOT_BITS);

/** Returns the text of the fixstr at `p`, given its `hashKey`. Null if it is not valid UTF-8. */
export function cachedKey(bytes: Uint8Array, view: DataView, p: number, size: number, hash: number): string | null {
  const slot = hash >>> (32 - SLOT_BITS);
  const w = slot * SLOT_WORDS;
  if (recentWords[w] === size && isKeyAt(recentWords, w, view, p, p + size)) return recentKeys[slot]!;
  const key = readText(bytes, p + 1, p + size);
  if (key === null) return null;
  storeKey(recentWords, w, view, p, size);
  recentKeys[slot] = key;
  return key;
}
