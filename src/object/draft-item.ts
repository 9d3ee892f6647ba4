import { kindOfPrototype } from "../codec/buffers/typed-array.ts";
import { Encoder } from "../codec/index.ts";
import { wholeViewMessage } from "../codec/types/views.ts";
import { Exchange, Item, Span, setU64, u64 } from "../native/layout.ts";
import type { RefId } from "../native/ref-id.ts";
import type { Segment } from "../native/segment.ts";
import { type Pointer, placeholderBuffer } from "../runtime/core/ffi.ts";
import { argumentOf, setPointer } from "./item.ts";
import { refAt } from "./ref.ts";

interface Shape {
  readonly BYTES_PER_ELEMENT: number;
  readonly prototype: object;
  new (buffer: ArrayBuffer): object;
}

const SPAN_AT = Item.size;
const INBAND_AT = SPAN_AT + Span.size;
/** Room for the encoded description of one typed array, without its elements. Longer ones get their own memory. */
const INBAND_BYTES = 64;

/**
 * The `plasmid_item` for a draft: one typed array, or several in one buffer, whose elements are written later. Reused
 * so that creating a draft allocates nothing. The name, if any, is passed in the exchange area.
 */
export class DraftItem {
  /** The item's address, to pass to the core. */
  readonly at: Pointer | Uint32Array;
  readonly #words: Uint32Array;
  readonly #ownInband: Uint8Array;
  /** The encoded description of the last draft's array. Kept alive here, because the core has only its address. */
  #inband: Uint8Array;
  readonly #encoder = new Encoder();
  // The last draft's array type and size. If the next draft has the same ones, its encoding is reused.
  #shape: Shape | undefined;
  #bytes = -1;

  constructor(segment: Segment) {
    const memory = new ArrayBuffer(INBAND_AT + INBAND_BYTES);
    this.#words = new Uint32Array(memory);
    this.#ownInband = new Uint8Array(memory, INBAND_AT);
    this.#inband = this.#ownInband;
    this.at = argumentOf(this.#words);
    setPointer(this.#words, Item.buffers, new Uint8Array(memory, SPAN_AT, Span.size));
    setU64(this.#words, Item.name, segment.exchangeAt + Exchange.name);
    this.#words[Item.bufferCount >> 2] = 1;
  }

  /** Prepares the item for an array of `bytes` bytes, which must not be 0. */
  set(shape: Shape, bytes: number, nameBytes: number, flags: number): void {
    const words = this.#words;
    if (shape !== this.#shape || bytes !== this.#bytes) this.#encode(shape, bytes);
    words[Item.nameBytes >> 2] = nameBytes;
    words[Item.flags >> 2] = flags;
  }

  /** The address of the elements, as written by the core. */
  get address(): number {
    return u64(this.#words, Item.room);
  }

  /** The argument of `plasmid_release` for the draft's view, as written by the core. */
  get context(): number {
    return u64(this.#words, Item.context);
  }

  /** The object's ref, as written by the core. */
  get ref(): RefId {
    return refAt(this.#words, Item.ref >> 2);
  }

  #encode(shape: Shape, bytes: number): void {
    const kind = kindOfPrototype(shape.prototype);
    const inband =
      kind < 0
        ? this.#encodeOther(shape, bytes)
        : wholeViewMessage(this.#encoder, kind, bytes / shape.BYTES_PER_ELEMENT);
    this.#inband = inband.length > INBAND_BYTES ? new Uint8Array(inband.length) : this.#ownInband;
    this.#inband.set(inband);
    setPointer(this.#words, Item.inband, this.#inband);
    this.#words[Item.inbandBytes >> 2] = inband.byteLength;
    setU64(this.#words, SPAN_AT + Span.bytes, bytes);
    this.#shape = shape;
    this.#bytes = bytes;
  }

  // Encodes an array type that may have a custom serializer, by encoding an instance over a buffer with no memory
  // behind it. This is the slow path, because the garbage collector still counts that buffer's full size.
  #encodeOther(shape: Shape, bytes: number): Uint8Array {
    const placeholder = placeholderBuffer(bytes);
    try {
      return new Encoder({ bufferThreshold: 1 }).encode(new shape(placeholder));
    } finally {
      placeholder.transfer(0);
    }
  }
}
