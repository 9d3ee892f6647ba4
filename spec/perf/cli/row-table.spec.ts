import { expect, test } from "bun:test";
import { rowTable } from "../../../perf/cli/row-table.ts";
import { exactly } from "../../../perf/stats/sample.ts";

test('the column "speed-up" shows the ratio to the limit', () => {
  const limit = { what: "a limit", measured: exactly(2) };
  const table = rowTable([{ what: "a row", unit: "ms", measured: exactly(4), limit, ratio: exactly(0.5) }]);
  const [head, , row] = table.split("\n");
  expect(row!.slice(head!.indexOf("speed-up")).trim()).toBe("0.500");
});
