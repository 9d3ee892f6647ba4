import type { ValueDecoder, ValueEncoder } from "../context.ts";
import * as c from "../wire/constants.ts";
import { NULL_8 } from "./lengths.ts";
import { narrowest, writeIntegers } from "./numbers.ts";
import { type List, type Packer, sampleIndex, selectWhere } from "./packer.ts";
import { writePlain } from "./plain.ts";
import { isShortString, writeStrings } from "./strings.ts";

/** Average occurrences per string: the estimate at which a dictionary is tried, and the minimum for keeping it. */
const EXPECTED_USES = 4;
const MIN_USES = 2;
/** Shorter strings are copied faster than they are looked up, and an index saves little. */
const MIN_MEAN_LENGTH = 4;
/** Number of strings from which the mean length is estimated. With fewer samples, no dictionary is used. */
const EARLY_SAMPLES = 8;
const MAX_SLOT_BITS = 12;

/** Packs short strings and nulls, with a dictionary if they repeat. */
export const stringPacker: Packer = {
  validates: true,
  select: (values, count, missed) => selectWhere(values, count, missed, isPackable),
  write(encoder, values, count, p, depth) {
    const q =
      encoder.format > 1 && seemToRepeat(values, count) ? writeDictionary(encoder, values, count, p, depth) : -1;
    return q < 0 ? writeStrings(encoder, values, count, p) : q;
  },
};

function isPackable(value: unknown): boolean {
  return value === null || (isShortString(value) && value.isWellFormed());
}

/** Assigns indexes to distinct strings. Hashing only four characters is several times faster than a Map. */
class StringIndex {
  readonly values: (string | null)[] = [];
  /** By hash: the index of the first entry with that hash, plus 1. Slot 0 is for null. */
  private readonly slots: number[];
  private readonly shift: number;
  /** The entries whose slot was already taken. */
  private collided: Map<string | null, number> | null = null;

  constructor(expected: number) {
    this.shift = Math.max(Math.clz32(expected), 32 - MAX_SLOT_BITS);
    this.slots = zeros((1 << (32 - this.shift)) + 1);
  }

  /** Returns the index of a value, after adding it if it is new. */
  indexOf(value: string | null): number {
    const slot = value === null ? 0 : (hashOf(value) >>> this.shift) + 1;
    const first = this.slots[slot]! - 1;
    if (first < 0) {
      this.slots[slot] = this.values.push(value);
      return this.values.length - 1;
    }
    if (this.values[first] === value) return first;
    this.collided ??= new Map();
    const index = this.collided.getOrInsert(value, this.values.length);
    if (index === this.values.length) this.values.push(value);
    return index;
  }
}

/** V8 takes as long to allocate a typed array as to write a short column. */
function zeros(length: number): number[] {
  return new Array(length).fill(0);
}

function hashOf(text: string): number {
  const { length } = text;
  if (length < 2) return length;
  const end = (text.charCodeAt(length - 1) << 8) ^ (text.charCodeAt(length - 2) << 16);
  return Math.imul(length ^ end ^ (text.charCodeAt(1) << 4) ^ (text.charCodeAt((length - 2) >> 1) << 24), 0x9e3779b1);
}

/**
 * Estimates whether a list has few distinct values. About sqrt(count) samples are enough to see repeats (the birthday
 * paradox). Chao's estimator then derives the number of unseen values from those that were sampled once and twice.
 */
function seemToRepeat(values: List, count: number): boolean {
  const samples = Math.min(Math.ceil(Math.sqrt(count) * 2), count - 1);
  const seen = new StringIndex(samples * 4);
  const occurrences = zeros(samples);
  let strings = 0;
  let units = 0;
  let runs = 0;
  for (let i = 0; i < samples; i++) {
    const at = sampleIndex(i, samples, count - 1);
    const value = values[at];
    if (value === null) continue;
    if (!isShortString(value)) return false;
    strings++;
    units += value.length;
    if (strings === EARLY_SAMPLES && units < strings * MIN_MEAN_LENGTH) return false;
    // In sorted data, equal values are adjacent. Samples are far apart and would miss that, so check the neighbor.
    if (value === values[at + 1]) runs++;
    occurrences[seen.indexOf(value)]!++;
    // Stop early: if a dictionary pays off, the first half of the samples almost always contains a repeat.
    if (strings > Math.max(samples / 2, EARLY_SAMPLES) && runs === 0 && seen.values.length === strings) return false;
  }
  if (strings < EARLY_SAMPLES) return false;
  let once = 0;
  let twice = 0;
  for (let i = 0; i < seen.values.length; i++) {
    if (occurrences[i] === 1) once++;
    else if (occurrences[i] === 2) twice++;
  }
  const total = (count * strings) / samples;
  const distinct = Math.min(seen.values.length + (once * (once - 1)) / (2 * twice + 2), total * (1 - runs / strings));
  return distinct * EXPECTED_USES <= total;
}

/** Writes the distinct values, then an index per element. Returns -1 if too few repeat, or one is not a string. */
function writeDictionary(encoder: ValueEncoder, values: List, count: number, p: number, depth: number): number {
  const known = new StringIndex(count);
  const entries = known.values;
  const indexes = new Int32Array(count);
  for (let i = 0; i < count; i++) {
    const value = values[i];
    if ((value !== null && !isShortString(value)) || entries.length * MIN_USES > count) return -1;
    indexes[i] = known.indexOf(value);
  }
  const first = encoder.writeOpenExtHeader(c.EXT_DICTIONARY, 0, p);
  // A small dictionary is written as plain strings, so that the rest of the message can refer to them.
  let second = entries.length < c.PACKED_MIN ? -1 : writeStrings(encoder, entries, entries.length, first);
  if (second < 0) second = writePlain(encoder, entries, entries.length, first, depth);
  const end = writeIntegers(encoder, indexes, count, narrowest(0, entries.length - 1), second);
  encoder.closeExt(p, end);
  encoder.noteFormat2();
  return end;
}

/** Reads a dictionary list that ends at `end`. `readSublist` reads one of its two lists. */
export function readDictionary(decoder: ValueDecoder, end: number, readSublist: () => unknown[]): unknown[] {
  const start = decoder.p;
  const entries = readSublist();
  for (const entry of entries) {
    if (entry === null) continue;
    if (typeof entry !== "string") decoder.fail("a dictionary entry is not a string or null", start);
    // Otherwise a small message could repeat a huge string, which a Set or Map would compare for each index.
    if (!isShortString(entry)) decoder.fail(`a dictionary entry has ${NULL_8} or more UTF-16 units`, start);
  }
  const indexes = readSublist();
  if (decoder.p !== end) decoder.fail("a dictionary list doesn't match the declared size", start);
  const values: unknown[] = new Array(indexes.length);
  for (let i = 0; i < indexes.length; i++) {
    const index = indexes[i];
    const entry = typeof index === "number" ? entries[index] : undefined;
    if (entry === undefined) decoder.fail(`an index is not among the ${entries.length} entries of a dictionary`, start);
    values[i] = entry;
  }
  return values;
}
