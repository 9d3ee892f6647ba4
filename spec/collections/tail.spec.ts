// Runs of single changes, which are written into the version's own object. These tests also run with in-process stores.
import { expect, spyOn, test } from "bun:test";
import { type Key, SharedMap, SharedSet } from "../../src/collections/index.ts";
import { compareKeys } from "../../src/collections/keys.ts";
import { IndexBuilder } from "../../src/collections/write/index-builder.ts";
import { PartReader } from "../../src/store/read/part-reader.ts";
import { Resolver } from "../../src/store/read/resolver.ts";
import { cleanUpAfterEach, freshStore, sameStore } from "../store/fresh.ts";
import { scaled } from "../support/long.ts";
import { randomFrom, seeded } from "../support/random.ts";
import { product, products } from "./support.ts";

cleanUpAfterEach();

const NAMED = { name: "value", replace: true, pin: "name" } as const;
const COUNT = 1500;

test.each([false, true])("single changes by two Stores agree with a Map and a Set (sorted: %p)", sorted =>
  seeded(84, async seed => {
    const random = randomFrom(seed);
    const stores = [freshStore()];
    stores.push(sameStore(stores[0]!));
    const map = new Map<Key, unknown>(products(COUNT));
    const set = new Set<Key>(map.keys());
    stores[0]!.put(SharedMap.from(map, { sorted }), NAMED);
    stores[0]!.put(SharedSet.from(set, { sorted }), { ...NAMED, name: "set" });
    // Few keys, so that most changes meet an entry or a tombstone of the tail.
    const keyOf = (n: number): Key => [`sku-${n * 31}`, `sku-${n}+`, n, `ü${n}`][n % 4]!;
    const values = (n: number) => [
      product(n),
      n,
      { [`field ${n % 40}`]: n },
      new Set([n]),
      "x".repeat(n * 9),
      undefined,
      n % 3 === 0 ? new Uint8Array(n * 150).fill(n) : { text: "y".repeat(n * 100) },
    ];
    const inOrder = <T>(list: T[], key: (item: T) => Key) =>
      sorted ? list.sort((a, b) => compareKeys(key(a), key(b))) : list;
    for (let n = 0; n < scaled(400, 20_000); n++) {
      const [store, key] = [stores[Number(random(4) === 0)]!, keyOf(random(n % 200 < 100 ? 12 : 60))];
      const value = values(n % 500)[random(7)];
      const deletes = random(3) === 0;
      const next = await store[random(2) === 0 ? "update" : "updateAsync"]<SharedMap>("value", old =>
        // A key that is given twice takes another path to the tail.
        deletes ? old!.without([key]) : old!.with([[key, 0] as const, [key, value] as const].slice(Number(n % 5 > 0))),
      );
      const members = store.update<SharedSet>("set", old => (deletes ? old!.without([key]) : old!.with([key])));
      deletes ? map.delete(key) : map.set(key, value);
      deletes ? set.delete(key) : set.add(key);
      expect([next.size, next.has(key), next.get(key), members.has(key)]).toEqual([
        map.size,
        !deletes,
        map.get(key),
        !deletes,
      ]);
      if (n % 23 !== 0) continue;
      const read = stores[1]!.peek<SharedMap>("value")!;
      expect([...read]).toEqual(inOrder([...map], ([key]) => key));
      expect([...stores[1]!.peek<SharedSet>("set")!]).toEqual(inOrder([...set], key => key));
      for (let i = 0; i < 60; i++) expect(read.get(keyOf(i))).toEqual(map.get(keyOf(i)));
      if (sorted)
        expect(read.count("sku-3")).toBe([...map.keys()].filter(key => compareKeys(key, "sku-3") >= 0).length);
    }
  })(),
);

