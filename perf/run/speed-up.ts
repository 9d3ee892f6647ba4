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

/** Whether a row is a rate or a time, as opposed to a size or a count. */
export function isSpeed({ unit }: Row): boolean {
  return /^[nµm]?s$|\/s$/.test(unit);
}

/**
 * The number by which a row is judged: its median ratio, or its median if it has a `tolerated` value. Undefined if its
 * limit or peer was not measured, or the result was inconclusive.
 */
export function scoreOf({ measured, ratio, tolerated, isInconclusive }: Row): number | undefined {
  const score = (tolerated === undefined ? ratio : measured)?.median;
  return Number.isFinite(score) && !isInconclusive ? score : undefined;
}
