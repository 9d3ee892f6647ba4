/** Maximum number of columns hashed for a short list, and for a long list (`SAMPLED_OBJECTS` objects or more). */
const HASHED_COLUMNS = 2;
const HASHED_IN_LONG_LISTS = 4;
/** `areDistinct` gives up after this many hash collisions per object, on average. */
const PROBES = 4;
const MAX_RETAINED_SLOTS = 1 << 17;
/** `areVaried` compares `SAMPLES` hashes, and only in lists of at least `SAMPLED_OBJECTS` objects. */
const SAMPLES = 32;
const SAMPLED_OBJECTS = 500;

type Column = readonly unknown[];

const double = new Float64Array(1);
const halves = new Int32Array(double.buffer);
let slots = new Int32Array(1024);
let hashes = new Int32Array(512);

/**
 * Whether a list has no repeated object. Returns null if the contents are too similar to decide cheaply. Hashing by
 * identity is the slowest part of encoding a list, so this hashes the contents and compares objects only on collisions.
 *
 * `columns` holds the property values already read. An object whose getters return varying values counts as two.
 */
export function areDistinct(objects: readonly object[], columns: readonly Column[]): boolean | null {
  const count = objects.length;
  if (columns.some(isIncreasing)) return true;
  const hashed = hashedColumns(columns, count < SAMPLED_OBJECTS ? HASHED_COLUMNS : HASHED_IN_LONG_LISTS);
  if (hashed.length === 0) return null;
  if (hashes.length < count) hashes = new Int32Array(count);
  hashes.fill(0, 0, count);
  const size = 1 << (33 - Math.clz32(count));
  if (slots.length < size) slots = new Int32Array(size);
  let result: boolean | null = null;
  for (let k = 0; k < hashed.length && result === null; k++) {
    hashColumn(hashed[k]!, count);
    if (k === hashed.length - 1 || areVaried(count)) result = probe(objects, slots.fill(0, 0, size), size - 1);
  }
  if (size > MAX_RETAINED_SLOTS) {
    slots = new Int32Array(1024);
    hashes = new Int32Array(512);
  }
  return result;
}

/** Whether a column holds strictly increasing numbers, such as ids, which proves that its rows are distinct. */
function isIncreasing(column: Column): boolean {
  let last = Number.NEGATIVE_INFINITY;
  for (let i = 0; i < column.length; i++) {
    const value = column[i];
    if (typeof value !== "number" || !(value > last)) return false;
    last = value;
  }
  return true;
}

/** Inserts objects into `table` (as index + 1). Returns false on a repeat, and null after too many collisions. */
function probe(objects: readonly object[], table: Int32Array, mask: number): boolean | null {
  let left = objects.length * PROBES;
  for (let i = 0; i < objects.length; i++) {
    let mixed = Math.imul(hashes[i]!, 0x9e3779b1);
    mixed ^= mixed >>> 15;
    for (let at = mixed & mask; ; at = (at + 1) & mask) {
      const other = table[at]!;
      if (other === 0) {
        table[at] = i + 1;
        break;
      }
      if (objects[other - 1] === objects[i]) return false;
      if (--left < 0) return null;
    }
  }
  return true;
}

/** Picks the columns to hash. Numbers come first, because they are cheaper to hash than strings. */
function hashedColumns(columns: readonly Column[], limit: number): readonly Column[] {
  const hashed: Column[] = [];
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
  if (count < SAMPLED_OBJECTS) return false;
  const step = Math.floor(count / SAMPLES);
  for (let i = 1; i < SAMPLES; i++) {
    const hash = hashes[i * step]!;
    for (let k = 0; k < i; k++) if (hashes[k * step] === hash) return false;
  }
  return true;
}

function hashColumn(column: Column, count: number): void {
  if (typeof column[0] === "number") hashNumbers(column, count);
  else hashStrings(column, count);
}

function hashNumbers(column: Column, count: number): void {
  const into = hashes;
  for (let i = 0; i < count; i++) {
    const value = column[i];
    if (typeof value !== "number") continue;
    let bits = value | 0;
    if (bits !== value) {
      double[0] = value;
      bits = halves[0]! ^ halves[1]!;
    }
    into[i] = Math.imul(into[i]!, 31) + bits;
  }
}

/** Hashes only each string's length and its first, middle and last four characters. */
function hashStrings(column: Column, count: number): void {
  const into = hashes;
  for (let i = 0; i < count; i++) {
    const text = column[i];
    if (typeof text !== "string") continue;
    const { length } = text;
    let hash = length;
    for (let at = Math.max(0, length - 4); at < length; at++) hash = Math.imul(hash, 31) + text.charCodeAt(at);
    if (length > 4) hash = Math.imul(hash, 31) + text.charCodeAt(0) + text.charCodeAt(length >> 1);
    into[i] = Math.imul(into[i]!, 31) + hash;
  }
}
