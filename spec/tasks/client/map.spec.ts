import { afterAll, beforeAll, describe, expect, expectTypeOf, test } from "bun:test";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { InvalidArgumentError, StoreDestroyedError } from "../../../src/base/errors.ts";
import { Channel } from "../../../src/channel/index.ts";
import type { ObjectRef } from "../../../src/object/ref.ts";
import { pendingOf } from "../../../src/store/access.ts";
import { Store } from "../../../src/store/store.ts";
import { Pool, TaskCancelledError, TaskError } from "../../../src/tasks/index.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../../store/fresh.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import * as tasks from "../defined.ts";

cleanUpAfterEach();

const open = (workers: number, options = {}) =>
  Pool.open(freshName(), { capacity: "32MiB", lifetime: "last-close", directory, workers, ...options });
const isIdle = (pool: Pool) => pool.progress().running + pool.progress().waiting === 0;
const never = new Promise<never>(() => undefined);

describe("map", () => {
  test("runs all other items while the first one is slow, although their results exceed the store", async () => {
    using folder = temporaryFolder("map");
    const [gate, log] = [join(folder.path, "gate"), join(folder.path, "log")];
    await using pool = await open(2, { capacity: "16MiB" });
    const items = Array.from({ length: 31 }, (_, index) => ({ index, log, gate: index === 0 ? gate : folder.path }));
    const mapped = pool.map(tasks.gatedBytes, items);
    await until(() => existsSync(log) && readFileSync(log).length === 30);
    expect(pool.store.stats().spilledTotal).toBe(0);
    writeFileSync(gate, "");
    expect((await mapped).map(bytes => bytes[0])).toEqual(items.map(({ index }) => index));
  });

  test("runs ready items while earlier ones are pending", async () => {
    using folder = temporaryFolder("map");
    const log = join(folder.path, "log");
    await using pool = await open(2);
    const pending = pendingOf(pool.store).promise();
    const item = (index: number) => ({ index, log, gate: folder.path });
    const mapped = pool.map(tasks.gatedBytes, [...Array(8).fill(pending), item(1), item(2)]);
    await until(() => existsSync(log) && readFileSync(log).length === 2);
    pendingOf(pool.store).fulfil(pending, item(7), true);
    expect((await mapped).map(bytes => bytes[0])).toEqual([...Array(8).fill(7), 1, 2]);
  });

  test("does not pull ahead of an iterator's pending items", async () => {
    await using pool = await open(2);
    const pulled: ObjectRef[] = [];
    function* source() {
      while (pulled.length < 20) yield pulled[pulled.push(pendingOf(pool.store).promise()) - 1] as ObjectRef<number>;
    }
    const stop = new AbortController();
    const mapped = pool.map(tasks.sleep, source(), { signal: stop.signal });
    await pool.run(tasks.add, 1, 2);
    expect(pulled).toHaveLength(4);
    stop.abort();
    await expect(mapped).rejects.toThrow(TaskCancelledError);
  });

  test("captures large waiting items in the store and beyond its share, and frees them after a failure", async () => {
    await using pool = await open(1, { capacity: "16MiB", queue: 1 });
    const items = Array.from({ length: 40 }, (_, i) => new Float64Array(10_000).fill(i));
    const mapped = pool.map(tasks.sum, items);
    expect(pool.store.stats().used).toBeWithin(2 ** 20, 3 * 2 ** 20);
    for (const item of items) item.fill(-1);
    expect(await mapped).toEqual(items.map((_, i) => i * 10_000));
    await expect(pool.map(tasks.unreadable as never, items)).rejects.toThrow(TaskError);
    await until(() => isIdle(pool));
    expect([...pool.store.objects()].filter(({ state, bytes }) => state === "sealed" && bytes > 10_000)).toEqual([]);
  });

  test("fails behind a slow item", async () => {
    using folder = temporaryFolder("map");
    await using pool = await open(2);
    const slow = { index: 0, log: join(folder.path, "log"), gate: join(folder.path, "gate") };
    const failing = { index: 1, log: folder.path, gate: folder.path };
    await expect(pool.map(tasks.gatedBytes, [slow, failing])).rejects.toThrow(/EISDIR/);
  });

  test.each([0, 2])("with %d workers fails while its source is waiting, and closes the source", async workers => {
    await using pool = await open(workers);
    using channel = Channel.open<string>(freshStore(), "items");
    await channel.send("first");
    await expect(pool.map(tasks.fail, channel)).rejects.toThrow(TaskError);
    await channel.send("second");
    expect((await channel[Symbol.asyncIterator]().next()).value).toBe("second");
    await expect(pool.map(tasks.fail, ["first", never] as never)).rejects.toThrow(/first/);
  });

  test("is cancelled by its timeout, also if its tasks ignore that or its source is waiting", async () => {
    await using pool = await open(1);
    await pool.run(tasks.add, 1, 1);
    const error = await pool.map(tasks.sleep, [60_000, 60_000, 60_000], { timeout: 100 }).catch(error => error);
    expect(error).toBeInstanceOf(TaskCancelledError);
    expect(error.message).toMatch(/"sleep".+longer than 100 ms/);
    await until(() => isIdle(pool));
    await expect(pool.map(tasks.sleep, [1, never] as never, { timeout: 10 })).rejects.toThrow(TaskCancelledError);
    expect(await pool.map(tasks.sleep, [1], { timeout: 60_000 })).toEqual([1]);
  });

  test("is cancelled by its signal while it waits for room in the queue, and submits nothing that runs", async () => {
    using folder = temporaryFolder("map");
    const [gate, log] = [join(folder.path, "gate"), join(folder.path, "log")];
    await using pool = await open(1, { queue: 1 });
    const first = tasks.gated.submit(gate, "first");
    const controller = new AbortController();
    const mapped = pool.map(tasks.mark, [log, log], { signal: controller.signal });
    controller.abort();
    await expect(mapped).rejects.toThrow(TaskCancelledError);
    await expect(pool.map(tasks.mark, [log], { signal: controller.signal })).rejects.toThrow(TaskCancelledError);
    writeFileSync(gate, "");
    await pool.get(first);
    expect(await pool.run(tasks.add, 1, 1)).toBe(2);
    expect(existsSync(log)).toBe(false);
  });

  test("applies the options of `with` to each task, and refuses invalid options", async () => {
    await using pool = await open(0);
    await expect(pool.map(tasks.aborted.with({ timeout: 10 }) as never, [1])).rejects.toThrow(/longer than 10 ms/);
    for (const options of [{ timeout: -1 }, { timeout: "1" }, { signal: {} }])
      await expect(pool.map(tasks.sleep, [1], options as never)).rejects.toThrow(InvalidArgumentError);
  });
});

