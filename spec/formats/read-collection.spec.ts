import { expect, test } from "bun:test";
import * as arrow from "@uwdata/flechette";
import { type Key, SharedList, SharedMap, SharedSet } from "../../src/collections/index.ts";
import { fromArrow, loadArrow, toArrow } from "../../src/formats/arrow.ts";
import { chunksIn, openInput } from "../../src/formats/chunks.ts";
import { type CollectionRequest, pathOf, readCollection } from "../../src/formats/read-collection.ts";
import { collectionLines, toJson } from "../../src/formats/to-json.ts";
import fc from "../support/fast-check.ts";

async function read(input: string | Uint8Array, request: Partial<CollectionRequest> = { key: "k" }) {
  const { value, ...rest } = await readCollection(await openInput(chunksIn(Buffer.from(input))), {
    as: "map",
    key: undefined,
    path: undefined,
    sorted: false,
    format: undefined,
    source: "input",
    option: (name, value = "") => `--${name} ${value}`,
    howToRead: format => `use ${format}`,
    howToConvert: () => "convert to OUT.arrow",
    ...request,
  });
  return { members: [...(value as Iterable<unknown>)], ...rest };
}

const gzip = (input: string | Uint8Array<ArrayBuffer>) => Bun.gzipSync(input);
const entriesOf = (...keys: Key[]) => keys.map(k => [k, { k }]);

test("the JSON Lines of a collection read back as an equal one", async () => {
  const key = fc.oneof(fc.string(), fc.double(), fc.bigInt(), fc.constantFrom(1, 1n, "1", 1e16, 10n ** 16n, NaN));
  const value = fc.oneof(fc.jsonValue({ maxDepth: 2 }), fc.constantFrom([], [[1, 2]], { bigint: "1" }, 10n ** 16n));
  await fc.assert(
    fc.property(fc.array(fc.tuple(key, value), { maxLength: 3 }), async entries => {
      for (const [as, collection] of [
        ["map", SharedMap.from(entries)],
        ["set", SharedSet.from(entries.map(([key]) => key))],
        ["list", SharedList.from(entries.map(([, value]) => value))],
      ] as const) {
        const text = [...collectionLines(collection, true)].join("");
        const { members } = await read(text, { as, format: as === "list" ? "jsonLines" : undefined });
        expect(members).toEqual([...collection]);
      }
    }),
  );
});

test("array keys read back from JSON Lines, and from JSON if their elements exist in it", async () => {
  const element = fc.oneof(fc.string(), fc.double(), fc.bigInt(), fc.constantFrom(1, 1n, NaN));
  const keys = fc.array(fc.oneof(element, fc.array(element, { maxLength: 3 })), { maxLength: 3 });
  const linesOf = (collection: SharedMap | SharedSet) => [...collectionLines(collection, true)].join("");
  await fc.assert(
    fc.property(keys, async keys => {
      const [map, set] = [SharedMap.from(keys.map((key, i) => [key, ["v", i]])), SharedSet.from(keys)];
      expect((await read(linesOf(map), { format: "jsonLines" })).members).toEqual([...map]);
      expect((await read(linesOf(set), { as: "set", format: "jsonLines" })).members).toEqual([...set]);
    }),
  );
  const entries = entriesOf(["DE", 1], ["FR"]);
  expect((await read('{"k":["DE",1]}\n{"k":["FR"]}\n{"k":["FR"]}')).members).toEqual(entries);
  const map = SharedMap.from(entries as [Key, unknown][]);
  expect((await read(linesOf(map), { key: "k", format: "jsonLines" })).members).toEqual(entries);
  expect((await read(JSON.stringify(map), {})).members).toEqual(entries);
  expect((await read('[["DE",1],[]]', { as: "set" })).members).toEqual([["DE", 1], []]);
  await expect(read('["DE",1]\n["FR"]', { as: "set" })).rejects.toThrow(/add --json .* arrays, use jsonLines$/);
  expect((await read('["DE",1]\n["FR"]', { as: "set", format: "json" })).members).toEqual(["DE", 1, "FR"]);
  await expect(read('{"k":[["DE"]]}')).rejects.toThrow("a number or an array of those");
});

test("a top-level array is read as the members, unless it is a key-value pair or one line of a list", async () => {
  expect((await read('["a",{"k":"a"}]\n[1,{"k":1}]\n')).members).toEqual(entriesOf("a", 1));
  expect((await read('[ ["a",1], [2,3] ]', {})).members).toEqual([
    ["a", 1],
    [2, 3],
  ]);
  expect((await read("[1,2]", { as: "list" })).members).toEqual([1, 2]);
  await expect(read("[1,2]\n[3]", { as: "list" })).rejects.toThrow("one element, use jsonLines");
});

