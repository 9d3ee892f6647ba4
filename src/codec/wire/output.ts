import { copyBytes } from "../../runtime/core/copy-bytes.ts";
import { MAX_UTF8_RATIO } from "../../runtime/values/values.ts";
import * as c from "./constants.ts";
import type { DeferredChunks } from "./deferred-chunks.ts";
import { EncodeError } from "./errors.ts";
import { Rewrites } from "./rewrites.ts";
import { ucs2Write, utf8Length, utf8Write } from "./text.ts";

/** Byte arrays of this size or more are copied only at the end, straight into the result, which saves one copy. */
const MIN_DEFERRED_BYTES = 1 << 14;

/** Thrown when the caller's memory is full, and caught by `Encoder.encodeInto`. A symbol needs no stack trace. */
export const FULL = Symbol("the target is full");

export const MIN_FIXINT = -0x20;

/** Up to this size, copying into a new Uint8Array is three times faster than `slice`, which takes at least 40 ns. */
const SMALL_BYTES = 1000;
/** Up to this size, a loop takes less time than a native copy. */
const LOOP_BYTES = 24;
/** Up to this length, copying an ASCII string in a loop is faster than a native call. */
const LOOP_UNITS = 20;
/** In a call, strings of these lengths are written as UTF-16 if that is faster. It may double their size. */
const MIN_WIDE_UNITS = 1024;
const MAX_WIDE_UNITS = 1 << 20;

/** When a message grows past this size, the output checks whether its strings will exceed the size limit. */
const LARGE_BYTES = 1 << 27;

/** Returns true if encoding `root` will certainly take more than `limit` bytes. */
export type SizeCheck = (root: unknown, limit: number) => boolean;

/** The maximum size of a message, and the error for one that would exceed it. */
export interface SizeLimit {
  readonly bytes: number;
  error(): EncodeError;
}

const MESSAGE_LIMIT: SizeLimit = { bytes: c.MAX_MESSAGE_BYTES, error: tooLarge };

const bufferCopy = Buffer.prototype.copy as (this: Uint8Array, target: Uint8Array) => number;

/**
 * Writes MessagePack scalars and headers.
 *
 * Methods take a position and return the position after their output, which is three times faster than keeping it in a
 * field. `grow` may replace `bytes`, so read that field again after each call that writes.
 */
export class Output {
  bytes: Uint8Array;
  view: DataView;
  capacity: number;
  root: unknown = undefined;
  /** @internal */
  readonly rewrites = new Rewrites();
  /** @internal The least integer that takes one byte. In format 2, the bytes of lower ones refer to shapes. */
  minFixint = MIN_FIXINT;
  /** @internal Up to this offset, the message is too short to be worth searching for repeats. */
  shortUntil = 0;
  /** @internal */
  sizeLimit: SizeLimit = MESSAGE_LIMIT;
  protected stringsCounted = false;
  /** Whether `bytes` is the caller's memory, which cannot grow. */
  protected fixed = false;
  /** @internal Whether the message is an argument or a result of a call, for which time matters more than size. */
  isForCall = false;
  /** Large chunks to copy at the end; null if everything must be written immediately. */
  protected deferredChunks: DeferredChunks | null = null;
  private readonly exceeds: SizeCheck;

  /** `exceeds` lets a message that is too large fail before gigabytes are written. */
  constructor(capacity: number, exceeds: SizeCheck) {
    this.exceeds = exceeds;
    const buffer = new ArrayBuffer(capacity);
    this.bytes = new Uint8Array(buffer);
    this.view = new DataView(buffer);
    this.capacity = capacity;
  }

  /** Returns a copy of the first `size` bytes. */
  copyStart(size: number): Uint8Array<ArrayBuffer> {
    const { bytes } = this;
    if (size > SMALL_BYTES) return bytes.slice(0, size) as Uint8Array<ArrayBuffer>;
    const copy = new Uint8Array(size);
    if (size > LOOP_BYTES) bufferCopy.call(bytes, copy);
    else for (let i = 0; i < size; i++) copy[i] = bytes[i]!;
    return copy;
  }

