import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { type ConnectedPool, Pool, TaskCancelledError } from "../../../src/tasks/index.ts";
import { MAX_PAUSE_MS } from "../../../src/tasks/timeouts.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { scaled } from "../../support/long.ts";
import { ownTimeouts, timeoutsEnv } from "../../support/timeouts.ts";
import { FOREVER_MS, until } from "../../support/until.ts";
import { add } from "../defined.ts";
import { afterName, counted, LEAF_BYTES, lastOf, leaf, meeting, merge, number } from "../reduction-tasks.ts";
import { fold, leaves, reduce, reduceWaiting, reductions, sumBelow } from "../reductions.ts";

/** The leaves take two or four times the capacity of the store. */
const COUNT = scaled(128, 256);
const folder = new TestFolder();
const directory = folder.path;
const open = (name: string, workers: number, queue?: number) =>
  Pool.open(name, { workers, capacity: "16MiB", lifetime: "last-close", directory, ...(queue && { queue }) });

let server: ServeProcess;
beforeAll(async () => {
  const modules = join(root, "spec", "tasks");
  const args = ["--capacity", "16MiB", "--workers", "2", "--modules", modules];
  // On a busy machine, this process may be silent for a while in the middle of a submission.
  server = await ServeProcess.start(directory, args, timeoutsEnv({ quietCallerMs: 5000 }));
});
afterAll(async () => {
  await server[Symbol.asyncDispose]();
  folder[Symbol.dispose]();
});

describe.each([
  ["an embedded pool", false, (queue?: number) => open("embedded", 2, queue)],
  ["a pool without workers", scaled(true, false), (queue?: number) => open("inline", 0, queue)],
  [
    "a server's pool",
    scaled(true, false),
    (queue?: number) => Pool.connect("main", { directory, ...(queue && { queue }) }),
  ],
])("in %s", (_, isSample, start) => {
  describe("whose workers are sent many tasks in advance", () => {
    let pool: Pool | ConnectedPool;
    beforeAll(async () => {
      pool = await start();
    });
    afterAll(() => pool.close());

    test.each(reductions(isSample))(
      "%s may be larger than the store",
      async (_, run) => {
        await pool.store.get(Array.from({ length: 300 }, (_, i) => number.submit(i)));
        expect(await run(pool, COUNT)).toBe(sumBelow(COUNT));
      },
      60_000,
    );
  });

  test("a tree may have more leaves than the queue accepts", async () => {
    await using pool = await start(64);
    expect(await pool.get(await reduceWaiting(COUNT))).toBe(sumBelow(COUNT));
  }, 60_000);
});

test("independent tasks with large results start by priority, then in order", async () => {
  await using pool = await open("in-order", 1);
  const results = Array.from({ length: 100 }, (_, i) => counted.with({ priority: Number(i >= 90) }).submit());
  results.unshift(...results.splice(90));
  const starts: number[] = [];
  while (results.length > 0) starts.push((await pool.get(results.shift()!))[0]!);
  expect(starts).toEqual(starts.map((_, i) => i));
}, 60_000);

test.each([
  ["16MiB", false],
  ["16MiB", true],
  ["512MiB", false],
])(
  "in a store of %s, a slow call returns before a later graph that waits for it (joined: %p)",
  async (capacity, isJoined) => {
    await using pool = await Pool.open("first", { workers: 2, capacity, lifetime: "last-close", directory });
    const first = lastOf.submit(afterName.submit("started", 1));
    // A few leaves finish, and the others wait for what the caller derives from the first result.
    const level = Array.from({ length: 256 }, (_, i) =>
      i < 8 ? leaf.submit(i, LEAF_BYTES) : afterName.submit("factor", i),
    );
    const root = reduce(level, 2, false);
    const last = isJoined ? add.submit(root, first) : add.submit(root, 1);
    await until(() => pool.progress().done >= 8);
    pool.store.put(true, { name: "started" });
    pool.store.put(await pool.get(first), { name: "factor" });
    expect(await pool.get(last)).toBe(sumBelow(256) + 1);
  },
  60_000,
);

test("a held task can be cancelled, and the pool goes on", async () => {
  await using pool = await open("cancelled", 2);
  const first = lastOf.submit(leaf.submit(1, LEAF_BYTES));
  const level = leaves(COUNT);
  // Its second argument keeps it from finishing, even if the worker of `first` is slow.
  const last = merge.submit(level.pop()!, meeting.submit(0, 2));
  level.push(last);
  const root = reduce(level, 2, false);
  await pool.get(first);
  pool.cancel(last);
  await expect(pool.get(root)).rejects.toBeInstanceOf(TaskCancelledError);
  await pool.run(meeting, 1, 2);
  expect(await pool.get(reduce(leaves(COUNT), 2, true))).toBe(sumBelow(COUNT));
}, 60_000);

test("getSync can wait for a task that is held", async () => {
  await using pool = await open("blocking", 2);
  const large = () => lastOf.submit(leaf.submit(1, 5 * 2 ** 20));
  // Each of the two calls needs an idle worker.
  while (new Set(pool.trace().map(({ pid }) => pid)).size < 2) await pool.store.get([large(), large()]);
  await until(() => pool.progress().running === 0);
  expect(pool.store.getSync(large())).toBe(1);
}, 60_000);

test("a task can wait for a held task that is not among its arguments", async () => {
  await using pool = await open("meeting", 2);
  const root = fold(Array.from({ length: 24 }, (_, i) => meeting.submit(i, 24)).reverse());
  expect(await pool.get(root)).toBe(sumBelow(24));
}, 60_000);

test("a graph whose submission outlasts the pause does not cost the next graph its pause", async () => {
  using _timeouts = ownTimeouts({ quietCallerMs: FOREVER_MS });
  await using pool = await open("slow-caller", 2);
  for (const stallMs of [MAX_PAUSE_MS, 0]) {
    const { done } = pool.progress();
    const level = leaves(COUNT);
    await until(() => pool.progress().done > done);
    // Without a pause, the leaves fill the store meanwhile.
    await Bun.sleep(1000);
    const root = fold(level);
    Bun.sleepSync(stallMs);
    expect(await pool.get(root)).toBe(sumBelow(COUNT));
  }
}, 120_000);

test("without overflow, a tree whose leaves are all kept fails with the error of the full store", async () => {
  await using pool = await Pool.open("kept", {
    workers: 2,
    capacity: "16MiB",
    lifetime: "last-close",
    directory,
    overflow: false,
  });
  const kept = leaves(COUNT);
  await expect(pool.get(reduce([...kept], 2, false))).rejects.toThrow("StoreFullError");
  expect(kept).toHaveLength(COUNT);
  await pool.close({ drain: false });
}, 180_000);
