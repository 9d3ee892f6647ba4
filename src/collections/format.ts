// The stored form of a collection. docs/internals/format.md specifies it.

/** The latest version. A collection is written as version 1 unless it uses something that only version 2 has. */
export const VERSION = 2;

/** The module specifier under which messages refer to the collection classes. */
export const MODULE = "plasmid-store/collections";

// Every value starts with a tag. The first three ranges have six bits of payload in the tag itself.
export const SMALL_INT = 0x00;
export const SHORT_ASCII = 0x40;
export const FREQUENT_STRING = 0x80;
export const TAG_PAYLOAD = 0x3f;

export const NULL = 0xc0;
export const UNDEFINED = 0xc1;
export const FALSE = 0xc2;
export const TRUE = 0xc3;
export const INT16 = 0xc4;
export const INT32 = 0xc5;
export const FLOAT64 = 0xc6;
export const BIGINT64 = 0xc7;
export const DATE = 0xc8;
/** A tombstone, which replaces the value in a layer of changes. This and the next two tags need version 2. */
export const DELETED = 0xc9;
/** Read like `DATE`. Only releases before 0.10 wrote this, `FROZEN_ARRAY` and `IS_FROZEN`. */
export const FROZEN_DATE = 0xca;
/** Followed by the number of one of the objects that a `SHARING` lists. */
export const SHARED = 0xcb;

// These tags are followed by the size of their payload, so that a reader can skip any value in constant time.
export const ASCII = 0xe0;
export const UTF8 = 0xe1;
export const UTF16 = 0xe2;
export const BIGINT = 0xe3;
export const ARRAY = 0xe4;
export const RECORD = 0xe5;
export const OBJECT = 0xe6;
export const MESSAGE = 0xe7;
/** This and the next tag need version 2. */
export const FROZEN_ARRAY = 0xe8;
/** The value of an entry, followed by the objects that occur in it more than once. */
export const SHARING = 0xe9;
/** A key that is an array. Version 2. */
export const ARRAY_KEY = 0xf0;

/** The size of a value in bytes, including its tag, by tag. It is 0 if a size follows the tag, or the tag is unknown. */
export const FIXED_SIZES: Uint8Array = Uint8Array.from({ length: 256 }, (_, tag) => {
  if (tag < SHORT_ASCII) return 1;
  if (tag < FREQUENT_STRING) return 1 + (tag & TAG_PAYLOAD);
  if (tag < NULL) return 2;
  return [1, 1, 1, 1, 3, 5, 9, 9, 9, 1, 9, 2][tag - NULL] ?? 0;
});

// The traits of an object that is not plain. They precede the names in its shape or in an `OBJECT`. Version 2.
export const IS_FROZEN = 1;
export const HAS_NO_PROTOTYPE = 2;
export const HAS_CLASS = 4;

/** A value that repeats more objects than this is written as one message. */
export const MAX_SHARED = 256;

/** Arrays and records store the offset of every 16th element, so that reaching one skips at most 15 others. */
export const STRIDE_BITS = 4;
/** Containers nest at most this deep. Deeper parts of a value are embedded as codec messages. */
export const MAX_DEPTH = 64;

// These limits bound the memory that each reader spends on caches.
export const MAX_FREQUENT_STRINGS = 1 << 14;
export const MAX_FREQUENT_STRING_BYTES = 256;
export const MAX_SHAPES = 1 << 12;
export const MAX_SHAPE_BYTES = 1 << 14;

/** A value in the heap takes about this many times its stored size. */
export const HEAP_BYTES_PER_BYTE = 4;

export const MAX_ENTRIES = 1 << 28;
export const MAX_ENTRY_BYTES = 1 << 30;
export const MAX_CHUNKS = 256;
/** The large buffers of embedded messages start at multiples of this. */
export const BUFFER_ALIGNMENT = 64;
/** Maximum number of tables per version. Writers stay far below it, because layer sizes decrease geometrically. */
export const MAX_TABLES = 64;
// A version's last layer is called its *tail* while it is within these limits, and is stored inline in the version's
// object. The limits are a trade-off: each update decodes and copies the tail, but storing a full tail as a separate
// part costs as much as several updates. The arrays of a larger tail would be leased instead of copied.
export const MAX_TAIL_ENTRIES = 32;
export const MAX_TAIL_BYTES = 1 << 15;

/**
 * A numbered sequence of byte strings, spread over chunks so that it can exceed the size limit of one buffer. Item `i`
 * starts at `offsets[i]` of `chunks[chunkNumbers[i]]`.
 */
export type Area<Chunk = Uint8Array> = readonly [
  offsets: Uint32Array,
  chunkNumbers: Uint8Array,
  chunks: readonly Chunk[],
];

/** The data of a collection, as the codec writes it. Parts that would be empty are left out. */
export interface Layout<Chunk = Uint8Array> {
  readonly version: number;
  /** The entries, in iteration order. */
  readonly entries: Area<Chunk>;
  /** The hash table of a map or set. */
  readonly index?: Int32Array;
  readonly seed?: number;
  readonly sorted?: boolean;
  /** Strings that occur in many values. */
  readonly strings?: Area;
  /** The property names of records. */
  readonly shapes?: Area;
  /** The large buffers of embedded messages. */
  readonly buffers?: Area<Chunk>;
  /** The store refs of embedded messages. */
  readonly refs?: readonly unknown[];
  /** In a layer: the position of each of its entries in the new version. The remaining entries are tombstones. */
  readonly positions?: Uint32Array;
  /** In a layer: the positions in the previous version of the entries that it replaces or deletes. */
  readonly removed?: Uint32Array;
  /** In a layer: about how many bytes those entries take, with the objects that their refs hold. */
  readonly hidden?: number;
  /** In a layer: set if it only appends entries, and so counts as a slice of the base. */
  readonly slice?: boolean;
}

/** A collection whose tables are objects of their own in a store: a base, and then layers of changes. */
export interface Layered {
  readonly version: number;
  readonly parts: readonly Layout[];
  /** Set if a merge did not fit into the store. The merge is retried once the changes reach this size. */
  readonly retryAt?: number;
}

/** The number of offsets that precede the elements of an array or record. */
export function offsetCount(elements: number): number {
  return elements === 0 ? 0 : (elements - 1) >>> STRIDE_BITS;
}
