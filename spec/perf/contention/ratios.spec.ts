import { describe, expect, test } from "bun:test";
import type { WindowResult } from "../../../perf/contention/contender.ts";
import { besideOne, coresUsed, evenness, relativeToMedian, sampleOfKnown } from "../../../perf/contention/ratios.ts";
import { ContentionRows, EIGHT, ONE, TWO } from "../../../perf/contention/rows.ts";
import { Windows } from "../../../perf/contention/series.ts";
import { withRatio } from "../../../perf/run/report.ts";
import { Histogram } from "../../../perf/stats/histogram.ts";

const waits = new Histogram();
waits.record(100);
/** The calls of a thread in 100 ms, in which it had a core for `coreMs`. */
const share = (calls: number, coreMs: number): WindowResult => ({
  calls,
  ns: 1e8,
  coreNs: coreMs * 1e6,
  waits: waits.toJSON(),
});

describe("the ratio to one process", () => {
  test("is 2 if a second process speeds up the task as much as it speeds up plain arithmetic", () => {
    const arithmetic = { team: [150, 300], one: [100, 200] };
    expect(besideOne({ team: [15, 30], one: [10, 10] }, arithmetic, 2)).toEqual([2, 4]);
    expect(besideOne({ team: [7.5], one: [10] }, arithmetic, 2)).toEqual([1]);
  });

  test("counts no more processes than there are cores", () => {
    expect([coresUsed(8, 2), coresUsed(8, 64), coresUsed(1, 64)]).toEqual([2, 8, 1]);
    expect(besideOne({ team: [20], one: [10] }, { team: [200], one: [100] }, coresUsed(8, 2))).toEqual([2]);
  });
});

test("evenness is the speed of the slowest process relative to the fastest", () => {
  expect(evenness([50, 100, 80])).toBe(0.5);
  expect(evenness([0, 100])).toBe(0);
  expect(evenness([0, 0])).toBe(0);
  expect(relativeToMedian([0.4, 0.8], [0.8, 0.8, 0.1])).toEqual([0.5, 1]);
});

describe("the rows of a task on two cores", () => {
  /** One round. The threads of 8 processes have a quarter of a core each, or less if other programs are busy. */
  function rowsOf(coreMs: number) {
    const windows = new Windows();
    const add = (task: "arithmetic" | "put", calls: Record<number, number[]>) => {
      for (const team of [ONE, TWO, EIGHT]) {
        const ms = Math.min(2 / team.count, 1) * coreMs;
        windows.add(
          task,
          team,
          calls[team.count]!.map(count => share(count, ms)),
          100,
        );
      }
    };
    add("arithmetic", { 1: [100], 2: [75, 75], 8: Array(8).fill(18) });
    add("put", { 1: [100], 2: [75, 75], 8: [5, ...Array(7).fill(15)] });
    return new ContentionRows(windows, [ONE, TWO, EIGHT], 2).of("put").map(withRatio);
  }

  test("have their ratios", () => {
    const rows = rowsOf(100);
    const figures = rows.map(({ what, measured, ratio }) => [what, measured.median, ratio?.median]);
    expect(figures).toEqual([
      ["put(0), ref dropped: 1 process", 1_000, undefined],
      ["put(0), ref dropped: 2 processes", 1_500, 2],
      ["put(0), ref dropped: 8 processes", 1_100, 1_100 / 1_500],
      ["put(0), ref dropped: the slowest of 8", 50, 1 / 3],
    ]);
  });

  test("give no verdict on more processes than cores if other programs are busy", () => {
    const rows = rowsOf(50);
    // The processes had half of their core time, so the row shows twice their calls.
    expect(rows[2]!.measured.median).toBe(2_200);
    expect(rows.map(({ isInconclusive }) => isInconclusive)).toEqual([undefined, undefined, true, true]);
  });
});

test("a sample omits the rounds whose value is unknown", () => {
  // The value of a round is NaN if other programs had the cores.
  expect(sampleOfKnown([Number.NaN, 2, 4])).toMatchObject({ median: 3, count: 2 });
  expect(sampleOfKnown([Number.NaN]).median).toBeNaN();
});
