import type { ValueDecoder, ValueEncoder } from "../context.ts";
import { type Column, Shape } from "../jit/shape.ts";
import * as c from "../wire/constants.ts";
import { areDistinct } from "./distinct.ts";

/** Objects with one key are not packed: it saves little, and nesting them would let a tiny message exhaust memory. */
const MIN_KEYS = 2;
const MAX_KEYS = 1000;

/**
 * Writes plain objects of one shape by column: the keys once, then a list of values per key. Returns -1 without side
 * effects if the list contains another value or a repeated object.
 */
export function writeRecords(
  encoder: ValueEncoder,
  values: readonly unknown[],
  count: number,
  p: number,
  depth: number,
): number {
  const keys = Object.keys(values[0] as object);
  if (keys.length < MIN_KEYS || keys.length > MAX_KEYS || keys.includes("__proto__")) return -1;
  if (!hasKeys(values[count - 1], keys.length) || !hasKeys(values[count >> 1], keys.length)) return -1;
  const columns: Column[] = keys.map(() => new Array(count));
  const objects = Shape.of(keys).gather(values, count, columns);
  if (objects === null) return -1;
  const distinct = areDistinct(objects, columns);
  if (distinct === false || !encoder.memo.addAll(objects, Object.prototype, distinct === true)) return -1;
  let q = encoder.writeArrayHeader(keys.length, encoder.writeOpenExtHeader(c.EXT_RECORDS, 0, p));
  for (const key of keys) q = encoder.writeString(key, q);
  q = encoder.writeUint(count, q);
  for (const column of columns) q = encoder.writeList(column, count, q, depth + 1);
  encoder.closeExt(p, q);
  return q;
}

/** A spot check that rejects most mixed lists before they are scanned in full. */
function hasKeys(value: unknown, count: number): boolean {
  return typeof value === "object" && value !== null && Object.keys(value).length === count;
}

/**
 * Reads a list of records that ends at `end`. `slot` is the back-reference number reserved for the list.
 *
 * A packed record takes no bytes except for its values. Requiring two keys stops a short message from creating more
 * records than it has bytes by nesting them.
 */
export function readRecords(decoder: ValueDecoder, end: number, depth: number, slot: number): object[] {
  const start = decoder.p;
  if (depth >= decoder.recursion) decoder.failDepth();
  const keys = readKeys(decoder);
  const count = decoder.readUint();
  // The objects are allocated before their columns are read, so charge the element budget now and refund it column by
  // column. Otherwise nested records with false counts could exhaust memory.
  decoder.claim(count * keys.length);
  const shape = Shape.of(keys);
  const objects = decoder.isGraph ? shape.shells(count) : null;
  if (objects !== null) {
    decoder.trackAll(objects);
    if (slot >= 0) decoder.settle(slot, objects);
  }
  const columns: Column[] = new Array(keys.length);
  for (let k = 0; k < keys.length; k++) {
    const at = decoder.p;
    decoder.unclaim(count);
    const column = decoder.readList(depth + 1);
    if (column.length !== count) decoder.fail(`a list of ${column.length} values for ${count} records`, at);
    columns[k] = column;
  }
  if (decoder.p !== end) decoder.fail("packed records don't match the declared size", start);
  if (objects === null) return shape.build(columns, count);
  shape.fill(objects, columns);
  return objects;
}

function readKeys(decoder: ValueDecoder): string[] {
  const start = decoder.p;
  const count = decoder.readArrayCount();
  if (count < MIN_KEYS) decoder.fail(`records of ${count} keys; the minimum is ${MIN_KEYS}`, start);
  const keys: string[] = new Array(count);
  for (let k = 0; k < count; k++) keys[k] = decoder.readKey() ?? decoder.fail("a record key is not a string");
  if (new Set(keys).size !== count) decoder.fail("records with a repeated key", start);
  return keys;
}
