import { describe, expect, jest, test } from "bun:test";
import { readFileSync } from "node:fs";
import { Cache, type CacheOptions } from "../../src/cache/index.ts";
import { STATS_NAME, StatsRecorder } from "../../src/cache/stats.ts";
import { deepFreeze } from "../../src/codec/registry/freeze.ts";
import {
  BadNameError,
  EncodeError,
  InvalidArgumentError,
  register,
  registerSerializer,
  Store,
  StoreClosedError,
  StoreDestroyedError,
  StoreNotFoundError,
  unregister,
} from "../../src/index.ts";
import { isInProcess } from "../../src/native/backend.ts";
import { StructureKind } from "../../src/store/shared/structures.ts";
import { warnings } from "../snapshot/support.ts";
import { FAKE_TIMERS } from "../support/fake-timers.ts";
import { cleanUpAfterEach, directory, freshCache, freshName, sameCache, startUser } from "./caches.ts";

cleanUpAfterEach();

describe("values", () => {
  test("a cache stores every value that the codec supports, including undefined and null", () => {
    const cache = freshCache();
    for (const value of [undefined, null, 0, "", false, new Map([[1, new Set(["a"])]]), new Date(5), 7n]) {
      expect(cache.set("key", value)).toBe(true);
      expect(cache.get("key")).toEqual(value as never);
      expect(cache.has("key")).toBe(true);
      expect(cache.entry("key")).toEqual({ value: value as never, isStale: false, remainingTtl: Infinity });
    }
    expect(cache.delete("key")).toBe(true);
    expect(cache.delete("key")).toBe(false);
    expect(cache.entry("key")).toBeUndefined();
  });

  test("keys() lists each key once, even if the loop sets it again", () => {
    const cache = freshCache<number>();
    for (let i = 0; i < 3000; i++) cache.set(`${i}`, 0);
    let count = 0;
    for (const key of cache.keys()) {
      cache.set(key, 1);
      if (++count > 3000) break;
    }
    expect(count).toBe(3000);
  });

  test("codec errors contain the path inside the value", () => {
    class Job {
      id = 1;
    }
    const cache = freshCache();
    expect(() => cache.set("key", { workers: [{ lock() {} }] })).toThrow(/^\$\.workers\[0\]\.lock: function lock/);
    register("spec.Job", Job);
    cache.set("key", { job: new Job() });
    unregister("spec.Job");
    using warned = warnings();
    expect(cache.get("key")).toBeUndefined();
    expect([...warned]).toEqual([expect.stringMatching(/, at \$\.job\.constructor\)$/)]);
  });

  test("a large array is read in place and stays valid after its entry is deleted", () => {
    const cache = freshCache<{ rows: Float64Array }>();
    cache.set("rows", { rows: new Float64Array(100_000).fill(7) });
    const { rows } = cache.get("rows")!;
    cache.delete("rows");
    cache.set("rows", { rows: new Float64Array(100_000).fill(8) });
    expect(rows.every(row => row === 7)).toBe(true);
    expect(cache.get("rows")!.rows[99_999]).toBe(8);
  });

  test("any string is a valid key: empty, long, or with surrogates, slashes and dots", () => {
    const cache = freshCache<string>();
    const keys = [
      "",
      "/",
      "https://example.com/a/",
      "..",
      "a/../b",
      "=",
      "\uFEFFa",
      "a\0b",
      "\uD800",
      "\uD800x",
      "ü".repeat(400),
    ];
    keys.push("x".repeat(506), "x".repeat(511), "x".repeat(5000), `${"x".repeat(5000)}y`, "plasmid:0000@1");
    for (const key of keys) cache.set(key, `value of ${key}`);
    for (const key of keys) expect(cache.get(key)).toBe(`value of ${key}`);
    expect([...cache.keys()].sort()).toEqual([...keys].sort());
    expect([...cache.keys("x".repeat(100))]).toHaveLength(4);
  });

  test("an unencodable value is refused, and the old value stays", async () => {
    const cache = freshCache<unknown>();
    cache.set("key", 1);
    expect(() => cache.set("key", Promise.resolve())).toThrow(EncodeError);
    expect(cache.get("key")).toBe(1);
    await expect(cache.getOrSet("other", () => new WeakMap())).rejects.toThrow(EncodeError);
  });

  test("a value that does not fit is not stored, and the old value is deleted", async () => {
    const cache = freshCache<Uint8Array | number>({ capacity: "2MiB" });
    cache.set("key", 1);
    const large = new Uint8Array(3 * 2 ** 20).fill(1);
    expect(cache.set("key", large)).toBe(false);
    expect(cache.get("key")).toBeUndefined();
    expect(await cache.getOrSet("key", () => large)).toBe(large);
    expect(cache.set("key", 2)).toBe(true);
  });
});

