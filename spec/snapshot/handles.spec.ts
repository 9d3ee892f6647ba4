// A handle ends with its store, so a snapshot leaves out what holds one, and reports that.
import { expect, test } from "bun:test";
import { Cache } from "../../src/cache/index.ts";
import { Channel } from "../../src/channel/index.ts";
import { EncodeError } from "../../src/codec/index.ts";
import { SharedMap } from "../../src/collections/index.ts";
import { FreedError, type ObjectRef } from "../../src/index.ts";
import { load, save } from "../../src/snapshot/index.ts";
import { Counter, RateLimiter, Semaphore } from "../../src/sync/index.ts";
import { Pool } from "../../src/tasks/index.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../store/fresh.ts";
import { keptIn, namesIn, putLayered, snapshotPath, warnings } from "./support.ts";

cleanUpAfterEach();

const temporary = { directory, capacity: "16MiB", lifetime: "last-close" } as const;
const openPool = () => Pool.open(freshName(), { ...temporary, workers: 0 });

test("every kind of handle is reported at any depth, and all else loads", async () => {
  using path = snapshotPath();
  using warned = warnings();
  await using pool = await openPool();
  const { store } = pool;
  using cache = Cache.open(freshName(), temporary);
  using channel = Channel.open(store, "progress");
  const counter = new Counter(store, "hits");
  counter.add(5);
  const limiter = new RateLimiter(store, "api", { limit: 1, window: "1s" });
  const handles = [counter, channel, cache, limiter, new Semaphore(store, "slots", { permits: 1 })];
  putLayered(store, "users");
  const places = [
    (handle: object) => handle,
    (handle: object) => ({ sharedHandle: "sharedHandle", a: [new Map([[1, new Set([handle])]])] }),
    (handle: object) => [new Uint8Array(100_000), store.put("inner"), "x".repeat(100_000), handle],
    (handle: object) => Object.assign(new Error("failed", { cause: handle }), { stack: "" }),
    (handle: object) => ({ users: store.peek("users"), handle }),
  ];
  const names = handles.flatMap((handle, i) =>
    places.map((place, j) => {
      store.put(place(handle), { name: `${i}/${j}` });
      return `${i}/${j}`;
    }),
  );
  const unnamed = store.put([counter], { pin: true });
  store.put({ inner: store.put({ counter }), named: store.find("0/0"), other: 1 }, { name: "outer" });
  const lookalike = [
    "sharedHandle",
    "plasmid-store/tasks",
    Buffer.from("\xacsharedHandle\xb3plasmid-store/tasks", "latin1"),
  ];
  store.put(lookalike, { name: "lookalike" });
  // The entries of a collection are never searched.
  expect(() => store.put(SharedMap.from({ counter }))).toThrow(EncodeError);
  expect(() => store.update<SharedMap<number, unknown>>("users", old => old!.with([[1, counter]]))).toThrow(
    EncodeError,
  );

  const saved = await save(store, path.file);
  expect(saved.missing!.sort()).toEqual([...names, String(unnamed)].sort());
  expect(saved.incomplete).toEqual(["outer"]);
  expect(warned.join()).toContain("holds a handle such as a Counter");

  const next = freshStore({ capacity: "16MiB" });
  await load(next, path.file);
  expect(namesIn(next)).toEqual(["lookalike", "outer", "users"]);
  expect([next.peek("lookalike"), new Counter(next, "hits").value]).toEqual([lookalike, 5n]);
  const outer = next.getSync<{ inner: ObjectRef; named: ObjectRef }>("outer");
  for (const ref of [outer.inner, outer.named]) expect(() => next.getSync(ref)).toThrow(FreedError);
  next.check();
});

test("a channel keeps the messages around those with handles", async () => {
  using path = snapshotPath();
  using _ = warnings();
  await using pool = await openPool();
  const counter = new Counter(pool.store, "hits");
  using jobs = Channel.open(pool.store, "jobs");
  await jobs.sendMany([1, { counter }, 2, "sharedHandle"]);
  for (const message of [counter, [counter, "x".repeat(100_000)], 3, [counter]]) await jobs.send(message);
  await jobs.end();
  expect(await save(pool.store, path.file)).toMatchObject({ missing: ["channel jobs"], messages: 4 });
  const next = freshStore();
  await load(next, path.file);
  using loaded = Channel.open(next, "jobs");
  expect(await Array.fromAsync(loaded)).toEqual([1, 2, "sharedHandle", 3]);
});

test("nothing is lost, so no earlier file is kept", async () => {
  using path = snapshotPath();
  using _ = warnings();
  await using pool = await openPool();
  for (const name of ["a", "b", "c"]) {
    pool.store.put(new Counter(pool.store, name), { name });
    expect((await save(pool.store, path.file)).missing).toContain(name);
  }
  expect(keptIn(path.folder)).toEqual([]);
});
