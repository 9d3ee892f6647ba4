// Random histories of `with` and `without`, compared with Map and Set. These tests also run with in-process stores.
import { describe, expect, test } from "bun:test";
import { type Key, SharedMap, SharedSet } from "../../src/collections/index.ts";
import { compareKeys, identityOf } from "../../src/collections/keys.ts";
import { InvalidArgumentError, type Store } from "../../src/index.ts";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";
import { copyOf, key, layoutOf, product, products, tableCount } from "./support.ts";

cleanUpAfterEach();

/** Enough for the base to be shared, and for several layers to stay unmerged. */
const BASE_SIZE = 400;
const baseKey = fc.nat({ max: BASE_SIZE + 20 }).map(n => (n % 2 === 0 ? n : `key ${n}`));
// Most changes go to a few keys, so that layers override each other.
const anyKey: fc.Arbitrary<Key> = fc.oneof(fc.constantFrom<Key>(0, 0n, 2, "key 1", "key 3", [1], [1n]), baseKey, key);
const keys = fc.oneof(fc.array(anyKey, { maxLength: 4 }), fc.array(anyKey, { maxLength: 40, size: "max" }));

const history = fc.record({
  sorted: fc.boolean(),
  repeated: fc.oneof(fc.constant([]), fc.array(baseKey, { maxLength: 20 })),
  steps: fc.array(
    fc.record({
      /** How many versions to go back before the change. */
      back: fc.constantFrom(0, 0, 0, 1, 3),
      deletes: fc.boolean(),
      keys,
      next: fc.constantFrom("keep", "keep", "put", "get", "get", "encode"),
    }),
    { maxLength: 25, size: "max" },
  ),
});
type History = typeof history extends fc.Arbitrary<infer T> ? T : never;
type Model = Map<unknown, [Key, unknown]>;

/** Returns every version of a history with its expected entries. */
function play<C extends { without(keys: Key[]): C }>(
  store: Store,
  { sorted, repeated, steps }: History,
  from: (entries: [Key, unknown][]) => C,
  set: (collection: C, entries: [Key, unknown][]) => C,
): [C, [Key, unknown][]][] {
  let serial = 0;
  const entriesOf = (all: Key[]) => all.map((one): [Key, unknown] => [one, product(serial++)]);
  const assign = (model: Model, entries: [Key, unknown][]) => {
    for (const [one, value] of entries) model.set(identityOf(one), [one === 0 ? 0 : one, value]);
    return model;
  };
  const first = entriesOf([
    ...Array.from({ length: BASE_SIZE }, (_, n) => (n % 2 === 0 ? n : `key ${n}`)),
    ...repeated,
  ]);
  const versions: [C, Model][] = [[from(first), assign(new Map(), first)]];
  for (const { back, deletes, keys, next } of steps) {
    const [old, oldModel] = versions.at(-1 - back) ?? versions[0]!;
    const model = new Map(oldModel);
    const entries = entriesOf(keys);
    if (deletes) for (const one of keys) model.delete(identityOf(one));
    else assign(model, entries);
    let version = deletes ? old.without(keys) : set(old, entries);
    if (next === "encode") version = copyOf(version);
    else if (next !== "keep") {
      using ref = store.put(version, { name: "latest", replace: true });
      if (next === "get") version = store.peek(ref)!;
    }
    versions.push([version, model]);
  }
  return versions.map(([version, model]) => {
    const entries = [...model.values()];
    return [version, sorted ? entries.sort(([a], [b]) => compareKeys(a, b)) : entries];
  });
}

function missingKeys({ steps }: History, entries: [Key, unknown][]): Key[] {
  const present = new Set(entries.map(([one]) => identityOf(one)));
  return steps.flatMap(({ keys }) => keys).filter(one => !present.has(identityOf(one)));
}

