import { expect, test } from "bun:test";
import { against, withinBudget, withRatio } from "../../../perf/run/report.ts";
import { exactly } from "../../../perf/stats/sample.ts";

const what = "a row";

test("the ratio is above 1 for higher rates and for shorter times", () => {
  const rate = { what, ...against("a peer", "/s", [20, 40, 60], [10, 20, 10]) };
  expect(withRatio(rate).ratio).toMatchObject({ median: 2, high: 6 });
  expect(withRatio({ what, ...against("a peer", "ms", [4], [1]) }).ratio).toMatchObject({ median: 0.25 });
});

test("a budget is met up to its value, also by nothing at all", () => {
  const isMet = (mib: number) => withRatio({ what, unit: "MiB", ...withinBudget(16, exactly(mib)) }).ratio!.median >= 1;
  expect([0, 16, 17].map(isMet)).toEqual([true, true, false]);
});

test("there is no ratio without a measured limit", () => {
  const row = { what, unit: "ms", measured: exactly(1) };
  expect(withRatio(row)).not.toHaveProperty("ratio");
  expect(withRatio({ ...row, limit: { what: "a peer", measured: exactly(Number.NaN) } })).not.toHaveProperty("ratio");
});
