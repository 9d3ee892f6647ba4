import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { encode } from "../../../src/codec/index.ts";
import type { ObjectRef } from "../../../src/index.ts";
import { Pool, TaskCancelledError, TaskError } from "../../../src/tasks/index.ts";
import { cleanUpAfterEach, directory, freshStore } from "../../store/fresh.ts";
import { add, Counter, fail, numbers, stubborn } from "../defined.ts";
import * as tasks from "../ref-tasks.ts";

let pool: Pool;
beforeAll(async () => {
  pool = await Pool.open("refs", { workers: 2, capacity: "32MiB", lifetime: "last-close", directory });
});
afterAll(() => pool.close());
cleanUpAfterEach();

const errorOf = (ref: ObjectRef<number>) => pool.get(ref, { timeout: 10_000 }).catch(error => error);

test("tasks and actor definitions can be arguments", async () => {
  const found = tasks.useSent.submit(add, numbers as never, Counter as never);
  expect(await pool.get(found)).toEqual([3, 0, 1, 5]);
});

test("a process without the module of a task can decode the task, and a call says which module to import", () => {
  const program = `import { decode } from ${JSON.stringify(join(root, "src", "codec", "index.ts"))};
    const task = decode(Uint8Array.fromHex("${encode(add).toHex()}"));
    try { task.run(1, 2) } catch (error) { console.log(task.name, error.message) }`;
  const { stdout } = Bun.spawnSync([process.execPath, "-e", program]);
  expect(String(stdout)).toMatch(
    /^add Task "add" is not defined in this process\. Import .*defined\.ts to run it here/,
  );
});

describe("refs", () => {
  test("inside an argument stay refs, even if their results are pending", async () => {
    const soon = tasks.later.submit(50, 7);
    expect(await pool.get(tasks.isRef.submit([soon, 1]))).toEqual([true, false]);
    expect(await pool.get(tasks.readAll.submit({ deep: [soon, pool.store.put(1)] }))).toEqual([7, 1]);
  });

  test("inside a result keep their objects alive after the end of the worker", async () => {
    await using short = await Pool.open("short", {
      workers: 1,
      maxTasksPerWorker: 1,
      capacity: "16MiB",
      lifetime: "last-close",
      directory,
    });
    const [inner] = await short.get(tasks.putHere.submit("made there"));
    await short.get(tasks.increment.submit(1));
    expect(await short.get(inner!)).toBe("made there");
  });

  test("to the results of nested tasks can be returned before those tasks finish", async () => {
    const { result } = await pool.get(tasks.submitLater.submit(3));
    expect(await pool.get(result)).toBe(3);
  });

  test("stay valid after the pool that created their objects has closed", async () => {
    const store = freshStore();
    const own = await Pool.open(store.name, { workers: 1, directory });
    const original = own.store.put("kept");
    const done = store.parse(String(original));
    original[Symbol.dispose]();
    const result = tasks.later.submit(0, 5);
    await own.get(result);
    const kept = store.put([store.parse(String(result)), done]);
    await own.close();
    const [first, second] = (await store.get(kept)) as [ObjectRef<number>, ObjectRef<string>];
    expect(await store.get(first)).toBe(5);
    expect(await store.get(second)).toBe("kept");
  });
});

describe("errors", () => {
  test("keep their name, their fields and their causes", async () => {
    const error = (await errorOf(tasks.throwOwn.submit())) as TaskError;
    expect(error).toBeInstanceOf(TaskError);
    const cause = error.cause as Error;
    expect([cause.name, cause.message]).toEqual(["OwnError", "row 3"]);
    expect(cause).toHaveProperty("place", { row: 3 });
    expect(cause.cause).toBeInstanceOf(RangeError);
    expect(cause.stack).toContain("ref-tasks.ts");
  });

  test("can have a cause of any type", async () => {
    expect((await errorOf(tasks.throwText.submit())).cause).toBe("only a text");
    const { cause } = await errorOf(tasks.throwSocket.submit());
    expect(cause.message).toBe("no answer");
  });

  test("show their public fields but no internal ones when they are printed", async () => {
    const error = await pool.get(fail.submit("x")).catch(error => error);
    expect(Bun.inspect(error)).toContain("ERR_PLASMID_TASK");
    expect(Bun.inspect(error)).not.toContain("plasmid.stored");
  });

  test("pass through a long chain of tasks and name the task that threw", async () => {
    let ref = fail.submit("at the start");
    for (let i = 0; i < 20; i++) ref = i % 2 === 0 ? tasks.increment.submit(ref) : tasks.readInside.submit([ref]);
    const error = await errorOf(ref);
    expect(error).toBeInstanceOf(TaskError);
    expect([error.task, error.cause.message]).toEqual(["fail", "at the start"]);
  });

  test("of cancelled tasks pass through a chain of tasks", async () => {
    const first = stubborn.submit() as ObjectRef<never>;
    const second = tasks.increment.submit(first);
    const third = tasks.readInside.submit([second]);
    await Bun.sleep(50);
    pool.cancel(first);
    pool.cancel(first);
    expect(await errorOf(third)).toBeInstanceOf(TaskCancelledError);
  });
});
