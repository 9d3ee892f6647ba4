import type { Row } from "../run/row.ts";
import { formatNumber } from "../stats/format.ts";

const LABELS = { above: "", near: ", near", below: ", BELOW" } as const;

/** Formats a row's floor, and marks a row that is near or below it. Empty if it has none. */
export function standingText(row: Row): string {
  const { floor, standing } = row;
  return floor === undefined
    ? ""
    : `${floor}${standing === undefined ? ", unsure" : LABELS[standing]}${repeatsText(row)}`;
}

/** Formats a row's repeats as a suffix, such as " (again: 0.610, 1.28)". Empty if it has none. */
export function repeatsText({ repeats }: Row): string {
  const results = repeats?.map(({ ratio, failed }) => failed ?? (ratio === undefined ? "unsure" : formatNumber(ratio)));
  return results === undefined ? "" : ` (again: ${results.join(", ")})`;
}

/** Counts the rows that are below and near their floors. */
export function floorCount(rows: readonly Row[]): string {
  const judged = rows.filter(row => row.standing !== undefined);
  if (judged.length === 0) return "no row with a floor was measured";
  const [below, near] = ["below", "near"].map(standing => judged.filter(row => row.standing === standing).length);
  if (below! > 0) return `FAILED: ${below} of ${judged.length} floors missed`;
  const repeated = judged.filter(({ ratio, floor, repeats }) => repeats && ratio!.median < floor!).length;
  return [
    `${judged.length} of ${judged.length} floors held`,
    ...(near! > repeated ? [`${near! - repeated} narrowly`] : []),
    ...(repeated > 0 ? [`${repeated} only when measured again`] : []),
  ].join(", ");
}
