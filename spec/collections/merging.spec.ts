// When the tables of a version are merged. That decides the cost of an update, but never the contents.
import { expect, spyOn, test } from "bun:test";
import { SharedMap } from "../../src/collections/index.ts";
import type { Stack } from "../../src/collections/read/stack.ts";
import { Table } from "../../src/collections/read/table.ts";
import { mergeStart } from "../../src/collections/versions/merge-policy.ts";
import type { Store } from "../../src/index.ts";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import { layersOf } from "./layers.ts";
import { product, products, tableCount } from "./support.ts";

cleanUpAfterEach();

/** Enough for the tables to be stored as parts. */
const COUNT = 600;

const storedBytes = (store: Store) => store.objects().reduce((sum, { bytes }) => sum + bytes, 0);

/** Returns the index from which to merge these layers above a base of 6,000 bytes and 600 entries. */
function startOf(layerBytes: number[], { hiddenByEach = 0, hidden = 0, min = 0, hasTail = false } = {}): number {
  const base = { byteLength: 6000, layout: {}, items: { count: 600 }, removed: [], hidden: 0, isLayer: false };
  const layers = layerBytes.map((byteLength, i) => {
    const isSmallLayer = hasTail && i === layerBytes.length - 1;
    return { byteLength, isSmallLayer, removed: new Uint32Array(hiddenByEach), hidden, isLayer: true };
  });
  return mergeStart({ base, tables: [base, ...layers] } as unknown as Stack, min);
}

test("a merge starts at the first layer that is not much larger than all later layers combined", () => {
  const stacks = [[100], [400, 100], [200, 100], [700, 150, 60], [600, 150, 60]];
  expect(stacks.map(layerBytes => startOf(layerBytes))).toEqual([1, 2, 1, 2, 1]);
  expect(startOf([600, 150, 60], { min: 2 })).toBe(2);
});

test("the base is merged too once the layers together are large, or hide many of its entries", () => {
  expect([startOf([800, 100]), startOf([900, 200]), startOf([900, 200], { min: 1 })]).toEqual([2, 0, 2]);
  expect([45, 55].map(hiddenByEach => startOf([400, 100], { hiddenByEach }))).toEqual([2, 0]);
  expect([450, 550].map(hidden => startOf([400, 100], { hidden }))).toEqual([2, 0]);
});

test("a tail does not trigger a merge of layers, but is included when one happens", () => {
  const stacks = [
    [200, 100],
    [200, 100, 10],
  ];
  expect(stacks.map(layerBytes => startOf(layerBytes, { hasTail: true }))).toEqual([2, 1]);
});

test("with and without leave the merging of stored tables to the next put", () => {
  const store = freshStore();
  const halved = (map: SharedMap<string>) => map.without(map.keys().take(COUNT / 2));
  const base = SharedMap.from(products(COUNT));
  expect(tableCount(halved(base))).toBe(1);
  const read = store.peek(store.put(base))!;
  for (const version of [base, read].map(halved)) {
    expect(tableCount(version)).toBe(2);
    store.put(version);
    expect(tableCount(version)).toBe(1);
  }
});

test.each([
  ["an unsorted base is rewritten", false, 1],
  ["a sorted base is kept", true, 2],
])("if its entries are out of address order, %s, and the next version shares it", (_, sorted, tables) => {
  const store = freshStore();
  const first = SharedMap.from([...products(COUNT), ["sku-9", product(0)]], { sorted }).without(["sku-1"]);
  using _first = store.put(first);
  expect(tableCount(first)).toBe(tables);
  const before = storedBytes(store);
  const second = store.put(first.without(["sku-2"]));
  expect(storedBytes(store) - before).toBeLessThan(2000);
  expect(store.peek(second)!.size).toBe(COUNT - 2);
});

test("a change to a sorted map finds its position without sorting the base by address", () => {
  const map = SharedMap.from(products(COUNT), { sorted: true });
  using foundItem = spyOn(Table.prototype, "foundItem");
  const changed = map.with([["sku-7", product(0)]]).without(["sku-8"]);
  expect([changed.get("sku-7"), changed.size, foundItem.mock.calls.length]).toEqual([product(0), COUNT - 1, 0]);
});

test("a layer has no table of frequent strings, so that merges can copy its entries byte for byte", () => {
  const [base, layer] = layersOf(SharedMap.from(products(COUNT)), map => map.with(products(COUNT)));
  expect([base!.strings !== undefined, layer!.strings !== undefined]).toEqual([true, false]);
});
