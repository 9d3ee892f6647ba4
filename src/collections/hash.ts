// The hash table of maps and sets: open addressing with linear probing. A slot has two words: the entry's offset, and
// its chunk number combined with 24 bits of the key's hash. The second word of an empty slot is 0.

import type { Key, ScalarKey } from "./keys.ts";

/** Limits the work of one lookup. Each slot costs 1, and each failed key comparison costs `MISMATCH_COST` more. */
export const MAX_PROBE_COST = 1024;
export const MISMATCH_COST = 8;
export const CHUNK_MASK = 0xff;

const double = new Float64Array(1);
const doubleUnits = new Uint16Array(double.buffer);
const NAN_HASH = 1;
const FINAL_MULTIPLIER = 0x2c1b3c6d;

/**
 * The seed is random and is also the multiplier. With a fixed multiplier, as in FNV or MurmurHash, there are keys that
 * collide under every seed.
 */
export function hashOf(key: Key, seed: number): number {
  let hash = seed;
  if (typeof key === "number") {
    // NaN has many bit patterns. Adding 0 turns -0 into 0.
    if (Number.isNaN(key)) return NAN_HASH;
    double[0] = key + 0;
    for (let i = 0; i < 4; i++) hash = mix(hash ^ doubleUnits[i]!, seed);
  } else if (typeof key === "object") {
    hash = hashElements(key, seed);
  } else {
    const text = typeof key === "string" ? key : key.toString(16);
    for (let i = 0; i < text.length; i++) hash = mix(hash ^ text.charCodeAt(i), seed);
  }
  return mix(hash, FINAL_MULTIPLIER);
}

/** The hash of the string whose ASCII codes are at `[start, end)`. */
export function hashOfAscii(bytes: Uint8Array, start: number, end: number, seed: number): number {
  let hash = seed;
  for (let p = start; p < end; p++) hash = mix(hash ^ bytes[p]!, seed);
  return mix(hash, FINAL_MULTIPLIER);
}

function hashElements(elements: readonly ScalarKey[], seed: number): number {
  let hash = seed;
  for (const element of elements) {
    // "a" and 10n have the same hash under every seed. Mix in the type, or 2^n arrays of n elements collide.
    hash = mix(hash ^ (typeof element === "string" ? 1 : typeof element === "number" ? 2 : 3), seed);
    hash = mix(hash ^ hashOf(element, seed), seed);
  }
  return hash;
}

function mix(word: number, multiplier: number): number {
  const product = Math.imul(word, multiplier);
  return product ^ (product >>> 15);
}

/** The position of the slot where probing starts, in a table of `words` words. */
export function firstSlot(hash: number, words: number): number {
  return ((hash >>> 1) % (words >> 1)) << 1;
}

/** The part of a hash that a slot stores; never 0. The multiplication makes it differ between neighbouring slots. */
export function tagOf(hash: number): number {
  return (Math.imul(hash, 0x297a2d39) & ~CHUNK_MASK) | 0x100;
}
