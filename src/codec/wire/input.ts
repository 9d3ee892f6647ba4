import { MAX_ARRAY_LENGTH } from "../../runtime/values/object-size.ts";
import * as c from "./constants.ts";
import { cacheText, findText, hashKey, lastWord, MAX_CACHED_BYTES } from "./encoded-keys.ts";
import { DecodeError } from "./errors.ts";
import { locate, type PathContext } from "./locate.ts";
import { latin1Slice, readUtf8, textProblem } from "./text.ts";

/** Short strings are sliced from one decoded run of this many bytes, the window. Each slice keeps it in memory. */
const WINDOW_BYTES = 1024;
const WINDOWED_BYTES = 128;
/** Strings up to this size are looked up in a cache, by their two words. */
const SHORT_BYTES = 8;
const SHORT_SLOT_BITS = 11;
const shortStrings: string[] = new Array(1 << SHORT_SLOT_BITS).fill("");
/** The size, first word and last word of each. */
const shortWords = new Int32Array(3 << SHORT_SLOT_BITS);
/** While strings miss a cache, only one in this many is added. A prime, so that all properties get their turn. */
const SAMPLED_MISS = 17;
/** The cache of `readAscii` pays only with this many hits for each miss. A hit subtracts 1 from the score. */
const MISS_SCORE = 8;
const MAX_MISS_SCORE = 64;
const NOT_ASCII = 0x80808080 | 0;
/** If fewer strings than this are sliced from a window, the next `UNWINDOWED_STRINGS` get none. */
const MIN_WINDOW_USES = 2;
const UNWINDOWED_STRINGS = 16;

/** Copying an array of up to this size behind an existing DataView is cheaper than creating one for it. */
const COPIED_BYTES = 4096;
const LOOPED_BYTES = 16;
const copy = new Uint8Array(COPIED_BYTES);
const copyView = new DataView(copy.buffer);
/** Whether a decoder is using `copy`. A deserializer may decode another message meanwhile. */
let isCopyTaken = false;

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
  private unsampled = 0;
  private missScore = 0;
  /** Whether the last message was in the same array. */
  private isReused = false;
  private viewedBytes = 0;

  protected open(bytes: Uint8Array, start: number, end: number): void {
    this.isReused = bytes === this.bytes;
    // An array over a resizable buffer may have grown or shrunk.
    if (!this.isReused || bytes.length !== this.viewedBytes) this.view = null;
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
    this.view = null;
  }

  /** Call at the end of each message. */
  protected releaseCopy(): void {
    if (this.view !== copyView) return;
    this.view = null;
    isCopyTaken = false;
  }

  /** Returns a DataView with the contents of `bytes`, at the same offsets. Its buffer may be another. */
  dataView(): DataView {
    return this.view ?? this.createView();
  }

  private createView(): DataView {
    const { bytes } = this;
    this.viewedBytes = bytes.length;
    if (this.isReused || isCopyTaken || bytes.length > COPIED_BYTES) {
      this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    } else {
      if (bytes.length > LOOPED_BYTES) copy.set(bytes);
      else for (let i = 0; i < bytes.length; i++) copy[i] = bytes[i]!;
      isCopyTaken = true;
      this.view = copyView;
    }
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
    return this.dataView().getFloat64(p);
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
    if (size === 0) return "";
    if (size > WINDOWED_BYTES) return this.readUnicode(p, end);
    const view = this.dataView();
    if (size <= SHORT_BYTES) return this.readShort(view, p, size);
    // Check eight bytes at a time. The string is longer than that, so the last eight may overlap the others.
    const last = end - 8;
    let union = view.getInt32(last, true) | view.getInt32(last + 4, true);
    for (let i = p; i < last; i += 8) union |= view.getInt32(i, true) | view.getInt32(i + 4, true);
    if ((union & NOT_ASCII) !== 0) return this.readUnicode(p, end);
    if ((p < this.windowStart || end > this.windowEnd) && !this.openWindow(p)) return this.readAscii(view, p, size);
    return this.sliceWindow(p, end);
  }

  /** Reads a string without a window. It may be one of a few categories, or an id that never repeats. */
  private readAscii(view: DataView, p: number, size: number): string {
    const { bytes } = this;
    if (size > MAX_CACHED_BYTES || (this.missScore > MAX_MISS_SCORE / 2 && !this.isSampled()))
      return latin1Slice.call(bytes, p, p + size);
    const hash = hashKey(view, p, size);
    const text = findText(view, p, size, hash);
    this.missScore =
      text === null ? Math.min(this.missScore + MISS_SCORE, MAX_MISS_SCORE) : Math.max(this.missScore - 1, 0);
    return text ?? cacheText(bytes, view, p, size, hash)!;
  }

  private isSampled(): boolean {
    this.unsampled = (this.unsampled + 1) % SAMPLED_MISS;
    return this.unsampled === 0;
  }

  private readUnicode(p: number, end: number): string {
    return readUtf8(this.bytes, p, end) ?? this.fail(textProblem(end - p), p);
  }

  private readShort(view: DataView, p: number, size: number): string {
    const last = lastWord(view, p, size);
    const first = size > 4 ? view.getInt32(p, true) : 0;
    const slot = Math.imul(Math.imul(first, 31) + last + size, 0x9e3779b1) >>> (32 - SHORT_SLOT_BITS);
    const w = slot * 3;
    if (shortWords[w] === size && shortWords[w + 1] === first && shortWords[w + 2] === last) return shortStrings[slot]!;
    const end = p + size;
    const isAscii = ((first | last) & NOT_ASCII) === 0;
    // Most strings that miss the cache are ids that never repeat.
    if (isAscii && p >= this.windowStart && end <= this.windowEnd && !this.isSampled()) return this.sliceWindow(p, end);
    const text = isAscii ? latin1Slice.call(this.bytes, p, end) : this.readUnicode(p, end);
    shortWords[w] = size;
    shortWords[w + 1] = first;
    shortWords[w + 2] = last;
    shortStrings[slot] = text;
    return text;
  }

  /**
   * Starts a window at `p`. Slicing a string from it is five times faster than decoding it. Returns false if windows
   * are not paying off.
   */
  private openWindow(p: number): boolean {
    if (this.windowUses < MIN_WINDOW_USES) {
      if (++this.unwindowed <= UNWINDOWED_STRINGS) return false;
      this.unwindowed = 0;
    }
    this.windowUses = 0;
    this.windowStart = p;
    // A short remainder would not pay for a window of its own.
    this.windowEnd = this.end - p < 2 * WINDOW_BYTES ? this.end : p + WINDOW_BYTES;
    this.window = latin1Slice.call(this.bytes, p, this.windowEnd);
    return true;
  }

  private sliceWindow(p: number, end: number): string {
    this.windowUses++;
    return this.window.substring(p - this.windowStart, end - this.windowStart);
  }
}
