import { isCount, showValue } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";

/** The maximum number of dimensions of a Tensor, which is also numpy's limit. */
export const MAX_DIMENSIONS = 64;

export function sizeOf(shape: readonly number[]): number {
  return shape.reduce((size, length) => size * length, 1);
}

/** Strides of a contiguous array in row-major (C) order. */
export function rowMajor(shape: readonly number[]): number[] {
  const strides = new Array<number>(shape.length);
  for (let axis = shape.length - 1, step = 1; axis >= 0; axis--) {
    strides[axis] = step;
    step *= shape[axis]!;
  }
  return strides;
}

/** Strides of a contiguous array in column-major (Fortran) order. */
export function columnMajor(shape: readonly number[]): number[] {
  return rowMajor([...shape].reverse()).reverse();
}

/** Whether the strides `strides` and `as` give the same layout. Ignores axes of length 1; true for empty Tensors. */
export function isLaidOut(shape: readonly number[], strides: readonly number[], as: readonly number[]): boolean {
  return shape.includes(0) || shape.every((length, axis) => length === 1 || strides[axis] === as[axis]);
}

/** Returns how many elements of the underlying array a layout spans, from its first to its last, including gaps. */
export function spanOf(shape: readonly number[], strides: readonly number[]): number {
  if (shape.includes(0)) return 0;
  return shape.reduce((span, length, axis) => span + (length - 1) * strides[axis]!, 1);
}

/** Validates a shape and returns a frozen copy. */
export function checkShape(shape: readonly number[]): readonly number[] {
  const valid = Array.isArray(shape) && shape.length <= MAX_DIMENSIONS && shape.every(isCount);
  if (valid && Number.isSafeInteger(sizeOf(shape))) return Object.freeze([...shape]);
  throw new InvalidArgumentError(
    `invalid shape ${show(shape)}`,
    {},
    `Pass the length of each dimension: at most ${MAX_DIMENSIONS} non-negative integers.`,
  );
}

/** Validates that strides stay within the `available` elements, and returns a frozen copy. */
export function checkStrides(
  strides: readonly number[],
  shape: readonly number[],
  available: number,
): readonly number[] {
  if (!Array.isArray(strides) || strides.length !== shape.length || !strides.every(isCount)) {
    throw new InvalidArgumentError(
      `invalid strides ${show(strides)} for the shape ${show(shape)}`,
      {},
      "Pass one non-negative stride per dimension, in elements.",
    );
  }
  const span = spanOf(shape, strides);
  if (span <= available) return Object.freeze([...strides]);
  throw new InvalidArgumentError(
    `the shape ${show(shape)} with the strides ${show(strides)} needs ${span} elements, but the data has ${available}`,
  );
}

/** Returns strides that address the same elements in the same order under shape `to`, or null if that needs a copy. */
export function reshaped(
  shape: readonly number[],
  strides: readonly number[],
  to: readonly number[],
): readonly number[] | null {
  if (shape.includes(0)) return rowMajor(to);
  // The stride of an axis of length 1 is irrelevant.
  const axes = shape.flatMap((length, axis) => (length === 1 ? [] : [{ length, stride: strides[axis]! }]));
  const result = new Array<number>(to.length).fill(1);
  let from = 0;
  for (let axis = 0; axis < to.length;) {
    // Find the smallest group of old axes and the smallest group of new axes that cover the same number of elements.
    const first = axis;
    const start = from;
    let wanted = to[axis++]!;
    let found = 1;
    while (wanted !== found) {
      if (wanted < found) wanted *= to[axis++]!;
      else found *= axes[from++]!.length;
    }
    if (start === from) continue;
    for (let i = start; i + 1 < from; i++) {
      if (axes[i]!.stride !== axes[i + 1]!.stride * axes[i + 1]!.length) return null;
    }
    for (let i = axis - 1, step = axes[from - 1]!.stride; i >= first; i--) {
      result[i] = step;
      step *= to[i]!;
    }
  }
  return result;
}

/** Formats a shape, strides or an index for an error message. */
export function show(numbers: unknown): string {
  return Array.isArray(numbers)
    ? `[${numbers.slice(0, MAX_DIMENSIONS).map(showValue).join(", ")}]`
    : showValue(numbers);
}
