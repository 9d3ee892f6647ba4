import { InvalidArgumentError } from "../../base/errors.ts";
import { noteGarbage } from "../../gc/thread.ts";
import * as f from "../format.ts";
import { copyBytes, free } from "./byte-writer.ts";

/** The first chunk doubles up to this size. Later ones never move, so that building needs no second copy of the data. */
const MAX_MOVED_BYTES = 1 << 20;
/** Each chunk costs a reader some microseconds, so there should be few. Unused pages at its end are never touched. */
const MIN_CHUNK_BYTES = 1 << 24;
export const MAX_CHUNK_BYTES = 1 << 30;
/** Estimated garbage per item from iterators, promises and views. */
const ITEM_GARBAGE_BYTES = 200;

/** Appends items to an `Area`. */
export class AreaBuilder {
  count = 0;
  /** The size of all items that were added. */
  bytes = 0;
  offsets: Uint32Array<ArrayBuffer> = new Uint32Array(0);
  chunkNumbers: Uint8Array<ArrayBuffer> = new Uint8Array(0);
  readonly chunks: Uint8Array[] = [];
  /** The number of bytes in use in each chunk. */
  readonly #used: number[] = [];
  readonly #alignment: number;
  #lastView: DataView | null = null;

  /** Items start at multiples of `alignment`. */
  constructor(alignment = 1) {
    this.#alignment = alignment;
  }

  /** Copies an item into the area, and returns its number. */
  add(item: Uint8Array): number {
    const offset = this.#append(item.length);
    this.chunks[this.chunks.length - 1]!.set(item, offset);
    // The original of a streamed item is garbage now.
    noteGarbage(item.length * f.HEAP_BYTES_PER_BYTE + ITEM_GARBAGE_BYTES);
    return this.count - 1;
  }

  /** Adds the bytes `[start, end)` of `source` as an item, without allocating. */
  addCopy(source: DataView, start: number, end: number): void {
    const offset = this.#append(end - start);
    copyBytes(source, start, this.lastView, offset, end - start);
  }

  get lastView(): DataView {
    this.#lastView ??= new DataView(this.chunks.at(-1)!.buffer);
    return this.#lastView;
  }

  /** Appends an item that is not filled yet, and returns its offset in the last chunk. */
  #append(length: number): number {
    const size = this.#alignment === 1 ? length : Math.ceil(length / this.#alignment) * this.#alignment;
    const chunk = this.#chunkFor(size);
    const offset = this.#used[chunk]!;
    this.#used[chunk] = offset + size;
    this.bytes += size;
    if (this.count === this.offsets.length)
      this.#resize(Math.max(8, Math.ceil(this.count * (this.count < 512 ? 4 : 1.5))));
    this.offsets[this.count] = offset;
    this.chunkNumbers[this.count++] = chunk;
    return offset;
  }

  #chunkFor(size: number): number {
    const { chunks } = this;
    const last = chunks.length - 1;
    const needed = (last < 0 ? 0 : this.#used[last]!) + size;
    if (last >= 0 && needed <= chunks[last]!.length) return last;
    this.#lastView = null;
    if (last <= 0 && needed <= MAX_MOVED_BYTES) {
      const grown = new Uint8Array(Math.max(last === 0 ? needed * 2 : needed, 64));
      if (last === 0) grown.set(chunks[0]!);
      chunks[0] = grown;
      this.#used[0] ??= 0;
      return 0;
    }
    if (chunks.length === f.MAX_CHUNKS) throw tooLarge();
    const third = Math.floor(this.#used.reduce((sum, used) => sum + used, 0) / 3);
    this.#used.push(0);
    return chunks.push(new Uint8Array(Math.max(size, MIN_CHUNK_BYTES, Math.min(third, MAX_CHUNK_BYTES)))) - 1;
  }

  #resize(capacity: number): void {
    if (this.count === f.MAX_ENTRIES) throw tooLarge();
    const length = Math.min(capacity, f.MAX_ENTRIES);
    this.offsets = moveInto(new Uint32Array(length), this.offsets);
    this.chunkNumbers = moveInto(new Uint8Array(length), this.chunkNumbers);
  }

  /** Removes the bytes of some items and closes the gaps. All items keep their numbers. Call it before `select`. */
  erase(isErased: (item: number) => boolean): void {
    const { offsets, chunkNumbers, count } = this;
    const ends = this.#used.slice();
    this.#used.fill(0);
    for (let item = 0; item < count; item++) {
      const chunk = chunkNumbers[item]!;
      const start = offsets[item]!;
      const end = item + 1 < count && chunkNumbers[item + 1] === chunk ? offsets[item + 1]! : ends[chunk]!;
      offsets[item] = this.#used[chunk]!;
      if (isErased(item)) continue;
      this.chunks[chunk]!.copyWithin(offsets[item]!, start, end);
      this.#used[chunk]! += end - start;
    }
  }

  /** Keeps only these items, renumbered in this order. Overwrites and retains `items`. No item can be added later. */
  select(items: Uint32Array<ArrayBuffer>): void {
    const { offsets, chunkNumbers } = this;
    this.count = items.length;
    this.offsets = items;
    this.chunkNumbers = new Uint8Array(items.length);
    for (let i = 0; i < items.length; i++) {
      this.chunkNumbers[i] = chunkNumbers[items[i]!]!;
      items[i] = offsets[items[i]!]!;
    }
    free(offsets);
    free(chunkNumbers);
  }

  /** Removes all items. Their memory is reused, so an earlier `area` becomes invalid. */
  clear(): void {
    this.count = this.bytes = 0;
    this.#used.fill(0);
  }

  /** The items so far. The result shares memory with this builder. */
  area(): f.Area {
    const chunks = this.chunks.map((chunk, i) => chunk.subarray(0, this.#used[i]));
    return [this.offsets.subarray(0, this.count), this.chunkNumbers.subarray(0, this.count), chunks];
  }
}

/** Unlike growing a buffer with `transfer`, this doesn't touch the unused pages of the target. */
export function moveInto<T extends Uint8Array<ArrayBuffer> | Uint32Array<ArrayBuffer>>(target: T, source: T): T {
  target.set(source);
  free(source);
  return target;
}

export function tooLarge(): InvalidArgumentError {
  return new InvalidArgumentError(
    `a collection may have at most ${f.MAX_ENTRIES} entries and ${f.MAX_CHUNKS} chunks of about 1 GiB`,
    {},
    "split the data into several collections",
  );
}
