import type { ValueDecoder, ValueEncoder } from "../context.ts";
import { undefinedOrHole } from "../types/sparse-array.ts";
import * as c from "../wire/constants.ts";
import { readArrays } from "./arrays.ts";
import { readBackReferences } from "./back-references.ts";
import { choosePacker, MAX_KIND_SPACING, MIN_ELEMENTS } from "./choose.ts";
import { readDates } from "./dates.ts";
import { readDictionary } from "./dictionary.ts";
import { readNumbers } from "./numbers.ts";
import { type List, type Packer, selectWhere } from "./packer.ts";
import { readPlain, writePlain } from "./plain.ts";
import { readRecords } from "./records.ts";
import { readStrings } from "./strings.ts";
import { readTuples } from "./tuples.ts";

/**
 * Maximum number of split and dictionary lists that are nested directly in each other. They don't count towards the
 * depth of the value, so they need their own limit to bound the decoder's stack.
 */
const MAX_NESTING = 8;

/**
 * Writes values as a packed list. Returns -1 without side effects if they can't be packed or packing saves nothing.
 * `nesting` counts the split lists directly around this one.
 */
export function writePacked(
  encoder: ValueEncoder,
  values: List,
  count: number,
  p: number,
  depth: number,
  nesting = 0,
): number {
  const packer = choosePacker(encoder, values, count, depth);
  if (packer === null) return -1;
  // Leave one level for a dictionary, or for the split in `writeSelected`.
  const maySplit = encoder.format > 1 && nesting + 1 < MAX_NESTING;
  if (packer.validates) {
    const q = packer.write(encoder, values, count, p, depth);
    if (q >= 0 || !maySplit) return q;
  }
  const missed: number[] = [];
  const selected = packer.select(values, count, missed);
  if (missed.length === 0) return packer.validates ? -1 : writeSelected(encoder, packer, selected, p, depth, nesting);
  if (!maySplit || selected.length < MIN_ELEMENTS || selected.length * MAX_KIND_SPACING < count) return -1;
  return writeSplit(encoder, values, count, missed, p, depth, nesting, q =>
    writeSelected(encoder, packer, selected, q, depth, nesting + 1),
  );
}

/** Writes values as a packed list if possible, otherwise as a plain array. */
export function writeList(
  encoder: ValueEncoder,
  values: List,
  count: number,
  p: number,
  depth: number,
  nesting = 0,
): number {
  const packed = writePacked(encoder, values, count, p, depth, nesting);
  return packed < 0 ? writePlain(encoder, values, count, p, depth) : packed;
}

/** Longer lists would not stay in the processor's cache from `prefetch` until they are written. */
const MAX_PREFETCHED = 4096;
/** Keeps the JIT from eliminating the loads of `prefetch`. */
const prefetched = { sum: 0 };

/**
 * Loads a column's strings and objects into the processor's cache. They are scattered in memory, and the loops that
 * pack them do so much per element that they would wait for each miss in turn. Here the misses overlap.
 */
export function prefetch(column: List, count: number): void {
  if (count > MAX_PREFETCHED || typeof column[0] === "number" || typeof column[0] === "boolean") return;
  let sum = 0;
  for (let i = 0; i < count; i++) {
    const value = column[i];
    sum ^= typeof value === "string" ? value.length : Number(typeof value === "object");
  }
  prefetched.sum = sum;
}

/**
 * Writes the elements that `packer` has selected. Repeated objects and arrays with holes are too expensive to look for
 * in every list, so they are split off only after they made the packer fail.
 */
function writeSelected(
  encoder: ValueEncoder,
  packer: Packer,
  values: List,
  p: number,
  depth: number,
  nesting: number,
): number {
  // Without identity, a repeated object may be part of a cycle, as in a column of parent pointers. Packing would write
  // its contents once per occurrence before the cycle is detected, so don't pack if a sample finds one.
  if (!packer.validates && !encoder.identity && (isRepeated(values, 0) || isRepeated(values, values.length >> 1)))
    return -1;
  if (packer.validates || encoder.format === 1) return packer.write(encoder, values, values.length, p, depth);
  // If the first object repeats, the packer would fail anyway, after running the getters of every occurrence.
  const isRepetitive = encoder.identity && isRepeated(values, 0);
  const end = isRepetitive ? -1 : packer.write(encoder, values, values.length, p, depth);
  if (end >= 0) return end;
  const seen = new Set<unknown>();
  const isNew = (object: object) => encoder.memo.find(object) < 0 && seen.size < seen.add(object).size;
  const missed: number[] = [];
  const selected = selectWhere(values, values.length, missed, value => {
    if (Array.isArray(value) && value.includes(undefined)) return false;
    return value === null || !encoder.identity || isNew(value as object);
  });
  if (missed.length === 0 || selected.length === 0) return -1;
  return writeSplit(encoder, values, values.length, missed, p, depth, nesting, q =>
    packer.write(encoder, selected, selected.length, q, depth),
  );
}

/** Whether the object at `index` occurs again. */
function isRepeated(values: List, index: number): boolean {
  const value = values[index];
  return value !== null && (values.indexOf(value) < index || values.includes(value, index + 1));
}

