import { partitionPoint } from "../../base/arrays/binary-search.ts";
import { formatBytes } from "../../base/units/size-text.ts";
import { MAX_INLINE_BYTES, VIEW_BYTES } from "../binary-views.ts";
import { hasBit } from "../bits.ts";
import {
  elementBytes,
  hasOffsets,
  hasValidity,
  isBinary,
  isListView,
  isView,
  offsetBytes,
  parseFormat,
  Type,
  type TypeInfo,
} from "../format.ts";
import {
  type Elements,
  integerAt,
  integersOf,
  isValid,
  type StoredArray,
  type StoredField,
  viewAs,
} from "../stored.ts";
import { viewOf } from "./flatbuffers.ts";

/** Maximum size of a built array. Each element takes at least a byte, so no 32-bit offset can overflow. */
const MAX_BYTES = 2 ** 31 - 1;

/**
 * Limits the bytes copied to this many, plus `MAX_EXPANSION` for each byte of the sources. Views can overlap, and nulls
 * and runs take no space, so a small array can stand for any amount of data.
 */
const BASE_BYTES = 2 ** 26;
const MAX_EXPANSION = 32;

/** Copies elements of any type from several arrays into one. */
export class ArrayBuilder {
  readonly #storage: Storage;
  readonly #root: Node;
  readonly #indexes = new Map<string | null, number>();

  /**
   * @param sources the arrays to copy from. They must have passed `validateRows`, and share their nested dictionaries.
   * @param fail throws the error for a result that would be too large
   */
  constructor(field: StoredField, sources: readonly StoredArray[], fail: (reason: string) => never) {
    this.#storage = new Storage(BASE_BYTES + MAX_EXPANSION * byteLengthOf(sources), fail);
    this.#root = new Node(field, this.#storage);
  }

  /** Appends all elements of an array. Don't combine it with `intern`. */
  append(array: StoredArray): void {
    this.#root.append(array, 0, array.length);
  }

  /** Appends one element unless an identical one is already present, and returns its index. */
  intern(array: StoredArray, i: number): number {
    this.#storage.spend();
    this.#root.append(array, i, i + 1);
    const { size } = this.#indexes;
    const index = this.#indexes.getOrInsert(this.#root.isValid(array, i) ? this.#storage.pending() : null, size);
    if (index === size) this.#storage.commit();
    else this.#storage.rollBack();
    return index;
  }

  finish(): StoredArray {
    return this.#root.finish();
  }
}

function byteLengthOf(arrays: readonly StoredArray[] = []): number {
  let sum = 0;
  for (const { buffers, children } of arrays)
    sum += buffers.reduce((own, buffer) => own + (buffer?.byteLength ?? 0), byteLengthOf(children));
  return sum;
}

/** A growing buffer. The bytes from `committed` to `length` are pending. */
interface Sink {
  bytes: Buffer;
  length: number;
  committed: number;
}

/** The buffers of all nodes of a builder. */
class Storage {
  readonly fail: (reason: string) => never;
  readonly #sinks: Sink[] = [];
  #costLeft: number;
  #size = 0;
  #committedSize = 0;
  #scratch = Buffer.alloc(0);

  constructor(maxCost: number, fail: (reason: string) => never) {
    this.#costLeft = maxCost;
    this.fail = fail;
  }

  sink(): Sink {
    this.#sinks.push({ bytes: Buffer.alloc(0), length: 0, committed: 0 });
    return this.#sinks.at(-1)!;
  }

