import { InvalidArgumentError } from "../base/errors.ts";
import { sliceBinaryViews } from "./binary-views.ts";
import { bitsOf, countZeros } from "./bits.ts";
import { elementBytes, hasValidity, offsetBytes, parseFormat, Type, type TypeInfo } from "./format.ts";
import type { Elements, StoredArray, StoredField } from "./stored.ts";

type Offsets = Int32Array | BigInt64Array;

/** A library-independent view of one chunk of a column. */
export interface Chunk {
  readonly length: number;
  /** Bit offset of the first row in the bitmaps. All other buffers start at the first row. */
  readonly firstBit: number;
  /** Number of nulls; negative if unknown. */
  readonly nullCount: number;
  readonly validity?: Uint8Array | null;
  readonly values?: Elements | null;
  readonly offsets?: Offsets | null;
  /** The length of each list. Present only in ListView and LargeListView columns. */
  readonly sizes?: Offsets | null;
  /** The type id of each row's value. Present only in Union columns. */
  readonly typeIds?: Int8Array | null;
  /** The data buffers of a Utf8View or BinaryView column. */
  readonly dataBuffers?: readonly Uint8Array[];
  readonly children: readonly Chunk[];
  readonly dictionary?: Dictionary;
}

export interface Dictionary {
  /** Identity of the dictionary, shared by all chunks that use it. */
  readonly key: object;
  chunks(): readonly Chunk[];
}

/** Converts chunks to stored arrays, sharing their buffers where possible. A dictionary is converted only once. */
export class ChunkWriter {
  readonly #dictionaries = new Map<object, readonly StoredArray[]>();

  /** Stores the rows `[start, start + length)` of a chunk. */
  store(field: StoredField, chunk: Chunk, start = 0, length = chunk.length): StoredArray {
    const type = parseFormat(field.format);
    const validity = hasValidity(type) ? validityOf(chunk, start, length) : undefined;
    const [buffers, children] = this.#contents(field, type, chunk, start, length, validity ?? null);
    if (validity !== undefined) buffers.unshift(validity);
    return {
      length,
      nullCount: type.typeId === Type.Null ? length : validity ? countZeros(validity, length) : 0,
      buffers,
      ...(children.length > 0 && { children }),
      ...(field.dictionary !== undefined && { dictionary: this.#dictionary(field.dictionary, chunk.dictionary) }),
    };
  }

  #dictionary(field: StoredField, dictionary: Dictionary | undefined): readonly StoredArray[] {
    if (dictionary === undefined) throw new InvalidArgumentError("a column of the table is missing its dictionary");
    return this.#dictionaries.getOrInsertComputed(dictionary.key, () =>
      dictionary.chunks().map(chunk => this.store(field, chunk)),
    );
  }

