import { checkNotRetired, isDetachedView } from "../../base/arrays/retired.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { DecodeError } from "../../codec/wire/errors.ts";
import { latin1Slice, readText } from "../../codec/wire/text.ts";
import { noteGarbage } from "../../gc/thread.ts";
import * as f from "../format.ts";
import { isSameKey, isScalarKey, type Key, type ScalarKey } from "../keys.ts";

/** The heap size of a short key. */
export const KEY_BYTES = 48;
const NO_BYTES = new Uint8Array(0);
const NO_VIEW = new DataView(NO_BYTES.buffer);
const utf16Slice = Buffer.prototype.ucs2Slice as (this: Uint8Array, start: number, end: number) => string;
const HEX_INTEGER = /^-?[0-9a-f]+$/;

/** An `Area` that is ready for reading. */
export class Items {
  readonly offsets: Uint32Array;
  readonly chunkNumbers: Uint8Array;
  readonly chunks: readonly Uint8Array[];
  /** A view of each chunk, created when it is first opened. */
  readonly views: (DataView | undefined)[] = [];
  readonly count: number;

  constructor([offsets, chunkNumbers, chunks]: f.Area) {
    this.offsets = offsets;
    this.chunkNumbers = chunkNumbers;
    this.chunks = chunks;
    this.count = offsets.length;
  }
}

/** A position within an item. Reads scalars and skips values, and never goes beyond `end`. */
export class Cursor {
  bytes: Uint8Array = NO_BYTES;
  view: DataView = NO_VIEW;
  p = 0;
  /** The end of the innermost item or container. */
  end = 0;

  /** Moves to the contents of item `i`, which must exist. */
  open(items: Items, i: number): void {
    const chunk = items.chunkNumbers[i];
    const offset = items.offsets[i];
    if (chunk === undefined || offset === undefined)
      failReleased(offset === undefined ? items.offsets : items.chunkNumbers);
    this.openAt(items, chunk, offset);
  }

  openAt(items: Items, chunk: number, offset: number): void {
    const bytes = items.chunks[chunk];
    if (bytes === undefined) this.fail(`it has no chunk ${chunk}`);
    this.bytes = bytes;
    this.view = items.views[chunk] ?? createView(items, chunk);
    this.p = offset;
    this.end = bytes.length;
    this.end = this.readEnd();
  }

  /** Reads an unsigned LEB128 integer of at most five bytes. */
  readVarint(): number {
    const { bytes, p } = this;
    if (p < this.end && bytes[p]! < 0x80) {
      this.p = p + 1;
      return bytes[p]!;
    }
    if (p + 1 < this.end && bytes[p + 1]! < 0x80) {
      this.p = p + 2;
      return (bytes[p]! & 0x7f) | (bytes[p + 1]! << 7);
    }
    return this.#readLongVarint();
  }

