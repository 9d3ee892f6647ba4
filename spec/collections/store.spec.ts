// Collections together with the features of a store. These tests also run with in-process stores.

import { expect, test } from "bun:test";
import { Cache } from "../../src/cache/index.ts";
import { Channel } from "../../src/channel/index.ts";
import { decode, encode } from "../../src/codec/index.ts";
import { SharedList, SharedMap, SharedSet } from "../../src/collections/index.ts";
import { EncodeError, InvalidArgumentError, type ObjectRef } from "../../src/index.ts";
import { Pool } from "../../src/tasks/index.ts";
import { cleanUpAfterEach, collected, directory, freshName, freshStore, leasedCount } from "../store/fresh.ts";
import { ALWAYS, comparisons } from "../support/comparisons.ts";
import { putFiller } from "../support/filler.ts";
import { layoutOf, type Product, product, products } from "./support.ts";
import { pricesOf } from "./tasks.ts";

cleanUpAfterEach();

type Catalog = SharedMap<string, Product>;
const catalog = SharedMap.from(products(5000));

function expectCatalog(value: Catalog | undefined): void {
  expect([value instanceof SharedMap, value?.size, value?.get("sku-4999")]).toEqual([true, 5000, product(4999)]);
}

test("a collection is read in place, also inside other values, and can be put again", async () => {
  const store = freshStore();
  const value = await store.get(store.put({ catalogs: new Map([["en", catalog]]), set: SharedSet.from([1]) }));
  expect([leasedCount(store), value.set.has(1)]).toEqual([1, true]);
  expect([...(await store.get(store.put(value.catalogs.get("en")!)))]).toEqual([...catalog]);
});

test("a collection from a store equals the one that was put, also with refs in it", () => {
  const store = freshStore();
  const ref = store.put(1);
  const local = SharedMap.from({ list: SharedList.from([1]), rows: new Float64Array(5000) });
  expect(comparisons(store.peek(store.put(local)), local)).toEqual(ALWAYS);
  expect(store.peek(store.put(SharedList.from([ref])))).toStrictEqual(SharedList.from([ref]));
  expect(SharedList.from([ref])).not.toEqual(SharedList.from([store.put(1)]));
  expect(JSON.stringify(SharedMap.from({ ref }))).toBe(JSON.stringify({ ref }));
});

test("a function or Blob is refused with advice that works", async () => {
  const store = freshStore({ code: true });
  const [double, blob] = [(n: number) => 2 * n, new Blob(["text"])];
  expect(() => SharedMap.from({ a: { double } })).toThrow(/\.double: .*a ref to it, from put\(\) on a store opened/);
  expect(() => SharedList.from([blob])).toThrow("a ref (await store.putAsync(blob))");
  const a = { double: store.put(double), blob: await store.putAsync(blob) };
  const read = (await store.get(store.put(SharedMap.from({ a })))).get("a")!;
  expect([(await store.get(read.double))(2), await (await store.get(read.blob)).text()]).toEqual([4, "text"]);
});

test("current and follow deliver each version", async () => {
  const store = freshStore();
  const publish = (count: number) =>
    store.put(SharedMap.from(products(count)), { name: "catalog", replace: true, pin: "name" });
  publish(1000);
  const current = await store.current<Catalog>("catalog").ready;
  const old = current.value;
  const sizes: number[][] = [];
  for await (const { size } of store.follow<Catalog>("catalog") as AsyncIterable<Catalog>) {
    sizes.push([size, current.value.size]);
    if (size === 2000) break;
    publish(2000);
  }
  expect(sizes).toEqual([
    [1000, 1000],
    [2000, 2000],
  ]);
  expect([...old]).toEqual([...products(1000)]);
});