  /** Returns the buffers that follow the validity bitmap, and the child arrays. */
  #contents(
    field: StoredField,
    type: TypeInfo,
    chunk: Chunk,
    start: number,
    length: number,
    validity: Uint8Array | null,
  ): [buffers: (Elements | null)[], children: StoredArray[]] {
    const values = chunk.values ?? new Uint8Array(0);
    const child = (index: number, from: number, count: number) =>
      this.store(field.children![index]!, chunk.children[index]!, from, count);
    switch (type.typeId) {
      case Type.Null:
        return [[], []];
      case Type.Bool:
        return [[bitsOf(values as Uint8Array, chunk.firstBit + start, length)], []];
      case Type.Binary:
      case Type.Utf8:
      case Type.LargeBinary:
      case Type.LargeUtf8: {
        const { offsets, first, end } = offsetsOf(type, chunk, start, length);
        return [[offsets, values.subarray(first, end)], []];
      }
      case Type.BinaryView:
      case Type.Utf8View:
        return [sliceBinaryViews(values as Uint8Array, chunk.dataBuffers ?? [], start, length, validity), []];
      case Type.List:
      case Type.LargeList:
      case Type.Map: {
        const { offsets, first, end } = offsetsOf(type, chunk, start, length);
        return [[offsets], [child(0, first, end - first)]];
      }
      case Type.ListView:
      case Type.LargeListView: {
        const sliced = [chunk.offsets!, chunk.sizes!].map(array => array.subarray(start, start + length));
        return [sliced, [child(0, 0, chunk.children[0]!.length)]];
      }
      case Type.FixedSizeList:
        return [[], [child(0, start * type.stride!, length * type.stride!)]];
      case Type.Struct:
        return [[], chunk.children.map((_, i) => child(i, start, length))];
      case Type.Union: {
        const typeIds = chunk.typeIds!.subarray(start, start + length);
        if (type.mode === 0) return [[typeIds], chunk.children.map((_, i) => child(i, start, length))];
        const offsets = (chunk.offsets as Int32Array).subarray(start, start + length);
        const ranges = type.typeIds!.map(id => rangeOf(offsets, typeIds, id));
        const firsts = new Map(type.typeIds!.map((id, i) => [id, ranges[i]!.first]));
        const sliced = ranges.some(({ first }) => first > 0)
          ? offsets.map((offset, row) => offset - firsts.get(typeIds[row]!)!)
          : offsets;
        return [[typeIds, sliced], ranges.map(({ first, end }, i) => child(i, first, end - first))];
      }
      case Type.RunEndEncoded: {
        const ends = chunk.children[0]!.values as Int32Array;
        const runs = Array.from(ends.subarray(0, chunk.children[0]!.length), Number);
        const first = length === 0 ? 0 : runs.findIndex(end => end > start);
        const count = length === 0 ? 0 : runs.findIndex(end => end >= start + length) + 1 - first;
        const rebased = runs.slice(first, first + count).map(end => Math.min(end, start + length) - start);
        const sliced = (ends as unknown) instanceof BigInt64Array ? rebased.map(BigInt) : rebased;
        const values = (ends.constructor as Int32ArrayConstructor).from(sliced as number[]);
        return [[], [{ length: count, nullCount: 0, buffers: [null, values] }, child(1, first, count)]];
      }
      default: {
        const step = elementBytes(type) / values.BYTES_PER_ELEMENT;
        return [[values.subarray(start * step, (start + length) * step)], []];
      }
    }
  }
}

/** Returns the validity bitmap of a row range, or null if the range has no nulls. */
function validityOf({ validity, nullCount, firstBit }: Chunk, start: number, length: number): Uint8Array | null {
  if (nullCount === 0 || length === 0 || !validity || validity.length === 0) return null;
  const bits = bitsOf(validity, firstBit + start, length);
  return countZeros(bits, length) === 0 ? null : bits;
}

/** Returns the offsets of a row range, rebased to 0, and the range of elements that they cover. */
function offsetsOf(type: TypeInfo, { offsets }: Chunk, start: number, length: number) {
  if (length === 0) return { offsets: new (offsetBytes(type) === 8 ? BigInt64Array : Int32Array)(1), first: 0, end: 0 };
  const sliced = offsets!.subarray(start, start + length + 1);
  const [first, end] = [Number(sliced[0]), Number(sliced[length])];
  if (first === 0) return { offsets: sliced, first, end };
  const rebased =
    sliced instanceof BigInt64Array
      ? sliced.map(offset => offset - BigInt(first))
      : sliced.map(offset => offset - first);
  return { offsets: rebased, first, end };
}

/** Returns the range of one child's elements that a dense union refers to. */
function rangeOf(offsets: Int32Array, typeIds: Int8Array, id: number): { first: number; end: number } {
  let first = Number.POSITIVE_INFINITY;
  let end = 0;
  for (let i = 0; i < offsets.length; i++) {
    if (typeIds[i] !== id) continue;
    first = Math.min(first, offsets[i]!);
    end = Math.max(end, offsets[i]! + 1);
  }
  return end === 0 ? { first: 0, end } : { first, end };
}
