import type { Row } from "../run/row.ts";
import { textOf } from "../stats/format.ts";
import { columns } from "./columns.ts";
import { standingText } from "./standing-text.ts";

/** Lists the rows that have a goal or a floor, or are below their baseline, with their results. */
export function goalTable(rows: readonly Row[]): string[] {
  const judged = rows.filter(row => row.goal !== undefined || row.floor !== undefined || row.standing === "below");
  return columns(
    ["goal", "", "reached", "speed-up", "baseline", "floor"],
    judged.map(row => [
      row.what.trim(),
      row.goal ?? "",
      verdictOf(row),
      row.ratio === undefined ? textOf(row.measured, row.unit) : textOf(row.ratio),
      standingText(row),
      String(row.floor ?? ""),
    ]),
  );
}

/** Returns whether a row reached its goal, as a label. On a busy machine the result can be inconclusive. */
function verdictOf({ goal, reached }: Row): string {
  if (goal === undefined) return "";
  if (reached === undefined) return "unsure";
  return reached ? "reached" : "missed";
}