describe("run", () => {
  test.each([1, 0])("with cpus: %d returns while the next task blocks the same worker", async cpus => {
    using folder = temporaryFolder("run");
    const gate = join(folder.path, "gate");
    await using pool = await open(1);
    // After many short tasks, the worker gets several at once and batches its reports.
    await pool.run(tasks.gatedSync, folder.path);
    await Promise.all(Array.from({ length: 200 }, (_, i) => pool.get(tasks.add.submit(i, 1))));
    await until(() => isIdle(pool));
    const quick = pool.run(tasks.add.with({ cpus }), 1, 2);
    const slow = pool.run(tasks.gatedSync, gate);
    expect(await quick).toBe(3);
    writeFileSync(gate, "");
    await slow;
  });

  test("returns the values of calls that waited in the backlog, and rejects them when the pool closes", async () => {
    await using pool = await open(2);
    const indexes = Array.from({ length: 3000 }, (_, i) => i);
    expect(await Promise.all(indexes.map(i => pool.run(tasks.add, i, 0)))).toEqual(indexes);
    const outcomes = Promise.allSettled(indexes.map(() => pool.run(tasks.stubborn)));
    await pool.close({ drain: false });
    expect((await outcomes).filter(({ status }) => status === "rejected")).toHaveLength(indexes.length);
  });

  test("rejects when the store is destroyed while its task runs", async () => {
    await using pool = await open(1);
    await pool.run(tasks.add, 1, 2);
    const running = pool.run(tasks.patient).catch(error => error);
    await until(() => pool.progress().running === 1);
    Store.destroy(pool.store.name, { directory });
    expect(await running).toBeInstanceOf(StoreDestroyedError);
  });

  test("releases the table entries of its calls at once, also of those that are refused", async () => {
    await using pool = await open(1);
    await pool.run(tasks.add, 1, 2);
    await pool.run(tasks.split, "abc");
    await expect(pool.run(tasks.pidWith, new WeakMap())).rejects.toThrow(/WeakMap/);
    await expect(pool.run(tasks.add.with({ cpus: 2 }), 1, 2)).rejects.toThrow(/needs 2 workers/);
    expect([...pool.store.objects()]).toEqual([]);
  });
});

