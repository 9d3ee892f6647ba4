import { Decoder, type DecoderOptions } from "../../codec/decoder.ts";
import { EngineDate } from "../../codec/types/date.ts";
import { allowSlots, detectFrozenPrototype, setProperty } from "../../codec/types/property.ts";
import { EXT_VIEW, EXT8 } from "../../codec/wire/constants.ts";
import { latin1Slice } from "../../codec/wire/text.ts";
import { noteGarbage } from "../../gc/thread.ts";
import { handOut } from "../../native/views.ts";
import * as f from "../format.ts";
import { arrayIndexOf, follow, GET_IN, type Step } from "../path.ts";
import { borrow } from "../refs.ts";
import { AsciiWindow } from "./ascii-window.ts";
import { Cursor, checkNotReleased, Items } from "./cursor.ts";
import { sizeOf } from "./layout.ts";
import { isCollection, NestedCache } from "./nested-cache.ts";
import { StoredShape } from "./shape.ts";
import { type Classes, StoredKind } from "./stored-kind.ts";

const NO_ITEMS = new Items([new Uint32Array(0), new Uint8Array(0), []]);
/** Longer arrays grow as they are read. Otherwise, each level of a damaged value could reserve 8 times its size. */
const MAX_RESERVED_LENGTH = 1 << 16;
/**
 * Reads of a smaller collection report only 1/8 of their garbage to `noteGarbage`. Such a collection hardly delays the
 * engine's own GC, and forced GCs would take 20% of the read time. It is not 0, because many small ones add up.
 */
const SMALL_BYTES = 4 << 20;
const SMALL_PACING_SHIFT = 3;

/** The options of a collection that this thread has built, instead of decoded. */
const BUILT_HERE: DecoderOptions = { automaticNames: true };

type DecoderClass = new (options: DecoderOptions | undefined, isChecked: true) => Decoder;

/** An embedded message, as views of its collection. */
export interface Message {
  readonly bytes: Uint8Array;
  readonly buffers: readonly Uint8Array[];
  /** Whether it contains an ArrayBuffer, and not only views. */
  readonly hasWholeBuffers: boolean;
}

/** The objects that the current value repeats: where they are, and those that have been decoded. */
interface SharedObjects {
  readonly start: number;
  readonly end: number;
  readonly values: unknown[];
}

/** Decodes the values of one collection, whole or along a path. Frequent strings and shapes are cached on first use. */
export class ValueReader extends Cursor implements Classes {
  readonly strings: (string | undefined)[];
  readonly ascii: AsciiWindow = new AsciiWindow();
  readonly #stringItems: Items;
  readonly #shapeItems: Items;
  readonly #bufferItems: Items;
  readonly #refs: readonly unknown[];
  readonly #options: DecoderOptions | undefined;
  readonly #decoderClass: DecoderClass;
  readonly #shapes: (StoredShape | undefined)[];
  readonly #totalBufferBytes: number;
  readonly #pacingShift: number;
  /** The bytes of buffers that the current read has used. */
  #bufferBytes = 0;
  #shared: SharedObjects | null = null;
  #borrowedRefs: readonly unknown[] | undefined;
  #decoder: Decoder | undefined;
  #nested: NestedCache | undefined;

