import type { Table } from "@uwdata/flechette";
import { type Cell, Group, rowsOf, uniqueNames } from "./cells.ts";
import { setOwn } from "./json-parser.ts";
import { type InputRecord, MAX_RECORD_LENGTH, RecordError } from "./json-records.ts";
import { parseText } from "./parse-json.ts";
import { Scalar } from "./scalars.ts";

/** About what a value takes in the heap, apart from the contents of a string. */
const VALUE_BYTES = 8;

/**
 * Yields the rows of a table as plain objects. docs/reference/data-formats.md lists the conversions.
 *
 * @param onRow gets the approximate size of each row, because a small table can repeat a long value in millions of rows
 * @throws RecordError if a row is too large
 */
export function* tableRecords(table: Table, onRow: (bytes: number) => void): Generator<InputRecord> {
  const rows = rowsOf(table);
  const namesOf = new Map<readonly string[], readonly string[]>();
  let [index, bytes] = [0, 0];
  const convert = (cell: Cell): unknown => {
    if (typeof cell === "bigint") return Number.isSafeInteger(Number(cell)) ? Number(cell) : cell;
    if (cell instanceof Scalar) return scalarValue(cell);
    if (cell === null || typeof cell === "number" || typeof cell === "boolean") return cell;
    bytes += cell instanceof Group ? VALUE_BYTES * cell.length : cell.length;
    if (bytes > MAX_RECORD_LENGTH)
      throw new RecordError(`index ${index}: the row is larger than the limit of ${MAX_RECORD_LENGTH} bytes`);
    // A copy, because a view would be stored with the table's whole buffer.
    if (!(cell instanceof Group)) return typeof cell === "string" ? cell : new Uint8Array(cell);
    if (cell.names === undefined) return Array.from({ length: cell.length }, (_, i) => convert(cell.at(i)));
    const record = {};
    namesOf.getOrInsertComputed(cell.names, uniqueNames).forEach((name, i) => {
      setOwn(record, name, convert(cell.at(i)));
    });
    return record;
  };
  for (; index < rows.length; index++) {
    bytes = 0;
    const value = convert(rows.at(index));
    onRow(bytes);
    yield { value, line: undefined, index };
  }
}

/** Returns the value of a scalar's JSON, with exact integers. A decimal with a fraction stays text, which cannot round. */
function scalarValue({ json }: Scalar): unknown {
  return /^-?\d+[.e]/.test(json) ? json : parseText(json.replace(/"(-?\d+)"/g, "$1"), String);
}