describe("expiry", () => {
  test("a value expires after its ttl and stays available as stale during its grace period", () => {
    using timers = FAKE_TIMERS["bun:test"]!();
    const cache = freshCache<number>({ ttl: 30, grace: "1m" });
    cache.set("key", 1);
    cache.set("short", 1, { grace: 0 });
    cache.set("long", 1, { ttl: "1h" });
    expect(cache.remainingTtl("key")).toBeWithin(0, 31);
    timers.advance(40);
    expect([cache.get("key"), cache.get("short"), cache.get("long")]).toEqual([undefined, undefined, 1]);
    expect(cache.entry("key")).toEqual({ value: 1, isStale: true, remainingTtl: 0 });
    expect(cache.entry("short")).toBeUndefined();
    expect(cache.remainingTtl("missing")).toBeUndefined();
  });

  test("expire() makes a value stale immediately", () => {
    const cache = freshCache<number>({ ttl: "1m", grace: "1m" });
    cache.set("key", 1);
    cache.set("none", 1, { grace: 0 });
    expect([cache.expire("key"), cache.expire("none"), cache.expire("missing")]).toEqual([true, true, false]);
    expect([cache.get("key"), cache.entry("key")?.isStale, cache.entry("none")]).toEqual([undefined, true, undefined]);
  });

  test("a value with a ttl expires when the clock restarts, as after a restart of the machine", () => {
    const cache = freshCache<number>({ ttl: "1m" });
    using store = Store.open(`cache/${cache.name}`, { directory });
    const figures = store.internals.structures.open(StructureKind.cache, STATS_NAME, { bytes: 0, isPersistent: true })!;
    const { clockLead } = new StatsRecorder(store.internals.structures, figures);
    clockLead[0] = 86_400_000;
    cache.set("key", 1);
    cache.set("lasting", 2, { ttl: Infinity });
    expect(cache.get("key")).toBe(1);
    clockLead[0] = 0;
    expect([cache.get("key"), cache.remainingTtl("key"), cache.get("lasting")]).toEqual([undefined, undefined, 2]);
  });

  test("values expire when a test advances fake timers", async () => {
    const cache = freshCache<number>({ ttl: "1h" });
    jest.useFakeTimers();
    try {
      cache.set("key", 1);
      jest.advanceTimersByTime(3_500_000);
      expect(cache.get("key")).toBe(1);
      jest.advanceTimersByTime(200_000);
      expect(cache.get("key")).toBeUndefined();
      expect(await cache.getOrSet("key", async () => 2)).toBe(2);
    } finally {
      jest.useRealTimers();
    }
  });

  test("jitter shortens a ttl by at most the given fraction", () => {
    using _timers = FAKE_TIMERS["bun:test"]!();
    const cache = freshCache<number>({ ttl: 1_000_000, jitter: 0.5 });
    const left = Array.from({ length: 50 }, () => {
      cache.set("key", 1);
      return cache.remainingTtl("key")!;
    });
    expect(Math.max(...left)).toBeWithin(750_000, 1_000_001);
    expect(Math.min(...left)).toBeWithin(500_000, 750_000);
    cache.set("key", 1, { jitter: "1s" });
    expect(cache.remainingTtl("key")).toBeWithin(999_000, 1_000_001);
  });
});

