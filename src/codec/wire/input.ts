import { MAX_ARRAY_LENGTH } from "../../runtime/values/object-size.ts";
import * as c from "./constants.ts";
import { lastWord, mix } from "./encoded-keys.ts";
import { DecodeError } from "./errors.ts";
import { latin1Slice, readText, SMALL_WINDOW_BYTES, textProblem } from "./text.ts";

/** Short strings are sliced from one decoded run of this many bytes, the window. Each slice keeps it in memory. */
const WINDOW_BYTES = 1024;
/** The first window of a message is small, and so is one that follows a window with fewer uses than this. */
const DENSE_WINDOW_USES = 4;
const WINDOWED_BYTES = 128;
/** Strings up to this size are looked up in a cache, unless it is faster to slice them. */
const SHORT_BYTES = 16;
const SHORT_SLOT_BITS = 12;
const shortStrings: string[] = new Array(1 << SHORT_SLOT_BITS).fill("");
/** The size of each, and four words that cover its bytes. */
const shortWords = new Int32Array(5 << SHORT_SLOT_BITS);
/** Most strings that miss the cache never repeat, so only one in this many is added. A prime, so that all get a turn. */
const SAMPLED_MISS = 17;
const NOT_ASCII = 0x80808080 | 0;
/** The letters "id", and the bits that make two letters lower case. */
const ID = 0x6964;
const LOWER_CASE = 0x2020;

