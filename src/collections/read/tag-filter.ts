import { tagOf } from "../hash.ts";

/** About one missing key in this many passes the filter. */
const BITS_PER_ENTRY = 16;
/** The top 23 bits of a tag depend on the hash. */
const MAX_LOG_BITS = 23;
/** The filter is built after `entries / ENTRIES_PER_LOOKUP` lookups, by which time it would have paid for itself. */
const ENTRIES_PER_LOOKUP = 16;

/**
 * A bit set of the tags in a layer's hash table. Most lookups miss in a layer, and the filter answers them from an eighth
 * of the memory, which stays in the processor's caches. It is built once the layer has been probed often enough.
 */
export class TagFilter {
  readonly #index: Int32Array;
  readonly #shift: number;
  #untilBuilt: number;
  #bits: Int32Array | null = null;

  constructor(index: Int32Array, entries: number) {
    this.#index = index;
    this.#shift = Math.clz32(Math.min(Math.max(entries * BITS_PER_ENTRY, 31), 2 ** MAX_LOG_BITS - 1));
    this.#untilBuilt = Math.ceil(entries / ENTRIES_PER_LOOKUP);
  }

  mayHave(hash: number): boolean {
    const bits = this.#bits;
    if (bits === null) {
      if (this.#untilBuilt-- === 0) this.#build();
      return true;
    }
    // The memory was released. Let the lookup proceed, so that the table throws.
    if (this.#index.length === 0) return true;
    const bit = tagOf(hash) >>> this.#shift;
    return (bits[bit >>> 5]! & (1 << bit)) !== 0;
  }

  #build(): void {
    const index = this.#index;
    const bits = new Int32Array(1 << (32 - 5 - this.#shift));
    for (let word = 1; word < index.length; word += 2) {
      const bit = index[word]! >>> this.#shift;
      bits[bit >>> 5]! |= 1 << bit;
    }
    this.#bits = bits;
  }
}
