import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { Pool, TaskCancelledError, TaskError, TaskQueueFullError, WorkerDiedError } from "../../src/tasks/index.ts";
import { cleanUpAfterEach, directory } from "../store/fresh.ts";
import { temporaryFolder } from "../support/program.ts";
import { until } from "../support/until.ts";
import * as tasks from "./defined.ts";

cleanUpAfterEach();

describe.each([2, 0])("a pool with %d workers", workers => {
  let pool: Pool;
  beforeAll(async () => {
    pool = await Pool.open(`tasks-${workers}`, { workers, capacity: "64MiB", lifetime: "last-close", directory });
  });
  afterAll(() => pool.close());

  test("returns results by their refs", async () => {
    const ref = tasks.add.submit(2, 3);
    expect(await pool.get(ref)).toBe(5);
  });

  test("replaces refs among the arguments with their values, even if the results are pending", async () => {
    const rows = tasks.fill.submit(100_000, 2);
    expect(await pool.get(tasks.sum.submit(rows))).toBe(200_000);
    expect(await pool.get(tasks.add.submit(pool.store.put(1), tasks.add.submit(2, 3)))).toBe(6);
  });

  test("throws the error of a task at each get, and through chains of tasks", async () => {
    const failed = tasks.fail.submit("too far");
    for (let i = 0; i < 2; i++) {
      const error = await pool.get(failed).catch(error => error);
      expect(error).toBeInstanceOf(TaskError);
      expect(error.task).toBe("fail");
      expect(error.cause).toBeInstanceOf(RangeError);
      expect(error.cause.message).toBe("too far");
    }
    const next = await pool.get(tasks.add.submit(failed, 1)).catch(error => error);
    expect(next).toBeInstanceOf(TaskError);
  });

  test("reports a result that cannot be stored", async () => {
    await expect(pool.get(tasks.unreadable.submit())).rejects.toThrow(/WeakMap/);
  });

  test("runs tasks that wait for other tasks", async () => {
    expect(await pool.get(tasks.depth.submit(20), { timeout: 20_000 })).toBe(20);
  });

  test("maps items in order", async () => {
    const items = Array.from({ length: 50 }, (_, i) => i);
    expect(await pool.map(tasks.sleep, items.slice(0, 5), { chunk: 2 })).toEqual([0, 1, 2, 3, 4]);
  });

  test.each([1, 2, Infinity])("maps the values of refs and of future results, in chunks of %d", async chunk => {
    const items = [pool.store.put(1), 2, tasks.sleep.submit(3), pool.store.put(4), 5];
    expect(await pool.map(tasks.sleep, items, { chunk })).toEqual([1, 2, 3, 4, 5]);
  });

  test("cancels the remaining tasks of a map that fails", async () => {
    const text = pool.store.internals.pending.promise();
    function* items() {
      yield text as never;
      throw new RangeError("no more items");
    }
    const { done } = pool.progress();
    expect(await pool.map(tasks.fail, items()).catch(error => error)).toBeInstanceOf(RangeError);
    while (pool.progress().done === done) await Bun.sleep(1);
    expect(pool.store.contains(text)).toBe(false);
  });

  test("refuses a map without a task, items or a number of items", async () => {
    const calls = [
      () => pool.map((() => 1) as never, [1]),
      () => pool.map(tasks.sleep, 5 as never),
      () => pool.map(tasks.sleep, [1], 2 as never),
      ...[0, -1, 1.5, Number.NaN, "2"].map(chunk => () => pool.map(tasks.sleep, [1], { chunk: chunk as number })),
    ];
    for (const call of calls) await expect(call()).rejects.toMatchObject({ code: "ERR_PLASMID_INVALID" });
  });

  test("yields the refs of finished tasks", async () => {
    const refs = [tasks.sleep.submit(1), tasks.sleep.submit(2)];
    const done: number[] = [];
    for await (const ref of pool.asCompleted(refs)) done.push(await pool.get(ref));
    expect(done.sort()).toEqual([1, 2]);
  });

  test("yields each of many refs once", async () => {
    const refs = Array.from({ length: 2000 }, (_, i) => tasks.add.submit(i, 0));
    const done = new Set<string>();
    let count = 0;
    for await (const ref of pool.asCompleted(refs)) {
      done.add(String(ref));
      count++;
    }
    expect([count, done.size]).toEqual([2000, 2000]);
  });
});

