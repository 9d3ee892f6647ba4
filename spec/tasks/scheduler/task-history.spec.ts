import { expect, test } from "bun:test";
import { TaskHistory } from "../../../src/tasks/scheduler/task-history.ts";

test("the variants of a task share their counts, and the names that clients choose are bounded", () => {
  const history = new TaskHistory(0);
  const count = (task: string) => history.countMethod({ task, outcome: "done", pid: 0 });
  count("x".repeat(1000));
  for (let i = 0; i < 300; i++)
    for (const task of [`add#variant-${String(i).padStart(16, "0")}`, `name ${i}`]) count(task);
  expect(history.totals.size).toBe(256);
  expect(history.totals.get("add")!.done).toBe(300);
  expect(history.totals.get("(other)")!.done).toBe(1 + 300 - 254);
});