test("reads fail clearly once a lease is released, whichever parts were copied", () => {
  const store = freshStore();
  for (const count of [1000, 50_000]) {
    const lease = store.lease(store.put(SharedMap.from(products(count), { sorted: true })));
    const map = lease.value;
    const entries = map.entries();
    expect([entries.next().value![0], map.get("sku-1")]).toEqual(["sku-0", product(1)]);
    lease.release();
    for (const read of [() => map.get("sku-1"), () => map.has("sku-1"), () => entries.next(), () => map.floor("a")]) {
      expect(read).toThrow(InvalidArgumentError);
    }
    expect(() => map.get("sku-1")).toThrow(/released with its lease/);
    expect(() => store.put(map)).toThrow(EncodeError);
  }
  const lease = store.lease(store.put(SharedList.from([new Float64Array(9000)])));
  const list = lease.value;
  lease.release();
  expect(() => list.at(0)).toThrow(/released with its lease/);
});

test("refs in values keep their objects alive, and those of replaced entries don't", async () => {
  const store = freshStore({ capacity: "4MiB" });
  const publish = () => {
    const [replaced, kept, nested] = ["replaced", "kept", "nested"].map(name =>
      store.put(new Uint8Array(40_000), { name, pin: false }),
    );
    const entries = [
      ["a", { ref: replaced }],
      ["a", { ref: kept, again: kept }],
      ["b", SharedList.from([nested])],
    ] as const;
    store.put(SharedMap.from<string, unknown>(entries), { name: "map", pin: "name" });
    for (const ref of [replaced, kept, nested]) ref![Symbol.dispose]();
  };
  publish();
  const isEvicted = () => {
    for (let i = 0; i < 20; i++) putFiller(store, new Uint8Array(500_000));
    return !store.contains("replaced");
  };
  expect(await collected(isEvicted)).toBe(true);
  const map = await store.get<SharedMap<string>>("map");
  const refs = [map.getIn("a", "ref"), map.getIn("a", "again"), map.getIn("b", 0)] as ObjectRef<Uint8Array>[];
  expect((await store.get(refs)).map(bytes => bytes.length)).toEqual([40_000, 40_000, 40_000]);
  expect(() => encode(map)).toThrow(EncodeError);
});

test("disposing of a ref that was put in or read out leaves the collection's hold", async () => {
  const store = freshStore({ capacity: "4MiB" });
  const original = store.put(new Uint8Array(40_000));
  const list = SharedList.from([original, original]);
  expect(layoutOf(list).refs).toHaveLength(1);
  const evict = () => {
    for (let i = 0; i < 20; i++) putFiller(store, new Uint8Array(500_000));
  };
  for (const ref of [original, list.at(0)!]) {
    ref[Symbol.dispose]();
    evict();
    expect(store.contains(list.at(1)!)).toBe(true);
  }
});

test("tasks take and return collections", async () => {
  const workers = freshStore().shared ? 1 : 0;
  await using pool = await Pool.open(freshName(), { workers, capacity: "16MiB", lifetime: "last-close", directory });
  for (const argument of [catalog, pool.store.put(catalog)]) {
    const prices = await pool.get(pricesOf.submit(argument));
    expect([prices.length, prices.at(-1)]).toEqual([5000, 4999 / 4]);
  }
});

test("channels and caches carry collections", async () => {
  using channel = Channel.open<Catalog>(freshStore(), "catalogs");
  await channel.send(catalog);
  channel.end();
  const received = await Array.fromAsync(channel);
  expectCatalog(received[0]);
  using cache = Cache.open<Catalog>("catalogs", { capacity: "16MiB", lifetime: "last-close", directory });
  expectCatalog(await cache.getOrSet("en", () => SharedMap.fromAsync(products(5000))));
  expectCatalog(cache.get("en"));
});

test("the codec passes the data out of band", () => {
  const buffers: Uint8Array[] = [];
  const message = encode(catalog, { buffers });
  expect(message.length).toBeLessThan(1000);
  expectCatalog(decode(message, { buffers }) as Catalog);
});