test.each([1, 0])("arguments and results may hold functions if the pool of %d workers allows it", async workers => {
  const name = `functions-${workers}`;
  await using pool = await Pool.open(name, {
    workers,
    code: true,
    capacity: "4MiB",
    lifetime: "last-close",
    directory,
  });
  const run = await pool.get(tasks.twice.submit((x: number) => x * 3));
  expect(run(2)).toBe(18);
});

test("results that a program reads as they arrive may exceed the capacity of the store", async () => {
  await using pool = await Pool.open("arriving", { workers: 2, capacity: "4MiB", lifetime: "last-close", directory });
  const submitAll = () => Array.from({ length: 12 }, (_, i) => tasks.fill.submit(1 << 16, i));
  const found: number[] = [];
  for await (const ref of pool.asCompleted(submitAll())) found.push((await pool.get(ref))[0]!);
  expect(found.sort((a, b) => a - b)).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]);
});

describe("workers", () => {
  test("run tasks in other processes", async () => {
    await using pool = await Pool.open("at-once", { workers: 2, capacity: "16MiB", lifetime: "last-close", directory });
    await pool.get(tasks.add.submit(1, 1));
    const refs = Array.from({ length: 8 }, () => tasks.sleep.submit(50));
    await Promise.all(refs.map(ref => pool.get(ref)));
    const pids = await Promise.all([1, 2, 3, 4].map(() => pool.get(tasks.pidOf.submit())));
    expect(pids).not.toContain(process.pid);
  });

  test("fail their running task when they die, unless the task may be retried", async () => {
    await using pool = await Pool.open("deaths", { workers: 1, capacity: "16MiB", lifetime: "last-close", directory });
    using folder = temporaryFolder("tasks");
    const dead = tasks.die.submit();
    const behind = tasks.add.submit(1, 2);
    await expect(pool.get(dead)).rejects.toThrow(WorkerDiedError);
    expect(await pool.get(behind)).toBe(3);
    expect(await pool.get(tasks.dieOnce.submit(join(folder.path, "a")))).toBe(2);
    expect(await pool.get(tasks.flaky.submit(join(folder.path, "b")))).toBe(2);
  });

  test("stop cancelled tasks", async () => {
    await using pool = await Pool.open("cancel", { workers: 1, capacity: "16MiB", lifetime: "last-close", directory });
    await pool.get(tasks.add.submit(1, 1));
    using folder = temporaryFolder("tasks");
    const started = join(folder.path, "started");
    const running = tasks.patientOnceStarted.submit(started);
    const queued = tasks.add.submit(1, 1);
    await until(() => existsSync(started));
    pool.cancel(queued);
    await expect(pool.get(queued)).rejects.toThrow(TaskCancelledError);
    pool.cancel(running);
    expect(await pool.get(running)).toBe("gave up");
    expect(await pool.get(tasks.submitAborted.submit())).toBe("TaskCancelledError");
    const late = tasks.stubborn.with({ timeout: 50 }).submit();
    await expect(pool.get(late)).rejects.toThrow(TaskCancelledError);
    await pool.get(late).catch(() => undefined);
    expect(await pool.get(tasks.add.submit(4, 4))).toBe(8);
  });

  test("have a limited queue", async () => {
    const options = { workers: 1, queue: 2, capacity: "16MiB", lifetime: "last-close", directory } as const;
    await using pool = await Pool.open("limited", options);
    const first = [tasks.sleep.submit(20), tasks.sleep.submit(1)];
    expect(() => tasks.sleep.submit(1)).toThrow(TaskQueueFullError);
    const third = await tasks.sleep.submitAsync(3);
    expect(await pool.store.get([...first, third])).toEqual([20, 1, 3]);
  });

  test("enforce the queue limit for concurrently waiting calls, even if one is invalid", async () => {
    const options = { workers: 0, queue: 1, capacity: "16MiB", lifetime: "last-close", directory } as const;
    await using pool = await Pool.open("one-by-one", options);
    const calls = [1, new WeakMap() as never, 2, 3].map(async ms => {
      await tasks.sleep.submitAsync(ms);
      const { waiting, running } = pool.progress();
      return waiting + running;
    });
    const counts = await Promise.all(calls.map(call => call.catch(error => error.code)));
    expect(counts).toEqual([1, "ERR_PLASMID_ENCODE", 1, 1]);
  });
});