test("one object is a map of its properties, but several are records", async () => {
  const map = SharedMap.from({ a: [1], b: { k: 2 } });
  expect((await read(JSON.stringify(map, null, 2), {})).members).toEqual([...map]);
  expect(await read("{}", {})).toMatchObject({ members: [], isBlank: false });
  for (const [input, format] of [['{"k":1}\n["a",2]'], ['[{"k":1}]'], ['{"k":1}', "jsonLines"]] as const)
    await expect(read(input, { format })).rejects.toThrow(/line 1: the record is .*, as in --key id/);
});

test("consecutive 64-bit ids all become BigInts", async () => {
  const ids = [1279631239892172799n, 1279631239892172800n, 1279631239892172801n];
  expect((await read(ids.map(id => `{"k":${id}}\n`).join(""))).members).toEqual(entriesOf(...ids));
});

test("input counts as blank only if it has no value at all", async () => {
  for (const input of ["", " \r\n", "\ufeff", Buffer.of(0xff, 0xfe), gzip("")])
    expect((await read(input)).isBlank).toBe(true);
  expect((await read("[]")).isBlank).toBe(false);
  expect((await read('{"a":[]}', { key: "k", path: "a" })).isBlank).toBe(false);
});

test("a table without rows is blank if its writer did not finish it", async () => {
  await loadArrow();
  const table = arrow.tableFromArrays({ k: [] }, { types: { k: arrow.int32() } });
  const stream = toArrow(table);
  const inputs = [stream, toArrow(table, "file"), stream.subarray(0, -8)];
  expect(await Promise.all(inputs.map(async input => (await read(input)).isBlank))).toEqual([false, false, true]);
});

test("all members of a gzip file are read, and any damage is reported", async () => {
  const [first, second, padding] = [gzip('{"k":1}\n{"k"'), gzip(":2}\n"), new Uint8Array(2 ** 19)];
  const whole = Buffer.concat([first, second]);
  expect((await read(Buffer.concat([whole, padding]))).members).toEqual(entriesOf(1, 2));
  for (let length = 2; length < whole.length; length++) await expect(read(whole.subarray(0, length))).rejects.toThrow();
  await expect(read(whole.with(-5, whole.at(-5)! ^ 1))).rejects.toThrow("it is damaged");
  await expect(read(Buffer.concat([whole, padding, whole]))).rejects.toThrow("it is damaged");
});

test("the rows of a table become records, with exact values", async () => {
  await loadArrow();
  const types = { k: arrow.int64(), price: arrow.decimal(10, 2), at: arrow.timestamp(), bytes: arrow.binary() };
  const columns = { k: [1n, 2n ** 60n], price: [2.5, null], at: [0, null], bytes: [Uint8Array.of(7), null] };
  const table = arrow.tableFromArrays({ ...columns, nested: [{ tags: ["a"] }, null] }, { types });
  for (const bytes of [toArrow(table), gzip(toArrow(table, "file").slice())])
    expect((await read(bytes)).members).toEqual([
      [1, { k: 1, price: "2.50", at: "1970-01-01T00:00:00.000", bytes: Uint8Array.of(7), nested: { tags: ["a"] } }],
      [2n ** 60n, { k: 2n ** 60n, price: null, at: null, bytes: null, nested: null }],
    ]);
  await expect(read(toArrow(table), { key: "price" })).rejects.toThrow('input, index 1: the field "price" is null');
  await expect(read(toArrow(table).subarray(0, -20))).rejects.toThrow("input is not valid Arrow");
});

test.each<[string | Uint8Array, string]>([
  ['{"a":{"rows":[{"k":1}]}}', "add --path a.rows"],
  ['["a",1]', "use --as map instead of --key"],
  ['"k","v"\n1,2\n', "probably CSV: use csv"],
  [gzip("k,v\n1,2\n"), "probably CSV: use csv"],
  [gzip("PAR1\x15\x04\0PAR1"), "a Parquet file, compressed with gzip. Unpack it first"],
  ['"k"\n"a"\n', "probably CSV: use csv"],
  ["k\n1\n2\n", "probably CSV: use csv"],
  ["v;k\n[draft] a;1\n", "probably CSV with semicolons: use csv"],
  ["PAR1\x15\x04\0PAR1", "a Parquet file. convert to OUT.arrow"],
])("input in the wrong shape or format fails with advice (%#)", async (input, advice) => {
  await expect(read(input)).rejects.toThrow(advice);
});

