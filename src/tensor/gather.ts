import { isFloat64Array } from "node:util/types";
import type { TensorData } from "./dtype.ts";

/** An axis shorter than this does not repay the setup of an inner loop. */
const MIN_LOOP_LENGTH = 8;
/** Contiguous runs of at least this many words are copied by `set`, which has to allocate a view for each. */
const MIN_RUN_LENGTH = 32;

type Words = Uint8Array | Uint16Array | Uint32Array | Float64Array;

/** An axis, with its strides in the source and the target, in words. */
interface Axis {
  length: number;
  readonly from: number;
  readonly to: number;
}

/** Copies strided elements into `target` in row-major order. */
export function gather(
  source: TensorData,
  target: TensorData,
  shape: readonly number[],
  strides: readonly number[],
): void {
  const [from, to] = [wordsOf(source), wordsOf(target)];
  const outer = axesOf(shape, strides, source.BYTES_PER_ELEMENT / from.BYTES_PER_ELEMENT);
  const long = outer.findIndex(axis => axis.length >= MIN_LOOP_LENGTH);
  const inner = outer.splice(Math.max(0, long), 1)[0]!;
  const copy = (depth: number, fromAt: number, toAt: number) => {
    if (depth < 0) return copyAxis(from, fromAt, to, toAt, inner);
    const axis = outer[depth]!;
    for (let i = 0; i < axis.length; i++) copy(depth - 1, fromAt + i * axis.from, toAt + i * axis.to);
  };
  copy(outer.length - 1, 0, 0);
}

/** Views elements as one of four array classes, since engines optimize a loop for few, and allocate each BigInt. */
function wordsOf(data: TensorData): Words {
  if (isFloat64Array(data)) return data;
  const { buffer, byteOffset, byteLength, BYTES_PER_ELEMENT: size } = data;
  const type = size === 1 ? Uint8Array : size === 2 ? Uint16Array : Uint32Array;
  return new type(buffer as ArrayBuffer, byteOffset, byteLength / type.BYTES_PER_ELEMENT);
}

/** Returns the axes, innermost first. Neighbours that form one evenly spaced sequence are merged. */
function axesOf(shape: readonly number[], strides: readonly number[], wordsPerElement: number): Axis[] {
  const axes: Axis[] = [{ length: wordsPerElement, from: 1, to: 1 }];
  for (let i = shape.length - 1; i >= 0; i--) {
    const [length, from, last] = [shape[i]!, strides[i]! * wordsPerElement, axes.at(-1)!];
    if (length === 1 || from === last.from * last.length) last.length *= length;
    else axes.push({ length, from, to: last.to * last.length });
  }
  return axes;
}

function copyAxis(from: Words, fromAt: number, to: Words, toAt: number, axis: Axis): void {
  const { length, from: fromStep, to: toStep } = axis;
  if (fromStep === 1 && toStep === 1 && length >= MIN_RUN_LENGTH) to.set(from.subarray(fromAt, fromAt + length), toAt);
  // Doubles have their own loop, because one that has seen both doubles and integers is five times slower on Bun.
  else if (from.BYTES_PER_ELEMENT === 8)
    for (let i = 0; i < length; i++, fromAt += fromStep, toAt += toStep) to[toAt] = from[fromAt]!;
  else for (let i = 0; i < length; i++, fromAt += fromStep, toAt += toStep) to[toAt] = from[fromAt]!;
}
