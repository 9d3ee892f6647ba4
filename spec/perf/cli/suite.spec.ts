import { expect, test } from "bun:test";
import { allBenches, quickBenches } from "../../../perf/cli/suite.ts";
import { readHistory } from "../../../perf/history/line.ts";
import { HEADLINES } from "../../../perf/history/overview.ts";
import { publishedRun } from "../../../perf/history/published.ts";
import { PROBES } from "../../../perf/probes/list.ts";

test("the quick run has the bench of every headline, and omits the slowest", () => {
  expect(quickBenches()).toEqual(expect.arrayContaining([...new Set(HEADLINES.map(({ bench }) => bench))]));
  expect(quickBenches()).not.toContain("cluster-sort");
});

test("the history and the published run name only probes and benches that exist", () => {
  const probes = readHistory().map(({ probe }) => probe);
  expect(probes).toContain("encode:records");
  expect(probes.filter(probe => /^(en|de)code:/.test(probe) && !(probe in PROBES))).toEqual([]);
  const all = allBenches();
  expect(publishedRun().rows.filter(({ bench }) => !all.includes(bench))).toEqual([]);
});
