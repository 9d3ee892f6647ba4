/** Calls start without the AsyncLocalStorage values of any other code. */
import { expect, test } from "bun:test";
import { Cache } from "../../../src/cache/index.ts";
import { Pool, type PoolOptions } from "../../../src/tasks/index.ts";
import { cleanUpAfterEach, directory, freshName } from "../../store/fresh.ts";
import * as tasks from "../context-tasks.ts";

cleanUpAfterEach();

const OPTIONS = { capacity: "16MiB", lifetime: "last-close", directory } as const;
const open = (options: PoolOptions) => Pool.open(freshName(), { ...OPTIONS, ...options });
const times = <T>(count: number, make: () => T) => Array.from({ length: count }, make);

test.each([0, 1])("tasks, items, generators and actors start in an empty context with %d workers", workers =>
  tasks.request.run("submitter", async () => {
    await using pool = await open({ workers });
    await using actor = await tasks.Reporter.create();
    const found = await Promise.all([
      ...times(50, () => pool.run(tasks.plain)),
      pool.map(tasks.plain, [1, 2, 3, 4], { chunk: 4 }),
      Array.fromAsync(tasks.streamed.submit(), ref => pool.get(ref)),
      ...times(3, () => actor.report()),
    ]);
    expect(new Set(found.flat())).toEqual(new Set(["none"]));
    expect(await pool.store.get(times(2, () => tasks.parent.submit()))).toEqual(times(2, () => ["none", "parent"]));
    expect(tasks.request.getStore()).toBe("submitter");
  }),
);

test("getOrSet reports only true deadlocks, also if a task starts while another computes the value", async () => {
  using cache = Cache.open(freshName(), OPTIONS);
  await using pool = await open({ workers: 1 });
  const place = [cache.name, directory] as const;
  await expect(pool.run(tasks.cached, place, "recursive", true)).rejects.toThrow("asks for the same value");
  for (const key of ["a", "b", "c"]) {
    // After short tasks, a worker is sent several at once. It starts them all while `getSync` blocks the host.
    await pool.store.get(times(500, () => tasks.plain.submit()));
    const refs = times(2, () => tasks.cached.submit(place, key, false));
    try {
      expect(pool.store.getSync(refs[1]!, { timeout: 30_000 })).toBe(1);
    } catch (error) {
      // On a busy machine, no task is short.
      expect(String(error)).toContain("getSync would deadlock");
    }
    expect(await pool.store.get(refs)).toEqual([1, 1]);
  }
});
