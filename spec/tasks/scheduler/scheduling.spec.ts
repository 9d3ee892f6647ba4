import { expect, test } from "bun:test";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { InvalidArgumentError } from "../../../src/base/errors.ts";
import { Pool, type PoolOptions, WorkerDiedError } from "../../../src/tasks/index.ts";
import { cleanUpAfterEach, directory } from "../../store/fresh.ts";
import { holdClock } from "../../support/held-timers.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import * as tasks from "../defined.ts";
import { unreachable } from "../ends-its-process.ts";

cleanUpAfterEach();

const open = (name: string, options: PoolOptions) =>
  Pool.open(name, { capacity: "32MiB", lifetime: "last-close", directory, ...options });

/** Returns the largest number of spans that overlap. */
function mostAtOnce(spans: readonly (readonly [number, number])[]): number {
  return Math.max(...spans.map(([from]) => spans.filter(([start, end]) => start <= from && from < end).length));
}

test("a task that needs two workers runs alone in a pool of two", async () => {
  await using pool = await open("cpus", { workers: 2 });
  const wide = [1, 2].map(() => tasks.span.with({ cpus: 2 }).submit(30));
  const narrow = [1, 2, 3, 4].map(() => tasks.span.submit(10));
  const spans = await pool.store.get([...wide, ...narrow]);
  for (const [from, end] of spans.slice(0, 2)) {
    const others = spans.filter(([start, stop]) => start < end && from < stop);
    expect(others).toHaveLength(1);
  }
  expect(() => tasks.span.with({ cpus: 3 }).submit(1)).toThrow(InvalidArgumentError);
});

test("tasks with `cpus: 0` need no worker", async () => {
  await using pool = await open("light", { workers: 1 });
  using folder = temporaryFolder("light");
  const gates = [1, 2, 3, 4, 5].map(i => join(folder.path, `${i}`));
  const refs = gates.map(gate => tasks.gatedOnceStarted.with({ cpus: 0 }).submit(gate, gate));
  await until(() => gates.every(gate => existsSync(`${gate}.started`)));
  for (const gate of gates) writeFileSync(gate, "");
  expect(await pool.store.get(refs)).toEqual(gates);
});

test("a task can wait for tasks that need no worker", async () => {
  await using pool = await open("nested", { workers: 1 });
  expect(await pool.get(tasks.waitForLight.submit(5), { timeout: 10_000 })).toEqual([0, 1, 2, 3, 4]);
});

test("an invalid amount of a resource is refused", async () => {
  for (const gpu of [-1, Number.NaN, "1" as never])
    await expect(Pool.open("amounts", { workers: 1, resources: { gpu }, directory })).rejects.toThrow(/of "gpu"/);
});

test("tasks share the amount of a named resource", async () => {
  await using pool = await open("resources", { workers: 2, resources: { gpu: 1 } });
  const refs = [1, 2, 3].map(() => tasks.span.with({ resources: { gpu: 1 } }).submit(10));
  expect(mostAtOnce(await pool.store.get(refs))).toBe(1);
  // Neither task ends before the other one has started.
  using folder = temporaryFolder("halves");
  const meeting = { file: join(folder.path, "pids"), count: 2 };
  const halves = [1, 2].map(() => tasks.meet.with({ resources: { gpu: 0.5 } }).submit(meeting));
  expect(new Set(await pool.store.get(halves, { timeout: 30_000 })).size).toBe(2);
  expect(() => tasks.span.with({ resources: { tpu: 1 } }).submit(1)).toThrow(/the pool has 0/);
});

test("a resource is fully available again after tasks have used fractions of it", async () => {
  await using pool = await open("fractions", { workers: 1, resources: { gpu: 1 } });
  const sleep = (gpu: number, ms: number) => tasks.sleep.with({ cpus: 0, resources: { gpu } }).submit(ms);
  await pool.store.get([sleep(0.3, 1), sleep(0.1, 50)]);
  expect(await pool.get(sleep(1, 1))).toBe(1);
});

test("a task acquires its resources only once its arguments are ready", async () => {
  await using pool = await open("chain", { workers: 1, resources: { gpu: 1 } });
  const add = (gpu: number) => tasks.add.with({ resources: { gpu } });
  const half = add(0.5).submit(add(1).submit(1, 1), 1);
  const [dropped, last] = [add(1).submit(half, 1), add(1).submit(half, 1)];
  pool.cancel(dropped);
  expect(await pool.get(last)).toBe(4);
  await expect(pool.get(dropped)).rejects.toThrow(/cancelled/);
  await expect(pool.get(add(1).submit(tasks.fail.submit("early"), 1))).rejects.toThrow(/early/);
});

test("short tasks do not wait behind a long one while another worker is idle", async () => {
  await using pool = await open("long", { workers: 2 });
  // Workers get many short tasks at once.
  for (let i = 0; i < 5; i++) await pool.store.get(Array.from({ length: 500 }, () => tasks.add.submit(i, 1)));
  using folder = temporaryFolder("long");
  const gate = join(folder.path, "gate");
  const long = tasks.gatedSync.submit(gate);
  const short = Array.from({ length: 60 }, () => tasks.add.submit(1, 2));
  const first = await pool.store.wait([long, ...short], { count: 60, timeout: 30_000 });
  expect(first.pending).toEqual([long]);
  writeFileSync(gate, "");
  await pool.get(long);
});

test("a tree of nested tasks finishes among thousands of other tasks", async () => {
  await using pool = await open("tree", { workers: 2 });
  const others = Array.from({ length: 2000 }, (_, i) => tasks.add.submit(i, 1));
  expect(await pool.get(tasks.tree.submit(6), { timeout: 30_000 })).toBe(64);
  expect((await pool.store.get(others)).at(-1)).toBe(2000);
});

test("a task that blocks its thread until another task is done gets the result", async () => {
  await using pool = await open("blocking", { workers: 1 });
  expect(await pool.get(tasks.blocking.submit(4))).toBe(4);
  // The workers that replaced the blocked ones end.
  const pids = new Set<number>();
  for (let i = 0; i < 30; i++) pids.add(await pool.get(tasks.pidOf.submit()));
  expect(pids.size).toBeLessThanOrEqual(5);
}, 60_000);

test("a worker is replaced after its maximum number of tasks", async () => {
  await using pool = await open("replaced", { workers: 1, maxTasksPerWorker: 3 });
  // Otherwise the host takes tasks back from a retiring worker that is silent for 10 ms.
  using _clock = holdClock();
  const pids = await pool.store.get(Array.from({ length: 9 }, () => tasks.pidOf.submit()));
  expect(new Set(pids).size).toBe(3);
});

test("a worker that uses too much memory is replaced", async () => {
  await using pool = await open("memory", { workers: 1, maxMemory: 1 });
  const first = await pool.get(tasks.busy.submit(1));
  // A worker reports a task, and its memory, after the result.
  await until(() => pool.progress().done === 1);
  expect(await pool.get(tasks.busy.submit(1))).not.toBe(first);
});

test("a module that kills its workers fails only its own tasks", async () => {
  await using pool = await open("imports", { workers: 1 });
  const failed = Array.from({ length: 20 }, () => unreachable.submit());
  const other = tasks.add.submit(1, 2);
  for (const ref of failed) {
    const error = await pool.get(ref).catch(error => error);
    expect(error).toBeInstanceOf(WorkerDiedError);
    expect(error.message).toContain("ends-its-process.ts");
  }
  expect(await pool.get(other)).toBe(3);
});
