// Damaged bytes and colliding keys.
import { expect, test } from "bun:test";
import { decode, encode } from "../../src/codec/index.ts";
import type { Layout } from "../../src/collections/format.ts";
import { firstSlot, hashOf } from "../../src/collections/hash.ts";
import { type Key, SharedList, SharedMap, SharedSet } from "../../src/collections/index.ts";
import { Builder } from "../../src/collections/write/builder.ts";
import { DecodeError } from "../../src/index.ts";
import { scaled } from "../support/long.ts";
import { randomFrom, seeded } from "../support/random.ts";
import { bytesIn, fails, mutate } from "./mutate.ts";
import { inlineShapesOf, layoutOf, merge, product, products, ROWS } from "./support.ts";

/** Decodes a collection of this class from any layout. */
function fromLayout<T>(type: { prototype: T }, layout: unknown): T {
  return decode(encode({ [Symbol.for("plasmid.reduce")]: () => [type, [layout]] })) as T;
}

/** Returns a map with the same bytes in every run. */
function mapOf(entries: Iterable<unknown>, sorted = false, newSeed = () => 0x9e3779b1): SharedMap {
  const builder = new Builder();
  for (const entry of entries) builder.addEntry(entry);
  return fromLayout(SharedMap, builder.finishKeyed(sorted, newSeed));
}

const mixed: [Key, unknown][] = [
  ...products(40),
  ...Object.values(ROWS).flatMap((create, i) => [0, 1].map((n): [string, unknown] => [`row ${i} ${n}`, create(n)])),
  [1.5, [null, undefined, true, -1, 70_000, 1n, 2n ** 70n, "é", "\ud800", "x".repeat(200)]],
  [2n ** 70n, Array.from({ length: 40 }, (_, i) => ({ [`name ${i}`]: i }))],
  [["DE", 70_000, 2n ** 70n, "é"], 1],
  ["é", { map: new Map([[1, [2]]]), nested: SharedList.from([{ a: 1 }]), rows: new Uint8Array(32_768) }],
];

function readAll(map: SharedMap): boolean {
  const paths = [[], ["price", "currency"], [35, "name 35"], ["nested", 0, "a"]];
  const rowPaths = [[], ["notes", "length"], ["total"]];
  const reads = mixed.flatMap(([key]) =>
    (String(key).startsWith("row") ? rowPaths : paths).map(path => () => map.getIn(key, ...path)),
  );
  if (map.sorted) reads.push(() => [map.floor(2), ...map.withPrefix("sku-1")]);
  return [...reads, () => [...map]].filter(fails).length > 0;
}

test(
  "mutated tables and entries give a DecodeError or a value",
  seeded(1, seed => {
    const random = randomFrom(seed);
    const layout = layoutOf(mapOf(mixed, true));
    inlineShapesOf(product(0));
    const runs = scaled(600, 60_000);
    let failures = 0;
    for (let run = 0; run < runs; run++) {
      const copy = structuredClone(layout);
      const parts = bytesIn(copy);
      mutate(parts[run % 2 === 0 ? 2 : random(parts.length)]!, random);
      if (readAll(fromLayout(SharedMap, copy))) failures++;
    }
    expect(failures).toBeGreaterThan(runs / 3);
  }),
  600_000,
);

test(
  "copying mutated entries gives a DecodeError or a collection",
  seeded(3, seed => {
    const random = randomFrom(seed);
    const ref = { [Symbol.for("plasmid.ref")]: true };
    const builder = new Builder();
    const entries = mixed.slice(20);
    for (const entry of [...entries, ["refs", new Set([ref, [new Date(1), ref]])]]) builder.addEntry(entry);
    const layout = builder.finishKeyed(false, () => 0x9e3779b1);
    const runs = scaled(300, 4000);
    let failures = 0;
    for (let run = 0; run < runs; run++) {
      const copy = { ...structuredClone(layout), refs: layout.refs! };
      const parts = bytesIn(copy);
      mutate(parts[run % 3 === 0 ? random(parts.length) : 2]!, random);
      if (fails(() => Array.from(Reflect.construct(SharedMap, [merge([copy])])))) failures++;
    }
    expect(failures).toBeGreaterThan(runs / 3);
  }),
  600_000,
);

