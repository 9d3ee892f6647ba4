import { latin1Slice } from "./text.ts";

/** Longer keys are not cached. */
const MAX_KEY_BYTES = 31;
const SLOTS = 4096;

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

  /** Whether the bytes at `p` match this key. The caller has already compared the lengths. */
  matchesAt(bytes: Uint8Array, p: number): boolean {
    const { text } = this;
    for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) !== bytes[p + i]) return false;
    return true;
  }
}

/** Cached ASCII keys by hash. A collision overwrites the slot. Unused slots hold the empty key. */
export const recentKeys: Key[] = new Array(SLOTS).fill(new Key("", 0));

/** Dummy keys, indexed by an object's key count modulo 16, whose `next` predicts that object's first key. */
export const keyHeads: readonly Key[] = Array.from({ length: 16 }, () => new Key("", 0));

/** Returns the cached key for bytes `[start, end)`, adding it if needed; null if it is not ASCII or too long. */
export function findKey(bytes: Uint8Array, start: number, end: number): Key | null {
  const size = end - start;
  if (size > MAX_KEY_BYTES) return null;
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
  if (known.text.length === size && known.matchesAt(bytes, start)) return known;
  const key = new Key(latin1Slice.call(bytes, start, end), slot);
  recentKeys[slot] = key;
  return key;
}
