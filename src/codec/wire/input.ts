import { MAX_ARRAY_LENGTH } from "../../runtime/values/object-size.ts";
import * as c from "./constants.ts";
import { DecodeError } from "./errors.ts";
import { locate, type PathContext } from "./locate.ts";
import { latin1Slice, readText, textProblem } from "./text.ts";

/** Short strings are sliced from one decoded run of this many bytes, the window. Each slice keeps it in memory. */
const WINDOW_BYTES = 1024;
const WINDOWED_BYTES = 128;
/** Minimum message size for windows if the input array is the same as last time, and so needs no new DataView. */
const MIN_REUSED_BYTES = 64;
/** Strings up to this size don't start a window, because a hit in the string cache of `readText` is just as fast. */
const SHORT_BYTES = 8;
/** Strings of at least this size often miss that cache, so are sliced from the current window if it covers them. */
const MIN_SLICED_BYTES = 4;
/** If fewer strings than this are sliced from a window, the next `UNWINDOWED_STRINGS` get none. */
const MIN_WINDOW_USES = 3;
const UNWINDOWED_STRINGS = 16;

/** Up to this message size, assembling doubles byte by byte is cheaper than creating a DataView. */
const SMALL_BYTES = 256;
const double = new Float64Array(1);
const doubleBytes = new Uint8Array(double.buffer);

const EMPTY = new Uint8Array(0);
/** Limit on the total `maxByteLength` of a message's resizable buffers. */
const MAX_RESERVED_BYTES = 2 ** 33;
const WORK_MS = 100;
const WORK_MS_PER_BYTE = 0.0005;
/** Each resizable buffer needs its own memory mapping, which takes at least 10 µs; a process can have about 65,000. */
const MAX_RESIZABLE = 4096;

/** A cursor over a message: reads MessagePack primitives, enforces resource limits and reports errors. */
export abstract class Input {
  bytes: Uint8Array = EMPTY;
  /** Offset of the next byte. */
  p = 0;
  /** Offset just past the message. */
  end = 0;
  protected start = 0;
  /**
   * Remaining number of elements that container headers may declare. Each takes at least one byte, so the total can't
   * exceed the message size. Without this limit, nested headers could allocate quadratic memory.
   */
  protected elementsLeft = 0;
  /** The last error thrown by `fail`, to distinguish it from errors thrown by user code. */
  protected failure: DecodeError | null = null;
  /** Remaining bytes of address space that resizable buffers may reserve. */
  protected reservable = 0;
  /** Maximum number of resizable buffers per message. */
  protected maxResizable = MAX_RESIZABLE;
  private resizable = 0;
  /** Time limit for superlinear work; null for the default, which grows with the message size. */
  protected maxWorkMs: number | null = null;
  private workMs = 0;
  private view: DataView | null = null;
  /** The bytes `[windowStart, windowEnd)`, decoded as Latin-1. */
  private window = "";
  private windowStart = 0;
  private windowEnd = 0;
  /** Number of strings sliced from the current window. */
  private windowUses = 0;
  private unwindowed = 0;
  private windows = false;
  private viewed: Uint8Array = EMPTY;

  protected open(bytes: Uint8Array, start: number, end: number): void {
    this.windows = end - start >= (bytes === this.bytes ? MIN_REUSED_BYTES : WINDOW_BYTES);
    this.bytes = bytes;
    this.failure = null;
    this.reservable = MAX_RESERVED_BYTES;
    this.resizable = 0;
    this.workMs = this.maxWorkMs ?? WORK_MS + (end - start) * WORK_MS_PER_BYTE;
    this.start = start;
    this.p = start;
    this.end = end;
    this.elementsLeft = end - start;
    this.windowStart = end;
    // A short message has only one window, so recent messages decide whether creating it pays off.
    if (end - start < WINDOW_BYTES) return;
    this.windowUses = MIN_WINDOW_USES;
    this.unwindowed = 0;
  }

  /** Releases the reference to the message's memory. */
  protected close(): void {
    this.bytes = EMPTY;
    this.window = "";
    this.viewed = EMPTY;
    this.view = null;
  }

