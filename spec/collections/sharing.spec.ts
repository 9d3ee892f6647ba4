// Versions of a collection share their bytes in a store. These tests also run with in-process stores.

import { expect, test } from "bun:test";
import { Cache } from "../../src/cache/index.ts";
import { Channel } from "../../src/channel/index.ts";
import { formatOf } from "../../src/codec/wire/header.ts";
import { SharedList, SharedMap, SharedSet } from "../../src/collections/index.ts";
import { ENTRIES } from "../../src/collections/read/entries.ts";
import { type ObjectRef, type Store, StoreFullError } from "../../src/index.ts";
import type { EncodedValue } from "../../src/object/item.ts";
import { openMessages } from "../../src/store/store.ts";
import { Pool } from "../../src/tasks/index.ts";
import { cleanUpAfterEach, collected, directory, freshName, freshStore, sameStore } from "../store/fresh.ts";
import { putFiller } from "../support/filler.ts";
import { type Product, product, products, tableCount } from "./support.ts";
import { pricesOf, withoutFirst } from "./tasks.ts";

cleanUpAfterEach();

type Catalog = SharedMap<string, Product>;
const COUNT = 10_000;
const NAMED = { name: "catalog", replace: true, pin: "name" } as const;

const newCatalog = (): Catalog => SharedMap.from(products(COUNT));
const change = (catalog: Catalog, n: number) => catalog.with([[`sku-${n}`, product(-n)]]).without([`sku-${COUNT - n}`]);
const storedBytes = (store: Store) => store.objects().reduce((sum, { bytes }) => sum + bytes, 0);

function expectChanges(catalog: Catalog | undefined, count: number): void {
  const changed = Array.from({ length: count }, (_, i) => catalog!.get(`sku-${i + 1}`));
  expect(changed).toEqual(changed.map((_, i) => product(-i - 1)));
  expect([catalog!.size, catalog!.get("sku-5000")]).toEqual([COUNT - count, product(5000)]);
}

function formatIn(store: Store, ref: ObjectRef): number {
  using messages = openMessages(store.name, { directory });
  return messages.lease(String(ref)).use(message => formatOf((message as EncodedValue).inband));
}

test("a version adds only its changes, also when another Store derives it", () => {
  const store = freshStore();
  const writers = [store, sameStore(store)];
  const versions = [store.put(newCatalog(), NAMED), store.put(change(store.peek<Catalog>("catalog")!, 1), NAMED)];
  const before = storedBytes(store);
  for (let n = 2; n <= 50; n++) versions.push(writers[n % 2]!.put(change(writers[n % 2]!.peek("catalog")!, n), NAMED));
  expect(storedBytes(store) - before).toBeLessThan(50 * 2000);
  for (const [n, version] of versions.entries()) expectChanges(store.peek(String(version)), n);
});

test("a writer that never reads its versions back adds only its changes, too", () => {
  const store = freshStore();
  let catalog = newCatalog();
  const versions = Array.from({ length: 50 }, (_, i) => {
    catalog = change(catalog, i + 1);
    return store.put(catalog);
  });
  expect(storedBytes(store)).toBeLessThan(catalog.byteLength + 50 * 2000);
  expectChanges(store.peek(versions[49]!), 50);
});

test("unchanged collections in the same value as a derived one are also shared, at any position", () => {
  const store = freshStore();
  const [before, after] = [SharedSet.from(newCatalog().keys()), SharedList.from(newCatalog().values())];
  let shop = { before, nested: new Map([["en", [newCatalog()]]]), after };
  const versions: ObjectRef[] = [];
  for (let n = 1; n <= 20; n++) {
    const nested = new Map([["en", [change(shop.nested.get("en")![0]!, n)]]]);
    versions.push(store.put({ ...shop, nested }));
    shop = store.peek(versions.at(-1)!) as typeof shop;
  }
  const catalog = shop.nested.get("en")![0]!;
  expect(storedBytes(store)).toBeLessThan(before.byteLength + after.byteLength + catalog.byteLength + 20 * 2000);
  expectChanges(catalog, 20);
  expect([shop.before.has("sku-7"), shop.after.at(7)]).toEqual([true, product(7)]);
});

