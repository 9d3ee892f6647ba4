import { formatTable } from "../../base/table.ts";
import { printable } from "./printable.ts";

/** Rows of texts below their headings, as columns. */
export function tableText(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  return formatTable(
    headings,
    rows.map(row => row.map(printable)),
  ).join("\n");
}
