import { Decoder, type DecoderOptions } from "../../codec/decoder.ts";
import { EngineDate } from "../../codec/types/date.ts";
import { allowSlots, detectFrozenPrototype, setProperty } from "../../codec/types/property.ts";
import { noteGarbage } from "../../engine/gc-pacing.ts";
import * as f from "../format.ts";
import { arrayIndexOf, follow, type Step } from "../path.ts";
import { borrow } from "../refs.ts";
import { Cursor, failReleased, Items, isReleased } from "./cursor.ts";
import { Shape } from "./shape.ts";

const NO_ITEMS = new Items([new Uint32Array(0), new Uint8Array(0), []]);
/** Longer arrays grow as they are read. Otherwise, each level of a damaged value could reserve 8 times its size. */
const MAX_RESERVED_LENGTH = 1 << 16;

/** Decodes the values of one collection, whole or along a path. Frequent strings and shapes are cached on first use. */
export class ValueReader extends Cursor {
  readonly #stringItems: Items;
  readonly #shapeItems: Items;
  readonly #bufferItems: Items;
  readonly #refs: readonly unknown[];
  readonly #options: DecoderOptions | undefined;
  readonly #strings: (string | undefined)[];
  readonly #shapes: (Shape | undefined)[];
  readonly #totalBufferBytes: number;
  /** The bytes of buffers that the current read has used. */
  #bufferBytes = 0;
  #borrowedRefs: readonly unknown[] | undefined;
  #decoder: Decoder | undefined;

  /** `options` apply to embedded messages. */
  constructor({ strings, shapes, buffers, refs }: f.Layout, options: DecoderOptions | undefined) {
    super();
    this.#stringItems = strings === undefined ? NO_ITEMS : new Items(strings);
    this.#shapeItems = shapes === undefined ? NO_ITEMS : new Items(shapes);
    this.#bufferItems = buffers === undefined ? NO_ITEMS : new Items(buffers);
    this.#totalBufferBytes = this.#bufferItems.chunks.reduce((sum, chunk) => sum + chunk.length, 0);
    this.#refs = refs ?? [];
    this.#options = options;
    this.#strings = new Array(this.#stringItems.count);
    this.#shapes = new Array(this.#shapeItems.count);
  }

  /** Decodes the part at `path` of the value that fills the rest of the open entry. */
  readAt(path: readonly Step[]): unknown {
    const { p } = this;
    this.skip(1);
    this.expectEnd();
    this.p = p;
    for (let i = 0; i < path.length; i++) {
      const tag = this.peek();
      const step = path[i]!;
      if (tag === f.RECORD) {
        this.#enter();
        const shape = this.#shape();
        const position = shape.positionOf(typeof step === "string" ? step : String(step));
        if (position < 0) return undefined;
        this.#seek(position, shape.names.length);
      } else if (tag === f.ARRAY) {
        this.#enter();
        const length = this.#readLength();
        if (step === "length") return follow(length, path, i + 1);
        const position = arrayIndexOf(step);
        if (!(position < length)) return undefined;
        this.#seek(position, length);
      } else if (tag === f.OBJECT) {
        this.#enter();
        if (!this.#seekProperty(String(step))) return undefined;
      } else {
        return follow(this.read(0), path, i);
      }
    }
    const start = this.p;
    const value = this.read(0);
    noteGarbage((this.p - start) * f.HEAP_BYTES_PER_BYTE);
    return value;
  }

  /** Decodes the next value. `depth` is the number of containers that are being decoded around it. */
  read(depth: number): unknown {
    const tag = this.peek();
    if (tag >= f.ARRAY && tag <= f.MESSAGE) return this.#readContainer(tag, depth);
    const start = this.pass(tag);
    if ((tag & ~f.TAG_PAYLOAD) === f.FREQUENT_STRING) {
      const number = ((tag & f.TAG_PAYLOAD) << 8) | this.bytes[start]!;
      return this.#strings[number] ?? this.#loadString(number);
    }
    return tag === f.DATE ? new EngineDate(this.view.getFloat64(start, true)) : this.scalar(tag, start);
  }

  /** Moves into the container at the cursor. */
  #enter(): void {
    this.p++;
    this.end = this.readEnd();
  }

