import {
  ELEMENT_BYTES,
  KIND_FLOAT64,
  KIND_INT8,
  KIND_INT16,
  KIND_INT32,
  KIND_UINT8,
  KIND_UINT16,
} from "../buffers/typed-array.ts";
import type { ValueDecoder, ValueEncoder } from "../context.ts";
import * as c from "../wire/constants.ts";
import type { List, Packer } from "./packer.ts";

/** Scratch array that holds the integers until their narrowest common width is known. */
let scratch: Int32Array | null = null;
const MIN_SCRATCH_LENGTH = 1024;
const MAX_RETAINED_LENGTH = 1 << 17;

/** The cost of splitting off outliers, in bytes: a bit per element, and a penalty for the time each outlier takes. */
const SPLIT_COST = 1 / 8;
const OUTLIER_COST = 3;

/** Packs the numbers that fit in `width` bytes: the integers from `min` to `max`, or all numbers for a width of 8. */
class NumberPacker implements Packer {
  readonly validates = true;

  constructor(
    readonly width: number,
    private readonly min = 0,
    private readonly max = 0,
  ) {}

  accepts(value: unknown): boolean {
    if (typeof value !== "number") return false;
    return this.width === 8 || (isInt32(value) && value >= this.min && value <= this.max);
  }

  select(values: List, count: number, missed: number[]): List {
    // `selectWhere` is inlined here, because its callback would cost more per element than packing does.
    const selected: unknown[] = new Array(count);
    let length = 0;
    for (let i = 0; i < count; i++) {
      const value = values[i];
      if (this.accepts(value)) selected[length++] = value;
      else missed.push(i);
    }
    selected.length = length;
    return selected;
  }

  write(encoder: ValueEncoder, values: List, count: number, p: number): number {
    return writeNumbers(encoder, values, count, p, this.width);
  }
}

export const anyNumbers = new NumberPacker(8);

const PACKERS = [
  new NumberPacker(1, -0x80, 0x7f),
  new NumberPacker(1, 0, 0xff),
  new NumberPacker(2, -0x8000, 0x7fff),
  new NumberPacker(2, 0, 0xffff),
  new NumberPacker(4, -0x80000000, 0x7fffffff),
  anyNumbers,
];

/** Returns the most compact packer for a sample, counting outliers. Null if plain MessagePack is smaller. */
export function numberPackerFor(sample: List): Packer | null {
  // A shortcut for coordinates, which often come in many short lists.
  if (sample.every(value => typeof value === "number" && !Number.isInteger(value))) return anyNumbers;
  let best: Packer | null = null;
  let bestCost = 0;
  for (const value of sample) bestCost += plainSize(value);
  for (const packer of PACKERS) {
    let cost = 0;
    let outliers = 0;
    for (const value of sample) {
      if (packer.accepts(value)) continue;
      cost += plainSize(value) + OUTLIER_COST;
      outliers++;
    }
    cost += (sample.length - outliers) * packer.width + (outliers > 0 ? sample.length * SPLIT_COST : 0);
    if (cost < bestCost) [best, bestCost] = [packer, cost];
    if (outliers === 0) break;
  }
  return best;
}

/** Returns the size of a number in plain MessagePack. Other values count as 1; packing does not affect them. */
function plainSize(value: unknown): number {
  if (typeof value !== "number") return 1;
  if (!isInt32(value)) return value > 0 && value >>> 0 === value ? 5 : 9;
  if (value >= 0) return value < 0x80 ? 1 : value < 0x100 ? 2 : value < 0x10000 ? 3 : 5;
  return value >= -0x20 ? 1 : value >= -0x80 ? 2 : value >= -0x8000 ? 3 : 5;
}

function isInt32(value: number): boolean {
  return (value | 0) === value && (value !== 0 || !Object.is(value, -0));
}

/**
 * Writes numbers as the elements of one typed array: integers of the smallest sufficient width, or doubles. Returns -1
 * without writing anything if another value is among them, if they need more than `maxWidth` bytes each, or if plain
 * MessagePack is shorter.
 *
 * It reads each element only once, because an accessor may return another value the next time.
 */
function writeNumbers(encoder: ValueEncoder, values: List, count: number, p: number, maxWidth: number): number {
  return withIntegers(values, count, (integers, leading, min, max) => {
    if (leading < count) return maxWidth < 8 ? -1 : writeDoubles(encoder, values, count, integers, leading, p);
    // Don't pack integers from -32 to 127: plain MessagePack already stores each in one byte.
    if (min >= -0x20 && max < 0x80) return -1;
    const kind = narrowest(min, max);
    return ELEMENT_BYTES[kind]! > maxWidth ? -1 : writeIntegers(encoder, integers, count, kind, p);
  });
}

/** Copies the leading 32-bit integers of a list, and passes them to `use` with their count and range. */
export function withIntegers(
  values: List,
  count: number,
  use: (integers: Int32Array, leading: number, min: number, max: number) => number,
): number {
  let integers = scratch;
  if (integers === null || integers.length < count) integers = new Int32Array(Math.max(count, MIN_SCRATCH_LENGTH));
  // Clear the shared variable while it is in use, because a getter on an element may re-enter this function.
  scratch = null;
  let min = 0;
  let max = 0;
  let i = 0;
  for (; i < count; i++) {
    const value = values[i];
    // `isInt32` is inlined here, because the JIT has also seen it called with doubles, and would emit slower code.
    if (typeof value !== "number" || (value | 0) !== value || (value === 0 && Object.is(value, -0))) break;
    integers[i] = value;
    if (value > max) max = value;
    else if (value < min) min = value;
  }
  const result = use(integers, i, min, max);
  if (integers.length <= MAX_RETAINED_LENGTH) scratch = integers;
  return result;
}