test("a single record that may wrap the real ones needs a path, or to be a line", async () => {
  const page = '{"k":"page","data":[{"k":1}]}';
  await expect(read(page)).rejects.toThrow("add --path data. If it is one, use jsonLines");
  expect((await read(page, { key: "k", path: "data" })).members).toEqual(entriesOf(1));
  expect((await read(page, { key: "k", format: "jsonLines" })).members).toEqual([["page", JSON.parse(page)]]);
});

test.each([
  ['{"status":"ok","data":{"items":[{"k":1}]}}', "data.items"],
  ['{"data":{"shop":{"users":[{"k":1}]}}}', "data.shop.users"],
  ['{"results":[{"k":1}]}', "results"],
])("a wrapper may be nested, or have no other property: %s", async (input, path) => {
  for (const request of [{ key: "k" }, { as: "map" }] as const)
    await expect(read(input, request)).rejects.toThrow(`add --path ${path}`);
  expect((await read(input, { key: "k", path })).members).toEqual(entriesOf(1));
  expect((await read(input, { hasPath: true })).members).toEqual(Object.entries(JSON.parse(input)));
});

test("every kind of collection refuses an object that wraps the records", async () => {
  const page = (results: unknown) => JSON.stringify({ count: 2, results });
  for (const request of [{ key: "k" }, { as: "list" }, { as: "set" }, { as: "map" }] as const)
    await expect(read(page([{ k: 1 }, { k: 2 }]), request)).rejects.toThrow("add --path results");
  for (const [as, records] of [
    ["list", [1, 2]],
    ["list", []],
    ["set", ["a", "b"]],
    ["map", [["a", 1]]],
    ["map", []],
  ] as [CollectionRequest["as"], unknown[]][]) {
    await expect(read(page(records), { as })).rejects.toThrow("add --path results");
    expect((await read(page(records), { as, path: "results" })).members).toEqual(records);
  }
  expect((await read(page([{}]), { as: "list", format: "jsonLines" })).members).toHaveLength(1);
  expect((await read(page([{}]), { hasPath: true })).members).toHaveLength(2);
  expect((await read('{"id":1,"tags":["a"]}', { as: "list" })).members).toHaveLength(1);
  for (const map of [{ a: [{}] }, { a: [{}], b: null }, { a: [{}], b: [], c: 1 }, { a: ["x"], b: 1 }, { a: [], b: 1 }])
    expect((await read(JSON.stringify(map), {})).members).toEqual(Object.entries(map));
});

test("an object that repeats a name with another value is no map", async () => {
  await expect(read('{"mug":3,"m\\u0075g":4}', {})).rejects.toThrow(/the key "mug" .* --allow-duplicates/);
  expect((await read('{"mug":3,"mug":4}', { allowsDuplicates: true })).members).toEqual([["mug", 4]]);
  expect((await read('{"mug":3,"mug":3}', {})).members).toEqual([["mug", 3]]);
});

test("different records with one key are refused, however far apart they are", async () => {
  const lines = Array.from({ length: 20_000 }, (_, k) => `{"k":[${k}]}`);
  const repeats = ['{"k":[15000]}', '{"k":[15000],"v":1}', '{"k":[15000]}'];
  await expect(read(`\n${[...lines, ...repeats].join("\n")}`)).rejects.toThrow(
    "input, line 20003: the key [ 15000 ] is also that of line 15002",
  );
  await expect(read('[["a",1],["a",2]]', {})).rejects.toThrow(/record 2: .* record 1, .* --allow-duplicates/);
  expect((await read('[["a",1],["a",2]]', { allowsDuplicates: true })).members).toEqual([["a", 2]]);
});

test("a string of a table that is not UTF-8 becomes neither a record nor JSON", async () => {
  await loadArrow();
  const bytes = Buffer.from(toArrow(arrow.tableFromArrays({ k: ["\ufffd", "café"] }, { types: { k: arrow.utf8() } })));
  expect((await read(bytes)).members).toEqual(entriesOf("\ufffd", "café"));
  bytes[bytes.indexOf("é")] = 0xe9;
  await expect(read(bytes)).rejects.toThrow("index 1: a string is not valid UTF-8");
  expect(() => toJson(fromArrow(bytes))).toThrow("not valid UTF-8");
});

test("a path can be written as for jq", () => {
  expect([[".a[0].b[]"], ["$.a"], ["a", "b"], ["."]].map(pathOf)).toEqual(["a.0.b", "a", "a.b", undefined]);
});
