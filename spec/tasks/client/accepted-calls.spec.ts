/** Closing a pool or disposing of an actor finishes the calls that were accepted, or says how many it has cancelled. */
import { afterAll, describe, expect, test } from "bun:test";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type ConnectedPool, Pool, TaskCancelledError, UnfinishedCallsError } from "../../../src/tasks/index.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { pauseOutsideLock } from "../../support/pause.ts";
import { temporaryFolder } from "../../support/program.ts";
import { ownTimeouts } from "../../support/timeouts.ts";
import { FOREVER_MS, until } from "../../support/until.ts";
import { Clerks, delegate, noteLater, silent } from "../closing-tasks.ts";
import { add, flaky, gated, gatedOnceStarted, numbers, split, ticks, totalOf } from "../defined.ts";

const stores = new TestFolder();
const files = temporaryFolder("accepted");
const directory = stores.path;
const modules = join(import.meta.dir, "..");
const server = await ServeProcess.start(directory, ["--capacity=16MiB", "--workers=1", "--modules", modules]);
// A close that waits for too much makes its test hang.
const patience = ownTimeouts({ closeMs: FOREVER_MS });

afterAll(async () => {
  patience[Symbol.dispose]();
  await server[Symbol.asyncDispose]();
  stores[Symbol.dispose]();
  files[Symbol.dispose]();
});

let fileCount = 0;
const newFile = () => join(files.path, `file-${fileCount++}`);
const notesIn = (file: string) => (existsSync(file) ? readFileSync(file, "utf8").length : 0);
const own = { directory, capacity: "16MiB", lifetime: "last-close" } as const;

const POOLS: [string, (options?: { queue: number }) => Promise<Pool | ConnectedPool>][] = [
  ["a pool with workers", options => Pool.open("own", { ...own, workers: 1, ...options })],
  ["a pool without workers", options => Pool.open("own", { ...own, workers: 0, ...options })],
  ["a server's pool", options => Pool.connect("main", { directory, ...options })],
];

