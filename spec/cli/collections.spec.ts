import { describe, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { tableFromArrays } from "@uwdata/flechette";
import { decode, encode, OpaqueName, OpaqueValue } from "../../src/codec/index.ts";
import { type Key, SharedList, SharedMap, SharedSet } from "../../src/collections/index.ts";
import { loadArrow } from "../../src/formats/arrow.ts";
import { fromNpy } from "../../src/tensor/index.ts";
import { damaged, MARK } from "../formats/damaged-collection.ts";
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

  test("refuses duplicate keys, unless they are allowed", async () => {
    const store = freshStore();
    const input = '{"k":"a","v":1}\n{"k":"b"}\n{"k":"a","v":2}\n';
    const put = (...flags: string[]) => run(["put", "map", "--key", "k", ...flags, "--store", store.name], input);
    expect(await put()).toMatchObject({ code: 1, err: expect.stringMatching(/line 3: the key "a" .* line 1/) });
    expect(await put("--key", "v")).toMatchObject({ code: 2, err: expect.stringContaining("--key k.v") });
    expect(await put("--allow-duplicates")).toMatchObject({ code: 0, err: "" });
    expect(store.peek<SharedMap>("map")!.getIn("a", "v")).toBe(2);
  });

  test("reads gzip, and finds the records at a path", async () => {
    using folder = temporaryFolder("gzip");
    const store = freshStore();
    const file = join(folder.path, "PLACES.GEOJSON.GZ");
    writeFileSync(file, Bun.gzipSync('{"result":{"features":[{"id":"x1"}]}}'));
    await output(["put", "map", file, "--path", "result", "--path", "features", "--key", "id", "--store", store.name]);
    expect([...store.peek<SharedMap>("map")!]).toEqual([["x1", { id: "x1" }]]);
    await output(["put", "array", "--json-lines", "--store", store.name], Bun.gzipSync("1\n2\n"));
    expect(store.peek<number[]>("array")).toEqual([1, 2]);
  });

  test("reads CSV by its extension or with --csv, and otherwise stores its bytes", async () => {
    using folder = temporaryFolder("csv");
    const store = freshStore();
    const file = join(folder.path, "PRICES.CSV");
    writeFileSync(file, "sku;price\r\n007;2,5\r\n");
    const put = ["put", "--store", store.name];
    const keyed = [...put, "map", "--key", "sku", "--columns", "price:number"];
    await output([...keyed, file]);
    await output([...keyed, "--csv", "--merge"], "sku,price\n8,\n");
    expect((await run([...keyed, "--csv", "--merge"], "sku,price\n9,1\n10,x\n")).err).toContain(
      'line 3, column "price"',
    );
    expect([...store.peek<SharedMap>("map")!.values()]).toEqual([
      { sku: "007", price: 2.5 },
      { sku: "8", price: null },
    ]);
    await output([...put, "array", file, "--csv"]);
    expect(store.peek<unknown>("array")).toEqual([{ sku: "007", price: "2,5" }]);
    expect((await run([...put, "rows", file, "--no-header"])).err).toContain("needs --csv for an array, or --key");
    await output([...put, "rows", file, "--no-header", "--csv"]);
    expect(store.peek<unknown>("rows")).toHaveLength(2);
    await output([...put, "bytes", file]);
    expect(store.peek<unknown>("bytes")).toEqual(new Uint8Array(readFileSync(file)));
    await output([...put, "set", "--lines", "--as", "set"], "a.com\r\n007\r\n");
    expect([...store.peek<SharedSet>("set")!]).toEqual(["a.com", "007"]);
    for (const flags of [
      "--columns a:number",
      "--csv --columns a:date",
      "--lines --key a",
      "--no-header",
      "--csv --delimiter ab",
      "--csv --encoding x",
    ])
      expect((await run([...put, "refused", file, ...flags.split(" ")])).code).toBe(2);
  });

  test("takes the options for CSV, believes .tsv, and refuses a merge that loses types", async () => {
    using folder = temporaryFolder("csv");
    const store = freshStore();
    const put = ["put", "--store", store.name];
    const flags =
      "--csv --no-header --columns k,n:number --delimiter : --encoding cp1252 --no-quotes --null NA --ragged --skip-line 3";
    await output([...put, "map", "--key", "k", ...flags.split(" ")], Buffer.from('"\x80:NA\nb:1\nx:y\nc\n', "latin1"));
    expect([...store.peek<SharedMap>("map")!.values()]).toEqual([{ k: '"€', n: null }, { k: "b", n: 1 }, { k: "c" }]);
    expect((await run([...put, "map", "--key", "k", "--csv", "--merge"], "k,n\nd,2\n")).err).toContain(
      "--columns n:number",
    );
    const file = join(folder.path, "names.tsv");
    writeFileSync(file, "name\nSmith, Ann\n");
    expect(await run([...put, "set", file, "--as", "set", "--header"])).toMatchObject({ code: 0, err: "" });
    expect([...store.peek<SharedSet>("set")!]).toEqual(["Smith, Ann"]);
  });

  test("suggests a shell command for Parquet that can be pasted as is", async () => {
    using folder = temporaryFolder("parquet");
    const { name } = freshStore();
    const file = join(folder.path, "it's $& FILE.pq");
    writeFileSync(file, "PAR1\x15\x04\0PAR1");
    const { err } = await run(["put", "my map", file, "--key", "sku", "--store", name]);
    // The functions stand in for the two programs, and print their arguments.
    const script = `plasmid() { printf '%s\\n' "$@"; }; python() { plasmid "$3" "$4"; }; ${err.split("put the result: ")[1]}`;
    const printed = (await Bun.$`sh -c ${script}`.text()).split("\n");
    const table = "it's $& FILE.pq.arrow";
    expect(printed).toEqual([file, table, "put", "my map", table, "--key", "sku", "--store", name, ""]);
  });

  test.each([
    ["a missing key", '{"k":1}\n\n{"K":2,"v":3}', 'line 3: the record has no field "k"; it has "K", "v"'],
    ["a null key", '[\n {"k":1},\n {\n "k":null}]', 'index 1, line 3: the field "k" is null, but a key must be'],
    ["a record that is no object", '{"k":1}\n5', "line 2: the record is 5, not an object"],
    ["invalid JSON", '{"k":1}\n{"k":2,}', "line 2, column 8: expected a key"],
    ["a comment", '// a, b\n{"k":1,"v":2}\n{"k":2,"v":3}', "line 1, column 1: expected a value, but found '/'\n"],
    ["a file that is cut off", Bun.gzipSync('{"k":1}').subarray(0, -1), "is not valid gzip: it is cut off"],
  ])("stores nothing after %s", async (_, input, message) => {
    const store = freshStore();
    store.put("old", { name: "map", pin: true });
    const { code, err } = await run(["put", "map", "--key", "k", "--replace", "--store", store.name], input);
    expect([code, err]).toEqual([1, expect.stringContaining(message)]);
    expect([store.peek("map"), store.stats().objects]).toEqual(["old", 1]);
  });

  test("refuses options that don't go with it", async () => {
    for (const options of [["--sorted"], ["--path", "a"], ["--key", "k", "--npy"], ["--key", "k", "--as", "set"]])
      expect(await run(["put", "map", ...options])).toMatchObject({ code: 2, err: expect.stringContaining("--key") });
  });
});

