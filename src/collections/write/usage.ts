import * as f from "../format.ts";
import { Items } from "../read/cursor.ts";
import { ValueReader } from "../read/value-reader.ts";
import { CopyLimit } from "./entry-copier.ts";

/** Once this share of a table's strings or shapes is unused, its entries are rewritten to free their numbers. */
const MAX_UNUSED_SHARE = 1 / 2;

/**
 * Finds the entries of a base that the next base can contain unchanged, and the strings and shapes that they use. Only
 * those may be carried over, because a merge must leave nothing of a deleted entry behind.
 */
export class Usage {
  /** These have a 1 at the number of each such item, string or shape. */
  readonly canKeep: Uint8Array;
  readonly strings: Uint8Array;
  readonly shapes: Uint8Array;
  readonly #reader: ValueReader;
  readonly #entries: Items;
  readonly #limit: CopyLimit;
  readonly #hasRefs: boolean;

  constructor(source: f.Layout) {
    this.#reader = new ValueReader(source, undefined);
    this.#entries = new Items(source.entries);
    this.#limit = new CopyLimit(source);
    this.#hasRefs = source.refs !== undefined;
    this.canKeep = new Uint8Array(this.#entries.count);
    this.strings = new Uint8Array(source.strings?.[0].length ?? 0);
    this.shapes = new Uint8Array(source.shapes?.[0].length ?? 0);
  }

  /** Scans an entry that the next base will have. @throws DecodeError if it is damaged */
  add(item: number): void {
    const reader = this.#reader;
    reader.open(this.#entries, item);
    this.#limit.spend(reader.end - reader.p, reader);
    const { end } = reader;
    // Containers need no recursion, because their contents follow their headers.
    for (; this.#passScalars(); reader.end = end) if (!this.#passHeader(reader.peek())) return;
    reader.expectEnd();
    this.canKeep[item] = 1;
  }

  /** Skips values of a fixed size. Returns whether anything else follows. */
  #passScalars(): boolean {
    const { strings } = this;
    const { bytes, end } = this.#reader;
    let { p } = this.#reader;
    for (let size = 0; p < end; p += size) {
      const tag = bytes[p]!;
      size = f.FIXED_SIZES[tag]!;
      if (size === 0) break;
      if ((tag & ~f.TAG_PAYLOAD) !== f.FREQUENT_STRING) continue;
      const number = ((tag & f.TAG_PAYLOAD) << 8) | bytes[p + 1]!;
      if (number >= strings.length) this.#reader.fail(`it has no frequent string ${number}`);
      strings[number] = 1;
    }
    this.#reader.p = p;
    return p < end;
  }

  /** Moves into a container, or past another value. Returns false if the entry has to be rewritten. */
  #passHeader(tag: number): boolean {
    const reader = this.#reader;
    reader.enter();
    if (tag === f.RECORD) {
      const number = reader.readVarint();
      reader.skipOffsets(reader.shape(number).names.length);
      this.shapes[number] = 1;
    } else if (tag === f.ARRAY || tag === f.FROZEN_ARRAY) {
      reader.skipOffsets(reader.readLength());
    } else if (tag === f.OBJECT) {
      // Its names may have become common enough for a shape.
      return reader.p === reader.end;
    } else if (tag !== f.SHARING) {
      // Refs and buffers get new numbers.
      if (tag === f.MESSAGE && (this.#hasRefs || reader.readVarint() >>> 1 > 0)) return false;
      reader.p = reader.end;
    }
    return true;
  }

  isWorthKeeping(): boolean {
    const isInUse = (used: Uint8Array) => used.filter(each => each === 0).length <= used.length * MAX_UNUSED_SHARE;
    return this.canKeep.includes(1) && isInUse(this.strings) && isInUse(this.shapes);
  }
}
