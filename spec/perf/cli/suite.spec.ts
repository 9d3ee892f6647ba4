import { expect, test } from "bun:test";
import { selectNames } from "../../../perf/cli/select.ts";
import { allBenches, quickBenches } from "../../../perf/cli/suite.ts";
import { readHistory } from "../../../perf/history/line.ts";
import { HEADLINES } from "../../../perf/history/overview.ts";
import { publishedRun } from "../../../perf/history/published.ts";
import { PROBES } from "../../../perf/probes/list.ts";

test("the quick run has the bench of every headline, and omits the slowest", () => {
  expect(quickBenches()).toEqual(expect.arrayContaining([...new Set(HEADLINES.map(({ bench }) => bench))]));
  expect(quickBenches()).not.toContain("cluster-sort");
});

test("former names select the same benches and probes as before", () => {
  const select = (all: string[], pattern: string) => selectNames(all, [pattern], String);
  expect(select(allBenches(), "codec:g2")).toEqual(["codec:unicode-strings"]);
  expect(select(allBenches(), "g1")).toEqual(["codec:ascii-strings"]);
  expect(select(allBenches(), "codec:f")).toEqual(["codec:doubles"]);
  expect(select(Object.keys(PROBES), "decode:h")).toEqual(["decode:manifests"]);
});

test("the history and the published run load with current names", () => {
  const probes = readHistory().map(({ probe }) => probe);
  expect(probes).toContain("encode:records");
  expect(probes.filter(probe => /^(en|de)code:/.test(probe) && !(probe in PROBES))).toEqual([]);
  const all = allBenches();
  expect(publishedRun().rows.filter(({ bench }) => !all.includes(bench))).toEqual([]);
});