  /** Reserves `size` bytes at `p`. */
  ensure(p: number, size: number): void {
    if (p + size > this.capacity) this.grow(p, size);
  }

  /** Called when the caller's memory has no space for `size` bytes at `p`. An override may replace `bytes`. */
  protected leaveFixed(_p: number, _size: number): void {
    throw FULL;
  }

  private grow(p: number, size: number): void {
    if (this.fixed) {
      this.leaveFixed(p, size);
      return;
    }
    if (p + size > this.sizeLimit.bytes || (p + size > LARGE_BYTES && this.willPassLimit()))
      throw this.sizeLimit.error();
    const bytes = this.memoryOf(p + size);
    bytes.set(this.bytes.subarray(0, p));
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer);
    this.capacity = bytes.length;
  }

  /** Whether the value's strings alone exceed the message size limit. Checked once per message. */
  private willPassLimit(): boolean {
    if (this.stringsCounted) return false;
    this.stringsCounted = true;
    return this.exceeds(this.root, this.sizeLimit.bytes);
  }

  /** Allocates at least `size` bytes, starting at offset 0 of their buffer. */
  protected memoryOf(size: number): Uint8Array {
    return new Uint8Array(Math.min(Math.max(size, this.capacity * 2), this.sizeLimit.bytes));
  }

  writeNumber(value: number, p: number): number {
    this.ensure(p, 9);
    const bytes = this.bytes;
    if ((value | 0) === value) {
      if (value > 0) {
        if (value < 0x80) {
          bytes[p] = value;
          return p + 1;
        }
        return this.writeUint(value, p);
      }
      // -0 passes the integer test above, but must be written as a float to keep its sign.
      if (value === 0 && !Object.is(value, -0)) {
        bytes[p] = 0;
        return p + 1;
      }
      if (value < 0) return this.writeNegative(value, p);
    } else if (Number.isSafeInteger(value)) {
      if (value > 0) return this.writeUint(value, p);
      const view = this.view;
      bytes[p] = c.INT64;
      view.setInt32(p + 1, Math.floor(value / 0x100000000));
      view.setUint32(p + 5, value >>> 0);
      return p + 9;
    }
    bytes[p] = c.FLOAT64;
    this.view.setFloat64(p + 1, value);
    return p + 9;
  }

  /** Writes a non-negative safe integer in its shortest form. */
  writeUint(value: number, p: number): number {
    this.ensure(p, 9);
    const bytes = this.bytes;
    if (value < 0x80) {
      bytes[p] = value;
      return p + 1;
    }
    if (value < 0x100) {
      bytes[p] = c.UINT8;
      bytes[p + 1] = value;
      return p + 2;
    }
    if (value < 0x10000) {
      bytes[p] = c.UINT16;
      bytes[p + 1] = value >> 8;
      bytes[p + 2] = value;
      return p + 3;
    }
    if (value < 0x100000000) {
      bytes[p] = c.UINT32;
      this.view.setInt32(p + 1, value | 0);
      return p + 5;
    }
    bytes[p] = c.UINT64;
    // JavaScriptCore inlines these calls only for integer arguments.
    this.view.setInt32(p + 1, (value / 0x100000000) | 0);
    this.view.setInt32(p + 5, value | 0);
    return p + 9;
  }

  private writeNegative(value: number, p: number): number {
    const bytes = this.bytes;
    if (value >= this.minFixint) {
      bytes[p] = value;
      return p + 1;
    }
    if (value >= -0x80) {
      bytes[p] = c.INT8;
      bytes[p + 1] = value;
      return p + 2;
    }
    if (value >= -0x8000) {
      bytes[p] = c.INT16;
      bytes[p + 1] = value >> 8;
      bytes[p + 2] = value;
      return p + 3;
    }
    bytes[p] = c.INT32;
    this.view.setInt32(p + 1, value);
    return p + 5;
  }

  /** Writes a string. This method handles only short ASCII strings itself, to stay small enough for inlining. */
  writeString(text: string, p: number): number {
    const length = text.length;
    if (length > LOOP_UNITS) return this.writeLongString(text, p);
    this.ensure(p, 1 + length);
    const bytes = this.bytes;
    let union = 0;
    for (let i = 0; i < length; i++) {
      const unit = text.charCodeAt(i);
      union |= unit;
      bytes[p + 1 + i] = unit;
    }
    if (union >= 0x80) return this.writeShortUnicode(text, p);
    bytes[p] = c.FIXSTR | length;
    return p + 1 + length;
  }

  /** For a few characters, a loop is twice as fast as the native conversion and the check for lone surrogates. */
  private writeShortUnicode(text: string, p: number): number {
    const { length } = text;
    if (p + 2 + length * 3 > this.capacity) return this.writeLongString(text, p);
    const bytes = this.bytes;
    let q = p + 1;
    for (let i = 0; i < length; i++) {
      const unit = text.charCodeAt(i);
      if (unit < 0x80) {
        bytes[q++] = unit;
        continue;
      }
      if (unit < 0x800) {
        bytes[q++] = 0xc0 | (unit >> 6);
      } else {
        if ((unit & 0xf800) === 0xd800) return this.writeLongString(text, p);
        bytes[q++] = 0xe0 | (unit >> 12);
        bytes[q++] = 0x80 | ((unit >> 6) & 0x3f);
      }
      bytes[q++] = 0x80 | (unit & 0x3f);
    }
    const size = q - p - 1;
    if (size > 31) bytes.copyWithin(p + 2, p + 1, q++);
    this.writeTextHeader(size, p);
    return q;
  }

  private writeLongString(text: string, p: number): number {
    const { length } = text;
    const isWide =
      this.isForCall &&
      length >= MIN_WIDE_UNITS &&
      length <= MAX_WIDE_UNITS &&
      utf8Length(text) > length * MAX_UTF8_RATIO;
    const q = isWide ? -1 : this.writeUtf8(text, p);
    return q < 0 ? this.writeWideText(text, p) : q;
  }

  /** Writes a string as UTF-8. Returns -1 if it has a lone surrogate, which UTF-8 can't represent. */
  writeUtf8(text: string, p: number): number {
    const length = text.length;
    // Three bytes per code unit always suffice. Compute the exact length only if that much does not fit.
    if (p + 5 + length * 3 > this.capacity) this.ensure(p, 5 + utf8Length(text));
    // Size the header assuming ASCII, and move the bytes if the string turns out to need a longer one.
    const guess = p + textHeaderBytes(length);
    const size = utf8Write.call(this.bytes, text, guess);
    const q = p + textHeaderBytes(size);
    if (size !== length) {
      if (!text.isWellFormed()) return -1;
      if (q !== guess) this.bytes.copyWithin(q, guess, guess + size);
    }
    this.writeTextHeader(size, p);
    return q + size;
  }

  private writeTextHeader(size: number, p: number): void {
    if (size < 32) this.bytes[p] = c.FIXSTR | size;
    else this.writeLength(c.STR8, size, p);
  }

  /**
   * Writes a first byte and a length of 8, 16 or 32 bits, for which the caller has reserved space. MessagePack numbers
   * those three forms of a type consecutively from `lead8`.
   */
  private writeLength(lead8: number, length: number, p: number): number {
    if (length >= 0x100) return this.writeLongLength(lead8 + 1, length, p);
    const bytes = this.bytes;
    bytes[p] = lead8;
    bytes[p + 1] = length;
    return p + 2;
  }

  private writeLongLength(lead16: number, length: number, p: number): number {
    const bytes = this.bytes;
    if (length < 0x10000) {
      bytes[p] = lead16;
      bytes[p + 1] = length >> 8;
      bytes[p + 2] = length;
      return p + 3;
    }
    bytes[p] = lead16 + 1;
    this.view.setUint32(p + 1, length);
    return p + 5;
  }

  /** Writes a string as little-endian UTF-16, which takes no conversion, and preserves lone surrogates. */
  private writeWideText(text: string, p: number): number {
    const length = text.length;
    const q = this.writeExtHeader(c.EXT_WIDE_TEXT, length * 2, p);
    this.ensure(q, length * 2);
    return q + ucs2Write.call(this.bytes, text, q, length * 2);
  }

  writeArrayHeader(count: number, p: number): number {
    return this.writeCount(count, c.FIXARRAY, c.ARRAY16, p);
  }

  writeMapHeader(count: number, p: number): number {
    return this.writeCount(count, c.FIXMAP, c.MAP16, p);
  }

  private writeCount(count: number, fix: number, lead16: number, p: number): number {
    this.ensure(p, 5);
    if (count >= 16) return this.writeLongLength(lead16, count, p);
    this.bytes[p] = fix | count;
    return p + 1;
  }

  writeBinHeader(size: number, p: number): number {
    this.ensure(p, 5);
    return this.writeLength(c.BIN8, size, p);
  }

  writeExtHeader(code: number, size: number, p: number): number {
    this.ensure(p, 6);
    const bytes = this.bytes;
    if (size <= 16 && size > 0 && (size & (size - 1)) === 0) {
      bytes[p] = c.FIXEXT1 + 31 - Math.clz32(size);
      bytes[p + 1] = code;
      return p + 2;
    }
    const q = this.writeLength(c.EXT8, size, p);
    bytes[q] = code;
    return q + 1;
  }

  /** Writes an ext 32 header, whose size `closeExt` can patch after the payload is written. */
  writeOpenExtHeader(code: number, size: number, p: number): number {
    this.ensure(p, 6);
    this.bytes[p] = c.EXT32;
    this.view.setUint32(p + 1, size);
    this.bytes[p + 5] = code;
    return p + 6;
  }

  /** Fills in the size of the extension that was opened at `start` and ends at `p`. */
  closeExt(start: number, p: number): void {
    this.view.setUint32(start + 1, this.sizeOf(start, p) - 6);
    if (start < this.rewrites.lastStart) this.rewrites.enclose(start);
  }

  /** @internal Returns the encoded size of `[start, p)`, including deferred chunks. */
  sizeOf(start: number, p: number): number {
    return p - start + (this.deferredChunks === null ? 0 : this.deferredChunks.since(start));
  }

  /** Writes an extension whose payload is an index: a back reference, a store ref or an out-of-band buffer. */
  writeIndexExt(code: number, index: number, p: number): number {
    this.ensure(p, 6);
    const bytes = this.bytes;
    bytes[p + 1] = code;
    if (index < 0x100) {
      bytes[p] = c.FIXEXT1;
      bytes[p + 2] = index;
      return p + 3;
    }
    if (index < 0x10000) {
      bytes[p] = c.FIXEXT2;
      bytes[p + 2] = index >> 8;
      bytes[p + 3] = index;
      return p + 4;
    }
    bytes[p] = c.FIXEXT4;
    this.view.setUint32(p + 2, index);
    return p + 6;
  }

  writeConstant(constant: number, p: number): number {
    this.ensure(p, 3);
    const bytes = this.bytes;
    bytes[p] = c.FIXEXT1;
    bytes[p + 1] = c.EXT_CONSTANT;
    bytes[p + 2] = constant;
    return p + 3;
  }

  writeByte(byte: number, p: number): number {
    this.ensure(p, 1);
    this.bytes[p] = byte;
    return p + 1;
  }

  /** Writes raw bytes. Copying large ones may be deferred. */
  writeBytes(source: Uint8Array, p: number): number {
    if (this.deferredChunks !== null && source.length >= MIN_DEFERRED_BYTES) {
      this.deferredChunks.add(p, source);
      this.shortUntil = 0;
      return p;
    }
    this.ensure(p, source.length);
    copyBytes(source, this.bytes, p);
    return p + source.length;
  }
}

function tooLarge(): EncodeError {
  return new EncodeError(
    "the message would exceed 4 GiB, the limit for everything but out-of-band buffers; split the value, or encode long strings as " +
      "bytes: new TextEncoder().encode(text)",
    "$",
  );
}

function textHeaderBytes(size: number): number {
  return size < 32 ? 1 : size < 0x100 ? 2 : size < 0x10000 ? 3 : 5;
}
