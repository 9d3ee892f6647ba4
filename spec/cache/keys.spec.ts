import { expect, spyOn, test } from "bun:test";
import { ObjectRows } from "../../src/store/admin/object-info.ts";
import { cleanUpAfterEach, freshCache } from "./caches.ts";

cleanUpAfterEach();

const numbered = (count: number) => Array.from({ length: count }, (_, i) => `key/${i}`);

function filled(keys: string[]) {
  const cache = freshCache<number>({ capacity: "64MiB" });
  for (const key of keys) cache.set(key, 0);
  return cache;
}

test("keys() and clear() of a namespace don't decode the names of the others", () => {
  const space = filled(numbered(2000)).namespace("one");
  space.set("a", 1);
  space.set("b", 1);
  using names = spyOn(ObjectRows.prototype, "names");
  expect([...space.keys("a")]).toEqual(["a"]);
  expect(names).toHaveBeenCalledTimes(1);
  space.clear();
  expect(names.mock.calls.length).toBeLessThanOrEqual(3);
});

test("a long listing is read in batches, and has each key once while keys are set, added and deleted", () => {
  const keys = numbered(12_000);
  const cache = filled(keys);
  const iterator = cache.keys("key/");
  const seen = [iterator.next().value!];
  // These land in both parts of the listing, but only the unread part can report them.
  for (const key of keys) cache.set(`${key}/added`, 0);
  for (const key of iterator) {
    cache.set(keys[seen.push(key) % keys.length]!, 1);
    cache.delete(`${keys[seen.length % 100]}/added`);
  }
  expect(seen.filter(key => !key.endsWith("/added")).sort()).toEqual(keys.sort());
  expect(seen.length).toBeGreaterThan(keys.length);
  expect(new Set(seen).size).toBe(seen.length);
});

test("a key that moves to a slot that a running scan has passed is still reported", () => {
  const keys = numbered(1000);
  const cache = filled(keys);
  // The spy runs between the steps of the scan, as another process would.
  using names = spyOn(ObjectRows.prototype, "names");
  names.mockImplementationOnce(() => {
    for (const key of keys.slice(0, 500)) cache.delete(key);
    for (const key of keys.slice(500)) cache.set(key, 1);
    return { name: undefined, structure: undefined };
  });
  expect([...cache.keys()].sort()).toEqual(keys.slice(500).sort());
});

test("a short listing omits the keys that its loop adds", () => {
  const cache = filled(numbered(1000));
  for (const key of cache.keys()) cache.set(`copy/${key}`, 0);
  expect([...cache.keys()]).toHaveLength(2000);
});

test("a prefix may be long, or end inside a character", () => {
  const long = "é".repeat(200);
  const keys = ["😀", "\ud83d", "\ufffd", `${long}a`, `${long}b`, long.repeat(3)];
  const cache = filled(keys);
  for (const prefix of [...keys, "", long, "\ude00"])
    expect([...cache.keys(prefix)].sort()).toEqual(keys.filter(key => key.startsWith(prefix)).sort());
});
