/**
 * The exact value of an Arrow cell, read from the raw buffers. flechette's own accessors round decimals and timestamps,
 * throw on large integers, strip a leading byte-order mark, and merge fields that have the same name.
 */

import { isUtf8 } from "node:buffer";
import type { Table } from "@uwdata/flechette";
import { hasBit } from "../arrow/bits.ts";
import { Type, type TypeInfo } from "../arrow/format.ts";
import { partitionPoint } from "../base/arrays/binary-search.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { dateOf, decimalOf, durationOf, intervalOf, Scalar, timeOf, timestampOf } from "./scalars.ts";

export type Cell = null | boolean | number | bigint | string | Uint8Array | Scalar | NestedCell;

/** A list, or a struct if it has `names`. Members are read on demand, because a preview needs only the first few. */
export class NestedCell {
  constructor(
    readonly length: number,
    readonly at: (index: number) => Cell,
    readonly names?: readonly string[],
  ) {}
}

type Integers = ArrayLike<number | bigint>;

/** The parts of flechette's `Batch` that are used here. Which of them exist depends on the type. */
interface Batch {
  readonly type: TypeInfo & { readonly children: readonly { readonly name: string }[] };
  readonly length: number;
  readonly nullCount: number;
  readonly validity?: Uint8Array | null;
  readonly values: Integers & ArrayBufferView;
  readonly offsets: Integers;
  readonly sizes: Integers;
  readonly typeIds: Int8Array;
  readonly data: readonly Uint8Array[];
  readonly children: readonly Batch[];
  readonly dictionary: Column;
}

interface Column {
  readonly data: readonly unknown[];
}

type Reader = (index: number) => Cell;

/** The rows of a table. Each one is a struct. */
export function rowsOf({ names, children, numRows }: Table): NestedCell {
  const dictionaries: Dictionaries = new Map();
  const columns = children.map(column => columnReader(column, dictionaries));
  return new NestedCell(numRows, structReader(names.map(String), columns));
}

/** One reader per dictionary, cached because many batches can share a dictionary, and building its reader is costly. */
type Dictionaries = Map<Column, Reader>;

function columnReader(column: Column, dictionaries: Dictionaries): Reader {
  const batches = column.data as readonly Batch[];
  const readers: Reader[] = [];
  let total = 0;
  const ends = batches.map(({ length }) => (total += length));
  return index => {
    const batch = partitionPoint(ends.length, i => ends[i]! > index);
    if (batch === ends.length) throw outOfRange();
    readers[batch] ??= batchReader(batches[batch]!, dictionaries);
    return readers[batch](batch === 0 ? index : index - ends[batch - 1]!);
  };
}

function batchReader(batch: Batch, dictionaries: Dictionaries): Reader {
  const { length, nullCount, validity } = batch;
  const read = valueReader(batch, dictionaries);
  const bitmap = nullCount !== 0 && validity?.length ? validity : undefined;
  return index => {
    if (!(index >= 0 && index < length)) throw outOfRange();
    return bitmap === undefined || hasBit(bitmap, index) ? read(index) : null;
  };
}

