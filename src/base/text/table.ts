import { stringWidth } from "../../runtime/values/values.ts";

type Rows = readonly (readonly string[])[];

/** Pads each cell on the right to the width of its column, measured in terminal cells. */
export function padCells(rows: Rows): string[][] {
  const widths: number[] = [];
  for (const row of rows)
    for (const [i, cell] of row.entries()) widths[i] = Math.max(widths[i] ?? 0, stringWidth(cell));
  return rows.map(row => row.map((cell, i) => cell + " ".repeat(widths[i]! - stringWidth(cell))));
}

/** Returns the lines of a left-aligned table. With `underline`, a row of dashes follows the headings. */
export function formatTable(headings: readonly string[], rows: Rows, { underline = false } = {}): string[] {
  const table = padCells([headings, ...rows]);
  const rule = table[0]!.map(cell => "-".repeat(stringWidth(cell)));
  return (underline ? table.toSpliced(1, 0, rule) : table).map(row => row.join("  ").trimEnd());
}
