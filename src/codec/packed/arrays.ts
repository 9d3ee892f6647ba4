import { isOrdinaryArray } from "../../engine/object-size.ts";
import { KIND_UINT8 } from "../buffers/typed-array.ts";
import type { ValueDecoder, ValueEncoder } from "../context.ts";
import { undefinedOrHole } from "../types/sparse-array.ts";
import * as c from "../wire/constants.ts";
import { NO_BYTE, NO_WORD, readLengths, sumLengths, writeLongLengths } from "./lengths.ts";

/** A list of arrays is flattened only up to this mean array length. Longer arrays are packed one by one. */
const MAX_MEAN_LENGTH = c.PACKED_MIN;

/**
 * Writes a list of arrays and nulls as their lengths, then one flattened list of elements. Returns -1 without side
 * effects if it contains another value or a repeated array, or if the arrays are long.
 *
 * Each element is read once, before any is written.
 */
export function writeArrays(
  encoder: ValueEncoder,
  values: readonly unknown[],
  count: number,
  p: number,
  depth: number,
): number {
  const arrays: object[] = [];
  const lengths: number[] = new Array(count);
  const elements = gather(values, count, arrays, lengths);
  // Check for repeats with a Set. That costs half as much as inserting into `encoder.memo`, which can then be deferred.
  if (elements === null || new Set(arrays).size !== arrays.length) return -1;
  if (!encoder.memo.addAll(arrays, Array.prototype, true)) return -1;
  const kindAt = encoder.writeOpenExtHeader(c.EXT_ARRAYS, 0, p);
  let q = encoder.writeUint(count, encoder.writeByte(KIND_UINT8, kindAt));
  q = writeLengths(encoder, lengths, kindAt, q);
  q = encoder.writeList(elements, elements.length, q, depth + 1);
  encoder.closeExt(p, q);
  return q;
}

/** Fills `arrays` and `lengths` (-1 for null). Returns the flattened elements, or null if the list can't be packed. */
function gather(values: readonly unknown[], count: number, arrays: object[], lengths: number[]): unknown[] | null {
  const elements: unknown[] = [];
  let left = count * MAX_MEAN_LENGTH;
  for (let i = 0; i < count; i++) {
    const array = values[i];
    if (array === null) {
      lengths[i] = -1;
      continue;
    }
    if (!Array.isArray(array) || Object.getPrototypeOf(array) !== Array.prototype || !isOrdinaryArray(array))
      return null;
    arrays.push(array);
    const { length } = array;
    lengths[i] = length;
    left -= length;
    if (left < 0 || length >= NO_WORD) return null;
    for (let k = 0; k < length; k++) {
      const element = array[k] as unknown;
      if (element === undefined && undefinedOrHole(array, k) === c.CONSTANT_HOLE) return null;
      elements.push(element);
    }
  }
  return elements;
}

function writeLengths(encoder: ValueEncoder, lengths: readonly number[], kindAt: number, p: number): number {
  const count = lengths.length;
  encoder.ensure(p, count);
  const { bytes } = encoder;
  for (let i = 0; i < count; i++) {
    const length = lengths[i]!;
    if (length >= NO_BYTE) return writeLongLengths(encoder, lengths, kindAt, p);
    bytes[p + i] = length;
  }
  return p + count;
}

/** Reads a list of arrays and nulls that ends at `end`. `slot` is the back-reference number reserved for the list. */
export function readArrays(decoder: ValueDecoder, end: number, depth: number, slot: number): (unknown[] | null)[] {
  const start = decoder.p;
  if (depth >= decoder.recursion) decoder.failDepth();
  const lengths = readLengths(decoder);
  const { of, none } = lengths;
  const count = of.length;
  const total = sumLengths(lengths, 0, count);
  // Start the arrays empty: preallocating would let nested lists with false lengths exhaust memory.
  const arrays: (unknown[] | null)[] = new Array(count);
  for (let i = 0; i < count; i++) arrays[i] = of[i] === none ? null : decoder.track<unknown[]>([]);
  if (slot >= 0) decoder.settle(slot, arrays);
  const elements = decoder.readList(depth + 1);
  if (elements.length !== total)
    decoder.fail(`packed arrays declare ${total} elements, but contain ${elements.length}`, start);
  if (decoder.p !== end) decoder.fail("packed arrays don't match the declared size", start);
  let next = 0;
  for (let i = 0; i < count; i++) {
    const array = arrays[i]!;
    if (array === null) continue;
    for (const stop = next + of[i]!; next < stop; next++) array.push(elements[next]);
  }
  return arrays;
}
