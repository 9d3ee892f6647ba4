import type { ValueDecoder, ValueEncoder } from "../context.ts";
import { Shape } from "../jit/shape.ts";
import { hasAccessors } from "../types/property.ts";
import * as c from "../wire/constants.ts";
import { MIN_COLUMNS, readColumns, writeColumns } from "./columns.ts";
import { addObjects } from "./distinct.ts";
import type { List, Packer } from "./packer.ts";

const MAX_KEYS = 1000;

/** Whether objects with these keys can be packed. */
export function areRecordKeys(keys: readonly string[]): boolean {
  return keys.length >= MIN_COLUMNS && keys.length <= MAX_KEYS && !keys.includes("__proto__");
}

/** Packs plain objects of one shape by column: the keys once, then a list of values per key. */
export class RecordPacker implements Packer {
  readonly validates = false;
  private readonly shape: Shape;

  constructor(keys: readonly string[]) {
    this.shape = Shape.of(keys);
  }

  select(values: List, count: number, missed: number[]): List {
    return this.shape.select(values, count, missed);
  }

  write(encoder: ValueEncoder, values: List, _count: number, p: number, depth: number): number {
    const objects = values as readonly object[];
    const { keys } = this.shape;
    const columns = this.shape.gather(objects);
    if (columns === null || (encoder.code && mayHaveAccessors(objects, columns))) return -1;
    if (!addObjects(encoder, objects, Object.prototype, keys, columns)) return -1;
    let q = encoder.writeArrayHeader(keys.length, encoder.writeOpenExtHeader(c.EXT_RECORDS, 0, p));
    for (const key of keys) q = encoder.writeString(key, q);
    q = writeColumns(encoder, columns, q, depth);
    encoder.closeExt(p, q);
    return q;
  }
}

/** Checking every record takes several times as long as packing them, so lists of plain data are sampled. */
function mayHaveAccessors(objects: readonly object[], columns: readonly List[]): boolean {
  const hasMethods = columns.some(column => typeof column[0] === "function");
  return (hasMethods ? objects : [objects[0]!, objects.at(-1)!]).some(hasAccessors);
}

/** Reads a list of records that ends at `end`. `slot` is the back-reference number reserved for the list. */
export function readRecords(decoder: ValueDecoder, end: number, depth: number, slot: number): object[] {
  const start = decoder.p;
  const keys = readKeys(decoder);
  const objects = readColumns(decoder, Shape.of(keys), keys.length, depth, slot);
  if (decoder.p !== end) decoder.fail("packed records don't match the declared size", start);
  return objects;
}

function readKeys(decoder: ValueDecoder): string[] {
  const start = decoder.p;
  const count = decoder.readArrayCount();
  if (count < MIN_COLUMNS) decoder.fail(`records of ${count} keys; the minimum is ${MIN_COLUMNS}`, start);
  const keys: string[] = new Array(count);
  for (let k = 0; k < count; k++) keys[k] = decoder.readKey() ?? decoder.fail("a record key is not a string");
  if (new Set(keys).size !== count) decoder.fail("records with a repeated key", start);
  return keys;
}
