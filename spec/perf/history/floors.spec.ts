import { describe, expect, test } from "bun:test";
import { allBenches } from "../../../perf/cli/suite.ts";
import { type Floor, readFloors, updatedFloors, withFloor } from "../../../perf/history/floors.ts";
import { publishedRun } from "../../../perf/history/published.ts";
import type { RecordedRow, Recording } from "../../../perf/history/recording.ts";
import { headlineRows } from "../../../perf/history/showcase.ts";
import { withinBudget } from "../../../perf/run/report.ts";
import { exactly } from "../../../perf/stats/sample.ts";

const row = (ratio: number, more: Partial<RecordedRow> = {}): RecordedRow => ({
  bench: "a",
  what: "  a row of 100",
  unit: "µs",
  measured: exactly(2),
  limit: { what: "a peer", measured: exactly(2 * ratio) },
  ratio: exactly(ratio),
  goal: "at least 9",
  reached: false,
  ...more,
});
const runOn = (processor: string, ...rows: RecordedRow[]): Recording => ({
  ...publishedRun(),
  machine: `${processor}, Linux`,
  rows,
});
const FLOOR: Floor = { bench: "a", what: "a row of 100", floor: 1, goal: 9, lowest: {} };
const standing = (judged: RecordedRow, floor = FLOOR) => withFloor([floor], judged).standing;

describe("a row's standing", () => {
  test("depends on its floor, and not on its goal", () => {
    expect([2, 1.1, 0.9].map(ratio => standing(row(ratio)))).toEqual(["above", "near", "below"]);
  });

  test("is below the floor only if no repeat has reached it", () => {
    const repeats = [
      [{ ratio: 0.9 }, {}],
      [{ ratio: 0.9 }, { ratio: 1 }],
    ];
    expect(repeats.map(repeats => standing(row(0.8, { repeats })))).toEqual(["below", "near"]);
  });

  test("is not reported as near the floor if a budget is met exactly", () => {
    expect(standing(row(1, { limit: withinBudget(2, exactly(2)).limit! }))).toBe("above");
  });

  test("is unknown if the result is inconclusive, or the peer was not measured", () => {
    const { reached: _, ...inconclusive } = row(0.1);
    expect(withFloor([FLOOR], inconclusive)).toEqual({ ...inconclusive, floor: 1 });
    expect(standing(row(0.1, { isInconclusive: true }))).toBeUndefined();
    expect(standing(JSON.parse(JSON.stringify(row(Number.NaN))))).toBeUndefined();
  });

  test("comes from the floor with its benchmark, name and peer", () => {
    const matches = (more: Partial<Floor>) => standing(row(2), { ...FLOOR, ...more }) !== undefined;
    expect([{ what: "a row of *" }, { peer: "a peer" }].map(matches)).toEqual([true, true]);
    expect([{ what: "a row of 10" }, { peer: "another" }, { bench: "b" }].some(matches)).toBe(false);
    expect(withFloor([], row(2, { floor: 3, standing: "below" }))).toEqual(row(2));
  });
});

describe("derived floors", () => {
  test("use the worst run on the worst processor, with a wider margin if only one processor was measured", () => {
    const one = updatedFloors([], [runOn("x", row(3)), runOn("x", row(2))]);
    expect(one).toEqual([{ ...FLOOR, floor: 0.6, lowest: { x: 2 } }]);
    const both = updatedFloors(one, [runOn("y", row(4))]);
    expect(both).toEqual([{ ...FLOOR, floor: 1.4, lowest: { x: 2, y: 4 } }]);
    expect(updatedFloors(both, [runOn("x", row(5))])).toEqual([{ ...FLOOR, floor: 2.8, lowest: { x: 5, y: 4 } }]);
    expect(updatedFloors(both, [runOn("x")])).toEqual(both);
  });

  test("name the peer of a row that has several, and skip rows without a goal", () => {
    const { goal: _, ...other } = row(7, { limit: { what: "another", measured: exactly(1) } });
    expect(updatedFloors([], [runOn("x", row(2), other)])).toMatchObject([{ peer: "a peer", lowest: { x: 2 } }]);
  });

  test("lie between the ratios measured with and without an optimization", () => {
    const floorWith = (more: Partial<Floor>) => updatedFloors([{ ...FLOOR, ...more }], [runOn("x", row(2))])[0]!.floor;
    expect([0.1, 1.2, 1.6, 3].map(lost => floorWith({ without: { a: lost, b: 0 } }))).toEqual([0.6, 1.4, 1.8, 0.6]);
    expect(floorWith({ share: 0.9 })).toBe(1.8);
  });

  test("use the first measurement of a row, and the goal of the newest run", () => {
    const { goal: _, ...newest } = row(2, { repeats: [{ ratio: 5 }] });
    const runs = [{ ...runOn("x", newest), at: "2100" }, runOn("x", row(3))];
    expect(updatedFloors([FLOOR], runs)).toEqual([{ ...FLOOR, floor: 0.6, goal: undefined, lowest: { x: 2 } }]);
  });

  test("equal a budget that is met", () => {
    const { limit } = withinBudget(2, exactly(1));
    expect(updatedFloors([], [runOn("x", row(2, { limit: limit! }))])).toMatchObject([{ floor: 1 }]);
  });
});

test("perf/floors.json names existing benchmarks, and covers the README's table", () => {
  const floors = readFloors();
  expect(allBenches()).toEqual(expect.arrayContaining(floors.map(({ bench }) => bench)));
  for (const [, headline] of headlineRows(publishedRun().rows))
    expect(withFloor(floors, headline).floor).toBeGreaterThan(0);
});
