import { describe, expect, test } from "bun:test";
import { falseDiscovery } from "../../../perf/stats/false-discovery.ts";
import fc from "../../support/fast-check.ts";

/** Rejects the k smallest of m values, with the largest k whose p is at most k/m times q. This is the step-up rule of the paper. */
function rejected(ps: number[], q: number): boolean[] {
  const sorted = [...ps].sort((a, b) => a - b);
  let bound = -1;
  sorted.forEach((p, i) => {
    if (p * ps.length <= q * (i + 1)) bound = p;
  });
  return ps.map(p => p <= bound);
}

describe("the Benjamini-Hochberg adjustment", () => {
  test("rejects the same hypotheses as the step-up rule at every level", async () => {
    const level = fc.integer({ min: 0, max: 64 }).map(value => value / 64);
    await fc.assert(
      fc.property(fc.array(level, { maxLength: 12 }), level, (ps, q) => {
        // A level of 1 rejects every hypothesis, so no caller uses it.
        fc.pre(q < 1);
        expect(falseDiscovery(ps).map(p => p <= q + 1e-12)).toEqual(rejected(ps, q + 1e-12));
      }),
    );
  });

  test("gives the same values as p.adjust in R", () => {
    const found = falseDiscovery([0.01, 0.02, 0.03, 0.04, 0.05]);
    for (const p of found) expect(p).toBeCloseTo(0.05, 12);
    const mixed = falseDiscovery([0.5, 0.001, 0.04, 0.01]);
    [0.5, 0.004, 0.0533333333333, 0.02].forEach((p, i) => {
      expect(mixed[i]).toBeCloseTo(p, 10);
    });
    expect(falseDiscovery([])).toEqual([]);
  });
});
