import { describe, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { tableFromArrays } from "@uwdata/flechette";
import { decode, encode, OpaqueName, OpaqueValue } from "../../src/codec/index.ts";
import { SharedList, SharedMap, SharedSet } from "../../src/collections/index.ts";
import { loadArrow } from "../../src/forms/arrow.ts";
import { fromNpy } from "../../src/tensor/index.ts";
import { damaged, MARK } from "../forms/damaged-collection.ts";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import { temporaryFolder } from "../support/program.ts";
import { output, precompileProgram, run } from "./plasmid.ts";

cleanUpAfterEach();
precompileProgram();

describe("put --key", () => {
  test("builds a SharedMap from JSON Lines or a JSON array, in a file or a pipe", async () => {
    using folder = temporaryFolder("records");
    const store = freshStore();
    const records = Array.from({ length: 5000 }, (_, i) => ({ sku: `sku-${5000 - i}`, name: "é😀", price: i }));
    const entries = records.map(record => [record.sku, record] as [string, unknown]);
    const file = join(folder.path, "products.ndjson");
    writeFileSync(file, `\ufeff${records.map(record => JSON.stringify(record)).join("\r\n")}`, "utf16le");
    await output(["put", "lines", file, "--key", "sku", "--store", store.name]);
    expect(store.peek("lines")).toBeInstanceOf(SharedMap);
    expect([...store.peek<SharedMap>("lines")!]).toEqual(entries);
    await output(["put", "array", "--key", "sku", "--sorted", "--store", store.name], JSON.stringify(records, null, 2));
    expect([...store.peek<SharedMap>("array")!]).toEqual(entries.sort(([a], [b]) => (a < b ? -1 : 1)));
  });

  test("keeps the types of keys, and prefers a field with a dot in its name to a nested one", async () => {
    const store = freshStore();
    const lines = ['{"a.b":"007","a":{"b":1}}', '{"a":{"b":7}}', '{"a.b":9007199254740993}'];
    await output(["put", "map", "--key", "a.b", "--store", store.name], lines.join("\n"));
    expect([...store.peek<SharedMap>("map")!.keys()]).toEqual(["007", 7, 9007199254740993n]);
  });

  test("warns of duplicate keys and of an empty input", async () => {
    const store = freshStore();
    const put = (input: string) => run(["put", "map", "--key", "k", "--replace", "--store", store.name], input);
    expect(await put('{"k":"a","v":1}\n{"k":"b"}\n{"k":"a","v":2}\n')).toMatchObject({
      code: 0,
      err: 'plasmid: warning: 1 of 3 records has a duplicate key, such as "a" at line 3; the last record of each key is kept\n',
    });
    expect(store.peek<SharedMap>("map")!.getIn("a", "v")).toBe(2);
    expect(await put("")).toMatchObject({ code: 0, err: expect.stringContaining("has no records") });
    expect(store.peek<SharedMap>("map")!.size).toBe(0);
  });

  test.each([
    ["a missing key", '{"k":1}\n\n{"K":2,"v":3}', 'line 3: the record has no field "k"; it has "K", "v"'],
    ["a null key", '[\n {"k":1},\n {\n "k":null}]', 'index 1, line 3: the field "k" is null, but a key must be'],
    ["a record that is no object", '{"k":1}\n5', "line 2: the record is 5, not an object"],
    ["invalid JSON", '{"k":1}\n{"k":2,}', "line 2, column 8: expected a key"],
    ["a comment", '// a, b\n{"k":1,"v":2}\n{"k":2,"v":3}', "line 1, column 1: expected a value, but found '/'\n"],
    ["a compressed file", Bun.gzipSync('{"k":1}'), "it is compressed with gzip. Unpack it first"],
  ])("stores nothing after %s", async (_, input, message) => {
    const store = freshStore();
    store.put("old", { name: "map", pin: true });
    const { code, err } = await run(["put", "map", "--key", "k", "--replace", "--store", store.name], input);
    expect([code, err]).toEqual([1, expect.stringContaining(message)]);
    expect([store.peek("map"), store.stats().objects]).toEqual(["old", 1]);
  });

  test("refuses options that don't go with it", async () => {
    for (const options of [["--sorted"], ["--key", "k", "--npy"]])
      expect(await run(["put", "map", ...options])).toMatchObject({ code: 2, err: expect.stringContaining("--key") });
  });
});

describe("get", () => {
  test("--key decodes one entry, and writes it in any format", async () => {
    await loadArrow();
    using folder = temporaryFolder("entry");
    const store = freshStore();
    const name = new OpaqueName("Unknown", null);
    const map = SharedMap.from<string | number, unknown>([
      ["record", { id: 2n ** 64n }],
      [17, "text"],
      ["array", new Float64Array(10_000).fill(2)],
      ["table", tableFromArrays({ id: Int32Array.of(1) })],
      ["instance", new OpaqueValue(41, name, [null, name, "x", 1])],
    ]);
    store.put(map, { name: "map", pin: true });
    store.put(damaged(SharedList.from([MARK, { a: 1 }])), { name: "list", pin: true });
    const get = (key: string, ...options: string[]) =>
      output(["get", "map", "--key", key, "--store", store.name, ...options]);
    expect(await get("record")).toBe('{"id":18446744073709551616}\n');
    expect(await get("17")).toBe("text");
    expect(await get("table", "--json")).toBe('[{"id":1}]\n');
    expect(await get("instance", "--json")).toBe('{"class":"Unknown","value":{"x":1}}\n');
    const file = join(folder.path, "array.npy");
    await get("array", "-o", file);
    expect(fromNpy(readFileSync(file)).data).toEqual(map.get("array") as Float64Array);
    await get("array", "--encoded", "-o", file);
    expect(decode(readFileSync(file))).toEqual(map.get("array"));
    expect(await output(["get", "list", "--key", "-1", "--store", store.name])).toBe('{"a":1}\n');
    expect(await run(["get", "map", "--key", "18", "--store", store.name])).toEqual({
      code: 1,
      out: "",
      err: 'plasmid: the map has no key "18"\n',
    });
  });

  test("writes a whole collection as it writes a Map, Set or Array", async () => {
    using folder = temporaryFolder("whole");
    const store = freshStore();
    store.put({ map: SharedMap.from({ a: 1 }), set: SharedSet.from([2]) }, { name: "nested", pin: true });
    store.put(SharedList.from([{ a: 1 }, 2]), { name: "list", pin: true });
    const at = ["--store", store.name];
    expect(await output(["get", "nested", "--json", ...at])).toBe('{"map":{"a":1},"set":[2]}\n');
    expect((await run(["get", "nested", ...at])).err).toContain("use --json or --encoded");
    expect(await output(["get", "list", ...at])).toBe('[{"a":1},2]\n');
    const file = join(folder.path, "list.jsonl");
    await output(["get", "list", "-o", file, ...at]);
    expect(readFileSync(file, "utf8")).toBe('{"a":1}\n2\n');
  });

  test("reports a damaged entry in one line", async () => {
    const store = freshStore();
    store.put(damaged(SharedMap.from({ a: MARK })), { name: "map", pin: true });
    for (const options of [["--key", "a"], ["--json"]]) {
      const { code, out, err } = await run(["get", "map", ...options, "--store", store.name]);
      expect([code, out, err]).toEqual([1, "", expect.stringMatching(/^plasmid: the collection is damaged.*\)\n$/)]);
    }
  });
});

test("inspect shows the first entries of collections, and does not decode the rest", async () => {
  const map = damaged(SharedMap.from({ "a\u202e": { x: 1 }, b: 2, c: MARK }, { sorted: true }));
  const message = encode({ map, more: [SharedList.from(["x"])] });
  const summary = ["$.map sorted SharedMap, 3 entries", "  'a\\u202e' => { x: 1 }", "  'b' => 2", "  … 1 more"];
  expect(await output(["inspect", "-", "--items", "2"], message)).toEndWith(
    `${summary.join("\n")}\n$.more[0] SharedList, 1 entry\n  'x'\n`,
  );
  const { collections } = JSON.parse(await output(["inspect", "-", "--items", "2", "--json"], message));
  expect(collections[1]).toEqual({ path: "$.more[0]", type: "SharedList", size: 1, first: ["'x'"] });
  expect(await run(["inspect", "-"], message)).toMatchObject({ code: 1, err: expect.stringContaining("is damaged") });
  const withCode = await run(["inspect", "-"], encode([map, () => 1], { code: true }));
  expect(withCode).toMatchObject({ code: 0, err: expect.stringContaining("cannot be shown") });
});
