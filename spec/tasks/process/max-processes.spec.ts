import { expect, test } from "bun:test";
import { Pool, type PoolOptions } from "../../../src/tasks/index.ts";
import { pidsOfTree } from "../tree-tasks.ts";

const open = (options: PoolOptions) =>
  Pool.open(`max-processes-${process.pid}`, { capacity: "8MiB", lifetime: "last-close", ...options });

test.each([{}, { timeout: 60_000 }])(
  "nested tasks with %j share workers once the process limit is reached",
  async options => {
    await using pool = await open({ workers: 2, maxProcesses: 3 });
    const pids = await pool.store.get([1, 2, 3, 4].map(() => pidsOfTree.with(options).submit(4)));
    expect(pids.flat()).toHaveLength(4 * 31);
    expect(new Set(pids.flat()).size).toBeLessThanOrEqual(3);
  },
);

test("tasks that block in getSync exceed the limit instead of deadlocking", async () => {
  await using pool = await open({ maxProcesses: 1 });
  expect(pool.workers).toBe(1);
  expect(await pool.run(pidsOfTree, 1, true)).toHaveLength(3);
});

test.each([0, 1, 2.5, "4"])("a limit of %p is refused for 2 workers", async maxProcesses => {
  await expect(open({ workers: 2, maxProcesses: maxProcesses as number })).rejects.toMatchObject({
    code: "ERR_PLASMID_INVALID",
    message: expect.stringContaining("maxProcesses"),
  });
});
