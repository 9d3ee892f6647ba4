import { afterAll, expect, test } from "bun:test";
import { join } from "node:path";
import { Preemptions } from "../../../perf/contention/preemptions.ts";
import { StepLog } from "../../../perf/contention/step-log.ts";
import { temporaryFolder } from "../../support/program.ts";

const directory = temporaryFolder("preemptions");
afterAll(() => directory[Symbol.dispose]());

/** Returns the log of a window that starts at 100 ns, with a step every 10 ns. The wait of each step is its number. */
function logOf(steps: number): StepLog {
  const log = new StepLog();
  log.start(100);
  for (let i = 1; i <= steps; i++) log.add(100 + 10 * i, i);
  return log;
}

test("a step counts only if it ends within the window and no thread was preempted during it", () => {
  expect(logOf(10).count([], 200)).toMatchObject({ steps: 10, ns: 100 });
  expect(logOf(10).count([], 195)).toMatchObject({ steps: 9, ns: 90 });
  // The first absence is within a step, and the others overlap each other.
  const preemptions = [
    { from: 112, to: 118 },
    { from: 140, to: 165 },
    { from: 145, to: 150 },
  ];
  const { steps, ns, waits } = logOf(10).count(preemptions, 200);
  expect([steps, ns, waits.max]).toEqual([6, 60, 10]);
  expect(logOf(10).count([{ from: 0, to: 500 }], 200)).toMatchObject({ steps: 0, ns: 0 });
});

test("a thread sees the preemptions of the other threads until they are cleared", () => {
  const path = join(directory.path, "preemptions");
  const [mine, theirs] = [Preemptions.create(path, 3), new Preemptions(path)];
  theirs.add(2, { from: 5, to: 6 });
  theirs.add(1, { from: 3, to: 4 });
  mine.add(0, { from: 4, to: 9 });
  expect(mine.of([0, 2])).toEqual([
    { from: 4, to: 9 },
    { from: 5, to: 6 },
  ]);
  theirs.clear(2);
  expect(mine.of([0, 1, 2]).map(({ from }) => from)).toEqual([3, 4]);
});
