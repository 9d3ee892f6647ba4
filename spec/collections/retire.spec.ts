// Collections that are read with the option `retireAfter`. spec/store/follow/retire.spec.ts covers the option itself.
import { expect, test } from "bun:test";
import { encode, register } from "../../src/codec/index.ts";
import { SharedList, SharedMap, SharedSet } from "../../src/collections/index.ts";
import { type ObjectRef, RetiredError, type Store } from "../../src/index.ts";
import { cleanUpAfterEach, freshStore, sameStore } from "../store/fresh.ts";
import { until } from "../support/until.ts";
import { copyOf, type product, products, tableCount } from "./support.ts";

cleanUpAfterEach();

type Texts = SharedMap<number, string>;

const COUNT = 60_000;
const textOf = (key: number, version = 0) => `${key} of version ${version}`.padEnd(120, ".");
const texts = (count: number, version: number) =>
  Array.from({ length: count }, (_, key) => [key, textOf(key, version)] as const);
/** Its base, and a layer of a seventh of it, are large enough to be leased instead of copied. */
const original: Texts = SharedMap.from(texts(COUNT, 0));

function publish(store: Store, value: unknown): void {
  store.put(value, { name: "n", replace: true, pin: "name" })[Symbol.dispose]();
}

function isRetired(use: () => unknown): boolean {
  try {
    use();
    return false;
  } catch (error) {
    if (error instanceof RetiredError || (error as Error).cause instanceof RetiredError) return true;
    throw error;
  }
}

test.each([3, 3000])("every read of a retired collection of %d entries throws", async count => {
  const store = freshStore();
  const map = SharedMap.from(products(count), { sorted: true });
  publish(store, { map, set: SharedSet.from(map.keys(), { sorted: true }), list: SharedList.from(map.values()) });
  type Value = { map: typeof map; set: SharedSet<string>; list: SharedList<ReturnType<typeof product>> };
  const current = await store.current<Value>("n", { retireAfter: 0 }).ready;
  const old = current.value;
  const iterators = [old.map.entries(), old.set.range("sku-0"), old.list.column("sku")];
  for (const iterator of iterators) iterator.next();
  const uses = [
    ...iterators.map(iterator => () => iterator.next()),
    ...Object.values(old).flatMap(one => [() => [...one], () => JSON.stringify(one), () => one.byteLength]),
    ...[() => old.map.get("sku-1"), () => old.map.has("missing"), () => old.map.getIn("sku-1", "price", "net")],
    ...[() => old.map.floor("z"), () => old.map.count(), () => old.map.with([]), () => old.map.without(["sku-1"])],
    ...[() => old.set.has("sku-1"), () => old.set.union(new Set()), () => old.set.countWithPrefix("sku")],
    ...[() => old.list.at(0), () => old.list.slice(), () => encode(old.list), () => store.put(old.map)],
  ];
  expect(isRetired(() => old.map.get("sku-1"))).toBe(false);
  publish(store, "next");
  await until(() => isRetired(() => old.map.get("sku-1")));
  expect(uses.filter(use => !isRetired(use)).map(String)).toEqual([]);
  expect(() => old.map.get("sku-1")).toThrow(
    expect.objectContaining({
      code: "ERR_PLASMID_RETIRED",
      object: '"n"',
      message: expect.stringContaining("retireAfter"),
    }),
  );
  expect(store.stats().objects).toBe(1);
});

test.each(["current", "follow"])("%s keeps the parts of the latest version, and frees the others", async kind => {
  const writer = freshStore({ capacity: "64MiB" });
  const store = sameStore(writer);
  const options = { retireAfter: 0 };
  const source = kind === "current" ? store.current<Value>("n", options) : store.follow<Value>("n", options);
  type Value = { map: Texts; other: ObjectRef };
  const other = writer.put("other");
  // A collection shares its parts only in the first store that it is put into.
  const base = copyOf(original);
  const read = async (map: Texts) => {
    publish(writer, { map, other });
    return ("next" in source ? (await source.next()).value : source.value)!;
  };
  const layered = base.with(texts(COUNT / 7, 1));
  const first = await read(layered);
  const second = await read(layered.with([[0, "second"]]));
  await until(() => isRetired(() => first.map.get(0)));
  expect([tableCount(second.map), second.map.get(1), second.map.get(COUNT - 1)]).toEqual([
    3,
    textOf(1, 1),
    textOf(COUNT - 1),
  ]);

  // The next version keeps the base, but not the layer that this map was derived from.
  const derived = second.map.with([[-1, "own"]]);
  const iterator = derived.values();
  const third = await read(base.with([[0, "third"]]));
  await until(() => isRetired(() => second.map.get(0)));
  expect(store.stats().used).toBeLessThan(base.byteLength + 500_000);
  expect([third.map.get(0), third.map.get(1), store.peek(second.other)]).toEqual(["third", textOf(1), "other"]);
  const uses = [
    () => derived.get(1),
    () => iterator.take(2).toArray(),
    () => [...derived.with([[-1, "again"]])],
    () => encode(derived),
  ];
  expect(uses.map(isRetired)).toEqual([true, true, true, true]);

  // A part that was retired is read again if a later version has it.
  using _pinned = writer.put(third.map.with([[0, "pinned"]]));
  await read(SharedMap.from([]));
  await until(() => isRetired(() => third.map.get(0)));
  expect((await read(base.with([[0, "fifth"]]))).map.get(1)).toBe(textOf(1));
  store.check();
});

test("successive versions lease their base once", () => {
  const store = freshStore();
  const base = copyOf(original);
  const current = store.current<Texts>("n", { retireAfter: "1h" });
  const leases = [1, 2, 3].map(key => {
    publish(store, base.with([[key, "changed"]]));
    return [current.value!, store.stats().leases] as const;
  });
  expect(new Set(leases.map(([, count]) => count)).size).toBe(1);
});

class Reader {
  readonly plain: Texts;
  constructor(readonly own: SharedMap<string, Texts>) {
    this.plain = Reader.store.peek<Texts>("plain")!;
    own.getIn("inner", 1);
  }
  static store: Store;
  [Symbol.for("plasmid.reduce")]() {
    return [Reader, [this.own]];
  }
}
register("spec.collections.retire.Reader", Reader);

test("nested collections throw, and what a deserializer reads elsewhere is not retired", async () => {
  const store = freshStore();
  Reader.store = store;
  store.put(SharedMap.from(texts(2, 0)), { name: "plain", pin: true });
  publish(store, new Reader(SharedMap.from({ inner: SharedMap.from(texts(5000, 0)) })));
  const current = store.current("n", { retireAfter: 0 });
  const value = current.value as Reader;
  const inner = value.own.get("inner")!;
  publish(store, "next");
  expect(current.value).toBe("next");
  await until(() => isRetired(() => value.own.getIn("inner", 1)));
  expect([isRetired(() => inner.get(1)), isRetired(() => [...inner]), value.plain.get(1)]).toEqual([
    true,
    true,
    textOf(1),
  ]);
});