describe("every version of a random history", () => {
  const runs = { numRuns: scaled(25, 400) };

  test("of a SharedMap matches a Map with the same changes", async () => {
    const store = freshStore({ capacity: "64MiB" });
    const property = fc.property(history, given => {
      const from = (entries: [Key, unknown][]) => SharedMap.from(entries, { sorted: given.sorted });
      for (const [map, entries] of play(store, given, from, (map, entries) => map.with(entries))) {
        expect([map.size, map.sorted]).toEqual([entries.length, given.sorted]);
        expect([...map]).toEqual(entries);
        expect(entries.map(([one]) => [one, map.get(one)])).toEqual(entries);
        expect(missingKeys(given, entries).filter(one => map.has(one) || map.get(one) !== undefined)).toEqual([]);
        if (!given.sorted) continue;
        expect([...map.range(undefined, undefined, { reverse: true, offset: 7 })]).toEqual(
          entries.toReversed().slice(7),
        );
        const inRange = entries.filter(([one]) => compareKeys(one, 2) >= 0 && compareKeys(one, "key 3") < 0);
        expect(map.count(2, "key 3")).toBe(inRange.length);
      }
    });
    await fc.assert(property, runs);
  }, 120_000);

  test("of a SharedSet matches a Set with the same changes", async () => {
    const store = freshStore({ capacity: "64MiB" });
    const padding = Array.from({ length: 500 }, (_, i) => `padding ${i}`);
    const property = fc.property(history, given => {
      const keysOf = (entries: [Key, unknown][]) => entries.map(([one]) => one);
      const from = (entries: [Key, unknown][]) =>
        SharedSet.from([...padding, ...keysOf(entries)], { sorted: given.sorted }) as SharedSet;
      for (const [set, entries] of play(store, given, from, (set, entries) => set.with(keysOf(entries)))) {
        const members = [...padding, ...keysOf(entries)];
        expect([set.size, [...set]]).toEqual([members.length, given.sorted ? members.sort(compareKeys) : members]);
        expect(members.filter(one => !set.has(one))).toEqual([]);
        expect(missingKeys(given, entries).filter(one => set.has(one))).toEqual([]);
      }
    });
    await fc.assert(property, runs);
  }, 120_000);
});

test("small collections can become empty and grow again", () => {
  for (const sorted of [false, true]) {
    const empty = SharedMap.from({ b: 1, a: 2 }, { sorted }).without(["a", "b", "c", "a"]);
    expect([empty.size, [...empty], empty.sorted, empty.get("a")]).toEqual([0, [], sorted, undefined]);
    expect([
      ...empty
        .with({ b: 3 })
        .with(new Map([["a", 4]]))
        .keys(),
    ]).toEqual(sorted ? ["a", "b"] : ["b", "a"]);
  }
});

test("a long chain of changes keeps few layers and no deleted entries", () => {
  let map = SharedMap.from(products(3000));
  const { byteLength } = map;
  for (let i = 0; i < 3000; i++) {
    map = map.with([[`sku-${i + 3000}`, product(i)]]).without([`sku-${i}`]);
    expect(tableCount(map)).toBeLessThanOrEqual(8);
    expect(map.byteLength).toBeLessThan(1.3 * byteLength);
  }
  expect([map.size, map.keys().next().value]).toEqual([3000, "sku-3000"]);
});

test("an iterator is not affected by later versions, or by a put that merges its layers", () => {
  const store = freshStore();
  let map = store.peek(store.put(SharedMap.from(products(3000))))!;
  map = map.without(Array.from({ length: 1000 }, (_, i) => `sku-${3 * i}`));
  const expected = [...map.keys()];
  const keys = map.keys();
  const seen = [keys.next().value];
  store.put(map);
  map.with([["sku-1", product(0)]]);
  expect([tableCount(map), [...seen, ...keys]]).toEqual([1, expected]);
});

test("encode writes a plain collection of version 1", () => {
  const map = SharedMap.from(products(3000)).with([["sku-1", product(0)]]);
  expect([tableCount(map), layoutOf(map).version, tableCount(copyOf(map))]).toEqual([2, 1, 1]);
  expect(copyOf(map)).toEqual(map);
});

test("invalid changes are refused, and change nothing", () => {
  const map = SharedMap.from({ apple: 3 });
  const calls = [
    () => map.without("apple"),
    () => map.without(undefined as never),
    () => map.with(["apple", 4] as never),
    () => map.with([[null as never, 4]]),
    () => SharedSet.from(["apple"]).with("pear"),
    () => SharedSet.from(["apple"]).with([{} as never]),
  ];
  for (const call of calls) expect(call).toThrow(InvalidArgumentError);
  expect(() => map.with([["pear", (() => 1) as never]])).toThrow(/\$\.get\("pear"\)/);
  expect([...map.without([null as never])]).toEqual([["apple", 3]]);
});
