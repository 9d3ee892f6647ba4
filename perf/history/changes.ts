import { directionOf } from "../run/speed-up.ts";
import { median } from "../stats/median.ts";
import type { Sample } from "../stats/sample.ts";
import type { RecordedRow, Recording } from "./recording.ts";

/** A row that differs from an earlier run. */
export interface RowChange {
  bench: string;
  what: string;
  /** How many times better the result is than in the earlier run. A value below 1 means that it got worse. */
  times: number;
}

/** Two runs of the same code usually differ by less than this factor. */
const MIN_FACTOR = 1.2;
/** With fewer measurements than this, a row's spread is unknown, so noise could be mistaken for a change. */
const MIN_MEASUREMENTS = 3;

/**
 * Finds the rows that are clearly better or worse than in an earlier run, largest change first. Each result is taken
 * relative to its baseline, because background load slows both. A row with several baselines must have changed against
 * all of them; otherwise the cause is probably a change in one baseline.
 */
export function changesOf(before: Recording, after: Recording): RowChange[] {
  const earlier = new Map(before.rows.map(row => [keyOf(row), row]));
  const groups = Map.groupBy(after.rows, ({ bench, what }) => JSON.stringify([bench, what]));
  return [...groups.values()]
    .flatMap((rows): RowChange[] => {
      const times = rows.map(row => timesOf(earlier.get(keyOf(row)), row));
      if (!times.every(value => value > 1) && !times.every(value => value < 1)) return [];
      return [{ bench: rows[0]!.bench, what: rows[0]!.what.trim(), times: median(times) }];
    })
    .sort((a, b) => Math.abs(Math.log(b.times)) - Math.abs(Math.log(a.times)));
}

function keyOf({ bench, what, limit }: RecordedRow): string {
  return JSON.stringify([bench, what, limit?.what]);
}

/**
 * Returns the factor by which a row has improved. Returns 1 (no change) if the two runs' ranges of measurements
 * overlap, if the factor is small, or if either run has too few measurements.
 */
export function timesOf(before: RecordedRow | undefined, after: RecordedRow): number {
  if (before === undefined) return 1;
  const isRatio = hasSpread(before.ratio) && hasSpread(after.ratio);
  const [old, now] = isRatio ? [before.ratio!, after.ratio!] : [before.measured, after.measured];
  if (!hasSpread(old) || !hasSpread(now) || overlap(old, now)) return 1;
  const times = now.median / old.median;
  if (Math.max(times, 1 / times) < MIN_FACTOR) return 1;
  return isRatio || directionOf(after) === "more" ? times : 1 / times;
}

export function hasSpread(sample: Sample | undefined): boolean {
  return sample !== undefined && sample.median > 0 && sample.count >= MIN_MEASUREMENTS;
}

function overlap(a: Sample, b: Sample): boolean {
  return a.low <= b.high && b.low <= a.high;
}