describe("deletion", () => {
  test("frees the space of a large array immediately", () => {
    const cache = freshCache();
    cache.set("key", new Uint8Array(5_000_000));
    expect(cache.delete("key")).toBe(true);
    expect(cache.stats().bytes).toBeLessThan(5_000_000);
  });

  test("returns false for a value that has expired or was deleted by its tag", async () => {
    const cache = freshCache<number>();
    cache.set("expired", 1, { ttl: 1 });
    cache.set("stale", 1, { ttl: 1, grace: "1h" });
    cache.set("tagged", 1, { tags: ["tag"] });
    cache.deleteByTag("tag");
    while (cache.has("expired") || cache.has("stale")) await Bun.sleep(1);
    expect(["expired", "tagged", "stale", "stale"].map(key => cache.delete(key))).toEqual([false, false, true, false]);
  });

  test("by tag applies to the cache and its namespaces, for all threads", () => {
    const cache = freshCache<number>();
    const other = sameCache(cache);
    const inner = cache.namespace("inner");
    for (const one of [cache, inner]) {
      one.set("a", 1, { tags: ["users", "x"] });
      one.set("b", 2, { tags: ["groups"] });
      one.set("c", 3);
    }
    other.namespace("inner").deleteByTag("x");
    expect([cache.get("a"), inner.get("a"), inner.get("b"), inner.get("c")]).toEqual([1, undefined, 2, 3]);
    other.deleteByTag("groups");
    expect([cache.get("a"), cache.get("b"), inner.get("b"), cache.get("c")]).toEqual([1, undefined, undefined, 3]);
    cache.set("b", 4, { tags: ["groups"] });
    expect(other.get("b")).toBe(4);
  });

  test("of many keys, tags and namespaces leaves all other values intact", async () => {
    const cache = freshCache<number>();
    const spaces = Array.from({ length: 100 }, (_, i) => cache.namespace(`${i}`));
    for (const space of spaces) await space.getOrSet("key", () => 1);
    for (let i = 0; i < 200; i++) await cache.getOrSet(`${i}`, () => i);
    for (let i = 0; i < 10_000; i++) {
      cache.delete(`missing ${i}`);
      cache.deleteByTag(`missing ${i}`);
    }
    for (const space of spaces.slice(50)) space.clear();
    expect(spaces.map(space => space.has("key"))).toEqual(spaces.map((_, i) => i < 50));
    expect([...cache.keys()].length).toBe(200);
  });

  test("by clear() affects the cache and its namespaces, but no parent or sibling", async () => {
    const cache = freshCache<number>();
    const [inner, deep, beside] = [cache.namespace("a"), cache.namespace("a").namespace("b"), cache.namespace("ab")];
    const all = [cache, inner, deep, beside];
    for (const one of all) for (let i = 0; i < 100; i++) one.set(`${i}`, i);
    inner.clear();
    expect(all.map(one => one.get("5"))).toEqual([5, undefined, undefined, 5]);
    inner.set("5", 6);
    const { bytes } = cache.stats();
    cache.clear();
    expect(all.map(one => one.get("5"))).toEqual([undefined, undefined, undefined, undefined]);
    expect(all.flatMap(one => [...one.keys()])).toEqual([]);
    // The space of the deleted values becomes free soon afterwards.
    while (cache.stats().bytes > bytes - 200 * 64) await Bun.sleep(1);
  });
});

