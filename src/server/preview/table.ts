import type { Table } from "@uwdata/flechette";
import { type Group, rowsOf } from "../../formats/cells.ts";
import { cellText } from "../../formats/value-text.ts";
import { MAX_TEXT_LENGTH, truncate } from "./text.ts";
import type { Preview } from "./types.ts";

const ROWS = 50;
const COLUMNS = 30;

export function previewTable(table: Table): Preview {
  const columns = table.names.slice(0, COLUMNS).map(name => truncate(String(name)));
  const rows = rowsOf(table);
  const cells = Array.from({ length: Math.min(ROWS, rows.length) }, (_, i) => {
    const row = rows.at(i) as Group;
    return columns.map((_, column) => cellText(row.at(column), MAX_TEXT_LENGTH));
  });
  return { kind: "table", rows: rows.length, width: table.names.length, columns, cells };
}
