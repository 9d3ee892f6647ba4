import type { Row } from "../run/row.ts";

const LABELS = { above: "", near: ", near", below: ", BELOW" } as const;

/** Formats a row's floor, and marks a row that is near or below it. Empty if it has none. */
export function standingText({ floor, standing }: Row): string {
  return floor === undefined ? "" : `${floor}${standing === undefined ? ", unsure" : LABELS[standing]}`;
}

/** Counts the rows that are below and near their floors. */
export function floorCount(rows: readonly Row[]): string {
  const judged = rows.filter(row => row.standing !== undefined);
  if (judged.length === 0) return "no row with a floor was measured";
  const [below, near] = ["below", "near"].map(standing => judged.filter(row => row.standing === standing).length);
  if (below! > 0) return `FAILED: ${below} of ${judged.length} floors missed`;
  return `${judged.length} of ${judged.length} floors held${near! > 0 ? `, ${near} narrowly` : ""}`;
}
