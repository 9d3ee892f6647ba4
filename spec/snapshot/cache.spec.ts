import { afterEach, expect, spyOn, test } from "bun:test";
import { readFileSync } from "node:fs";
import { Entries } from "../../src/cache/entries.ts";
import { Cache } from "../../src/cache/index.ts";
import { decode, encode, register } from "../../src/codec/index.ts";
import { SharedMap } from "../../src/collections/index.ts";
import { SavedEntries } from "../../src/snapshot/caches/saved-entries.ts";
import { load, save } from "../../src/snapshot/index.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../store/fresh.ts";
import { until } from "../support/until.ts";
import { snapshotPath } from "./support.ts";

cleanUpAfterEach();

const HOUR = 3_600_000;
const LONG_KEY = "k".repeat(1000);

const caches: Cache[] = [];
afterEach(() => {
  for (const cache of caches.splice(0)) cache.close();
});

/** `leadMs` sets its clock apart from other caches', as a reboot does. */
function freshCache(leadMs = 0, capacity = "16MiB"): Cache {
  const [name, options] = [freshName(), { directory, capacity, lifetime: "last-close" } as const];
  const entries = new Entries(name, options);
  entries.counters.clockLead[0] = leadMs;
  caches.push(Cache.open(name, options));
  entries[Symbol.dispose]();
  return caches.at(-1)!;
}

test.each([1000 * HOUR, -1000 * HOUR])(
  "an open cache loads the values, tags and expiry times of a cache whose clock is %d ms ahead",
  async lead => {
    using path = snapshotPath();
    const [from, to] = [freshCache(2000 * HOUR + lead), freshCache(2000 * HOUR)];
    from.set("deleted", 1, { tags: ["deleted"] });
    from.deleteByTag("deleted");
    from.namespace("b").set(LONG_KEY, 1);
    from.set(LONG_KEY, 5);
    from.namespace("b").clear();
    from.set("stale", 2, { tags: ["stale"], grace: "1h" });
    from.expireByTag("stale");
    from.set("timed", new Float64Array(10_000).fill(3), { ttl: "1h" });
    from.set("map", SharedMap.from(Array.from({ length: 5000 }, (_, i) => [i, `value ${i}`])));
    from.namespace("a").set("tagged", 4, { tags: ["later"] });
    await save(from, path.file);
    await load(to, path.file, { once: true });
    expect([to.has("deleted"), to.namespace("b").has(LONG_KEY), to.get(LONG_KEY)]).toEqual([false, false, 5]);
    expect(to.entry("stale")).toMatchObject({ value: 2, isStale: true });
    expect(to.remainingTtl("timed")).toBeWithin(HOUR / 2, HOUR + 10);
    expect(to.get("timed")).toEqual(new Float64Array(10_000).fill(3));
    expect([(to.get("map") as SharedMap<number, string>).get(4999), to.namespace("a").get("tagged")]).toEqual([
      "value 4999",
      4,
    ]);
    to.deleteByTag("later");
    expect(to.namespace("a").has("tagged")).toBe(false);
  },
);

test("a load with `once` preserves earlier sets and deletes, and a plain load restores missing keys", async () => {
  using path = snapshotPath();
  const [from, to] = [freshCache(), freshCache()];
  from.clear();
  const keys = ["set", "deleted", "tagged", "other"];
  for (const key of keys) from.set(key, "old", { tags: [key] });
  await save(from, path.file);
  to.set("set", "new", { ttl: "1h" });
  to.delete("deleted");
  to.deleteByTag("tagged");
  await load(to, path.file, { once: true });
  expect(keys.map(key => to.get(key))).toEqual(["new", undefined, undefined, "old"]);
  await load(to, path.file);
  expect(keys.map(key => to.get(key))).toEqual(["new", "old", "old", "old"]);
  await load(to, path.file, { replace: true });
  expect(to.get("set")).toBe("old");
});

test("values pass through a loader that does not know their classes", async () => {
  using path = snapshotPath();
  const [from, to] = [freshCache(), freshCache()];
  class Price {
    net = 7;
  }
  register("snapshot.Price", Price);
  const bytes = Buffer.from(encode(new Price()));
  bytes.write("Other", bytes.indexOf("Price"));
  from.set("price", decode(bytes, { unknown: "keep" }));
  await save(from, path.file);
  await load(to, path.file);
  class Other extends Price {}
  register("snapshot.Other", Other);
  expect(to.get("price")).toStrictEqual(new Other());
});

test("a load into a smaller cache skips entries that do not fit, or that it could not delete by tag", async () => {
  using path = snapshotPath();
  using warn = spyOn(process, "emitWarning").mockImplementation(() => {});
  const [from, to] = [freshCache(), freshCache(0, "2MiB")];
  from.set("large", new Uint8Array(3_000_000));
  from.set("tagged", 1, { tags: ["a"] });
  from.set("plain", 2);
  await save(from, path.file);
  expect(await load(to, path.file)).toMatchObject({ objects: 1, skipped: 2 });
  expect([[...to.keys()], warn.mock.calls.length]).toEqual([["plain"], 1]);
  await expect(load(freshStore(), path.file)).rejects.toThrow("which is a cache");
});

