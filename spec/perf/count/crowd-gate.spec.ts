import { expect, test } from "bun:test";
import type { Count } from "../../../perf/count/counting.ts";
import { changesWithCrowds } from "../../../perf/count/crowd-gate.ts";

const countOf = (total: number): Count[] => [{ probe: "message", total, core: 100, functions: {} }];

async function verdictOf(...totals: number[]) {
  const [change] = await changesWithCrowds(async () => [countOf(1000), countOf(totals.shift()!)]);
  expect(totals).toEqual([]);
  return change!.verdict;
}

test("a call fails the gate if it grows with the crowds in two counts", async () => {
  expect(await verdictOf(1200)).toBe("same");
  expect(await verdictOf(1300, 1000)).toBe("same");
  expect(await verdictOf(1300, 1300)).toBe("more");
});
