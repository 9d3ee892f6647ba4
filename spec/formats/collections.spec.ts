import { describe, expect, test } from "bun:test";
import type { PlasmidError } from "../../src/base/errors.ts";
import { type Key, SharedList, SharedMap, SharedSet } from "../../src/collections/index.ts";
import { isCollection } from "../../src/formats/collections.ts";
import { entryAt, entryOf } from "../../src/formats/entry.ts";
import { collectionJson, JsonLossError, toJson } from "../../src/formats/to-json.ts";
import { isJson } from "../../src/formats/write-json.ts";
import fc from "../support/fast-check.ts";
import { damaged, MARK } from "./damaged-collection.ts";

function lookUp(value: unknown, text: string) {
  try {
    return entryOf(value, text);
  } catch (error) {
    return (error as PlasmidError).code;
  }
}
const NO_KEY = "ERR_PLASMID_NO_KEY";

describe("a key given as text", () => {
  const keys = ["17", 17, 17n, "007", 7, 8n, -1.5, 2 ** 53, 2n ** 64n + 1n, 1e21, Number.NaN, "", 0];

  test.each<[string, Key]>([
    ["17", "17"],
    ["17.0", 17],
    ["17n", 17n],
    ["007", "007"],
    ["7", 7],
    ["8", 8n],
    ["-1.50", -1.5],
    ["9007199254740992", 2 ** 53],
    ["18446744073709551617", 2n ** 64n + 1n],
    ["1e21", 1e21],
    ["1000000000000000000000", 1e21],
    ["NaN", Number.NaN],
    ["", ""],
    ["0", 0],
    ...["07", "7n", " 7", "0x7", "9007199254740993", "9".repeat(400), "x"].map((text): [string, Key] => [text, NO_KEY]),
  ])("%j finds %p", (text, key) => {
    const entries = keys.map(key => [key, key] as const);
    for (const map of [new Map(entries), SharedMap.from(entries)]) expect(lookUp(map, text)).toBe(key);
    for (const set of [new Set(keys), SharedSet.from(keys)]) expect(lookUp(set, text)).toBe(key !== NO_KEY || key);
  });

  test("is a BigInt first if it is a large integer, as in JSON", () => {
    const map = SharedMap.from<Key, string>([
      [1e16, "number"],
      [10n ** 16n, "BigInt"],
    ]);
    expect(["10000000000000000", "1e16"].map(text => entryOf(map, text))).toEqual(["BigInt", "number"]);
  });

  test("can be one step of a path", () => {
    const map = SharedMap.from({ a: { b: [SharedMap.from([[1, "deep"]])] }, b: "top" });
    expect(entryAt(map, ["a", "b", "0", "1"])).toBe("deep");
    expect(() => entryAt(map, ["a", "c"])).toThrow('in ["a"]: the object has no property "c"');
  });

  test("is an index of a list", () => {
    for (const list of [["a", "b"], SharedList.from(["a", "b"])]) {
      expect(["0", "1", "-1", "-2"].map(text => lookUp(list, text))).toEqual(["a", "b", "b", "a"]);
      for (const text of ["2", "-3", "0.5", "", "length", "1n"]) expect(lookUp(list, text)).toBe(NO_KEY);
    }
  });

  test("is an own property of a plain object, and nothing in other values", () => {
    expect(["a", "b", "constructor"].map(text => lookUp({ a: 1, b: undefined }, text))).toEqual([1, undefined, NO_KEY]);
    for (const value of ["text", null, 1, new Date(), new Uint8Array(1)])
      expect(lookUp(value, "0")).toBe("ERR_PLASMID_INVALID");
  });
});

test("the JSON of a collection is that of a Map, Set or Array", async () => {
  const key = fc.oneof(fc.string(), fc.integer(), fc.bigInt(), fc.constantFrom(2n ** 64n, String(2n ** 64n)));
  const value = fc.oneof(fc.jsonValue({ maxDepth: 2 }), fc.bigInt(), fc.date(), fc.constant(undefined));
  await fc.assert(
    fc.property(fc.array(fc.tuple(key, value), { maxLength: 4 }), entries => {
      const [keys, values] = [entries.map(([key]) => key), entries.map(([, value]) => value)];
      for (const [shared, ordinary] of [
        [SharedMap.from(entries), new Map(entries)],
        [SharedSet.from(keys), new Set(keys)],
        [SharedList.from(values), values],
        [{ in: [SharedList.from(values)] }, { in: [values] }],
        [SharedList.from([SharedMap.from(entries)]), [new Map(entries)]],
        [SharedList.from([{ in: SharedList.from(values) }]), [{ in: values }]],
      ]) {
        expect(isJson(shared)).toBe(isJson(ordinary));
        for (const options of [{}, { indent: 2 }, { lines: true }])
          expect(toJson(shared, options)).toBe(toJson(ordinary, options));
        if (isCollection(shared)) expect([...collectionJson(shared)].join("")).toBe(toJson(ordinary));
      }
    }),
  );
});

test("a collection with too many parts for JSON is refused before it is decoded", () => {
  for (const collection of [SharedMap.from({ a: MARK, b: 1 }), SharedList.from([MARK, 1]), SharedSet.from([1, 2])]) {
    const value = collection instanceof SharedSet ? collection : damaged(collection);
    expect(() => toJson(value, { maxValues: 1 })).toThrow("too many parts");
  }
});

test("lossless JSON refuses what it would omit, or write as null", () => {
  const lost = [
    ...[Number.NaN, -Infinity, Float32Array.of(Number.NaN), new Date(Number.NaN), new Blob(["x"]), [undefined]],
    ...[
      new Map([["a", undefined]]),
      { [Symbol.for("a")]: 1 },
      Object.assign([1], { a: 1 }),
      new Intl.NumberFormat("en"),
    ],
  ];
  for (const value of lost) expect(() => toJson({ value }, { isLossless: true })).toThrow(JsonLossError);
  expect(() => [...collectionJson(SharedMap.from({ a: undefined }), { isLossless: true })]).toThrow(JsonLossError);
  const kept = { at: new Date(0), map: new Map([[1, new Set([2n])]]), absent: undefined, error: new Error("a") };
  expect(toJson(kept, { isLossless: true })).toBe(toJson(kept));
});
