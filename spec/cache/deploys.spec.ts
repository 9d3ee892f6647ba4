/** Entries whose classes the reader no longer has. spec/store/combined/deploys.ts also moves real modules. */

import { expect, test } from "bun:test";
import { register, registerSerializer, unregister } from "../../src/codec/index.ts";
import { SharedList, SharedMap } from "../../src/collections/index.ts";
import { DecodeError } from "../../src/index.ts";
import { warnings } from "../snapshot/support.ts";
import { cleanUpAfterEach, freshCache, sameCache } from "./caches.ts";

cleanUpAfterEach();

let classCount = 0;

/** Registers a new class until the end of the block. */
function deployed() {
  const name = `Money${classCount++}`;
  const Money = class {
    constructor(readonly cents: number) {}
  };
  Object.defineProperty(Money, "name", { value: name });
  register(name, Money);
  return { Money, name, [Symbol.dispose]: () => void unregister(name) };
}

type Money = ReturnType<typeof deployed>["Money"];

const rows = (Money: Money, length: number) => Array.from({ length }, (_, id) => ({ id, price: new Money(id) }));

const VALUES: Record<string, (Money: Money) => unknown> = {
  "an instance": Money => new Money(7),
  "a few records": Money => rows(Money, 5),
  "a long list": Money => rows(Money, 20_000),
  "an instance beside a large array": Money => [new Uint8Array(100_000), new Money(7)],
  "a class": Money => Money,
  "a collection": Money => SharedMap.from(rows(Money, 10).entries()),
  "a collection of one": Money => ({ list: SharedList.from([new Money(7)]) }),
  "a changed collection": Money => SharedMap.from<string, unknown>([["z", 1]]).with([["a", new Money(7)]]),
  "the end of a collection": Money => SharedList.from([...Array(1000).keys(), ...rows(Money, 2)]),
  "a collection with parts": Money => SharedMap.from(rows(Money, 20_000).entries()).with([[1, rows(Money, 1)[0]!]]),
};

const LONG_KEY = "k".repeat(2000);
const MANY_TAGS = Array.from({ length: 70 }, (_, i) => `tag ${i}`);

for (const decoded of ["fresh", "shared"] as const)
  test.each(Object.keys(VALUES))(`%s whose class is missing is a miss, with one warning (${decoded})`, async kind => {
    const writer = freshCache();
    const keys = { plain: [], tagged: ["a"], "many tags": MANY_TAGS, [LONG_KEY]: [] };
    const release = deployed();
    for (const [key, tags] of Object.entries(keys)) writer.set(key, VALUES[kind]!(release.Money), { tags, ttl: "1h" });
    writer.set("other", 1);
    release[Symbol.dispose]();

    using warned = warnings();
    const cache = sameCache(writer, { decoded });
    expect([...cache.keys()]).toEqual(["other"]);
    for (const key of Object.keys(keys)) {
      expect([cache.get(key), cache.has(key), cache.entry(key)]).toEqual([undefined, false, undefined]);
      expect(await cache.getOrSet(key, ({ stale }) => stale ?? "new")).toBe("new");
      expect(cache.get(key)).toBe("new");
    }
    expect([...warned]).toEqual([expect.stringContaining(release.name)]);
  });

test("an entry whose class is missing can be expired and deleted, but is updated only once it is stale", () => {
  const cache = freshCache({ grace: "1h" });
  const release = deployed();
  for (const key of ["update", "expire", "delete"]) cache.set(key, new release.Money(7));
  cache.set("stale", new release.Money(7), { ttl: 0 });
  release[Symbol.dispose]();
  using _ = warnings();
  expect(() => cache.update("update", old => old ?? "new")).toThrow(DecodeError);
  expect([cache.get("update"), cache.update("stale", old => old ?? "new")]).toEqual([undefined, "new"]);
  expect([cache.expire("expire"), cache.delete("delete")]).toEqual([true, true]);
  // A process of the earlier deploy must see those changes.
  register(release.name, release.Money);
  using __ = release;
  expect([cache.get("update"), cache.get("expire"), cache.get("delete")]).toEqual([
    new release.Money(7),
    undefined,
    undefined,
  ]);
});

test("an entry that its serializer no longer understands is a miss", async () => {
  const cache = freshCache();
  class Point {}
  const deserialize = () => {
    throw new TypeError("expected two numbers");
  };
  registerSerializer(Point, { name: "deploys.Point", serialize: () => "old format", deserialize });
  cache.set("k", { point: new Point() });
  using warned = warnings();
  expect(await cache.getOrSet("k", () => "new")).toBe("new");
  expect([...warned]).toEqual([expect.stringMatching(/needs Point .*expected two numbers/)]);
});

test("the first entries of a collection are decoded only once, to find a missing serializer", () => {
  const cache = freshCache<SharedList<unknown>>();
  const release = deployed();
  let decodes = 0;
  registerSerializer(release.Money, { serialize: () => 0, deserialize: () => new release.Money(++decodes) });
  cache.set("k", SharedList.from(rows(release.Money, 1000)));
  expect([cache.get("k")?.length, cache.get("k")?.length, decodes]).toEqual([1000, 1000, 64]);
  release[Symbol.dispose]();
  using _ = warnings();
  expect(sameCache(cache).get("k")).toBeUndefined();
});

test.each(Object.keys(VALUES).slice(0, 4))("%s is not decoded once it has expired", async kind => {
  const cache = freshCache();
  using release = deployed();
  let decodes = 0;
  const deserialize = () => new release.Money(++decodes);
  registerSerializer(release.Money, { serialize: () => 0, deserialize });
  const value = VALUES[kind]!(release.Money);
  cache.set("ttl", value, { ttl: 1 });
  cache.set(LONG_KEY, value, { ttl: 1, tags: MANY_TAGS });
  cache.set("expired tag", value, { tags: ["expired"] });
  cache.set("deleted tag", value, { tags: ["deleted"] });
  cache.expireByTag("expired");
  cache.deleteByTag("deleted");
  await Bun.sleep(3);
  using warned = warnings();
  expect([...cache.keys()]).toEqual([]);
  for (const key of ["ttl", LONG_KEY, "expired tag", "deleted tag"]) {
    expect([cache.get(key), cache.has(key), cache.expire(key)]).toEqual([undefined, false, false]);
    expect(await cache.getOrSet(key, () => "new")).toBe("new");
  }
  expect([decodes, ...warned]).toEqual([0]);
});

test("a stale entry whose class is missing is computed again", async () => {
  const cache = freshCache({ grace: "1h" });
  {
    using release = deployed();
    cache.set("k", new release.Money(7));
    cache.expire("k");
  }
  using _ = warnings();
  expect(await cache.getOrSet("k", async () => "new")).toBe("new");
});
