import { asInvalid } from "../../base/arguments.ts";
import { isAnyBuffer, lengthOfAnyBuffer } from "../buffers/buffer-fields.ts";
import type { BufferList } from "../buffers/buffer-list.ts";
import { type Extent, UsedRanges } from "../buffers/used-ranges.ts";
import * as c from "../wire/constants.ts";
import type { MessageFormat } from "../wire/header.ts";
import { MIN_FIXINT } from "../wire/output.ts";
import { ReusableOutput } from "../wire/reusable-output.ts";
import { Memo } from "./memo.ts";
import type { Layout } from "./pending-list.ts";
import {
  borrowStringTable,
  memberCreditAfter,
  memberCreditInPause,
  returnStringTable,
  type StringTable,
} from "./string-table.ts";

/** A message stays plain MessagePack until shapes and repeated strings would have saved this many bytes. */
const MIN_SAVED_BYTES = 64;
/** Shorter strings are no longer than a reference. */
const MIN_REPEATED_LENGTH = 4;
/** Shapes that end before this offset are not recorded, so that small messages pay nothing for the tables. */
const SHORT_BYTES = 512;
/** A string is recorded if `offset + length * LENGTH_WEIGHT >= 2 * SHORT_BYTES`, because long strings save more. */
const LENGTH_WEIGHT = 8;
/** Longer strings are looked up whatever their property's credit, because a missed repeat would cost many bytes. */
const MAX_SKIPPED_LENGTH = 31;

/**
 * Maps store refs to indexes in a table that the caller maintains.
 *
 * @example
 * ```ts
 * const refs: object[] = [];
 * const references: ReferenceEncoder = { index: reference => refs.push(reference) - 1 };
 * decode(encode([ref], { references }), { references: refs });
 * ```
 */
export interface ReferenceEncoder {
  /**
   * Returns the index of a reference in the decoder's table, 0 to 2^32 - 1. It must return the same index for the same
   * reference.
   */
  index(reference: object): number;
}

/** Adds back references, repeated strings, out-of-band buffers and store refs to the output. */
export abstract class BackReferenceWriter extends ReusableOutput {
  /** Minimum size in bytes of an out-of-band buffer. */
  bufferThreshold = c.DEFAULT_BUFFER_THRESHOLD;
  /** The last message's out-of-band buffers, in index order. Valid until the next call. */
  buffers: Uint8Array[] = [];
  /** The last message's distinct refs, in index order. Valid until the next call. */
  references: object[] = [];

  /** The newest format that messages may have. */
  format: MessageFormat = c.FORMAT_VERSION;
  /** Whether shared objects and cycles are preserved. */
  identity = true;

  /** @internal Decides whether a buffer that reaches the threshold goes out of band. */
  bufferFilter: ((bytes: Uint8Array) => boolean) | null = null;
  /** @internal Buffers that earlier messages put in the caller's list. This message's indexes start after them. */
  before: BufferList | null = null;

  /** @internal Whether the last message contains an ArrayBuffer itself, rather than only views of buffers. */
  hasWholeBuffers = false;
  /** @internal Whether a store must put the last message in an envelope. */
  needsEnvelope = false;

  /** @internal */
  readonly memo = new Memo();
  /** @internal */
  readonly usedRanges = new UsedRanges();
  /** Whether the message so far holds a back reference. */
  private hasBackReferences = false;
  /** Whether the message so far holds a form that format 1 lacks. */
  private hasFormat2 = false;
  /** The bytes that format 2 would have saved so far. */
  private forgoneBytes = 0;
  private stringCount = 0;
  /** Null until the message looks up a string. */
  private strings: StringTable | null = null;
  protected referenceEncoder: ReferenceEncoder | null = null;
  /** Back-reference numbers of objects whose creation arguments are being written. Referring to one is an error. */
  protected readonly uncreated: number[] = [];
  private readonly referenceMemo = new Memo();
  // The lists that this call fills. They are kept apart because a reentrant call overwrites `buffers` and `references`.
  private ownBuffers = this.buffers;
  private ownReferences = this.references;
  /** Number of leading out-of-band buffers that `rewriteViews` keeps, because they precede every view it rewrites. */
  private finalBuffers = 0;

