import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { FreedError } from "../../../src/base/errors.ts";
import { capture } from "../../../src/codec/index.ts";
import type { ObjectRef } from "../../../src/index.ts";
import { Pool, TaskCancelledError, TaskError, task, WorkerDiedError } from "../../../src/tasks/index.ts";
import { cleanUpAfterEach, directory } from "../../store/fresh.ts";
import { scaled } from "../../support/long.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import * as tasks from "../defined.ts";

cleanUpAfterEach();

const CAPACITY_MIB = scaled(24, 64);

describe.each([2, 0])("a pool with %d workers", workers => {
  let pool: Pool;
  beforeAll(async () => {
    pool = await Pool.open(`results-${workers}`, {
      workers,
      capacity: CAPACITY_MIB * 2 ** 20,
      lifetime: "last-close",
      directory,
    });
  });
  afterAll(() => pool.close());

  test("returns a ref for each of several results", async () => {
    const [first, rest] = tasks.split.submit("abc");
    expect(await pool.get(rest)).toBe("bc");
    expect(await pool.get(first)).toBe("a");
    for (const ref of tasks.wrongCount.submit()) await expect(pool.get(ref)).rejects.toThrow(/an array of 2 values/);
  });

  test("gets an array of refs, in order, and fails if one task does", async () => {
    const [first, rest] = tasks.split.submit("abc");
    expect(await pool.get([rest, pool.store.put(1), first])).toEqual(["bc", 1, "a"]);
    expect(await pool.get([])).toEqual([]);
    await expect(pool.get([first, ...tasks.wrongCount.submit()])).rejects.toThrow(TaskError);
  });

  test("unwraps the returned list if the task has `returns: 1`", async () => {
    const sent = task(
      import.meta,
      "sent",
      capture(
        (x: number) => [x],
        () => ({}),
      ) as typeof tasks.wrap.run,
      { returns: 1, code: true },
    );
    expect(await pool.store.get([...tasks.wrap.submit(5), ...sent.submit(6)])).toEqual([5, 6]);
    expect(await pool.map<number, number[]>(tasks.wrap as never, [7])).toEqual([[7]]);
  });

  test("returns as many refs as a call asks for", async () => {
    for (const returns of [1, 3]) {
      const refs = tasks.countTo.with({ returns }).submit(returns);
      expect(await pool.get(refs)).toEqual([0, 1, 2].slice(0, returns));
    }
    expect(await pool.run(tasks.countTo.with({ returns: 2 }), 2)).toEqual([0, 1]);
    expect(await pool.get(tasks.countTo.submit(1))).toEqual([0]);
    await expect(pool.get(tasks.split.with({ returns: 1 as never }).submit("a"))).rejects.toThrow(/an array of 1 /);
    for (const returns of [0, 1.5, 1e9]) expect(() => tasks.countTo.with({ returns })).toThrow(/returns/i);
    expect(() => tasks.numbers.with({ returns: 2 })).toThrow(/cannot use returns/);
  });

  test("passes the `args` of a map after each item, as they were at the call", async () => {
    const pending = tasks.sleep.submit(50);
    expect(await pool.map(tasks.add, [1, pool.store.put(2), 3], { args: [pending], chunk: 2 })).toEqual([51, 52, 53]);
    const [stored, changed] = [pool.store.put(new Map([["a", 1]])), { nested: [pool.store.put(0)], n: 1 }];
    const items = Array.from({ length: 200 }, (_, i) => i);
    const mapped = pool.map(tasks.listOf, items.values(), { args: [stored, changed] });
    stored[Symbol.dispose]();
    changed.n = 2;
    expect(await mapped).toEqual(items.map(i => [i, new Map([["a", 1]]), { nested: [expect.anything()], n: 1 }]));
    await expect(pool.map(tasks.add, [1], { args: [tasks.fail.submit("no model")] })).rejects.toThrow(/no model/);
    await expect(pool.map(tasks.listOf, [1], { args: 1 as never })).rejects.toThrow(/args is not an array/i);
  });

  test("retries only the item of a chunk that fails", async () => {
    using folder = temporaryFolder("chunk");
    const files = ["a", "b", "c"].map(name => join(folder.path, name));
    expect(await pool.map(tasks.flaky, files, { chunk: 3 })).toEqual([2, 2, 2]);
  });

  // In a worker, the import of the module would count.
  if (workers === 0)
    test("does not count the wait for an argument toward a task's run time", async () => {
      const late = tasks.sleep.with({ cpus: 0 }).submit(100);
      expect(await pool.get(tasks.add.with({ timeout: 50 }).submit(late, 1))).toBe(101);
    });

  test("delivers more values of a generator than the store can hold", async () => {
    const frames = scaled(11, 30);
    let count = 0;
    for await (const ref of tasks.frames.submit(frames)) expect((await pool.get(ref))[0]).toBe(count++);
    expect(count).toBe(frames);
  }, 60_000);

  test("delivers the values of a generator while it runs, and the generator stays at most 32 ahead", async () => {
    using folder = temporaryFolder("stream");
    const file = join(folder.path, "made");
    const made = () => (existsSync(file) ? readFileSync(file, "utf8").split("\n").length - 1 : 0);
    const seen: number[] = [];
    const stream = tasks.numbers.submit(200, file);
    for await (const ref of stream) {
      seen.push(await pool.get(ref));
      expect(made()).toBeLessThanOrEqual(seen.length + 33);
    }
    expect(seen).toEqual(Array.from({ length: 200 }, (_, i) => i));
    expect(await pool.get(stream.done)).toBe(200);
  });

  test("lets a generator produce at most two large values ahead of its reader", async () => {
    using folder = temporaryFolder("stream");
    const file = join(folder.path, "made");
    let seen = 0;
    for await (const ref of tasks.largeValues.submit(6, file)) {
      await pool.get(ref);
      seen++;
      await Bun.sleep(20);
      expect(readFileSync(file, "utf8").length).toBeLessThanOrEqual(seen + 2);
    }
    expect(seen).toBe(6);
  });

  test("frees a generator's value when its reader disposes of the ref", async () => {
    const stream = tasks.numbers.submit(20);
    const disposed: ObjectRef[] = [];
    for await (using ref of stream) disposed.push(ref);
    await pool.get(stream.done);
    expect(disposed.map(ref => pool.store.contains(ref))).toEqual(Array(20).fill(false));
  });

  test("ends a generator when its reader stops", async () => {
    using folder = temporaryFolder("stream");
    const file = join(folder.path, "made");
    const stream = tasks.numbers.submit(1_000_000, file);
    for await (const ref of stream) if ((await pool.get(ref)) === 40) break;
    expect(await pool.get(stream.done)).toBeLessThan(100);
  });

  test("runs a task that reads the values of a generator", async () => {
    expect(await pool.get(tasks.totalOf.submit(tasks.numbers.submit(100) as never))).toBe(4950);
  });

  test("gives the values of a generator to one reader, and an error to other readers", async () => {
    const read = async (stream: AsyncIterable<ObjectRef<number>>) => {
      const values: number[] = [];
      for await (const ref of stream) values.push(await pool.get(ref));
      return values;
    };
    const stream = tasks.numbers.submit(3);
    const list = pool.store.put([stream]);
    const [first, second] = await Promise.allSettled([read(stream), read(stream)]);
    expect(first).toEqual({ status: "fulfilled", value: [0, 1, 2] });
    expect(second).toMatchObject({ reason: { message: expect.stringMatching(/This stream already has a reader/) } });
    expect(await read(stream)).toEqual([]);
    const [copy] = await pool.get(list);
    await expect(read(copy!)).rejects.toThrow(/This stream already has a reader/);
  });

  test("throws after the last value of a cancelled generator", async () => {
    const stream = tasks.ticks.with({ timeout: 100 }).submit();
    const seen: number[] = [];
    const read = async () => {
      for await (const ref of stream) seen.push(await pool.get(ref));
    };
    expect(await read().catch(error => error)).toBeInstanceOf(TaskCancelledError);
    expect(seen.length).toBeGreaterThan(1);
    await expect(pool.get(stream.done)).rejects.toThrow(/longer than 100 ms/);
  });

  test("throws a TaskCancelledError for a task that fails because of its signal", async () => {
    const late = tasks.aborted.with({ timeout: 20 }).submit();
    const error = await pool.get(late).catch(error => error);
    expect(error).toBeInstanceOf(TaskCancelledError);
    expect(error.message).toBe('task "aborted" was cancelled: it took longer than 20 ms');
  });

  test("fails only the task whose retryOn throws", async () => {
    await expect(pool.get(tasks.badRetryOn.submit())).rejects.toThrow(/cannot decide/);
    expect(await pool.get(tasks.add.submit(1, 2))).toBe(3);
  });

  test("reports a thrown value that is not an error", async () => {
    await expect(pool.get(tasks.failWith.submit({ status: 404 }))).rejects.toThrow(/status: 404/);
  });

  test("names the task that threw a value with getters that fail", async () => {
    await expect(pool.get(tasks.throwUnreadable.submit("detail"))).rejects.toThrow(
      /"throwUnreadable" failed .*: Error: odd/,
    );
    await expect(pool.get(tasks.throwUnreadable.submit("message"))).rejects.toThrow(/a value that cannot be read/);
    expect(await pool.get(tasks.add.submit(1, 2))).toBe(3);
  });

  test("throws an error without its cause if the cause does not fit into the store", async () => {
    const error = await pool.get(tasks.throwLarge.submit(CAPACITY_MIB * 1_250_000)).catch(error => error);
    expect(error).toBeInstanceOf(TaskError);
    expect(error.message).toMatch(/Error: large$/);
  }, 60_000);

  test("fails a task whose result contains a freed ref", async () => {
    expect(await pool.get(tasks.returnFreed.submit()).catch(error => error.cause)).toBeInstanceOf(FreedError);
  });

  test("throws the error of a generator after its values", async () => {
    const seen: number[] = [];
    const read = async () => {
      for await (const ref of tasks.failingNumbers.submit()) seen.push(await pool.get(ref));
    };
    const error = await read().catch(error => error);
    expect(error).toBeInstanceOf(TaskError);
    expect(error.cause.message).toBe("no more");
    expect(seen).toEqual([1]);
  });

  test("runs functions with the variables that they capture", async () => {
    const factor = 7;
    const times = (x: number) => x * factor;
    const local = task(import.meta, "local", capture(times, () => ({ factor })) as typeof times, { code: true });
    expect(await pool.get(local.submit(6))).toBe(42);
    expect(await pool.map(local, [1, 2, 3], { chunk: 2 })).toEqual([7, 14, 21]);
  });

  test("runs a class with the variables and static fields of each call", async () => {
    let rate = 1;
    class Price {
      static fee = 0;
      of(net: number): number {
        return net * rate + Price.fee;
      }
    }
    const price = new (capture(Price, () => ({ rate })))();
    const run = () => [100 * rate, price.of(100)];
    const both = task(
      import.meta,
      "both",
      capture(run, () => ({ rate, price })),
      { code: true },
    );
    for (rate = 1; rate < 5; rate++, Price.fee++)
      expect(await pool.run(both)).toEqual([100 * rate, 100 * rate + Price.fee]);
  });

  test("keeps a captured ref alive for its calls, retries and chunks", async () => {
    const read = capture(
      (ref: ObjectRef<number>) => Pool.current.get(ref),
      () => ({ Pool }),
    );
    let ref: ObjectRef<number>;
    let runs = 0;
    const add = async (x: number) => {
      if (++runs === 1) throw new RangeError("early");
      return x + (await read(ref));
    };
    capture(add, () => ({ read, ref, runs }));
    const options = {
      code: true,
      retries: 10,
      retryDelay: 1,
      retryOn: (error: unknown) => error instanceof RangeError,
    };
    const adding = task(import.meta, "adding", add, options);
    const isHeld = () => pool.store.objects().some(info => info.ref === `${ref}` && info.thisProcess.hasRefs);
    for (const base of [10, 20]) {
      ref = pool.store.put(base);
      const gate = Promise.withResolvers<number>();
      const mapped = pool.map(
        adding,
        (async function* () {
          yield await gate.promise;
        })(),
      );
      const result = pool.run(adding, 1);
      ref[Symbol.dispose]();
      expect(await result).toBe(base + 1);
      expect(isHeld()).toBe(true);
      gate.resolve(2);
      expect(await mapped).toEqual([base + 2]);
    }
  });

  test("lets go of a captured ref after the call, although the task remains", async () => {
    const all = [];
    for (let i = 0; i < 4; i++) {
      const ref = await pool.store.putAsync(new Uint8Array((CAPACITY_MIB / 3) * 2 ** 20));
      all.push(
        task(
          import.meta,
          "kind",
          capture(
            () => typeof ref,
            () => ({ ref }),
          ),
          { code: true },
        ),
      );
      const result = all[i]!.submit();
      ref[Symbol.dispose]();
      expect(await pool.get(result)).toBe("object");
    }
  });

  test("runs the functions of a loop, which have the same name", async () => {
    const refs = [2, 3].map(factor => {
      const times = (x: number) => x * factor;
      return task(import.meta, "times", capture(times, () => ({ factor })) as typeof times, { code: true }).submit(5);
    });
    expect(await pool.store.get(refs)).toEqual([10, 15]);
  });

  test("retries a function that was sent by value on the errors that its task lists", async () => {
    let runs = 0;
    const count = () => {
      if (++runs < 3) throw new RangeError("early");
      return runs;
    };
    const options = { code: true, retries: 10, retryOn: (error: unknown) => error instanceof RangeError };
    const counting = task(import.meta, "counting", capture(count, () => ({ runs })) as typeof count, options);
    expect(await pool.get(counting.submit())).toBe(3);
  });

  test("counts finished and failed tasks", async () => {
    // A worker reports a task after its result.
    const isQuiet = () => pool.progress().running === 0;
    while (!isQuiet()) await Bun.sleep(1);
    const before = pool.progress();
    await pool.get(tasks.add.submit(1, 2));
    await pool.get(tasks.fail.submit("x")).catch(() => undefined);
    while (!isQuiet()) await Bun.sleep(1);
    const { done, failed, waiting, running } = pool.progress();
    expect([done - before.done, failed - before.failed, waiting, running]).toEqual([2, 1, 0, 0]);
  });
});

