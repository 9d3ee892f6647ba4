import { afterAll, afterEach, describe, expect, test } from "bun:test";
import { rmSync } from "node:fs";
import Keyv from "keyv";
import Keyv5 from "keyv-5";
import { Cache } from "../../src/cache/index.ts";
import { KeyvPlasmid, type KeyvPlasmidOptions } from "../../src/keyv/index.ts";
import { directory, freshName } from "../cache/caches.ts";
import { FAKE_TIMERS } from "../support/fake-timers.ts";

const opened: KeyvPlasmid[] = [];
afterEach(async () => {
  for (const adapter of opened.splice(0)) await adapter.disconnect();
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

function adapter(name = freshName(), options: Partial<KeyvPlasmidOptions> = {}): KeyvPlasmid {
  const made = new KeyvPlasmid({ name, capacity: "4MiB", directory, ...options });
  opened.push(made);
  return made;
}

for (const [version, KeyvClass] of [
  ["6", Keyv],
  ["5", Keyv5 as unknown as typeof Keyv],
] as const) {
  describe(`Keyv ${version}`, () => {
    test("stores values of all kinds and shares them with other instances", async () => {
      const name = freshName();
      const [keyv, other] = [new KeyvClass({ store: adapter(name) }), new KeyvClass({ store: adapter(name) })];
      const values: unknown[] = [false, null, 0, "'", { fizz: "buzz", list: [1, 2] }, Buffer.from("bar")];
      for (const value of values) {
        expect(await keyv.set("key", value)).toBe(true);
        expect(await other.get("key")).toEqual(value);
      }
      expect([await other.has("key"), await other.has("missing")]).toEqual([true, false]);
      expect([await other.delete("key"), await other.delete("key"), await keyv.get("key")]).toEqual([
        true,
        false,
        undefined,
      ]);
    });

    test("lets values expire after their ttl", async () => {
      const keyv = new KeyvClass({ store: adapter(), ttl: 60_000 });
      await keyv.set("short", 1, 20);
      await keyv.set("long", 2);
      await Bun.sleep(40);
      expect(await keyv.get(["short", "long", "missing"])).toEqual([undefined, 2, undefined]);
      expect([await keyv.has("short"), await keyv.has("long")]).toEqual([false, true]);
    });

    test.each([["a"], [undefined]])("an adapter with the namespace %p refuses another one", async namespace => {
      const store = adapter().on("error", () => {});
      const create = (namespace?: string) => new KeyvClass({ store, ...(namespace && { namespace }) });
      const first = create(namespace);
      await first.set("key", 1);
      expect(() => create("b")).toThrow("different namespaces share one adapter");
      expect([await first.get("key"), await create(namespace).get("key")]).toEqual([1, 1]);
    });

    test("the only instance of an adapter may change its namespace", () => {
      const store = adapter().on("error", () => {});
      new KeyvClass({ store, namespace: "a" }).namespace = "renamed";
      expect(store.namespace).toBe("renamed");
    });

    test("isolates the keys of different namespaces", async () => {
      const name = freshName();
      const [a, b] = ["a", "b"].map(namespace => new KeyvClass({ store: adapter(name), namespace })) as [Keyv, Keyv];
      await Promise.all([a.set("key", 1), a.set("other", 3), b.set("key", 2)]);
      const all = async (keyv: Keyv) => {
        const entries: unknown[] = [];
        for await (const entry of (keyv.iterator as () => AsyncIterable<unknown>)()) entries.push(entry);
        return entries.sort();
      };
      expect([await all(a), await all(b)]).toEqual([
        [
          ["key", 1],
          ["other", 3],
        ],
        [["key", 2]],
      ]);
      await a.clear();
      expect([await a.get("key"), await b.get("key")]).toEqual([undefined, 2]);
    });

    test("sets, reads and deletes many keys at once", async () => {
      const keyv = new KeyvClass({ store: adapter() });
      await keyv.setMany([
        { key: "a", value: 1 },
        { key: "b", value: 2 },
      ]);
      expect(await keyv.getMany(["a", "b"])).toEqual([1, 2]);
      expect(await keyv.deleteMany(["a", "b"])).toBeTruthy();
      expect(await keyv.getMany(["a", "b"])).toEqual([undefined, undefined]);
    });

    test("reports missing keys and treats a negative ttl like Keyv's built-in store", async () => {
      const resultsOf = async (keyv: Keyv) => {
        await keyv.setMany(["a", "b", "c", "d", "e"].map(key => ({ key, value: "old" })));
        return [
          await keyv.deleteMany(["a", "missing"]),
          await keyv.deleteMany(["a", "missing"]),
          await keyv.delete(["b", "c"]),
          await keyv.deleteMany([]),
          await keyv.set("d", "new", -1000),
          await keyv.setMany([{ key: "e", value: "new", ttl: -1000 }]),
          await keyv.getMany(["d", "e"]),
        ];
      };
      expect(await resultsOf(new KeyvClass({ store: adapter() }))).toEqual(await resultsOf(new KeyvClass()));
    });

    test("clearing an instance without a namespace leaves the others alone", async () => {
      const name = freshName();
      const [plain, named] = [undefined, "a"].map(namespace => new KeyvClass({ store: adapter(name), namespace }));
      await Promise.all([plain!.set("key", 1), named!.set("key", 2)]);
      await plain!.clear();
      expect([await plain!.get("key"), await named!.get("key")]).toEqual([undefined, 2]);
    });

    test("accepts a number as a key", async () => {
      const keyv = new KeyvClass({ store: adapter(), namespace: undefined });
      const id = 17 as never;
      expect([await keyv.set(id, "a"), await keyv.get("17"), await keyv.has(id)]).toEqual([true, "a", true]);
      expect([await keyv.getMany([id]), await keyv.delete(id)]).toEqual([["a"], true]);
    });

    test("emits the error of a read, once", async () => {
      const name = freshName();
      const keyv = new KeyvClass({ store: adapter(name) });
      const codes: unknown[] = [];
      keyv.on("error", error => codes.push(error.code));
      Cache.destroy(name, { directory });
      using _other = Cache.open(name, { directory, capacity: "8MiB" });
      expect([await keyv.get("key"), codes]).toEqual([undefined, ["ERR_PLASMID_CAPACITY"]]);
    });
  });
}

test("Keyv 5 caches with a ttl from the environment", async () => {
  using _timers = FAKE_TIMERS["bun:test"]!();
  const name = freshName();
  const keyv = new Keyv5({ store: adapter(name), ttl: "60000" as never });
  expect([await keyv.set("one", 1), await keyv.setMany([{ key: "many", value: 2 }])]).toEqual([true, [true]]);
  using cache = Cache.open(name, { directory });
  expect(["keyv:one", "keyv:many"].map(key => cache.namespace("keyv").remainingTtl(key))).toEqual([60_000, 60_000]);
});

test("a ttl means the same in the options and in a call", async () => {
  using _timers = FAKE_TIMERS["bun:test"]!();
  const none = [undefined, null, 0, "0", "", Infinity, "Infinity"].map(ttl => [ttl, Infinity]);
  for (const [ttl, ms] of [...none, [500, 500], ["60000", 60_000], [" 6e4 ", 60_000], ["1m", 60_000]] as never[][]) {
    const name = freshName();
    await adapter(name, { ttl }).set("default", 1);
    await adapter(name).set("own", 1, ttl);
    using cache = Cache.open(name, { directory });
    expect([ttl, cache.remainingTtl("default"), cache.remainingTtl("own")]).toEqual([ttl, ms, ms]);
    Cache.destroy(name, { directory });
  }
  for (const ttl of ["soon", true, {}])
    await expect(adapter().set("key", 1, ttl as never)).rejects.toThrow("Use milliseconds, or a string");
});

/** Each method, with its result in an empty cache. */
const CALLS: Record<string, [call: (store: KeyvPlasmid) => Promise<unknown>, result: unknown]> = {
  get: [store => store.get("old"), undefined],
  getMany: [store => store.getMany(["old"]), [undefined]],
  set: [store => store.set("old", 2), true],
  setMany: [store => store.setMany([{ key: "old", value: 2 }]), [true]],
  has: [store => store.has("old"), false],
  hasMany: [store => store.hasMany(["old"]), [false]],
  delete: [store => store.delete("old"), false],
  deleteMany: [store => store.deleteMany(["old"]), false],
  clear: [store => store.clear(), undefined],
  iterator: [store => Array.fromAsync(store.iterator()), []],
  disconnect: [store => store.disconnect(), undefined],
};

test.each(Object.keys(CALLS))("%s works after the cache was destroyed", async method => {
  const [call, result] = CALLS[method]!;
  for (const namespace of [undefined, "a"]) {
    const name = freshName();
    const store = Object.assign(adapter(name), { namespace });
    await store.set("old", 1);
    // Repeated reads are served from this thread's decoded values.
    for (let i = 0; i < 100; i++) await store.get("old");
    Cache.destroy(name, { directory });
    expect(await call(store)).toEqual(result);
    await store.set("new", 3);
    expect(await Object.assign(adapter(name), { namespace }).get<number>("new")).toBe(3);
    Cache.destroy(name, { directory });
  }
});

test("an iteration ends if the cache is destroyed, and goes on after a disconnect", async () => {
  const name = freshName();
  const store = adapter(name);
  await store.setMany(["a", "b", "c"].map(key => ({ key, value: 1 })));
  const entries = store.iterator();
  await entries.next();
  await store.disconnect();
  expect((await entries.next()).done).toBe(false);
  Cache.destroy(name, { directory });
  expect((await entries.next()).done).toBe(true);
});