test("freeing any version leaves the others intact, and the parts are freed with the last one", async () => {
  const store = freshStore();
  const base = newCatalog();
  const plain = store.put(base);
  const first = change(base, 1);
  const refs = [store.put(first), await store.putAsync(change(first, 2))];
  for (const ref of [plain, refs[0]!]) store.free(ref);
  store.lease(refs[1]!).use(catalog => expectChanges(catalog, 2));
  store.free(refs[1]!);
  expect([...store.objects()].filter(({ state }) => state === "sealed")).toEqual([]);
  // Its parts are gone, so they are written again.
  expectChanges(store.peek(store.put(change(first, 2))), 2);
});

test("a version that was read outlives its object", async () => {
  const store = freshStore({ capacity: "4MiB" });
  store.put(change(newCatalog(), 1), NAMED)[Symbol.dispose]();
  const catalog = await store.get<Catalog>("catalog");
  store.free("catalog");
  for (let i = 0; i < 20; i++) putFiller(store, new Uint8Array(500_000).fill(1));
  expectChanges(catalog, 1);
  expectChanges(store.peek(store.put(change(catalog, 2))), 2);
});

test("a store of three times the collection's size has room for any number of updates", async () => {
  const catalog = SharedMap.from(products(20_000));
  const store = freshStore({ capacity: 3 * catalog.byteLength });
  store.put(catalog, NAMED)[Symbol.dispose]();
  const changes = (n: number) =>
    Array.from({ length: 200 }, (_, i) => [`sku-${20_000 + n * 200 + i}`, product(i)] as const);
  for (let n = 0; n < 100; n++) {
    const old = Array.from({ length: 200 }, (_, i) => `sku-${n * 200 + i}`);
    await store.updateAsync<Catalog>("catalog", catalog => catalog!.with(changes(n)).without(old));
  }
  expect(store.peek<Catalog>("catalog")!.keys().next().value).toBe("sku-20000");
  expect(await collected(() => storedBytes(store) < 1.3 * catalog.byteLength)).toBe(true);
});

test("a deleted entry's ref is released by the next full merge, and the others are kept", async () => {
  const store = freshStore();
  const publish = () => {
    const [gone, kept, added] = ["gone", "kept", "added"].map(text => store.put(text));
    const base = SharedMap.from<string, unknown>([
      ["gone", { ref: gone }],
      ["kept", { ref: kept }],
      ...products(COUNT),
    ]);
    const version = store.peek(store.put(base.with([["added", [added]]]).without(["gone"]), NAMED))!;
    store.put(
      version.without(
        version
          .keys()
          .drop(1)
          .take(COUNT / 2),
      ),
      NAMED,
    );
  };
  publish();
  const retained = () => store.objects().filter(({ contained, references }) => contained > 0 && references === 0);
  expect(await collected(() => retained().toArray().length === 2)).toBe(true);
  const map = store.peek<SharedMap<string>>("catalog")!;
  const refs = [map.getIn("kept", "ref"), map.getIn("added", 0)] as ObjectRef[];
  expect([tableCount(map), await store.get(refs)]).toEqual([1, ["kept", "added"]]);
});

