import { InertDecoder } from "../../codec/inert-decoder.ts";
import * as c from "../../codec/wire/constants.ts";
import type { Layout } from "../format.ts";
import * as f from "../format.ts";
import type { Kind } from "../kind.ts";
import { type Cursor, Items } from "../read/cursor.ts";
import type { StoredShape } from "../read/shape.ts";
import { StoredKind } from "../read/stored-kind.ts";
import { ValueReader } from "../read/value-reader.ts";
import { copyBytes } from "./byte-writer.ts";
import { writeKind } from "./shapes.ts";
import type { EntryValueWriter } from "./value-writer.ts";

/** Detects nested collections without decoding: a message with one contains this module specifier. */
const COLLECTION_MARK = Buffer.from(f.MODULE);
const STRIDE = 1 << f.STRIDE_BITS;
const MAX_FIXED_SIZE = 1 + f.TAG_PAYLOAD;

/**
 * Copies encoded entries from one collection into another, without decoding them or needing their classes. Strings and
 * shapes are recounted and renumbered, so the result is as compact as a collection built from the same values.
 */
export class EntryCopier {
  readonly #writer: EntryValueWriter;
  readonly #reader: ValueReader;
  readonly #entries: Items;
  readonly #hasRefs: boolean;
  readonly #version: number;
  /** Maps the source's string and shape numbers to the writer's, plus 1. Zero means that none is assigned yet. */
  readonly #stringNumbers: number[];
  readonly #shapeNumbers: number[];
  readonly #limit: CopyLimit;

  constructor(source: f.Layout, writer: EntryValueWriter) {
    this.#writer = writer;
    this.#reader = new ValueReader(source, undefined, InertDecoder);
    this.#entries = new Items(source.entries);
    this.#hasRefs = source.refs !== undefined;
    this.#version = source.version;
    this.#stringNumbers = new Array(source.strings?.[0].length ?? 0).fill(0);
    this.#shapeNumbers = new Array(source.shapes?.[0].length ?? 0).fill(0);
    this.#limit = new CopyLimit(source);
  }

  /**
   * Writes the key of an item of the source, and its value if it has one, at `p` as entry number `entry`.
   *
   * @throws DecodeError if the source is damaged
   */
  copy(item: number, p: number, entry: number): number {
    const reader = this.#reader;
    reader.open(this.#entries, item);
    this.#limit.spend(reader.end - reader.p, reader);
    reader.startValue();
    const tag = reader.peek();
    if (tag === f.ARRAY_KEY) this.#writer.version = 2;
    p = this.#copyAsIs(tag, p);
    if (reader.p < reader.end) p = reader.peek() === f.SHARING ? this.#copySharing(p) : this.#copy(p, 0);
    reader.expectEnd();
    this.#writer.commit(entry);
    return p;
  }

  #copy(p: number, depth: number): number {
    const tag = this.#reader.peek();
    if (tag >= f.ARRAY) return this.#copyContainer(tag, p, depth);
    if ((tag & ~f.TAG_PAYLOAD) === f.FREQUENT_STRING) return this.#copyFrequentString(tag, p);
    const end = this.#copyAsIs(tag, p);
    if (tag < f.SHORT_ASCII) return end;
    if (tag < f.FREQUENT_STRING || (tag >= f.ASCII && tag <= f.UTF16)) return this.#writer.shorten(p, end);
    if (tag > f.DATE && tag < f.ASCII) this.#writer.version = 2;
    return end;
  }

