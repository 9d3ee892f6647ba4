import { isOrdinaryArray } from "../../runtime/values/object-size.ts";
import { KIND_UINT8 } from "../buffers/typed-array.ts";
import type { ValueDecoder, ValueEncoder } from "../context.ts";
import { undefinedOrHole } from "../types/sparse-array.ts";
import * as c from "../wire/constants.ts";
import { isWorthDeferring } from "./distinct.ts";
import { NULL_8, NULL_16, readLengths, sumLengths, writeLongLengths } from "./lengths.ts";
import { OpenRows } from "./open-rows.ts";
import { type List, type Packer, selectWhere } from "./packer.ts";

/** Arrays of scalars are flattened only up to this mean length. Longer ones are packed one by one, without a copy. */
const MAX_MEAN_LENGTH = c.PACKED_MIN;
/** Long arrays of objects are flattened up to this many elements in total, which bounds the temporary lists. */
const MAX_ELEMENTS = 1 << 22;
/**
 * Without identity, arrays are still checked for repeats if they hold more elements than this. Otherwise each level of
 * a cycle could multiply the elements, and memory would run out before the cycle is found.
 */
const MAX_UNCHECKED_ELEMENTS = 1 << 16;

/** Whether a value is an array without a subclass or named properties. */
export function isPackableArray(value: unknown): value is List {
  return Array.isArray(value) && Object.getPrototypeOf(value) === Array.prototype && isOrdinaryArray(value);
}

/** Packs arrays and nulls as their lengths, then one flattened list of elements. */
export const arrayPacker: Packer = {
  validates: false,
  select: (values, count, missed) =>
    selectWhere(values, count, missed, value => value === null || (isPackableArray(value) && value.length < NULL_16)),
  write: writeArrays,
};

/** Reads all elements before it writes anything, so that it can return -1 without side effects. */
function writeArrays(encoder: ValueEncoder, values: List, count: number, p: number, depth: number): number {
  const arrays: List[] = [];
  const lengths: number[] = new Array(count);
  let total = 0;
  for (let i = 0; i < count; i++) {
    const array = values[i] as List | null;
    lengths[i] = array === null ? -1 : array.length;
    if (array === null) continue;
    total += array.length;
    arrays.push(array);
  }
  if (total > count * MAX_MEAN_LENGTH && (encoder.format === 1 || !holdObjects(arrays, total))) return -1;
  // Checking for repeats with a temporary Set costs half as much as adding the arrays to the memo's hash table.
  const checksRepeats = encoder.identity ? isWorthDeferring(encoder, arrays.length) : total > MAX_UNCHECKED_ELEMENTS;
  if (checksRepeats && new Set(arrays).size !== arrays.length) return -1;
  const elements = flatten(values, lengths, total);
  if (elements === null || !encoder.numberAll(arrays, Array.prototype, null, checksRepeats)) return -1;
  const kindAt = encoder.writeOpenExtHeader(c.EXT_ARRAYS, 0, p);
  const q = writeLengths(encoder, lengths, kindAt, encoder.writeUint(count, encoder.writeByte(KIND_UINT8, kindAt)));
  const end = OpenRows.around(encoder, arrays.length, () => encoder.writeList(elements, total, q, depth + 1));
  encoder.closeExt(p, end);
  return end;
}

/** Whether long arrays hold objects, which are cheaper to pack as one list. Samples only the first element. */
function holdObjects(arrays: readonly List[], total: number): boolean {
  return total <= MAX_ELEMENTS && typeof arrays.find(array => array.length > 0)![0] === "object";
}

/** Returns the elements of all arrays, or null if one has a hole. */
function flatten(arrays: List, lengths: readonly number[], total: number): unknown[] | null {
  const elements: unknown[] = new Array(total);
  let next = 0;
  for (let i = 0; i < lengths.length; i++) {
    const array = arrays[i] as List;
    const length = lengths[i]!;
    for (let k = 0; k < length; k++) {
      const element = array[k];
      if (element === undefined && undefinedOrHole(array, k) === c.CONSTANT_HOLE) return null;
      elements[next++] = element;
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
    if (length >= NULL_8) return writeLongLengths(encoder, lengths, kindAt, p);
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
  // Elements may refer back to their arrays, so in a graph the arrays are created first. They are not preallocated,
  // because nested lists with forged lengths could then exhaust memory.
  const { isGraph } = decoder;
  const arrays: (unknown[] | null)[] = new Array(count);
  if (isGraph) for (let i = 0; i < count; i++) arrays[i] = of[i] === none ? null : decoder.track<unknown[]>([]);
  if (slot >= 0) decoder.settle(slot, arrays);
  const elements = decoder.readList(depth + 1);
  if (elements.length !== total)
    decoder.fail(`packed arrays declare ${total} elements, but contain ${elements.length}`, start);
  if (decoder.p !== end) decoder.fail("packed arrays don't match the declared size", start);
  for (let i = 0, next = 0; i < count; i++) {
    const length = of[i]!;
    if (length === none) {
      arrays[i] = null;
      continue;
    }
    if (isGraph) for (let k = 0; k < length; k++) arrays[i]!.push(elements[next + k]);
    else arrays[i] = elements.slice(next, next + length);
    next += length;
  }
  return arrays;
}
