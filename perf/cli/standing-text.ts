import { BUDGET, type Row } from "../run/row.ts";
import { formatNumber } from "../stats/format.ts";

const LABELS = { new: "", above: "", machine: ", machine changed", unsure: ", unsure", below: ", BELOW" } as const;

/** Formats the score in a row's baseline, and marks a row that is below it. Empty if it has no standing. */
export function standingText(row: Row): string {
  const { standing, baseline, limit } = row;
  if (standing === undefined) return "";
  const bound = limit?.what === BUDGET ? "budget" : baseline === undefined ? "new" : formatNumber(baseline);
  return `${bound}${LABELS[standing]}${repeatsText(row)}`;
}

/** Formats a row's repeats as a suffix, such as " (again: 0.610, 1.28)". Empty if it has none. */
export function repeatsText({ repeats }: Row): string {
  const results = repeats?.map(({ score, failed }) => failed ?? (score === undefined ? "unsure" : formatNumber(score)));
  return results === undefined ? "" : ` (again: ${results.join(", ")})`;
}
