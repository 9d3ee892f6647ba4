import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { tableFromArrays } from "@uwdata/flechette";
import { decode, OpaqueName, OpaqueValue } from "../../../src/codec/index.ts";
import { type Key, SharedList, SharedMap, SharedSet } from "../../../src/collections/index.ts";
import { loadArrow, toArrow } from "../../../src/formats/arrow.ts";
import { Store } from "../../../src/index.ts";
import { fromNpy } from "../../../src/tensor/index.ts";
import { damaged, MARK } from "../../formats/damaged-collection.ts";
import { TestServer } from "../client.ts";

let server: TestServer;
let store: Store;
const JSON_ONLY = { accept: "application/json" };
const put = (name: string, value: unknown) => store.put(value, { name, pin: true, replace: true });
const get = (path: string, headers = {}, method = "GET") =>
  server.fetch(`/v1/stores/main/objects${path}`, { headers, method });
const failure = async (response: Response) => [response.status, JSON.parse(await response.text()).error.code];
const preview = async (name: string) =>
  JSON.parse(await (await server.fetch(`/v1/stores/main/preview?name=${name}`)).text()).value;

beforeAll(async () => {
  server = await TestServer.start({ "max-body": "2MiB" });
  store = Store.open("main", { directory: server.directory });
  const entries = Array.from(
    { length: 5000 },
    (_, i) => [`sku-${i}`, { price: i, note: i === 100 ? MARK : null }] as const,
  );
  put(
    "catalog",
    damaged(SharedMap.from<string | number, unknown>([...entries, [17, "number"], ["a b&/", "odd"], ["", "empty"]])),
  );
});

afterAll(async () => {
  store.close();
  await server[Symbol.asyncDispose]();
});

test("?entry returns one entry, and decodes no other", async () => {
  expect(await (await get("/catalog?entry=sku-17")).json()).toEqual({ price: 17, note: null });
  expect(await (await get("?name=catalog&entry=17")).text()).toBe("number");
  expect(await (await get("/catalog?entry=a+b%26%2F")).text()).toBe("odd");
  expect(await (await get("/catalog?entry=")).text()).toBe("empty");
  const encoded = await get("/catalog?entry=sku-1", { accept: "application/x-plasmid" });
  expect(decode(await encoded.bytes())).toEqual({ price: 1, note: null });
  expect(await failure(await get("/catalog?entry=none", { "if-none-match": "*" }))).toEqual([
    404,
    "ERR_PLASMID_NO_KEY",
  ]);
  expect(await failure(await get("/none?entry=sku-1"))).toEqual([404, "ERR_PLASMID_NOT_FOUND"]);
  put("text", "x".repeat(200_000));
  expect(await failure(await get("/text?entry=bytes"))).toEqual([400, "ERR_PLASMID_INVALID"]);
  expect(store.objects().find(({ name }) => name === "catalog")!.leases).toBe(0);
});

test("repeated ?entry parameters select a nested entry, which has its own ETag", async () => {
  const [price, note] = [await get("/catalog?entry=sku-17&entry=price"), await get("/catalog?entry=sku-17&entry=note")];
  expect([await price.text(), await note.text()]).toEqual(["17", "null"]);
  expect(price.headers.get("etag")).not.toBe(note.headers.get("etag"));
});

test("?entry accepts an array key as JSON, and a preview shows it", async () => {
  const keys = [["DE", 1], ["DE", 1n], ["FR", 2n], [1n, 2], "[]", [], [2n ** 60n]];
  put("compound", SharedMap.from(keys.map((key, i) => [key, i])));
  const lookUp = (key: string) => get(`/compound?entry=${encodeURIComponent(key)}`);
  const spellings = [
    '["DE", 1]',
    '["DE",{"bigint":"1"}]',
    '["FR",2]',
    '[{"bigint":"1"},2]',
    "[]",
    "[ ]",
    `[${2n ** 60n}]`,
  ];
  for (const [i, key] of spellings.entries()) expect(await (await lookUp(key)).json()).toBe(i);
  for (const key of ['["DE"]', "[DE,1]", "[[1]]"])
    expect(await failure(await lookUp(key))).toEqual([404, "ERR_PLASMID_NO_KEY"]);
  expect((await preview("compound")).root.parts[0]).toMatchObject({ key: '[ "DE", 1 ]', text: "0" });
});

