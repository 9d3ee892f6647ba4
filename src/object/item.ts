import { EncodeError } from "../codec/wire/errors.ts";
import { Gathered } from "../codec/wire/parts.ts";
import { ItemFlag, SLOT_MAY_BE_DEAD } from "../native/code.ts";
import { Exchange, Item, Span, setU64, u64 } from "../native/layout.ts";
import { packRefs, REF_WORDS } from "../native/ref-id.ts";
import { symbols } from "../native/symbols.ts";
import { type Pointer, ptr } from "../runtime/core/ffi.ts";
import type { ObjectRef, RefHome } from "./ref.ts";

/** A value as the core stores it. */
export interface EncodedValue {
  /** The encoded value. */
  inband: Uint8Array;
  /** The out-of-band buffers. */
  buffers: readonly Uint8Array[];
  /** The refs that the value contains. Until a put has stored them, its parts are among them as `Part`s. */
  references: readonly ObjectRef[];
  /** Set if the value has parts: the refs that a put has acquired for them, and releases once the object is stored. */
  parts?: readonly ObjectRef[];
  /** The store that it was encoded for. An `EncodedCopy` needs it if the value has refs or parts. */
  home?: ValueHome | undefined;
}

/** The functions of a store that an `EncodedCopy` calls. */
export interface ValueHome extends RefHome {
  /** See `ObjectWriter.own`. */
  own(value: EncodedValue): ObjectRef[];
  /** Returns the value of a part that `own` has replaced with a ref. */
  readPart(ref: ObjectRef): object;
}

/** An object to create, from which a `plasmid_item` is built. */
export interface EncodedObject extends EncodedValue {
  /** Set after an optional part was tried: the original object, to retry without such parts. Null in that retry. */
  fallback?: EncodedObject | null;
  /** Name in UTF-8. */
  name?: Uint8Array;
  /** Bits of `ItemFlag`. */
  flags: number;
}

/** Returns the approximate payload size in bytes. */
export function payloadBytes(object: EncodedValue): number {
  let bytes = object.inband.byteLength;
  for (const buffer of object.buffers) bytes += buffer.byteLength;
  return bytes;
}

/** Points the field at byte `field` of `words` to `array`, which the caller must keep alive. */
export function setPointer(words: Uint32Array, field: number, array: Uint8Array | Uint32Array | Int32Array): void {
  const { host } = symbols();
  if (host !== undefined) host.setPointer(words, field, array);
  else setU64(words, field, array.byteLength === 0 ? 0 : ptr(array));
}

/** Returns the cheapest argument with which to pass `words` to the core repeatedly. */
export function argumentOf(words: Uint32Array): Pointer | Uint32Array {
  return symbols().host === undefined ? ptr(words) : words;
}

const SLAB_BYTES = 8192;
let slab = new ArrayBuffer(0);
let slabUsed = 0;

/** Returns zeroed words for structs. Giving each small array a buffer with an address would cost a microsecond. */
function allocateWords(bytes: number): Uint32Array {
  if (bytes > SLAB_BYTES) return new Uint32Array(bytes / 4);
  if (slabUsed + bytes > slab.byteLength) [slab, slabUsed] = [new ArrayBuffer(SLAB_BYTES), 0];
  slabUsed += bytes;
  return new Uint32Array(slab, slabUsed - bytes, bytes / 4);
}

/** The `plasmid_item[]` for one call to the core. Keeps the memory that the items point to alive. */
export class Items {
  /** The array that is passed to the core. */
  readonly words: Uint32Array;
  /** `words` as signed numbers. */
  readonly signed: Int32Array;
  readonly #alive: unknown[] = [];

  constructor(objects: readonly EncodedObject[]) {
    const words = allocateWords(objects.length * Item.size);
    this.words = words;
    this.signed = new Int32Array(words.buffer, words.byteOffset, words.length);
    for (let i = 0; i < objects.length; i++) this.#write(i * Item.size, objects[i]!);
  }