  /** Returns a DataView, which is created on demand: it costs as much as decoding a small message. */
  dataView(): DataView {
    const bytes = this.bytes;
    if (this.viewed === bytes && this.view !== null) return this.view;
    this.viewed = bytes;
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    return this.view;
  }

  /** @throws DecodeError, always. `at` is where the bad bytes start. */
  fail(message: string, at = this.p, cause?: unknown): never {
    const options = cause === undefined ? undefined : { cause };
    const path = locate(this.bytes, this.start, this.end, at, this.pathContext());
    this.failure = new DecodeError(message, at - this.start, path, options);
    throw this.failure;
  }

  /** Returns what `fail` needs to say where an error is. */
  protected abstract pathContext(): PathContext;

  truncated(): never {
    return this.fail("the message is cut off");
  }

  /** @internal Charges `count` elements to the limit, for a container whose header was just read. */
  chargeElements(count: number): void {
    this.elementsLeft -= count;
    if (this.elementsLeft < 0) this.fail(`${count} elements exceed the message size or maxElements`, this.p - 1);
    if (count > MAX_ARRAY_LENGTH)
      this.fail(`${count} elements exceed this runtime's limit for a container`, this.p - 1);
  }

  /** @internal Refunds elements that were charged in advance, just before a nested container charges them again. */
  refundElements(count: number): void {
    this.elementsLeft += count;
  }

  /** @internal Reads a required array header, charges its count to the limit and returns it. */
  readArrayCount(): number {
    const start = this.p;
    const lead = this.readByte();
    let count = lead & 0x0f;
    if (lead === c.ARRAY16) count = this.readU16();
    else if (lead === c.ARRAY32) count = this.readU32();
    else if (lead < c.FIXARRAY || lead >= c.FIXSTR) this.fail("expected an array", start);
    this.chargeElements(count);
    return count;
  }

  /** Charges superlinear work to the time limit. `ms` is an estimate, so the outcome is the same on every machine. */
  chargeWork(ms: number, what: string): void {
    this.workMs -= ms;
    if (this.workMs < 0)
      this.fail(`${what} would take too long; if this is intended, decode with a higher \`maxWork\``);
  }

  /** Counts a resizable buffer that may grow to `bytes`. Throws if the message has too many, or they are too large. */
  chargeResizable(bytes: number): void {
    if (++this.resizable > this.maxResizable) {
      this.fail(
        `more than ${this.maxResizable} resizable buffers; if this is intended, decode with a higher \`maxResizable\``,
      );
    }
    this.reservable -= bytes;
    if (this.reservable < 0) this.fail(`resizable buffers of more than ${MAX_RESERVED_BYTES} bytes in total`);
  }

  /** @internal Returns the type code of the next item if it is an extension, otherwise NaN. Consumes nothing. */
  peekExtCode(): number {
    const { bytes, p, end } = this;
    if (p >= end || !c.isExt(bytes[p]!)) return Number.NaN;
    const at = p + 1 + (bytes[p]! <= c.EXT32 ? 1 << (bytes[p]! - c.EXT8) : 0);
    return at < end ? bytes[at]! : Number.NaN;
  }

  readByte(): number {
    if (this.p >= this.end) this.truncated();
    return this.bytes[this.p++]!;
  }

  readU16(): number {
    const p = this.p;
    if (this.end - p < 2) this.truncated();
    this.p = p + 2;
    return (this.bytes[p]! << 8) | this.bytes[p + 1]!;
  }

  readU32(): number {
    const p = this.p;
    if (this.end - p < 4) this.truncated();
    this.p = p + 4;
    const bytes = this.bytes;
    return ((bytes[p]! << 24) | (bytes[p + 1]! << 16) | (bytes[p + 2]! << 8) | bytes[p + 3]!) >>> 0;
  }

  /** Reads an unsigned 64-bit integer. Returns a BigInt if it is not a safe integer. */
  protected readU64(): number | bigint {
    const p = this.p;
    const value = this.readU32() * 0x100000000 + this.readU32();
    return Number.isSafeInteger(value) ? value : this.dataView().getBigUint64(p);
  }

