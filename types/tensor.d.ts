// The public API of plasmid-store/tensor, written by `bun run types`.
/// <reference lib="esnext.float16" />

/** The type of a Tensor's elements, named as in numpy. */
export type DType =
  | "bool"
  | "int8"
  | "uint8"
  | "int16"
  | "uint16"
  | "int32"
  | "uint32"
  | "int64"
  | "uint64"
  | "float16"
  | "float32"
  | "float64";

/** The element type of a Tensor's typed array. */
export type ElementOf<A extends TensorData> = A[number];

/** Nested arrays with one level per dimension of a Tensor. */
export type Nested<T> = T | Nested<T>[];

/**
 * A selection along one dimension: an index, `[start, end, step]`, or null for everything.
 *
 * @example `tensor.slice(0, [10, 20], null)`
 */
export type Range = number | readonly [start?: number, end?: number, step?: number] | null;

/**
 * A multidimensional array backed by a typed array. Views share their elements. A store returns a large Tensor as a
 * view of shared memory. A write to it changes only that read.
 *
 * @example
 * ```ts
 * const image = new Tensor(new Uint8Array(480 * 640 * 3), [480, 640, 3]);
 * const red = image.slice(null, null, 0); // a view of shape [480, 640]
 * console.log((await store.get(store.put(red))).shape);
 * ```
 */
export declare class Tensor<A extends TensorData = TensorData> {
  #private;
  /** The elements. Those of a `bool` Tensor are 0 and 1. */
  readonly data: A;
  /** The length of each dimension. */
  readonly shape: readonly number[];
  /** The distance between adjacent elements along each dimension, in elements. */
  readonly strides: readonly number[];
  /** The element type, named as in numpy. */
  readonly dtype: DType;
  /**
   * Creates a Tensor over `data` without copying it.
   *
   * @param data the elements, starting with the one at index 0 in every dimension
   * @param shape the length of each dimension; empty for a scalar
   * @param strides the distance between adjacent elements along each dimension, in elements. Default: contiguous
   * row-major
   * @param dtype `"bool"` for booleans in a Uint8Array. Default: inferred from `data`
   * @throws InvalidArgumentError if the arguments are inconsistent.
   * @example
   * ```ts
   * const rows = new Tensor(Float32Array.of(1, 2, 3, 4, 5, 6), [2, 3]);
   * const columns = new Tensor(rows.data, [2, 3], [1, 2]); // Fortran order
   * ```
   */
  constructor(data: A, shape: readonly number[], strides?: readonly number[], dtype?: DType);
  /**
   * The number of elements.
   *
   * @example `new Tensor(new Int8Array(6), [2, 3]).size // 6`
   */
  get size(): number;
  /**
   * Returns one element.
   *
   * @throws InvalidArgumentError if there is no such element.
   * @example `new Tensor(Int8Array.of(1, 2, 3, 4), [2, 2]).get(1, 0) // 3`
   */
  get(...index: number[]): ElementOf<A>;
  /**
   * Returns a view of part of the Tensor. An index removes its dimension. Dimensions without a range are kept whole.
   * Negative numbers count from the end.
   *
   * @throws InvalidArgumentError if an index is out of bounds, or a step is not positive.
   * @example `tensor.slice([10, 20], null, -1) // rows 10 to 19 of the last channel`
   */
  slice(...ranges: Range[]): Tensor<A>;
  /**
   * Returns a view with the dimensions permuted. Without arguments, reverses them.
   *
   * @throws InvalidArgumentError if `axes` is not a permutation of the Tensor's axes.
   * @example `tensor.transpose(2, 0, 1) // height, width, channel becomes channel, height, width`
   */
  transpose(...axes: number[]): Tensor<A>;
  /**
   * Returns a view of the same elements with another shape. One length may be -1, and is then inferred.
   *
   * @throws InvalidArgumentError if the number of elements differs, or the new shape would require a copy.
   * @example `new Tensor(new Int8Array(6), [2, 3]).reshape(3, -1) // of shape [3, 2]`
   */
  reshape(...shape: number[]): Tensor<A>;
  /**
   * Returns a contiguous, row-major copy in private memory.
   *
   * @example `const own = store.getSync(ref).copy(); own.data.fill(0);`
   */
  copy(): Tensor<A>;
  /**
   * Returns the elements as nested arrays, or the single element of a scalar Tensor.
   *
   * @example `new Tensor(Int8Array.of(1, 2, 3, 4), [2, 2]).toArray() // [[1, 2], [3, 4]]`
   */
  toArray(): Nested<ElementOf<A>>;
}

/** The typed arrays that hold the elements of a Tensor. */
export type TensorData =
  | Int8Array
  | Uint8Array
  | Uint8ClampedArray
  | Int16Array
  | Uint16Array
  | Int32Array
  | Uint32Array
  | BigInt64Array
  | BigUint64Array
  | Float16Array
  | Float32Array
  | Float64Array;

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
export declare function fromNpy(file: Uint8Array | ArrayBuffer): Tensor;

/**
 * Serializes a Tensor as a numpy `.npy` file. Fortran order is preserved.
 *
 * @example
 * ```ts
 * import { writeFile } from "node:fs/promises";
 * await writeFile("weights.npy", toNpy(tensor));
 * ```
 */
export declare function toNpy(tensor: Tensor): Uint8Array<ArrayBuffer>;

export {};
