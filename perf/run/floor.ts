import type { Repeat, Row, Standing } from "./row.ts";

/** The name of the baseline of a row that has a fixed bound. */
export const BUDGET = "the budget";

/** A ratio is near its floor if it is less than this many times as high. */
const NEAR = 1.15;

/** A row's median ratio. Undefined if its baseline was not measured, or the benchmark found the result inconclusive. */
export function conclusiveRatio({ ratio, goal, reached, isInconclusive }: Row): number | undefined {
  // Runs saved by 0.4 only show it by a goal without a verdict.
  const isWithheld = isInconclusive || (goal !== undefined && reached === undefined);
  return Number.isFinite(ratio?.median) && !isWithheld ? ratio!.median : undefined;
}

/** Compares a row with a floor. If a miss was measured again, the repeats decide. */
export function standingOf(row: Row, floor: number): Standing | undefined {
  const ratio = conclusiveRatio(row);
  if (ratio === undefined) return undefined;
  if (ratio < floor) return row.repeats === undefined ? "below" : standingOfRepeats(row.repeats, floor);
  // Some budgets are met exactly, such as one computation per missing value.
  return ratio < floor * (row.limit?.what === BUDGET ? 1 : NEAR) ? "near" : "above";
}

function standingOfRepeats(repeats: readonly Repeat[], floor: number): Standing | undefined {
  if (repeats.some(({ ratio }) => ratio !== undefined && ratio >= floor)) return "near";
  return repeats.some(({ ratio, failed }) => (ratio ?? failed) !== undefined) ? "below" : undefined;
}
