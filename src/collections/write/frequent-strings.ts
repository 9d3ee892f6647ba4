import * as f from "../format.ts";
import { AreaBuilder } from "./area-builder.ts";
import { ByteWriter } from "./byte-writer.ts";

/** The table starts with 2^9 slots, and grows fourfold whenever it has seen half as many new strings as it has slots. */
const MIN_SLOT_BITS = 9;
const MAX_SLOT_BITS = 15;
/** The table is allocated only after this many strings, because a small collection gains too little from it. */
const STRINGS_BEFORE_TABLE = 64;
/** Occurrences that make a string frequent. Two are not enough: a unique string often occurs twice in one record. */
const MIN_OCCURRENCES = 3;
const MAX_TOTAL_BYTES = 1 << 20;

/**
 * Finds the strings that occur repeatedly, in one pass and in bounded memory. It works on encoded bytes, because
 * retaining a JavaScript string could retain the whole input that it was sliced from.
 */
export class FrequentStrings {
  readonly items: AreaBuilder = new AreaBuilder();
  readonly #writer = new ByteWriter();
  /** Direct-mapped. A slot has a hash, then the occurrences so far, or `MIN_OCCURRENCES` + the string's number. */
  #slots: Int32Array | null = null;
  #slotBits = 0;
  #untilGrowth = STRINGS_BEFORE_TABLE;
  #totalBytes = 0;

  /**
   * Returns the number of the string that `source` has encoded at `[start, end)`, or -1 if it is not frequent. The
   * occurrence is counted only if `counts` is set.
   */
  numberOf(source: ByteWriter, start: number, end: number, counts: boolean): number {
    if (end - start < 2 || end - start > f.MAX_FREQUENT_STRING_BYTES) return -1;
    if (this.#untilGrowth === 0) this.#grow();
    const slots = this.#slots;
    if (slots === null) {
      this.#untilGrowth--;
      return -1;
    }
    const hash = hashBytes(source, start, end);
    const slot = (hash >>> (32 - this.#slotBits)) * 2;
    const state = slots[slot + 1]!;
    const isKnown = slots[slot] === hash;
    if (!isKnown && this.#untilGrowth > 0) this.#untilGrowth--;
    if (state >= MIN_OCCURRENCES) {
      return isKnown && this.#matches(state - MIN_OCCURRENCES, source.bytes, start, end) ? state - MIN_OCCURRENCES : -1;
    }
    if (!counts) return -1;
    const occurrences = isKnown ? state + 1 : 1;
    slots[slot] = hash;
    if (occurrences < MIN_OCCURRENCES) {
      slots[slot + 1] = occurrences;
      return -1;
    }
    if (this.items.count === f.MAX_FREQUENT_STRINGS || this.#totalBytes > MAX_TOTAL_BYTES) return -1;
    slots[slot + 1] = MIN_OCCURRENCES + this.items.count;
    return this.#add(source.bytes.subarray(start, end));
  }

  /** Gives the next number to a string of another table. An empty one is a placeholder, and is never found. */
  adopt(text: string): void {
    const end = this.#writer.writeString(text, 1);
    const hash = hashBytes(this.#writer, 1, end);
    const number = this.#add(this.#writer.bytes.subarray(1, end));
    if (text === "") return;
    const slot = () => (hash >>> (32 - this.#slotBits)) * 2;
    while (this.#slots === null || (this.#slots[slot() + 1] !== 0 && this.#slotBits < MAX_SLOT_BITS)) this.#grow();
    this.#slots[slot()] = hash;
    this.#slots[slot() + 1] = MIN_OCCURRENCES + number;
  }

  /** The top bits of a hash are its slot, so the strings of a smaller table don't collide in a larger one. */
  #grow(): void {
    const old = this.#slots ?? [];
    const bits = this.#slots === null ? MIN_SLOT_BITS : this.#slotBits + 2;
    const slots = new Int32Array(2 << bits);
    for (let i = 0; i < old.length; i += 2) {
      if (old[i + 1] === 0) continue;
      const slot = (old[i]! >>> (32 - bits)) * 2;
      slots[slot] = old[i]!;
      slots[slot + 1] = old[i + 1]!;
    }
    this.#slots = slots;
    this.#slotBits = bits;
    this.#untilGrowth = bits === MAX_SLOT_BITS ? -1 : 1 << (bits - 1);
  }

  #add(encoded: Uint8Array): number {
    const writer = this.#writer;
    writer.ensure(1, encoded.length);
    writer.bytes.set(encoded, 1);
    this.#totalBytes += encoded.length;
    const end = writer.close(1, 1 + encoded.length);
    return this.items.add(writer.bytes.subarray(0, end));
  }

  // An encoded string starts with its length, so a match of all its bytes can't be a prefix of a longer string.
  #matches(number: number, bytes: Uint8Array, start: number, end: number): boolean {
    const { chunks, chunkNumbers, offsets } = this.items;
    const chunk = chunks[chunkNumbers[number]!]!;
    let p = offsets[number]!;
    p += chunk[p]! < 0x80 ? 1 : 2;
    for (let i = start; i < end; i++) if (chunk[p++] !== bytes[i]) return false;
    return true;
  }
}

function hashBytes({ bytes, view }: ByteWriter, start: number, end: number): number {
  const last = end - 4;
  // A string has at least two bytes. Longer ones end with a word that may overlap the one before it.
  const tail = last < start ? view.getUint16(start, true) | (bytes[end - 1]! << 16) : view.getInt32(last, true);
  let hash = 0;
  for (let p = start; p < last; p += 4) hash = Math.imul((hash ^ (hash >>> 15)) + view.getInt32(p, true), 0x2c1b3c6d);
  hash = Math.imul(hash ^ (hash >>> 15) ^ tail, 0x297a2d39);
  return Math.imul(hash ^ (hash >>> 15), 0x2c1b3c6d);
}
