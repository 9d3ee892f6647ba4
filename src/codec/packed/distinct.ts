import type { ValueEncoder } from "../context.ts";
import type { Layout } from "../tables/pending-list.ts";
import type { List } from "./packer.ts";

/** A list with under 1/16 as many objects as the memo is probably one of many, which the memo will hash anyway. */
const MAX_MEMO_RATIO = 16;
/** Maximum number of columns hashed for a short list, and for a long list (`LONG_LIST_OBJECTS` objects or more). */
const HASHED_COLUMNS = 2;
const HASHED_IN_LONG_LISTS = 4;
/** `probe` gives up after this many collisions per object so far, plus `SPARE_COLLISIONS`. */
const MAX_COLLISIONS = 2;
const SPARE_COLLISIONS = 16;
/** `compareInBuckets` gives up above this many comparisons per object, where hashing by identity is as fast. */
const MAX_COMPARISONS = 64;
/** log2 of the target bucket size. On average, a bucket has between half that many objects and that many. */
const BUCKET_BITS = 4;
/** Scratch arrays for more objects than this are released after use. */
const MAX_RETAINED_LENGTH = 1 << 17;
/** `areVaried` compares `SAMPLES` hashes, and only in lists of at least `LONG_LIST_OBJECTS` objects. */
const SAMPLES = 32;
const LONG_LIST_OBJECTS = 500;

const double = new Float64Array(1);
const halves = new Int32Array(double.buffer);
/** Scratch arrays: a hash per object, and two to four slots per object. */
let hashes = new Int32Array(0);
let slots = new Int32Array(0);

/**
 * Assigns back-reference numbers to objects with the prototype `kind`, whose values are in `columns`. Returns false
 * without side effects if one was written before or occurs twice.
 */
export function addObjects(
  encoder: ValueEncoder,
  objects: readonly object[],
  kind: object,
  layout: Layout,
  columns: readonly List[],
): boolean {
  const distinct = isWorthDeferring(encoder, objects.length) ? areDistinct(objects, columns) : null;
  return distinct !== false && encoder.numberAll(objects, kind, layout, distinct === true);
}

/** Whether to check a list of `count` objects for repeats up front, so that the memo can defer hashing them. */
export function isWorthDeferring(encoder: ValueEncoder, count: number): boolean {
  return encoder.identity && count * MAX_MEMO_RATIO > encoder.memo.count;
}

/**
 * Whether a list has no repeated object. Returns null if the contents are too similar to decide cheaply. Hashing by
 * identity is the slowest part of encoding a list, so this hashes the contents and compares objects only on collisions.
 *
 * `columns` holds the property values already read. An object whose getters return varying values counts as two.
 */
export function areDistinct(objects: readonly object[], columns: readonly List[]): boolean | null {
  const count = objects.length;
  if (columns.some(isIncreasing)) return true;
  const hashed = hashedColumns(columns, count < LONG_LIST_OBJECTS ? HASHED_COLUMNS : HASHED_IN_LONG_LISTS);
  if (hashed.length === 0) return null;
  if (hashes.length < count) allocate(count);
  hashes.fill(0, 0, count);
  let result: boolean | null = null;
  // Probe only after two columns, if there are two: a sample can miss that the first has repeated values.
  for (let k = 0; k < hashed.length && result === null; k++) {
    hashColumn(hashed[k]!, count);
    if (k === hashed.length - 1) result = probe(objects) ?? compareInBuckets(objects);
    else if (k > 0 && areVaried(count)) result = probe(objects);
  }
  if (count > MAX_RETAINED_LENGTH) allocate(0);
  return result;
}

function allocate(length: number): void {
  hashes = new Int32Array(length);
  slots = new Int32Array(length * 4);
}

/** Whether a column holds strictly increasing numbers, such as ids, which proves that its rows are distinct. */
function isIncreasing(column: List): boolean {
  let last = Number.NEGATIVE_INFINITY;
  for (let i = 0; i < column.length; i++) {
    const value = column[i];
    if (typeof value !== "number" || !(value > last)) return false;
    last = value;
  }
  return true;
}

