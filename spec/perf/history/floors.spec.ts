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
const FLOOR: Floor = { bench: "a", what: "a row of 100", floor: 1, lowest: {} };

test("a row gets the floor with its benchmark, name and peer, and no standing from it", () => {
  expect(withFloor([FLOOR], row(0.1))).toEqual({ ...row(0.1), floor: 1 });
  const matches = (more: Partial<Floor>) => withFloor([{ ...FLOOR, ...more }], row(2)).floor !== undefined;
  expect([{ what: "a row of *" }, { peer: "a peer" }].map(matches)).toEqual([true, true]);
  expect([{ what: "a row of 10" }, { peer: "another" }, { bench: "b" }].some(matches)).toBe(false);
  expect(withFloor([], row(2, { floor: 3 }))).toEqual(row(2));
});

describe("derived floors", () => {
  test("use the worst run on the worst processor", () => {
    const one = updatedFloors([], [runOn("x", row(3)), runOn("x", row(2))]);
    expect(one).toEqual([{ ...FLOOR, floor: 1.4, lowest: { x: 2 } }]);
    const both = updatedFloors(one, [runOn("y", row(4))]);
    expect(both).toEqual([{ ...FLOOR, floor: 1.4, lowest: { x: 2, y: 4 } }]);
    expect(updatedFloors(both, [runOn("x", row(5))])).toEqual([{ ...FLOOR, floor: 2.8, lowest: { x: 5, y: 4 } }]);
    expect(updatedFloors(both, [runOn("x")])).toEqual(both);
  });

  test("name the peer of a row that has several, and skip rows without a goal", () => {
    const { goal: _, ...other } = row(7, { limit: { what: "another", measured: exactly(1) } });
    expect(updatedFloors([], [runOn("x", row(2), other)])).toMatchObject([{ peer: "a peer", lowest: { x: 2 } }]);
  });

  test("skip budgets", () => {
    expect(updatedFloors([], [runOn("x", row(2, { limit: withinBudget(2, exactly(1)).limit! }))])).toEqual([]);
  });
});

test("perf/floors.json names existing benchmarks, and covers the README's chart", () => {
  const floors = readFloors();
  expect(allBenches()).toEqual(expect.arrayContaining(floors.map(({ bench }) => bench)));
  for (const [, headline] of headlineRows(publishedRun().rows).flat())
    expect(withFloor(floors, headline).floor).toBeGreaterThan(0);
});