test.each([false, true])("runs of single changes that branch and are read late agree with a Map (sorted: %p)", sorted =>
  seeded(85, seed => {
    const random = randomFrom(seed);
    const store = freshStore();
    const first = new Map<string, [Key, unknown]>([...products(300)].map(entry => [JSON.stringify(entry[0]), entry]));
    store.put(SharedMap.from(first.values(), { sorted }), NAMED);
    const keyOf = (n: number): Key => [`sku-${n}`, `sku-${n}+`, n, ["pair", n]][n % 4]!;
    const manyShapes = (n: number) => Array.from({ length: n }, (_, i) => ({ [`field ${i}`]: i }));
    const values = (n: number) => [
      ...Array(12).fill(product(n)),
      { [`field ${n % 40}`]: n },
      manyShapes(n % 90),
      "x".repeat((n % 40) * 1000),
      new Uint8Array((n % 40) * 1000),
    ];
    const versions = [{ map: store.peek<SharedMap>("value")!, model: first }];
    const check = ({ map, model }: (typeof versions)[0]) => {
      const entries = [...model.values()];
      expect([...map]).toEqual(sorted ? entries.sort(([a], [b]) => compareKeys(a, b)) : entries);
    };
    for (let n = 0; n < scaled(1500, 30_000); n++) {
      let { map, model } = versions.at(random(25) === 0 ? random(versions.length) : -1)!;
      const [key, other, value] = [keyOf(random(900)), keyOf(random(900)), values(n)[random(16)]];
      model = new Map(model);
      const deletes = random(40) === 0;
      map = deletes ? map.without([key]) : map.with([[key, value]]);
      deletes ? model.delete(JSON.stringify(key)) : model.set(JSON.stringify(key), [key, value]);
      expect([map.size, map.get(other)]).toEqual([model.size, model.get(JSON.stringify(other))?.[1]]);
      if (random(150) === 0) map = store.update("value", () => map);
      if (versions.push({ map, model }) > 60) versions.shift();
      if (random(50) === 0) check(versions[random(versions.length)]!);
    }
    for (const version of versions) check(version);
  })(),
);

test("a run of single changes builds one table, and keeps the values as they were", () => {
  const store = freshStore();
  store.put(SharedMap.from<string, unknown>(products(5000)), NAMED)[Symbol.dispose]();
  let map = store.peek<SharedMap<string>>("value")!;
  using build = spyOn(IndexBuilder, "build");
  const row = { n: 0 };
  for (; row.n < 16; row.n++) map = map.with([[`sku-${row.n}`, row]]);
  expect([map.size, map.get("sku-16"), build.mock.calls.length]).toEqual([5000, product(16), 0]);
  expect([map.get("sku-3"), map.get("sku-15"), build.mock.calls.length]).toEqual([{ n: 3 }, { n: 15 }, 1]);
});

test("most updates of one entry write one object, and don't read what the previous one wrote", () => {
  const store = freshStore();
  store.put(SharedMap.from<string, unknown>(products(5000)), NAMED)[Symbol.dispose]();
  const change = (n: number) => store.update<SharedMap<string>>("value", old => old!.with([[`sku-${n}`, n]]));
  const versions = [change(0)];
  const { objects } = store.stats();
  using read = spyOn(Resolver.prototype, "resolveVersion");
  for (let n = 1; n < 32; n++) versions.push(change(n));
  expect([store.stats().objects <= objects, read.mock.calls.length < 16]).toEqual([true, true]);
  expect(versions.map(version => [version.get("sku-20") === 20, version.size])).toEqual(
    versions.map((_, n) => [n >= 20, 5000]),
  );
});

test.each([
  ["a string of 6 KB", (n: number) => String(n % 10).repeat(6000)],
  ["records of 20 KB", (n: number) => Array.from({ length: 50 }, () => ({ n, text: "x".repeat(400) }))],
  ["an array of 40 KB", (n: number) => new Uint8Array(40_000).fill(n)],
])("updates with %s don't read back the layers that they stored", (_, rowOf) => {
  const store = freshStore();
  const rows = Array.from({ length: 120 }, (_, n): [number, unknown] => [n, rowOf(n)]);
  store.put(SharedMap.from(rows), NAMED)[Symbol.dispose]();
  const change = (n: number) => {
    rows[n]![1] = rowOf(n + 1);
    return store.update<SharedMap>("value", old => old!.with([rows[n]!]));
  };
  using read = spyOn(PartReader.prototype, "assemble");
  // A new base is read back, so that the result uses the store's memory.
  change(0);
  expect(read).toHaveBeenCalledTimes(1);
  for (let n = 1; n < 15; n++) change(n);
  expect(read.mock.calls.length).toBeLessThan(5);
  expect([...change(15)]).toEqual(rows);
  expect([...sameStore(store).peek<SharedMap>("value")!]).toEqual(rows);
});

test("an update doesn't continue from a collection whose lease has ended, or from another name", () => {
  const store = freshStore();
  const first = SharedMap.from<string, unknown>(products(5000)).without(["sku-0"]);
  for (const name of ["value", "other"]) store.put(first, { ...NAMED, name });
  const lease = store.lease<SharedMap<string>>("value");
  const stored = store.update("value", () => lease.value.with([["a", 1]]));
  lease.release();
  expect(stored.get("sku-7")).toEqual(product(7));
  const next = (name: string) => store.update<SharedMap<string>>(name, old => old!.with([[name, 2]]));
  expect([next("value"), next("other"), next("value")].map(map => [map.get("a"), map.get("sku-7")])).toEqual([
    [1, product(7)],
    [undefined, product(7)],
    [1, product(7)],
  ]);
});
