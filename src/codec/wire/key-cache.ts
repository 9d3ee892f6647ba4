import { asciiSlot, isAsciiAt, latin1Slice } from "./text.ts";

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
}

/** Cached ASCII keys by hash. A collision overwrites the slot. Unused slots hold the empty key. */
export const recentKeys: Key[] = new Array(SLOTS).fill(new Key("", 0));

/** Dummy keys, indexed by an object's key count modulo 16, whose `next` predicts that object's first key. */
export const keyHeads: readonly Key[] = Array.from({ length: 16 }, () => new Key("", 0));

/** Returns the cached key for bytes `[start, end)`, adding it if needed; null if it is not ASCII or too long. */
export function findKey(bytes: Uint8Array, start: number, end: number): Key | null {
  const size = end - start;
  if (size > MAX_KEY_BYTES) return null;
  const slot = asciiSlot(bytes, start, end, SLOTS);
  if (slot < 0) return null;
  const known = recentKeys[slot]!;
  if (known.text.length === size && isAsciiAt(known.text, bytes, start)) return known;
  const key = new Key(latin1Slice.call(bytes, start, end), slot);
  recentKeys[slot] = key;
  return key;
}
