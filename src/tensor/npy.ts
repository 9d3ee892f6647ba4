import { isArrayBuffer, isUint8Array } from "node:util/types";
import { InvalidArgumentError } from "../base/errors.ts";
import { arrayOf, DTYPES, type DType } from "./dtype.ts";
import { checkShape, columnMajor, isLaidOut, MAX_DIMENSIONS, rowMajor, sizeOf } from "./layout.ts";
import { dataOf, Tensor } from "./tensor.ts";

const MAGIC = "\x93NUMPY";
/** The header is padded to a multiple of this many bytes, so that the data is aligned for every typed array. */
const ALIGNMENT = 64;
/** @internal Number of leading bytes needed to determine the header's length. */
export const NPY_PREFIX_BYTES = 12;

/** @internal The contents of a header. */
export interface NpyLayout {
  readonly dtype: DType;
  readonly shape: readonly number[];
  readonly strides: readonly number[];
  /** Offset of the data, which extends to the end of the file. */
  readonly start: number;
}

/** The .npy type code of a dtype, without the byte order prefix: its kind and its size in bytes, such as `f8`. */
const codeOf = (dtype: DType) => `${dtype[0]}${arrayOf(dtype).BYTES_PER_ELEMENT}`;
const dtypes = new Map(DTYPES.map(dtype => [codeOf(dtype), dtype]));

/**
 * Reads a numpy `.npy` file. The Tensor is a view of the bytes, even in Fortran order. The bytes are copied only if
 * they are misaligned for the element type.
 *
 * @throws InvalidArgumentError if the bytes are not a `.npy` file, or the dtype has no typed array: objects, records,
 * strings, dates, complex numbers, or big-endian numbers.
 * @example
 * ```ts
 * import { writeFile } from "node:fs/promises";
 * import { readFile } from "node:fs/promises";
 * await writeFile("weights.npy", toNpy(tensor));
 * const weights = fromNpy(await readFile("weights.npy"));
 * ```
 */
export function fromNpy(file: Uint8Array | ArrayBuffer): Tensor {
  const bytes = isArrayBuffer(file) ? new Uint8Array(file) : file;
  if (!isUint8Array(bytes)) {
    throw new InvalidArgumentError("fromNpy() needs the bytes of a file", {}, "Pass await readFile(path).");
  }
  const layout = npyLayout(bytes, bytes.length);
  const at = bytes.byteOffset + layout.start;
  if (at % arrayOf(layout.dtype).BYTES_PER_ELEMENT === 0) return tensorOf(layout, bytes.buffer, at);
  return tensorOf(layout, bytes.buffer.slice(at, bytes.byteOffset + bytes.length));
}

/**
 * Serializes a Tensor as a numpy `.npy` file. Fortran order is preserved.
 *
 * @example
 * ```ts
 * import { writeFile } from "node:fs/promises";
 * await writeFile("weights.npy", toNpy(tensor));
 * ```
 */
export function toNpy(tensor: Tensor): Uint8Array<ArrayBuffer> {
  if (!(tensor instanceof Tensor)) {
    throw new InvalidArgumentError("toNpy() needs a Tensor", {}, "Create one with new Tensor(data, shape).");
  }
  const [header, data] = npyPieces(tensor);
  const file = new Uint8Array(header.length + data.length);
  file.set(header);
  file.set(data, header.length);
  return file;
}

/** @internal Returns a file's header and data. The data is copied only if the Tensor is not contiguous. */
export function npyPieces(tensor: Tensor): [header: Uint8Array, data: Uint8Array] {
  const { shape, strides, dtype, size } = tensor;
  const isRowMajor = isLaidOut(shape, strides, rowMajor(shape));
  const isColumnMajor = !isRowMajor && isLaidOut(shape, strides, columnMajor(shape));
  const data = isRowMajor || isColumnMajor ? dataOf(tensor).subarray(0, size) : tensor.copy().data;
  const descr = `${data.BYTES_PER_ELEMENT === 1 ? "|" : "<"}${codeOf(dtype)}`;
  const lengths = shape.length === 1 ? `${shape[0]},` : shape.join(", ");
  const text = `{'descr': '${descr}', 'fortran_order': ${isColumnMajor ? "True" : "False"}, 'shape': (${lengths}), }`;
  // Format version 1.0 has a 10-byte prefix, then the header text, padded and ending in a line feed.
  const start = Math.ceil((10 + text.length + 1) / ALIGNMENT) * ALIGNMENT;
  const header = new Uint8Array(start);
  const filled = `${MAGIC}\x01\x00${String.fromCharCode((start - 10) & 255, (start - 10) >> 8)}${text}`;
  for (let i = 0; i < start; i++) header[i] = i < filled.length ? filled.charCodeAt(i) : 0x20;
  header[start - 1] = 0x0a;
  return [header, new Uint8Array(data.buffer, data.byteOffset, data.byteLength)];
}

