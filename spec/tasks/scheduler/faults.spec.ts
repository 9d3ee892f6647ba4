import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { Store } from "../../../src/index.ts";
import {
  ActorDiedError,
  Pool,
  type PoolOptions,
  TaskCancelledError,
  WorkerDiedError,
} from "../../../src/tasks/index.ts";
import { cleanUpAfterEach, directory } from "../../store/fresh.ts";
import { outputOf } from "../../support/child-output.ts";
import { scaled } from "../../support/long.ts";
import { temporaryFolder } from "../../support/program.ts";
import { ownTimeouts } from "../../support/timeouts.ts";
import * as tasks from "../defined.ts";
import { one, settingOf } from "../half-imported.ts";
import { unreached } from "../never-imported.ts";
import { Owner } from "../ref-tasks.ts";

const open = (name: string, options: PoolOptions = {}) =>
  Pool.open(name, { workers: 1, capacity: "16MiB", lifetime: "last-close", directory, ...options });

/** For the tests that need no pool of their own. */
let pool: Pool;
beforeAll(async () => {
  pool = await open("faults");
});
afterAll(() => pool.close());
cleanUpAfterEach();

async function valuesOf<T>(pool: Pool, stream: ReturnType<typeof tasks.numbers.submit>): Promise<T[]> {
  const values: T[] = [];
  for await (const ref of stream) values.push((await pool.get(ref)) as T);
  return values;
}

test("getSync() returns the result of a task in a worker, and throws immediately in a pool without workers", async () => {
  for (const workers of [0, 1]) {
    await using pool = await open(`sync-${workers}`, { workers });
    const ref = tasks.add.submit(1, 2);
    expect(() => pool.store.getSync(ref)).toThrow(/await pool\.get/);
    expect(await pool.get(ref)).toBe(3);
    expect(pool.store.getSync(ref)).toBe(3);
    if (workers === 0) continue;
    while (pool.progress().running > 0) await Bun.sleep(1);
    expect(pool.store.getSync(tasks.add.submit(3, 4))).toBe(7);
  }
});

test("an actor can submit tasks to a pool without workers", async () => {
  await using pool = await open("actor-inline", { workers: 0 });
  await using owner = await Owner.create();
  expect(await owner.addAndIncrement(5)).toBe(6);
  expect(pool.progress().done).toBe(2);
});

test("a pool can close while a task is in an infinite loop", async () => {
  const pool = await open("computes");
  await pool.get(tasks.add.submit(1, 2));
  const result = tasks.spin.submit();
  await Bun.sleep(300);
  await pool.close({ drain: false });
  expect(result).toBeDefined();
}, 60_000);

test("create() rejects if the actor's process dies in the constructor", async () => {
  await expect(tasks.Stillborn.create()).rejects.toThrow(ActorDiedError);
  await tasks.Stillborn.create({ restarts: 1 }).catch(() => undefined);
});

test("a worker is replaced after its last task even if that task is retried", async () => {
  using folder = temporaryFolder("last-task");
  await using pool = await open("last-task", { maxTasksPerWorker: 1 });
  expect(await pool.get(tasks.flaky.submit(join(folder.path, "a")), { timeout: 20_000 })).toBe(2);
}, 60_000);

test("the body of a generator has the context of its task", async () => {
  expect(await valuesOf<string>(pool, tasks.contextName.submit() as never)).toEqual(["contextName"]);
});

test("a cancelled generator ends while it waits for its reader", async () => {
  const stream = tasks.numbers.submit(1000);
  const first = await stream[Symbol.asyncIterator]().next();
  await pool.get(first.value!);
  await Bun.sleep(200);
  pool.cancel(stream.done);
  const error = await pool.get(stream.done, { timeout: 10_000 }).catch(error => error);
  expect(error).toBeInstanceOf(TaskCancelledError);
}, 60_000);

test("a generator that has yielded is not retried, because its reader may have the values", async () => {
  using folder = temporaryFolder("once");
  const stream = tasks.dyingOnce.submit(join(folder.path, "a"));
  await expect(valuesOf(pool, stream as never)).rejects.toThrow(WorkerDiedError);
  await valuesOf(pool, stream as never).catch(() => undefined);
});

test("cancelling a freed result has no effect", async () => {
  expect(await pool.get(tasks.cancelFreed.submit())).toBe("ok");
  expect(await pool.get(tasks.add.submit(1, 1))).toBe(2);
});

