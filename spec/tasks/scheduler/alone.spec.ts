/** A task that crashes its process takes no waiting task with it. */
import { expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Pool, type PoolOptions, WorkerDiedError } from "../../../src/tasks/index.ts";
import { cleanUpAfterEach, directory, freshName } from "../../store/fresh.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import * as tasks from "../alone-tasks.ts";
import { add, die, pidOf } from "../defined.ts";

cleanUpAfterEach();

const open = (options: PoolOptions = {}) =>
  Pool.open(freshName(), { workers: 1, capacity: "16MiB", lifetime: "last-close", directory, ...options });

/** Opens a pool whose worker is sent many tasks at once. `starts` counts the calls of `waitFor` that have started. */
async function openWarm(options?: PoolOptions) {
  const stack = new AsyncDisposableStack();
  const log = join(stack.use(temporaryFolder("alone")).path, "log");
  const pool = stack.use(await open(options));
  await pool.store.get(Array.from({ length: 500 }, () => add.submit(1, 1)));
  const starts = () => (existsSync(log) ? readFileSync(log, "utf8").split("\n").length - 1 : 0);
  return { pool, log, starts, [Symbol.asyncDispose]: () => stack.disposeAsync() };
}

test.each([
  [1, 1],
  [0, 1],
  [1, 0],
  [0, 0],
])("a parent with cpus: %d catches the crash of its child with cpus: %d", async (cpus, childCpus) => {
  await using pool = await open();
  expect(await pool.run(tasks.catchDeath.with({ cpus }), childCpus)).toBe("WorkerDiedError");
});

test("a prefetched task does not start in a worker whose current task has begun to wait", async () => {
  await using warm = await openWarm();
  const { pool, log } = warm;
  const [waiting, crashing] = [tasks.waitFor.submit("go", log), die.submit()];
  await expect(pool.get(crashing)).rejects.toThrow(WorkerDiedError);
  pool.store.put(1, { name: "go" });
  expect(await pool.get(waiting)).toBeNumber();
});

test("a task whose argument arrives late does not start in a worker where another task is now waiting", async () => {
  await using warm = await openWarm();
  const { pool, log, starts } = warm;
  const argument = pool.store.internals.pending.promise();
  const [crashing, waiting] = [tasks.dieAfter.submit(argument), tasks.waitFor.submit("go", log)];
  await until(() => starts() === 1);
  pool.store.internals.pending.fulfil(argument, 1);
  await expect(pool.get(crashing)).rejects.toThrow(WorkerDiedError);
  pool.store.put(1, { name: "go" });
  expect(await pool.get(waiting)).toBeNumber();
});

test("tasks that wait for their arguments need no extra worker", async () => {
  await using pool = await open();
  const pid = await pool.run(pidOf);
  const [a, b] = [pool.store.internals.pending.promise(), pool.store.internals.pending.promise()];
  const waiting = Array.from({ length: 5 }, () => tasks.pidAfter.submit(a, b));
  const others = Array.from({ length: 5 }, () => tasks.pidAfter.submit(1, 2));
  expect(new Set(await pool.store.get(others))).toEqual(new Set([pid]));
  for (const argument of [a, b]) pool.store.internals.pending.fulfil(argument, 1);
  expect(new Set(await pool.store.get(waiting))).toEqual(new Set([pid]));
});

test("an extra worker retires, and getSync works without one, because its blocked thread could not start it", async () => {
  await using warm = await openWarm({ workers: { min: 1, max: 1, idle: 200 } });
  const { pool, log } = warm;
  const waiting = tasks.waitFor.submit("go", log);
  const extra = await pool.run(pidOf);
  await until(() => !existsSync(`/proc/${extra}`));
  const pid = pool.store.getSync(pidOf.submit(), { timeout: 30_000 });
  pool.store.put(1, { name: "go" });
  expect(await pool.get(waiting)).toBe(pid);
});