/** Writes a split list: what `writeFirst` writes, then the elements at the indexes in `missed`. */
function writeSplit(
  encoder: ValueEncoder,
  values: List,
  count: number,
  missed: readonly number[],
  p: number,
  depth: number,
  nesting: number,
  writeFirst: (p: number) => number,
): number {
  const rest: unknown[] = new Array(missed.length);
  for (let i = 0; i < missed.length; i++) {
    rest[i] = values[missed[i]!];
    if (rest[i] === undefined && undefinedOrHole(values, missed[i]!) === c.CONSTANT_HOLE) return -1;
  }
  const second = writeFirst(writeSplitHeader(encoder, count, missed, p));
  if (second < 0) return -1;
  const end =
    nesting + 1 < MAX_NESTING
      ? writeList(encoder, rest, rest.length, second, depth, nesting + 1)
      : writePlain(encoder, rest, rest.length, second, depth);
  encoder.closeExt(p, end);
  encoder.noteFormat2();
  return end;
}

/** Reads a packed or plain list. `depth` is the nesting depth of its elements. */
export function readList(decoder: ValueDecoder, depth: number, nesting = 0): unknown[] {
  const start = decoder.p;
  const lead = decoder.readByte();
  decoder.p = start;
  if (!c.isExt(lead)) return readPlain(decoder, depth);
  return readPacked(decoder, depth, -1, nesting);
}

/** Reads a packed list. `slot` is the back-reference number reserved for the resulting array, or -1. */
export function readPacked(decoder: ValueDecoder, depth: number, slot: number, nesting = 0): unknown[] {
  const start = decoder.p;
  const lead = decoder.readByte();
  if (!c.isExt(lead)) decoder.fail("expected a packed list", start);
  const size = decoder.readExtSize(lead);
  const code = decoder.readByte();
  const end = decoder.p + size;
  if (end > decoder.end) decoder.truncated();
  if (size === 0) decoder.fail("a packed list without a payload", start);
  if (code >= c.EXT_DICTIONARY && code <= c.EXT_SPLIT) decoder.needFormat2(`extension type ${code}`, start);
  switch (code) {
    case c.EXT_NUMBERS:
      return readNumbers(decoder, size);
    case c.EXT_STRINGS:
      return readStrings(decoder, size);
    case c.EXT_DATES:
      return readDates(decoder, size);
    case c.EXT_RECORDS:
      return readRecords(decoder, end, depth, slot);
    case c.EXT_BACK_REFERENCES:
      return readBackReferences(decoder, size);
    case c.EXT_ARRAYS:
      return readArrays(decoder, end, depth, slot);
    case c.EXT_TUPLES:
      return readTuples(decoder, end, depth, slot);
    case c.EXT_SPLIT:
      return readSplit(decoder, end, slot, sublistReader(decoder, depth, nesting, start));
    case c.EXT_DICTIONARY:
      return readDictionary(decoder, end, sublistReader(decoder, depth, nesting, start));
    default:
      return decoder.fail(`extension type ${code} where a packed list is expected`, start);
  }
}

/** Returns a function that reads the next list inside the split or dictionary list at `start`. */
function sublistReader(decoder: ValueDecoder, depth: number, nesting: number, start: number): () => unknown[] {
  if (nesting >= MAX_NESTING) decoder.fail(`more than ${MAX_NESTING} split or dictionary lists in each other`, start);
  return () => readList(decoder, depth, nesting + 1);
}

/** Opens a split list: writes its length, and one bit per element that is set for the indexes in `missed`. */
function writeSplitHeader(encoder: ValueEncoder, count: number, missed: readonly number[], p: number): number {
  const bits = encoder.writeUint(count, encoder.writeOpenExtHeader(c.EXT_SPLIT, 0, p));
  const size = Math.ceil(count / 8);
  encoder.ensure(bits, size);
  const { bytes } = encoder;
  bytes.fill(0, bits, bits + size);
  for (let i = 0; i < missed.length; i++) bytes[bits + (missed[i]! >>> 3)]! |= 1 << (missed[i]! & 7);
  return bits + size;
}

/**
 * Reads a split list that ends at `end`. `slot` is the back-reference number reserved for the list, and `readSublist`
 * reads one of its two lists, which charge the elements to the limit.
 */
function readSplit(decoder: ValueDecoder, end: number, slot: number, readSublist: () => unknown[]): unknown[] {
  const start = decoder.p;
  const count = decoder.readUint();
  const bits = decoder.p;
  if (count > (end - bits) * 8) decoder.fail(`a split list is too short for ${count} elements`, start);
  decoder.p = bits + Math.ceil(count / 8);
  const values: unknown[] = new Array(count);
  if (slot >= 0) decoder.settle(slot, values);
  const first = readSublist();
  const second = readSublist();
  if (decoder.p !== end) decoder.fail("a split list doesn't match the declared size", start);
  if (
    first.length + second.length !== count ||
    interleave(decoder.bytes, bits, first, second, values) !== second.length
  )
    decoder.fail(`the bits of a split list don't match its ${first.length} and ${second.length} elements`, start);
  return values;
}

/** Interleaves two lists into `values`; a set bit at offset `bits` selects `second`. Returns the number of set bits. */
function interleave(bytes: Uint8Array, bits: number, first: unknown[], second: unknown[], values: unknown[]): number {
  let taken = 0;
  for (let i = 0; i < values.length; i++) {
    values[i] = (bytes[bits + (i >>> 3)]! >> (i & 7)) & 1 ? second[taken++] : first[i - taken];
  }
  return taken;
}