describe.each([0, 2])("run with %d workers", workers => {
  let pool: Pool;
  beforeAll(async () => {
    pool = await open(workers, { queue: 8 });
  });
  afterAll(() => pool.close());

  test("returns the value, with its type", async () => {
    const three = await pool.run(tasks.add, 1, pool.store.put(2));
    const parts = await pool.run(tasks.split, "abc");
    const slept = await pool.run(tasks.sleep.with({ timeout: 60_000 }), 1);
    expect<unknown>([three, parts, slept]).toEqual([3, ["a", "bc"], 1]);
    expectTypeOf(three).toEqualTypeOf<number>();
    expectTypeOf(parts).toEqualTypeOf<string[]>();
    expectTypeOf(slept).toEqualTypeOf<number>();
    // @ts-expect-error: the second argument is a number.
    expect<unknown>(await pool.run(tasks.add, 1, "2")).toBe("12");
  });

  test("rejects with the task's error, and refuses what has no single value", async () => {
    await expect(pool.run(tasks.fail, "no")).rejects.toThrow(TaskError);
    await expect(pool.run(tasks.wrongCount)).rejects.toThrow(/array of 2/);
    await expect(pool.run(tasks.aborted.with({ timeout: 10 }))).rejects.toThrow(TaskCancelledError);
    // @ts-expect-error: the types refuse it too.
    await expect(pool.run(tasks.numbers, 1)).rejects.toThrow(/cannot run the generator "numbers"/);
    await expect(pool.run((() => 1) as never)).rejects.toThrow(InvalidArgumentError);
  });

  test("waits for room in the queue, and leaves nothing in the store", async () => {
    const stored = () => [...pool.store.objects()].filter(({ state }) => state === "sealed").map(({ ref }) => ref);
    const before = new Set(stored());
    const sums = await Promise.all(Array.from({ length: 50 }, (_, i) => pool.run(tasks.add, i, 1)));
    expect(sums).toEqual(Array.from({ length: 50 }, (_, i) => i + 1));
    const rows = await pool.run(tasks.fill, 100_000, 7);
    await pool.run(tasks.split, "abc");
    await pool.run(tasks.fail, "no").catch(() => undefined);
    await until(() => stored().every(ref => before.has(ref)));
    expect(await pool.run(tasks.sum, rows)).toBe(700_000);
  });
});

test.each([false, true])("map never passes on an item that has changed since the call, promises: %p", async isMixed => {
  await using pool = await open(1);
  const items = Array.from({ length: 60 }, () => new Uint8Array(1_000_000));
  const map = () => pool.map(tasks.scribble, isMixed ? [Promise.resolve(items[0]) as never, ...items] : items);
  const copied = map();
  items[10]![0] = 1;
  expect(new Set(await copied)).toEqual(new Set([0]));
  const refused = map();
  items[59]![999_999] = 1;
  await expect(refused).rejects.toThrow(`Item ${isMixed ? 60 : 59} has changed since map was called`);
});
