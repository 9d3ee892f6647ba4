// Updates of collections in stores that are tight or fragmented. These tests also run with in-process stores.
import { describe, expect, spyOn, test } from "bun:test";
import { SharedMap, SharedSet } from "../../src/collections/index.ts";
import { ENTRIES } from "../../src/collections/read/entries.ts";
import { Merger } from "../../src/collections/write/merger.ts";
import { type ObjectRef, type Store, StoreFullError } from "../../src/index.ts";
import { cleanUpAfterEach, collected, freshStore, sameStore } from "../store/fresh.ts";
import { scaled } from "../support/long.ts";
import { type Product, product, products, tableCount } from "./support.ts";

cleanUpAfterEach();

type Catalog = SharedMap<string, Product>;
const COUNT = 12_000;
const NAMED = { name: "catalog", replace: true, pin: "name" } as const;

const storedBytes = (store: Store) => store.objects().reduce((sum, { bytes }) => sum + bytes, 0);
const sliceCount = (map: Catalog) => map[ENTRIES].stack.tables.filter(({ isLayer }) => !isLayer).length;
const batch = (n: number, count = 100) =>
  Array.from({ length: count }, (_, i) => [`sku-${((n * count + i) * 7) % COUNT}`, product(n + i)] as const);

/** A store of `factor` times the catalog's size, and a model of the catalog. With `gap`, the catalog is in its middle. */
function tightStore(factor: number, { sorted = false, gap = 0 } = {}) {
  const catalog = SharedMap.from(products(COUNT), { sorted });
  const store = freshStore({ capacity: Math.ceil(factor * catalog.byteLength) });
  const before = store.put(new Uint8Array(Math.ceil(gap * catalog.byteLength)));
  store.put(catalog, NAMED)[Symbol.dispose]();
  store.free(before);
  return { store, model: new Map(catalog), bytes: catalog.byteLength };
}

function expectContents(store: Store, model: Map<string, Product>): void {
  store.lease<Catalog>("catalog").use(catalog => {
    expect([...catalog]).toEqual([...model]);
    expect([...model.keys()].filter(key => catalog.getIn(key, "sku") !== model.get(key)!.sku)).toEqual([]);
  });
}

const writers = {
  update: (store: Store, change: (old: Catalog) => Catalog) =>
    void store.update<Catalog>("catalog", old => change(old!)),
  updateAsync: async (store: Store, change: (old: Catalog) => Catalog) =>
    void (await store.updateAsync<Catalog>("catalog", old => change(old!))),
  putAsync: async (store: Store, change: (old: Catalog) => Catalog) =>
    (await store.putAsync(change(store.peek("catalog")!), NAMED))[Symbol.dispose](),
};

test.each([
  ["update", false],
  ["updateAsync", true],
  ["putAsync", false],
] as const)("%s keeps working if no free range fits a second copy (sorted: %p)", async (method, sorted) => {
  const { store, model, bytes } = tightStore(2.9, { sorted, gap: 0.95 });
  let slices = 0;
  for (let n = 0; n < scaled(90, 1500); n++) {
    await writers[method](store, old => {
      slices = Math.max(slices, sliceCount(old));
      return old.with(batch(n));
    });
    for (const [key, value] of batch(n)) model.set(key, value);
    if (n === 1) expectContents(store, model);
  }
  expectContents(store, model);
  expect(slices).toBeGreaterThan(1);
  expect(await collected(() => storedBytes(store) < 1.35 * bytes)).toBe(true);
});

test("a base in slices answers ordered queries, and is merged whole once there is room", () => {
  const { store, model } = tightStore(2.9, { sorted: true, gap: 0.95 });
  const sliced = store.update<Catalog>("catalog", old => old!.without(["sku-5"]));
  const keys = [...model.keys()].filter(key => key !== "sku-5");
  expect(sliceCount(sliced)).toBeGreaterThan(1);
  expect([...sliced.range("sku-1", "sku-8", { reverse: true })].map(([key]) => key)).toEqual(
    keys.filter(key => key >= "sku-1" && key < "sku-8").reverse(),
  );
  expect([sliced.countWithPrefix("sku-9"), sliced.floor("sku-5")![0]]).toEqual([1111, "sku-4999"]);
  store.resize("16MiB");
  expect(tableCount(store.update<Catalog>("catalog", old => old!.with(batch(0, COUNT / 4))))).toBe(1);
});

