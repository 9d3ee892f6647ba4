/** The addresses of rows and trends. A view marks the element that its address names with the class `target`. */
import type { RecordedRow, Recording } from "../../history/recording.ts";
import { anchorText, type Trend } from "../../history/trend.ts";

export function hrefOf(...parts: readonly string[]): string {
  return `#${parts.map(encodeURIComponent).join("/")}`;
}

/** Addresses a row by its position in its benchmark, because names can repeat. */
export function rowHref({ rows }: Recording, row: RecordedRow): string {
  const position = rows.filter(({ bench }) => bench === row.bench).indexOf(row);
  return hrefOf(row.point === undefined ? "suite" : "sizes", row.bench, String(position));
}

/** Finds the row that the parts of a `rowHref` name. */
export function rowAt({ rows }: Recording, [bench, position]: readonly string[]): RecordedRow | undefined {
  return rows.filter(row => row.bench === bench)[Number(position)];
}

export function trendHref({ probe, machine, anchor }: Trend): string {
  return hrefOf("history", probe, machine, anchorText(anchor));
}