  protected openTables(): void {
    if (this.ownBuffers.length > 0) this.ownBuffers.length = 0;
    if (this.ownReferences.length > 0) this.ownReferences.length = 0;
    this.hasBackReferences = false;
    this.hasFormat2 = false;
    this.forgoneBytes = 0;
    this.stringCount = 0;
    this.shortUntil = SHORT_BYTES;
    this.minFixint = MIN_FIXINT;
    this.hasWholeBuffers = false;
    this.needsEnvelope = false;
    if (this.uncreated.length > 0) this.uncreated.length = 0;
  }

  /** Exposes this call's lists as `buffers` and `references`, and releases all tracked objects. */
  protected closeTables(): void {
    this.buffers = this.ownBuffers;
    this.references = this.ownReferences;
    this.forgetObjects();
  }

  protected forgetObjects(): void {
    this.memo.clear();
    this.referenceMemo.clear();
    this.usedRanges.clear();
    this.rewrites.clear();
    if (this.strings === null) return;
    returnStringTable(this.strings);
    this.strings = null;
  }

  /** Rewrites the message's views once all of them are known. Returns the new end offset. */
  protected rewriteViews(end: number): number {
    this.usedRanges.settle(this.bufferThreshold);
    // Drop the out-of-band buffers of the views to be rewritten. The rewrite adds them again in message order.
    this.ownBuffers.length = this.finalBuffers;
    return this.rewrites.apply(this, this.ownChunks, end);
  }

  /** @internal Writes a view with `write`, which is called again if later views cover more of its buffer. */
  writeRewritable(write: (p: number) => number, p: number, extent?: Extent): number {
    const buffers = this.ownBuffers.length;
    if (this.rewrites.lastStart < 0) this.finalBuffers = buffers;
    const end = write(p);
    // If `write` added an out-of-band buffer, omit the extent to force a rewrite: the buffer's index may change.
    this.rewrites.add({ start: p, end, write, extent: this.ownBuffers.length === buffers ? extent : undefined });
    return end;
  }

  /** @internal Like `Memo.addAll`, but without `identity` it remembers nothing. */
  numberAll(objects: readonly object[], kind: object, layout: Layout, distinct: boolean): boolean {
    if (this.identity) return this.memo.addAll(objects, kind, layout, distinct);
    this.memo.skip(objects.length);
    return true;
  }

  /** @internal */
  writeBackReference(number: number, p: number): number {
    this.checkCreated(number);
    this.hasBackReferences = true;
    return this.writeIndexExt(c.EXT_BACK_REFERENCE, number, p);
  }

  /** @internal */
  noteBackReference(): void {
    this.hasBackReferences = true;
  }

  /** @internal Call after writing a form that format 1 lacks, which is allowed only if `format` is 2. */
  noteFormat2(): void {
    this.hasFormat2 = true;
  }

  /** @internal Whether to use a form of format 2 that saves about `bytes`. If so, the message gets that format. */
  allowsFormat2(bytes: number): boolean {
    if (this.hasFormat2) return true;
    this.forgoneBytes += bytes;
    this.hasFormat2 = this.format === 2 && this.forgoneBytes >= MIN_SAVED_BYTES;
    return this.hasFormat2;
  }

  /** @internal Writes a string that is a value, or a reference to an equal one. `writeString` is for keys and names. */
  writeText(text: string, p: number): number {
    const number = this.mayRepeat(text.length, p) ? this.numberOf(text) : -1;
    return number < 0 ? this.writeFullText(text, p) : this.writeIndexExt(c.EXT_REPEATED_STRING, number, p);
  }

  /**
   * @internal Like `writeText`, for the property `index` of a shaped object. Most properties never repeat their short
   * strings, so each has a credit that pauses its lookups after a few misses.
   */
  writeMember(text: string, p: number, credits: number[], index: number): number {
    const { length } = text;
    if (this.mayRepeat(length, p)) {
      const credit = credits[index]!;
      if (credit < 0 && length <= MAX_SKIPPED_LENGTH) {
        credits[index] = memberCreditInPause(credit);
      } else {
        const number = this.numberOf(text);
        credits[index] = memberCreditAfter(credit, length, number >= 0);
        if (number >= 0) return this.writeIndexExt(c.EXT_REPEATED_STRING, number, p);
      }
    }
    return this.writeFullText(text, p);
  }

