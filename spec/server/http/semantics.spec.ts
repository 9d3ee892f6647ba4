/** What RFC 9110 says about the status of a PUT, and about content codings. */
import { afterAll, expect, spyOn, test } from "bun:test";
import { tableFromArrays, tableToIPC } from "@uwdata/flechette";
import { SharedMap, SharedSet } from "../../../src/collections/index.ts";
import { Store } from "../../../src/index.ts";
import { Refs } from "../../../src/store/refs.ts";
import { Tensor, toNpy } from "../../../src/tensor/index.ts";
import { TestServer } from "../client.ts";

const OBJECTS = "/v1/stores/main/objects";
const JSON_TYPE = "application/json";
const LINES = "application/x-ndjson";

const server = await TestServer.start();
const store = Store.open("main", { directory: server.directory });

afterAll(async () => {
  store.close();
  await server[Symbol.asyncDispose]();
});

function put(path: string, type: string, body: string | Uint8Array, headers = {}): Promise<Response> {
  return server.fetch(`${OBJECTS}/${path}`, { method: "PUT", body, headers: { "content-type": type, ...headers } });
}

const npy = (length: number) => toNpy(new Tensor(new Float64Array(length), [length]));
const table = (length: number) => tableToIPC(tableFromArrays({ id: new Int32Array(length) }), {})!;

/** One upload for each way into the store. */
const UPLOADS: [what: string, query: string, type: string, body: string | Uint8Array][] = [
  ["bytes", "", "application/octet-stream", "abc"],
  ["no bytes", "", "application/octet-stream", ""],
  ["JSON", "", JSON_TYPE, "[1]"],
  ["a small array", "", "application/x-npy", npy(2)],
  ["a large array", "", "application/x-npy", npy(100_000)],
  ["a small table", "", "application/vnd.apache.arrow.stream", table(2)],
  ["a large table", "", "application/vnd.apache.arrow.stream", table(10_000)],
  ["records", "&key-field=id", LINES, '{"id":1}\n{"id":2}'],
];

test.each(UPLOADS)("a PUT of %s gets 201 if it creates the name, and else 200", async (_, query, type, body) => {
  store.free("a");
  for (const status of [201, 200]) {
    const response = await put(`a?replace${query}`, type, body);
    expect([response.status, await response.json()]).toEqual([status, { name: "a", ref: expect.any(String) }]);
  }
});

test.each(UPLOADS)("a PUT of %s replaces a name that is created at the last moment", async (_, query, type, body) => {
  using rival = store.put("rival", { name: "a", replace: true });
  using _lookUp = spyOn(Refs.prototype, "lookUp").mockReturnValue(undefined);
  expect((await put(`a?replace${query}`, type, body)).status).toBe(200);
  expect(store.objects().find(({ name }) => name === "a")!.ref).not.toEqual(rival);
  expect(store.peek("a")).not.toBe("rival");
});

test("a PUT of an entry, or a merge, gets 201 only for what did not exist", async () => {
  store.put(SharedMap.from({ a: 1 }), { name: "map" });
  store.put(SharedSet.from(["a"]), { name: "set" });
  for (const name of ["map", "set"]) {
    const created = await put(`${name}?entry=b%26c`, JSON_TYPE, "true");
    expect([created.status, await (await server.fetch(created.headers.get("location")!)).json()]).toEqual([201, true]);
    expect((await put(`${name}?entry=a`, JSON_TYPE, "true")).status).toBe(200);
  }
  for (const status of [201, 200]) expect((await put("merged?as=set&merge", JSON_TYPE, "[1]")).status).toBe(status);
});

const GZIP = Bun.gzipSync("1\n");

test.each<[string, string, string | Uint8Array, string, number, string | null]>([
  ["new", LINES, GZIP, "GZip", 201, null],
  ["new", LINES, GZIP, "x-gzip", 201, null],
  ["new", LINES, GZIP, "identity, ,X-GZIP", 201, null],
  ["new", LINES, "1\n", "gzip", 400, null],
  ["new", LINES, "", "gzip", 400, null],
  ["new", LINES, Bun.gzipSync(GZIP), "gzip, gzip", 415, "gzip"],
  ["new", LINES, GZIP, "br", 415, "gzip"],
  ["new", JSON_TYPE, GZIP, "gzip", 415, "identity"],
  ["new", JSON_TYPE, "1", "", 201, null],
  ["new", "image/png", "1", "identity", 415, null],
  ["entries?entry=new", JSON_TYPE, "1", "identity", 201, null],
  ["entries?entry=new", JSON_TYPE, GZIP, "gzip", 415, "identity"],
])("upload %#: %s as %s", async (path, type, body, coding, status, accepted) => {
  store.free("new");
  store.put(SharedMap.from({ a: 1 }), { name: "entries", replace: true });
  const response = await put(path, type, body, { "content-encoding": coding });
  expect([response.status, response.headers.get("accept-encoding")]).toEqual([status, accepted]);
  expect(store.contains("new")).toBe(status === 201 && path === "new");
});

test.each([
  ["", 200],
  ["gzip, br", 200],
  ["gzip;q=1, identity;q=0.001", 200],
  ["gzip;q=0", 200],
  ["*;q=0, Identity", 200],
  ["gzip, IDENTITY ; Q=0.0", 406],
  ["gzip, *;q=0", 406],
  ["*, identity;q=0", 406],
])("a GET with Accept-Encoding %p gets status %d, and no coding", async (header, status) => {
  store.put("text".repeat(1000), { name: "text", replace: true });
  for (const path of [`${OBJECTS}/text`, "/v1/stores", "/metrics"]) {
    const response = await server.fetch(path, { headers: { "accept-encoding": header } });
    expect([response.status, response.headers.get("content-encoding")]).toEqual([status, null]);
    await response.bytes();
  }
});