  #readContainer(tag: number, depth: number): unknown {
    if (depth >= f.MAX_DEPTH && tag !== f.MESSAGE) this.fail(`a value is nested deeper than ${f.MAX_DEPTH}`);
    const outerEnd = this.end;
    this.#enter();
    if (depth === 0) {
      allowSlots(this.end - this.p);
      this.#bufferBytes = 0;
    }
    let value: unknown;
    if (tag === f.RECORD) value = this.#readRecord(depth + 1);
    else if (tag === f.ARRAY) value = this.#readArray(depth + 1);
    else if (tag === f.OBJECT) value = this.#readObject(depth + 1);
    else value = this.#readMessage();
    this.expectEnd();
    this.end = outerEnd;
    return value;
  }

  #readRecord(depth: number): object {
    const shape = this.#shape();
    const { names } = shape;
    this.#seek(0, names.length);
    const code = shape.code();
    if (code !== null) return code(this, depth);
    const record = newObject();
    for (let i = 0; i < names.length; i++) setProperty(record, names[i]!, this.read(depth));
    return record;
  }

  #readArray(depth: number): unknown[] {
    const length = this.#readLength();
    this.#seek(0, length);
    const array = new Array<unknown>(Math.min(length, MAX_RESERVED_LENGTH));
    for (let i = 0; i < length; i++) array[i] = this.read(depth);
    return array;
  }

  #readLength(): number {
    const length = this.readVarint();
    if (length > this.end - this.p) this.fail(`an array of ${length} elements has fewer bytes`);
    return length;
  }

  /** Moves from the offset table of an array or record of `count` elements to the element at `position`. */
  #seek(position: number, count: number): void {
    const table = this.p;
    const first = table + 4 * f.offsetCount(count);
    if (first > this.end) this.fail("an offset table is truncated");
    const strides = position >> f.STRIDE_BITS;
    const offset = strides === 0 ? 0 : this.view.getUint32(table + 4 * (strides - 1), true);
    if (offset > this.end - first) this.fail("an offset lies beyond its container");
    this.p = (first + offset) | 0;
    this.skip(position - (strides << f.STRIDE_BITS));
  }

  #readObject(depth: number): object {
    const object = newObject();
    while (this.p < this.end) setProperty(object, this.#readName(), this.read(depth));
    return object;
  }

  #seekProperty(name: string): boolean {
    while (this.p < this.end) {
      const isFrequent = (this.peek() & ~f.TAG_PAYLOAD) === f.FREQUENT_STRING;
      if (isFrequent ? this.read(0) === name : this.matchKey(name)) return true;
      this.skip(1);
    }
    return false;
  }

  #readName(): string {
    const name = this.read(f.MAX_DEPTH);
    return typeof name === "string" ? name : this.fail("a property name is not a string");
  }

  #readMessage(): unknown {
    const header = this.readVarint();
    const buffers: Uint8Array[] = [];
    for (let i = header >>> 1; i > 0; i--) {
      const buffer = this.#buffer(this.readVarint(), this.readVarint());
      // A message that contains an ArrayBuffer itself can't use a part of a chunk.
      buffers.push(header & 1 ? new Uint8Array(buffer) : buffer);
    }
    const message = this.bytes.subarray(this.p, this.end);
    this.p = this.end;
    this.#decoder ??= new Decoder(this.#options, true);
    this.#borrowedRefs ??= this.#refs.map(borrow);
    return this.#keepingPosition(() => this.#decoder!.decode(message, buffers, this.#borrowedRefs));
  }

  #buffer(number: number, size: number): Uint8Array {
    const { offsets, chunkNumbers, chunks, count } = this.#bufferItems;
    const chunk = number < count ? chunks[chunkNumbers[number]!] : undefined;
    const start = offsets[number]!;
    if (chunk === undefined || !(start + size <= chunk.length)) {
      if (isReleased(chunk ?? chunkNumbers) || isReleased(offsets)) failReleased();
      this.fail(`it has no buffer ${number} of ${size} bytes`);
    }
    // Buffers may be copied, so a value that lists the same bytes many times could exhaust memory.
    this.#bufferBytes += size;
    if (this.#bufferBytes > this.#totalBufferBytes) this.fail("the buffers of a value overlap");
    return chunk.subarray(start, start + size);
  }

  #shape(): Shape {
    const number = this.readVarint();
    return this.#shapes[number] ?? this.#loadShape(number);
  }

  #loadShape(number: number): Shape {
    const shape = new Shape(this.#loadStrings(this.#shapeItems, number, f.MAX_SHAPE_BYTES));
    this.#shapes[number] = shape;
    return shape;
  }

  #loadString(number: number): string {
    const strings = this.#loadStrings(this.#stringItems, number, f.MAX_FREQUENT_STRING_BYTES);
    if (strings.length !== 1) this.fail(`frequent string ${number} is not one string`);
    this.#strings[number] = strings[0];
    return strings[0]!;
  }

  #loadStrings(items: Items, number: number, maxBytes: number): string[] {
    if (number >= items.count) this.fail(`it has no frequent string or shape ${number}`);
    return this.#keepingPosition(() => {
      this.open(items, number);
      const size = this.end - this.p;
      if (size === 0 || size > maxBytes) this.fail(`a frequent string or shape has ${size} bytes`);
      const strings: string[] = [];
      while (this.p < this.end) {
        const text = this.readKey();
        strings.push(typeof text === "string" ? text : this.fail("a shape or frequent string contains a number"));
      }
      return strings;
    });
  }

  /** Runs `work`, which may move the cursor. A deserializer can do that too, by reading this collection. */
  #keepingPosition<T>(work: () => T): T {
    const { bytes, view, p, end } = this;
    const bufferBytes = this.#bufferBytes;
    const result = work();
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
