import { latin1Slice } from "./text.ts";

/** Keys longer than this are read as any text is. */
const LONGEST = 31;
const SLOTS = 4096;

/**
 * A recently decoded key, and the slot of the key after it. Similar objects have their keys in the same order, so the next key is usually
 * the same as last time. A comparison then replaces a hash.
 *
 * Keys name one another by slot, not by reference: a chain of references could keep any number of them alive.
 */
export class Key {
  next = 0;

  constructor(
    readonly text: string,
    readonly slot: number,
  ) {}

  /** Returns whether the text is at `p`. The caller has compared the lengths. */
  standsAt(bytes: Uint8Array, p: number): boolean {
    const { text } = this;
    for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) !== bytes[p + i]) return false;
    return true;
  }
}

/** Keys by hash, all ASCII; the last one wins. The empty key belongs in slot 0, and stands for none in the others. */
export const recentKeys: Key[] = new Array(SLOTS).fill(new Key("", 0));

/** The starts of the chains of keys, by the number of an object's keys modulo 16, which is equal for similar objects. */
export const keyHeads: readonly Key[] = Array.from({ length: 16 }, () => new Key("", 0));

/** The key of bytes `[start, end)`; null if it is not ASCII or too long to be kept. */
export function findKey(bytes: Uint8Array, start: number, end: number): Key | null {
  const size = end - start;
  if (size > LONGEST) return null;
  let hash = size;
  let union = 0;
  for (let i = start; i < end; i++) {
    const byte = bytes[i]!;
    union |= byte;
    hash = (Math.imul(hash, 31) + byte) | 0;
  }
  if (union >= 0x80) return null;
  const slot = (hash ^ (hash >>> 10)) & (SLOTS - 1);
  const known = recentKeys[slot]!;
  if (known.text.length === size && known.standsAt(bytes, start)) return known;
  const key = new Key(latin1Slice.call(bytes, start, end), slot);
  recentKeys[slot] = key;
  return key;
}