/**
 * @internal Returns the offset at which the data starts. `head` is the file's first `NPY_PREFIX_BYTES`, if it has them.
 */
export function npyHeaderEnd(head: Uint8Array, fileBytes: number): number {
  if (String.fromCharCode(...head.subarray(0, 6)) !== MAGIC) throw damaged("the magic string is missing");
  const version = head[6]!;
  if (!(version >= 1 && version <= 3))
    throw unsupported(`the format version ${version}`, "Save it with version 1, 2 or 3.");
  const start = textStart(head);
  if (fileBytes < start) throw damaged("it is truncated");
  const view = new DataView(head.buffer, head.byteOffset, head.length);
  const end = start + (version === 1 ? view.getUint16(8, true) : view.getUint32(8, true));
  if (end > fileBytes) throw damaged("it is truncated");
  return end;
}

/** @internal Parses the header in `head`, and checks that the file size matches it. */
export function npyLayout(head: Uint8Array, fileBytes: number): NpyLayout {
  const start = npyHeaderEnd(head, fileBytes);
  const text = new TextDecoder().decode(head.subarray(textStart(head), start));
  const dtype = dtypeIn(text);
  const order = /(["'])fortran_order\1\s*:\s*(True|False)\b/.exec(text)?.[2];
  if (order === undefined) throw badHeader(text);
  const shape = shapeIn(text);
  const length = sizeOf(shape) * arrayOf(dtype).BYTES_PER_ELEMENT;
  const found = fileBytes - start;
  if (found < length) throw damaged(`its array has ${length} bytes, but only ${found} are present`);
  if (found > length) throw damaged(`${found - length} bytes follow its array`);
  return { dtype, shape, strides: order === "True" ? columnMajor(shape) : rowMajor(shape), start };
}

/** @internal Creates a Tensor over the data at offset `at`, without reading the data. */
export function tensorOf({ dtype, shape, strides }: NpyLayout, buffer: ArrayBufferLike, at = 0): Tensor {
  return new Tensor(new (arrayOf(dtype))(buffer, at, sizeOf(shape)), shape, strides, dtype);
}

function textStart(head: Uint8Array): number {
  return head[6] === 1 ? 10 : NPY_PREFIX_BYTES;
}

function dtypeIn(header: string): DType {
  const descr = /(["'])descr\1\s*:\s*(\[|(["'])(.{0,64}?)\3)/.exec(header);
  if (descr === null) throw badHeader(header);
  const type = descr[4];
  if (type === undefined) throw unsupported("records (a structured dtype)", "Save each field as a separate array.");
  const dtype = dtypes.get(type.slice(1));
  if (type.startsWith("|O")) throw unsupported("Python objects", "Save an array of numbers.");
  if (dtype === undefined) throw unsupported(`elements of type ${type}`, "Save an array of numbers or booleans.");
  if (type.startsWith(">")) {
    throw unsupported(`big-endian elements (${type})`, `Save array.astype("<${type.slice(1)}").`);
  }
  return dtype;
}

function shapeIn(header: string): readonly number[] {
  const tuple = /(["'])shape\1\s*:\s*\(([^()]*)\)/.exec(header)?.[2];
  // Split off at most two extra items: enough to allow a trailing comma and still detect too many dimensions.
  const items = tuple?.split(",", MAX_DIMENSIONS + 2).map(item => item.trim());
  if (items?.at(-1) === "") items.pop();
  // Allow an `L` suffix, which Python 2 wrote after long integers.
  if (!items?.every(item => /^\d+L?$/.test(item))) throw badHeader(header);
  return checkShape(items.map(item => Number.parseInt(item, 10)));
}

function badHeader(header: string): InvalidArgumentError {
  const text = header.trim();
  return damaged(`its header is ${JSON.stringify(text.length > 200 ? `${text.slice(0, 200)}…` : text)}`);
}

function damaged(reason: string): InvalidArgumentError {
  return new InvalidArgumentError(`this is not a .npy file of one array: ${reason}`);
}

function unsupported(contents: string, advice: string): InvalidArgumentError {
  return new InvalidArgumentError(`the .npy file contains ${contents}`, {}, advice);
}
