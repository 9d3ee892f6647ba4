import { missText } from "../../history/verdict.ts";
import { BUDGET, type Row } from "../../run/row.ts";
import { scoreOf } from "../../run/speed-up.ts";
import { threeDigits } from "./units.ts";

/** Only what fails the run is red. */
const CLASSES = { new: "", above: "", machine: "unsure", unsure: "unsure", below: "regressed" } as const;

export function standingClass({ standing = "new" }: Row): string {
  return CLASSES[standing];
}

/** Describes how a row compares with its baseline or budget, such as "regressed; 0.5×, baseline: 1×". */
export function standingNote(row: Row): string {
  const labels = { new: "", above: "", machine: "machine changed", unsure: "unsure", below: missText(row) };
  const label = labels[row.standing ?? "new"];
  const { baseline, limit, measured, unit } = row;
  if (limit?.what === BUDGET)
    return label && `${label}: ${threeDigits(measured.median)} of ${threeDigits(limit.measured.median)} ${unit}`;
  if (baseline === undefined) return label;
  const text = (score: number) => `${threeDigits(score)}${limit === undefined ? ` ${unit}` : "×"}`;
  return `${label && `${label}: ${text(scoreOf(row)!)}, `}baseline: ${text(baseline)}`;
}