  /** `options` and `decoderClass` apply to embedded messages. */
  constructor(
    { entries, strings, shapes, buffers, refs }: f.Layout,
    options: DecoderOptions | undefined,
    decoderClass: DecoderClass = Decoder,
  ) {
    super();
    this.#stringItems = strings === undefined ? NO_ITEMS : new Items(strings);
    this.#shapeItems = shapes === undefined ? NO_ITEMS : new Items(shapes);
    this.#bufferItems = buffers === undefined ? NO_ITEMS : new Items(buffers);
    this.#totalBufferBytes = sizeOf(this.#bufferItems.chunks);
    this.#pacingShift = sizeOf(entries[2]) + this.#totalBufferBytes < SMALL_BYTES ? SMALL_PACING_SHIFT : 0;
    this.#refs = refs ?? [];
    this.#options = options;
    this.#decoderClass = decoderClass;
    this.strings = new Array(this.#stringItems.count);
    this.#shapes = new Array(this.#shapeItems.count);
  }

  /** Decodes the part at `path` of the value that fills the rest of the open entry. */
  readAt(path: readonly Step[]): unknown {
    const { p } = this;
    const first = this.peek();
    this.pass(first);
    this.expectEnd();
    this.p = p;
    this.startValue();
    if (first === f.SHARING) this.#enterSharing();
    for (let i = 0; i < path.length; i++) {
      const { p: start } = this;
      const tag = this.peek();
      const step = path[i]!;
      if (tag === f.RECORD) {
        this.enter();
        const shape = this.shape(this.readVarint());
        const name = typeof step === "string" ? step : String(step);
        const position = shape.positionOf(name);
        if (shape.kind !== null && this.#needsInstance(shape.kind, name, position >= 0))
          return this.#followAt(start, path, i);
        if (position < 0) return undefined;
        this.#seek(position, shape.names.length);
      } else if (tag === f.ARRAY || tag === f.FROZEN_ARRAY) {
        this.enter();
        const length = this.readLength();
        if (step === "length") return follow(length, path, i + 1);
        const position = arrayIndexOf(step);
        if (!(position < length)) return undefined;
        this.#seek(position, length);
      } else if (tag === f.OBJECT) {
        this.enter();
        const kind = StoredKind.read(this);
        const name = String(step);
        const isOwn = this.#seekProperty(name);
        if (kind !== null && this.#needsInstance(kind, name, isOwn)) return this.#followAt(start, path, i);
        if (!isOwn) return undefined;
      } else if (tag === f.MESSAGE) {
        return follow(step === "buffer" || step === "parent" ? this.read(0) : this.#readToFollow(), path, i);
      } else if (tag === f.SHARED) {
        this.#moveToShared(this.#readSharedNumber());
        i--;
      } else {
        return this.#followAt(start, path, i);
      }
    }
    const start = this.p;
    const value = this.read(0);
    noteGarbage(((this.p - start) >> this.#pacingShift) * f.HEAP_BYTES_PER_BYTE);
    return value;
  }

  /** Returns the size of the entry that was just opened, with its large buffers. */
  measureEntry(): number {
    const size = this.end - this.p;
    if (this.#totalBufferBytes === 0) return size;
    this.eachMessage();
    return size + this.#bufferBytes;
  }

  /** Reads the embedded messages of the entry that was just opened. */
  eachMessage(visit?: (message: Message) => unknown): void {
    const { end } = this;
    this.startValue();
    // Containers need no recursion, because their contents follow their headers.
    for (; this.p < end; this.end = end) {
      const tag = this.peek();
      if (tag < f.ARRAY || tag === f.ARRAY_KEY) this.pass(tag);
      else this.enter();
      if (tag === f.RECORD) this.skipOffsets(this.shape(this.readVarint()).names.length);
      else if (tag === f.ARRAY || tag === f.FROZEN_ARRAY) this.skipOffsets(this.readLength());
      if (tag !== f.MESSAGE) continue;
      const message = this.readMessage();
      visit?.(message);
    }
  }

  /** Forgets the state of the previous entry's value. */
  startValue(): void {
    this.#bufferBytes = 0;
    this.#shared = null;
  }

  /** Whether a step into an object depends on its class: it may name a getter, or the class may be left opaque. */
  #needsInstance(kind: StoredKind, name: string, isOwn: boolean): boolean {
    if (kind.className === null) return false;
    const prototype = kind.prototypeIn(this);
    return prototype === null || (!isOwn && name in prototype);
  }

  /** Decodes the value at `start`, and follows the rest of the path through it. */
  #followAt(start: number, path: readonly Step[], step: number): unknown {
    this.p = start;
    return follow(this.read(0), path, step);
  }

  /** Decodes a message in the middle of a path. The caller never sees the result, so a collection can be cached. */
  #readToFollow(): unknown {
    const { bytes, p } = this;
    const known = this.#nested?.get(bytes, p);
    if (known !== undefined) return known;
    this.enter();
    const message = this.readMessage();
    // Apart from its buffer, a lone typed array has only primitive properties, so it needs no protective copy.
    const isView = message.bytes[0] === EXT8 && message.bytes[2] === EXT_VIEW && !message.hasWholeBuffers;
    const value = isView
      ? this.withDecoder(decoder => decoder.decode(message.bytes, message.buffers))
      : this.decode(message);
    if (typeof value === "object" && value !== null && GET_IN in value) {
      this.#nested ??= new NestedCache();
      this.#nested.add(bytes, p, this.p - p, value);
    }
    noteGarbage((this.p - p) * f.HEAP_BYTES_PER_BYTE);
    return value;
  }

  /** Decodes the next value. `depth` is the number of containers that are being decoded around it. */
  read(depth: number): unknown {
    const tag = this.peek();
    if (tag >= f.ARRAY && tag <= f.FROZEN_ARRAY) return this.#readContainer(tag, depth);
    if (tag === f.SHARED) return this.#readShared(depth);
    const start = this.pass(tag);
    if (tag < f.SHORT_ASCII) return tag;
    if (tag < f.FREQUENT_STRING || tag === f.ASCII) {
      // Only containers start a window.
      return depth === 0 ? latin1Slice.call(this.bytes, start, this.p) : this.ascii.read(this.bytes, start, this.p);
    }
    if (tag < f.NULL) return this.frequentString(((tag & f.TAG_PAYLOAD) << 8) | this.bytes[start]!);
    if (tag === f.FLOAT64) return this.view.getFloat64(start, true);
    if (tag !== f.DATE && tag !== f.FROZEN_DATE) return this.scalar(tag, start);
    return new EngineDate(this.view.getFloat64(start, true));
  }

  /** Moves into the container at the cursor. */
  enter(): void {
    this.p++;
    this.end = this.readEnd();
  }

  #enterSharing(): void {
    this.enter();
    const { p } = this;
    this.skip(1);
    this.#shared = { start: this.p, end: this.end, values: [] };
    this.end = this.p;
    this.p = p;
  }

  #readSharedNumber(): number {
    if (this.#shared === null) this.fail("a value refers to a shared object, but has none");
    return this.bytes[this.pass(f.SHARED)]!;
  }

  /** Shared objects can't refer to each other, which rules out cycles. */
  #moveToShared(number: number): void {
    this.p = this.#shared!.start;
    this.end = this.#shared!.end;
    this.#shared = null;
    this.skip(number);
  }

  #readShared(depth: number): unknown {
    const number = this.#readSharedNumber();
    const shared = this.#shared!;
    if (shared.values[number] === undefined) {
      const { p, end } = this;
      this.#moveToShared(number);
      shared.values[number] = this.read(Math.min(depth, 1));
      this.#shared = shared;
      this.p = p;
      this.end = end;
    }
    return shared.values[number];
  }

  #readContainer(tag: number, depth: number): unknown {
    if (depth >= f.MAX_DEPTH && tag !== f.MESSAGE) this.fail(`a value is nested deeper than ${f.MAX_DEPTH}`);
    const outerEnd = this.end;
    this.enter();
    if (depth === 0) {
      allowSlots((this.#shared?.end ?? this.end) - this.p);
      this.ascii.startValue(this.end);
    }
    let value: unknown;
    if (tag === f.RECORD) value = this.#readRecord(depth + 1);
    else if (tag === f.ARRAY || tag === f.FROZEN_ARRAY) value = this.#readArray(depth + 1);
    else if (tag === f.OBJECT) value = this.#readObject(depth + 1);
    else value = this.decode(this.readMessage());
    this.expectEnd();
    this.end = outerEnd;
    return value;
  }

  #readRecord(depth: number): object {
    const shape = this.shape(this.readVarint());
    const { names, kind } = shape;
    this.skipOffsets(names.length);
    const code = shape.code();
    const record = code === null ? this.#readValues(names, depth) : code(this, depth);
    return kind === null ? record : kind.apply(record, this);
  }

  #readValues(names: readonly string[], depth: number): Record<string, unknown> {
    const record = newObject();
    for (let i = 0; i < names.length; i++) setProperty(record, names[i]!, this.read(depth));
    return record;
  }

