import { describe, expect, test } from "bun:test";
import { Cache } from "../../src/cache/index.ts";
import { InvalidArgumentError, Store, StoreClosedError } from "../../src/index.ts";
import { FAKE_TIMERS } from "../support/fake-timers.ts";
import { cleanUpAfterEach, directory, freshCache, freshName, sameCache } from "./caches.ts";

cleanUpAfterEach();

const MINUTE = 60_000;
const fakeTimers = FAKE_TIMERS["bun:test"]!;
const tags = ["users"];

describe("a ttl function", () => {
  test("computes the ttl of each stored value, and a call's ttl overrides the cache's", async () => {
    using _ = fakeTimers();
    const calls: unknown[] = [];
    const ttl = (minutes: number, key: string) => calls.push([minutes, key]) && minutes * MINUTE;
    using cache = Cache.open<number>(freshName(), { capacity: "4MiB", directory, ttl });
    cache.set("a", 1);
    cache.set("b", 2, { ttl: hours => `${hours}h` });
    cache.set("c", 3, { ttl: "5s" });
    for (let i = 0; i < 2; i++) await cache.getOrSet("d", async () => 4);
    await cache.getOrSet("e", () => 5, { ttl: () => Infinity });
    const ttls = [..."abcde"].map(key => cache.remainingTtl(key));
    expect(ttls).toEqual([MINUTE, 120 * MINUTE, 5000, 4 * MINUTE, Infinity]);
    expect(calls).toEqual([
      [1, "a"],
      [4, "d"],
    ]);
  });

  test("that returns 0 or less leaves no fresh value, but getOrSet still returns it", async () => {
    const cache = freshCache<number>();
    cache.set("a", 1);
    cache.set("a", -5, { ttl: ms => ms });
    expect([await cache.getOrSet("b", () => 0, { ttl: ms => ms }), cache.entry("a"), cache.entry("b")]).toEqual([
      0,
      undefined,
      undefined,
    ]);
  });

  test("may return a negative duration string", async () => {
    const cache = freshCache<number>();
    const ttl = (expiresIn: number) => `${expiresIn - 60}s`;
    expect([await cache.getOrSet("a", () => 30, { ttl }), cache.entry("a")]).toEqual([30, undefined]);
    for (const result of ["-", "--5s", "-soon"]) {
      expect(() => cache.set("a", 2, { ttl: () => result })).toThrow(`the ttl function is "${result}"`);
    }
  });

  test("that fails makes the call fail and stores nothing", async () => {
    const cache = freshCache<number>();
    cache.set("a", 1);
    for (const result of [undefined, NaN, "soon", Promise.resolve(1)]) {
      expect(() => cache.set("a", 2, { ttl: () => result as never })).toThrow("result of the ttl function");
    }
    await expect(cache.getOrSet("b", () => 2, { ttl: () => NaN })).rejects.toThrow(InvalidArgumentError);
    expect([cache.get("a"), await cache.getOrSet("b", () => 3)]).toEqual([1, 3]);
  });
});

describe("expireByTag", () => {
  test("asks for one string, as deleteByTag does", () => {
    const cache = freshCache();
    expect(() => cache.expireByTag(tags as never)).toThrow('The tag is [ "users" ]. Pass one string');
    expect(() => cache.deleteByTag(tags as never)).toThrow(InvalidArgumentError);
  });

  test("leaves values that getOrSet serves when the refresh fails, if they have a grace period", async () => {
    const cache = freshCache<string>();
    cache.set("graceful", "old", { tags, grace: "1h" });
    cache.set("strict", "old", { tags });
    cache.set("other", "old", { tags: ["groups"] });
    sameCache(cache).expireByTag("users");
    expect([cache.get("graceful"), cache.entry("strict"), cache.get("other")]).toEqual([undefined, undefined, "old"]);
    expect(await cache.getOrSet("graceful", () => Promise.reject(new Error("down")), { timeout: "1m" })).toBe("old");
    expect(await cache.getOrSet("graceful", () => "new", { tags, timeout: "1m" })).toBe("new");
    expect(cache.get("graceful")).toBe("new");
  });

  test.each(["fresh", "shared"] as const)("starts the grace period, and later calls don't move it (%s)", decoded => {
    using timers = fakeTimers();
    const cache = freshCache<string>({ grace: "10m", decoded });
    cache.expireByTag("users");
    for (const key of ["read", "unread", "expired"]) cache.set(key, "old", { tags });
    cache.set("stale", "old", { tags, ttl: "55m" });
    timers.advance(60 * MINUTE);
    expect(cache.get("read")).toBe("old");
    for (let minute = 0; minute < 9; minute++) {
      cache.expireByTag("users");
      expect([cache.expire("expired"), cache.entry("read")?.isStale]).toEqual([true, true]);
      expect(cache.entry("stale") !== undefined).toBe(minute < 5);
      timers.advance(MINUTE);
    }
    timers.advance(2 * MINUTE);
    cache.expireByTag("users");
    for (const key of ["read", "unread", "expired"]) expect(cache.entry(key)).toBeUndefined();
  });

  test("counts the grace period from the value's creation once the log has wrapped", () => {
    using timers = fakeTimers();
    const cache = freshCache<string>({ capacity: "1MiB", grace: "10m" });
    cache.set("a", "old", { tags });
    timers.advance(5 * MINUTE);
    cache.expireByTag("users");
    for (let i = 0; i < 2000; i++) cache.expireByTag("busy");
    expect(cache.entry("a")?.isStale).toBe(true);
    timers.advance(6 * MINUTE);
    expect(cache.entry("a")).toBeUndefined();
  });

  test("outdates a computation in progress and a cached error", async () => {
    const cache = freshCache<string>({ grace: "1h" });
    const [started, gate] = [Promise.withResolvers<void>(), Promise.withResolvers<string>()];
    const first = cache.getOrSet("a", () => Promise.try(started.resolve).then(() => gate.promise), { tags });
    await started.promise;
    await expect(
      cache.getOrSet("b", () => Promise.reject(new Error("down")), { tags, errorTtl: "1h" }),
    ).rejects.toThrow("down");
    cache.expireByTag("users");
    const second = cache.getOrSet("a", () => "new", { tags });
    gate.resolve("old");
    expect([await first, await second, await cache.getOrSet("b", () => "up")]).toEqual(["old", "new", "up"]);
  });

  test("deletes the values if the cache has no space for its table, and refuses bad calls", () => {
    const cache = freshCache<Uint8Array>({ capacity: "1MiB", grace: "1h" });
    using store = Store.open(`cache/${cache.name}`, { directory, fullTimeout: 0 });
    cache.set("a", new Uint8Array(1), { tags });
    store.pin(store.find("=a")!);
    expect(() => {
      for (;;) store.put(new Uint8Array(10_000), { pin: true });
    }).toThrow("full");
    cache.expireByTag("users");
    expect(cache.entry("a")).toBeUndefined();
    expect(() => cache.expireByTag(5 as never)).toThrow(InvalidArgumentError);
    cache.close();
    expect(() => cache.expireByTag("users")).toThrow(StoreClosedError);
  });
});
