import { OutOfMemoryError } from "../../base/errors.ts";
import { Item, Span, setU64, u64 } from "../layout.ts";
import { bytesAt, type Instance } from "./instance.ts";

const ALIGNMENT = 64;
const KEPT_BYTES = 1 << 20;

/** Copies the arguments of one call into the memory of the core, and its results back. */
export class Arguments {
  readonly #instance: Instance;
  readonly #kept: number;
  /** Where the next argument goes, and the end of the memory there. */
  #next = 0;
  #end = 0;
  readonly #taken: number[] = [];
  readonly #copied: { from: Uint8Array; at: number }[] = [];

  constructor(instance: Instance) {
    this.#instance = instance;
    this.#kept = instance.exports.host_memory_take(KEPT_BYTES) >>> 0;
    this.end();
  }

  /** Copies an array, and returns its address for the core. `results` copies it back. */
  array(array: ArrayBufferView): number {
    const from = new Uint8Array(array.buffer, array.byteOffset, array.byteLength);
    const at = this.#copy(from);
    this.#copied.push({ from, at });
    return at;
  }

  /** Copies `plasmid_item[count]` and all that it refers to. The core writes its results to the copy. */
  items(items: Uint8Array): number {
    const at = this.#copy(items);
    for (let item = at; item < at + items.length; item += Item.size) {
      const words = this.#words(item, Item.size);
      const spans = this.#replace(words, Item.buffers, words[Item.bufferCount >> 2]! * Span.size);
      this.#replace(words, Item.inband, words[Item.inbandBytes >> 2]!);
      this.#replace(words, Item.references, words[Item.referenceCount >> 2]! * 20);
      this.#replace(words, Item.name, words[Item.nameBytes >> 2]!);
      for (let i = 0; i < words[Item.bufferCount >> 2]!; i++) {
        const span = this.#words(spans + i * Span.size, Span.size);
        this.#replace(span, Span.address, u64(span, Span.bytes));
      }
    }
    return at;
  }

  /** Copies the results of items back. */
  itemResults(items: Uint8Array, at: number): void {
    for (let item = 0; item < items.length; item += Item.size) {
      const words = this.#words(at + item, Item.size);
      const room = u64(words, Item.room);
      if (room !== 0) setU64(words, Item.room, room + this.#instance.base);
      items.set(this.#instance.bytes.subarray(at + item + Item.token, at + item + Item.size), item + Item.token);
    }
  }

  /** Copies the results of arrays back, and ends the call. */
  end(): void {
    const { bytes, exports } = this.#instance;
    for (const { from, at } of this.#copied) from.set(bytes.subarray(at, at + from.length));
    for (const at of this.#taken) exports.host_memory_give(at);
    this.#copied.length = this.#taken.length = 0;
    this.#next = this.#kept;
    this.#end = this.#kept + KEPT_BYTES;
  }

  #words(at: number, bytes: number): Uint32Array {
    return new Uint32Array(this.#instance.bytes.buffer, at, bytes / 4);
  }

  // Replaces an address of this process by one of the core, and returns that.
  #replace(words: Uint32Array, field: number, bytes: number): number {
    const address = u64(words, field);
    if (address === 0 || bytes === 0) return 0;
    const { base, bytes: memory } = this.#instance;
    const isInside = address >= base && address < base + memory.length;
    const at = isInside ? address - base : this.#copy(bytesAt(address, bytes));
    setU64(words, field, at);
    return at;
  }

  #copy(from: Uint8Array): number {
    const at = this.#take(from.length);
    this.#instance.bytes.set(from, at);
    return at;
  }

  #take(bytes: number): number {
    const room = Math.ceil(bytes / ALIGNMENT) * ALIGNMENT;
    if (this.#next + room > this.#end) this.#extend(room);
    const at = this.#next;
    this.#next += room;
    return at;
  }

  #extend(room: number): void {
    const size = Math.max(room, KEPT_BYTES);
    const at = this.#instance.exports.host_memory_take(size) >>> 0;
    if (at === 0)
      throw new OutOfMemoryError(`the stores of this process have no memory for an argument of ${room} bytes`);
    this.#taken.push(at);
    this.#next = at;
    this.#end = at + size;
  }
}