test.each([
  ["of another store", "second", directory],
  ["of a store with the same name", "first", join(directory, "other")],
])("actors and streams stay with their pool when a pool %s is opened", async (_, name, folder) => {
  await using first = await open("first");
  const counter = await tasks.Counter.create({ args: [100] });
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  await using _second = await open(name, { directory: folder });
  await using _other = await tasks.Counter.create({ args: [5] });
  expect(await counter.add(1)).toBe(101);
  expect(await valuesOf<number>(first, tasks.numbers.with({ pool: first }).submit(3))).toEqual([0, 1, 2]);
});

test("a task reports why its module could not be imported completely", async () => {
  expect(await pool.get(one.submit())).toBe(1);
  for (let i = 0; i < 2; i++) await expect(pool.get(settingOf.submit())).rejects.toThrow(/there are no settings/);
});

test("a task continues after the reader of its output has exited", async () => {
  // Several times what a pipe holds.
  const lines = scaled(10_000, 100_000);
  const program = [
    process.execPath,
    join(import.meta.dir, "../prints.ts"),
    `prints-${process.pid}`,
    directory,
    `${lines}`,
  ];
  const child = Bun.spawn(["sh", "-c", '"$@" | head -n 1', "sh", ...program], { stdio: ["ignore", "pipe", "pipe"] });
  expect((await outputOf(child)).stderr).toBe(`${lines}\n`);
}, 60_000);

test("an infinite or very long time limit does not cancel a task", async () => {
  const slow = [Number.POSITIVE_INFINITY, 30 * 86_400_000].map(timeoutMs =>
    tasks.sleep.with({ timeout: timeoutMs }).submit(5),
  );
  expect(await pool.store.get(slow)).toEqual([5, 5]);
  expect(() => tasks.sleep.with({ timeout: Number.NaN }).submit(5)).toThrow(/timeout is/);
});

test("a pool without workers can close while a task runs", async () => {
  const pool = await open("inline", { workers: 0, queue: 1 });
  await tasks.sleep.submitAsync(5);
  const last = pool.get(await tasks.sleep.submitAsync(50)).catch(error => error);
  await pool.close({ drain: false });
  expect([await last, pool.store.closed]).toEqual([expect.any(TaskCancelledError), true]);
  // The task finishes after the close, which must cause no unhandled error.
  await Bun.sleep(60);
});

test("a cancelled task that ignores its signal does not delay the next one in a pool without workers", async () => {
  await using pool = await open("stubborn", { workers: 0 });
  const late = pool.get(tasks.stubborn.with({ timeout: 10 }).submit()).catch(error => error);
  const signalled = pool.get(tasks.stubborn.with({ signal: AbortSignal.timeout(10) }).submit()).catch(error => error);
  expect(await pool.get(tasks.add.submit(1, 2))).toBe(3);
  expect(await late).toBeInstanceOf(TaskCancelledError);
  expect(await signalled).toBeInstanceOf(TaskCancelledError);
  expect(pool.progress()).toEqual({ waiting: 0, running: 0, done: 3, failed: 1 });
}, 60_000);

test("an actor finishes its calls before it stops", async () => {
  const results = await (async () => {
    await using counter = await tasks.Counter.create();
    return [counter.call.add(1), counter.call.slowly(2)];
  })();
  expect(await pool.store.get(results)).toEqual([1, 3]);
});

test("a closing pool waits for the last calls of an actor that is already stopping", async () => {
  const pool = await open("ending");
  const counter = await tasks.Counter.create();
  const result = counter.slowly(3);
  const ended = counter[Symbol.asyncDispose]();
  await pool.close();
  expect(await result).toBe(3);
  await ended;
});

test("a task whose module never finishes loading can be cancelled", async () => {
  using _ = ownTimeouts({ importMs: 200 });
  await using pool = await open("never-imported");
  const late = unreached.with({ timeout: 100 }).submit();
  const error = await pool.get(late).catch(error => error);
  expect(error).toBeInstanceOf(TaskCancelledError);
  expect(await pool.get(tasks.add.submit(1, 2))).toBe(3);
}, 60_000);

test("a task that closes its worker's store or sends messages does not harm other tasks", async () => {
  expect(await pool.get(tasks.leaveStore.submit())).toBe(pool.store.name);
  expect(await pool.get(tasks.add.submit(1, 2), { timeout: 10_000 })).toBe(3);
}, 60_000);

test("a pool can close after its store was destroyed", async () => {
  const pool = await open("destroyed");
  const counter = await tasks.Counter.create();
  expect(await counter.add(1)).toBe(1);
  void pool.get(tasks.sleep.submit(60_000)).catch(() => undefined);
  Store.destroy(pool.store.name, { directory });
  await pool.close();
}, 60_000);