test("JSON that loses data is sent only to a client that names JSON", async () => {
  put("lossy", { ref: store.put(1), ratio: Number.NaN });
  expect(await failure(await get("/lossy"))).toEqual([406, "ERR_PLASMID_TYPE"]);
  expect(await (await get("/lossy", { accept: "application/json" })).json()).toMatchObject({ ratio: null });
});

test("a 406 for a map lists JSON", async () => {
  const response = await get("/catalog", { accept: "text/csv" });
  expect([response.status, await response.text()]).toEqual([
    406,
    expect.stringContaining("application/json, application/x-plasmid"),
  ]);
});

describe("a PUT of records", () => {
  const send = (query: string, body: string | Uint8Array, type = "application/x-ndjson", more = {}) =>
    server.fetch(`/v1/stores/main/objects/built?replace&pin=name&${query}`, {
      method: "PUT",
      body,
      headers: { "content-type": type, ...more },
    });
  const built = () => [...store.peek<Iterable<unknown>>("built")!];
  const LINES = '{"id":1279631239892172800}\n{"id":1}\n';
  const RECORDS = [{ id: 1279631239892172800n }, { id: 1 }];
  const ENTRIES = RECORDS.map(record => [record.id, record]);

  test("builds a collection, or else an array", async () => {
    await loadArrow();
    const table = toArrow(tableFromArrays({ id: BigInt64Array.of(1279631239892172800n, 1n) }));
    for (const [expected, ...request] of [
      [ENTRIES, "key-field=id", LINES],
      [
        ENTRIES.toReversed(),
        "key-field=id&sorted",
        Bun.gzipSync(LINES),
        "application/jsonl",
        { "content-encoding": "gzip" },
      ],
      [ENTRIES, "key-field=id&path=features", `{"features":[${LINES.replace("\n", ",")}]}`, "application/geo+json"],
      [ENTRIES, "key-field=id", table, "application/vnd.apache.arrow.stream"],
      [["a", 1], "as=set", '"a"\n1'],
      [ENTRIES, "key-field=id&columns=id:number", "id\n1279631239892172800\n1\n", "text/csv"],
      [["€"], "as=set&header", Buffer.from("sign\n\x80\n", "latin1"), "text/csv; charset=windows-1252"],
      [["\x80"], "as=set", Buffer.from("sign\n\x80\n", "latin1"), "text/csv; charset=iso-8859-1; header=present"],
      [["€"], "as=set&no-header&encoding=cp1252", Buffer.of(0x80), "text/csv; charset=utf-8"],
      [[["DE", "Germany"]], "as=map", "DE,Germany\n", "text/csv; header=absent"],
      [["Lee, Bo"], "as=set&header=false", "Lee, Bo\n", "text/tab-separated-values"],
      [
        [{ a: '"', b: null }, { a: "1" }],
        "as=list&header&delimiter=:&no-quotes&null=NA&ragged",
        'a:b\n":NA\n1',
        "text/csv",
      ],
      [[{ k: "a", n: "1" }], "as=list&skip-line=2&skip-line=4-5", "k,n\nName,Age\na,1\n\nSource: us", "text/csv"],
      [Object.entries({ n: 1, rows: [{}] }), "as=map&path=.", '{"n":1,"rows":[{}]}', "application/json"],
      [RECORDS, "", LINES],
    ] as [unknown[], ...Parameters<typeof send>][]) {
      expect((await send(...request)).ok).toBe(true);
      expect(built()).toEqual(expected);
    }
  });

  test("changes nothing if it is uncertain, and names the parameter that settles it", async () => {
    for (const [query, body, type, parameter] of [
      ["as=set", "alice\nbob\n", "text/csv", "no-header"],
      ["key-field=id", 'id\tname\n1\t"Big\n2\tPipe 5"\n', "text/tab-separated-values", "no-quotes"],
      ["key-field=id", "id,name\n1,a\0\n", "text/csv; charset=utf-8", "encoding=utf-8"],
      ["key-field=id", '{"id":1,"v":1}\n{"id":1,"v":2}', "application/x-ndjson", "allow-duplicates"],
      ["key-field=id&merge", "id,on\na,false\n", "text/csv", "columns=on%3Aboolean"],
    ] as const) {
      await send("key-field=id", '{"id":"a","on":true}');
      const put = (more: string) =>
        server.fetch(`/v1/stores/main/objects/built?${query}${query.includes("merge") ? "" : "&replace"}${more}`, {
          method: "PUT",
          body,
          headers: { "content-type": type },
        });
      const refused = await put("");
      expect([refused.status, await refused.text()]).toEqual([400, expect.stringContaining(`?${parameter}`)]);
      expect(built()).toEqual([["a", { id: "a", on: true }]]);
      expect((await put(`&${parameter}`)).status).toBe(200);
    }
  });

  test("replaces nothing if it is empty, invalid, too large, or meant for one entry", async () => {
    put("built", ["old"]);
    for (const [status, message, ...request] of [
      [400, "add ?allow-empty", "key-field=id", ""],
      [400, "add ?allow-empty", "", " \n"],
      [400, "line 3, column 7", "key-field=id", `${LINES}{"id":`],
      [400, "gzip: it is cut off", "key-field=id", Bun.gzipSync(LINES).subarray(0, -1)],
      [400, "send it as text/csv", "key-field=id", "id,a\n1,2\n"],
      [400, "cannot change one entry", "key-field=id", '{"id":1}', "application/json"],
      [400, "line 3, column", "key-field=id&columns=id:number", "id\n1\nx\n", "text/csv"],
      [400, "add ?allow-empty", "key-field=id", "", "text/csv"],
      [400, "?encoding=windows-1252", "as=set", Buffer.of(0x80), "text/csv"],
      [400, "?encoding needs a name", "as=set&encoding=x", "a\nb", "text/csv"],
      [400, "?header does not go with ?no-header", "as=set&header&no-header", "a\nb", "text/csv"],
      [415, "the charset x is unknown", "as=set", "a\nb", "text/csv; charset=x"],
      [400, "records need a Content-Type", "key-field=id", "id,a\n1,2\n", "application/vnd.ms-excel"],
      [415, "?as=list", "", "id,a\n1,2\n", "text/csv"],
      [400, "expected map, set, list", "as=tree", LINES],
      [413, "expands to more than 2.0 MiB", "key-field=id", Bun.gzipSync(" ".repeat(2 ** 22))],
    ] as [number, string, ...Parameters<typeof send>][]) {
      const response = await send(...request);
      expect([response.status, await response.text()]).toEqual([status, expect.stringContaining(message)]);
    }
    expect(built()).toEqual(["old"]);
    await send("key-field=id&allow-empty", "");
    expect(built()).toEqual([]);
  });
});