  #write(at: number, object: EncodedObject): void {
    const { words } = this;
    this.#point(words, at + Item.inband, object.inband);
    words[(at + Item.inbandBytes) >> 2] = object.inband.byteLength;
    if (object.buffers.length > 0) {
      const spans = this.#spans(object);
      this.#point(words, at + Item.buffers, spans);
      words[(at + Item.bufferCount) >> 2] = spans.length / (Span.size / 4);
    }
    if (object.references.length > 0) {
      this.#point(words, at + Item.references, packContained(object.references));
      words[(at + Item.referenceCount) >> 2] = object.references.length;
    }
    if (object.name !== undefined) {
      this.#point(words, at + Item.name, object.name);
      words[(at + Item.nameBytes) >> 2] = object.name.byteLength;
    }
    words[(at + Item.flags) >> 2] = object.flags;
  }

  /** Reserves buffers of these lengths for the first and only item. The caller fills them later. */
  reserve(lengths: readonly number[]): void {
    const spans = allocateWords(lengths.length * Span.size);
    for (const [i, bytes] of lengths.entries()) setU64(spans, i * Span.size + Span.bytes, bytes);
    this.#point(this.words, Item.buffers, spans);
    this.words[Item.bufferCount >> 2] = lengths.length;
  }

  /** Sets whether the first and only item is created in a spill file instead of in memory. */
  setOnDisk(onDisk: boolean): void {
    const at = Item.flags >> 2;
    this.words[at] = (this.words[at]! & ~ItemFlag.ON_DISK) | (onDisk ? ItemFlag.ON_DISK : 0);
  }

  /** The address of the first reserved buffer, and the `plasmid_release` argument for it. Set by `plasmid_create`. */
  get reserved(): { address: number; context: number } {
    return { address: u64(this.words, Item.room), context: u64(this.words, Item.context) };
  }

  #spans(object: EncodedObject): Uint32Array {
    const spans = allocateWords(object.buffers.length * Span.size);
    let at = 0;
    for (const buffer of object.buffers) {
      // The encoded value still records the length of a buffer that is now detached, so no reader could decode it.
      if (buffer.byteLength === 0 && (buffer.buffer as ArrayBuffer).detached)
        throw new EncodeError("a getter detached a buffer that was already encoded; put a copy of it", "$");
      this.#point(spans, at + Span.address, object.flags & ItemFlag.GATHER ? this.#pieces(buffer) : buffer);
      setU64(spans, at + Span.bytes, buffer.byteLength);
      at += Span.size;
    }
    return spans;
  }

  #pieces(buffer: Uint8Array | Gathered): Uint32Array {
    this.#alive.push(buffer);
    const { sources, ranges } =
      buffer instanceof Gathered ? buffer : { sources: [buffer], ranges: [0, 0, buffer.length] };
    const addresses = sources.map(source => (source.length === 0 ? 0 : ptr(source)));
    const pieces = allocateWords((ranges.length / 3) * Span.size);
    for (let i = 0, at = 0; i < ranges.length; i += 3, at += Span.size) {
      const source = ranges[i]!;
      if (ranges[i + 1]! + ranges[i + 2]! > sources[source]!.length)
        throw new EncodeError("a buffer was released while it was being stored; put the value again", "$");
      setU64(pieces, at + Span.address, addresses[source]! + ranges[i + 1]!);
      setU64(pieces, at + Span.bytes, ranges[i + 2]!);
    }
    return pieces;
  }

  #point(words: Uint32Array, field: number, array: Uint8Array | Uint32Array | Int32Array): void {
    this.#alive.push(array);
    setPointer(words, field, array);
  }

  /** The token of item `i`, as written by the core. */
  token(i: number): number {
    return this.words[(i * Item.size + Item.token) >> 2]!;
  }

  /** The status code of item `i`, as written by the core. */
  status(i: number): number {
    return this.signed[(i * Item.size + Item.status) >> 2]!;
  }

  /** Returns the index in `signed` at which the core wrote the ref of item `i`: its slot, then four id words. */
  refAt(i: number): number {
    return (i * Item.size + Item.ref) >> 2;
  }
}

function packContained(refs: readonly ObjectRef[]): Int32Array {
  const words = packRefs(refs);
  for (let i = 0; i < refs.length; i++) {
    const { slot, mayBeDead, watcher } = refs[i]!;
    watcher?.onUse();
    words[i * REF_WORDS] = mayBeDead ? slot | SLOT_MAY_BE_DEAD : slot & ~SLOT_MAY_BE_DEAD;
  }
  return words;
}

/** A reusable `plasmid_item` for an object without buffers or refs. The value and name are in the exchange area. */
export class SmallItem {
  /** The item's address, to pass to the core. */
  readonly at: Pointer | Uint32Array;
  /** The item as signed words. */
  readonly words = new Int32Array(Item.size / 4);
  /** The index in `words` at which the core writes the new object's ref: its slot, then four id words. */
  static readonly refAt = Item.ref >> 2;

  constructor(exchangeAt: number) {
    const words = new Uint32Array(this.words.buffer);
    setU64(words, Item.inband, exchangeAt + Exchange.data);
    setU64(words, Item.name, exchangeAt + Exchange.name);
    this.at = argumentOf(words);
  }

  set(bytes: number, nameBytes: number, flags: number): void {
    this.words[Item.inbandBytes >> 2] = bytes;
    this.words[Item.nameBytes >> 2] = nameBytes;
    this.words[Item.flags >> 2] = flags;
  }

  /** The handle's token, as written by the core. */
  get token(): number {
    return this.words[Item.token >> 2]!;
  }
}
