import { formatTable } from "../../src/base/text/table.ts";

/** Formats a table in the style of all perf reports, with underlined headings. */
export function columns(heads: readonly string[], rows: readonly (readonly string[])[]): string[] {
  return formatTable(heads, rows, { underline: true });
}