test("a put that fails leaves no parts", async () => {
  const store = freshStore({ capacity: "4MiB", fullTimeout: 0 });
  const catalog = change(newCatalog(), 1);
  store.put(0, { name: "taken" });
  expect(() => store.put(catalog, { name: "taken" })).toThrow(/taken/);
  expect(() => store.put([catalog, new Uint8Array(3_900_000)])).toThrow(StoreFullError);
  expect(() => store.putMany([catalog, () => {}])).toThrow(/can't be encoded/);
  await expect(store.putAsync(catalog, { name: "taken" })).rejects.toThrow(/taken/);
  expect(store.stats().objects).toBe(1);
});

test("putAsync waits for space for a part, and lets timers run during a large merge", async () => {
  const store = freshStore({ capacity: "16MiB" });
  const base = store.peek(store.put(SharedMap.from(products(60_000))))!;
  const catalog = base.without(base.keys().take(20_000));
  const blocker = store.put(new Uint8Array(store.stats().capacity - base.byteLength - 1_000_000));
  let hasTurned = false;
  setImmediate(() => (hasTurned = tableCount(catalog) === 2));
  const putting = store.putAsync(catalog);
  while (tableCount(catalog) > 1) await Bun.sleep(1);
  store.free(blocker);
  expect([store.peek(await putting)!.size, hasTurned]).toEqual([40_000, true]);
});

test.each(["update", "updateAsync"] as const)("%s doesn't evict the old version to store a part", async method => {
  const catalog = newCatalog();
  const store = freshStore({ capacity: Math.ceil(1.6 * catalog.byteLength), fullTimeout: 0 });
  store.put(catalog, { name: "catalog", pin: false })[Symbol.dispose]();
  const next = (old: Catalog | undefined) => (old === undefined ? SharedMap.from(products(1)) : change(old, 1));
  const update = async () =>
    method === "update" ? store.update("catalog", next) : store.updateAsync("catalog", next, { timeout: 200 });
  await update().catch(error => expect(error).toBeInstanceOf(StoreFullError));
  expect(store.peek<Catalog>("catalog")!.size).toBeGreaterThanOrEqual(COUNT - 1);
});

test("versions of one base share it, also if its source repeated a key", () => {
  const store = freshStore();
  const base = SharedMap.from([...products(COUNT), ["sku-9", product(0)]]);
  const versions = Array.from({ length: 5 }, () => store.put(change(base, 1)));
  expect(storedBytes(store)).toBeLessThan(2.1 * base.byteLength);
  for (const version of versions) expectChanges(store.peek(version), 1);
});

test("the ref of a deleted entry may be freed before the version is put", () => {
  const store = freshStore();
  const ref = store.put("gone");
  const stored = store.put(SharedMap.from<string, unknown>([["gone", [ref]], ...products(COUNT)]));
  const [plain, base] = [store.peek(stored)!, store.peek(stored)!];
  const shared = store.peek(store.put(change(newCatalog(), 1)))! as SharedMap<string>;
  const versions = [plain, shared.with([["gone", [ref]], ...products(100)])].map(map => map.without(["gone"]));
  // As long as the ref exists, siblings share the first copy of their base.
  const before = storedBytes(store);
  for (const n of [1, 2, 3]) store.put(base.without([`sku-${n}`]), { pin: true });
  expect(storedBytes(store) - before).toBeLessThan(1.1 * base.byteLength);
  store.free(ref);
  expect(versions.map(version => store.peek(store.put(version))!.size)).toEqual([COUNT, COUNT - 1]);
});

test("a version in a value with a Blob is shared, and one that occurs twice in a tree is merged once", async () => {
  const store = freshStore();
  const catalog = store.peek(store.put(change(newCatalog(), 1), NAMED))!;
  const before = storedBytes(store);
  using withBlob = await store.putAsync({ catalog: change(catalog, 2), logo: new Blob(["logo"]) });
  expect(storedBytes(store) - before).toBeLessThan(2000);
  expectChanges(store.peek(withBlob)!.catalog, 2);
  const half = catalog.without(catalog.keys().take(COUNT / 2));
  store.put([half, half], { identity: false });
  expect(storedBytes(store) - before).toBeLessThan(1.2 * half.byteLength);
});

test("a value that is changed while its put is deferred still shares its collections", () => {
  const store = freshStore();
  const item = { catalog: change(newCatalog(), 1), n: 1 };
  const preserved = store.internals.codec.preserve(item);
  item.n = 2;
  const refs = [store.put(item), store.put(preserved.restore() as typeof item)];
  expect(refs.map(ref => [store.peek(ref)!.n, formatIn(store, ref)])).toEqual([
    [2, 3],
    [1, 3],
  ]);
  expect(storedBytes(store)).toBeLessThan(item.catalog.byteLength + 2000);
});

test("a send and a task's result wait for space for their parts", async () => {
  const store = freshStore({ capacity: "4MiB", fullTimeout: 0 });
  using channel = Channel.open<Catalog>(store, "catalogs");
  const result = store.internals.pending.promise() as ObjectRef<Catalog>;
  const blocker = store.put(new Uint8Array(3_900_000));
  const sent = channel.send(change(newCatalog(), 1));
  const fulfilled = store.internals.pending.fulfilAsync(result, change(newCatalog(), 1), { timeout: 60_000 });
  store.free(blocker);
  await Promise.all([sent, fulfilled, channel.end()]);
  const catalogs = [...(await Array.fromAsync(channel)), store.peek(result)];
  expect(catalogs).toHaveLength(2);
  for (const catalog of catalogs) expectChanges(catalog, 1);
});

test("another store gets a plain collection", () => {
  const [store, other] = [freshStore(), freshStore()];
  const shared = store.put(change(newCatalog(), 1));
  const catalog = change(store.peek(shared)!, 2);
  const ref = other.put(catalog);
  expect([formatIn(other, ref) < 3, tableCount(other.peek(ref)!)]).toEqual([true, 1]);
  expectChanges(other.peek(ref), 2);
  expect([formatIn(store, shared), formatIn(store, store.put(newCatalog())) < 3, other.stats().objects]).toEqual([
    3,
    true,
    1,
  ]);
});

test("a lease covers the parts", () => {
  const store = freshStore();
  const ref = store.put(change(newCatalog(), 1));
  const other = store.peek(ref);
  const lease = store.lease(ref);
  const catalog = lease.value;
  lease.release();
  expect(() => catalog.get("sku-5")).toThrow(/released with its lease/);
  expect(() => [...catalog]).toThrow(/released with its lease/);
  expect(() => catalog.without(["sku-5"])).toThrow(/released with its lease/);
  expectChanges(other, 1);
});

test("current and follow deliver whole versions", async () => {
  const store = freshStore();
  store.put(newCatalog(), NAMED);
  const current = await store.current<Catalog>("catalog").ready;
  const versions: Catalog[] = [];
  for await (const catalog of store.follow<Catalog>("catalog", { whenUnbound: "end" })) {
    expectChanges(current.value, versions.length);
    if (versions.push(catalog) === 5) break;
    store.update<Catalog>("catalog", old => change(old!, versions.length));
  }
  for (const [n, catalog] of versions.entries()) expectChanges(catalog, n);
});

test("tasks take and return derived collections", async () => {
  const workers = freshStore().shared ? 1 : 0;
  await using pool = await Pool.open(freshName(), { workers, capacity: "16MiB", lifetime: "last-close", directory });
  const catalog = change(newCatalog(), 1);
  for (const argument of [catalog, pool.store.put(catalog)])
    expect((await pool.get(pricesOf.submit(argument))).slice(0, 3)).toEqual([0, -0.25, 0.5]);
  const results = await Promise.all([1, 2, 3].map(() => pool.run(withoutFirst, catalog)));
  results.push(...(await pool.map(withoutFirst, [catalog, catalog, catalog])));
  expect(results.map(result => [result.size, result.has("sku-0")])).toEqual(Array(6).fill([COUNT - 2, false]));
  expect(storedBytes(pool.store)).toBeLessThan(1.5 * catalog.byteLength);
});

test("channels carry derived collections", async () => {
  using channel = Channel.open<Catalog>(freshStore(), "catalogs");
  const first = change(newCatalog(), 1);
  await channel.send(first);
  await channel.sendMany([change(first, 2), change(change(first, 2), 3)]);
  channel.end();
  const received = await Array.fromAsync(channel);
  expect(received).toHaveLength(3);
  for (const [i, catalog] of received.entries()) expectChanges(catalog, i + 1);
});

test("a cache updates a collection, and evicts it with its parts", () => {
  using cache = Cache.open<unknown>("catalogs", { capacity: "4MiB", lifetime: "last-close", directory });
  const fill = () => {
    cache.set("en", newCatalog());
    for (let n = 1; n <= 30; n++) cache.set("en", change(cache.get("en") as Catalog, n));
    expectChanges(cache.get("en") as Catalog, 30);
  };
  fill();
  cache.set("large", new Uint8Array(3_600_000));
  expect([cache.has("large"), cache.has("en")]).toEqual([true, false]);
});

test("a collection that was never derived is shared between versions once a sibling field is updated", () => {
  const store = freshStore();
  store.put({ catalog: newCatalog(), n: 0 }, NAMED);
  const next = () => store.put({ ...store.peek<{ catalog: Catalog }>("catalog")!, n: 1 }, NAMED);
  const versions = [next()];
  const before = storedBytes(store);
  versions.push(next(), next());
  expect(storedBytes(store) - before).toBeLessThan(2000);
  for (const version of versions) expectChanges(store.peek(version)!.catalog, 0);
});

test("the parts of a value with thousands of collections are read only once", () => {
  const store = freshStore({ capacity: "64MiB" });
  const maps = Array.from({ length: 1200 }, (_, i) => SharedMap.from([[i, "x".repeat(17_000)]]));
  const first = store.peek(store.put([change(newCatalog(), 1), ...maps] as SharedMap[], NAMED))!;
  const second = store.peek<SharedMap[]>("catalog")!;
  expect(second.filter((map, i) => map[ENTRIES].stack.base !== first[i]![ENTRIES].stack.base)).toHaveLength(0);
});
