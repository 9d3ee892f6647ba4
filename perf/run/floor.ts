import type { Sample } from "../stats/sample.ts";
import type { Row, Standing } from "./row.ts";
import { directionOf } from "./speed-up.ts";

/** The name of the baseline of a row that has a fixed bound. */
export const BUDGET = "the budget";

/** A ratio is near its floor if it is less than this many times as high. */
const NEAR = 1.15;

/**
 * The 95% interval of a median reaches this far towards the 10th or 90th percentile, divided by the square root of the
 * count. For a normal distribution it is 1.96 standard errors of 1.25 σ / √n, and the percentile is at 1.28 σ.
 */
const INTERVAL_PER_SPREAD = 1.92;

/** A row's median ratio. Undefined if its baseline was not measured, or the benchmark found the result inconclusive. */
export function conclusiveRatio({ ratio, goal, reached }: Row): number | undefined {
  const isInconclusive = goal !== undefined && reached === undefined;
  return Number.isFinite(ratio?.median) && !isInconclusive ? ratio!.median : undefined;
}

/** Compares a row with a floor. It is only below if the whole interval of its ratio is. */
export function standingOf(row: Row, floor: number): Standing | undefined {
  const ratio = conclusiveRatio(row);
  if (ratio === undefined) return undefined;
  if (upperBound(row) < floor) return "below";
  // Some budgets are met exactly, such as one computation per missing value.
  return ratio < floor * (row.limit?.what === BUDGET ? 1 : NEAR) ? "near" : "above";
}

function upperBound(row: Row): number {
  const { measured } = row;
  const ratio = row.ratio!;
  if (ratio.count > 1) return intervalEnd(ratio, "high");
  if (!(measured.median > 0)) return ratio.median;
  // A ratio of two medians has no spread of its own, so use that of the measurements.
  return directionOf(row) === "more"
    ? (ratio.median * intervalEnd(measured, "high")) / measured.median
    : (ratio.median * measured.median) / intervalEnd(measured, "low");
}

function intervalEnd(sample: Sample, side: "low" | "high"): number {
  // With fewer than ten measurements, `low` and `high` are the extremes.
  const share = sample.count < 10 ? 1 : INTERVAL_PER_SPREAD / Math.sqrt(sample.count);
  return sample.median + (sample[side] - sample.median) * share;
}