test("the other contents of a value are unchanged if its collections are stored in slices", async () => {
  const { store, model } = tightStore(2.9, { gap: 0.95 });
  const pin = store.put("pinned");
  const cycle: Record<string, unknown> = { at: new Date(5), set: SharedSet.from([[1, "a"]]), url: new URL("a:b") };
  cycle.self = cycle;
  const catalog = store.peek<Catalog>("catalog")!.without(["sku-1"]);
  const value = { catalog, again: catalog, pin, cycle, floats: new Float64Array(5000).fill(0.5), n: 1 };
  const putting = store.putAsync(value);
  value.n = 2;
  const read = store.peek(await putting)!;
  expect(sliceCount(read.catalog)).toBeGreaterThan(1);
  expect([read.n, read.again === read.catalog, read.cycle.self === read.cycle]).toEqual([1, true, true]);
  expect([read.floats, read.cycle, store.peek(read.pin)]).toEqual([value.floats, cycle, "pinned"]);
  model.delete("sku-1");
  expect([...read.catalog]).toEqual([...model]);
});

describe.each(["update", "updateAsync"] as const)("%s without room for a merge", method => {
  test("stores only the changes, rarely retries the merge, and merges once there is room", async () => {
    const { store, model, bytes } = tightStore(4);
    await writers[method](store, old => old.with(batch(0, 1)));
    await collected(() => storedBytes(store) < 1.1 * bytes);
    // Three of these leave about 0.9 times the catalog's size free.
    const blockers = [0, 1, 2].map(() => store.put(new Uint8Array(Math.ceil(0.7 * bytes))));
    const other = sameStore(store);
    using finish = spyOn(Merger.prototype, "finish");
    let n = 0;
    const change = async () => {
      await writers[method](n % 2 === 0 ? store : other, old => old.with(batch(n)));
      for (const [key, value] of batch(n++)) model.set(key, value);
    };
    while (n < 35) await change();
    expectContents(store, model);
    expect(store.peek<Catalog>("catalog")!.byteLength).toBeGreaterThan(1.3 * bytes);
    const fullMerges = (finish.mock.contexts as Merger[]).filter(merger => merger.entryBytes > 0.7 * bytes);
    expect(fullMerges.length).toBeWithin(1, 8);
    finish.mockRestore();
    for (const blocker of blockers) store.free(blocker);
    while (n < 45) await change();
    expectContents(store, model);
    expect(store.peek<Catalog>("catalog")!.byteLength).toBeLessThan(1.2 * bytes);
  });
});

test("concurrent updates share one merge", async () => {
  const store = freshStore({ capacity: "64MiB" });
  store.put(SharedMap.from(products(COUNT)), NAMED);
  const { byteLength } = store.update<Catalog>("catalog", old => old!.with(batch(0, 1400)));
  const stores = [store, sameStore(store)];
  using finish = spyOn(Merger.prototype, "finish");
  const change = (n: number) => (old: Catalog | undefined) => old!.with([[`new-${n}`, product(n)], ...batch(n, 400)]);
  await Promise.all(Array.from({ length: 20 }, (_, n) => stores[n % 2]!.updateAsync("catalog", change(n))));
  const catalog = store.peek<Catalog>("catalog")!;
  expect(catalog.size).toBe(COUNT + 20);
  // 8,000 changes are due four merges. One may be repeated if this process stalls for longer than a turn.
  expect((finish.mock.contexts as Merger[]).filter(({ count }) => count >= COUNT).length).toBeWithin(1, 7);
  expect(catalog.byteLength).toBeLessThan(1.2 * byteLength);
});

test.each([
  ["strings", (i: number) => String(i).padEnd(200_000)],
  ["large arrays inside records", (i: number) => ({ list: [1, { data: new Uint8Array(200_000).fill(i) }] })],
])("the space of a few large %s is reclaimed when they are deleted or replaced", async (_, large) => {
  const store = freshStore({ capacity: "64MiB" });
  const entries = Array.from({ length: 40 }, (_, i) => [`large-${i}`, large(i)] as const);
  store.put(SharedMap.from<string, unknown>([...products(2000), ...entries]), NAMED)[Symbol.dispose]();
  for (const [i, [key]] of entries.entries())
    store.update<SharedMap<string>>("catalog", old => (i % 2 === 0 ? old!.without([key]) : old!.with([[key, 0]])));
  const live = SharedMap.from(store.peek<SharedMap>("catalog")!).byteLength;
  expect(await collected(() => storedBytes(store) < 1.3 * live)).toBe(true);
});