test("a load decodes no small value, and a delete during the load is not undone", async () => {
  using path = snapshotPath();
  const [from, to] = [freshCache(), freshCache()];
  const keys = Array.from({ length: 3000 }, (_, i) => `é${i}`);
  const rowsOf = (key: string) => Array.from({ length: key.endsWith("00") ? 50 : 1 }, (_, id) => ({ id, key }));
  for (const key of keys)
    from.namespace("a").set(key, rowsOf(key), { ttl: "1h", tags: key.endsWith("1") ? ["t"] : [] });
  from.namespace("b").clear();
  await save(from, path.file);
  using convert = spyOn(SavedEntries.prototype, "convert");
  let deleted: string | undefined;
  const onProgress = () => {
    if (deleted !== undefined) return;
    deleted = keys.find(key => !to.namespace("a").has(key))!;
    to.namespace("a").delete(deleted);
  };
  const { objects } = await load(to, path.file, { once: true, onProgress });
  // Records across two reads take the slow path.
  expect([objects, convert.mock.calls.length < 20, to.namespace("a").has(deleted!)]).toEqual([2999, true, false]);
  const loaded = [...to.namespace("a").keys()];
  expect(loaded.map(key => to.namespace("a").get(key))).toEqual(loaded.map(rowsOf));
});

test("a load with `once` does not restore replaced values, even if the cache fills up", async () => {
  using path = snapshotPath();
  const open = (name: string) => Cache.open<string>(name, { capacity: "2MiB", lifetime: "last-close", directory });
  using saved = open(`${freshName()}-saved`);
  using cache = open(`${freshName()}-loaded`);
  const keys = Array.from({ length: 1500 }, (_, i) => `key ${i}`);
  for (const key of keys) saved.set(key, "old".padEnd(1000));
  await save(saved, path.file);
  const newer = keys.filter((_, i) => i % 3 === 0);
  for (const key of newer) cache.set(key, "new".padEnd(2000));
  expect((await load(cache, path.file, { once: true })).objects).toBeGreaterThan(100);
  expect(newer.filter(key => !cache.get(key)?.startsWith("new"))).toEqual([]);
});

test.each(["16MiB", "2MiB"])("a clear affects only its own long keys, in each later cache of %s", async capacity => {
  using path = snapshotPath();
  const spacesOf = (cache: Cache) => [..."abcd"].map(name => cache.namespace(name).namespace("inner"));
  let cache = freshCache();
  for (const space of spacesOf(cache)) {
    space.set(LONG_KEY, 1);
    space.update(`${LONG_KEY}u`, () => 1);
    await space.getOrSet("\ud800", () => 1);
  }
  for (const [cleared, name] of [..."abc"].entries()) {
    cache.namespace(name).clear();
    await save(cache, path.file);
    cache = freshCache(0, capacity);
    await load(cache, path.file, { once: true });
    expect(spacesOf(cache).map(space => [...space.keys()].length)).toEqual(
      [0, 1, 2, 3].map(i => (i > cleared ? 3 : 0)),
    );
  }
});

test("tagged entries survive a loader that opens the cache as a store of another capacity", async () => {
  using path = snapshotPath();
  const [from, name] = [freshCache(0, "2MiB"), freshName()];
  from.set("key", 1, { tags: ["tag"] });
  await save(from, path.file);
  await load(freshStore({}, `cache/${name}`), path.file, { once: true });
  using to = Cache.open(name, { directory });
  expect([to.get("key"), to.deleteByTag("tag"), to.get("key")]).toEqual([1, undefined, undefined]);
});

test.each(["before", "during"])("1,000 deletes %s a load cost no other entry", async when => {
  using path = snapshotPath();
  const [from, to] = [freshCache(0, "8MiB"), freshCache(0, "8MiB")];
  const keys = Array.from({ length: 4000 }, (_, i) => `${i % 10 ? "k" : LONG_KEY}${i}`);
  for (const key of keys) from.set(key, 1);
  await save(from, path.file);
  const pending = keys.slice(0, 1000);
  const invalidate = () => {
    to.deleteByTag("other");
    to.expireByTag("other");
    to.namespace("other").clear();
    for (const [i, key] of pending.splice(0).entries()) to[i % 2 ? "delete" : "expire"](key);
  };
  if (when === "before") invalidate();
  await load(to, path.file, { once: true, onProgress: invalidate });
  expect(keys.filter((key, i) => to.has(key) !== i >= 1000)).toEqual([]);
});