function valueReader(batch: Batch, dictionaries: Dictionaries): Reader {
  const { type, values, offsets, sizes } = batch;
  const { unit = 0, stride = 0 } = type;
  const children = (batch.children ?? []).map(child => batchReader(child, dictionaries));
  const bytes = bufferOf(values ?? new Uint8Array(0));
  const data = (batch.data ?? []).map(bufferOf);
  const list = (start: number, length: number) => {
    checkRange(start, start + length, batch.children[0]!.length);
    return new NestedCell(length, i => children[0]!(start + i));
  };
  switch (type.typeId) {
    case Type.Null:
      return () => null;
    case Type.Bool:
      return i => hasBit(bytes, i);
    case Type.Int:
      return i => values[i]!;
    case Type.Float: {
      const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
      return type.precision === 0 ? i => view.getFloat16(2 * i, true) : i => values[i]!;
    }
    case Type.Decimal: {
      const width = type.bitWidth! / 8;
      return i => decimalOf(signedAt(bytes, i * width, width), type.scale!);
    }
    case Type.Date:
      return i => dateOf(BigInt(values[i]!) * (unit === 0 ? 86_400_000n : 1n));
    case Type.Time:
      return i => timeOf(BigInt(values[i]!), unit);
    case Type.Timestamp:
      return i => timestampOf(BigInt(values[i]!), unit, Boolean(type.timezone));
    case Type.Duration:
      return i => durationOf(BigInt(values[i]!), unit);
    case Type.Interval: {
      const int = (at: number, width = 4) => signedAt(bytes, at, width);
      if (unit === 0) return i => intervalOf({ months: int(4 * i) });
      if (unit === 1) return i => intervalOf({ days: int(8 * i), ms: int(8 * i + 4) });
      return i => intervalOf({ months: int(16 * i), days: int(16 * i + 4), ns: int(16 * i + 8, 8) });
    }
    case Type.Binary:
    case Type.LargeBinary:
      return i => slice(bytes, Number(offsets[i]), Number(offsets[i + 1]));
    case Type.Utf8:
    case Type.LargeUtf8:
      return i => utf8(bytes, Number(offsets[i]), Number(offsets[i + 1]));
    case Type.FixedSizeBinary:
      return i => slice(bytes, i * stride, (i + 1) * stride);
    case Type.BinaryView:
      return i => slice(...viewAt(bytes, data, i));
    case Type.Utf8View:
      return i => utf8(...viewAt(bytes, data, i));
    case Type.List:
    case Type.LargeList:
      return i => list(Number(offsets[i]), Number(offsets[i + 1]) - Number(offsets[i]));
    case Type.ListView:
    case Type.LargeListView:
      return i => list(Number(offsets[i]), Number(sizes[i]));
    case Type.FixedSizeList:
      return i => list(i * stride, stride);
    case Type.Map:
      // Return a map as a list of pairs, because its keys can have any type and can repeat.
      return i => {
        const entries = list(Number(offsets[i]), Number(offsets[i + 1]) - Number(offsets[i]));
        return new NestedCell(entries.length, entry => {
          const pair = entries.at(entry);
          return pair instanceof NestedCell ? new NestedCell(pair.length, pair.at) : pair;
        });
      };
    case Type.Struct:
      return structReader(
        type.children.map(({ name }) => name),
        children,
      );
    case Type.Union:
      return i => {
        const child = children[type.typeIds!.indexOf(batch.typeIds[i]!)];
        if (child === undefined) throw outOfRange();
        return child(type.mode === 1 ? Number(offsets[i]) : i);
      };
    case Type.RunEndEncoded: {
      const ends = batch.children[0]!;
      return i => children[1]!(partitionPoint(ends.length, run => ends.values[run]! > i));
    }
    case Type.Dictionary: {
      const read = dictionaries.getOrInsertComputed(batch.dictionary, column => columnReader(column, dictionaries));
      return i => read(Number(values[i]));
    }
    default:
      throw new InvalidArgumentError(`a column has an unknown type (id ${type.typeId})`);
  }
}

function structReader(names: readonly string[], fields: readonly Reader[]): Reader {
  return row => new NestedCell(fields.length, field => fields[field]!(row), names);
}

/** A little-endian signed integer of 4, 8, 16 or 32 bytes. */
function signedAt(bytes: Buffer, start: number, width: number): bigint {
  if (width === 4) return BigInt(bytes.readInt32LE(start));
  let value = bytes.readBigInt64LE(start + width - 8);
  for (let at = start + width - 16; at >= start; at -= 8) value = (value << 64n) | bytes.readBigUInt64LE(at);
  return value;
}

/** Locates the bytes of a BinaryView or Utf8View value: inline up to 12 bytes, otherwise in a data buffer. */
function viewAt(views: Buffer, buffers: readonly Buffer[], index: number): [bytes: Buffer, start: number, end: number] {
  const at = 16 * index;
  const length = views.readInt32LE(at);
  if (length <= 12) return [views, at + 4, at + 4 + length];
  const buffer = buffers[views.readInt32LE(at + 8)];
  if (buffer === undefined) throw outOfRange();
  const start = views.readInt32LE(at + 12);
  return [buffer, start, start + length];
}

function bufferOf({ buffer, byteOffset, byteLength }: ArrayBufferView): Buffer {
  return Buffer.from(buffer, byteOffset, byteLength);
}

function slice(bytes: Buffer, start: number, end: number): Buffer {
  checkRange(start, end, bytes.length);
  return bytes.subarray(start, end);
}

function utf8(bytes: Buffer, start: number, end: number): string | Scalar {
  checkRange(start, end, bytes.length);
  const text = bytes.toString("utf8", start, end);
  return text.includes("\ufffd") && !isUtf8(bytes.subarray(start, end)) ? new Scalar(text, undefined) : text;
}

function checkRange(start: number, end: number, length: number): void {
  if (start !== end && !(start >= 0 && start < end && end <= length)) throw outOfRange();
}

function outOfRange(): InvalidArgumentError {
  return new InvalidArgumentError("the table is damaged: a cell points outside of its column");
}

/** Renames repeated names (`id`, `id_1`, `id_2`), because JSON parsers keep only one value per key. */
export function uniqueNames(names: readonly string[]): string[] {
  const taken = new Set(names);
  const suffixes = new Map<string, number>();
  return names.map(name => {
    let suffix = suffixes.get(name) ?? 0;
    if (suffix > 0) while (taken.has(`${name}_${suffix}`)) suffix++;
    suffixes.set(name, suffix + 1);
    return suffix === 0 ? name : `${name}_${suffix}`;
  });
}
