import { exactly, quotients, type Sample, sampleOf } from "../stats/sample.ts";
import { BUDGET, type Row, TARGET } from "./row.ts";
import { directionOf } from "./speed-up.ts";

/** A row as a benchmark states it. Without a `ratio`, it gets the ratio of the two medians. */
export interface Result extends Omit<Row, "goal" | "reached" | "floor" | "baseline" | "standing" | "repeats"> {
  /** The target for the median of `ratio`. Goals are never absolute, because those would describe one machine. */
  goal?: number | undefined;
}

/** Reports a result to the parent `bun perf` process, as a JSON line on stdout. */
export function report(result: Result): void {
  process.stdout.write(`${JSON.stringify(judge(result))}\n`);
}

/** Derives a row's goal and verdict. There is no verdict if the limit could not be measured. */
export function judge({ goal, isInconclusive = false, ...row }: Result): Row {
  const { measured, limit } = row;
  const [ofMedians] = speedUps(row, [measured.median], [limit?.measured.median ?? Number.NaN]);
  const ratio = row.ratio ?? (Number.isNaN(ofMedians) ? undefined : exactly(ofMedians!));
  const isKnown = ratio !== undefined && !Number.isNaN(ratio.median) && !isInconclusive;
  return {
    ...row,
    ...(isInconclusive && { isInconclusive }),
    ...(ratio !== undefined && { ratio }),
    ...(goal !== undefined && { goal: `at least ${goal}`, ...(isKnown && { reached: ratio.median >= goal }) }),
  };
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
export function withinBudget(budget: number, measured: Sample): Pick<Result, "measured" | "limit" | "goal"> {
  return { measured, limit: { what: BUDGET, measured: exactly(budget) }, goal: 1 };
}

/** Like `withinBudget`, for a bound that is not met yet, or depends on the machine. A miss is only a missed goal. */
export function withinTarget(target: number, measured: Sample): Pick<Result, "measured" | "limit" | "goal"> {
  return { measured, limit: { what: TARGET, measured: exactly(target) }, goal: 1 };
}

function speedUps(row: Pick<Row, "better" | "unit">, values: readonly number[], limits: readonly number[]): number[] {
  return directionOf(row) === "more" ? quotients(values, limits) : quotients(limits, values);
}
