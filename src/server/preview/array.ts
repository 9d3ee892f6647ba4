import { elementAt, primitiveText } from "../../formats/value-text.ts";
import type { Tensor } from "../../tensor/index.ts";
import type { Histogram, Preview } from "./types.ts";

const FIRST = 200;
const SAMPLE = 65_536;
const BINS = 32;

/** Previews an array as its first elements, in row-major order, and a histogram. */
export function previewArray(type: string, tensor: Tensor): Preview {
  const textOf = (value: number | bigint) =>
    primitiveText(tensor.dtype === "float32" ? shortest(Number(value)) : value);
  const first = Array.from({ length: Math.min(FIRST, tensor.size) }, (_, i) => textOf(elementAt(tensor, i)));
  const histogram = histogramOf(tensor);
  return { kind: "array", type, shape: tensor.shape, first, ...(histogram !== undefined && { histogram }) };
}

/** The shortest decimal that rounds to the same 32-bit float. */
function shortest(float: number): number {
  for (let digits = 1; digits <= 9; digits++) {
    const rounded = Number(float.toPrecision(digits));
    if (Object.is(Math.fround(rounded), float)) return rounded;
  }
  return float;
}

/** Builds a histogram from a sample of the elements. Returns undefined if it has under two distinct finite values. */
function histogramOf(tensor: Tensor): Histogram | undefined {
  const { size } = tensor;
  const step = Math.max(1, size / SAMPLE);
  const values: number[] = [];
  let low = Number.POSITIVE_INFINITY;
  let high = Number.NEGATIVE_INFINITY;
  for (let at = 0; at < size; at += step) {
    const value = Number(elementAt(tensor, Math.floor(at)));
    if (!Number.isFinite(value)) continue;
    values.push(value);
    if (value < low) low = value;
    if (value > high) high = value;
  }
  const width = high - low;
  if (!(width > 0 && width < Number.POSITIVE_INFINITY)) return undefined;
  const counts = new Array<number>(BINS).fill(0);
  for (const value of values) counts[Math.min(BINS - 1, Math.floor(((value - low) / width) * BINS))]!++;
  return { low, high, counts, sample: values.length };
}
