/** What `taskContext()` says about a task's attempt and the units of its resources. */
import { expect, test } from "bun:test";
import { Pool } from "../../../src/tasks/index.ts";
import { MAX_UNITS, Resources } from "../../../src/tasks/state-machine/resources.ts";
import { cleanUpAfterEach, directory, freshName } from "../../store/fresh.ts";
import * as tasks from "../assignment-tasks.ts";

cleanUpAfterEach();

const OPTIONS = { capacity: "16MiB", lifetime: "last-close", directory } as const;
const open = (workers: number) =>
  Pool.open(freshName(), { ...OPTIONS, workers, resources: { gpu: 2, bytes: 2 ** 40 } });
const GPU = { resources: { gpu: 1 } };

test.each([0, 1])("tasks, map items and generators see their attempt and resources with %d workers", async workers => {
  await using pool = await open(workers);
  const onGpu = (attempt: number) => ({ node: undefined, attempt, resources: { gpu: [0] } });
  expect(await pool.run(tasks.report, 1)).toEqual({ node: undefined, attempt: 1, resources: {} });
  expect(await pool.run(tasks.report, 2)).toEqual({ node: undefined, attempt: 2, resources: {} });
  expect(await pool.run(tasks.report.with(GPU), 3)).toEqual(onGpu(3));
  expect(await pool.map(tasks.report.with(GPU), [2, 1, 3], { chunk: 3 })).toEqual([2, 1, 3].map(onGpu));
  expect(await Array.fromAsync(tasks.reportAll.with(GPU).submit(2), ref => pool.get(ref))).toEqual([onGpu(2)]);
  const all = await pool.run(tasks.report.with({ resources: { gpu: 2, bytes: 2 ** 39 } }), 1);
  expect(all.resources).toEqual({ gpu: [0, 1], bytes: [] });
  if (workers > 0) expect(await pool.run(tasks.crashOnce.with(GPU))).toEqual(onGpu(2));
});

test.each([0, 2])("tasks that run at once get different units with %d workers", async workers => {
  await using pool = await open(workers);
  const first = tasks.hold.with(GPU).submit("go");
  expect((await pool.run(tasks.report.with(GPU), 1)).resources).toEqual({ gpu: [1] });
  if (workers === 0) expect((await pool.run(tasks.nest.with(GPU))).resources).toEqual({ gpu: [1] });
  pool.store.put(true, { name: "go" });
  expect(await pool.get(first)).toEqual({ gpu: [0] });
});

test.each([
  ["whole amounts avoid partly used units", 4, [0.5, 2, 1], [[0], [1, 2], [3]]],
  ["fractions go to the fullest unit with room", 3, [0.5, 0.7, 0.3, 0.5], [[0], [1], [1], [0]]],
  ["rounding errors split nothing", 2, Array(20).fill(0.1), [...Array(10).fill([0]), ...Array(10).fill([1])]],
  ["a mixed amount takes both", 3, [0.5, 1.5], [[0], [1, 0]]],
  ["pieces are listed largest first", 2, [0.7, 0.6, 0.7], [[0], [1], [1, 0]]],
  ["the last unit may be a fraction", 1.5, [0.5, 1], [[1], [0]]],
  ["a large total has no units", MAX_UNITS + 1, [1], [[]]],
])("%s", (_, gpu, amounts, expected) => {
  const resources = new Resources({ gpu }, true);
  const jobs = amounts.map((gpu): Parameters<Resources["charge"]>[0] => ({
    call: { options: { idempotent: false, retries: 0, resources: { gpu } } },
  }));
  // The second round finds what the first has released.
  for (let round = 0; round < 2; round++) {
    for (const job of jobs) resources.charge(job, 1);
    expect(jobs.map(({ units }) => units!.gpu)).toEqual(expected);
    for (const job of jobs) resources.charge(job, -1);
  }
});