  #readLongVarint(): number {
    const { bytes, p } = this;
    let value = 0;
    for (let i = 0, weight = 1; i < 5 && p + i < this.end; i++, weight *= 0x80) {
      const byte = bytes[p + i]!;
      value += (byte & 0x7f) * weight;
      if (byte >= 0x80) continue;
      this.p = p + i + 1;
      return value;
    }
    return this.fail("an integer is truncated");
  }

  /** Reads the size of a payload, and returns the position where the payload ends. */
  readEnd(): number {
    const size = this.readVarint();
    if (size > this.end - this.p) this.fail(`${size} bytes extend beyond their entry or container`);
    return (this.p + size) | 0;
  }

  /** Returns the tag of the next value without consuming it. */
  peek(): number {
    if (this.p >= this.end) this.fail("a value is missing");
    return this.bytes[this.p]!;
  }

  /** Skips the next value, whose tag is `tag`. Returns the position where its payload starts. */
  pass(tag: number): number {
    const size = f.FIXED_SIZES[tag]!;
    const { p } = this;
    if (size === 0) {
      this.p = p + 1;
      const end = this.readEnd();
      const start = this.p;
      this.p = end;
      return start;
    }
    if (size > this.end - p) this.fail("a value is truncated");
    this.p = p + size;
    return p + 1;
  }

  skip(count: number): void {
    const { bytes, end } = this;
    let { p } = this;
    for (let i = 0; i < count; i++) {
      const size = p < end ? f.FIXED_SIZES[bytes[p]!]! : 0;
      if (size !== 0) {
        p += size;
        continue;
      }
      if (p + 1 < end && bytes[p + 1]! < 0x80) {
        p += 2 + bytes[p + 1]!;
        continue;
      }
      this.p = p;
      this.pass(this.peek());
      p = this.p;
    }
    this.p = p;
    if (p > end) this.fail("a value is truncated");
  }

  expectEnd(): void {
    if (this.p !== this.end) this.fail("the contents of an entry or container don't match its size");
  }

  /** Decodes the scalar that `pass` just skipped. Frequent strings and Dates are left to the caller. */
  scalar(tag: number, start: number): unknown {
    if (tag < f.SHORT_ASCII) return tag;
    if (tag < f.FREQUENT_STRING) return latin1Slice.call(this.bytes, start, this.p);
    switch (tag) {
      case f.NULL:
        return null;
      case f.UNDEFINED:
        return undefined;
      case f.FALSE:
        return false;
      case f.TRUE:
        return true;
      case f.INT16:
        return this.view.getInt16(start, true);
      case f.INT32:
        return this.view.getInt32(start, true);
      case f.FLOAT64:
        return this.view.getFloat64(start, true);
      case f.BIGINT64:
        return this.view.getBigInt64(start, true);
      case f.ASCII:
        return latin1Slice.call(this.bytes, start, this.p);
      case f.UTF8:
        return readText(this.bytes, start, this.p) ?? this.fail("a string is not UTF-8");
      case f.UTF16:
        if ((this.p - start) % 2 !== 0) this.fail("a UTF-16 string has an odd size");
        return utf16Slice.call(this.bytes, start, this.p);
      case f.BIGINT:
        return this.#bigint(latin1Slice.call(this.bytes, start, this.p));
      default:
        return this.fail(`unexpected tag 0x${tag.toString(16)}`);
    }
  }

  readScalar(): unknown {
    const tag = this.peek();
    return this.scalar(tag, this.pass(tag));
  }

  #bigint(digits: string): bigint {
    try {
      if (HEX_INTEGER.test(digits)) return digits[0] === "-" ? -BigInt(`0x${digits.slice(1)}`) : BigInt(`0x${digits}`);
    } catch {
      // It is larger than the engine allows.
    }
    return this.fail("an invalid BigInt");
  }

  readKey(): Key {
    const tag = this.peek();
    return tag === f.ARRAY_KEY ? this.#readArrayKey() : this.#readScalarKey(tag);
  }

  #readArrayKey(): ScalarKey[] {
    const { end } = this;
    this.p++;
    this.end = this.readEnd();
    const elements: ScalarKey[] = [];
    while (this.p < this.end) elements.push(this.#readScalarKey(this.peek()));
    this.end = end;
    return elements;
  }

  #readScalarKey(tag: number): ScalarKey {
    const start = this.pass(tag);
    noteGarbage(KEY_BYTES + this.p - start);
    const key = this.scalar(tag, start);
    return isScalarKey(key) ? key : this.fail("a key is not a string, number or BigInt");
  }

  /** Reads a key and returns whether it is `key`. Allocates no string if the key is ASCII. */
  matchKey(key: Key): boolean {
    const tag = this.peek();
    if (tag >= f.INT16 && tag <= f.FLOAT64) return isSameKey(this.scalar(tag, this.pass(tag)) as number, key);
    if ((tag & ~f.TAG_PAYLOAD) !== f.SHORT_ASCII && tag !== f.ASCII) return isSameKey(this.readKey(), key);
    const start = this.pass(tag);
    if (typeof key !== "string" || key.length !== this.p - start) return false;
    const { bytes } = this;
    let difference = 0;
    for (let i = 0; i < key.length; i++) difference |= key.charCodeAt(i) ^ bytes[start + i]!;
    return difference === 0;
  }

  fail(what: string): never {
    checkNotReleased(this.bytes);
    throw new DecodeError(`the collection is damaged: ${what}; build it again`, this.p, "$");
  }
}

function createView({ chunks, views }: Items, chunk: number): DataView {
  const bytes = chunks[chunk]!;
  checkNotReleased(bytes);
  views[chunk] = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return views[chunk];
}

export function checkNotReleased(view: Uint8Array | Uint32Array | Int32Array): void {
  if (isDetachedView(view)) failReleased(view);
}

export function failReleased(view: ArrayBufferView): never {
  checkNotRetired(view);
  throw new InvalidArgumentError(
    "the collection's memory was released with its lease",
    {},
    "read it before releasing the lease, or use store.get",
  );
}
