import { describe, expect, test } from "bun:test";
import { bestSplit, changePoints } from "../../../perf/stats/change-points.ts";
import { randomFrom } from "../../../perf/stats/random.ts";
import fc from "../../support/fast-check.ts";

/** Returns the best split, with the energy distance computed from its definition at every split. */
function bySumming(values: number[], minLength: number) {
  const mean = (of: number[], with_: number[], pairs: number) =>
    pairs === 0 ? 0 : of.reduce((sum, a) => sum + with_.reduce((inner, b) => inner + Math.abs(a - b), 0), 0) / pairs;
  let best: { at: number; distance: number } | undefined;
  for (let at = minLength; at <= values.length - minLength; at++) {
    const [x, y] = [values.slice(0, at), values.slice(at)];
    const [m, n] = [x.length, y.length];
    const energy = 2 * mean(x, y, m * n) - mean(x, x, m * (m - 1)) - mean(y, y, n * (n - 1));
    const distance = ((m * n) / (m + n)) * energy;
    if (best === undefined || distance > best.distance + 1e-9) best = { at, distance };
  }
  return best;
}

function levels(spec: [count: number, level: number][], seed: number): number[] {
  const random = randomFrom(seed);
  return spec.flatMap(([count, level]) => Array.from({ length: count }, () => level * (0.97 + 0.06 * random())));
}

describe("change points", () => {
  test("the best split has the greatest energy distance", async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.integer({ min: 0, max: 50 }), { maxLength: 14 }),
        fc.integer({ min: 1, max: 4 }),
        (values, minLength) => {
          const [mine, theirs] = [bestSplit(values, minLength), bySumming(values, minLength)];
          expect(mine === undefined).toBe(theirs === undefined);
          if (mine !== undefined) expect(mine.distance).toBeCloseTo(theirs!.distance, 8);
        },
      ),
    );
  });

  test("shifts of 10% are found at their positions", () => {
    const found = changePoints(
      levels(
        [
          [15, 100],
          [12, 110],
          [20, 100],
        ],
        1,
      ),
    );
    expect(found.map(({ at }) => at)).toEqual([15, 27]);
    for (const { p } of found) expect(p).toBeLessThanOrEqual(0.01);
  });

  test("a constant level gives at most 3 false alarms in 40 series", () => {
    let alarms = 0;
    for (let seed = 0; seed < 40; seed++) {
      alarms += changePoints(levels([[30, 100]], seed), { shuffles: 199, random: randomFrom(seed) }).length;
    }
    expect(alarms).toBeLessThanOrEqual(3);
  });

  test("a clear step in twelve values, with at least four on each side, is found in 95% of series", () => {
    for (const before of [4, 6]) {
      let found = 0;
      for (let seed = 0; seed < 60; seed++) {
        const spec: [number, number][] = [
          [before, 100],
          [12 - before, 120],
        ];
        const points = changePoints(levels(spec, seed), { random: randomFrom(seed) });
        if (points.length === 1 && points[0]!.at === before) found++;
      }
      expect(found).toBeGreaterThanOrEqual(57);
    }
  });

  test("a single outlier is not a change point", () => {
    const values = levels([[30, 100]], 4);
    values[14] = 300;
    expect(changePoints(values)).toEqual([]);
  });

  test("a NaN is refused with its index", () => {
    expect(() => changePoints([...Array(9).fill(1), Number.NaN])).toThrow("change points: value 9 of 10 is NaN");
  });

  test("fewer than six values have no change point", () => {
    for (let count = 0; count < 6; count++) expect(changePoints([1, 1, 1, 9, 9].slice(0, count))).toEqual([]);
  });
});
