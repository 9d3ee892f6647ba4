/** A function with an optional second argument can be passed to `map` or `forEach`, which add a key and the collection. */
import { expect, test } from "bun:test";
import { Cache } from "../../src/cache/index.ts";
import { Channel } from "../../src/channel/index.ts";
import { SharedMap, SharedSet } from "../../src/collections/index.ts";
import { InvalidArgumentError, Store } from "../../src/index.ts";
import { RateLimiter } from "../../src/sync/index.ts";
import { Pool } from "../../src/tasks/index.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../store/fresh.ts";

cleanUpAfterEach();

/** The types don't admit an index as options, so this is what a JavaScript program does. */
function map<R>(list: readonly unknown[], method: (...args: never[]) => R, owner?: object): R[] {
  return list.map(method as (value: unknown) => R, owner);
}

test("a channel's methods", async () => {
  using channel = Channel.open(freshStore(), "jobs");
  await Promise.all(map([1, 2], channel.send, channel));
  await Promise.all(map([[3], [4]], channel.sendMany, channel));
  expect(map([5, 6], channel.trySend, channel)).toEqual([true, true]);
  // A Set passes each member twice, and a Map its keys. Neither are options.
  new Set([{ delay: "1h" }]).forEach(channel.send, channel);
  new Map([["key", 7]]).forEach(channel.send as never, channel);
  channel.end();
  const received: unknown[] = [];
  await Promise.all(map([(job: unknown) => received.push(job)], channel.each, channel));
  expect(received).toEqual([1, 2, 3, 4, 5, 6, { delay: "1h" }, 7]);
});

test("a store's methods", async () => {
  const store = freshStore();
  new Set([{ name: "value" }]).forEach(store.put, store);
  expect(store.contains("value")).toBe(false);
  store.putMany([1, 2], { names: ["a", "b"] });
  expect(map(["a", "b"], store.current, store).map(({ value }) => value)).toEqual([1, 2]);
  for (const [i, follower] of map(["a", "b"], store.follow, store).entries())
    expect((await follower.next()).value).toBe(i + 1);
  const layouts = [{ x: [Int32Array, 2] }, { x: [Int32Array, 3] }];
  for (const allocate of [store.allocate, store.allocateUnsafe, store.allocateAsync]) {
    const drafts = await Promise.all(map<unknown>(layouts, allocate, store));
    expect(drafts).toMatchObject([{ view: { x: { length: 2 } } }, { view: { x: { length: 3 } } }]);
  }
});

test("a rate limiter counts one use for each key", () => {
  const limiter = new RateLimiter(freshStore(), "requests", { limit: 10, window: "1h" });
  const keys = ["a", "b", "c"];
  expect(map(keys, limiter.take, limiter).map(({ remaining }) => remaining)).toEqual([9, 9, 9]);
  expect(map(keys, limiter.peek, limiter)).toMatchObject(keys.map(() => ({ ok: true, remaining: 9 })));
});

test("the constructors of collections", async () => {
  const sources = [[["a", 1]], [["b", 2]]];
  for (const from of [SharedMap.from, SharedMap.fromAsync, SharedSet.from, SharedSet.fromAsync])
    expect(await Promise.all(map<unknown>(sources, from))).toMatchObject([{ size: 1 }, { size: 1 }]);
});

test("Cache.open and Cache.destroy", () => {
  // This cache is in the default directory.
  const names = [freshName()];
  for (const cache of map(names, Cache.open)) cache.close();
  expect(Store.list()).toContain(`cache/${names[0]}`);
  map(names, Cache.destroy);
  expect(Store.list()).not.toContain(`cache/${names[0]}`);
});

test("a pool's waits", async () => {
  await using pool = await Pool.open(freshName(), { capacity: "16MiB", directory, workers: 0 });
  const refs = pool.store.putMany([1, 2]);
  expect(await Promise.all(map(refs, pool.get, pool))).toEqual([1, 2]);
  expect(await Array.fromAsync(map([refs], pool.asCompleted, pool)[0]!)).toEqual(refs);
});

test("a number without a collection after it is still refused, because it may be meant as a timeout", async () => {
  const store = freshStore();
  using channel = Channel.open(store, "jobs");
  await expect(channel.send(1, 5000 as never)).rejects.toBeInstanceOf(InvalidArgumentError);
  await expect(store.get("name", 5000 as never)).rejects.toBeInstanceOf(InvalidArgumentError);
});
