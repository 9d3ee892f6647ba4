import { expect, test } from "bun:test";
import { against, judge, withinBudget } from "../../../perf/run/report.ts";
import { exactly } from "../../../perf/stats/sample.ts";

const what = "a row";

test("a goal is a minimum for the ratio, which is above 1 for higher rates and for shorter times", () => {
  const rate = { what, ...against("a peer", "/s", [20, 40, 60], [10, 20, 10]) };
  expect(judge({ ...rate, goal: 2 })).toMatchObject({
    ratio: { median: 2, high: 6 },
    goal: "at least 2",
    reached: true,
  });
  expect(judge({ ...rate, goal: 2.1 }).reached).toBe(false);
  expect(judge({ what, ...against("a peer", "ms", [4], [1]), goal: 0.3 })).toMatchObject({
    ratio: { median: 0.25 },
    reached: false,
  });
  expect(judge(rate)).not.toHaveProperty("goal");
});

test("a budget is reached up to its value, also by nothing at all", () => {
  const reached = (mib: number) => judge({ what, unit: "MiB", ...withinBudget(16, exactly(mib)) }).reached;
  expect([0, 16, 17].map(reached)).toEqual([true, true, false]);
});

test("there is no verdict without a measured limit, or if the result is inconclusive", () => {
  const row = { what, unit: "ms", measured: exactly(1), goal: 1 };
  const limit = (value: number) => ({ what: "a peer", measured: exactly(value) });
  for (const result of [row, { ...row, limit: limit(Number.NaN) }, { ...row, limit: limit(2), isInconclusive: true }]) {
    expect(judge(result).goal).toBe("at least 1");
    expect(judge(result)).not.toHaveProperty("reached");
  }
});