test("a tail keeps the objects that it refers to alive, and its versions share the underlying tables", () => {
  const store = freshStore();
  store.put(SharedMap.from<string, unknown>(products(COUNT)), NAMED);
  for (let n = 0; n < 40; n++) {
    using ref = store.put(n);
    store.update<SharedMap<string>>("catalog", old => old!.with([[`ref-${n}`, ref]]));
  }
  const catalog = store.peek<SharedMap<string, ObjectRef>>("catalog")!;
  expect(tableCount(catalog)).toBe(3);
  for (const n of [0, 39]) {
    expect(store.peek(catalog.get(`ref-${n}`)!)).toBe(n);
    expect(store.holders(catalog.get(`ref-${n}`)!).map(({ kind }) => kind)).toContain("containment");
  }
});

test("putting a base that cannot fit, even in slices, evicts nothing", () => {
  const catalog = SharedMap.from(products(COUNT)).without(["sku-1"]);
  const store = freshStore({ capacity: 2 * catalog.byteLength, fullTimeout: 0 });
  const bytes = Math.ceil(store.stats().capacity / 16);
  store.put(new Uint8Array(10 * bytes), { pin: true });
  for (let i = 0; i < 20; i++)
    store.put(new Uint8Array(bytes >> 2), { name: `evictable ${i}`, pin: false })[Symbol.dispose]();
  expect(() => store.put(catalog)).toThrow(StoreFullError);
  expect(store.stats().evictable).toBe(20);
});

test.each(["update", "updateAsync"] as const)(
  "%s skips a merge that would leave no room for the rest of the value",
  async method => {
    const store = freshStore({ capacity: "8MiB", privateViews: 0 });
    const rows = (from: number, length: number) =>
      Array.from({ length }, (_, i) => [from + i, `${from}`.padEnd(6000)] as const);
    type Value = { pad: Uint8Array; map: SharedMap<number, string> };
    const change = (from: number, length: number) =>
      store[method]<Value>("catalog", old => ({ ...old!, map: old!.map.with(rows(from, length)) }));
    store.put({ pad: new Uint8Array(600_000), map: SharedMap.from(rows(0, 300)) }, NAMED)[Symbol.dispose]();
    await change(1, 44);
    await collected(() => store.stats().used < 2_900_000);
    const gap = store.put(new Uint8Array(2_000_000));
    for (let bytes = 2 ** 22; bytes > 4000; bytes /= 2)
      while (store.stats().largest > bytes + 8192) store.put(new Uint8Array(bytes), { pin: true });
    store.free(gap);
    const { map } = await change(100, 12);
    expect([map.size, map.get(1)!.trim(), map.get(111)!.trim(), tableCount(map) > 1]).toEqual([300, "1", "100", true]);
  },
);

test.each(["update", "updateAsync"] as const)(
  "%s warns before a map fills its store, and advises a capacity that works",
  async method => {
    using warn = spyOn(process, "emitWarning").mockImplementation(() => {});
    const store = freshStore({ capacity: "2MiB", fullTimeout: 0 });
    type Texts = SharedMap<number, string>;
    const options = method === "update" ? {} : { timeout: 50 };
    const keys = (from: number, length: number) => Array.from({ length }, (_, i) => from + i);
    const grow = (old?: Texts) => old!.with(keys(old!.size, 100).map(key => [key, `${key}`.padEnd(1000)]));
    store.put(SharedMap.from([]), NAMED)[Symbol.dispose]();
    let error: unknown;
    try {
      for (let i = 0; i < 30; i++) await store[method]("catalog", grow, options);
    } catch (thrown) {
      error = thrown;
    }
    expect(error).toBeInstanceOf(StoreFullError);
    expect(warn.mock.calls as unknown[]).toEqual([
      [expect.stringMatching(/merge the changes to "catalog".*"\d+MiB"/), "PlasmidWarning", "PLASMID_MERGE_POSTPONED"],
    ]);
    const { message, stack } = error as Error;
    expect(`${message}${stack}`).not.toContain("Drop refs");
    const [, capacity] = /deleting entries needs room.*"(\d+MiB)"/.exec(message)!;
    if (!store.shared) return;
    store.resize(capacity!);
    const rest = store.update<Texts>("catalog", old => old!.without(keys(0, old!.size >> 1)));
    expect([tableCount(rest), warn.mock.calls.length]).toEqual([1, 1]);
  },
);

test("a synchronous loop of updates releases the objects that a small map no longer refers to", () => {
  const store = freshStore({ capacity: "16MiB" });
  store.put(SharedMap.from([]), { name: "map" })[Symbol.dispose]();
  for (let i = 0; i < 80; i++) {
    using ref = store.put(new Uint8Array(500_000).fill(i));
    store.update<SharedMap<string, ObjectRef>>("map", map => map!.with([["key", ref]]));
  }
  expect(store.peek(store.peek<SharedMap<string, ObjectRef<Uint8Array>>>("map")!.get("key")!)![0]).toBe(79);
});