describe("shared values", () => {
  test("are the same read-only object until the value changes", () => {
    const cache = freshCache<{ list: number[]; map: Map<number, number>; made: Date }>({ decoded: "shared" });
    const writer = sameCache(cache);
    writer.set("key", { list: [1], map: new Map([[1, 2]]), made: new Date(0) });
    const value = cache.get("key")!;
    expect(cache.get("key")).toBe(value);
    expect(() => value.list.push(2)).toThrow(TypeError);
    expect(() => value.map.set(1, 3)).toThrow(/cannot be modified/);
    expect(() => value.made.setTime(1)).toThrow(/cannot be modified/);
    writer.set("key", { list: [2], map: new Map(), made: new Date(1) });
    expect(cache.get("key")!.list).toEqual([2]);
    writer.delete("key");
    expect(cache.get("key")).toBeUndefined();
  });

  test("are read-only and usable whatever they contain", () => {
    const made = {
      frozen: Object.freeze({ list: [1] }),
      sealed: Object.seal(new Map([[1, [1]]])),
      url: new URL("https://example.com/a?b=1"),
      headers: new Headers({ a: "1" }),
      pattern: /a/g,
    };
    const cache = freshCache<typeof made>({ decoded: "shared" });
    cache.set("key", made);
    const { frozen, sealed, url, headers, pattern } = cache.get("key")!;
    expect(() => frozen.list.push(2)).toThrow(TypeError);
    expect(() => sealed.get(1)!.push(2)).toThrow(TypeError);
    expect(() => Object.assign(url, { pathname: "/b" })).toThrow(/cannot be modified/);
    expect(() => url.searchParams.set("b", "2")).toThrow(/cannot be modified/);
    expect(() => headers.set("a", "2")).toThrow(/cannot be modified/);
    expect([url.href, headers.get("a"), "banana".replace(pattern, "o")]).toEqual([made.url.href, "1", "bonono"]);
    expect(cache.set("again", cache.get("key")!)).toBe(true);
    expect(cache.get("again")!.url.href).toBe(made.url.href);
  });

  test.each([0, 60_000])("leave the results of serializers and reducers unfrozen, with a ttl of %d", async ttl => {
    const locale = { months: [] };
    class Moment {
      locale = locale;
    }
    registerSerializer(Moment, { name: `Moment${ttl}`, serialize: () => 0, deserialize: () => new Moment() });
    const find = register(`findLocale${ttl}`, () => locale);
    const made = { list: [new Moment()], found: { [Symbol.for("plasmid.reduce")]: () => [find, []] } };
    const { list, found } = await freshCache<typeof made>({ decoded: "shared", ttl }).getOrSet("key", () => made);
    expect<unknown>(found).toBe(locale);
    expect([list, list[0], locale, locale.months].map(Object.isFrozen)).toEqual([true, false, false, false]);
  });

  test("do not freeze a computed value that can't be copied", async () => {
    const own = { later: Promise.resolve() };
    await freshCache<typeof own>({ decoded: "shared", ttl: 0 }).getOrSet("key", () => own);
    expect(Object.isFrozen(own)).toBe(false);
  });

  test("may have more members than the argument limit of a call", () => {
    const members = new Set<number>();
    for (let i = 0; i < 1_200_000; i++) members.add(i);
    expect(Object.isFrozen(deepFreeze(members))).toBe(true);
  });

  test("do not freeze the function's own object if they are not stored", async () => {
    const own = { list: [1] };
    const value = await freshCache<typeof own>({ decoded: "shared", ttl: 0 }).getOrSet("key", () => own);
    expect([Object.isFrozen(value.list), Object.isFrozen(own.list)]).toEqual([true, false]);
  });

  test("are the same object for each call of namespace(), even after another namespace was cleared", () => {
    const cache = freshCache<{ n: number }>({ decoded: "shared", decodedBytes: 10_000 });
    const spaces = ["a", "b"].map(name => () => cache.namespace(name));
    for (const space of [() => cache, ...spaces]) space().set("key", { n: 1 });
    const values = spaces.map(space => space().get("key"));
    expect(values[0]).not.toBe(values[1]);
    cache.namespace("a").clear();
    expect(spaces[0]!().get("key")).toBeUndefined();
    expect(spaces[1]!().get("key")).toBe(values[1]);
    // All namespaces share the limit.
    for (let i = 0; i < 100; i++) cache.namespace(`${i}`).set("key", { n: i });
    for (let i = 0; i < 100; i++) cache.namespace(`${i}`).get("key");
    expect(spaces[1]!().get("key")).toEqual({ n: 1 });
    expect(spaces[1]!().get("key")).not.toBe(values[1]);
  });

  test("count toward decodedBytes, including their arrays", () => {
    const cache = freshCache<Uint8Array>({ decoded: "shared", decodedBytes: 250_000 });
    const [first] = ["a", "b", "c", "d"].map(key => cache.set(key, new Uint8Array(100_000)) && cache.get(key));
    expect(cache.get("d")).toBe(cache.get("d")!);
    expect(cache.get("a") === first).toBe(false);
  });

  test("of another process do not keep a full cache from storing new values", async () => {
    const cache = freshCache<Uint8Array>();
    for (let i = 0; i < 3; i++) cache.set(`${i}`, new Uint8Array(5_000_000));
    const reader = startUser(async ({ say, hear }, module, name, directory) => {
      const { Cache } = (await import(module)) as typeof import("../../src/cache/index.ts");
      const cache = Cache.open(name, { directory, decoded: "shared" });
      say([...cache.keys()].length);
      await hear();
      cache.close();
    }, cache as Cache);
    expect(await reader.line()).toBe("3");
    while (!cache.set("new", new Uint8Array(5_000_000))) await Bun.sleep(10);
  });

  test("stay decoded only up to the limit of decodedBytes", () => {
    const cache = freshCache<string>({ decoded: "shared", decodedBytes: 10_000 });
    for (let i = 0; i < 100; i++) cache.set(`${i}`, "x".repeat(1000));
    const first = cache.get("0");
    for (let i = 0; i < 100; i++) expect(cache.get(`${i}`)).toBe(first!);
  });
});

