import { EncodeError } from "../../codec/wire/errors.ts";
import type { SizeLimit } from "../../codec/wire/output.ts";
import { utf8Length, utf8Write } from "../../codec/wire/text.ts";
import * as f from "../format.ts";
import type { Key, ScalarKey } from "../keys.ts";

const utf16Write = Buffer.prototype.ucs2Write as (this: Uint8Array, text: string, offset: number) => number;
/** Up to this length, a loop copies an ASCII string faster than a native call. */
const MAX_LOOPED_LENGTH = 12;
/** Longer strings are measured first, instead of reserving three bytes per character. */
const MAX_ESTIMATED_LENGTH = 1 << 16;
/** Enough for a tag with any fixed payload, or with a size. */
const HEADER_BYTES = 9;
/** Beyond this size, the buffer jumps to the maximum instead of doubling. Untouched pages cost no memory. */
const LARGE_BYTES = 1 << 26;

export const ENTRY_LIMIT: SizeLimit = {
  bytes: f.MAX_ENTRY_BYTES,
  error: () => new EncodeError("an entry may have at most 1 GiB, not counting large typed arrays; split it", "$"),
};

/** Writes one item into scratch memory. Each method takes a position and returns the position after its output. */
export class ByteWriter {
  bytes: Uint8Array = new Uint8Array(256);
  view: DataView = new DataView(this.bytes.buffer);
  /** The format version that the output so far needs. */
  version = 1;

  /** Makes room for `count` bytes at `p`, and for a header after them. */
  ensure(p: number, count: number): void {
    if (p + count + HEADER_BYTES > this.bytes.length) this.#grow(p, p + count + HEADER_BYTES);
  }

