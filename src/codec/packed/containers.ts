import { MAX_HASHED } from "../../runtime/values/object-size.ts";
import type { ValueDecoder, ValueEncoder } from "../context.ts";
import { sizeOfMap } from "../types/collections.ts";
import * as c from "../wire/constants.ts";
import { MIN_ELEMENTS } from "./choose.ts";
import { MIN_COLUMNS } from "./columns.ts";
import { readList, readPacked, writeList, writePacked } from "./list.ts";
import { writePlain } from "./plain.ts";

/** Whether to try packing an array. Format 2 also packs short lists of coordinates, which are slow one by one. */
export function mayPackArray(encoder: ValueEncoder, array: readonly unknown[], length: number): boolean {
  if (length >= c.PACKED_MIN) return true;
  if (length < MIN_ELEMENTS || encoder.format === 1) return false;
  const first = array[0];
  return Array.isArray(first) && first.length >= MIN_COLUMNS && typeof first[0] === "number";
}

/**
 * Writes an array as a packed list. Like the Map and Set writers below, it expects an object that already has a
 * back-reference number, and returns -1 if the object can't be packed.
 */
export function writePackedArray(encoder: ValueEncoder, array: readonly unknown[], p: number, depth: number): number {
  const q = writePacked(encoder, array, array.length, encoder.writeOpenExtHeader(c.EXT_PACKED_ARRAY, 0, p), depth);
  if (q >= 0) encoder.closeExt(p, q);
  return q;
}

export function writePackedMap(encoder: ValueEncoder, map: Map<unknown, unknown>, p: number, depth: number): number {
  const count = sizeOfMap(map);
  const keys: unknown[] = new Array(count);
  const values: unknown[] = new Array(count);
  // for-of is twice as fast as `forEach` here.
  let i = 0;
  for (const key of mapKeys.call(map)) keys[i++] = key;
  if (encoder.format === 1 && !isScalar(keys[0])) return -1;
  i = 0;
  for (const value of mapValues.call(map)) values[i++] = value;
  const start = encoder.writeOpenExtHeader(c.EXT_PACKED_MAP, 0, p);
  let q = writePacked(encoder, keys, count, start, depth);
  if (q < 0) {
    if (encoder.format === 1) return -1;
    // Write the keys unpacked, so that the values can still be packed.
    q = writePlain(encoder, keys, count, start, depth);
    encoder.noteFormat2();
  }
  q = writeList(encoder, values, count, q, depth);
  encoder.closeExt(p, q);
  return q;
}

export function writePackedSet(encoder: ValueEncoder, members: readonly unknown[], p: number, depth: number): number {
  if (encoder.format === 1 && !isScalar(members[0])) return -1;
  const q = writePacked(encoder, members, members.length, encoder.writeOpenExtHeader(c.EXT_PACKED_SET, 0, p), depth);
  if (q >= 0) encoder.closeExt(p, q);
  return q;
}

// Saved built-in methods, because a subclass may override them.
const mapKeys = Map.prototype.keys;
const mapValues = Map.prototype.values;

/** Whether a value is a string or number. Format 1 packs no other keys or members. */
function isScalar(value: unknown): boolean {
  return typeof value === "string" || typeof value === "number";
}

/** Readers by extension code. `depth` is the container's nesting depth. */
export const packedReaders = new Map<number, (decoder: ValueDecoder, depth: number) => object>([
  [c.EXT_PACKED_ARRAY, readPackedArray],
  [c.EXT_PACKED_MAP, readPackedMap],
  [c.EXT_PACKED_SET, readPackedSet],
]);

function readPackedArray(decoder: ValueDecoder, depth: number): unknown[] {
  const slot = decoder.reserve();
  const array = readPacked(decoder, depth + 1, slot);
  if (slot >= 0) decoder.settle(slot, array);
  return array;
}

function readPackedMap(decoder: ValueDecoder, depth: number): Map<unknown, unknown> {
  const start = decoder.p;
  const map = decoder.track(new Map<unknown, unknown>());
  const keys = readList(decoder, depth + 1);
  const values = readList(decoder, depth + 1);
  const count = keys.length;
  if (values.length !== count) decoder.fail(`a Map of ${count} keys and ${values.length} values`, start);
  if (count > MAX_HASHED) decoder.fail(`a Map of ${count} keys exceeds this runtime's limit`, start);
  for (let i = 0; i < count; i++) map.set(keys[i], values[i]);
  // In format 2, distinct keys may decode to the same object, as two refs can.
  if (map.size !== count && decoder.format === 1) decoder.fail("a Map with a repeated key", start);
  return map;
}

function readPackedSet(decoder: ValueDecoder, depth: number): Set<unknown> {
  const start = decoder.p;
  const set = decoder.track(new Set<unknown>());
  const members = readList(decoder, depth + 1);
  if (members.length > MAX_HASHED) decoder.fail(`a Set of ${members.length} exceeds this runtime's limit`, start);
  for (let i = 0; i < members.length; i++) set.add(members[i]);
  if (set.size !== members.length && decoder.format === 1) decoder.fail("a Set with a repeated member", start);
  return set;
}
