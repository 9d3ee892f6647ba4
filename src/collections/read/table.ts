import { partitionPoint } from "../../base/arrays/binary-search.ts";
import type { ReaderOptions } from "../../codec/classes/resolver.ts";
import type { DecoderOptions } from "../../codec/decoder.ts";
import type { FromStore } from "../../codec/wire/parts.ts";
import { DELETED, type Layout, MAX_TAIL_BYTES, MAX_TAIL_ENTRIES } from "../format.ts";
import { CHUNK_MASK, firstSlot, hashOf, MAX_PROBE_COST, MISMATCH_COST, tagOf } from "../hash.ts";
import type { Key } from "../keys.ts";
import { checkNotReleased, failReleased, Items } from "./cursor.ts";
import { byteLengthOf, sizeHint, sizeOf } from "./layout.ts";
import { ValueReader } from "./value-reader.ts";

const NO_INDEX = new Int32Array(2);
const NO_POSITIONS = new Uint32Array(0);

/** The entries of one `Layout`: a whole collection, or one layer of changes. Several versions may share a table. */
export class Table {
  readonly layout: Layout;
  readonly options: DecoderOptions | undefined;
  readonly items: Items;
  readonly seed: number;
  readonly reader: ValueReader;
  /** See `Layout`. They are empty for a base. */
  readonly positions: Uint32Array;
  readonly removed: Uint32Array;
  readonly hidden: number;
  /** False for a base and for its slices. */
  readonly isLayer: boolean;
  /** Whether it is small enough to be a tail. */
  readonly isSmallLayer: boolean;
  /** Null for a base. */
  readonly filter: TagFilter | null;
  /** The stores that this table was read from or put into. A tail has none, because no other version shares it. */
  stores: readonly string[];
  /** Whether a store holds this table as a `Part`, which other versions can share. */
  isPart = false;
  readonly #index: Int32Array;
  /** Where `find` last found a key. */
  #slot = 0;
  #byteLength: number | undefined;
  /** The item numbers sorted by address. Built only once a search finds that the items are not in address order. */
  #byAddress: Uint32Array | undefined;

  /** `layout` must have been checked. */
  constructor(layout: Layout, options: (DecoderOptions & ReaderOptions & FromStore) | undefined) {
    this.layout = layout;
    this.options = options;
    this.items = new Items(layout.entries);
    this.seed = layout.seed ?? 0;
    this.reader = new ValueReader(layout, options);
    if (options?.checksClasses) this.reader.checkClasses();
    this.positions = layout.positions ?? NO_POSITIONS;
    this.removed = layout.removed ?? NO_POSITIONS;
    this.hidden = sizeHint(layout.hidden);
    this.isLayer = layout.positions !== undefined && layout.slice !== true;
    this.isSmallLayer = this.isLayer && this.items.count <= MAX_TAIL_ENTRIES && this.byteLength <= MAX_TAIL_BYTES;
    this.stores = options?.store === undefined || this.isSmallLayer ? [] : [options.store];
    this.#index = layout.index ?? NO_INDEX;
    this.filter = layout.positions === undefined ? null : new TagFilter(this.#index, this.items.count);
  }

  get byteLength(): number {
    this.#byteLength ??= byteLengthOf(this.layout);
    return this.#byteLength;
  }

  /** The size of the entries with their large buffers. */
  get entryBytes(): number {
    return sizeOf(this.layout.entries[2]) + sizeOf(this.layout.buffers?.[2] ?? []);
  }

  addStore(store: string): void {
    if (!this.stores.includes(store)) this.stores = [...this.stores, store];
  }

  /** Call before using `positions` or `removed`, which look empty once released. @throws if they are released */
  checkMemory(): void {
    // Checking the index is enough: it is the largest list, so it is in shared memory if any of them is.
    checkNotReleased(this.layout.index ?? this.items.offsets);
  }

  /**
   * Returns the reader at the value, or null if the key is missing. Pass `hash` only to share it among tables:
   * JavaScriptCore compiles a lookup a third slower if the caller computes it.
   */
  find(key: Key, hash = hashOf(key, this.seed)): ValueReader | null {
    const index = this.#index;
    if (index.length === 0) failReleased(index);
    const tag = tagOf(hash);
    let slot = firstSlot(hash, index.length);
    for (let left = MAX_PROBE_COST; left > 0; left--) {
      const word = index[slot + 1]!;
      if (word === 0) break;
      if ((word & ~CHUNK_MASK) === tag) {
        this.reader.openAt(this.items, word & CHUNK_MASK, index[slot]! >>> 0);
        this.#slot = slot;
        if (this.reader.matchKey(key)) return this.reader;
        left -= MISMATCH_COST;
      }
      slot = slot + 2 === index.length ? 0 : slot + 2;
    }
    return null;
  }

  /** Whether the entry whose key was just read is a tombstone. */
  isAtTombstone(): boolean {
    const { bytes, p, end } = this.reader;
    return p < end && bytes[p] === DELETED;
  }

  /** Returns the number of the item that `find` has just found. The hash table has only its address. */
  foundItem(): number {
    const slot = this.#slot;
    const { count } = this.items;
    const address = (this.#index[slot + 1]! & CHUNK_MASK) * 2 ** 32 + (this.#index[slot]! >>> 0);
    const order = this.#byAddress;
    const at = partitionPoint(count, i => this.#addressOf(order?.[i] ?? i) >= address);
    const item = order?.[at] ?? at;
    if (at < count && this.#addressOf(item) === address) return item;
    if (order !== undefined) this.reader.fail("its hash table points to no entry");
    this.#byAddress = Uint32Array.from({ length: count }, (_, i) => i).sort(
      (a, b) => this.#addressOf(a) - this.#addressOf(b),
    );
    return this.foundItem();
  }

  /** Whether the items' bytes are out of order, as they are if the source repeated a key. Scans all items. */
  isScattered(): boolean {
    for (let i = 1; i < this.items.count; i++) if (this.#addressOf(i) < this.#addressOf(i - 1)) return true;
    return false;
  }

  #addressOf(item: number): number {
    return this.items.chunkNumbers[item]! * 2 ** 32 + this.items.offsets[item]!;
  }
}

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
class TagFilter {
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
