import type { ValueDecoder, ValueEncoder } from "../context.ts";
import type { Column } from "../jit/shape.ts";
import { undefinedOrHole } from "../types/sparse-array.ts";
import * as c from "../wire/constants.ts";
import { isPackableArray } from "./arrays.ts";
import { MIN_COLUMNS, type RowBuilder, readColumns, writeColumns } from "./columns.ts";
import { addObjects } from "./distinct.ts";
import type { List, Packer } from "./packer.ts";

/** Packs arrays of one length, such as coordinates or table rows, by column: a list of values per index. */
export class TuplePacker implements Packer {
  readonly validates = false;

  constructor(private readonly width: number) {}

  select(values: List, count: number, missed: number[]): List {
    const { width } = this;
    const tuples: unknown[] = new Array(count);
    let length = 0;
    for (let i = 0; i < count; i++) {
      const value = values[i];
      if (isPackableArray(value) && value.length === width) tuples[length++] = value;
      else missed.push(i);
    }
    tuples.length = length;
    return tuples;
  }

  write(encoder: ValueEncoder, values: List, _count: number, p: number, depth: number): number {
    const tuples = values as readonly List[];
    const columns = gather(tuples, this.width);
    if (columns === null || !addObjects(encoder, tuples, Array.prototype, this.width, columns)) return -1;
    let q = encoder.writeUint(this.width, encoder.writeOpenExtHeader(c.EXT_TUPLES, 0, p));
    q = writeColumns(encoder, columns, q, depth);
    encoder.closeExt(p, q);
    encoder.noteFormat2();
    return q;
  }
}

/** Returns the columns, or null if a tuple has a hole. */
function gather(tuples: readonly List[], width: number): Column[] | null {
  const columns: Column[] = [];
  for (let k = 0; k < width; k++) columns.push(new Array(tuples.length));
  for (let i = 0; i < tuples.length; i++) {
    const tuple = tuples[i]!;
    for (let k = 0; k < width; k++) {
      const value = tuple[k];
      if (value === undefined && undefinedOrHole(tuple, k) === c.CONSTANT_HOLE) return null;
      columns[k]![i] = value;
    }
  }
  return columns;
}

/** Reads a list of tuples that ends at `end`. `slot` is the back-reference number reserved for the list. */
export function readTuples(decoder: ValueDecoder, end: number, depth: number, slot: number): object[] {
  const start = decoder.p;
  const width = decoder.readUint();
  if (width < MIN_COLUMNS) decoder.fail(`tuples of ${width} elements; the minimum is ${MIN_COLUMNS}`, start);
  const tuples = readColumns(decoder, builder, width, depth, slot);
  if (decoder.p !== end) decoder.fail("packed tuples don't match the declared size", start);
  return tuples;
}

const builder: RowBuilder = {
  build(columns, count) {
    const tuples: unknown[][] = new Array(count);
    const [x, y, z] = columns as [Column, Column, Column];
    // A literal is allocated inline, with no spare capacity.
    if (columns.length === 2) for (let i = 0; i < count; i++) tuples[i] = [x[i], y[i]];
    else if (columns.length === 3) for (let i = 0; i < count; i++) tuples[i] = [x[i], y[i], z[i]];
    else for (let i = 0; i < count; i++) tuples[i] = fillRow(new Array(columns.length), columns, i);
    return tuples;
  },

  shells(count) {
    const tuples: unknown[][] = new Array(count);
    for (let i = 0; i < count; i++) tuples[i] = [];
    return tuples;
  },

  fill(tuples, columns) {
    for (let i = 0; i < tuples.length; i++) fillRow(tuples[i] as unknown[], columns, i);
  },
};

function fillRow(row: unknown[], columns: readonly Column[], i: number): unknown[] {
  for (let k = 0; k < columns.length; k++) row[k] = columns[k]![i];
  return row;
}