  #copyAsIs(tag: number, p: number): number {
    const reader = this.#reader;
    const writer = this.#writer;
    const start = reader.p;
    reader.pass(tag);
    const size = reader.p - start;
    writer.ensure(p, size);
    copyBytes(reader.view, start, writer.view, p, size);
    return p + size;
  }

  #copyFrequentString(tag: number, p: number): number {
    const reader = this.#reader;
    const writer = this.#writer;
    const old = ((tag & f.TAG_PAYLOAD) << 8) | reader.bytes[reader.pass(tag)]!;
    const known = this.#stringNumbers[old] ?? 0;
    if (known > 0) return writer.writeFrequent(known - 1, p);
    const end = writer.writeText(reader.frequentString(old), p);
    const written = writer.bytes[p]!;
    if ((written & ~f.TAG_PAYLOAD) === f.FREQUENT_STRING) {
      this.#stringNumbers[old] = 1 + (((written & f.TAG_PAYLOAD) << 8) | writer.bytes[p + 1]!);
    }
    return end;
  }

  #copySharing(p: number): number {
    const reader = this.#reader;
    const writer = this.#writer;
    const outerEnd = reader.end;
    reader.enter();
    writer.version = 2;
    const start = writer.open(f.SHARING, p);
    for (p = start; reader.p < reader.end;) p = this.#copy(p, 0);
    reader.end = outerEnd;
    return writer.close(start, p);
  }

  #copyContainer(tag: number, p: number, depth: number): number {
    if (tag === f.MESSAGE) return this.#copyMessage(p);
    const reader = this.#reader;
    if (depth >= f.MAX_DEPTH) reader.fail(`a value is nested deeper than ${f.MAX_DEPTH}`);
    const outerEnd = reader.end;
    reader.enter();
    if (tag === f.RECORD) p = this.#copyRecord(p, depth + 1);
    else if (tag === f.OBJECT) p = this.#copyObject(p, depth + 1);
    else if (tag === f.ARRAY || tag === f.FROZEN_ARRAY) p = this.#copyArray(tag, p, depth + 1);
    else reader.fail(`unexpected tag 0x${tag.toString(16)}`);
    reader.expectEnd();
    reader.end = outerEnd;
    return p;
  }

  #copyArray(tag: number, p: number, depth: number): number {
    const length = this.#reader.readLength();
    if (tag === f.FROZEN_ARRAY) this.#writer.version = 2;
    this.#reader.skipOffsets(length);
    return this.#copyElements(tag, length, length, false, p, depth);
  }

  #copyRecord(p: number, depth: number): number {
    const old = this.#reader.readVarint();
    const shape: StoredShape = this.#reader.shape(old);
    const { names, kind } = shape;
    this.#reader.skipOffsets(names.length);
    if (this.#shapeNumbers[old] === 0) this.#shapeNumbers[old] = 1 + this.#writer.shapeOf(names, kind);
    const number = this.#shapeNumbers[old]! - 1;
    if (number < 0) return this.#copyUnshaped(names, kind, false, p, depth);
    return this.#copyElements(f.RECORD, number, names.length, false, p, depth);
  }

  /** Copies an object without a shape. It may get one now, if the new collection has already seen its names. */
  #copyObject(p: number, depth: number): number {
    const reader = this.#reader;
    const kind = StoredKind.read(reader);
    const first = reader.p;
    const names: string[] = [];
    for (; reader.p < reader.end; reader.skip(1)) names.push(reader.readName());
    reader.p = first;
    const number = this.#writer.shapeOf(names, kind);
    if (number < 0) return this.#copyUnshaped(names, kind, true, p, depth);
    return this.#copyElements(f.RECORD, number, names.length, true, p, depth);
  }

  /** Writes an array or record. `head` is its length or shape. If `hasNames`, a name precedes each value of the source. */
  #copyElements(tag: number, head: number, count: number, hasNames: boolean, p: number, depth: number): number {
    const writer = this.#writer;
    const start = writer.open(tag, p);
    const table = writer.writeVarint(head, start);
    const first = writer.reserveOffsets(table, count);
    p = first;
    if (hasNames) {
      for (let i = 0; i < count; i++) {
        this.#reader.skip(1);
        p = this.#copy(writer.mark(i, table, first, p), depth);
      }
    } else {
      for (let i = 0; i < count; i += STRIDE) {
        p = this.#copyValues(Math.min(count - i, STRIDE), writer.mark(i, table, first, p), depth);
      }
    }
    return writer.close(start, p);
  }

  /** Like `#copy` for each of `count` values, but handles the most common ones itself. */
  #copyValues(count: number, p: number, depth: number): number {
    const reader = this.#reader;
    const writer = this.#writer;
    const { bytes, view, end } = reader;
    // Whole words are copied, so up to three bytes beyond a value are read.
    const limit = Math.min(end, bytes.length - 3);
    let from = reader.p;
    writer.ensure(p, count * MAX_FIXED_SIZE);
    let target = writer.view;
    for (let i = 0; i < count; i++) {
      const tag = from < limit ? bytes[from]! : 0xff;
      const size = f.FIXED_SIZES[tag]!;
      if (tag <= f.DATE && from + size <= limit) {
        if ((tag & ~f.TAG_PAYLOAD) !== f.FREQUENT_STRING) {
          for (let at = 0; at < size; at += 4) target.setInt32(p + at, view.getInt32(from + at, true), true);
          from += size;
          p = (tag & ~f.TAG_PAYLOAD) === f.SHORT_ASCII ? writer.shorten(p, p + size) : p + size;
          continue;
        }
        const known = this.#stringNumbers[((tag & f.TAG_PAYLOAD) << 8) | bytes[from + 1]!] ?? 0;
        if (known > 0) {
          from += size;
          p = writer.writeFrequent(known - 1, p);
          continue;
        }
      }
      reader.p = from;
      p = this.#copy(p, depth);
      from = reader.p;
      writer.ensure(p, count * MAX_FIXED_SIZE);
      target = writer.view;
    }
    reader.p = from;
    return p;
  }

  #copyUnshaped(names: readonly string[], kind: Kind | null, hasNames: boolean, p: number, depth: number): number {
    const writer = this.#writer;
    const start = writer.open(f.OBJECT, p);
    p = writeKind(writer, kind, start);
    for (const name of names) {
      if (hasNames) this.#reader.skip(1);
      p = this.#copy(writer.writeText(name, p), depth);
    }
    return writer.close(start, p);
  }

  #copyMessage(p: number): number {
    const reader = this.#reader;
    const writer = this.#writer;
    const outerEnd = reader.end;
    reader.enter();
    const message = reader.readMessage();
    reader.end = outerEnd;
    for (const { length } of message.buffers) this.#limit.spend(length, reader);
    if (this.#version > 1 && Buffer.prototype.includes.call(message.bytes, COLLECTION_MARK)) writer.version = 2;
    // Refs get new numbers, which may be wider and so change the enclosing sizes. Such a message is encoded again.
    if (this.#hasRefs && mayHaveRefs(message.bytes)) return writer.writeMessage(reader.decode(message), p, null);
    return writer.copyMessage(message, p);
  }
}

export function mayHaveRefs(message: Uint8Array): boolean {
  for (let i = 1; i < message.length; i++) if (message[i] === c.EXT_REFERENCE && c.isExt(message[i - 1]!)) return true;
  return false;
}

/** Limits the bytes copied from a table to the table's size. In a damaged one, entries could overlap without limit. */
export class CopyLimit {
  #bytes: number;

  constructor({ entries, buffers }: Layout) {
    this.#bytes = [...entries[2], ...(buffers?.[2] ?? [])].reduce((sum, { length }) => sum + length, 0);
  }

  /** @throws DecodeError at the cursor's position */
  spend(bytes: number, cursor: Cursor): void {
    this.#bytes -= bytes;
    if (this.#bytes < 0) cursor.fail("its entries overlap");
  }
}
