import { expect, test } from "bun:test";
import { graphOf, idealMs, SHAPES } from "../../../perf/tasks/graphs.ts";

test.each([1, 4, 16])("the ideal times of the graphs with %d workers are the sums of their stages", workers => {
  const times = Object.values(SHAPES).map(shape => idealMs(graphOf(shape, workers), workers));
  expect(times).toEqual([8 * 40, 100 + 4 * 50, 30 + 5 * 60, 3 * 100, 6 * 50, 2 * 150, 11 * 30]);
});

test("a task waits for its slowest input and for a worker, and older tasks go first", () => {
  const tasks = graphOf(add => [add(1, add(5), add(20)), add(7), add(30)], 0);
  expect([1, 2, 4].map(workers => idealMs(tasks, workers))).toEqual([63, 42, 30]);
});
