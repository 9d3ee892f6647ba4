import { afterAll, beforeAll, expect, test } from "bun:test";
import * as arrow from "apache-arrow";
import { Store } from "../../../src/index.ts";
import { TestServer } from "../client.ts";

const OBJECTS = "/v1/stores/main/objects";
const FILE = "application/vnd.apache.arrow.file";

let server: TestServer;
let store: Store;

beforeAll(async () => {
  server = await TestServer.start();
  store = Store.open("main", { directory: server.directory });
});

afterAll(async () => {
  store.close();
  await server[Symbol.asyncDispose]();
});

/** Returns the status of a PUT, and the value that it has stored. `body` has one character for each byte. */
async function put(fields: string[], body: string, version = "1.1"): Promise<[number, unknown]> {
  store.free("a");
  const head = [`PUT ${OBJECTS}/a?pin HTTP/${version}`, "Host: localhost", "Connection: close", ...fields];
  const answer = await server.exchange(Buffer.from(`${head.join("\r\n")}\r\n\r\n${body}`, "latin1"), "\r\n\r\n");
  return [Number(answer.split(" ")[1]), store.contains("a") ? store.peek("a") : undefined];
}

const CHUNKS = "3\r\nabc\r\n0\r\n\r\n";

test.each([
  [["Transfer-Encoding: CHUNKED"], 201],
  [["Transfer-Encoding: identity, chunked"], 201],
  [["Transfer-Encoding: chunked", "Content-Encoding: Identity"], 201],
  [["Transfer-Encoding: gzip, chunked"], 501],
  [["Transfer-Encoding: Deflate,Chunked"], 501],
  [["Transfer-Encoding: unknown, chunked"], 501],
  [["Transfer-Encoding: gzip", "Transfer-Encoding: chunked"], 501],
  [["Transfer-Encoding: chunked, gzip"], 400],
  [["Transfer-Encoding: chunked, chunked"], 400],
  [["Transfer-Encoding: gzip"], 400],
  [["Transfer-Encoding: "], 400],
  [["Transfer-Encoding: ", "Content-Length: 13"], 400],
  [["Transfer-Encoding: chunked", "Content-Length: 13"], 400],
  [["Transfer-Encoding: chunked", "Content-Encoding: identity", "Content-Encoding: gzip"], 415],
  [["Transfer-Encoding: chunked", "Content-Type: application/json"], 400],
  [["Transfer-Encoding: chunked", "Expect: something"], 417],
])("a chunked body with %j gets status %d", async (fields, status) => {
  expect(await put(["Content-Type: text/plain", ...fields], CHUNKS)).toEqual([
    status,
    status === 201 ? "abc" : undefined,
  ]);
});

test("a body in HTTP/1.0 needs a Content-Length", async () => {
  expect(await put(["Transfer-Encoding: chunked"], CHUNKS, "1.0")).toEqual([400, undefined]);
  expect(await put([], "", "1.0")).toEqual([411, undefined]);
  expect(await put(["Content-Length: 1"], "a", "1.0")).toEqual([201, Uint8Array.of(97)]);
});

test.each([
  ["text/plain; charset=UTF-16", "\xfe\xff\0a\0\xe9", 201, "aé"],
  ["text/plain; charset=utf-16", "\xff\xfea\0\xe9\0", 201, "aé"],
  ["text/plain; charset=utf-16", "a\0\xe9\0", 201, "aé"],
  ["text/plain; charset=utf-16le", "\xff\xfea\0", 201, "\ufeffa"],
  ['text/plain; charset="ISO-8859-1"', "\x85\xe9", 201, "\x85é"],
  ["text/plain; charset=windows-1252", "\x85\xe9", 201, "…é"],
  ["text/plain; charset=us-ascii", "\xc3\xa9", 201, "é"],
  ["text/plain; charset=us-ascii", "\xe9", 400, undefined],
  ['text/plain; note="; charset=latin1"', "\xc3\xa9", 201, "é"],
  ["text/plain; charset = latin1", "\xc3\xa9", 201, "Ã©"],
  ["application/json; charset=UTF-8", '"\xc3\xa9"', 201, "é"],
  ["application/json; charset=iso-8859-1", '"\\u00e9"', 201, "é"],
  ["application/json; charset=iso-8859-1", '"\xc3\xa9"', 201, "é"],
  ["application/json; charset=iso-8859-1", '"\xe9"', 400, undefined],
  ["multipart/form-data; boundary=b", "--b\r\n\r\na\r\n--b--\r\n", 415, undefined],
])("a body in %s is decoded as declared, or refused: %j", async (type, body, status, value) => {
  expect(await put([`Content-Type: ${type}`, `Content-Length: ${body.length}`], body)).toEqual([status, value]);
});

