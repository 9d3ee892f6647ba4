import { medianInterval } from "../stats/bootstrap.ts";
import { median } from "../stats/median.ts";
import { type HistoryLine, SCHEMA } from "./line.ts";
import type { Environment, RecordedRow } from "./recording.ts";
import { round } from "./round.ts";

/**
 * Benchmarks that use several processes or a disk. Unlike probes (single-process micro-benchmarks), they can't be run
 * side by side with the reference revision, so the history records them relative to their own baselines.
 */
export const UNANCHORED: readonly string[] = ["contention", "two-processes", "wake", "spill", "recovery"];

const NS: Readonly<Record<string, number>> = { ns: 1, µs: 1e3, ms: 1e6, s: 1e9 };

/**
 * Builds history lines from benchmark runs, one for each row that has a baseline. A line holds the row's time divided
 * by the baseline's time in the same run. Each run counts as one measurement.
 */
export function benchLines(environment: Environment, artifact: string, runs: readonly RecordedRow[][]): HistoryLine[] {
  const { at, revision, dirty, machine, bun, compiler } = environment;
  const compared = runs.flat().filter(row => relativeTime(row) !== undefined);
  const groups = Map.groupBy(compared, ({ bench, what, limit }) => JSON.stringify([bench, what, limit!.what]));
  return [...groups.values()]
    .filter(rows => rows.length === runs.length)
    .map(rows => {
      const { bench, what, limit } = rows[0]!;
      const times = rows.map(row => nsOf(row.measured.median, row.unit)!);
      const logRatios = rows.map(row => Math.log(relativeTime(row)!));
      const [time, ratio] = [medianInterval(times), medianInterval(logRatios)];
      return {
        ...{ schema: SCHEMA, at, revision, dirty, machine, bun, compiler, artifact },
        probe: `${bench}: ${what.trim()}`,
        ns: round(median(times)),
        nsLow: round(time.low),
        nsHigh: round(time.high),
        anchor: limit!.what,
        ratio: round(Math.exp(median(logRatios))),
        ratioLow: round(Math.exp(ratio.low)),
        ratioHigh: round(Math.exp(ratio.high)),
        pairs: rows.length,
        noise: 0,
      };
    });
}

/** Returns a row's time divided by its baseline's. Undefined if either was not measured or is not a time. */
function relativeTime({ measured, limit, unit }: RecordedRow): number | undefined {
  if (limit === undefined || !(measured.median > 0) || !(limit.measured.median > 0)) return undefined;
  const [mine, theirs] = [nsOf(measured.median, unit), nsOf(limit.measured.median, unit)];
  return mine === undefined || theirs === undefined ? undefined : mine / theirs;
}

function nsOf(value: number, unit: string): number | undefined {
  if (unit === "/s") return 1e9 / value;
  return NS[unit] === undefined ? undefined : value * NS[unit];
}
