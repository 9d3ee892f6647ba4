import { BUDGET, type Row, type Standing } from "../run/row.ts";
import { formatNumber } from "../stats/format.ts";

const LABELS = { new: "", above: "", unsure: ", unsure", below: ", BELOW" } as const;

/** Formats the ratio in a row's baseline, and marks a row that is below it. Empty if it has no standing. */
export function standingText(row: Row): string {
  const { standing, baseline, limit } = row;
  if (standing === undefined) return "";
  const bound = limit?.what === BUDGET ? "budget" : baseline === undefined ? "new" : formatNumber(baseline);
  return `${bound}${LABELS[standing]}${repeatsText(row)}`;
}

/** Formats a row's repeats as a suffix, such as " (again: 0.610, 1.28)". Empty if it has none. */
export function repeatsText({ repeats }: Row): string {
  const results = repeats?.map(({ ratio, failed }) => failed ?? (ratio === undefined ? "unsure" : formatNumber(ratio)));
  return results === undefined ? "" : ` (again: ${results.join(", ")})`;
}

/** States the verdict on a run. */
export function verdictText(rows: readonly Row[]): string {
  const count = (standing: Standing) => rows.filter(row => row.standing === standing).length;
  const [added, above, unsure, below] = [count("new"), count("above"), count("unsure"), count("below")];
  const judged = above + unsure + below;
  if (below > 0) return `FAILED: ${below} of ${judged} rows are below this machine's baseline or their budget`;
  const repeated = rows.filter(({ standing, repeats }) => standing === "above" && repeats).length;
  const parts = [
    ...(added > 0 ? [`${added} recorded as this machine's baseline`] : []),
    ...(above > 0 ? [`${above} held${repeated > 0 ? ` (${repeated} when measured again)` : ""}`] : []),
    ...(unsure > 0 ? [`${unsure} unsure because of noise`] : []),
  ];
  return parts.length === 0 ? "no row has a verdict" : `no regression; rows: ${parts.join(", ")}`;
}