test("a damaged entry is a decode error", async () => {
  for (const path of ["/catalog?entry=sku-100", "/catalog"])
    expect(await failure(await get(path, JSON_ONLY))).toEqual([400, "ERR_PLASMID_DECODE"]);
});

test.each([10, 200_000])("entries of %i elements have their own ETags, bodies and ranges", async length => {
  const arrays = { a: new Float64Array(length).fill(1), b: new Float64Array(length).fill(2) };
  put("arrays", SharedMap.from(arrays));
  const npy = { accept: "application/x-npy" };
  // The first response is still in progress when the second one starts.
  const [a, b] = [await get("/arrays?entry=a", npy), await get("/arrays?entry=b", npy)];
  expect([fromNpy(await a.bytes()).data, fromNpy(await b.bytes()).data]).toEqual([arrays.a, arrays.b]);
  const etag = a.headers.get("etag");
  const head = await get("/arrays?entry=a", npy, "HEAD");
  expect([head.headers.get("etag"), Number(head.headers.get("content-length"))]).toEqual([etag, 128 + 8 * length]);
  const statusOf = async (path: string, headers: object) => (await get(path, headers, "HEAD")).status;
  expect(await statusOf("/arrays?entry=a", { ...npy, "if-none-match": etag })).toBe(304);
  expect(await statusOf("/arrays?entry=b", { ...npy, "if-none-match": etag })).toBe(200);
  expect(await statusOf("/arrays?entry=a", { "if-none-match": etag })).toBe(200);
  expect(await statusOf("/arrays", { "if-none-match": etag })).toBe(200);
  expect(await statusOf("/arrays?entry=b", { "if-match": etag })).toBe(200);
  const range = await get("/arrays?entry=b", { range: "bytes=8-15" });
  expect([range.status, ...new Float64Array(await range.arrayBuffer())]).toEqual([206, 2]);
  put("arrays", SharedMap.from(arrays));
  expect(await statusOf("/arrays?entry=a", { ...npy, "if-none-match": etag })).toBe(200);
  expect(await statusOf("/arrays?entry=a", { "if-match": etag })).toBe(412);
});