test(
  "mutated messages give a DecodeError or a value",
  seeded(2, seed => {
    const random = randomFrom(seed);
    const small = [...products(3)];
    const messages = [mapOf(small), fromLayout(SharedSet, layoutOf(mapOf([]))), SharedList.from(small)].map(one =>
      encode(one),
    );
    let failures = 0;
    for (let run = 0; run < scaled(5000, 300_000); run++) {
      const message = messages[run % 3]!.slice();
      mutate(message, random);
      const read = () => {
        const value = decode(message);
        if (value instanceof SharedMap) readAll(value);
        if (value instanceof SharedSet) value.has(1);
        if (value instanceof SharedSet || value instanceof SharedList) Array.from(value);
      };
      if (fails(read)) failures++;
    }
    expect(failures).toBeGreaterThan(1000);
  }),
  600_000,
);

test("no change to one byte makes an entry include bytes of its neighbours", () => {
  const layout = layoutOf(SharedList.from(["SECRET", { text: "own", list: ["own"] }, "SECRET".repeat(60)]));
  const [offsets, , [chunk]] = layout.entries;
  for (let at = offsets[1]!; at < offsets[2]!; at++) {
    const original = chunk![at]!;
    for (let byte = 0; byte < 256; byte++) {
      chunk![at] = byte;
      const list = fromLayout(SharedList, layout);
      for (const path of [[], ["text"], ["list", 0]]) {
        fails(() => expect(Bun.inspect(list.getIn(1, ...path))).not.toContain("SEC"));
      }
    }
    chunk![at] = original;
  }
});

test("inlined code rejects a value that extends beyond its record", () => {
  inlineShapesOf({ last: 0 });
  const layout = layoutOf(SharedList.from([{ last: 0 }, { last: 0 }, { last: 0 }, { last: 0 }]));
  const list = fromLayout(SharedList, layout);
  for (let i = 0; i < 50; i++) list.at(1);
  const [offsets, , [chunk]] = layoutOf(list).entries;
  // The neighbour of the first is another entry, and that of the second is the end of the chunk.
  for (const [index, at] of [
    [2, offsets[3]! - 1],
    [3, chunk!.length - 1],
  ] as const) {
    for (const tag of [0x42, 0x80, 0xc4, 0xc6, 0xe0]) {
      chunk![at] = tag;
      expect(() => list.at(index)).toThrow(DecodeError);
    }
  }
});

test("a table without an empty slot and endless nesting don't hang a reader", () => {
  const layout = layoutOf(mapOf([["a", 1]]));
  layout.index!.fill(0x7f00);
  expect(fromLayout(SharedMap, layout).has("b")).toBe(false);
  let value = [0xc0];
  for (let i = 0; i < 100; i++) value = [0xe4, ...sized([1], value)];
  const entries = areaOf(sized(value));
  expect(() => fromLayout(SharedList, { version: 1, entries }).at(0)).toThrow(
    /damaged: a value is nested deeper than 64/,
  );
});

function varint(n: number): number[] {
  return n < 0x80 ? [n] : [(n & 0x7f) | 0x80, ...varint(n >>> 7)];
}

function sized(...parts: ArrayLike<number>[]): Uint8Array {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  return Buffer.concat(
    [varint(length), ...parts].map(part => (part instanceof Uint8Array ? part : new Uint8Array(part))),
  );
}

function areaOf(item: Uint8Array): Layout["entries"] {
  return [Uint32Array.of(0), Uint8Array.of(0), [item]];
}

test("a value can't have the same buffer copied again and again", () => {
  const buffers = areaOf(new Uint8Array(100));
  const message = (count: number) => [0xe7, ...sized([2 * count + 1], Array(count).fill([0, 100]).flat(), [7])];
  const listOf = (value: number[]) => fromLayout(SharedList, { version: 1, entries: areaOf(sized(value)), buffers });
  const valid = listOf(message(1));
  expect([valid.at(0), valid.at(0)]).toEqual([7, 7]);
  for (const value of [message(2), [0xe4, ...sized([2], message(1), message(1))]]) {
    expect(() => listOf(value).at(0)).toThrow(/damaged: the buffers of a value overlap/);
  }
});

