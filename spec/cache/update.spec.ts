import { expect, test } from "bun:test";
import type { Cache } from "../../src/cache/index.ts";
import { InvalidArgumentError, StoreFullError } from "../../src/index.ts";
import { FAKE_TIMERS } from "../support/fake-timers.ts";
import { cleanUpAfterEach, freshCache, sameCache, startUser } from "./caches.ts";

cleanUpAfterEach();

const MINUTE = 60_000;
const fakeTimers = FAKE_TIMERS["bun:test"]!;
const increment = (count = 0) => count + 1;

test("a missing value gets the cache's ttl, and a fresh one keeps its expiry, grace and tags", () => {
  using timers = fakeTimers();
  const cache = freshCache<number>({ ttl: "1h" });
  expect([cache.update("new", increment), cache.remainingTtl("new")]).toEqual([1, 60 * MINUTE]);
  for (const key of ["a", "b"]) cache.set(key, 0, { ttl: "2m", grace: "1m", tags: ["counts"] });
  timers.advance(MINUTE);
  for (let i = 0; i < 100; i++) for (const key of ["a", "b"]) cache.update(key, increment);
  expect(cache.entry("a")).toEqual({ value: 100, isStale: false, remainingTtl: MINUTE });
  timers.advance(1.5 * MINUTE);
  expect([cache.entry("a")?.isStale, cache.update("a", increment)]).toEqual([true, 1]);
  cache.deleteByTag("counts");
  expect([cache.get("a"), cache.entry("b")]).toEqual([1, undefined]);
});

test("options replace the expiry and the tags separately", () => {
  using _ = fakeTimers();
  const cache = freshCache<number>();
  cache.set("key", 0, { ttl: "1m", tags: ["old"] });
  cache.deleteByTag("new");
  cache.update("key", increment, { tags: ["new"] });
  cache.deleteByTag("old");
  expect(cache.entry("key")).toMatchObject({ value: 1, remainingTtl: MINUTE });
  cache.update("key", increment, { ttl: count => count * MINUTE });
  expect(cache.remainingTtl("key")).toBe(2 * MINUTE);
  cache.deleteByTag("new");
  expect(cache.has("key")).toBe(false);
  cache.set("key", 5);
  expect([cache.update("key", increment, { ttl: 0 }), cache.has("key")]).toEqual([6, false]);
});

const RACES: [string, (cache: Cache<number>) => unknown, number][] = [
  ["set", cache => cache.set("key", 10), 11],
  ["deleted", cache => cache.delete("key"), 1],
  ["expired", cache => cache.expire("key"), 1],
  ["deleted by tag", cache => cache.deleteByTag("tag"), 1],
  ["expired by tag", cache => cache.expireByTag("tag"), 1],
  ["cleared", cache => cache.clear(), 1],
];

test.each(RACES)("the function runs again if the value is %s meanwhile", (_, race, expected) => {
  const cache = freshCache<number>({ grace: "1h" });
  cache.set("key", 5, { tags: ["tag"] });
  const change = (count?: number) => {
    if (count === 5) race(sameCache(cache));
    return increment(count);
  };
  expect([cache.update("key", change), cache.get("key")]).toEqual([expected, expected]);
});

test("the function runs again if the ttl ends meanwhile", () => {
  const cache = freshCache<number>();
  cache.set("key", 5, { ttl: 20 });
  const change = (count?: number) => {
    while (cache.has("key"));
    return increment(count);
  };
  expect([cache.update("key", change), cache.remainingTtl("key")]).toEqual([1, Infinity]);
});

test("the function gets a copy of a shared value, also for a long key in a namespace", () => {
  const cache = freshCache<number[]>({ decoded: "shared" }).namespace("lists");
  const key = "k".repeat(1000);
  cache.set(key, [1]);
  const before = cache.get(key);
  cache.update(key, list => Object.assign(list!, { 1: 2 }));
  expect([before, cache.get(key), [...cache.keys()]]).toEqual([[1], [1, 2], [key]]);
});

test("a computation in progress does not overwrite an update", async () => {
  const cache = freshCache<number>();
  await cache.getOrSet("key", async () => cache.update("key", increment) + 10);
  expect(cache.get("key")).toBe(1);
});

test("errors change nothing", () => {
  const cache = freshCache();
  cache.set("key", 1);
  expect(() => cache.update("key", () => ({ part: Symbol() }))).toThrow("$.part");
  expect(() => cache.update("key", async () => 2)).toThrow("returned a promise");
  expect(() => cache.update("key", 2 as never)).toThrow(InvalidArgumentError);
  expect(() => cache.update("key", () => 2, { anywhere: true } as never)).toThrow('no option "anywhere"');
  expect(cache.get("key")).toBe(1);
});

test("a new value that does not fit beside the old one changes nothing", () => {
  const cache = freshCache<string>({ capacity: "2MiB" });
  cache.set("key", "a".repeat(1_200_000));
  for (const change of [(text = "") => text.toUpperCase(), (text = "") => text.repeat(2)])
    expect(() => cache.update("key", change)).toThrow(StoreFullError);
  expect(cache.get("key") === "a".repeat(1_200_000)).toBe(true);
});

test("with other processes, no update is lost, and none undoes `expire`", async () => {
  const cache = freshCache<number>({ grace: "1h" });
  const other = startUser(async ({ say }, module, name, directory) => {
    const cache = ((await import(module)) as typeof import("../../src/cache/index.ts")).Cache.open<number>(name, {
      directory,
      grace: "1h",
    });
    say("ready");
    let updates = 0;
    for (; !cache.has("stop"); updates++)
      for (const key of ["sum", "same"]) cache.update(key, (n = 0) => (key === "sum" ? n + 1 : n));
    say(updates);
  }, cache as Cache);
  await other.line();
  for (let i = 0; i < 1000; i++) {
    cache.update("sum", increment);
    cache.set("same", 7);
    cache.expire("same");
    expect(cache.get("same")).not.toBe(7);
  }
  cache.set("stop", 1);
  const updates = await other.json<number>();
  expect(cache.get("sum")).toBe(updates + 1000);
});