describe.each(POOLS)("%s", (_, open) => {
  test("runs every kind of accepted call before its block ends", async () => {
    const [log, retried] = [newFile(), newFile()];
    const large = new Uint8Array(3_000_000);
    {
      await using _pool = await open();
      const clerk = await Clerks.create({ name: "clerk" });
      for (let i = 0; i < 10; i++) noteLater.submit(log);
      // Most of these are deferred.
      for (let i = 0; i < 8; i++) noteLater.submit(log, 0, large);
      for (let i = 0; i < 8; i++) clerk.call.note(log, 0, large);
      noteLater.submit(log, 0, flaky.submit(retried));
    }
    expect([notesIn(log), notesIn(retried)]).toEqual([27, 3]);
  }, 30_000);

  test.each(["task", "actor"].flatMap(caller => [[caller, {}] as const, [caller, { drain: true }] as const]))(
    "waits for the calls that a finished %s has made, with %j",
    async (caller, options) => {
      const log = newFile();
      await using pool = await open();
      const clerk = await Clerks.create({ name: "clerk" });
      await (caller === "task" ? pool.run(delegate, log, clerk) : clerk.delegate(log));
      await pool.close(options);
      expect(notesIn(log)).toBe(caller === "task" ? 2 : 1);
    },
    30_000,
  );

  test("cancels the calls that wait for a full queue, and keeps the others in order", async () => {
    await using pool = await open({ queue: 1 });
    const [gate, log, controller] = [newFile(), newFile(), new AbortController()];
    const { signal } = controller;
    const first = pool.run(gated, gate, "first");
    const cancelled = Promise.allSettled([
      pool.run(noteLater.with({ signal }), log),
      noteLater
        .with({ signal })
        .submitAsync(log)
        .then(ref => pool.get(ref)),
      pool.map(noteLater as never, [log], { signal }),
      pool.map(noteLater.with({ signal }) as never, [log]),
    ]);
    const order: number[] = [];
    const others = [1, 2, 3].map(i => pool.run(add, i, 0).then(sum => order.push(sum)));
    controller.abort();
    for (const result of await cancelled) expect(result).toMatchObject({ reason: expect.any(TaskCancelledError) });
    writeFileSync(gate, "");
    await Promise.all(others);
    expect([await first, order, notesIn(log)]).toEqual(["first", [1, 2, 3], 0]);
  }, 30_000);

  test("refuses to run a task that is bound to another pool", async () => {
    await using pool = await open();
    await using other = await Pool.open("other", { ...own, workers: 0 });
    await expect(pool.run(add.with({ pool: other }), 1, 2)).rejects.toThrow('"add" is bound to another pool');
    await expect(pool.map(add.with({ pool: other }), [1], { args: [2] })).rejects.toThrow("bound to another pool");
    expect(await pool.run(add.with({ pool }), 1, 2)).toBe(3);
  }, 30_000);

  test("delivers the results that are awaited, and refuses new calls", async () => {
    const pool = await open({ queue: 2 });
    const clerk = await Clerks.create();
    const results = Promise.all([
      pool.get(add.submit(1, 2)),
      pool.store.get([add.submit(2, 2)]),
      pool.run(split, "ab"),
      pool.map(split as never, ["cd"]),
      clerk.note(newFile()),
    ]);
    const closed = pool.close();
    expect(() => add.submit(1, 1)).toThrow("pool is closing");
    await closed;
    expect(pool.store.closed).toBe(true);
    expect<unknown>(await results).toEqual([3, [4], ["a", "b"], [["c", "d"]], undefined]);
  }, 30_000);

  test("cancels the rest at its timeout, closes, and rejects with their number", async () => {
    await using pool = await open({ queue: 3 });
    const clerk = await Clerks.create();
    const gate = newFile();
    const results = Promise.allSettled([clerk.hang(), ...[1, 2, 3, 4, 5].map(() => pool.run(gated, gate, ""))]);
    const error = await pool.close({ timeout: 50 }).catch(error => error);
    writeFileSync(gate, "");
    expect(error).toBeInstanceOf(UnfinishedCallsError);
    expect(error).toMatchObject({ code: "ERR_PLASMID_UNFINISHED_CALLS", count: 6 });
    expect(error.message).toStartWith("6 unfinished calls were cancelled");
    expect(pool.store.closed).toBe(true);
    expect((await results).map(({ status }) => status)).toEqual(Array(6).fill("rejected"));
  }, 30_000);

  test("has a default timeout, and counts packed and deferred calls", async () => {
    using _ = ownTimeouts({ closeMs: 50 });
    const pool = await open();
    const gate = newFile();
    for (let i = 0; i < 1500; i++) gated.submit(gate, "");
    for (let i = 0; i < 5; i++) gated.submit(gate, "x".repeat(3_000_000));
    await expect(pool[Symbol.asyncDispose]()).rejects.toMatchObject({ count: 1505 });
    writeFileSync(gate, "");
  }, 30_000);

  test("cancels at once with drain: false, also during a wait", async () => {
    const pool = await open();
    const [gate, log] = [newFile(), newFile()];
    noteLater.submit(log, 0, gated.submit(gate, ""));
    await Promise.all([pool.close(), pool.close({ drain: false })]);
    writeFileSync(gate, "");
    expect([pool.store.closed, notesIn(log)]).toEqual([true, 0]);
  }, 30_000);

  test("does not wait for cancelled calls", async () => {
    const pool = await open();
    const gate = newFile();
    const clerk = await Clerks.create();
    await expect(clerk.with({ timeout: 20 }).hang()).rejects.toThrow(TaskCancelledError);
    const result = gatedOnceStarted.submit(gate, "");
    const read = pool.get(result).catch(() => "failed");
    await until(() => existsSync(`${gate}.started`));
    pool.cancel(result);
    await pool.close();
    writeFileSync(gate, "");
    expect(await read).toBe("failed");
  }, 30_000);

  test("does not wait for streams that nobody reads", async () => {
    using _ = ownTimeouts({ idleReaderMs: 50 });
    const pool = await open();
    const log = newFile();
    const [left, abandoned, passed] = [ticks.submit(), ticks.submit()[Symbol.asyncIterator](), ticks.submit()];
    for await (const _ of left) break;
    await abandoned.next();
    await pool.run(noteLater, log, 0, passed);
    const unread = [numbers.submit(1000), silent.submit()];
    noteLater.submit(log);
    await pool.close();
    expect([notesIn(log), unread.length, typeof abandoned]).toEqual([2, 2, "object"]);
  }, 30_000);

  test("waits for streams that are being read, here or by a task", async () => {
    using _ = ownTimeouts({ idleReaderMs: FOREVER_MS });
    const pool = await open();
    const read = Array.fromAsync(numbers.submit(40), ref => Bun.sleep(5).then(() => pool.get(ref)));
    const total = pool.run(totalOf, numbers.submit(100));
    await pool.close();
    expect([(await read).length, await total]).toEqual([40, 4950]);
  }, 30_000);

  test("runs a call that takes the count of an unread stream", async () => {
    const pool = await open();
    const stream = numbers.submit(3);
    const result = pool.run(add, stream.done, 1);
    await pool.close();
    expect([await result, typeof stream]).toEqual([4, "object"]);
  }, 30_000);

  test("keeps its store open until it has stopped", async () => {
    await using pool = await open();
    const result = add.submit(1, 2);
    pool.store.close();
    expect(await pool.get(result)).toBe(3);
    await pool.close({ drain: true });
    pool.store.close();
    expect(pool.store.closed).toBe(true);
  }, 30_000);

  test("an actor finishes its calls before its block ends, also across a restart", async () => {
    await using _pool = await open();
    const log = newFile();
    {
      await using clerk = await Clerks.create({ restarts: 1 });
      clerk.die().catch(() => undefined);
      clerk.call.note(log, 1200);
      for (let i = 0; i < 8; i++) clerk.call.note(log, 0, new Uint8Array(3_000_000));
    }
    expect(notesIn(log)).toBe(9);
  }, 30_000);

  test("an actor's disposal rejects with the number of calls that it has cancelled", async () => {
    await using _pool = await open();
    const clerk = await Clerks.create();
    using _ = ownTimeouts({ closeMs: 50 });
    const large = Array.from({ length: 8 }, () => new Uint8Array(3_000_000));
    const results = Promise.allSettled([clerk.hang(), ...large.map(bytes => clerk.note(newFile(), 0, bytes))]);
    await expect(clerk[Symbol.asyncDispose]()).rejects.toMatchObject({ name: "UnfinishedCallsError", count: 9 });
    expect((await results).map(({ status }) => status)).toEqual(Array(9).fill("rejected"));
  }, 30_000);

  test("an actor that disposes of itself, or whose pool closes, does not wait for its calls", async () => {
    const pool = await open();
    const [first, second] = [await Clerks.create(), await Clerks.create()];
    await expect(first.resign(first)).rejects.toThrow("is gone");
    const ends = Promise.allSettled([second.hang(), second[Symbol.asyncDispose]()]);
    await pool.close({ drain: false });
    expect((await ends)[0].status).toBe("rejected");
  }, 30_000);
});

test("a client whose server is paused counts its calls itself", async () => {
  const pool = await Pool.connect("main", { directory });
  pauseOutsideLock(server.child.pid, pool.store);
  try {
    for (let i = 0; i < 3; i++) add.submit(i, i);
    await expect(pool.close({ timeout: 1 })).rejects.toMatchObject({ count: 3 });
  } finally {
    process.kill(server.child.pid, "SIGCONT");
  }
});

test("a client does not wait for the calls of another", async () => {
  const [busy, idle] = [await Pool.connect("main", { directory }), await Pool.connect("main", { directory })];
  const clerk = await Clerks.create({ pool: busy });
  const hanging = clerk.hang().catch(() => "failed");
  expect(await idle.run(add, 1, 2)).toBe(3);
  await idle.close();
  await busy.close({ drain: false });
  expect(await hanging).toBe("failed");
}, 30_000);
