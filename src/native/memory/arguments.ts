import { OutOfMemoryError } from "../../base/errors.ts";
import { Item, setU64 } from "../layout.ts";
import type { Instance } from "./instance.ts";

const ALIGNMENT = 64;
const SCRATCH_BYTES = 1 << 20;

/** Copies a call's arguments into WebAssembly memory, and its results back out. */
export class Arguments {
  readonly #instance: Instance;
  readonly #scratch: number;
  /** The free range of the current block, from which arguments are bump-allocated. */
  #next = 0;
  #end = 0;
  readonly #extraBlocks: number[] = [];
  readonly #copied: { from: Uint8Array; at: number }[] = [];
  /** For each struct, the arrays that its pointer fields refer to, by offset. WebAssembly cannot address JS arrays. */
  readonly pointers: WeakMap<ArrayBufferView, Map<number, ArrayBufferView>> = new WeakMap();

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

  /** Copies an array in, along with all that it points to. */
  deepCopy(array: ArrayBufferView): number {
    const at = this.#copy(new Uint8Array(array.buffer, array.byteOffset, array.byteLength));
    for (const [field, target] of this.pointers.get(array) ?? [])
      setU64(this.#words(at + field, 8), 0, target.byteLength === 0 ? 0 : this.deepCopy(target));
    return at;
  }

  /** Copies the result fields of an array of `plasmid_item` back. */
  itemResults(items: Uint8Array, at: number): void {
    for (let item = 0; item < items.length; item += Item.size)
      items.set(this.#instance.bytes.subarray(at + item + Item.token, at + item + Item.size), item + Item.token);
  }

  /** Finishes the call: copies arrays back, and frees any memory that was allocated beyond the scratch block. */
  end(): void {
    const { bytes, exports } = this.#instance;
    for (const { from, at } of this.#copied) from.set(bytes.subarray(at, at + from.length));
    for (const at of this.#extraBlocks) exports.host_memory_give(at);
    this.#copied.length = this.#extraBlocks.length = 0;
    this.#next = this.#scratch;
    this.#end = this.#scratch + SCRATCH_BYTES;
  }

  #words(at: number, bytes: number): Uint32Array {
    return new Uint32Array(this.#instance.bytes.buffer, at, bytes / 4);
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
    this.#extraBlocks.push(at);
    this.#next = at;
    this.#end = at + size;
  }
}