test("a key stays deleted if its deletion is missing from the filter, as after a crash", async () => {
  using path = snapshotPath();
  const [from, to] = [freshCache(), freshCache()];
  const keys = ["before", "old", "after", "other"];
  for (const key of keys) from.set(key, 1);
  await save(from, path.file);
  using old = new Entries(to.name, { directory });
  old.invalidations.deleted = undefined;
  to.delete("before");
  old.delete("=old", "old", []);
  to.delete("after");
  await load(to, path.file, { once: true });
  expect(keys.filter(key => to.has(key))).toEqual(["other"]);
});

test("deleting tags before a load removes the same entries as in a running cache", async () => {
  using path = snapshotPath();
  const [from, to] = [freshCache(), freshCache()];
  for (let i = 0; i < 2000; i++) from.set(`k${i}`, i, { tags: [`t${i}`] });
  await save(from, path.file);
  for (const cache of [from, to]) for (let i = 0; i < 1000; i++) cache.deleteByTag(`t${i}`);
  expect((await load(to, path.file, { once: true })).objects).toBeGreaterThan(950);
  expect([...to.keys()].sort()).toEqual([...from.keys()].sort());
});

test("runs of small entries load with their names, tags and times, beside keys that exist", async () => {
  using path = snapshotPath();
  const [from, to] = [freshCache(), freshCache(1000 * HOUR)];
  const keys = Array.from({ length: 4000 }, (_, i) => `${i % 7 === 0 ? "ключ" : "key"} ${i}`);
  const within = (cache: Cache, i: number) => (i % 3 === 0 ? cache.namespace("inner") : cache);
  // The lengths cross the limits of the headers of a message, and the file takes several reads.
  const valueAt = (i: number) => ({ i, twice: Array(2).fill({ text: "x".repeat(i % 1000) }) });
  for (const [i, key] of keys.entries())
    within(from, i).set(key, valueAt(i), {
      tags: i % 5 < 2 ? [`tag ${i % 5}`] : [],
      ...(i % 2 === 0 && { ttl: "1h" }),
    });
  from.deleteByTag("tag 0");
  await save(from, path.file);
  to.set(keys[2]!, "new");
  expect((await load(to, path.file, { once: true })).objects).toBe(3199);
  const expected = (i: number) => (i === 2 ? "new" : i % 5 === 0 ? undefined : valueAt(i));
  expect(keys.map((key, i) => within(to, i).get(key))).toEqual(keys.map((_, i) => expected(i)));
  expect(to.remainingTtl(keys[4]!)).toBeWithin(HOUR / 2, HOUR + 10);
  to.deleteByTag("tag 1");
  expect([to.has(keys[1]!), to.has(keys[4]!)]).toEqual([false, true]);
});

test("a file has no entry that was deleted by key, tag or namespace", async () => {
  using path = snapshotPath();
  const cache = freshCache();
  cache.set("key", "SECRET");
  cache.set("tagged", ["SECRET", new Uint8Array(100_000)], { tags: ["user"] });
  cache.namespace("user").set(LONG_KEY, "SECRET");
  cache.set("other", "LIVE", { tags: ["other"] });
  cache.delete("key");
  cache.deleteByTag("user");
  cache.namespace("user").clear();
  await save(cache, path.file);
  expect(["SECRET", "LIVE"].map(text => readFileSync(path.file).includes(text))).toEqual([false, true]);
});

test("a file has only live values: none that has expired, and no error", async () => {
  using path = snapshotPath();
  const cache = freshCache();
  const values = (text: string) => [
    text,
    [text, new Uint8Array(100_000)],
    text.repeat(20_000),
    SharedMap.from({ text }),
  ];
  const tags = Array.from({ length: 20 }, (_, i) => `tag ${i}`);
  for (const [i, value] of values("SECRET").entries()) {
    cache.set(`expired ${i}`, value, { ttl: 1 });
    cache.namespace("user").set(`${LONG_KEY}${i}`, value, { ttl: 1, grace: 1, tags });
    cache.set(`by tag ${i}`, value, { tags: ["old"] });
  }
  for (const [i, value] of values("LIVE").entries()) {
    cache.set(`fresh ${i}`, value, { ttl: HOUR });
    cache.set(`stale ${i}`, value, { ttl: 1, grace: HOUR });
    cache.set(`stale by tag ${i}`, value, { grace: HOUR, tags: ["old"] });
  }
  await cache.getOrSet("failed", () => Promise.reject(new Error("SECRET")), { errorTtl: HOUR }).catch(() => {});
  cache.expireByTag("old");
  cache.set("last", "SECRET", { ttl: 3 });
  await until(() => !cache.has("last"));
  expect(await save(cache, path.file)).toMatchObject({ objects: 12, skipped: 0 });
  expect(readFileSync(path.file).includes("SECRET")).toBe(false);
  const next = freshCache(HOUR);
  expect(await load(next, path.file)).toMatchObject({ objects: 12, skipped: 0 });
  expect([next.get("fresh 0"), next.entry("stale by tag 0")?.isStale]).toEqual(["LIVE", true]);
});
