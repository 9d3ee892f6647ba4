/** A graph of tasks uses all workers of its pool, and no more. */
import { afterAll, describe, expect, test } from "bun:test";
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ObjectRef } from "../../../src/index.ts";
import { Pool, type PoolOptions, TaskCancelledError } from "../../../src/tasks/index.ts";
import { cleanUpAfterEach, directory } from "../../store/fresh.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import { Journal } from "../actor-classes.ts";
import { add } from "../defined.ts";
import { leaveWait, poll, resume, step, tree, waitForGate } from "../slot-tasks.ts";

cleanUpAfterEach();

const folder = temporaryFolder("slots");
afterAll(() => folder[Symbol.dispose]());
const file = join(folder.path, "log");
const lines = () => readFileSync(file, "utf8").split("\n").slice(0, -1);
const starts = () => lines().flatMap(line => (line.startsWith("+") ? line.slice(1) : []));

function open(workers: number, options: PoolOptions = {}): Promise<Pool> {
  writeFileSync(file, "");
  return Pool.open("slots", { workers, capacity: "16MiB", lifetime: "last-close", directory, ...options });
}

test("the tasks that need one pending result use all workers", async () => {
  await using pool = await open(3);
  const data = step.submit(file, "data", 50);
  // Each ends only once the last of its three has started.
  const refs = Array.from({ length: 12 }, (_, i) => step.submit(file, `${i}`, `+${i - (i % 3) + 2}`, data));
  expect(await pool.get(refs)).toHaveLength(12);
});

test.each([0, 1])("with %d workers, the oldest ready task starts first", async workers => {
  await using pool = await open(workers);
  const chain = ["b", "c"].reduce((last, name) => step.submit(file, name, 15, last), step.submit(file, "a", 15));
  await pool.get([chain, step.submit(file, "d", 15), step.submit(file, "e", 15)]);
  expect(starts()).toEqual(["a", "b", "c", "d", "e"]);
});

test.each([true, false])("a task fails without waiting for its other arguments (failed before: %p)", async isEarly => {
  await using pool = await open(2);
  const slow = step.submit(file, "slow", "go");
  const doomed = step.submit(file, "doomed", 0, slow);
  if (isEarly) pool.cancel(doomed);
  const results = [step.submit(file, "one", 0, doomed, slow), step.submit(file, "other", 0, slow, doomed)];
  pool.cancel(doomed);
  for (const result of results) await expect(pool.get(result)).rejects.toThrow(TaskCancelledError);
  appendFileSync(file, "go\n");
  await pool.get(slow);
  expect(starts()).toEqual(["slow"]);
});

test.each(["a task", "an actor"])(
  "a task fails with an actor's call while %s is busy with another argument",
  async kind => {
    await using pool = await open(2);
    await using busy = await Journal.create({ args: [file] });
    await using failing = await Journal.create({ args: [file] });
    const gate = join(folder.path, kind);
    const slow = kind === "a task" ? step.submit(file, "slow", "go") : busy.call.block(gate);
    const doomed = failing.call.listen();
    const results = [step.submit(file, "one", 0, doomed, slow), step.submit(file, "other", 0, slow, doomed)];
    await until(() => lines().includes("listening"));
    pool.cancel(doomed);
    for (const result of results) await expect(pool.get(result)).rejects.toThrow(TaskCancelledError);
    appendFileSync(file, "go\n");
    writeFileSync(gate, "");
    await pool.get<unknown>(slow);
  },
);

test("a task starts although it reached the host before the producer of its first argument", async () => {
  await using pool = await open(2, { capacity: "8MiB" });
  const last = step.submit(file, "last", "+9");
  // The later ones are deferred, and still queued or running when `last` ends.
  const parts = Array.from({ length: 24 }, (_, i) => step.submit(file, `${i}`, 15, new Uint8Array(300_000)));
  expect(await pool.get(parts.map(part => step.submit(file, "both", 0, part, last)))).toHaveLength(24);
});

test("getSync returns the end of a long chain", async () => {
  await using pool = await open(1);
  await pool.run(add, 1, 1);
  let sum: ObjectRef<number> = add.submit(0, 0);
  for (let i = 0; i < 200; i++) sum = add.submit(sum, 1);
  expect(pool.store.getSync(sum)).toBe(200);
});

describe("no task starts while `workers` compute", () => {
  test("in a tree of subtasks that share workers", async () => {
    await using pool = await open(2, { maxProcesses: 5 });
    await pool.run(tree, file, 5);
    let count = 0;
    expect(Math.max(...lines().map(line => (count += line.startsWith("+") ? 1 : -1)))).toBeLessThanOrEqual(2);
    expect(starts()).toHaveLength(32);
  });

  async function expectToWaitFor(pool: Pool, name: string, meanwhile?: () => Promise<unknown>): Promise<void> {
    await until(() => starts().includes(name));
    const next = step.submit(file, "next", 0);
    await meanwhile?.();
    await Bun.sleep(300);
    appendFileSync(file, "go\n");
    await pool.get(next);
    expect(lines().slice(-4)).toEqual(["go", `-${name}`, "+next", "-next"]);
  }

  test.each([false, true])("if one has resumed (with another wait pending: %p)", async keepsWaiting => {
    await using pool = await open(1);
    resume.submit(file, keepsWaiting);
    await expectToWaitFor(pool, "parent");
  });

  test("if blocked tasks that share its worker end together", async () => {
    await using pool = await open(1, { maxProcesses: 2 });
    const blocked: Promise<void>[] = [];
    const block = async () => {
      blocked.push(pool.run(waitForGate, file));
      await until(() => lines().length === blocked.length);
    };
    await block();
    // A call of another task starts the second worker. Then each worker gets at least two blocked tasks.
    await pool.run(add, 1, 1);
    const countsByWorker = () => [...Map.groupBy(lines(), pid => pid).values()].map(({ length }) => length);
    while (countsByWorker().filter(count => count >= 2).length < 2) await block();
    poll.submit(file);
    await expectToWaitFor(pool, "poll", () => {
      pool.store.put(true, { name: "gate" });
      return Promise.all(blocked);
    });
  });

  test("if an earlier task has left a wait behind", async () => {
    await using pool = await open(1);
    await pool.run(leaveWait);
    poll.submit(file);
    await expectToWaitFor(pool, "poll");
  });
});
