import { expect, test } from "bun:test";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { codeOf, type Entries, withResults, withStandings } from "../../../perf/history/baseline.ts";
import type { RecordedRow } from "../../../perf/history/recording.ts";
import { against, judge, type Result, withinBudget, withinTarget } from "../../../perf/run/report.ts";
import { exactly } from "../../../perf/stats/sample.ts";
import { temporaryTree } from "../../scripts/tree.ts";

const rowOf = (result: Omit<Result, "what">): RecordedRow => ({ bench: "a", ...judge({ what: "x", ...result }) });
const thrice = (value: number) => [value, value, value];
const timed = (us: number, peerUs = 10) => rowOf(against("a peer", "µs", thrice(us), thrice(peerUs)));

/** Returns the standing of the last of several runs, each with its code and one row. */
function standingAfter(...runs: [code: string, row: RecordedRow][]) {
  let entries: Entries = {};
  const standings = runs.map(([code, row]) => {
    const judged = withStandings(entries, code, [row]);
    entries = withResults(entries, code, judged);
    return judged[0]!.standing;
  });
  return standings.at(-1);
}

const afterChange = (before: RecordedRow, after: RecordedRow) => standingAfter(["a", before], ["b", after]);

test("a first run passes, however slow, and changed code must not be much slower", () => {
  expect(standingAfter(["a", timed(1e6)])).toBe("new");
  expect([5, 13, 15].map(us => afterChange(timed(10), timed(us)))).toEqual(["above", "above", "below"]);
  const rate = (value: number) => rowOf(against("a peer", "/s", thrice(value), thrice(10)));
  expect([20, 5].map(value => afterChange(rate(10), rate(value)))).toEqual(["above", "below"]);
});

test("code that is the baseline's, or has passed before, cannot fail", () => {
  expect(standingAfter(["a", timed(10)], ["a", timed(1000)])).toBe("unsure");
  expect(standingAfter(["a", timed(10)], ["b", timed(10)], ["b", timed(1000)])).toBe("unsure");
  expect(standingAfter(["a", timed(10)], ["b", timed(1000)], ["b", timed(1000)])).toBe("below");
});

test("neither a faster peer nor a slower machine is a regression", () => {
  expect([timed(10, 2), timed(50, 50)].map(row => afterChange(timed(10), row))).toEqual(["above", "above"]);
});

test("a difference within either spread is no regression, and without a spread it must be twofold", () => {
  const spread = (...us: number[]) => rowOf(against("a peer", "µs", us, Array(us.length).fill(10)));
  expect(afterChange(spread(9, 10, 21), timed(20))).toBe("above");
  expect(afterChange(timed(10), spread(9, 20, 21))).toBe("above");
  expect([19, 21].map(us => afterChange(spread(10), spread(us)))).toEqual(["above", "below"]);
});

test("small regressions add up", () => {
  expect(standingAfter(["a", timed(10)], ["b", timed(13)], ["c", timed(16)])).toBe("below");
});

test("further runs of the baseline's code outvote a lucky or a disturbed one", () => {
  expect(standingAfter(["a", timed(5)], ["a", timed(10)], ["b", timed(10)])).toBe("above");
  expect(standingAfter(["a", timed(50)], ["a", timed(10)], ["a", timed(10)], ["b", timed(20)])).toBe("below");
});

test("a missed budget fails every run, and a missed target only a regression", () => {
  const bytes = (within: typeof withinBudget, value: number) => rowOf({ unit: "MiB", ...within(10, exactly(value)) });
  const over = bytes(withinBudget, 11);
  expect([standingAfter(["a", over]), standingAfter(["a", over], ["a", over])]).toEqual(["below", "below"]);
  expect(afterChange(bytes(withinBudget, 1), bytes(withinBudget, 10))).toBe("above");
  expect(standingAfter(["a", bytes(withinTarget, 11)])).toBe("new");
  const changes = [10, 11].map(value => afterChange(bytes(withinTarget, 1), bytes(withinTarget, value)));
  expect(changes).toEqual(["above", "below"]);
});

test("an inconclusive row is neither judged nor recorded", () => {
  const inconclusive = { ...timed(100), isInconclusive: true };
  expect(afterChange(timed(10), inconclusive)).toBeUndefined();
  expect(afterChange(inconclusive, timed(10))).toBe("new");
});

test("the code changes with the library, the sources, the benchmarks and their variables, but not with results", () => {
  const files = ["library", "src/gc/policy.ts", "src/entry.js", "perf/benches/a.ts", "perf/native/a.c", "bun.lock"];
  using tree = temporaryTree(Object.fromEntries([...files, "perf/published.json"].map(file => [file, ""])));
  const code = (env = {}) => codeOf({ tree: tree.path, library: join(tree.path, "library") }, env);
  const isChangedBy = (file: string) => {
    const before = code();
    appendFileSync(join(tree.path, file), " ");
    return code() !== before;
  };
  expect(files.filter(isChangedBy)).toEqual(files);
  expect(isChangedBy("perf/published.json")).toBe(false);
  expect(code({ PLASMID_POLLING: "0" })).not.toBe(code());
  expect(code({ TERM: "dumb", PLASMID_PERF_KEPT: "elsewhere" })).toBe(code());
});