/** Finds repeats with a hash table of indexes, which is fastest for varied contents. Null after too many collisions. */
function probe(objects: readonly object[]): boolean | null {
  const shift = Math.clz32(objects.length) - 1;
  const mask = -1 >>> shift;
  const [from, table] = [hashes, slots.fill(0, 0, mask + 1)];
  let collisions = 0;
  for (let i = 0; i < objects.length; i++) {
    const hash = from[i]!;
    let at = hash >>> shift;
    for (let other = table[at]!; other !== 0; other = table[at]!) {
      if (from[other - 1] === hash && objects[other - 1] === objects[i]) return false;
      if (++collisions > i * MAX_COLLISIONS + SPARE_COLLISIONS) return null;
      at = (at + 1) & mask;
    }
    table[at] = i + 1;
  }
  return true;
}

/**
 * Finds repeats by sorting the objects into buckets by hash, and searching for each object in its bucket. `indexOf`
 * compares only addresses, so it doesn't load the other objects. Returns null if the buckets are too large.
 */
function compareInBuckets(objects: readonly object[]): boolean | null {
  const count = objects.length;
  const from = hashes;
  const shift = Math.min(Math.clz32(count) + BUCKET_BITS, 31);
  const ends = new Int32Array(1 << (32 - shift));
  let comparisons = 0;
  for (let i = 0; i < count; i++) comparisons += ends[from[i]! >>> shift]!++;
  if (comparisons > count * MAX_COMPARISONS) return null;
  const starts = new Int32Array(ends.length);
  for (let bucket = 1; bucket < ends.length; bucket++) starts[bucket] = starts[bucket - 1]! + ends[bucket - 1]!;
  ends.set(starts);
  const sorted = objects.slice();
  for (let i = 0; i < count; i++) {
    const bucket = from[i]! >>> shift;
    const at = ends[bucket]!++;
    sorted[at] = objects[i]!;
    if (sorted.indexOf(objects[i]!, starts[bucket]) !== at) return false;
  }
  return true;
}

/** Picks the columns to hash. Numbers come first, because they are cheaper to hash than strings. */
function hashedColumns(columns: readonly List[], limit: number): readonly List[] {
  const hashed: List[] = [];
  for (const type of ["number", "string"]) {
    for (const column of columns) {
      if (hashed.length === limit) return hashed;
      if (typeof column[0] === type) hashed.push(column);
    }
  }
  return hashed;
}

/** Whether a sample of the hashes has no repetition, so that another column is probably not needed. */
function areVaried(count: number): boolean {
  if (count < LONG_LIST_OBJECTS) return false;
  const step = Math.floor(count / SAMPLES);
  for (let i = 1; i < SAMPLES; i++) {
    const hash = hashes[i * step]!;
    for (let k = 0; k < i; k++) if (hashes[k * step] === hash) return false;
  }
  return true;
}

function hashColumn(column: List, count: number): void {
  if (typeof column[0] === "number") hashNumbers(column, count);
  else hashStrings(column, count);
}

function hashNumbers(column: List, count: number): void {
  const into = hashes;
  for (let i = 0; i < count; i++) {
    const value = column[i];
    if (typeof value !== "number") continue;
    let bits = value | 0;
    if (bits !== value) {
      double[0] = value;
      bits = halves[0]! ^ halves[1]!;
    }
    into[i] = mix(into[i]!, bits);
  }
}

/** Hashes only each string's length and its first, middle and last four characters. */
function hashStrings(column: List, count: number): void {
  const into = hashes;
  for (let i = 0; i < count; i++) {
    const text = column[i];
    if (typeof text !== "string") continue;
    const { length } = text;
    let hash = length;
    for (let at = Math.max(0, length - 4); at < length; at++) hash = Math.imul(hash, 31) + text.charCodeAt(at);
    if (length > 4) hash = Math.imul(hash, 31) + text.charCodeAt(0) + text.charCodeAt(length >> 1);
    into[i] = mix(into[i]!, hash);
  }
}

/** Adds `bits` to a hash, so that all of them affect its high bits, which select the bucket. */
function mix(hash: number, bits: number): number {
  return Math.imul(hash ^ (hash >>> 15) ^ bits, 0x9e3779b1);
}
