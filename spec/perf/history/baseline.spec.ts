import { expect, test } from "bun:test";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { codeOf, type Entries, withResults, withStandings } from "../../../perf/history/baseline.ts";
import type { RecordedRow } from "../../../perf/history/recording.ts";
import { against, type Result, withinBudget, withRatio } from "../../../perf/run/report.ts";
import { exactly } from "../../../perf/stats/sample.ts";
import { temporaryTree } from "../../scripts/tree.ts";

const rowOf = (result: Omit<Result, "what">): RecordedRow => ({ bench: "a", ...withRatio({ what: "x", ...result }) });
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
  expect(standingAfter(["a", timed(10)], ["a", timed(1000)])).toBe("machine");
  expect(standingAfter(["a", timed(10)], ["b", timed(10)], ["b", timed(1000)])).toBe("machine");
  expect(standingAfter(["a", timed(10)], ["b", timed(1000)], ["b", timed(1000)])).toBe("below");
});

test("neither a faster peer nor a slower machine is a regression", () => {
  expect([timed(10, 2), timed(50, 50)].map(row => afterChange(timed(10), row))).toEqual(["above", "above"]);
});

test("a row that uses several cores is judged against a copy on all cores, although its limit uses one", () => {
  const put = (rate: number, allCores: number) =>
    rowOf({ ...against("set", "GB/s", thrice(rate), thrice(20)), allCores });
  const after = (row: RecordedRow) => afterChange(put(49, 51), row);
  expect(after(put(28.8, 30))).toBe("machine");
  // The machine is the same, is only noisy, explains just a part, or has become faster.
  expect([put(28.8, 51), put(34, 46), put(15, 30), put(28.8, 90)].map(after)).toEqual(Array(4).fill("below"));
  expect(after(put(49, 90))).toBe("above");
  const task = (us: number, allCores: number) => ({ ...timed(us), allCores });
  expect([20, 40].map(us => afterChange(task(10, 50), task(us, 25)))).toEqual(["machine", "below"]);
  // A change of the machine does not clear the code.
  expect(standingAfter(["a", put(49, 51)], ["b", put(28.8, 30)], ["b", put(28.8, 51)])).toBe("below");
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

test("a missed budget fails every run", () => {
  const bytes = (value: number) => rowOf({ unit: "MiB", ...withinBudget(10, exactly(value)) });
  const over = bytes(11);
  expect([standingAfter(["a", over]), standingAfter(["a", over], ["a", over])]).toEqual(["below", "below"]);
  expect(afterChange(bytes(1), bytes(10))).toBe("above");
});

test("a row without a limit regresses only beyond its tolerated value", () => {
  const bytes = (value: number) => rowOf({ unit: "MiB", measured: exactly(value), tolerated: 10 });
  expect(standingAfter(["a", bytes(11)])).toBe("new");
  expect([10, 11].map(value => afterChange(bytes(1), bytes(value)))).toEqual(["above", "below"]);
  expect(afterChange(bytes(11), bytes(12))).toBe("above");
});

test("an inconclusive row is neither judged nor recorded", () => {
  const inconclusive = { ...timed(100), isInconclusive: true };
  expect(afterChange(timed(10), inconclusive)).toBeUndefined();
  expect(afterChange(inconclusive, timed(10))).toBe("new");
});

test("the code changes with the sources, the benchmarks and their variables, but not with results or the shell", () => {
  const files = [
    "csrc/a.c",
    "CMakeLists.txt",
    "src/gc/policy.ts",
    "src/entry.js",
    "perf/benches/a.ts",
    "perf/native/a.c",
    "bun.lock",
  ];
  const others = ["perf/published.json", "src/README.md", "build/release/libplasmid.so"];
  using tree = temporaryTree(Object.fromEntries([...files, ...others].map(file => [file, ""])));
  const code = (env = {}) => codeOf(tree.path, env);
  const isChangedBy = (file: string) => {
    const before = code();
    appendFileSync(join(tree.path, file), " ");
    return code() !== before;
  };
  expect(files.filter(isChangedBy)).toEqual(files);
  expect(others.filter(isChangedBy)).toEqual([]);
  const isChangedByVariable = (name: string) => code({ [name]: "1" }) !== code();
  const variables = ["PLASMID_POLLING", "BUN_OPTIONS", "BUN_JSC_useJIT", "NODE_OPTIONS", "LD_PRELOAD"];
  expect(variables.filter(isChangedByVariable)).toEqual(variables);
  const paths = ["PLASMID_PERF_KEPT", "PLASMID_DIRECTORY", "PLASMID_TEST_ROOT", "BUN_INSTALL", "NODE_EXTRA_CA_CERTS"];
  expect(["TERM", ...paths].filter(isChangedByVariable)).toEqual([]);
});
