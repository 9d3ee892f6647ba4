import { isAnyBuffer, lengthOfEither } from "../buffers/buffer-fields.ts";
import type { BufferList } from "../buffers/buffer-list.ts";
import { type Extent, UsedRanges } from "../buffers/used-ranges.ts";
import * as c from "../wire/constants.ts";
import { ReusableOutput } from "../wire/reusable-output.ts";
import { Memo } from "./memo.ts";

/**
 * Numbers references for a table of the caller.
 *
 * @example
 * ```ts
 * const refs: object[] = [];
 * const references: ReferenceEncoder = { index: reference => refs.push(reference) - 1 };
 * decode(encode([ref], { references }), { references: refs });
 * ```
 */
export interface ReferenceEncoder {
  /** Returns the index of a reference in the decoder's table, 0 to 2^32 - 1. It must return the same index for the same reference. */
  index(reference: object): number;
}

/** The output of a message with back references, and with buffers and references out of band. */
export abstract class BackReferenceWriter extends ReusableOutput {
  /** From how many bytes on a buffer is handed out. */
  bufferThreshold = c.DEFAULT_BUFFER_THRESHOLD;
  /** The buffers out of band of the last message, by their indexes. They are valid until the next call. */
  buffers: Uint8Array[] = [];
  /** The references in the last message, each once, in the order of the indexes in it. Good until the next call. */
  references: object[] = [];

  /** @internal Whether a buffer that is large enough is handed out. */
  bufferFilter: ((bytes: Uint8Array) => boolean) | null = null;
  /** @internal What other messages handed out: indexes go on from there. */
  before: BufferList | null = null;

  /** @internal */
  readonly memo = new Memo();
  /** @internal */
  readonly usedRanges = new UsedRanges();
  /** Whether the message so far holds a back reference. */
  protected refersBack = false;
  protected referenceEncoder: ReferenceEncoder | null = null;
  /** The numbers of objects that a decoder cannot have created yet, because they need the current part. */
  protected readonly unmade: number[] = [];
  private readonly referenceMemo = new Memo();
  // Those of the call that is under way: after one inside of it, `buffers` and `references` are that one's.
  private ownBuffers = this.buffers;
  private ownReferences = this.references;
  /** How many buffers were handed out before the first tentative view. */
  private finalBuffers = 0;

  /** Starts with empty tables. */
  protected openTables(): void {
    if (this.ownBuffers.length > 0) this.ownBuffers.length = 0;
    if (this.ownReferences.length > 0) this.ownReferences.length = 0;
    this.refersBack = false;
    if (this.unmade.length > 0) this.unmade.length = 0;
  }

  /** Shows the tables to the caller, and forgets all objects. */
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
  }

  /** Writes the views of the message again, now that all are known. Returns its new end. */
  protected rewriteViews(end: number): number {
    this.usedRanges.settle(this.bufferThreshold);
    // Later buffers are handed out again, so that the list keeps the order of the message.
    this.ownBuffers.length = this.finalBuffers;
    return this.rewrites.apply(this, this.ownChunks, end);
  }

  /**
   * Writes a view with `write`, which is called again if later views show more of its buffer.
   *
   * @internal
   */
  writeTentatively(write: (p: number) => number, p: number, extent?: Extent): number {
    const buffers = this.ownBuffers.length;
    if (this.rewrites.lastStart < 0) this.finalBuffers = buffers;
    const end = write(p);
    // The index of a buffer out of band also depends on the other extents.
    this.rewrites.add({ start: p, end, write, extent: this.ownBuffers.length === buffers ? extent : undefined });
    return end;
  }

  /** @internal */
  writeBackReference(number: number, p: number): number {
    this.checkMade(number);
    this.refersBack = true;
    return this.writeIndexExt(c.EXT_BACK_REFERENCE, number, p);
  }

  /**
   * The message holds back references.
   *
   * @internal
   */
  noteBackReference(): void {
    this.refersBack = true;
  }

  /**
   * Refuses a back reference that a decoder could not follow.
   *
   * @internal
   */
  checkMade(number: number): void {
    if (this.unmade.length > 0 && this.unmade.includes(number)) this.refuseCycle();
  }

  /** Says where a value is needed to make itself. */
  protected abstract refuseCycle(): never;

  /** Refers back to an object that is met again. */
  protected writeAgain(value: object, number: number, p: number): number {
    if (this.usedRanges.any && isAnyBuffer(value)) this.bufferAgain(value);
    return this.writeBackReference(number, p);
  }

  /** An ArrayBuffer of which views wrote only a part is wanted whole. */
  protected bufferAgain(value: ArrayBuffer): void {
    this.usedRanges.again(value, 0, lengthOfEither(value));
  }

  /** The place of a reference in the table. */
  protected indexOf(reference: object): number {
    const known = this.referenceMemo.add(reference);
    if (known < 0) this.ownReferences.push(reference);
    if (this.referenceEncoder === null) return known < 0 ? this.ownReferences.length - 1 : known;
    const index = this.referenceEncoder.index(reference);
    if (index >>> 0 === index) return index;
    throw new RangeError(`references.index() gave ${index}, which is no index; give an integer from 0 to 2^32 - 1`);
  }

  /**
   * Takes a buffer out of band. Its index.
   *
   * @internal
   */
  handOut(bytes: Uint8Array): number {
    const { before } = this;
    if (before === null) return this.ownBuffers.push(bytes) - 1;
    const known = before.indexOf(bytes);
    return known >= 0 ? known : before.length + this.ownBuffers.push(bytes) - 1;
  }

  /**
   * Whether `[start, end)` of a buffer goes out of band.
   *
   * @internal
   */
  takesOut(buffer: ArrayBuffer, start: number, end: number): boolean {
    if (end - start < this.bufferThreshold) return false;
    return this.bufferFilter === null || this.bufferFilter(new Uint8Array(buffer, start, end - start));
  }

  /** Wraps the message in `EXT_GRAPH`, which tells the decoder to number its objects. Returns the new end. */
  protected wrapGraph(end: number): number {
    const size = end + 1 + this.ownChunks.since(0);
    const header = size < 0x100 ? 3 : 6;
    this.headBytes = header + 1;
    this.need(end, header + 1);
    const bytes = this.bytes;
    bytes.copyWithin(header + 1, 0, end);
    if (header === 3) {
      bytes[0] = c.EXT8;
      bytes[1] = size;
      bytes[2] = c.EXT_GRAPH;
    } else {
      this.writeOpenExtHeader(c.EXT_GRAPH, size, 0);
    }
    bytes[header] = c.FORMAT_VERSION;
    return end + header + 1;
  }
}
