import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { Pool, type TaskError } from "../../../src/tasks/index.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import * as tasks from "../throwing.ts";

// biome-ignore lint/suspicious/noExplicitAny: the tests inspect arbitrary properties
const causeOf = (failing: Promise<unknown>): Promise<any> => failing.catch((error: TaskError) => error.cause);

describe.each(["workers", "inline", "server"])("a thrown error, with %s", kind => {
  const stores = new TestFolder();
  let server: ServeProcess | undefined;
  let pool: Pool | Awaited<ReturnType<typeof Pool.connect>>;
  beforeAll(async () => {
    const directory = stores.path;
    const args = ["--capacity", "16MiB", "--workers", "1", "--modules", join(import.meta.dir, "..")];
    if (kind === "server") server = await ServeProcess.start(directory, args);
    const options = { directory, capacity: "16MiB", workers: kind === "inline" ? 0 : 1 };
    pool = await (server === undefined ? Pool.open("main", options) : Pool.connect("main", { directory }));
  }, 60_000);
  afterAll(async () => {
    await pool.close();
    await server?.[Symbol.asyncDispose]();
    stores[Symbol.dispose]();
  });

  test.each<[string, () => Promise<unknown>]>([
    ["a task that was retried", () => pool.get(tasks.throws.submit())],
    ["a task's argument", () => pool.get(tasks.identity.submit(tasks.throws.submit()))],
    ["map", () => pool.map(tasks.throws, [1, 2], { chunk: 2 })],
    ["a generator", () => Array.fromAsync(tasks.yields.submit(), ref => pool.get(ref))],
    ["a constructor", () => tasks.Throws.create({ args: [true] })],
    ["a method", async () => (await tasks.Throws.create({ args: [false] })).fail()],
  ])(
    "keeps its errors, causes and properties from %s",
    async (_, run) => {
      const error = await causeOf(run());
      expect(error).toBeInstanceOf(AggregateError);
      expect([error.message, { ...error }]).toEqual(["all", { status: 502 }]);
      const [first, second, third] = error.errors;
      expect([first.name, first.code, first.response]).toEqual(["HttpError", "E_HTTP", { status: 503 }]);
      expect(first.cause).toBe(error);
      expect([second instanceof RangeError, second.cause, third]).toEqual([true, { id: 2 }, 3]);
    },
    60_000,
  );

  test("keeps a ref, unless its object is freed", async () => {
    expect(await pool.get((await causeOf(pool.get(tasks.throwsRef.submit(false)))).input)).toBe("kept");
    expect({ ...(await causeOf(pool.get(tasks.throwsRef.submit(true)))) }).toEqual({ status: 400 });
  });
});

test("an error that waits for space keeps the bytes that it was thrown with", async () => {
  using stores = new TestFolder();
  await using pool = await Pool.open("full", { directory: stores.path, capacity: "16MiB", workers: 0 });
  const filler = pool.store.put(new Uint8Array(13e6));
  const failed = tasks.throwsScratch.submit();
  while ((await pool.get(tasks.scratchByte.submit())) !== 2) await Bun.sleep(1);
  pool.store.free(filler);
  expect((await causeOf(pool.get(failed))).bytes[0]).toBe(1);
});