test.each([
  ['text/html;note="a,text/plain,b", application/json;q=0.5', '"text"'],
  ['text/plain;note=";q=0;"', "text"],
  ["text/plain;format=flowed;q=0, text/plain", "text"],
  ["text/plain;charset=utf-16, application/json;q=0.5", '"text"'],
  ["text/plain, text/plain;charset=UTF-8;q=0.1, application/json;q=0.5", '"text"'],
  ["application/json;version=2", '"text"'],
  ["text/plain;Q=0, application/json", '"text"'],
  ["text/plain;q=-1", null],
])("Accept: %s selects %j", async (accept, text) => {
  store.put("text", { name: "text", replace: true, pin: "name" });
  const response = await server.fetch(`${OBJECTS}/text`, { headers: { accept } });
  expect(response.status === 406 ? null : await response.text()).toBe(text);
});

test.each([
  ["bytes=-3", "0123456789", 206, "789"],
  ["bytes=-30", "0123456789", 206, "0123456789"],
  ["Bytes=8-", "0123456789", 206, "89"],
  [`bytes=8-${"9".repeat(400)}`, "0123456789", 206, "89"],
  [`bytes=${"9".repeat(400)}-`, "0123456789", 416, undefined],
  ["bytes=-0", "0123456789", 416, undefined],
  ["bytes=5-2", "0123456789", 416, undefined],
  ["bytes=0-1,4-5", "0123456789", 200, "0123456789"],
  ["items=0-1", "0123456789", 200, "0123456789"],
  ["bytes=-", "0123456789", 200, "0123456789"],
  ["bytes=-3", "", 200, ""],
  ["bytes=0-", "", 416, undefined],
])("range %# returns its bytes, the whole body, or status 416", async (range, value, status, text) => {
  store.put(value, { name: "range", replace: true, pin: "name" });
  const response = await server.fetch(`${OBJECTS}/range`, { headers: { range } });
  expect([response.status, response.ok ? await response.text() : undefined]).toEqual([status, text]);
});

test("a name in the query must be UTF-8, and + means a space only in the query", async () => {
  const nameOf = async (target: string) => {
    const response = await server.fetch(OBJECTS + target, { method: "PUT", body: "x" });
    return response.ok ? ((await response.json()) as { name: string }).name : response.status;
  };
  const targets = ["?name=caf%E9", "/caf%E9", "?name=caf%C3%A9", "?name=100%", "?name=a+b", "/a+b"];
  expect(await Promise.all(targets.map(nameOf))).toEqual([400, 400, "café", "100%", "a b", "a+b"]);
});

test("the target of a request may be an absolute URL, whose host replaces the Host header", async () => {
  const get = (fields: string) =>
    server.exchange(`GET http://localhost/healthz HTTP/1.1\r\n${fields}\r\nConnection: close\r\n\r\n`);
  expect(await get("Host: localhost")).toStartWith("HTTP/1.1 200 ");
  expect(await get("Host: other\r\nOrigin: http://other")).toStartWith("HTTP/1.1 403 ");
});

test.each([3, 20_000])("an Arrow file with %d rows is stored as a table, and returned on request", async rows => {
  const ids = Float64Array.from({ length: rows }, (_, i) => i);
  const body = arrow.tableToIPC(arrow.tableFromArrays({ ids }), "file");
  const path = `${OBJECTS}/table-${rows}`;
  expect((await server.fetch(path, { method: "PUT", headers: { "content-type": FILE }, body })).status).toBe(201);
  expect((await server.fetch(path)).headers.get("content-type")).toBe("application/vnd.apache.arrow.stream");
  const response = await server.fetch(path, { headers: { accept: FILE } });
  const file = Buffer.from(await response.bytes());
  const ends = [file.subarray(0, 6), file.subarray(-6)].map(String);
  expect([response.headers.get("content-type"), ...ends]).toEqual([FILE, "ARROW1", "ARROW1"]);
  expect(arrow.tableFromIPC(file).getChild("ids")!.toArray()).toEqual(ids);
});
