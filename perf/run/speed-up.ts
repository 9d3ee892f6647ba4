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
