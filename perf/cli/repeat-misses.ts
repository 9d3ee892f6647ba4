import { keysOf } from "../history/baseline.ts";
import type { RecordedRow } from "../history/recording.ts";
import type { Repeat } from "../run/row.ts";
import { scoreOf } from "../run/speed-up.ts";

const MAX_REPEATS = 2;

/** The rows of one run of a benchmark with their standings, and the reason if it failed. */
export interface BenchResult {
  rows: RecordedRow[];
  why: string | undefined;
}

/**
 * Runs benchmarks again while they have rows below their baseline or budget. Returns `rows` with the `repeats` of those
 * rows and their new standing. No measurement is replaced, so a saved run is never the best of several.
 */
export async function repeatMisses(
  rows: readonly RecordedRow[],
  run: (bench: string, misses: readonly RecordedRow[]) => Promise<BenchResult>,
): Promise<RecordedRow[]> {
  const judged = [...rows];
  const keys = keysOf(rows);
  for (let attempt = 0; attempt < MAX_REPEATS; attempt++) {
    for (const [bench, misses] of Map.groupBy(judged.filter(needsRepeat), row => row.bench)) {
      const result = await run(bench, misses);
      for (const miss of misses) {
        const at = judged.indexOf(miss);
        const again = result.rows[keysOf(result.rows).indexOf(keys[at]!)];
        const repeat = repeatOf(again, result.why);
        const repeats = [...(miss.repeats ?? []), repeat];
        const hasHeld = repeat.failed === undefined && again?.standing === "above";
        const isConfirmed = repeats.some(({ score, failed }) => (score ?? failed) !== undefined);
        judged[at] = { ...miss, repeats, standing: hasHeld ? "above" : isConfirmed ? "below" : "unsure" };
      }
    }
  }
  return judged;
}

/** A failed repeat is final, so that a later one cannot hide a crash. */
function needsRepeat({ standing, repeats = [] }: RecordedRow): boolean {
  const isUnsure = standing === "unsure" && repeats.length > 0;
  return (standing === "below" || isUnsure) && repeats.every(({ failed }) => failed === undefined);
}

function repeatOf(row: RecordedRow | undefined, why: string | undefined): Repeat {
  if (why !== undefined || row === undefined) return { failed: why ?? "the row is missing" };
  return row.standing === undefined || row.standing === "machine" ? {} : { score: scoreOf(row)! };
}
