import { exactly, quotients, type Sample, sampleOf } from "../stats/sample.ts";
import { BUDGET, type Row } from "./row.ts";
import { directionOf } from "./speed-up.ts";

/** A row as a benchmark states it. Without a `ratio`, it gets the ratio of the two medians. */
export type Result = Omit<Row, "baseline" | "standing" | "repeats">;

/** Reports a result to the parent `bun perf` process, as a JSON line on stdout. */
export function report(result: Result): void {
  process.stdout.write(`${JSON.stringify(withRatio(result))}\n`);
}

/** Adds the ratio of the medians to a result that has none, unless its limit could not be measured. */
export function withRatio(result: Result): Row {
  const [ofMedians] = speedUps(result, [result.measured.median], [result.limit?.measured.median ?? Number.NaN]);
  return result.ratio !== undefined || Number.isNaN(ofMedians) ? result : { ...result, ratio: exactly(ofMedians!) };
}

/** The fields of a result whose values were measured in the same rounds as those of its limit. */
export function against(
  limit: string,
  unit: string,
  values: readonly number[],
  limits: readonly number[],
): Pick<Result, "unit" | "measured" | "limit" | "ratio"> {
  return {
    unit,
    measured: sampleOf(values),
    limit: { what: limit, measured: sampleOf(limits) },
    ratio: sampleOf(speedUps({ unit }, values, limits)),
  };
}

/** The fields of a result with a fixed bound. Only for what does not depend on the machine's speed, such as bytes. */
export function withinBudget(budget: number, measured: Sample): Pick<Result, "measured" | "limit"> {
  return { measured, limit: { what: BUDGET, measured: exactly(budget) } };
}

function speedUps(row: Pick<Row, "better" | "unit">, values: readonly number[], limits: readonly number[]): number[] {
  return directionOf(row) === "more" ? quotients(values, limits) : quotients(limits, values);
}