/** Copying an array of up to this size behind an existing DataView is cheaper than creating one for it. */
const COPIED_BYTES = 1 << 14;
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
  /** Bytes of address space that the message's resizable buffers have reserved. */
  private reserved = 0;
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
  private unsampled = 0;
  /** Whether the last message was in the same array. */
  private isReused = false;
  private viewedBytes = 0;

  protected open(bytes: Uint8Array, start: number, end: number): void {
    this.isReused = bytes === this.bytes;
    // An array over a resizable buffer may have grown or shrunk.
    if (!this.isReused || bytes.length !== this.viewedBytes) this.view = null;
    this.bytes = bytes;
    this.failure = null;
    this.reserved = 0;
    this.resizable = 0;
    this.workMs = 0;
    this.start = start;
    this.p = start;
    this.end = end;
    this.elementsLeft = end - start;
    this.windowStart = end;
    this.windowUses = 0;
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
    const path = this.pathAt(at);
    this.failure = new DecodeError(message, at - this.start, path, options);
    throw this.failure;
  }

  /** Returns the path of the value that contains the byte `at`. */
  protected abstract pathAt(at: number): string;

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
    this.workMs += ms;
    if (this.workMs > (this.maxWorkMs ?? WORK_MS + (this.end - this.start) * WORK_MS_PER_BYTE))
      this.fail(`${what} would take too long; if this is intended, decode with a higher \`maxWork\``);
  }

  /** Counts a resizable buffer that may grow to `bytes`. Throws if the message has too many, or they are too large. */
  chargeResizable(bytes: number): void {
    if (++this.resizable > this.maxResizable) {
      this.fail(
        `more than ${this.maxResizable} resizable buffers; if this is intended, decode with a higher \`maxResizable\``,
      );
    }
    this.reserved += bytes;
    if (this.reserved > MAX_RESERVED_BYTES)
      this.fail(`resizable buffers of more than ${MAX_RESERVED_BYTES} bytes in total`);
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

  /** Consumes `size` bytes, and returns their offset. */
  private advance(size: number): number {
    const { p } = this;
    if (this.end - p < size) this.truncated();
    this.p = p + size;
    return p;
  }

  readU16(): number {
    const p = this.advance(2);
    return (this.bytes[p]! << 8) | this.bytes[p + 1]!;
  }

  readU32(): number {
    const p = this.advance(4);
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
    return this.dataView().getFloat32(this.advance(4));
  }

  protected readF64(): number {
    return this.dataView().getFloat64(this.advance(8));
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
    return this.stringAt(this.advance(size), size);
  }

  /**
   * @internal Decodes bytes that are known to be within the message. Don't split this method: JavaScriptCore would
   * inline the parts into every generated reader, which would then take much longer to optimize.
   */
  stringAt(p: number, size: number): string {
    const end = p + size;
    if (size === 0) return "";
    if (size > WINDOWED_BYTES) return this.readUnicode(p, end);
    const view = this.dataView();
    if (size === 1 && view.getInt8(p) >= 0) return String.fromCharCode(view.getInt8(p));
    if (size > SHORT_BYTES || (size >= 4 && this.isInWindow(p, end))) {
      // Check the first four bytes, the last eight, and the others eight at a time. They may overlap.
      let union = view.getInt32(p, true) | view.getInt32(Math.max(p, end - 8), true) | view.getInt32(end - 4, true);
      for (let i = p + 4; i < end - 8; i += 8) union |= view.getInt32(i, true) | view.getInt32(i + 4, true);
      return (union & NOT_ASCII) === 0 ? this.readAscii(p, end) : this.readUnicode(p, end);
    }
    const first = size > 4 ? view.getInt32(p, true) : 0;
    const second = size > 8 ? view.getInt32(p + 4, true) : 0;
    const third = size > 8 ? view.getInt32(end - 8, true) : 0;
    const last = lastWord(view, p, size);
    const slot = Math.imul(mix(mix(first ^ size, second), third) ^ last, 0x9e3779b1) >>> (32 - SHORT_SLOT_BITS);
    const words = shortWords;
    const w = slot * 5;
    if (
      words[w] === last &&
      words[w + 1] === first &&
      words[w + 2] === size &&
      words[w + 3] === second &&
      words[w + 4] === third
    )
      return shortStrings[slot]!;
    if (++this.unsampled < SAMPLED_MISS) {
      if (((first | second | third | last) & NOT_ASCII) !== 0) return this.readUnicode(p, end);
      return size > 4 ? this.readAscii(p, end) : asciiOfWord(last, size);
    }
    this.unsampled = 0;
    // A slice would keep its window in the cache.
    shortStrings[slot] = this.readUnicode(p, end);
    words[w] = last;
    words[w + 1] = first;
    words[w + 2] = size;
    words[w + 3] = second;
    words[w + 4] = third;
    return shortStrings[slot]!;
  }

  private readAscii(p: number, end: number): string {
    if (!this.isInWindow(p, end)) this.openWindow(p);
    // Programs often keep only the id of a record. Small windows for all strings would slow decoding by up to 30%.
    if (this.windowEnd - this.windowStart > SMALL_WINDOW_BYTES && this.followsIdKey(p, end - p))
      return latin1Slice.call(this.bytes, p, end);
    this.windowUses++;
    return this.window.substring(p - this.windowStart, end - this.windowStart);
  }

  private isInWindow(p: number, end: number): boolean {
    return p >= this.windowStart && end <= this.windowEnd;
  }

  private readUnicode(p: number, end: number): string {
    return readText(this.bytes, p, end) ?? this.fail(textProblem(end - p), p);
  }

  /** Whether the bytes before the header of a string end in "id". */
  private followsIdKey(p: number, size: number): boolean {
    const at = p - (size < 32 ? 3 : 4);
    return ((this.bytes[at]! << 8) | this.bytes[at + 1]! | LOWER_CASE) === ID;
  }

  /** Starts a window at `p`. Slicing a string from it is five times faster than decoding it. */
  private openWindow(p: number): void {
    // A short remainder would not pay for a window of its own.
    const large = this.end - p < 2 * WINDOW_BYTES ? this.end : p + WINDOW_BYTES;
    this.windowEnd = this.windowUses < DENSE_WINDOW_USES ? Math.min(p + SMALL_WINDOW_BYTES, this.end) : large;
    this.windowStart = p;
    this.windowUses = 0;
    this.window = latin1Slice.call(this.bytes, p, this.windowEnd);
  }
}

/** Returns the string of two to four bytes that has this `lastWord`. That is faster than a call of native code. */
function asciiOfWord(word: number, size: number): string {
  const a = word & 0xff;
  const b = (word >> 8) & 0xff;
  const c = (word >> 16) & 0xff;
  if (size === 2) return String.fromCharCode(a, b);
  return size === 3 ? String.fromCharCode(a, b, c) : String.fromCharCode(a, b, c, word >> 24);
}