/** Writes integers that fit the typed array kind `kind`. */
export function writeIntegers(encoder: ValueEncoder, from: Int32Array, count: number, kind: number, p: number): number {
  let q = writeHeader(encoder, kind, count, p);
  const { bytes, view } = encoder;
  if (ELEMENT_BYTES[kind] === 1) {
    for (let i = 0; i < count; i++) bytes[q++] = from[i]!;
  } else if (ELEMENT_BYTES[kind] === 2) {
    for (let i = 0; i < count; i++, q += 2) view.setInt16(q, from[i]!, true);
  } else {
    for (let i = 0; i < count; i++, q += 4) view.setInt32(q, from[i]!, true);
  }
  return q;
}

/** Returns the smallest typed array kind that holds a range of integers. */
export function narrowest(min: number, max: number): number {
  if (min >= -0x80 && max < 0x80) return KIND_INT8;
  if (min >= 0 && max < 0x100) return KIND_UINT8;
  if (min >= -0x8000 && max < 0x8000) return KIND_INT16;
  if (min >= 0 && max < 0x10000) return KIND_UINT16;
  return KIND_INT32;
}

/** Writes the list as doubles. The first `leading` elements were already read into `from`. */
function writeDoubles(
  encoder: ValueEncoder,
  values: readonly unknown[],
  count: number,
  from: Int32Array,
  leading: number,
  p: number,
): number {
  let q = writeHeader(encoder, KIND_FLOAT64, count, p);
  const { view } = encoder;
  for (let i = 0; i < leading; i++, q += 8) view.setFloat64(q, from[i]!, true);
  let wide = 0;
  for (let i = leading; i < count; i++, q += 8) {
    const value = values[i];
    if (typeof value !== "number") return -1;
    if ((value | 0) !== value) wide++;
    view.setFloat64(q, value, true);
  }
  // Give up if most elements are integers, because plain MessagePack is then usually shorter.
  return wide * 2 >= count ? q : -1;
}

function writeHeader(encoder: ValueEncoder, kind: number, count: number, p: number): number {
  const bytes = count * ELEMENT_BYTES[kind]!;
  const q = encoder.writeByte(kind, encoder.writeExtHeader(c.EXT_NUMBERS, bytes + 1, p));
  encoder.ensure(q, bytes);
  return q;
}

export function readNumbers(decoder: ValueDecoder, size: number): number[] {
  const start = decoder.p;
  const kind = decoder.readByte();
  const width = ELEMENT_BYTES[kind];
  const count = (size - 1) / (width ?? 1);
  if (!Number.isInteger(count)) decoder.fail(`${size - 1} bytes is not a whole number of elements`, start);
  decoder.chargeElements(count);
  decoder.p = start + size;
  const p = start + 1;
  if (kind === KIND_FLOAT64) return readDoubles(decoder.dataView(), p, count);
  if (kind === KIND_UINT8 || kind === KIND_INT8) return readBytes(decoder.bytes, p, count, kind === KIND_INT8);
  if (kind === KIND_INT16) return readShorts(decoder.dataView(), p, count);
  if (kind === KIND_UINT16) return readWords(decoder.dataView(), p, count);
  if (kind === KIND_INT32) return readInts(decoder.dataView(), p, count);
  return decoder.fail(`a list of numbers of kind ${kind}`, start);
}

// One function per kind keeps each loop monomorphic for the JIT.

/** Reads `count` doubles. The loop is unrolled four times, which saves 25% of the time. */
function readDoubles(view: DataView, p: number, count: number): number[] {
  const numbers: number[] = new Array(count);
  let i = 0;
  for (const fours = count - (count % 4); i < fours; i += 4, p += 32) {
    numbers[i] = view.getFloat64(p, true);
    numbers[i + 1] = view.getFloat64(p + 8, true);
    numbers[i + 2] = view.getFloat64(p + 16, true);
    numbers[i + 3] = view.getFloat64(p + 24, true);
  }
  for (; i < count; i++, p += 8) numbers[i] = view.getFloat64(p, true);
  return numbers;
}

function readBytes(bytes: Uint8Array, p: number, count: number, signed: boolean): number[] {
  const numbers: number[] = new Array(count);
  const shift = signed ? 24 : 0;
  for (let i = 0; i < count; i++) numbers[i] = (bytes[p + i]! << shift) >> shift;
  return numbers;
}

function readShorts(view: DataView, p: number, count: number): number[] {
  const numbers: number[] = new Array(count);
  for (let i = 0; i < count; i++, p += 2) numbers[i] = view.getInt16(p, true);
  return numbers;
}

function readWords(view: DataView, p: number, count: number): number[] {
  const numbers: number[] = new Array(count);
  for (let i = 0; i < count; i++, p += 2) numbers[i] = view.getUint16(p, true);
  return numbers;
}

function readInts(view: DataView, p: number, count: number): number[] {
  const numbers: number[] = new Array(count);
  for (let i = 0; i < count; i++, p += 4) numbers[i] = view.getInt32(p, true);
  return numbers;
}
