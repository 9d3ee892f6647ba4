import { type Floor, floorOf, withFloor } from "../history/floors.ts";
import type { RecordedRow } from "../history/recording.ts";
import { conclusiveRatio } from "../run/floor.ts";
import type { Repeat } from "../run/row.ts";

const MAX_REPEATS = 2;

/** The rows of one run of a benchmark, and the reason if it failed. */
export interface BenchResult {
  rows: RecordedRow[];
  why: string | undefined;
}

/**
 * Runs benchmarks again while they have rows below their floors. Returns `rows` with the `repeats` of those rows and
 * their new standing. No measurement is replaced, so a saved run is never the best of several.
 */
export async function repeatMisses(
  rows: readonly RecordedRow[],
  floors: readonly Floor[],
  run: (bench: string, misses: readonly RecordedRow[]) => Promise<BenchResult>,
): Promise<RecordedRow[]> {
  const judged = [...rows];
  for (let attempt = 0; attempt < MAX_REPEATS; attempt++) {
    for (const [bench, misses] of Map.groupBy(judged.filter(needsRepeat), row => row.bench)) {
      const result = await run(bench, misses);
      for (const miss of misses) {
        // Rows can share a name, and the best peer can change between runs, so they are matched by floor and order.
        const hasSameFloor = (row: RecordedRow) => floorOf(floors, row) === floorOf(floors, miss);
        const again = result.rows.filter(hasSameFloor)[judged.filter(hasSameFloor).indexOf(miss)];
        const repeats = [...(miss.repeats ?? []), repeatOf(again, result.why)];
        judged[judged.indexOf(miss)] = withFloor(floors, { ...miss, repeats });
      }
    }
  }
  return judged;
}

/** A failed repeat is final, so that a later one cannot hide a crash. */
function needsRepeat({ standing, repeats = [] }: RecordedRow): boolean {
  const isUnsure = standing === undefined && repeats.length > 0;
  return (standing === "below" || isUnsure) && repeats.every(({ failed }) => failed === undefined);
}

function repeatOf(row: RecordedRow | undefined, why: string | undefined): Repeat {
  if (why !== undefined || row === undefined) return { failed: why ?? "the row is missing" };
  const ratio = conclusiveRatio(row);
  return ratio === undefined ? {} : { ratio };
}