test("nested arrays that claim many elements reserve little memory", () => {
  const length = 1_000_000;
  const table = new Uint8Array(4 * ((length - 1) >> 4));
  let value: Uint8Array = new Uint8Array(length).fill(0xff);
  for (let i = 0; i < 60; i++) value = Buffer.concat([Uint8Array.of(0xe4), sized(varint(length), table, value)]);
  const list = fromLayout(SharedList, { version: 1, entries: areaOf(sized(value)) });
  const before = process.memoryUsage.rss();
  expect(() => list.at(0)).toThrow(DecodeError);
  expect(process.memoryUsage.rss() - before).toBeLessThan(200e6);
});

test("a later format version and missing tables are refused when the collection is decoded", () => {
  const layout = layoutOf(mapOf(products(3)));
  expect(() => fromLayout(SharedMap, { ...layout, version: 3 })).toThrow(/format version 3.*upgrade/);
  for (const part of ["entries", "index", "seed", "strings", "shapes", "buffers", "refs"]) {
    expect(() => fromLayout(SharedMap, { ...layout, [part]: "wrong" })).toThrow(DecodeError);
  }
});

/** The number of slots between the first slot and the actual one, for the worst key. */
function longestProbe(collection: SharedSet | SharedMap): number {
  const { index, seed, entries } = layoutOf(collection);
  const probes = collection.keys().map((key, i) => {
    let probe = 0;
    const start = firstSlot(hashOf(key, seed!), index!.length);
    const at = (word: number) => index![(start + 2 * probe + word) % index!.length];
    while (at(0) !== entries[0][i] || at(1) === 0) probe++;
    return probe;
  });
  return probes.reduce((a, b) => Math.max(a, b));
}

test("keys that collide under one seed make the builder choose another", () => {
  const { seed, index } = layoutOf(mapOf(Array.from({ length: 1100 }, (_, i) => [i, i])));
  const keys: number[] = [];
  for (let key = 0; keys.length < 1100; key++) if (firstSlot(hashOf(key, seed!), index!.length) < 20) keys.push(key);
  const seeds = [seed!, 0x85ebca6b];
  const map = mapOf(
    keys.map(key => [key, key]),
    false,
    () => seeds.shift()!,
  );
  expect([seeds, keys.every(key => map.get(key) === key)]).toEqual([[], true]);
  expect(longestProbe(map)).toBeLessThan(300);
  expect(layoutOf(map).index!.length).toBeGreaterThan(index!.length);
});

test("a key may share its tag with dozens of others, as it does among 100 million", () => {
  // Under the seed 1, these keys all have the same hash.
  const entries = Array.from({ length: 64 }, (_, i) => ["\0".repeat(i), i] as const);
  const seeds = [1];
  const map = mapOf(entries, false, () => seeds.shift() ?? expect.unreachable("the seed was rejected"));
  expect(entries.filter(([key, value]) => map.get(key) !== value)).toEqual([]);
});

test("keys that defeat common hash functions are spread evenly", () => {
  const blocks = (a: string, b: string) => (i: number) =>
    i
      .toString(2)
      .padStart(12, "0")
      .replace(/./g, bit => (+bit ? a : b));
  const families = [
    blocks("Aa", "BB"),
    blocks("\u8000\u8001", "\0\0"),
    // "a" and 10n have the same hash.
    (i: number) => Array.from({ length: 12 }, (_, bit) => ((i >> bit) & 1 ? "a" : 10n)),
    (i: number) => [i >> 6, i & 63],
    (i: number) => i * 2 ** 32,
    (i: number) => BigInt(i) << 64n,
  ];
  for (const keyOf of families) {
    const entries = Array.from({ length: 4096 }, (_, i) => [keyOf(i), null]);
    expect(longestProbe(mapOf(entries))).toBeLessThan(300);
  }
  expect(new Set(Array.from({ length: 5 }, () => layoutOf(SharedSet.from([1])).seed)).size).toBeGreaterThan(1);
});
