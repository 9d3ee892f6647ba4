import { isUint8ClampedArray } from "node:util/types";
import { checkNotRetired, isDetachedView } from "../base/arrays/retired.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { arrayOf, type DType, dtypeOf, type ElementOf, type TensorData } from "./dtype.ts";
import { gather } from "./gather.ts";
import { checkShape, checkStrides, isLaidOut, reshaped, rowMajor, show, sizeOf, spanOf } from "./layout.ts";

/**
 * A selection along one dimension: an index, `[start, end, step]`, or null for everything.
 *
 * @example `tensor.slice(0, [10, 20], null)`
 */
export type Range = number | readonly [start?: number, end?: number, step?: number] | null;

/** Nested arrays with one level per dimension of a Tensor. */
export type Nested<T> = T | Nested<T>[];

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
export class Tensor<A extends TensorData = TensorData> {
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
  constructor(data: A, shape: readonly number[], strides?: readonly number[], dtype?: DType) {
    this.dtype = dtypeOf(data, dtype);
    this.data = data;
    this.shape = checkShape(shape);
    if (strides === undefined && sizeOf(shape) !== data.length) {
      throw new InvalidArgumentError(
        `the shape ${show(shape)} has ${sizeOf(shape)} elements, but the data has ${data.length}`,
      );
    }
    this.strides = checkStrides(strides ?? rowMajor(shape), shape, data.length);
  }

  /**
   * The number of elements.
   *
   * @example `new Tensor(new Int8Array(6), [2, 3]).size // 6`
   */
  get size(): number {
    return sizeOf(this.shape);
  }

  /**
   * Returns one element.
   *
   * @throws InvalidArgumentError if there is no such element.
   * @example `new Tensor(Int8Array.of(1, 2, 3, 4), [2, 2]).get(1, 0) // 3`
   */
  get(...index: number[]): ElementOf<A> {
    return this.data[this.#offset(index)] ?? failDetached(this.data);
  }

  /**
   * Returns a view of part of the Tensor. An index removes its dimension. Dimensions without a range are kept whole.
   * Negative numbers count from the end.
   *
   * @throws InvalidArgumentError if an index is out of bounds, or a step is not positive.
   * @example `tensor.slice([10, 20], null, -1) // rows 10 to 19 of the last channel`
   */
  slice(...ranges: Range[]): Tensor<A> {
    if (ranges.length > this.shape.length) throw this.#wrongIndex(ranges);
    const shape: number[] = [];
    const strides: number[] = [];
    let start = 0;
    for (const [axis, length] of this.shape.entries()) {
      const range = ranges[axis] ?? [];
      const stride = this.strides[axis]!;
      if (typeof range === "number") {
        start += this.#position(range, axis, ranges) * stride;
        continue;
      }
      const [from = 0, to = length, step = 1] = Array.isArray(range) ? range : [Number.NaN];
      if (!Number.isSafeInteger(step) || step < 1 || !Number.isSafeInteger(from) || !Number.isSafeInteger(to)) {
        throw new InvalidArgumentError(
          `invalid range ${show(range)}`,
          {},
          "Pass [start, end, step] with a step of at least 1.",
        );
      }
      const first = clamp(from, length);
      const count = Math.max(0, Math.ceil((clamp(to, length) - first) / step));
      if (count > 0) start += first * stride;
      shape.push(count);
      strides.push(stride * step);
    }
    return this.#view(start, shape, strides);
  }

  /**
   * Returns a view with the dimensions permuted. Without arguments, reverses them.
   *
   * @throws InvalidArgumentError if `axes` is not a permutation of the Tensor's axes.
   * @example `tensor.transpose(2, 0, 1) // height, width, channel becomes channel, height, width`
   */
  transpose(...axes: number[]): Tensor<A> {
    const order = axes.length === 0 ? [...this.shape.keys()].reverse() : axes;
    if (order.length !== this.shape.length || !this.shape.every((_, axis) => order.includes(axis))) {
      throw new InvalidArgumentError(
        `invalid axes ${show(axes)}`,
        {},
        `List each axis from 0 to ${this.shape.length - 1} once.`,
      );
    }
    return this.#view(
      0,
      order.map(axis => this.shape[axis]!),
      order.map(axis => this.strides[axis]!),
    );
  }