  protected readI64(): number | bigint {
    const p = this.p;
    const value = (this.readU32() | 0) * 0x100000000 + this.readU32();
    return Number.isSafeInteger(value) ? value : this.dataView().getBigInt64(p);
  }

  protected readF32(): number {
    const p = this.p;
    if (this.end - p < 4) this.truncated();
    this.p = p + 4;
    return this.dataView().getFloat32(p);
  }

  protected readF64(): number {
    const p = this.p;
    if (this.end - p < 8) this.truncated();
    this.p = p + 8;
    if (this.end - this.start <= SMALL_BYTES) return this.assembleF64(p);
    return this.dataView().getFloat64(p);
  }

  private assembleF64(p: number): number {
    const { bytes } = this;
    for (let i = 0; i < 8; i++) doubleBytes[7 - i] = bytes[p + i]!;
    return double[0]!;
  }

  /** Reads a required non-negative safe integer of any width. */
  readUint(): number {
    const start = this.p;
    const lead = this.readByte();
    if (lead < 0x80) return lead;
    let value: number | bigint = -1;
    if (lead === c.UINT8) value = this.readByte();
    else if (lead === c.UINT16) value = this.readU16();
    else if (lead === c.UINT32) value = this.readU32();
    else if (lead === c.UINT64) value = this.readU64();
    if (typeof value === "bigint" || value < 0) return this.fail("expected an integer from 0 to 2^53 - 1", start);
    return value;
  }

  /** Reads a required UTF-8 string header and returns the byte length. */
  readTextSize(): number {
    const start = this.p;
    const lead = this.readByte();
    if (lead >= c.FIXSTR && lead < c.NIL) return lead & 0x1f;
    if (lead === c.STR8) return this.readByte();
    if (lead === c.STR16) return this.readU16();
    if (lead === c.STR32) return this.readU32();
    return this.fail("expected a string", start);
  }

  /** Reads `size` bytes of UTF-8. */
  protected readString(size: number): string {
    const p = this.p;
    const end = p + size;
    if (end > this.end) this.truncated();
    this.p = end;
    if (size > SHORT_BYTES && size <= WINDOWED_BYTES && this.windows) {
      const text = this.readWindowed(p, end);
      if (text !== null) return text;
    } else if (size >= MIN_SLICED_BYTES && size <= SHORT_BYTES && p >= this.windowStart && end <= this.windowEnd) {
      const view = this.dataView();
      if (((view.getInt32(p, true) | view.getInt32(end - 4, true)) & 0x80808080) === 0) return this.sliceWindow(p, end);
    }
    return readText(this.bytes, p, end) ?? this.fail(textProblem(size), p);
  }

  /**
   * Reads an ASCII string as a slice of a window shared with the following strings, which is five times faster than
   * allocating. Returns null if the string is not ASCII, or windows are not paying off.
   */
  private readWindowed(p: number, end: number): string | null {
    const { bytes } = this;
    // Check eight bytes at a time. The string is longer than that, so the last eight may overlap the others.
    const view = this.dataView();
    const last = end - 8;
    let union = view.getInt32(last, true) | view.getInt32(last + 4, true);
    for (let i = p; i < last; i += 8) union |= view.getInt32(i, true) | view.getInt32(i + 4, true);
    if ((union & 0x80808080) !== 0) return null;
    if (p < this.windowStart || end > this.windowEnd) {
      if (this.windowUses < MIN_WINDOW_USES) {
        if (++this.unwindowed <= UNWINDOWED_STRINGS) return null;
        this.unwindowed = 0;
      }
      this.windowUses = 0;
      this.windowStart = p;
      // A short remainder would not pay for a window of its own.
      this.windowEnd = this.end - p < 2 * WINDOW_BYTES ? this.end : p + WINDOW_BYTES;
      this.window = latin1Slice.call(bytes, p, this.windowEnd);
    }
    return this.sliceWindow(p, end);
  }

  private sliceWindow(p: number, end: number): string {
    this.windowUses++;
    return this.window.substring(p - this.windowStart, end - this.windowStart);
  }
}
