import type { ValueDecoder, ValueEncoder } from "../context.ts";
import type { Column } from "../jit/shape.ts";
import { OpenRows } from "./open-rows.ts";

/**
 * Minimum number of columns. A record or tuple takes no bytes except for its values. If one column were allowed, a
 * short message could nest such rows, and create more objects than it has bytes.
 */
export const MIN_COLUMNS = 2;

/** Creates records or tuples from columns. */
export interface RowBuilder {
  build(columns: readonly Column[], count: number): object[];
  /** Creates the objects without their values, so that the columns can refer to them. */
  shells(count: number): object[];
  fill(objects: readonly object[], columns: readonly Column[]): void;
}

/** Writes the number of rows, then each column as a list. `depth` is the nesting depth of the rows. */
export function writeColumns(encoder: ValueEncoder, columns: readonly Column[], p: number, depth: number): number {
  const count = columns[0]!.length;
  return OpenRows.around(encoder, count, () => {
    let q = encoder.writeUint(count, p);
    for (const column of columns) q = encoder.writeList(column, count, q, depth + 1);
    return q;
  });
}

/** Reads `width` columns and returns their rows. `slot` is the back-reference number reserved for the list. */
export function readColumns(
  decoder: ValueDecoder,
  builder: RowBuilder,
  width: number,
  depth: number,
  slot: number,
): object[] {
  if (depth >= decoder.recursion) decoder.failDepth();
  const count = decoder.readUint();
  // The objects are allocated before their columns are read, so charge the element limit now and refund it column by
  // column. Otherwise nested records with forged counts could exhaust memory.
  decoder.chargeElements(count * width);
  const objects = decoder.isGraph ? builder.shells(count) : null;
  if (objects !== null) {
    decoder.trackAll(objects);
    if (slot >= 0) decoder.settle(slot, objects);
  }
  const columns: Column[] = [];
  for (let k = 0; k < width; k++) {
    const at = decoder.p;
    decoder.refundElements(count);
    const column = decoder.readList(depth + 1);
    if (column.length !== count) decoder.fail(`a list of ${column.length} values for ${count} records`, at);
    columns.push(column);
  }
  if (objects === null) return builder.build(columns, count);
  builder.fill(objects, columns);
  return objects;
}
