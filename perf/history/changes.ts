import { directionOf } from "../run/speed-up.ts";
import { median } from "../stats/median.ts";
import type { Sample } from "../stats/sample.ts";
import { type Environment, environmentOf, type RecordedRow, type Recording } from "./recording.ts";

/** How a row differs from an earlier run. */
export interface Change {
  /** How many times better the result is than in the earlier run: below 1 if it is worse, and 1 without a clear change. */
  times: number;
  /** Whether the machine is the cause, and not the code. */
  isMachine: boolean;
}

export interface RowChange extends Change {
  bench: string;
  what: string;
}

/** Two runs of the same code usually differ by less than this factor. */
const MIN_FACTOR = 1.2;
/** With fewer measurements than this, a row's spread is unknown, so noise could be mistaken for a change. */
const MIN_MEASUREMENTS = 3;

/**
 * Finds the rows that are clearly better or worse than in an earlier run: those of the code first, and then by size.
 * Each result is taken relative to its limit or peer, because background load slows both. A row with several peers must
 * have changed against all of them; otherwise the cause is probably a change in one peer.
 */
export function changesOf(before: Recording, after: Recording): RowChange[] {
  const earlier = new Map(before.rows.map(row => [keyOf(row), row]));
  const groups = Map.groupBy(after.rows, ({ bench, what }) => JSON.stringify([bench, what]));
  return [...groups.values()]
    .flatMap((rows): RowChange[] => {
      const changes = rows.map(row => changeOf(before, earlier.get(keyOf(row)), after, row));
      const times = changes.map(change => change.times);
      if (!times.every(value => value > 1) && !times.every(value => value < 1)) return [];
      const isMachine = changes.every(change => change.isMachine);
      return [{ bench: rows[0]!.bench, what: rows[0]!.what.trim(), times: median(times), isMachine }];
    })
    .sort(
      (a, b) => Number(a.isMachine) - Number(b.isMachine) || Math.abs(Math.log(b.times)) - Math.abs(Math.log(a.times)),
    );
}

function keyOf({ bench, what, limit }: RecordedRow): string {
  return JSON.stringify([bench, what, limit?.what]);
}

/** Compares `row` of the run `after` with `old`, the same row of the run `before`. */
export function changeOf(before: Recording, old: RecordedRow | undefined, after: Recording, row: RecordedRow): Change {
  const times = old === undefined ? 1 : timesOf(old, row);
  if (times === 1) return { times, isMachine: false };
  const rest = times / machineFactor(old!.allCores, row.allCores);
  const isMachine =
    isSameCode(environmentOf(before, row.bench), environmentOf(after, row.bench)) ||
    (times < 1 && row.standing === "machine") ||
    (times < 1 ? 1 / rest : rest) < MIN_FACTOR;
  return { times, isMachine };
}

function isSameCode(a: Environment, b: Environment): boolean {
  return a.code !== undefined && a.code === b.code;
}

/** The factor between two values of `Row.allCores`. It is 1 if one is missing, or if they differ only by noise. */
export function machineFactor(before: number | undefined, now: number | undefined): number {
  const factor = before === undefined || now === undefined ? 1 : now / before;
  return Math.max(factor, 1 / factor) < MIN_FACTOR ? 1 : factor;
}

/**
 * Returns the factor by which a row has improved. Returns 1 (no change) if the two runs' ranges of measurements
 * overlap, if the factor is small, or if either run has too few measurements.
 */
function timesOf(before: RecordedRow, after: RecordedRow): number {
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