  private mayRepeat(length: number, p: number): boolean {
    return length >= MIN_REPEATED_LENGTH && p + length * LENGTH_WEIGHT >= this.shortUntil * 2 && this.format === 2;
  }

  /** Returns the number of an earlier string that may stand for `text`, or -1. */
  private numberOf(text: string): number {
    this.strings ??= borrowStringTable();
    const number = this.strings.add(text, this.stringCount);
    return number >= 0 && this.allowsFormat2(text.length - 2) ? number : -1;
  }

  /** @internal Like `writeText`, where a reference is not allowed. */
  writeFullText(text: string, p: number): number {
    this.stringCount++;
    return this.writeString(text, p);
  }

  /** @internal Rejects a back reference to an object that the decoder won't have created yet. */
  checkCreated(number: number): void {
    if (this.uncreated.length > 0 && this.uncreated.includes(number)) this.refuse(undefined);
  }

  /** @internal Throws an EncodeError that explains why `value` can't be encoded, with its path. */
  abstract refuse(value: unknown, cause?: unknown): never;

  /** Writes a back reference to a repeated object. */
  protected writeRepeated(value: object, number: number, p: number): number {
    if (this.usedRanges.any && isAnyBuffer(value)) this.needWholeBuffer(value);
    return this.writeBackReference(number, p);
  }

  /** Widens a buffer's written range to all of it, because the value refers to the ArrayBuffer itself. */
  protected needWholeBuffer(value: ArrayBuffer): void {
    this.hasWholeBuffers = true;
    this.usedRanges.addRange(value, 0, lengthOfAnyBuffer(value));
  }

  /** Returns a ref's index, adding it to the table if necessary. */
  protected indexOf(reference: object): number {
    const known = this.referenceMemo.add(reference);
    if (known < 0) this.ownReferences.push(reference);
    if (this.referenceEncoder === null) return known < 0 ? this.ownReferences.length - 1 : known;
    const index = this.referenceEncoder.index(reference);
    if (index >>> 0 === index) return index;
    throw asInvalid(
      new RangeError(`references.index() returned ${index}; it must return an integer from 0 to 2^32 - 1`),
    );
  }

  /** @internal Adds an out-of-band buffer and returns its index. */
  addOutOfBand(bytes: Uint8Array): number {
    const { before } = this;
    if (before === null) return this.ownBuffers.push(bytes) - 1;
    const known = before.indexOf(bytes);
    return known >= 0 ? known : before.length + this.ownBuffers.push(bytes) - 1;
  }

  /** @internal Whether `[start, end)` of a buffer goes out of band. */
  isOutOfBand(buffer: ArrayBuffer, start: number, end: number): boolean {
    if (end - start < this.bufferThreshold) return false;
    return this.bufferFilter === null || this.bufferFilter(new Uint8Array(buffer, start, end - start));
  }

  /** Wraps the message in `EXT_GRAPH` if it has back references or format 2. Returns the new end. */
  protected addHeader(end: number): number {
    this.headBytes = 0;
    return this.hasBackReferences || this.hasFormat2 ? this.wrap(end) : end;
  }

  private wrap(end: number): number {
    const fields = this.hasFormat2 ? 2 : 1;
    const size = fields + end + this.ownChunks.since(0);
    const header = size < 0x100 ? 3 : 6;
    this.headBytes = header + fields;
    this.ensure(end, this.headBytes);
    const bytes = this.bytes;
    bytes.copyWithin(this.headBytes, 0, end);
    if (header === 3) {
      bytes[0] = c.EXT8;
      bytes[1] = size;
      bytes[2] = c.EXT_GRAPH;
    } else {
      this.writeOpenExtHeader(c.EXT_GRAPH, size, 0);
    }
    bytes[header] = this.hasFormat2 ? 2 : 1;
    if (this.hasFormat2) bytes[header + 1] = this.hasBackReferences ? c.FLAG_GRAPH : 0;
    return end + this.headBytes;
  }
}