test("empty input replaces nothing without --allow-empty", async () => {
  const store = freshStore();
  const put = (input: string | Uint8Array, ...options: string[]) =>
    run(["put", "live", "--replace", "--pin-name", "--store", store.name, ...options], input);
  expect(await put("", "--key", "k")).toMatchObject({ code: 0, err: "" });
  store.put("old", { name: "live", pin: true, replace: true });
  const refused = [put("", "--key", "k"), put(Bun.gzipSync("\ufeff \r\n"), "--as", "list"), put("\n", "--json-lines")];
  for (const result of await Promise.all(refused))
    expect(result).toMatchObject({ code: 1, err: expect.stringContaining('"live" was not replaced') });
  expect(store.peek<string>("live")).toBe("old");
  expect((await put("", "--key", "k", "--allow-empty")).code).toBe(0);
  expect(store.peek<SharedMap>("live")!.size).toBe(0);
  expect(await put("", "--text")).toMatchObject({ code: 1, err: expect.stringContaining("--allow-empty") });
  expect(await put("")).toMatchObject({ code: 1, err: expect.stringContaining("--allow-empty") });
  expect(await put("", "--text", "--allow-empty")).toMatchObject({ code: 0, err: "" });
  expect(store.peek<string>("live")).toBe("");
});

describe("get", () => {
  test("writes a line for each entry of a map, which put reads back", async () => {
    using folder = temporaryFolder("lines");
    const store = freshStore();
    const entries: [Key, unknown][] = [
      ["a", { id: 2n ** 64n }],
      [1, [2]],
      [1n, null],
    ];
    store.put(SharedMap.from(entries), { name: "map", pin: true });
    store.put(
      new Map<string, unknown>([
        ["a", 1],
        ["b", new Date(0)],
      ]),
      { name: "dates", pin: true },
    );
    const [file, at] = [join(folder.path, "MAP.JSONL"), ["--store", store.name]];
    await output(["get", "map", "-o", file, ...at]);
    expect(readFileSync(file, "utf8")).toBe('["a",{"id":18446744073709551616}]\n[1,[2]]\n[{"bigint":"1"},null]\n');
    await output(["put", "copy", file, "--as", "map", ...at]);
    expect([...store.peek<SharedMap>("copy")!]).toEqual(entries);
    expect((await run(["get", "dates", "-o", file, ...at])).err).toContain("line 2 would read back changed");
    await output(["get", "dates", "-o", file, "--json-lines", ...at]);
    await output(["put", "list", file, "--as", "list", ...at]);
    expect([...store.peek<SharedList>("list")!]).toEqual([
      ["a", 1],
      ["b", "1970-01-01T00:00:00.000Z"],
    ]);
  });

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
    expect(await get("record", "--key", "id")).toBe("18446744073709551616\n");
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

describe("put --merge and rm --key", () => {
  test("change entries without needing the classes of the others, and keep the order and the pin", async () => {
    const store = freshStore();
    const at = ["--store", store.name];
    const name = new OpaqueName("Unknown", null);
    const map = SharedMap.from<Key, unknown>(
      [
        ["z", new OpaqueValue(41, name, [null, name])],
        [17, 0],
        [["DE", 1], 0],
        ["b", 0],
      ],
      { sorted: true },
    );
    store.put(map, { name: "map", pin: "name" })[Symbol.dispose]();
    await Promise.all([
      output(["put", "map", "--key", "k", "--merge", ...at], '{"k":"b"}\n{"k":"a"}\n'),
      output(["rm", "map", "--key", "17", "--key", '["DE",1]', ...at]),
    ]);
    const changed = store.peek<SharedMap>("map")!;
    expect([[...changed.keys()], changed.get("b")]).toEqual([["a", "b", "z"], { k: "b" }]);
    expect(store.objects().find(({ name }) => name === "map")?.pins).toBe(1);
  });

  test("convert keys to the map's key type, including the property names of an object at --path", async () => {
    const store = freshStore();
    const put = (input: string, ...flags: string[]) => output(["put", "map", ...flags, "--store", store.name], input);
    const envelope = '{"next":null,"data":{"byId":{"19":[1,2],\n"__proto__":{}},"more":{"a":1}}}';
    await put(envelope, "--as", "map", "--path", "data.byId");
    expect([...store.peek<SharedMap>("map")!]).toEqual([
      ["19", [1, 2]],
      ["__proto__", {}],
    ]);
    await put('{"id":17}', "--key", "id", "--replace");
    await put('{"id":"17"}\n{"id":"18"}', "--key", "id", "--merge");
    await put(envelope, "--as", "map", "--path", "data.byId", "--merge");
    expect([...store.peek<SharedMap>("map")!]).toEqual([
      [17, { id: "17" }],
      [18, { id: "18" }],
      [19, [1, 2]],
      ["__proto__", {}],
    ]);
  });

  test("create a missing set, and change nothing if they fail", async () => {
    const store = freshStore();
    const at = ["--store", store.name];
    await output(["put", "set", "--as", "set", "--merge", "--pin-name", ...at], "1 2");
    store.put(SharedList.from([1]), { name: "list", pin: true });
    const cases = [
      [1, 'the set has no key "3"', "rm", "set", "--key", "1", "--key", "3"],
      [1, '"list" is a SharedList', "put", "list", "--as", "set", "--merge"],
      [2, "repeat --key", "rm", "set", "list", "--key", "1"],
      [2, "--merge needs --key", "put", "set", "--merge"],
    ] as const;
    for (const [code, message, ...line] of cases)
      expect(await run([...line, ...at], "")).toMatchObject({ code, err: expect.stringContaining(message) });
    expect(["set", "list"].map(name => [...store.peek<Iterable<number>>(name)!])).toEqual([[1, 2], [1]]);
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