  /** Charges `cost`, measured in bytes copied, to the limit. The default is the cost of one pass over all sinks. */
  spend(cost = this.#sinks.length): void {
    this.#costLeft -= cost;
    if (this.#costLeft < 0) this.fail(`their values expand to more than ${MAX_EXPANSION} times their size`);
  }

  /** Makes room for `count` more bytes, and returns their position. Replaces `sink.bytes` if it must grow. */
  reserve(sink: Sink, count: number): number {
    this.spend(count);
    this.#size += count;
    if (this.#size > MAX_BYTES) this.fail(`their values take more than ${formatBytes(MAX_BYTES)}`);
    const at = sink.length;
    sink.length += count;
    if (sink.length > sink.bytes.length)
      sink.bytes = Buffer.concat([sink.bytes], Math.max(sink.length, Math.min(2 * sink.bytes.length, MAX_BYTES)));
    return at;
  }

  /** Joins the pending bytes into a string. No separators are needed: earlier sinks determine each sink's length. */
  pending(): string {
    const count = this.#size - this.#committedSize;
    if (count > this.#scratch.length) this.#scratch = Buffer.allocUnsafe(count);
    let at = 0;
    for (const { bytes, committed, length } of this.#sinks) {
      copy(bytes, committed, length - committed, this.#scratch, at);
      at += length - committed;
    }
    return this.#scratch.toString("latin1", 0, count);
  }

  commit(): void {
    for (const sink of this.#sinks) sink.committed = sink.length;
    this.#committedSize = this.#size;
  }

  rollBack(): void {
    for (const sink of this.#sinks) sink.length = sink.committed;
    this.#size = this.#committedSize;
  }
}

/**
 * Collects the elements of one field. Until `finish`, they have sizes instead of offsets and bytes instead of bits, so
 * that an element's bytes don't depend on its position.
 */
class Node {
  readonly #field: StoredField;
  readonly #type: TypeInfo;
  readonly #hasValidity: boolean;
  readonly #storage: Storage;
  /** One byte for each element, 0 if it is null. */
  readonly #validity: Sink;
  /** The length of each string, list or run, as a 32-bit integer. */
  readonly #sizes: Sink;
  /** The values, or the type ids of a union. */
  readonly #data: Sink;
  readonly #children: Node[];
  /** The array that was last appended from, with its buffers as bytes and as integers. */
  #source: StoredArray | undefined;
  #bytes: Uint8Array[] = [];
  #views: DataView[] = [];

  constructor(field: StoredField, storage: Storage) {
    this.#field = field;
    this.#type = parseFormat(field.format);
    this.#hasValidity = hasValidity(this.#type);
    this.#storage = storage;
    [this.#validity, this.#sizes, this.#data] = [storage.sink(), storage.sink(), storage.sink()];
    this.#children = (field.children ?? []).map(child => new Node(child, storage));
  }

  isValid(array: StoredArray, i: number): boolean {
    return !this.#hasValidity || isValid(array, i);
  }

  /** Appends the elements `[start, end)` of an array. */
  append(array: StoredArray, start: number, end: number): void {
    if (start >= end) return;
    if (array !== this.#source) {
      this.#source = array;
      this.#bytes = array.buffers.map(buffer => viewAs(Uint8Array, buffer ?? new Uint8Array(0)) as Uint8Array);
      this.#views = this.#bytes.map(viewOf);
    }
    const type = this.#type;
    const at = this.#storage.reserve(this.#validity, end - start) - start;
    for (let i = start; i < end; i++) this.#validity.bytes[at + i] = Number(this.isValid(array, i));
    if (type.typeId === Type.Bool) {
      const at = this.#storage.reserve(this.#data, end - start) - start;
      for (let i = start; i < end; i++) this.#data.bytes[at + i] = Number(hasBit(this.#bytes[1]!, i));
    } else if (type.typeId === Type.RunEndEncoded) this.#appendRuns(array, start, end);
    else if (type.typeId === Type.Union) this.#appendUnion(array, start, end);
    else if (isView(type) || hasOffsets(type)) {
      for (let i = start; i < end; i++) this.#addSize(isValid(array, i) ? this.#appendContents(array, i) : 0);
    } else if (this.#children.length > 0)
      this.#appendChildren(array, start * (type.stride ?? 1), end * (type.stride ?? 1));
    else this.#copy(1, start * elementBytes(type), (end - start) * elementBytes(type));
  }

  /** Appends the bytes of a string or the items of a list, and returns their number. */
  #appendContents(array: StoredArray, i: number): number {
    const type = this.#type;
    const view = this.#views[1]!;
    if (isView(type)) {
      const at = i * VIEW_BYTES;
      const size = view.getInt32(at, true);
      if (size <= MAX_INLINE_BYTES) this.#copy(1, at + 4, size);
      else this.#copy(2 + view.getInt32(at + 8, true), view.getInt32(at + 12, true), size);
      return size;
    }
    const width = offsetBytes(type);
    const first = integerAt(view, i, width);
    const size = isListView(type) ? integerAt(this.#views[2]!, i, width) : integerAt(view, i + 1, width) - first;
    if (isBinary(type)) this.#copy(2, first, size);
    else this.#appendChildren(array, first, first + size);
    return size;
  }

  #appendChildren({ children }: StoredArray, start: number, end: number): void {
    for (const [i, child] of this.#children.entries()) child.append(children![i]!, start, end);
  }

  #appendUnion(array: StoredArray, start: number, end: number): void {
    this.#copy(0, start, end - start);
    if (this.#type.mode === 0) this.#appendChildren(array, start, end);
    else {
      for (let i = start; i < end; i++) {
        const child = this.#type.typeIds!.indexOf(this.#bytes[0]![i]!);
        const offset = integerAt(this.#views[1]!, i, 4);
        this.#children[child]!.append(array.children![child]!, offset, offset + 1);
      }
    }
  }

  #appendRuns({ children }: StoredArray, start: number, end: number): void {
    const [runs, values] = children as [StoredArray, StoredArray];
    const ends = viewOf(runs.buffers[1]!);
    const width = elementBytes(this.#children[0]!.#type);
    let run = partitionPoint(runs.length - 1, i => integerAt(ends, i, width) > start);
    for (let from = start; from < end; run++) {
      const to = Math.min(integerAt(ends, run, width), end);
      this.#addSize(to - from);
      this.#children[1]!.append(values, run, run + 1);
      from = to;
    }
  }

  #addSize(size: number): void {
    const at = this.#storage.reserve(this.#sizes, 4);
    this.#sizes.bytes.writeInt32LE(size, at);
  }

  /** Appends bytes of one of the source's buffers to the data. */
  #copy(buffer: number, from: number, count: number): void {
    const at = this.#storage.reserve(this.#data, count);
    copy(this.#bytes[buffer]!, from, count, this.#data.bytes, at);
  }

  finish(): StoredArray {
    const type = this.#type;
    const validity = contentsOf(this.#validity);
    const { length } = validity;
    const nullCount = type.typeId === Type.Null ? length : validity.reduce((nulls, byte) => nulls - byte, length);
    const children = this.#children.map(child => child.finish());
    const sizes = viewAs(Int32Array, contentsOf(this.#sizes)) as Int32Array;
    if (type.typeId === Type.RunEndEncoded) children[0] = this.#runEnds(sizes, length);
    const buffers: StoredArray["buffers"] = buffersOf(type, contentsOf(this.#data), sizes);
    if (this.#hasValidity) buffers.unshift(nullCount === 0 ? null : packBits(validity));
    const dictionary = this.#field.dictionary && (this.#source?.dictionary ?? []);
    return { length, nullCount, buffers, children, dictionary };
  }

  #runEnds(sizes: Int32Array, length: number): StoredArray {
    const bits = this.#children[0]!.#type.bitWidth!;
    if (length >= 2 ** (bits - 1)) this.#storage.fail(`their ${length} values are too many for ${bits}-bit run ends`);
    return { length: sizes.length, nullCount: 0, buffers: [null, integersOf(offsetsOf(sizes).subarray(1), bits / 8)] };
  }
}

/** Copies few bytes in a loop, which is faster than creating a subarray. */
function copy(source: Uint8Array, from: number, count: number, target: Uint8Array, at: number): void {
  if (count > 64) target.set(source.subarray(from, from + count), at);
  else for (let i = 0; i < count; i++) target[at + i] = source[from + i]!;
}

const contentsOf = ({ bytes, length }: Sink) => bytes.subarray(0, length);

/** Returns the buffers that follow the validity bitmap. */
function buffersOf(type: TypeInfo, data: Uint8Array, sizes: Int32Array): Elements[] {
  switch (type.typeId) {
    case Type.Null:
    case Type.Struct:
    case Type.FixedSizeList:
    case Type.RunEndEncoded:
      return [];
    case Type.Bool:
      return [packBits(data)];
    case Type.Union: {
      const counts = new Int32Array(128);
      return type.mode === 0 ? [data] : [data, Int32Array.from(data, id => counts[id]!++)];
    }
  }
  if (isView(type)) return [viewsOf(data, sizes), data];
  if (!hasOffsets(type)) return [data];
  const offsets = integersOf(offsetsOf(sizes), offsetBytes(type));
  if (isListView(type)) return [offsets.subarray(0, -1), integersOf(sizes, offsetBytes(type))];
  return isBinary(type) ? [offsets, data] : [offsets];
}

function offsetsOf(sizes: Int32Array): Int32Array {
  const offsets = new Int32Array(sizes.length + 1);
  for (let i = 0; i < sizes.length; i++) offsets[i + 1] = offsets[i]! + sizes[i]!;
  return offsets;
}

/** Returns views of consecutive values in data buffer 0. */
function viewsOf(data: Uint8Array, sizes: Int32Array): Uint8Array {
  const views = Buffer.alloc(sizes.length * VIEW_BYTES);
  for (let i = 0, at = 0, offset = 0; i < sizes.length; offset += sizes[i++]!, at += VIEW_BYTES) {
    const size = sizes[i]!;
    const isInline = size <= MAX_INLINE_BYTES;
    views.writeInt32LE(size, at);
    copy(data, offset, isInline ? size : 4, views, at + 4);
    if (!isInline) views.writeInt32LE(offset, at + 12);
  }
  return views;
}

function packBits(bytes: Uint8Array): Uint8Array {
  const bits = new Uint8Array(Math.ceil(bytes.length / 8));
  for (let i = 0; i < bytes.length; i++) bits[i >>> 3]! |= bytes[i]! << (i & 7);
  return bits;
}