describe("a request that changes entries", () => {
  const send = (method: string, query: string, body?: string, type = "application/json", more = {}) =>
    server.fetch(`/v1/stores/main/objects/changed?${query}`, {
      method,
      body,
      headers: { "content-type": type, ...more },
    });
  const changed = () => [...store.peek<Iterable<unknown>>("changed")!];
  const start = (value: unknown) => store.put(value, { name: "changed", pin: "name", replace: true })[Symbol.dispose]();
  const LINES = "application/x-ndjson";

  test("sets, merges and removes them, and keeps the pin", async () => {
    start(SharedMap.from({ a: 1, b: 2, c: 3 }));
    const pins = () => store.objects().find(({ name }) => name === "changed")!.pins;
    const before = pins();
    const { status, headers } = await send("PUT", "entry=b", '{"b":[5]}');
    expect([status, (await get("/changed", { "if-match": headers.get("etag") })).status]).toEqual([200, 200]);
    await send("PUT", "entry=17", "text", "text/plain");
    await send("PUT", "entry=list", '[{"id":1}]');
    await send("PUT", "key-field=id&merge", '{"id":"a"}\n{"id":9}\n', LINES);
    await send("PUT", "key-field=id&merge", '{"id":"one"}');
    expect((await send("DELETE", "entry=c&entry=9")).status).toBe(204);
    expect(changed()).toEqual([
      ["a", { id: "a" }],
      ["b", { b: [5] }],
      ["17", "text"],
      ["list", [{ id: 1 }]],
      ["one", { id: "one" }],
    ]);
    expect([before, pins()]).toEqual([1, 1]);
  });

  test("gives a new key the type of the others, also in a set", async () => {
    for (const [members, text, added] of [
      [[1], "17", 17],
      [[1n], "17", 17n],
      [[1], `${2n ** 60n + 1n}`, 2n ** 60n + 1n],
      [["a"], "[1]", "[1]"],
      [[["a", 1n]], '["b",2]', ["b", 2n]],
      [[], '["b",2]', ["b", 2]],
      [[], "17", "17"],
    ] as [Key[], string, Key][]) {
      start(SharedSet.from(members));
      const query = `entry=${encodeURIComponent(text)}`;
      await send("PUT", query);
      await send("PUT", query, "true");
      expect(changed()).toEqual([...members, added]);
      await send("DELETE", query);
      expect(changed()).toEqual(members);
    }
  });

  test("merges keys of another type, also from an object in an envelope", async () => {
    start(SharedMap.from([[17, "old"]]));
    await send("PUT", "key-field=id&merge", '{"id":"17"}\n', LINES);
    await send("PUT", "as=map&path=data&merge", '{"data":{"18":"new"}}');
    expect(changed()).toEqual([
      [17, { id: "17" }],
      [18, "new"],
    ]);
  });

  test("loses no concurrent change, and only one of several requests with the same If-Match succeeds", async () => {
    store.free("changed");
    await send("PUT", "as=set&merge&sorted&pin=name", "[]");
    const many = Array.from({ length: 20_000 }, (_, i) => -i - 1);
    const merge = (members: number[], headers = {}) =>
      send("PUT", "as=set&merge", JSON.stringify(members), undefined, headers);
    await Promise.all([many, [3], [1], [2]].map(members => merge(members)));
    expect(changed()).toEqual([...many.toReversed(), 1, 2, 3]);
    const condition = { "if-match": (await get("/changed?entry=1")).headers.get("etag")! };
    const racing = [
      merge([4], condition),
      send("PUT", "entry=5", "", undefined, condition),
      send("DELETE", "entry=1", undefined, undefined, condition),
    ];
    expect((await Promise.all(racing)).filter(({ status }) => status === 412)).toHaveLength(2);
  });

  test("?entry always names an entry, and ?key-field a field", async () => {
    const records = '[{"admin":"ada"}]';
    start(SharedMap.from({ a: 1, b: 2 }));
    await send("PUT", "entry=admin", records, undefined, { "if-match": "*" });
    await send("PUT", "entry=a&replace", records, "text/plain");
    await send("DELETE", "entry=b");
    expect(changed()).toEqual([
      ["a", records],
      ["admin", [{ admin: "ada" }]],
    ]);
    expect(await (await get("/changed?entry=admin&entry=0&entry=admin")).text()).toBe("ada");
    expect((await preview("changed&entry=a")).root.text).toBe(records);
    await send("PUT", "key-field=admin&replace&pin=name", records);
    expect(changed()).toEqual([["ada", { admin: "ada" }]]);
    expect(await failure(await get("/none?entry=a", {}, "PUT"))).toEqual([404, "ERR_PLASMID_NOT_FOUND"]);
  });

  test("is refused with a misspelt parameter, but not with a harmless one", async () => {
    const misspelt = `key keys key[] key[0] Key KEYS kye ky k key1 keyName key%3Da %20key amp;key entries entyr entry[]
      field fields id ids member filter[key] name prefix`.split(/\s+/);
    start(SharedMap.from({ a: 1 }));
    for (const [method, query] of [
      ...misspelt.flatMap(name => [
        ["DELETE", `${name}=a`],
        ["PUT", `replace&${name}=a`],
      ]),
      ...["key-field=a", "entry=a&keys=b"].map(query => ["DELETE", query]),
      ...["entry=a&mrege", "replace&ass=set", "replace&key_field=a", "replace&pinn"].map(query => ["PUT", query]),
      ...["no-pin", "nopin=1", "ttl=5s", "ttlMs=20", "expires_in=60", "expires=60", "ex=1"].map(query => [
        "PUT",
        `replace&${query}`,
      ]),
    ] as [string, string][]) {
      const response = await send(method, query, method === "PUT" ? "{}" : undefined);
      expect([query, response.status, await response.text()]).toEqual([
        query,
        400,
        expect.stringContaining("has no p"),
      ]);
    }
    expect(changed()).toEqual([["a", 1]]);
    for (const [method, path] of [
      ["DELETE", "stores/main/objects?name=changed&keys=a"],
      ["POST", "stores/main/objects/changed/evict?keys=a"],
      ["POST", "stores/main/objects/changed/unpin?entry=a"],
      ["POST", "stores/main/channels/failed/requeue?limt=1"],
      ["POST", "stores/main/channels/failed/requeue?too=jobs"],
      ["DELETE", "cluster/names/changed?key=a"],
    ])
      expect(await failure(await server.fetch(`/v1/${path}`, { method }))).toEqual([400, "ERR_PLASMID_INVALID"]);

    const harmless = `_ t ts v cb nocache rand 0.8234 k3j4h5 k123456 trace traceparent trace_id request-id requestId
      utm_source api_key idempotency-key sentry-trace retry timeout wait`.replace(/\s+/g, "=1&");
    // `server.fetch` accepts only the parameters in the OpenAPI document.
    const statusOf = async (method: string, query: string) => {
      const init = { method, unix: `${server.directory}/serve.sock` };
      return (await fetch(`http://localhost/v1/stores/main/objects/changed?${query}`, init)).status;
    };
    for (const query of ["sku=a", "_=1&user=ada", "token=a", "timestamp=5", "sku=", "dry-run"])
      expect(await statusOf("DELETE", query)).toBe(400);
    expect(await statusOf("DELETE", "name=changed")).toBe(204);
    start(SharedMap.from({ a: 1 }));
    expect(await statusOf("PUT", `replace&name=changed&${harmless}`)).toBe(200);
    expect(await statusOf("DELETE", `pin=name&${harmless}`)).toBe(204);
    expect(await statusOf("PUT", "id=7")).toBe(400);
    expect(await statusOf("PUT", "")).toBe(201);
    expect([await statusOf("GET", "id=7"), await statusOf("GET", `wait=0&${harmless}`)]).toEqual([400, 200]);
  });

  test("changes nothing if it is refused", async () => {
    const [map, set] = [SharedMap.from({ a: 1 }), SharedSet.from(["a"])];
    for (const [value, status, message, ...request] of [
      [map, 404, "has no key", "DELETE", "entry=a&entry=b"],
      [map, 400, "not valid application/json", "PUT", "entry=a", ""],
      [map, 400, "records need a Content-Type", "PUT", "key-field=a&replace", "x", "text/plain"],
      [map, 400, "takes one ?entry", "PUT", "entry=a&entry=b", "1"],
      [map, 409, "NAME_TAKEN", "PUT", "key-field=id", '[{"id":1}]'],
      [map, 400, "takes one ?entry", "PUT", "entry=a&key-field=id", '[{"id":1}]'],
      [map, 400, "does not go with", "PUT", "entry=id&merge", '[{"id":1}]'],
      [map, 400, "does not go with", "PUT", "entry=id&replace", '{"id":1}', LINES],
      [map, 400, "cannot change one entry", "PUT", "key-field=id&replace", '{"id":1}'],
      [map, 409, "NAME_TAKEN", "PUT", "key-field=id", '{"id":1}', LINES],
      [map, 400, "line 2", "PUT", "key-field=id&merge", '{"id":1}\n{}', LINES],
      [map, 400, "does not go with ?replace", "PUT", "key-field=id&merge&replace", "[]"],
      [map, 400, "?merge needs ?key-field", "PUT", "merge", "{}"],
      [map, 400, "?path needs ?key-field", "PUT", "replace&path=data", '{"data":[1]}'],
      [map, 400, "?sorted needs ?key-field", "PUT", "replace&sorted", "{}"],
      [map, 400, "?encoding needs a body of type text/csv", "PUT", "replace&encoding=utf-16le", "h", "text/plain"],
      [map, 400, "?columns needs a body of type text/csv", "PUT", "replace&as=list&columns=a:number", '[{"a":"1"}]'],
      [map, 400, "is not sorted", "PUT", "key-field=id&merge&sorted", "[]"],
      [map, 400, "the input is a set", "PUT", "as=set&merge", "[]"],
      [map, 412, "the object exists", "PUT", "entry=a", "2", undefined, { "if-none-match": "*" }],
      [set, 400, "the input is a map", "PUT", "key-field=id&merge", "[]"],
      [set, 400, "has no value", "PUT", "entry=b", "false"],
      [SharedList.from([1]), 400, "is a SharedList", "DELETE", "entry=0"],
      [new Map(map), 400, "is an ordinary value", "PUT", "entry=a", "2"],
    ] as [Iterable<unknown>, number, string, ...Parameters<typeof send>][]) {
      start(value);
      const response = await send(...request);
      expect([response.status, await response.text()]).toEqual([status, expect.stringContaining(message)]);
      expect(changed()).toEqual([...value]);
    }
    expect(await failure(await get("/none?entry=a", {}, "DELETE"))).toEqual([404, "ERR_PLASMID_NOT_FOUND"]);
    for (const [path, method] of [
      [`/${store.find("catalog")}`, "DELETE"],
      ["/catalog/unpin", "POST"],
    ])
      expect(await failure(await get(`${path}?entry=sku-1`, {}, method))).toEqual([400, "ERR_PLASMID_INVALID"]);
  });
});