  /**
   * Returns a view of the same elements with another shape. One length may be -1, and is then inferred.
   *
   * @throws InvalidArgumentError if the number of elements differs, or the new shape would require a copy.
   * @example `new Tensor(new Int8Array(6), [2, 3]).reshape(3, -1) // of shape [3, 2]`
   */
  reshape(...shape: number[]): Tensor<A> {
    const areIntegers = shape.every(Number.isSafeInteger);
    const known = areIntegers ? shape.reduce((size, length) => (length === -1 ? size : size * length), 1) : 0;
    const to = shape.map(length => (length === -1 ? this.size / known : length));
    if (
      !areIntegers ||
      shape.filter(length => length === -1).length > 1 ||
      !to.every(Number.isSafeInteger) ||
      sizeOf(to) !== this.size
    ) {
      throw new InvalidArgumentError(
        `the shape ${show(shape)} does not have the ${this.size} elements of ${show(this.shape)}`,
      );
    }
    const strides = reshaped(this.shape, this.strides, checkShape(to));
    if (strides === null) {
      throw new InvalidArgumentError(
        `cannot reshape to ${show(to)} without copying`,
        {},
        "Copy the Tensor first: tensor.copy().reshape(…).",
      );
    }
    return this.#view(0, to, strides);
  }

  /**
   * Returns a contiguous, row-major copy in private memory.
   *
   * @example `const own = store.getSync(ref).copy(); own.data.fill(0);`
   */
  copy(): Tensor<A> {
    const { shape, strides, dtype } = this;
    const data = dataOf(this);
    if (isLaidOut(shape, strides, rowMajor(shape))) {
      // A Buffer's own `slice` returns a view.
      return new Tensor(Uint8Array.prototype.slice.call(data, 0, this.size) as A, shape, undefined, dtype);
    }
    const copy = allocateLike(data, dtype, this.size);
    gather(data, copy, shape, strides);
    return new Tensor(copy as A, shape, undefined, dtype);
  }

  /**
   * Returns the elements as nested arrays, or the single element of a scalar Tensor.
   *
   * @example `new Tensor(Int8Array.of(1, 2, 3, 4), [2, 2]).toArray() // [[1, 2], [3, 4]]`
   */
  toArray(): Nested<ElementOf<A>> {
    const data = dataOf(this);
    const nest = (axis: number, at: number): Nested<ElementOf<A>> =>
      axis === this.shape.length
        ? data[at]!
        : Array.from({ length: this.shape[axis]! }, (_, i) => nest(axis + 1, at + i * this.strides[axis]!));
    return nest(0, 0);
  }

  /** @internal It has no field to disable, because every read checks `data`. */
  [Symbol.for("plasmid.viewFields")](): never[] {
    return [];
  }

  /** @internal Serializes the Tensor. A view that skips most of its data is copied first. */
  [Symbol.for("plasmid.reduce")](): unknown {
    // A copy would hide shared memory from the encoder, which shares or refuses it.
    const isShared = dataOf(this).buffer instanceof SharedArrayBuffer;
    const span = spanOf(this.shape, this.strides);
    const { data, shape, strides, dtype } = span > 2 * this.size && !isShared ? this.copy() : this;
    const used = data.length === span || data.length === this.size ? data : data.subarray(0, span);
    return [Tensor, [used, [...shape], [...strides], dtype]];
  }

  #view(start: number, shape: readonly number[], strides: readonly number[]): Tensor<A> {
    const data = dataOf(this).subarray(start, start + spanOf(shape, strides)) as A;
    return new Tensor(data, shape, strides, this.dtype);
  }

  #offset(index: readonly number[]): number {
    if (index.length !== this.shape.length) throw this.#wrongIndex(index);
    let offset = 0;
    for (let axis = 0; axis < index.length; axis++) {
      offset += this.#position(index[axis]!, axis, index) * this.strides[axis]!;
    }
    return offset;
  }

  #position(index: number, axis: number, all: readonly unknown[]): number {
    const length = this.shape[axis]!;
    if (Number.isSafeInteger(index)) {
      const position = index < 0 ? index + length : index;
      if (position >= 0 && position < length) return position;
    }
    throw this.#wrongIndex(all);
  }

  #wrongIndex(index: readonly unknown[]): InvalidArgumentError {
    return new InvalidArgumentError(`the index ${show(index)} is outside the shape ${show(this.shape)}`);
  }
}

/** @internal Returns a Tensor's elements. @throws if they are detached, and would read as undefined */
export function dataOf<A extends TensorData>({ data }: Tensor<A>): A {
  return isDetachedView(data) ? failDetached(data) : data;
}

/** Three classes have the dtype uint8, and a copy must have the methods of its original. */
function allocateLike(data: TensorData, dtype: DType, length: number): TensorData {
  if (Buffer.isBuffer(data)) return Buffer.alloc(length);
  return new (isUint8ClampedArray(data) ? Uint8ClampedArray : arrayOf(dtype))(length);
}

function failDetached(data: TensorData): never {
  checkNotRetired(data);
  throw new InvalidArgumentError(
    "the Tensor's data was released with its lease, transferred or shrunk",
    {},
    "Read it before that, or keep a copy().",
  );
}

/** Resolves a negative or out-of-range index, as `Array.prototype.slice` does. */
function clamp(index: number, length: number): number {
  return index < 0 ? Math.max(0, index + length) : Math.min(index, length);
}
