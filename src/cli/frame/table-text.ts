import { printable } from "./printable.ts";

/** Rows of texts below their headings, as columns. */
export function tableText(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  const table = [headings, ...rows.map(row => row.map(printable))];
  const widths = headings.map((_, column) => Math.max(...table.map(row => row[column]!.length)));
  return table
    .map(row =>
      row
        .map((text, column) => text.padEnd(widths[column]!))
        .join("  ")
        .trimEnd(),
    )
    .join("\n");
}
