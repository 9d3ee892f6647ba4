import { expect, test } from "bun:test";
import { mergeRuns, type RecordedRow, type Recording } from "../../../perf/history/recording.ts";
import { verdictOf } from "../../../perf/history/verdict.ts";
import { withinBudget } from "../../../perf/run/report.ts";
import type { Standing } from "../../../perf/run/row.ts";
import { exactly } from "../../../perf/stats/sample.ts";

const row = (bench: string, standing: Standing): RecordedRow => ({
  bench,
  what: "x",
  unit: "µs",
  measured: exactly(1),
  standing,
});
const runOf = (rows: RecordedRow[], more: Partial<Recording> = {}) => ({ rows, failed: [], ...more }) as Recording;

const RUNS: [run: Recording, hasFailed: boolean, text: string][] = [
  [
    runOf([row("a", "above"), row("b", "new")]),
    false,
    "no regression; rows: 1 recorded as this machine's baseline, 1 held",
  ],
  [runOf([row("a", "machine")]), false, "no regression, but the machine has changed; rows: 1 worse for that reason"],
  [runOf([row("a", "below"), row("a", "below"), row("b", "machine")]), true, "FAILED: 2 rows regressed"],
  [runOf([{ ...row("a", "below"), ...withinBudget(1, exactly(2)) }]), true, "FAILED: 1 row over budget"],
  [
    runOf([row("a", "above"), row("b", "below")], { failed: ["b"], partial: ["b"] }),
    true,
    "FAILED: 1 benchmark did not complete",
  ],
  [
    runOf([row("a", "above")], { partial: ["b"], isInterrupted: true }),
    false,
    "interrupted; so far no regression; rows: 1 held",
  ],
];

test("regressions, budgets and failed benchmarks fail a run, and a change of the machine does not", () => {
  for (const [run, hasFailed, text] of RUNS) expect(verdictOf(run)).toMatchObject({ hasFailed, text });
});

test("the rows of an earlier run, which the dashboard shows too, never change the verdict", () => {
  for (const [earlier] of RUNS)
    for (const [run] of RUNS) expect(verdictOf(mergeRuns(earlier, run))).toEqual(verdictOf(run));
});