describe("a full cache", () => {
  test("evicts expired values first", async () => {
    const cache = freshCache<string>({ capacity: "2MiB" });
    const text = "x".repeat(2000);
    for (let i = 0; i < 400; i++) cache.set(`old/${i}`, text);
    for (let i = 0; i < 300; i++) cache.set(`short/${i}`, text, { ttl: 1 });
    await Bun.sleep(40);
    for (let i = 0; i < 350; i++) expect(cache.set(`new/${i}`, text)).toBe(true);
    expect(cache.stats().evicted).toBeGreaterThan(0);
    expect([...cache.keys("old/")]).toHaveLength(400);
  });
});

test("invalid arguments cause errors that name them", async () => {
  const cache = freshCache();
  const wrong: [CacheOptions, RegExp][] = [
    [{ ttl: -1 }, /^ttl is -1/],
    [{ ttl: "1 fortnight" }, /^ttl is "1 fortnight"/],
    [{ grace: Number.NaN }, /^grace is NaN/],
    [{ jitter: 2 }, /^jitter is 2/],
    [{ decoded: "frozen" as never }, /^decoded is "frozen"/],
    [{ hardTimeout: {} as never }, /^hardTimeout is/],
  ];
  for (const [options, message] of wrong) {
    expect(() => Cache.open(freshName(), { directory, ...options })).toThrow(InvalidArgumentError);
    expect(() => Cache.open(freshName(), { directory, ...options })).toThrow(message);
  }
  expect(() => cache.set("key", 1, { tags: "users" as never })).toThrow(/^tags is "users"/);
  expect(() => cache.set(5 as never, 1)).toThrow(/key is 5/);
  expect(() => cache.namespace(undefined as never)).toThrow(/namespace is undefined/);
  cache.set("key", 1, null as never);
  await expect(cache.getOrSet("key", 5 as never)).rejects.toThrow(/^compute is 5/);
  await expect(cache.getOrSet("missing", () => 1, 5000 as never)).rejects.toThrow(/^The options are 5000/);
  await expect(cache.getOrSet("key", () => 1, { ttl: -1 })).rejects.toThrow(/^ttl is -1/);
  await expect(cache.getOrSet("key", () => 1, { tags: "users" as never })).rejects.toThrow(/^tags is "users"/);
  expect(() => cache.set("key", 1, 5000 as never)).toThrow(/^The options are 5000/);
  expect(() => cache.keys(/a/ as never)).toThrow(/^The prefix is \/a\//);
  expect(() => Cache.open(5 as never, { directory })).toThrow(BadNameError);
  expect(() => Reflect.construct(Cache, ["pages"])).toThrow("Call Cache.open");
  expect(() => Cache.destroy("nothing", { directory })).toThrow(StoreNotFoundError);
});

test("open() refuses the tags option, which only applies to individual calls", () => {
  expect(() => freshCache({ tags: ["users"] } as CacheOptions)).toThrow('no option "tags". Pass it to each call.');
});

test("a closed or destroyed cache refuses to delete values", () => {
  const [closed, destroyed] = [freshCache(), freshCache()];
  closed.close();
  Cache.destroy(destroyed.name, { directory });
  for (const [cache, type] of [
    [closed, StoreClosedError],
    [destroyed, StoreDestroyedError],
  ] as const) {
    for (const act of [() => cache.clear(), () => cache.deleteByTag("tag"), () => cache.delete("key")])
      expect(act).toThrow(type);
  }
});

test("a closed cache releases its memory while it is still referenced, and its calls throw StoreClosedError", async () => {
  const cache = freshCache({ lifetime: "last-close" });
  const inner = cache.namespace("inner");
  cache.set("key", 1, { tags: ["tag"], ttl: "1h" });
  cache.expireByTag("tag");
  const { promise, resolve } = Promise.withResolvers();
  const started = Promise.withResolvers();
  const computing = cache.getOrSet("slow", () => {
    started.resolve();
    return promise;
  });
  await started.promise;
  const mappings = () =>
    isInProcess()
      ? []
      : readFileSync("/proc/self/maps", "utf8")
          .split("\n")
          .filter(line => line.includes(cache.name));
  expect(mappings().length > 0).toBe(!isInProcess());
  cache.close();
  while (mappings().length > 0) await Bun.sleep(5);
  resolve(1);
  await expect(computing).rejects.toThrow(StoreClosedError);
  for (const closed of [cache, inner, cache.namespace("later")]) {
    for (const method of ["get", "entry", "has", "delete", "expire", "expireByTag", "stats"] as const)
      expect(() => closed[method]("key"), method).toThrow(StoreClosedError);
    expect(() => closed.set("key", 1)).toThrow(StoreClosedError);
    expect(() => closed.clear()).toThrow(StoreClosedError);
    await expect(closed.getOrSet("key", () => 1)).rejects.toThrow(StoreClosedError);
  }
});

test("stats() counts calls by process and includes closed caches", async () => {
  const cache = freshCache<number>({ grace: "1m" });
  const other = sameCache(cache, { grace: "1m" });
  other.set("key", 1);
  other.get("key");
  other.get("missing");
  other.close();
  cache.get("key");
  await cache.getOrSet("new", () => 2);
  cache.expire("key");
  const refresh = Promise.withResolvers<number>();
  await cache.getOrSet("key", () => refresh.promise);
  const { total, processes, bytes, capacity } = cache.stats();
  expect(total).toEqual({ hits: 2, misses: 2, stale: 1, runs: 2, waits: 0, errors: 0 });
  expect(processes.get(process.pid)).toEqual({ hits: 1, misses: 1, stale: 1, runs: 2, waits: 0, errors: 0 });
  expect(bytes).toBeWithin(1, capacity);
  refresh.resolve(2);
});
