import { bufferCount, hasValidity, parseFormat } from "./format.ts";

/** The typed arrays of Arrow's buffers. */
export type Elements =
  | Int8Array
  | Uint8Array
  | Int16Array
  | Uint16Array
  | Int32Array
  | Uint32Array
  | BigInt64Array
  | BigUint64Array
  | Float32Array
  | Float64Array;

/** The constructor of such an array. */
export interface ElementsConstructor {
  readonly BYTES_PER_ELEMENT: number;
  new (buffer: ArrayBufferLike, byteOffset?: number, length?: number): Elements;
}

/** A column's name and type in a message: see docs/format.md. */
export interface StoredField {
  readonly name: string;
  readonly format: string;
  readonly nullable: boolean;
  readonly metadata?: ReadonlyMap<string, string>;
  readonly children?: readonly StoredField[];
  /** The type of the values, if the column contains indexes of a dictionary. */
  readonly dictionary?: StoredField;
  readonly ordered?: boolean;
  readonly keysSorted?: boolean;
}

/** The names and types of all columns in a message. */
export interface StoredSchema {
  readonly fields: readonly StoredField[];
  readonly metadata?: ReadonlyMap<string, string>;
}

/** Elements of a column in a message. */
export interface StoredArray {
  readonly length: number;
  readonly nullCount: number;
  /** In the order of Arrow's columnar format. The bitmap of the nulls is null without any. */
  readonly buffers: (Elements | null)[];
  readonly children?: readonly StoredArray[];
  /** The parts of the dictionary. */
  readonly dictionary?: readonly StoredArray[];
}

/** Some rows in a message: an array for each column. */
export interface StoredBatch {
  readonly length: number;
  readonly columns: readonly StoredArray[];
}

/** Returns an array of a field without elements. */
export function emptyArray({ format, children, dictionary }: StoredField): StoredArray {
  const type = parseFormat(format);
  // 8 bytes hold the only offset of either width.
  const buffer = (i: number) => (i === 0 && hasValidity(type) ? null : new Uint8Array(8));
  return {
    length: 0,
    nullCount: 0,
    buffers: Array.from({ length: bufferCount(type) }, (_, i) => buffer(i)),
    children: children?.map(emptyArray),
    dictionary: dictionary && [emptyArray(dictionary)],
  };
}

/** Returns the same bytes as elements of another type. They are copied only if their address does not allow it. */
export function viewAs(type: ElementsConstructor, elements: Elements): Elements {
  if ((elements.constructor as unknown) === type) return elements;
  const { buffer, byteOffset, byteLength } = elements;
  if (byteOffset % type.BYTES_PER_ELEMENT !== 0) return new type(buffer.slice(byteOffset, byteOffset + byteLength));
  return new type(buffer, byteOffset, Math.floor(byteLength / type.BYTES_PER_ELEMENT));
}
