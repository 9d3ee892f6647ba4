import { Gathered } from "../../codec/wire/parts.ts";
import * as f from "../format.ts";
import { type Cursor, checkNotReleased, Items } from "../read/cursor.ts";
import { AreaBuilder, MAX_CHUNK_BYTES, moveInto, tooLarge } from "./area-builder.ts";

/** Bytes to copy between two yields. */
const BYTES_PER_STEP = 1 << 20;
/** Up to this size, a loop is faster than creating a view for a native copy. */
const MAX_LOOPED_BYTES = 48;
const PADDING = new Uint8Array(f.BUFFER_ALIGNMENT);
const NO_OFFSETS = new Uint32Array(0);

/**
 * Lays out an `Area` whose items stay where they are, so that they are copied only once: into a store, or by `copyOf`.
 * Items that are adjacent in their source become one range.
 */
export class RangeArea {
  count = 0;
  /** The size of all items that were added. */
  bytes = 0;
  readonly #alignment: number;
  readonly #sources: Uint8Array[] = [PADDING];
  readonly #sourceNumbers = new Map<Uint8Array, number>();
  /** Holds the items that have no lasting source. */
  readonly #copies = new AreaBuilder();
  /** Each item's source, start and length. Source 2n is `#sources[n]`, and 2n + 1 is chunk n of `#copies`, which may move. */
  #items = new Uint32Array(12);

  /** Items start at multiples of `alignment`. */
  constructor(alignment = 1) {
    this.#alignment = alignment;
  }

  /** Adds the bytes `[start, end)` of `source`, which must not change, as an item. Returns its number. */
  add(source: Uint8Array, start = 0, end: number = source.length): number {
    let number = this.#sourceNumbers.get(source);
    if (number === undefined) {
      number = this.#sources.push(source) - 1;
      this.#sourceNumbers.set(source, number);
    }
    return this.#push(2 * number, start, end - start);
  }

  /** Adds a copy of the first `length` bytes of `source` as an item. */
  addCopy(source: DataView, length: number): void {
    const copies = this.#copies;
    copies.addCopy(source, 0, length);
    this.#push(2 * copies.chunkNumbers[copies.count - 1]! + 1, copies.offsets[copies.count - 1]!, length);
  }

  #push(source: number, start: number, length: number): number {
    if (this.count === f.MAX_ENTRIES || length >= 2 ** 32) throw tooLarge();
    const at = 3 * this.count;
    if (at === this.#items.length) this.#items = moveInto(new Uint32Array(2 * at), this.#items);
    this.#items[at] = source;
    this.#items[at + 1] = start;
    this.#items[at + 2] = length;
    this.bytes += Math.ceil(length / this.#alignment) * this.#alignment;
    return this.count++;
  }

  /** Returns a function that moves a cursor to an item. No item can be added later. */
  opener(): (cursor: Cursor, item: number) => void {
    const items = this.#items;
    const all = new Items([NO_OFFSETS, PADDING, this.#allSources()]);
    return (cursor, item) => cursor.openAt(all, this.#sourceOf(item), items[3 * item + 1]!);
  }

  #allSources(): Uint8Array[] {
    return [...this.#sources, ...this.#copies.chunks];
  }

  #sourceOf(item: number): number {
    const source = this.#items[3 * item]!;
    return (source >> 1) + (source & 1) * this.#sources.length;
  }

  /** No item can be added later. */
  area(): f.Area<Gathered> {
    const items = this.#items;
    const offsets = new Uint32Array(this.count);
    const chunkNumbers = new Uint8Array(this.count);
    const sources = this.#allSources();
    const chunks: Gathered[] = [];
    for (let item = 0; item < this.count;) {
      const ranges = new Uint32Array((this.#alignment === 1 ? 3 : 6) * (this.count - item));
      let used = 0;
      let size = 0;
      const append = (source: number, start: number, length: number) => {
        const isAdjacent = used > 0 && ranges[used - 3] === source && ranges[used - 2]! + ranges[used - 1]! === start;
        if (!isAdjacent) {
          ranges[used] = source;
          ranges[used + 1] = start;
          used += 3;
        }
        ranges[used - 1]! += length;
        size += length;
      };
      do {
        offsets[item] = size;
        chunkNumbers[item] = chunks.length;
        append(this.#sourceOf(item), items[3 * item + 1]!, items[3 * item + 2]!);
        if (size % this.#alignment > 0) append(0, 0, this.#alignment - (size % this.#alignment));
      } while (++item < this.count && size + items[3 * item + 2]! <= MAX_CHUNK_BYTES);
      if (chunks.push(new Gathered(sources, ranges.subarray(0, used), size)) > f.MAX_CHUNKS) throw tooLarge();
    }
    return [offsets, chunkNumbers, chunks];
  }
}

/** @throws if the memory of a source has been released */
export function checkSources([, , chunks]: f.Area<Gathered>): void {
  for (const source of chunks[0]?.sources ?? []) checkNotReleased(source);
}

/** Copies an area into private memory. Yields between steps. */
export function* copyOf([offsets, chunkNumbers, gathered]: f.Area<Gathered>): Generator<void, f.Area> {
  const chunks: Uint8Array[] = [];
  for (const chunk of gathered) {
    const bytes = new Uint8Array(chunk.length);
    for (const at = { range: 0, p: 0 }; copyStep(chunk, bytes, at);) yield;
    chunks.push(bytes);
  }
  return [offsets, chunkNumbers, chunks];
}

/** Returns whether ranges are left. */
function copyStep({ sources, ranges }: Gathered, target: Uint8Array, at: { range: number; p: number }): boolean {
  let { range, p } = at;
  for (const limit = p + BYTES_PER_STEP; range < ranges.length && p < limit; range += 3) {
    const source = sources[ranges[range]!]!;
    const start = ranges[range + 1]!;
    const length = ranges[range + 2]!;
    if (source.length === 0) checkNotReleased(source);
    if (length > MAX_LOOPED_BYTES) target.set(source.subarray(start, start + length), p);
    else for (let i = 0; i < length; i++) target[p + i] = source[start + i]!;
    p += length;
  }
  at.range = range;
  at.p = p;
  return range < ranges.length;
}
