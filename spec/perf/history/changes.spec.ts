import { expect, test } from "bun:test";
import { changesOf } from "../../../perf/history/changes.ts";
import type { RecordedRow, Recording } from "../../../perf/history/recording.ts";
import { exactly, sampleOf } from "../../../perf/stats/sample.ts";

/** A value with three equal measurements. */
const often = (value: number) => sampleOf([value, value, value]);
const runOf = (rows: Partial<RecordedRow>[]) =>
  ({ rows: rows.map(row => ({ bench: "a", unit: "µs", measured: often(1), ...row })) }) as Recording;
const changes = (before: Partial<RecordedRow>, after: Partial<RecordedRow>) =>
  changesOf(runOf([{ what: "x", ...before }]), runOf([{ what: "x", ...after }])).map(({ times }) => times);

test("a change counts if it is at least 20% and exceeds the spread of both runs", () => {
  expect(changes({ ratio: often(1) }, { ratio: often(2) })).toEqual([2]);
  expect(changes({ ratio: often(1) }, { ratio: often(0.5) })).toEqual([0.5]);
  expect(changes({ ratio: often(1) }, { ratio: often(1.1) })).toEqual([]);
  expect(changes({ ratio: sampleOf([0.5, 1, 1.6]) }, { ratio: sampleOf([1.5, 2, 3]) })).toEqual([]);
});

test("a value with fewer than three measurements has no spread, so it shows no change", () => {
  expect(changes({ ratio: exactly(1) }, { ratio: exactly(2) })).toEqual([]);
  expect(changes({ measured: exactly(2) }, { measured: often(1) })).toEqual([]);
  expect(changes({ ratio: exactly(1), measured: often(2) }, { ratio: exactly(1), measured: often(1) })).toEqual([2]);
});

test("without a ratio, the measured values are compared, and a factor above 1 is better", () => {
  expect(changes({ measured: often(2) }, { measured: often(1) })).toEqual([2]);
  expect(changes({ measured: often(2), unit: "/s" }, { measured: often(1), unit: "/s" })).toEqual([0.5]);
  expect(changes({ measured: often(Number.NaN) }, { measured: often(1) })).toEqual([]);
});

test("the machine is the cause if the code is the same, or if a copy on all cores has changed as much", () => {
  const put = (code: string, ratio: number, allCores?: number) => ({
    ...runOf([{ what: "x", ratio: often(ratio), ...(allCores && { allCores }) }]),
    code,
  });
  const causes = (before: Recording, after: Recording) => changesOf(before, after).map(({ isMachine }) => isMachine);
  expect(causes(put("a", 2.5), put("a", 1.5))).toEqual([true]);
  expect(causes(put("a", 2.5), put("b", 1.5))).toEqual([false]);
  expect(causes(put("a", 2.5, 51), put("b", 1.5, 30))).toEqual([true]);
  expect(causes(put("a", 1.5, 30), put("b", 2.5, 51))).toEqual([true]);
  expect(causes(put("a", 2.5, 51), put("b", 0.5, 30))).toEqual([false]);
  expect(causes(put("a", 1.5, 51), put("b", 2.5, 30))).toEqual([false]);
});

test("a row with several peers has changed only if its ratio to each peer has changed", () => {
  const rows = (a: number, b: number) =>
    runOf([
      { what: "x", limit: { what: "A", measured: often(1) }, ratio: often(a) },
      { what: "x", limit: { what: "B", measured: often(1) }, ratio: often(b) },
    ]);
  expect(changesOf(rows(1, 1), rows(2, 1))).toEqual([]);
  expect(changesOf(rows(1, 1), rows(2, 4))).toEqual([{ bench: "a", what: "x", times: 3, isMachine: false }]);
  expect(changesOf(runOf([]), rows(2, 4))).toEqual([]);
});
