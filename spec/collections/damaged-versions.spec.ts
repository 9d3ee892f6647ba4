// Damaged layers and envelopes. These tests also run with in-process stores.
import { expect, test } from "bun:test";
import { runSteps } from "../../src/base/async/steps.ts";
import { decode, encode } from "../../src/codec/index.ts";
import { enclose, envelopeOf } from "../../src/codec/wire/envelope.ts";
import type { Layout } from "../../src/collections/format.ts";
import { type Key, SharedMap } from "../../src/collections/index.ts";
import { ENTRIES } from "../../src/collections/read/entries.ts";
import { Stack } from "../../src/collections/read/stack.ts";
import { merge } from "../../src/collections/versions/merge.ts";
import { DecodeError, type ObjectRef } from "../../src/index.ts";
import type { EncodedValue } from "../../src/object/item.ts";
import { openMessages } from "../../src/store/store.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { scaled } from "../support/long.ts";
import { type Random, randomFrom, seeded } from "../support/random.ts";
import { layersOf, withParts } from "./layers.ts";
import { bytesIn, fails, mutate } from "./mutate.ts";
import { product, products, ROWS } from "./support.ts";

cleanUpAfterEach();

const KEYS: Key[] = [...Array.from({ length: 36 }, (_, i) => `sku-${i}`), 1, 1n, [1, "a"]];

/** The base is large enough to be stored as a part, and to stay unmerged. */
function tablesOf(sorted: boolean): Layout[] {
  return layersOf<SharedMap>(
    SharedMap.from<Key, unknown>([...products(30), [1, new Uint8Array(32_768)]], { sorted }),
    map => map.with(KEYS.slice(28).map((key, i) => [key, key === 1 ? null : ROWS["rows without a prototype"](i)])),
    map => map.without(["sku-3", "sku-31"]),
    map => map.with([["sku-3", new Map([[1, 2]])]]),
  );
}

function mapFrom(tables: readonly unknown[]): SharedMap {
  return decode(encode(withParts(SharedMap, tables))) as SharedMap;
}

function damage(tables: Layout[], random: Random): void {
  const at = random(tables.length);
  const table = tables[at]!;
  const list = [table.positions, table.removed][random(2)] ?? table.entries[0];
  const lists = [list.slice(1), list.toReversed(), Uint32Array.of(...list, random(40)), [...list], undefined, "text"];
  [
    () => mutate(random(2) === 0 ? table.entries[2][0]! : (all => all[random(all.length)]!)(bytesIn(table)), random),
    () => list.fill([random(40), 2 ** 31, -1][random(3)]!, random(list.length)),
    () => (list[random(list.length)] = random(40)),
    () => Object.assign(table, { [["positions", "removed"][random(2)]!]: lists[random(lists.length)] }),
    () => Object.assign(table, [{ sorted: !table.sorted }, { seed: random(9) }, { version: 1 }][random(3)]),
    () => tables.splice(random(tables.length), random(2), ...[table].slice(random(2))),
  ][random(6)]!();
}

test(
  "reading, changing, merging or putting a mutated version gives a DecodeError or a result",
  seeded(69, seed => {
    const random = randomFrom(seed);
    const store = freshStore();
    const originals = [tablesOf(false), tablesOf(true)];
    const runs = scaled(120, 1500);
    let [opened, failures] = [0, 0];
    for (let run = 0; run < runs; run++) {
      const tables = structuredClone(originals[run % 2]!);
      damage(tables, random);
      let map!: SharedMap;
      if (fails(() => (map = mapFrom(tables)))) continue;
      opened++;
      const some = KEYS.filter(() => random(run % 3 === 0 ? 2 : 20) === 0);
      const uses = [
        () => KEYS.map(key => [map.has(key), map.getIn(key, "price", "net")]),
        () => [...map],
        () => map.sorted && [map.floor(2), map.count(1), ...map.withPrefix("sku-3", { reverse: true })],
        () => [...map.with(some.map(key => [key, product(1)])).keys()],
        () => [...map.without(some).without(KEYS.slice(0, 1)).keys()],
        () => encode(map),
        () => store.lease(store.put(map.without(some), { name: "map", replace: true })).use(copy => [...copy]),
      ];
      if (uses.filter(fails).length > 0) failures++;
      expect(map.byteLength).toBeGreaterThan(0);
    }
    expect(opened).toBeGreaterThan(runs / 2);
    expect(failures).toBeGreaterThan(runs / 5);
    store.check();
  }),
  600_000,
);

test.each([
  ["strings", "x".repeat(100_000)],
  ["buffers", new Uint8Array(100_000)],
])("a merge rejects overlapping entries instead of copying the same %s repeatedly", (_, large) => {
  const entries = Array.from({ length: 2000 }, (_, i) => [i, i === 0 ? large : null] as const);
  const [base, layer] = layersOf<SharedMap>(SharedMap.from([["a", 1]]), map => map.with(entries));
  for (const numbers of layer!.entries.slice(0, 2) as Uint32Array[]) numbers.fill(numbers[0]!);
  const map = mapFrom([base, layer]);
  expect(() => encode(map)).toThrow(/damaged: its entries overlap/);
  const stack = new Stack([...map[ENTRIES].stack.tables, map[ENTRIES].stack.tables[1]!]);
  expect(() => runSteps(merge(stack, 1))).toThrow(/damaged: its entries overlap/);
});

test(
  "a stored object with a mutated envelope or the wrong parts gives a DecodeError or a value",
  seeded(70, async seed => {
    const random = randomFrom(seed);
    const store = freshStore();
    using messages = openMessages(store.name, { directory });
    // Too many changes for a tail, so that the layer is a part too.
    const added = Array.from({ length: 40 }, (_, i) => [100 + i, i] as const);
    const whole = store.put(mapFrom(tablesOf(false).slice(0, 1)).without(["sku-1"]).with(added));
    const { inband, references } = messages.peek<EncodedValue>(String(whole))!;
    const others = [whole, store.put(7), store.put({ version: 2 })].map(ref => messages.parse(String(ref)));
    const { start } = envelopeOf(inband)!;
    const runs = scaled(300, 5000);
    let failures = 0;
    for (let run = 0; run < runs; run++) {
      const object = { inband: inband.slice() as Uint8Array, buffers: [], references: [...references] };
      if (run % 3 === 0) object.references[random(3)] = [...others, ...references][random(5)]!;
      else if (run % 3 === 1) mutate(object.inband.subarray(0, random(2) === 0 ? start : inband.length), random);
      else object.inband = enclose(inband.subarray(random(8) && start), [random(3), random(3), random(2)]);
      using ref = messages.put(object);
      const read = (value: unknown) => value instanceof SharedMap && [...value.keys()];
      const isRefused = fails(() => read(store.peek(String(ref))));
      expect(fails(() => store.lease(String(ref)).use(read))).toBe(isRefused);
      if (isRefused) failures++;
    }
    expect(failures).toBeGreaterThan(runs / 3);
    expect(store.peek(whole)!.size).toBe(70);
  }),
  600_000,
);

test("a part with parts of its own is rejected, so that a read cannot visit the same object repeatedly", () => {
  const store = freshStore();
  using messages = openMessages(store.name, { directory });
  let ref: ObjectRef = messages.put({ inband: encode({}), buffers: [], references: [] });
  for (let i = 0; i < 50; i++)
    ref = messages.put({ inband: enclose(encode({}), [0, 1]), buffers: [], references: [ref, ref] });
  expect(() => store.lease(String(ref))).toThrow(DecodeError);
  expect(() => store.peek(String(ref))).toThrow(/damaged: a part has parts/);
});
