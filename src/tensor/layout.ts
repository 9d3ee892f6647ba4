import { isCount, shown } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";

/** The most dimensions, as in numpy. */
export const MAX_DIMENSIONS = 64;

/** The number of elements of a shape. */
export function sizeOf(shape: readonly number[]): number {
  return shape.reduce((size, length) => size * length, 1);
}

/** The strides of elements that follow each other, the last index first. */
export function rowMajor(shape: readonly number[]): number[] {
  const strides = new Array<number>(shape.length);
  for (let axis = shape.length - 1, step = 1; axis >= 0; axis--) {
    strides[axis] = step;
    step *= shape[axis]!;
  }
  return strides;
}

/** The strides of elements that follow each other, the first index first: Fortran's order. */
export function columnMajor(shape: readonly number[]): number[] {
  return rowMajor([...shape].reverse()).reverse();
}

/** Whether a layout is the one with these strides. The strides of axes of length 1 do not matter, nor do those of an empty Tensor. */
export function isLaidOut(shape: readonly number[], strides: readonly number[], as: readonly number[]): boolean {
  return shape.includes(0) || shape.every((length, axis) => length === 1 || strides[axis] === as[axis]);
}

/** The number of elements from the first that a layout shows to the last. */
export function spanOf(shape: readonly number[], strides: readonly number[]): number {
  if (shape.includes(0)) return 0;
  return shape.reduce((span, length, axis) => span + (length - 1) * strides[axis]!, 1);
}

/** Returns a copy of a shape that nobody can change. */
export function checkShape(shape: readonly number[]): readonly number[] {
  const valid = Array.isArray(shape) && shape.length <= MAX_DIMENSIONS && shape.every(isCount);
  if (valid && Number.isSafeInteger(sizeOf(shape))) return Object.freeze([...shape]);
  throw new InvalidArgumentError(
    `the shape is ${show(shape)}`,
    {},
    `Give the length of each dimension: at most ${MAX_DIMENSIONS} whole numbers that are not negative.`,
  );
}

/** Returns a copy of strides that nobody can change. They must show only elements that the data has. */
export function checkStrides(
  strides: readonly number[],
  shape: readonly number[],
  available: number,
): readonly number[] {
  if (!Array.isArray(strides) || strides.length !== shape.length || !strides.every(isCount)) {
    throw new InvalidArgumentError(
      `the strides are ${show(strides)} for the shape ${show(shape)}`,
      {},
      "Give one for each dimension, in elements; they cannot be negative.",
    );
  }
  const span = spanOf(shape, strides);
  if (span <= available) return Object.freeze([...strides]);
  throw new InvalidArgumentError(
    `the shape ${show(shape)} with the strides ${show(strides)} needs ${span} elements, but the data has ${available}`,
  );
}

/** Returns the strides that show the same elements, in the same order, in another shape; null if none do. */
export function reshaped(
  shape: readonly number[],
  strides: readonly number[],
  to: readonly number[],
): readonly number[] | null {
  if (shape.includes(0)) return rowMajor(to);
  // Axes of length 1 have no step of their own.
  const axes = shape.flatMap((length, axis) => (length === 1 ? [] : [{ length, stride: strides[axis]! }]));
  const result = new Array<number>(to.length).fill(1);
  let from = 0;
  for (let axis = 0; axis < to.length; ) {
    // The shortest groups of old and new axes with the same number of elements.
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

/** A shape, strides or an index, for messages. */
export function show(numbers: unknown): string {
  return Array.isArray(numbers) ? `[${numbers.slice(0, MAX_DIMENSIONS).map(shown).join(", ")}]` : shown(numbers);
}
