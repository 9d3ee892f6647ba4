import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ActorDiedError, Pool, TaskError } from "../../../src/tasks/index.ts";
import { cleanUpAfterEach, directory } from "../../store/fresh.ts";
import { temporaryFolder } from "../../support/program.ts";
import { callMany, increment, Log, later, Owner } from "../ref-tasks.ts";

cleanUpAfterEach();
// Each actor is a process, which starts slowly while other tests run.
setDefaultTimeout(60_000);

let pool: Pool;
beforeAll(async () => {
  pool = await Pool.open("callers", { workers: 2, capacity: "32MiB", lifetime: "last-close", directory });
});
afterAll(() => pool.close());

test("the calls of each caller keep their order among many callers", async () => {
  await using log = await Log.create();
  const names = ["a", "b", "c", "d", "e", "f"];
  const callers = names.map(name => callMany.submit(log, name, 200));
  await Promise.all(Array.from({ length: 200 }, (_, i) => log.add(`main ${i}`)));
  await pool.store.get(callers);
  const lines = await log.lines();
  expect(lines).toHaveLength(1400);
  for (const name of [...names, "main"]) {
    const own = lines.filter(line => line.startsWith(`${name} `));
    expect(own).toEqual(Array.from({ length: 200 }, (_, i) => `${name} ${i}`));
  }
});

test("a call that waits for its argument keeps its place in the order", async () => {
  await using log = await Log.create();
  const text = pool.store.internals.pending.promise();
  const refs = [log.call.add("first"), log.call.add(text as never), log.call.add("third")];
  await Bun.sleep(50);
  pool.store.internals.pending.fulfil(text, "second");
  await pool.store.get(refs);
  expect(await log.lines()).toEqual(["first", "second", "third"]);
});

test("a restarted actor runs each pending call once and in order", async () => {
  using folder = temporaryFolder("restarts");
  const file = join(folder.path, "log");
  await using log = await Log.create({ args: [file], restarts: 3 });
  const texts: string[] = [];
  const outcomes: Promise<unknown>[] = [];
  for (let i = 0; i < 60; i++) {
    const isDeath = i % 20 === 10;
    if (!isDeath) texts.push(`${i}`);
    outcomes.push((isDeath ? log.die() : log.add(`${i}`)).catch(error => error));
  }
  const results = await Promise.all(outcomes);
  const failed = results.flatMap((result, i) => (result instanceof ActorDiedError ? [i] : []));
  expect(failed).toEqual([10, 30, 50]);
  expect(readFileSync(file, "utf8").trimEnd().split("\n")).toEqual(texts);
});

test("async methods run concurrently up to the limit `concurrency`", async () => {
  await using log = await Log.create({ concurrency: 10 });
  expect(Math.max(...(await Promise.all(Array.from({ length: 50 }, () => log.meet(10)))))).toBe(10);
});

test("an error of a method reaches its caller, and the actor keeps running", async () => {
  await using log = await Log.create();
  const error = await log.throwOwn().catch(error => error);
  expect(error).toBeInstanceOf(TaskError);
  expect([error.task, error.cause.name]).toEqual(["Log.throwOwn", "OwnError"]);
  expect(await log.add("still there")).toBe(1);
});

test("an actor can use other actors and return them", async () => {
  await using log = await Log.create();
  await using owner = await Owner.create({ args: [log] });
  expect(await owner.add("by the owner")).toBe(1);
  expect(await log.lines()).toEqual(["by the owner"]);
  await using parent = await Owner.create();
  await parent.add("by the parent");
  const given = await parent.log();
  expect(await given.add("by the main program")).toBe(2);
  // The creator of this actor was another actor, whose proxy is one of two.
  Bun.gc(true);
  await Bun.sleep(600);
  expect(await given.lines()).toHaveLength(2);
});

test("an actor can receive results of tasks, submit tasks and pass its results to tasks", async () => {
  await using owner = await Owner.create();
  const result = owner.call.addAndIncrement(later.submit(20, 5));
  expect(await pool.get(increment.submit(result))).toBe(7);
});