  #readArray(depth: number): unknown[] {
    const length = this.readLength();
    this.skipOffsets(length);
    const array = new Array<unknown>(Math.min(length, MAX_RESERVED_LENGTH));
    for (let i = 0; i < length; i++) array[i] = this.read(depth);
    return array;
  }

  readLength(): number {
    const length = this.readVarint();
    if (length > this.end - this.p) this.fail(`an array of ${length} elements has fewer bytes`);
    return length;
  }

  /** Moves from the offset table of an array or record of `count` elements to its first element. */
  skipOffsets(count: number): void {
    this.p += 4 * f.offsetCount(count);
    if (this.p > this.end) this.fail("an offset table is truncated");
  }

  /** Moves from the offset table of an array or record of `count` elements to the element at `position`. */
  #seek(position: number, count: number): void {
    const table = this.p;
    this.skipOffsets(count);
    const first = this.p;
    const strides = position >> f.STRIDE_BITS;
    const offset = strides === 0 ? 0 : this.view.getUint32(table + 4 * (strides - 1), true);
    if (offset > this.end - first) this.fail("an offset lies beyond its container");
    this.p = (first + offset) | 0;
    this.skip(position - (strides << f.STRIDE_BITS));
  }

  #readObject(depth: number): object {
    const kind = StoredKind.read(this);
    const object = newObject();
    while (this.p < this.end) setProperty(object, this.readName(), this.read(depth));
    return kind === null ? object : kind.apply(object, this);
  }

  #seekProperty(name: string): boolean {
    while (this.p < this.end) {
      const isFrequent = (this.peek() & ~f.TAG_PAYLOAD) === f.FREQUENT_STRING;
      if (isFrequent ? this.read(0) === name : this.matchKey(name)) return true;
      this.skip(1);
    }
    return false;
  }

  readName(): string {
    const isFrequent = (this.peek() & ~f.TAG_PAYLOAD) === f.FREQUENT_STRING;
    const name = isFrequent ? this.read(0) : this.readScalar();
    return typeof name === "string" ? name : this.fail("a property name is not a string");
  }

  /** Locates the message that the cursor has entered. */
  readMessage(): Message {
    const header = this.readVarint();
    const buffers: Uint8Array[] = [];
    for (let i = header >>> 1; i > 0; i--) buffers.push(this.#buffer(this.readVarint(), this.readVarint()));
    const bytes = this.bytes.subarray(this.p, this.end);
    this.p = this.end;
    return { bytes, buffers, hasWholeBuffers: (header & 1) !== 0 };
  }

  decode({ bytes, buffers, hasWholeBuffers }: Message): unknown {
    let usable = buffers;
    // An ArrayBuffer can't be decoded from a slice of a chunk, so such a message gets copies.
    if (hasWholeBuffers) usable = buffers.map(buffer => new Uint8Array(buffer));
    // A transfer or a write must not affect the chunk. A nested collection keeps its buffers to itself.
    else if (buffers.length > 0 && !isCollection(bytes)) usable = buffers.map(handOut);
    this.#borrowedRefs ??= this.#refs.map(borrow);
    return this.withDecoder(decoder => decoder.decode(bytes, usable, this.#borrowedRefs));
  }

  withDecoder<T>(work: (decoder: Decoder) => T): T {
    this.#decoder ??= new this.#decoderClass(this.#options ?? BUILT_HERE, true);
    return this.#keepingPosition(() => work(this.#decoder!));
  }

  #buffer(number: number, size: number): Uint8Array {
    const { offsets, chunkNumbers, chunks, count } = this.#bufferItems;
    const chunk = number < count ? chunks[chunkNumbers[number]!] : undefined;
    const start = offsets[number]!;
    if (chunk === undefined || !(start + size <= chunk.length)) {
      for (const view of [chunk ?? chunkNumbers, offsets]) checkNotReleased(view);
      this.fail(`it has no buffer ${number} of ${size} bytes`);
    }
    // Buffers may be copied, so a value that lists the same bytes many times could exhaust memory.
    this.#bufferBytes += size;
    if (this.#bufferBytes > this.#totalBufferBytes) this.fail("the buffers of a value overlap");
    return chunk.subarray(start, start + size);
  }

  shape(number: number): StoredShape {
    return this.#shapes[number] ?? this.#loadShape(number);
  }

  /** @throws DecodeError if the class of a shape is unknown. */
  checkClasses(): void {
    for (let number = 0; number < this.#shapeItems.count; number++) {
      this.#openStrings(this.#shapeItems, number, f.MAX_SHAPE_BYTES);
      const kind = StoredKind.read(this);
      if (kind?.className) kind.prototypeIn(this);
    }
  }

  frequentString(number: number): string {
    return this.strings[number] ?? this.#loadString(number);
  }

  #loadShape(number: number): StoredShape {
    const shape = this.#keepingPosition(() => {
      this.#openStrings(this.#shapeItems, number, f.MAX_SHAPE_BYTES);
      const kind = StoredKind.read(this);
      const names = [this.#readString()];
      while (this.p < this.end) names.push(this.#readString());
      return new StoredShape(names, kind);
    });
    this.#shapes[number] = shape;
    return shape;
  }

  #loadString(number: number): string {
    const text = this.#keepingPosition(() => {
      this.#openStrings(this.#stringItems, number, f.MAX_FREQUENT_STRING_BYTES);
      const text = this.#readString();
      return this.p === this.end ? text : this.fail(`frequent string ${number} is not one string`);
    });
    this.strings[number] = text;
    return text;
  }

  #openStrings(items: Items, number: number, maxBytes: number): void {
    if (number >= items.count) this.fail(`it has no frequent string or shape ${number}`);
    this.open(items, number);
    if (this.end - this.p > maxBytes) this.fail(`a frequent string or shape has ${this.end - this.p} bytes`);
  }

  #readString(): string {
    const text = this.readScalar();
    return typeof text === "string" ? text : this.fail("a shape or frequent string contains another value");
  }

  /** Runs `work`, and restores the cursor. Even decoding may move it, if a deserializer reads this collection. */
  #keepingPosition<T>(work: () => T): T {
    const { bytes, view, p, end } = this;
    const bufferBytes = this.#bufferBytes;
    const shared = this.#shared;
    const result = work();
    this.ascii.close();
    this.#shared = shared;
    this.#bufferBytes = bufferBytes;
    this.bytes = bytes;
    this.view = view;
    this.p = p;
    this.end = end;
    return result;
  }
}

/** Creates an object for `setProperty` to fill. */
function newObject(): Record<string, unknown> {
  detectFrozenPrototype();
  return {};
}
