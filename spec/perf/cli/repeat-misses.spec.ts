import { expect, test } from "bun:test";
import { type BenchResult, repeatMisses } from "../../../perf/cli/repeat-misses.ts";
import { standingText } from "../../../perf/cli/standing-text.ts";
import { withResults, withStandings } from "../../../perf/history/baseline.ts";
import type { RecordedRow } from "../../../perf/history/recording.ts";
import { verdictOf } from "../../../perf/history/verdict.ts";
import { exactly } from "../../../perf/stats/sample.ts";

/** Ratios below 1 miss this baseline. */
const BASELINE = withResults({}, "old", withStandings({}, "old", [row(2, "x", { allCores: 50 }), row(2), row(2, "y")]));

function row(ratio: number, what = "x", more: Partial<RecordedRow> = {}): RecordedRow {
  return { bench: "a", what, unit: "/s", measured: exactly(100 * ratio), ratio: exactly(ratio), ...more };
}

const verdictText = (rows: RecordedRow[]) => verdictOf({ rows, failed: [] }).text;
const finished = (...rows: RecordedRow[]): BenchResult => ({ rows, why: undefined });

/** Judges a run whose benchmark has these further results, and checks that exactly these were asked for. */
async function judged(first: RecordedRow[], ...results: BenchResult[]): Promise<RecordedRow[]> {
  let runs = 0;
  const rows = await repeatMisses(withStandings(BASELINE, "new", first), async () => {
    const { rows, why } = results[runs++]!;
    return { rows: withStandings(BASELINE, "new", rows), why };
  });
  expect(runs).toBe(results.length);
  return rows;
}

test("a benchmark that holds its baseline is not run again", async () => {
  expect(await judged([row(1), row(0.1, "z")])).toEqual([
    { ...row(1), baseline: 2, standing: "above" },
    { ...row(0.1, "z"), standing: "new" },
  ]);
});

test("a miss that repeats twice fails", async () => {
  const rows = await judged([row(0.5)], finished(row(0.6)), finished(row(0.7)));
  expect(standingText(rows[0]!)).toBe("2.00, BELOW (again: 0.600, 0.700)");
  expect(verdictText(rows)).toBe("FAILED: 1 row regressed");
});

test("a miss that does not repeat passes, and every row retains its first measurement", async () => {
  const rows = await judged([row(0.5), row(2, "y")], finished(row(3), row(0.1, "y")));
  expect(rows).toEqual([
    { ...row(0.5), baseline: 2, standing: "above", repeats: [{ score: 3 }] },
    { ...row(2, "y"), baseline: 2, standing: "above" },
  ]);
  expect(verdictText(rows)).toBe("no regression; rows: 2 held (1 when measured again)");
});

test("the misses of a benchmark share its runs, and are judged separately", async () => {
  const results = [finished(row(2), row(0.5, "y")), finished(row(0.5), row(2, "y"))];
  const rows = await judged([row(0.5), row(0.5, "y")], ...results);
  expect(rows.map(standingText)).toEqual(["2.00 (again: 2.00)", "2.00 (again: 0.500, 2.00)"]);
});

test.each([
  ["crashes after reporting the row", { rows: [row(2)], why: "exited with 1" }, "exited with 1"],
  ["lacks the row", finished(row(2, "y")), "the row is missing"],
])("a repeat that %s is not a pass", async (_, result, failed) => {
  expect(await judged([row(0.5)], result)).toMatchObject([{ standing: "below", repeats: [{ failed }] }]);
});

test("inconclusive repeats neither pass nor fail", async () => {
  const rows = await judged([row(0.5)], finished(row(2, "x", { isInconclusive: true })), finished(row(Number.NaN)));
  expect(standingText(rows[0]!)).toBe("2.00, unsure (again: unsure, unsure)");
  const [missed] = await judged([row(0.5)], finished(row(Number.NaN)), finished(row(0.6)));
  expect(standingText(missed!)).toBe("2.00, BELOW (again: unsure, 0.600)");
});

test("a miss does not fail if the machine has become slower by the time of its repeats", async () => {
  const slowed = finished(row(0.5, "x", { allCores: 15 }));
  expect(await judged([row(0.5, "x", { allCores: 50 })], slowed, slowed)).toMatchObject([{ standing: "unsure" }]);
});

test("a row does not pass because of another row with the same name", async () => {
  const result = finished(row(2), row(0.5));
  expect((await judged([row(2), row(0.5)], result, result)).map(row => row.standing)).toEqual(["above", "below"]);
});
