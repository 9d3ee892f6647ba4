import { hasBit } from "./bits.ts";
import { bufferCount, hasOffsets, hasValidity, isListView, parseFormat, Type, type TypeInfo } from "./format.ts";

/** The typed arrays of Arrow's buffers. */
export type Elements = Exclude<NodeJS.TypedArray, Uint8ClampedArray | Float16Array>;

export interface ElementsConstructor {
  readonly BYTES_PER_ELEMENT: number;
  new (buffer: ArrayBufferLike, byteOffset?: number, length?: number): Elements;
}

/** The encoded form of a column's name and type (see docs/internals/format.md). */
export interface StoredField {
  readonly name: string;
  readonly format: string;
  readonly nullable: boolean;
  readonly metadata?: ReadonlyMap<string, string>;
  readonly children?: readonly StoredField[];
  /** For a dictionary-encoded column, the type of the dictionary's values. `format` is then the type of the indexes. */
  readonly dictionary?: StoredField;
  readonly ordered?: boolean;
  readonly keysSorted?: boolean;
}

/** The encoded form of a table's schema. */
export interface StoredSchema {
  readonly fields: readonly StoredField[];
  readonly metadata?: ReadonlyMap<string, string>;
}

/** The encoded form of an Arrow array. */
export interface StoredArray {
  readonly length: number;
  readonly nullCount: number;
  /** Ordered as in Arrow's columnar format. The validity bitmap is null if there are no nulls. */
  readonly buffers: (Elements | null)[];
  readonly children?: readonly StoredArray[];
  /** The dictionary's values, in one or more chunks. */
  readonly dictionary?: readonly StoredArray[];
}

/** The encoded form of a record batch. */
export interface StoredBatch {
  readonly length: number;
  readonly columns: readonly StoredArray[];
}

/** Returns an empty array of a field's type. */
export function emptyArray({ format, children, dictionary }: StoredField): StoredArray {
  const type = parseFormat(format);
  // Even an empty array has one offset. 8 zero bytes serve for both 32-bit and 64-bit offsets.
  const buffer = (i: number) => (i === 0 && hasValidity(type) ? null : new Uint8Array(8));
  return {
    length: 0,
    nullCount: 0,
    buffers: Array.from({ length: bufferCount(type) }, (_, i) => buffer(i)),
    children: children?.map(emptyArray),
    dictionary: dictionary && [emptyArray(dictionary)],
  };
}

type NamedBuffers = Partial<Record<"validity" | "typeIds" | "offsets" | "sizes" | "values", Elements>>;

/** Splits an array's buffers by purpose. `dataBuffers` are those that the values of a view type point into. */
export function nameBuffers(type: TypeInfo, { buffers }: StoredArray): NamedBuffers & { dataBuffers: Elements[] } {
  const rest = [...buffers] as Elements[];
  const nextIf = (isPresent: boolean) => (isPresent ? rest.shift() : undefined);
  return {
    validity: nextIf(hasValidity(type)) ?? new Uint8Array(0),
    typeIds: type.typeId === Type.Union ? viewAs(Int8Array, rest.shift()!) : undefined,
    offsets: nextIf(hasOffsets(type)),
    sizes: nextIf(isListView(type)),
    values: rest.shift(),
    dataBuffers: rest,
  };
}

/** Reinterprets the bytes as another typed array. Copies only if they are misaligned. */
export function viewAs(type: ElementsConstructor, elements: Elements): Elements {
  if ((elements.constructor as unknown) === type) return elements;
  const { buffer, byteOffset, byteLength } = elements;
  if (byteOffset % type.BYTES_PER_ELEMENT !== 0) return new type(buffer.slice(byteOffset, byteOffset + byteLength));
  return new type(buffer, byteOffset, Math.floor(byteLength / type.BYTES_PER_ELEMENT));
}

/** Whether an element is not null. */
export const isValid = ({ buffers }: StoredArray, i: number) => !buffers[0] || hasBit(buffers[0] as Uint8Array, i);

/** Reads a signed integer. 64-bit values are rounded above 2 ** 53, far beyond any valid position. */
export function integerAt(view: DataView, index: number, width: number): number {
  const at = index * width;
  if (width === 4) return view.getInt32(at, true);
  if (width === 8) return view.getUint32(at, true) + view.getInt32(at + 4, true) * 2 ** 32;
  return width === 2 ? view.getInt16(at, true) : view.getInt8(at);
}

/** Converts integers to a width in bytes. */
export function integersOf(values: Int32Array, width: number): Elements {
  if (width === 8) return BigInt64Array.from(values, BigInt);
  return width === 4 ? values : width === 2 ? new Int16Array(values) : new Int8Array(values);
}
