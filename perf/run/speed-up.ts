import type { Row } from "./row.ts";

/** Returns a row's speed-up over its baseline: its `ratio` if it has one, otherwise the ratio of the medians. */
export function speedUp(row: Row): number | undefined {
  const { measured, limit, ratio: reported } = row;
  if (limit === undefined || !(measured.median > 0) || !(limit.measured.median > 0)) return undefined;
  if (reported !== undefined && reported.median > 0) return reported.median;
  const ratio = measured.median / limit.measured.median;
  return directionOf(row) === "more" ? ratio : 1 / ratio;
}

/** Which direction is better. The default is more for rates, and less for times and bytes. */
export function directionOf({ better, unit }: Pick<Row, "better" | "unit">): "more" | "less" {
  return better ?? (unit.endsWith("/s") ? "more" : "less");
}

/** A row's median ratio. Undefined if its limit or peer was not measured, or the result was inconclusive. */
export function conclusiveRatio({ ratio, goal, reached, isInconclusive }: Row): number | undefined {
  // Runs saved by 0.4 only show it by a goal without a verdict.
  const isWithheld = isInconclusive || (goal !== undefined && reached === undefined);
  return Number.isFinite(ratio?.median) && !isWithheld ? ratio!.median : undefined;
}