test("the death of a worker ends its streams", async () => {
  await using pool = await Pool.open("dying", { workers: 1, capacity: "16MiB", lifetime: "last-close", directory });
  const read = async () => {
    for await (const ref of tasks.dyingNumbers.submit()) await pool.get(ref);
  };
  expect(await read().catch(error => error)).toBeInstanceOf(WorkerDiedError);
});

test("a trace contains the latest task", async () => {
  const start = Date.now();
  await using pool = await Pool.open("trace", { workers: 1, capacity: "16MiB", lifetime: "last-close", directory });
  await pool.get(tasks.sleep.submit(20));
  // A worker reports a task after its result.
  await until(() => pool.progress().done === 1);
  const [event] = pool.trace();
  expect(event).toMatchObject({ name: "sleep", ph: "X", args: { failed: false } });
  expect(event!.dur).toBeGreaterThan(15_000);
  // The time comes from a monotonic clock, which may drift from the time of day.
  expect(event!.ts / 1000).toBeWithin(start - 1000, Date.now() + 1000);
});

test("the arguments of a task leave the store after the task, although its result stays", async () => {
  await using small = await Pool.open("small", { workers: 2, capacity: "32MiB", lifetime: "last-close", directory });
  // Each parameter takes a quarter of the store.
  const sums = Array.from({ length: scaled(10, 20) }, (_, i) => tasks.sum.submit(tasks.fill.submit(1_000_000, i)));
  expect(await small.store.get(sums, { timeout: 15_000 })).toEqual(sums.map((_, i) => i * 1_000_000));
}, 60_000);

test("tasks that free space run first in a full store", async () => {
  await using small = await Pool.open("order", { workers: 2, capacity: "32MiB", lifetime: "last-close", directory });
  const filled = Array.from({ length: scaled(10, 20) }, (_, i) => tasks.fill.submit(1_000_000, i));
  const sums = filled.map(ref => tasks.sum.submit(ref));
  filled.length = 0;
  expect(await small.store.get(sums, { timeout: 15_000 })).toEqual(sums.map((_, i) => i * 1_000_000));
}, 60_000);
