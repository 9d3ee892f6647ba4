import { fillRandom } from "../../runtime/values/random.ts";
import type { Area } from "../format.ts";
import { CHUNK_MASK, firstSlot, MAX_PROBE_COST, MISMATCH_COST, tagOf } from "../hash.ts";
import { isSameKey, type Key } from "../keys.ts";
import { free } from "./byte-writer.ts";

/** The keys of a collection that is being built. */
export interface Keys {
  readonly count: number;
  keyAt(entry: number): Key;
  hashAt(entry: number, seed: number): number;
}

/** Number of keys to process between two yields. */
export const KEYS_PER_STEP = 1 << 12;

/** Slots per entry. At this load, a lookup that succeeds reads 2.5 slots on average. */
const SLOTS_PER_ENTRY = 4 / 3;
/** A 32-bit hash fills the largest tables unevenly under every seed, so each retry also lowers the load. */
const GROWTH_PER_RETRY = 1.125;

/** A hash table under construction. Its slots hold entry numbers until `finish` replaces them with addresses. */
export class IndexBuilder {
  readonly seed: number;
  /**
   * Resolves duplicate keys; null if there are none. As in a Map, a key keeps its first position and its last value. So
   * the element at a key's first entry is the number of its last entry, and those at its other entries are `~first`.
   */
  winners: Int32Array<ArrayBuffer> | null = null;
  readonly #keys: Keys;
  readonly #slots: Int32Array<ArrayBuffer>;

  private constructor(keys: Keys, seed: number, slots: number) {
    this.#keys = keys;
    this.seed = seed;
    this.#slots = new Int32Array(2 * (Math.floor(slots) + 1));
  }

  /** Inserts all keys, and yields between steps. */
  static *build(keys: Keys, newSeed = randomSeed, slotsPerEntry = SLOTS_PER_ENTRY): Generator<void, IndexBuilder> {
    // Lookups stop at `MAX_PROBE_COST`, so retry with another seed if any key needs more probes than that.
    for (let slots = keys.count * slotsPerEntry; ; slots *= GROWTH_PER_RETRY) {
      const builder = new IndexBuilder(keys, newSeed() | 1, slots);
      for (let start = 0; builder.#insertRange(start, Math.min(start + KEYS_PER_STEP, keys.count));) {
        start += KEYS_PER_STEP;
        if (start >= keys.count) return builder;
        yield;
      }
      builder.discard();
    }
  }

  #insertRange(start: number, end: number): boolean {
    for (let entry = start; entry < end; entry++) if (!this.#insert(entry)) return false;
    return true;
  }

  #insert(entry: number): boolean {
    const slots = this.#slots;
    const keys = this.#keys;
    const hash = keys.hashAt(entry, this.seed);
    const tag = tagOf(hash);
    let slot = firstSlot(hash, slots.length);
    for (let left = MAX_PROBE_COST; left > 0; left--) {
      if (slots[slot + 1] === 0) {
        slots[slot] = entry;
        slots[slot + 1] = tag;
        return true;
      }
      if (slots[slot + 1] === tag) {
        if (isSameKey(keys.keyAt(slots[slot]!), keys.keyAt(entry))) return this.#replace(slots[slot]!, entry);
        left -= MISMATCH_COST;
      }
      slot = slot + 2 === slots.length ? 0 : slot + 2;
    }
    return false;
  }

  #replace(first: number, repeat: number): true {
    this.winners ??= countTo(this.#keys.count);
    this.winners[first] = repeat;
    this.winners[repeat] = ~first;
    return true;
  }

  /** Frees the table. */
  discard(): void {
    free(this.#slots);
  }

  /** Returns the finished table. `entries` must be numbered as the keys were. */
  finish([offsets, chunkNumbers]: Area<unknown>): Int32Array {
    const slots = this.#slots;
    for (let slot = 0; slot < slots.length; slot += 2) {
      if (slots[slot + 1] === 0) continue;
      const entry = slots[slot]!;
      slots[slot] = offsets[entry]!;
      slots[slot + 1]! |= chunkNumbers[entry]! & CHUNK_MASK;
    }
    return slots;
  }
}

function countTo(count: number): Int32Array<ArrayBuffer> {
  const numbers = new Int32Array(count);
  for (let i = 0; i < count; i++) numbers[i] = i;
  return numbers;
}

/** Returns `seed` first. The later seeds depend only on it, so that every machine builds the same table. */
export function seedsFrom(seed: number): () => number {
  let attempts = 0;
  return () => seed + Math.imul(attempts++, 0x9e3779b2);
}

function randomSeed(): number {
  return fillRandom(new Int32Array(1))[0]!;
}
