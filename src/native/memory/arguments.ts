import { OutOfMemoryError } from "../../base/errors.ts";
import { Item, Span, setU64, u64 } from "../layout.ts";
import { bytesAt, type Instance } from "./instance.ts";

const ALIGNMENT = 64;
const SCRATCH_BYTES = 1 << 20;

/** Copies a call's arguments into WebAssembly memory, and its results back out. */
export class Arguments {
  readonly #instance: Instance;
  readonly #scratch: number;
  /** The free range of the current block, from which arguments are bump-allocated. */
  #next = 0;
  #end = 0;
  readonly #overflowBlocks: number[] = [];
  readonly #copied: { from: Uint8Array; at: number }[] = [];

  constructor(instance: Instance) {
    this.#instance = instance;
    this.#scratch = instance.exports.host_memory_take(SCRATCH_BYTES) >>> 0;
    this.end();
  }

  /** Copies an array in, and returns its WebAssembly address. `end` copies it back. */
  array(array: ArrayBufferView): number {
    const from = new Uint8Array(array.buffer, array.byteOffset, array.byteLength);
    const at = this.#copy(from);
    this.#copied.push({ from, at });
    return at;
  }

  /** Deep-copies an array of `plasmid_item`. The core writes its results to the copy. */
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

  /** Copies the items' result fields back. */
  itemResults(items: Uint8Array, at: number): void {
    for (let item = 0; item < items.length; item += Item.size) {
      const words = this.#words(at + item, Item.size);
      const room = u64(words, Item.room);
      if (room !== 0) setU64(words, Item.room, room + this.#instance.base);
      items.set(this.#instance.bytes.subarray(at + item + Item.token, at + item + Item.size), item + Item.token);
    }
  }

  /** Finishes the call: copies arrays back, and frees any memory that was allocated beyond the scratch block. */
  end(): void {
    const { bytes, exports } = this.#instance;
    for (const { from, at } of this.#copied) from.set(bytes.subarray(at, at + from.length));
    for (const at of this.#overflowBlocks) exports.host_memory_give(at);
    this.#copied.length = this.#overflowBlocks.length = 0;
    this.#next = this.#scratch;
    this.#end = this.#scratch + SCRATCH_BYTES;
  }

  #words(at: number, bytes: number): Uint32Array {
    return new Uint32Array(this.#instance.bytes.buffer, at, bytes / 4);
  }

  // Replaces a host address with a WebAssembly address, copying the data in if needed. Returns the new address.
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
    const at = this.#allocate(from.length);
    this.#instance.bytes.set(from, at);
    return at;
  }

  #allocate(bytes: number): number {
    const room = Math.ceil(bytes / ALIGNMENT) * ALIGNMENT;
    if (this.#next + room > this.#end) this.#extend(room);
    const at = this.#next;
    this.#next += room;
    return at;
  }

  #extend(room: number): void {
    const size = Math.max(room, SCRATCH_BYTES);
    const at = this.#instance.exports.host_memory_take(size) >>> 0;
    if (at === 0)
      throw new OutOfMemoryError(`the stores of this process have no memory for an argument of ${room} bytes`);
    this.#overflowBlocks.push(at);
    this.#next = at;
    this.#end = at + size;
  }
}
