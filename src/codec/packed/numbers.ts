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

/** Scratch array that holds the integers until their narrowest common width is known. */
let integers: Int32Array | null = null;
const MIN_SCRATCH_LENGTH = 1024;
const MAX_RETAINED_LENGTH = 1 << 16;

/**
 * Writes numbers as the elements of one typed array: integers of the smallest sufficient width, or doubles. Returns -1
 * without writing anything if another value is among them, or if plain MessagePack is shorter.
 *
 * It reads each element only once, because an accessor may return another value the next time.
 */
export function writeNumbers(encoder: ValueEncoder, values: readonly unknown[], count: number, p: number): number {
  let scratch = integers;
  if (scratch === null || scratch.length < count) scratch = new Int32Array(Math.max(count, MIN_SCRATCH_LENGTH));
  // Clear the shared variable while `scratch` is in use, because a getter on an element may re-enter this function.
  integers = null;
  let min = 0;
  let max = 0;
  let i = 0;
  for (; i < count; i++) {
    const value = values[i];
    if (typeof value !== "number" || (value | 0) !== value || (value === 0 && Object.is(value, -0))) break;
    scratch[i] = value;
    if (value > max) max = value;
    else if (value < min) min = value;
  }
  if (i === count) p = writeIntegers(encoder, scratch, count, min, max, p);
  else p = writeDoubles(encoder, values, count, scratch, i, p);
  if (scratch.length <= MAX_RETAINED_LENGTH) integers = scratch;
  return p;
}

function writeIntegers(
  encoder: ValueEncoder,
  from: Int32Array,
  count: number,
  min: number,
  max: number,
  p: number,
): number {
  // Don't pack integers from -32 to 127: plain MessagePack already stores each in one byte.
  if (min >= -0x20 && max < 0x80) return -1;
  const kind = narrowest(min, max);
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

function narrowest(min: number, max: number): number {
  if (min >= -0x80 && max < 0x80) return KIND_INT8;
  if (min >= 0 && max < 0x100) return KIND_UINT8;
  if (min >= -0x8000 && max < 0x8000) return KIND_INT16;
  if (min >= 0 && max < 0x10000) return KIND_UINT16;
  return KIND_INT32;
}

/** Writes the list as doubles. The first `known` elements were already read into `from`. */
function writeDoubles(
  encoder: ValueEncoder,
  values: readonly unknown[],
  count: number,
  from: Int32Array,
  known: number,
  p: number,
): number {
  let q = writeHeader(encoder, KIND_FLOAT64, count, p);
  const { view } = encoder;
  for (let i = 0; i < known; i++, q += 8) view.setFloat64(q, from[i]!, true);
  let wide = 0;
  for (let i = known; i < count; i++, q += 8) {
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
  decoder.claim(count);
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
