import { expect, test } from "bun:test";
import { rowTable } from "../../../perf/cli/row-table.ts";
import { latencyOf } from "../../../perf/run/call-costs.ts";
import { exactly } from "../../../perf/stats/sample.ts";

test('the column "speed-up" shows the ratio to the limit', () => {
  const limit = { what: "a limit", measured: exactly(2) };
  const table = rowTable([{ what: "a row", unit: "ms", measured: exactly(4), limit, ratio: exactly(0.5) }]);
  const [head, , row] = table.split("\n");
  expect(row!.slice(head!.indexOf("speed-up")).trim()).toBe("0.500");
});

test("the costs of a call are below its row, with p99 only if there are enough calls", () => {
  const ns = Array.from({ length: 101 }, (_, i) => i * 1000);
  const calls = { own: { ...latencyOf(ns), cpuNs: 7000 }, peer: { ...latencyOf(ns.slice(90)), cpuNs: 9000 } };
  const limit = { what: "a peer", measured: exactly(2) };
  const table = rowTable([{ what: "a row", unit: "/s", measured: exactly(4), limit, calls }]);
  expect(table).toEndWith("per call: median 50.0 µs, p99 99.0 µs, CPU 7.00 µs; a peer: CPU 9.00 µs");
});
