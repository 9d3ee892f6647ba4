import { InvalidArgumentError } from "../base/errors.ts";
import { arrayOf, type DType, dtypeOf, type ElementOf, type TensorData } from "./dtype.ts";
import { checkShape, checkStrides, isLaidOut, reshaped, rowMajor, show, sizeOf, spanOf } from "./layout.ts";

/**
 * The part of one dimension: an index, `[start, end, step]`, or null for all of it.
 *
 * @example `tensor.slice(0, [10, 20], null)`
 */
export type Range = number | readonly [start?: number, end?: number, step?: number] | null;

/**
 * Elements in arrays as deep as the Tensor has dimensions.
 *
 * @example `const nested: Nested<number> = [[1, 2], [3, 4]];`
 */
export type Nested<T> = T | Nested<T>[];

/**
 * An array with several dimensions over the elements of a typed array. Views share their elements. A store returns a large Tensor as a view of
 * shared memory, so copy it before you write to it.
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
  /** The distance between neighbours in each dimension, in elements. */
  readonly strides: readonly number[];
  /** The type of the elements, by its name in numpy. */
  readonly dtype: DType;

  /**
   * Makes a Tensor over `data` without a copy.
   *
   * @param data the elements; the first one has the index 0 in each dimension
   * @param shape the length of each dimension; none for a single element
   * @param strides the distance between neighbours in each dimension, in elements. Default: the last index changes first, without gaps
   * @param dtype `"bool"` for truth values in a Uint8Array. Default: the type of the array
   * @throws InvalidArgumentError if the arguments do not fit together.
   * @example
   * ```ts
   * const rows = new Tensor(Float32Array.of(1, 2, 3, 4, 5, 6), [2, 3]);
   * const columns = new Tensor(rows.data, [2, 3], [1, 2]); // Fortran's order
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
    return this.data[this.#offset(index)]!;
  }

  /**
   * Returns a view of a part. An index removes its dimension. Dimensions without a range are complete. Negative numbers count from the end.
   *
   * @throws InvalidArgumentError if an index is outside, or a step is not positive.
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
          `the range is ${show(range)}`,
          {},
          "Give [start, end, step] with a step from 1.",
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
   * Returns a view with the dimensions in another order. Default: reversed.
   *
   * @throws InvalidArgumentError if the axes are not those of the Tensor, each of them once.
   * @example `image.transpose(2, 0, 1) // height, width, channel becomes channel, height, width`
   */
  transpose(...axes: number[]): Tensor<A> {
    const order = axes.length === 0 ? [...this.shape.keys()].reverse() : axes;
    if (order.length !== this.shape.length || !this.shape.every((_, axis) => order.includes(axis))) {
      throw new InvalidArgumentError(
        `the axes are ${show(axes)}`,
        {},
        `Name each from 0 to ${this.shape.length - 1} once.`,
      );
    }
    return this.#view(
      0,
      order.map(axis => this.shape[axis]!),
      order.map(axis => this.strides[axis]!),
    );
  }

  /**
   * Returns a view with the same elements in another shape. One length may be -1: it follows from the others.
   *
   * @throws InvalidArgumentError if the number of elements differs, or only a copy could have this shape.
   * @example `new Tensor(new Int8Array(6), [2, 3]).reshape(3, -1) // of shape [3, 2]`
   */
  reshape(...shape: number[]): Tensor<A> {
    const isWhole = shape.every(Number.isSafeInteger);
    const known = isWhole ? shape.reduce((size, length) => (length === -1 ? size : size * length), 1) : 0;
    const to = shape.map(length => (length === -1 ? this.size / known : length));
    if (
      !isWhole ||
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
        `no view has the shape ${show(to)}`,
        {},
        "Copy the Tensor first: tensor.copy().reshape(…).",
      );
    }
    return this.#view(0, to, strides);
  }

  /**
   * Returns a copy in private memory, without gaps and in the default order.
   *
   * @example `const own = store.getSync(ref).copy(); own.data.fill(0);`
   */
  copy(): Tensor<A> {
    const { shape, strides, data, dtype } = this;
    if (isLaidOut(shape, strides, rowMajor(shape))) {
      return new Tensor(data.slice(0, this.size) as A, shape, undefined, dtype);
    }
    const copy = new (arrayOf(dtype))(this.size);
    gather(data, copy, shape, strides);
    return new Tensor(copy as A, shape, undefined, dtype);
  }

  /**
   * Returns the elements as nested arrays; without dimensions, the element.
   *
   * @example `new Tensor(Int8Array.of(1, 2, 3, 4), [2, 2]).toArray() // [[1, 2], [3, 4]]`
   */
  toArray(): Nested<ElementOf<A>> {
    const nest = (axis: number, at: number): Nested<ElementOf<A>> =>
      axis === this.shape.length
        ? this.data[at]!
        : Array.from({ length: this.shape[axis]! }, (_, i) => nest(axis + 1, at + i * this.strides[axis]!));
    return nest(0, 0);
  }

  /** @internal The parts in a message: see docs/format.md. A view of few of its data's elements is copied, so that it takes only their space. */
  [Symbol.for("plasmid.reduce")](): unknown {
    const span = spanOf(this.shape, this.strides);
    const { data, shape, strides, dtype } = span > 2 * this.size ? this.copy() : this;
    const shown = data.length === span || data.length === this.size ? data : data.subarray(0, span);
    return [Tensor, [shown, [...shape], [...strides], dtype]];
  }

  #view(start: number, shape: readonly number[], strides: readonly number[]): Tensor<A> {
    const data = this.data.subarray(start, start + spanOf(shape, strides)) as A;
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

/** A place in a dimension, as in `Array.prototype.slice`. */
function clamp(place: number, length: number): number {
  return place < 0 ? Math.max(0, place + length) : Math.min(place, length);
}

/** Copies strided elements to an array, in the default order. */
function gather(from: TensorData, to: TensorData, shape: readonly number[], strides: readonly number[]): void {
  const last = shape.length - 1;
  const length = shape[last]!;
  const stride = strides[last]!;
  let next = 0;
  const copy = (axis: number, start: number) => {
    if (axis < last) {
      for (let i = 0, at = start; i < shape[axis]!; i++, at += strides[axis]!) copy(axis + 1, at);
      return;
    }
    for (let i = 0, at = start; i < length; i++, at += stride) to[next++] = from[at]!;
  };
  copy(0, 0);
}