  #grow(used: number, needed: number): void {
    if (needed > f.MAX_ENTRY_BYTES || (needed > LARGE_BYTES && this.willPassLimit())) {
      throw ENTRY_LIMIT.error();
    }
    this.#use(new Uint8Array(needed > LARGE_BYTES ? f.MAX_ENTRY_BYTES : Math.max(needed, this.bytes.length * 2)), used);
  }

  /** Frees large scratch memory, except for its first `kept` bytes. */
  protected shrink(kept: number): void {
    if (this.bytes.length > LARGE_BYTES) this.#use(new Uint8Array(kept + HEADER_BYTES), kept);
  }

  /** Whether the item that is being written is known to become too large. */
  protected willPassLimit(): boolean {
    return false;
  }

  #use(bytes: Uint8Array, kept: number): void {
    bytes.set(this.bytes.subarray(0, kept));
    if (this.bytes.length > LARGE_BYTES) free(this.bytes as Uint8Array<ArrayBuffer>);
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer);
  }

  writeByte(byte: number, p: number): number {
    this.ensure(p, 1);
    this.bytes[p] = byte;
    return p + 1;
  }

  writeVarint(value: number, p: number): number {
    for (; value >= 0x80; value = Math.floor(value / 0x80)) p = this.writeByte(value | 0x80, p);
    return this.writeByte(value, p);
  }

  /** Writes a tag and reserves a byte for the size. Returns the start of the payload, which `close` needs. */
  open(tag: number, p: number): number {
    return this.writeByte(tag, p) + 1;
  }

  /** Writes the size of the payload `[start, end)` before it, moving the payload if the size needs several bytes. */
  close(start: number, end: number): number {
    const size = end - start;
    if (size < 0x80) {
      this.bytes[start - 1] = size;
      return end;
    }
    const extra = Math.floor((31 - Math.clz32(size)) / 7);
    this.ensure(end, extra);
    this.bytes.copyWithin(start + extra, start, end);
    this.writeVarint(size, start - 1);
    return end + extra;
  }

  writeKey(key: Key, p: number): number {
    if (typeof key === "string") return this.writeString(key, p);
    if (typeof key === "object") return this.#writeArrayKey(key, p);
    // A Map turns the key -0 into 0.
    return typeof key === "number" ? this.writeNumber(key + 0, p) : this.writeBigInt(key, p);
  }

  #writeArrayKey(elements: readonly ScalarKey[], p: number): number {
    this.version = 2;
    const start = this.open(f.ARRAY_KEY, p);
    let end = start;
    for (let i = 0; i < elements.length; i++) end = this.writeKey(elements[i]!, end);
    return this.close(start, end);
  }

  writeNumber(value: number, p: number): number {
    if ((value | 0) !== value || Object.is(value, -0)) return this.writeDouble(f.FLOAT64, value, p);
    if (value >= 0 && value <= f.TAG_PAYLOAD) return this.writeByte(f.SMALL_INT | value, p);
    const isShort = (value << 16) >> 16 === value;
    this.writeByte(isShort ? f.INT16 : f.INT32, p);
    this.view.setInt32(p + 1, value, true);
    return p + (isShort ? 3 : 5);
  }

  writeDouble(tag: number, value: number, p: number): number {
    this.writeByte(tag, p);
    this.view.setFloat64(p + 1, value, true);
    return p + 9;
  }

  writeBigInt(value: bigint, p: number): number {
    if (BigInt.asIntN(64, value) === value) {
      this.writeByte(f.BIGINT64, p);
      this.view.setBigInt64(p + 1, value, true);
      return p + 9;
    }
    const digits = value.toString(16);
    const start = this.open(f.BIGINT, p);
    this.ensure(start, digits.length);
    return this.close(start, start + utf8Write.call(this.bytes, digits, start));
  }

  writeString(text: string, p: number): number {
    const { length } = text;
    this.ensure(p, length > MAX_ESTIMATED_LENGTH ? utf8Length(text) : length * 3);
    if (length <= f.TAG_PAYLOAD && this.#copyAscii(text, p + 1)) {
      this.bytes[p] = f.SHORT_ASCII | length;
      return p + 1 + length;
    }
    const start = p + 2;
    let size = utf8Write.call(this.bytes, text, start);
    let tag = size === length ? f.ASCII : f.UTF8;
    if (tag === f.UTF8 && !text.isWellFormed()) {
      this.ensure(p, length * 2);
      size = utf16Write.call(this.bytes, text, start);
      tag = f.UTF16;
    }
    this.bytes[p] = tag;
    return this.close(start, start + size);
  }

  /** Copies a string to `p`, and returns whether it was ASCII. */
  #copyAscii(text: string, p: number): boolean {
    const { bytes } = this;
    if (text.length > MAX_LOOPED_LENGTH) return utf8Write.call(bytes, text, p) === text.length;
    let union = 0;
    for (let i = 0; i < text.length; i++) {
      const unit = text.charCodeAt(i);
      bytes[p + i] = unit;
      union |= unit;
    }
    return union < 0x80;
  }
}

/** Up to this size, a loop is faster than creating views for a native copy. */
const MAX_LOOPED_BYTES = 256;

export function copyBytes(source: DataView, from: number, target: DataView, to: number, size: number): void {
  if (size > MAX_LOOPED_BYTES) {
    bytesOf(target, to, size).set(bytesOf(source, from, size));
  } else if (size < 4) {
    for (let i = 0; i < size; i++) target.setUint8(to + i, source.getUint8(from + i));
  } else {
    const last = size - 4;
    for (let i = 0; i < last; i += 4) target.setInt32(to + i, source.getInt32(from + i, true), true);
    target.setInt32(to + last, source.getInt32(from + last, true), true);
  }
}

function bytesOf({ buffer, byteOffset }: DataView, start: number, size: number): Uint8Array {
  return new Uint8Array(buffer, byteOffset + start, size);
}

/** Frees a temporary array now. Left to the garbage collector, such arrays would double the peak memory of a build. */
export function free(array: ArrayBufferView<ArrayBuffer>): void {
  array.buffer.transfer(0);
}