test("a whole collection is sent as a Map, Set or Array is, and can be put back", async () => {
  const name = new OpaqueName("Unknown", null);
  put("whole", { map: SharedMap.from({ a: new OpaqueValue(41, name, [null, name]) }), set: SharedSet.from([1]) });
  const json = { map: { a: { class: "Unknown", value: {} } }, set: [1] };
  expect(await (await get("/whole", JSON_ONLY)).json()).toEqual(json);
  const message = await get("/whole");
  const headers = { "content-type": message.headers.get("content-type")! };
  await server.fetch("/v1/stores/main/objects/copy?pin", { method: "PUT", body: await message.bytes(), headers });
  expect(await (await get("/copy", JSON_ONLY)).json()).toEqual(json);
  expect((await preview("copy")).root.parts[0].parts).toMatchObject([{ key: "a", type: "Unknown" }]);
  put("list", SharedList.from([{ a: 1 }]));
  expect(await (await get("/list")).json()).toEqual([{ a: 1 }]);
});

test("a preview decodes only the entries that it shows", async () => {
  const { root } = await preview("catalog");
  expect(root).toMatchObject({ type: "SharedMap, 5003", more: 4903 });
  expect(root.parts[1]).toMatchObject({ key: "sku-1", parts: [{ key: "price", text: "1" }, { key: "note" }] });
  put("mixed", [SharedSet.from(["b", "a"], { sorted: true }), SharedList.from(["x".repeat(3 * 2 ** 20), 5])]);
  expect((await preview("mixed")).root.parts).toMatchObject([
    { type: "sorted SharedSet, 2", parts: [{ text: "a" }, { text: "b" }] },
    { type: "SharedList, 2", parts: [{ key: "0", type: "3.0 MiB, not shown" }, { text: "5" }] },
  ]);
  put("damaged", damaged(SharedList.from([MARK])));
  expect(await preview("damaged")).toMatchObject({ kind: "message", reason: expect.stringContaining("is damaged") });
});
