import { expect, test } from "bun:test";
import { withCommitCounts } from "../../../perf/history/commit-counts.ts";
import { trendsOf } from "../../../perf/history/trend.ts";
import { endText, searchCommand, shiftText } from "../../../perf/history/trend-text.ts";
import { fixtureHistory } from "../dashboard/fixture.ts";

const [trend] = withCommitCounts(trendsOf(fixtureHistory(), []));
const shift = { ...trend!.shifts[0]!, change: 0.145 };

test("revisions that the checkout lacks have no number of commits", () => {
  expect(shiftText(shift)).toBe("+14.5% in 0b0b0b0b0b..0c0c0c0c0c");
  expect(endText(trend!)).toBe("ends at 1717171717");
});

test("bisect is not advised for the row of a benchmark, or without a commit in the range", () => {
  expect(searchCommand({ ...trend!, anchor: "raw TCP" }, shift)).toBe("git log --oneline 0b0b0b0b0b..0c0c0c0c0c");
  const inPlace = { ...shift, since: shift.revision };
  expect(shiftText(inPlace)).toBe("+14.5% between two measurements of 0c0c0c0c0c");
  expect([inPlace, { ...shift, commits: 0 }].map(one => searchCommand(trend!, one))).toEqual([undefined, undefined]);
});
