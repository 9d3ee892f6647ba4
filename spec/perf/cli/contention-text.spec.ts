import { expect, test } from "bun:test";
import { contentionText } from "../../../perf/cli/contention-text.ts";
import type { Row, ScalingResult } from "../../../perf/run/row.ts";
import { exactly, sampleOf } from "../../../perf/stats/sample.ts";

const waits = { p50: 200, p999: 1_500, max: 4e6 };
const row = (work: string, count: number, more: Partial<ScalingResult>, judged: Partial<Row> = {}): Row => ({
  what: `${work}: ${count}`,
  unit: "/s",
  measured: sampleOf([1.8e6, 2e6, 2.2e6]),
  crowd: { work, kind: "processes", count, waits, ...more },
  ...judged,
});

test("the text has a line per task and a column per number of processes, and then the standings", () => {
  const text = contentionText([
    { what: "cache line transfer between cores", unit: "ns", measured: exactly(246) },
    row("peek", 1, {}),
    row("peek", 2, { besideOne: exactly(1.25) }, { standing: "below", baseline: 1.8, ratio: exactly(1.25) }),
    row("put", 1, {}, { note: "a busy machine" }),
    row("put", 2, { besideOne: exactly(1.9) }, { standing: "new", ratio: exactly(1.9) }),
  ]);
  const parts = text.split("\n\n").map(part => part.split("\n").map(line => line.split(/ {2,}/)));
  expect(parts[0]).toEqual([["cache line transfer between cores: 246 ns"]]);
  expect(parts[1]).toEqual([["a busy machine"]]);
  expect(parts[2]!.filter((_, i) => i !== 1)).toEqual([
    ["million calls/s in total", "1 process", "2 processes"],
    ["peek", "2.00 ±10%", "2.00 ±10%"],
    ["put", "2.00 ±10%", "2.00 ±10%"],
  ]);
  expect(parts[3]!.filter((_, i) => i !== 1)).toEqual([
    ["speed-up over one process", "2 processes"],
    ["peek", "1.25"],
    ["put", "1.90"],
  ]);
  expect(parts[4]!.at(-1)).toEqual(["put", "1.50 µs", "1.50 µs"]);
  expect(parts[5]!.slice(2)).toEqual([
    ["peek: 2", "1.25", "1.80, BELOW"],
    ["put: 2", "1.90", "new"],
  ]);
});
