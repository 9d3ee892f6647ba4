import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { once } from "node:events";
import { connect } from "node:net";
import { join } from "node:path";
import { tableFromArrays, tableToIPC } from "@uwdata/flechette";
import { SharedMap } from "../../../src/collections/index.ts";
import { Store } from "../../../src/index.ts";
import { idText } from "../../../src/object/ref.ts";
import { type Body, bodyOf } from "../../../src/server/http/response-formats.ts";
import { etagOf } from "../../../src/server/routes/object-tags.ts";
import { Refs } from "../../../src/store/refs.ts";
import { SpaceReclaimer } from "../../../src/store/space/space-reclaimer.ts";
import { Tensor, toNpy } from "../../../src/tensor/index.ts";
import { until } from "../../support/until.ts";
import { TestServer } from "../client.ts";

const OBJECTS = "/v1/stores/main/objects";
const TEXT = "text/plain";
const JSON_TYPE = "application/json";
const MESSAGE = "application/x-plasmid";
const STREAM = "application/vnd.apache.arrow.stream";

type Fields = Record<string, string>;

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

function send(method: string, path: string, headers: Fields = {}): Promise<Response> {
  const content = method === "PUT" && { body: "new", headers: { "content-type": TEXT, ...headers } };
  return server.fetch(`${OBJECTS}/${path}`, { method, headers, ...content });
}

const statusOf = async (method: string, path: string, headers: Fields) => (await send(method, path, headers)).status;
const tagOf = async (name: string, accept = "*/*") => (await send("HEAD", name, { accept })).headers.get("etag")!;

/** Binds the name, and returns the quoted id of the object. */
function bind(name: string, value: unknown): string {
  return `"${idText(store.put(value, { name, replace: true, pin: "name" }))}"`;
}

test.each([
  ["a string", "0123456789", [TEXT, JSON_TYPE, MESSAGE]],
  ["a long string", "x".repeat(200_000), [TEXT, JSON_TYPE, MESSAGE]],
  ["an array", new Float64Array(20_000), ["application/octet-stream", "application/x-npy", MESSAGE]],
  ["a Map", new Map([["a", 1]]), [JSON_TYPE, MESSAGE]],
  ["a table", undefined, [STREAM, "application/vnd.apache.arrow.file", MESSAGE]],
])("each representation of %s has a strong ETag that matches no other representation", async (_, value, types) => {
  const old = bind("a", value ?? tableFromArrays({ x: new Float64Array(20_000) }));
  const tags = await Promise.all(types.map(type => tagOf("a", type)));
  expect(new Set([...tags, old]).size).toBe(types.length + 1);
  for (const [i, accept] of types.entries()) {
    const own = tags[i]!;
    expect(own).toMatch(/^"[\w-]+"$/);
    const expectStatus = async (headers: Fields, status: number) => {
      const response = await send("GET", "a", { accept, ...headers });
      await response.bytes();
      expect([accept, headers, response.status]).toEqual([accept, headers, status]);
      if (status === 412) return;
      const fields = ["etag", "vary", "cache-control"].map(name => response.headers.get(name));
      expect(fields).toEqual([own, "accept", "no-cache"]);
    };
    const range = "bytes=1-2";
    for (const tag of [...tags, old]) {
      await expectStatus({ "if-none-match": tag }, tag === own ? 304 : 200);
      await expectStatus({ range, "if-range": tag }, tag === own ? 206 : 200);
      await expectStatus({ "if-match": tag }, 200);
      await expectStatus({ range, "if-match": tag }, tag === own || tag === old ? 206 : 412);
    }
    for (const validator of [`W/${own}`, "*", new Date().toUTCString()])
      await expectStatus({ range, "if-range": validator }, 200);
  }
});

test("an ETag tracks response bytes that the value alone does not determine", () => {
  const ref = store.put(1);
  const stored = new Uint8Array(8);
  for (const form of [undefined, "arrow", "arrow-file", "encoded"] as const) {
    const tagWith = (head: string) =>
      etagOf(ref, { type: "", ...(form && { form }), bytes: [Buffer.from(head), stored] }, [stored.buffer]);
    expect(tagWith("a")).toBe(tagWith("a"));
    expect(tagWith("a")).not.toBe(tagWith("b"));
  }
});

test("representations whose ETags contain no hash have stable bytes", () => {
  const textOf = (value: unknown, type: string) =>
    Buffer.concat([(bodyOf(value, type) as Body).bytes].flat()).toString("latin1");
  expect(textOf({ b: [1e21, -0, 0.1, null], a: "\u2028\n" }, JSON_TYPE)).toBe(
    '{"b":[1e+21,-0.0,0.1,null],"a":"\xe2\x80\xa8\\n"}',
  );
  const header = "{'descr': '|i1', 'fortran_order': False, 'shape': (2,), }".padEnd(117);
  expect(textOf(Int8Array.of(1, 2), "application/x-npy")).toBe(`\x93NUMPY\x01\x00v\x00${header}\n\x01\x02`);
});

test.each([
  [TEXT, "text"],
  [JSON_TYPE, '{"a":1}'],
  [STREAM, tableToIPC(tableFromArrays({ x: [1] }), { format: "stream" })!],
])("the ETag from a PUT of %s matches only that representation, and permits updates", async (type, body) => {
  const put = await server.fetch(`${OBJECTS}/a?replace`, { method: "PUT", body, headers: { "content-type": type } });
  const tag = put.headers.get("etag")!;
  expect(await statusOf("GET", "a?wait=1s", { "if-none-match": tag })).toBe(304);
  expect(await statusOf("GET", "a", { "if-none-match": tag, accept: MESSAGE })).toBe(200);
  expect(await statusOf("PUT", "a", { "if-match": tag })).toBe(200);
  expect(await statusOf("PUT", "a", { "if-match": tag })).toBe(412);
});

test("a client that polls a large body does not cause it to be decoded again", async () => {
  const rows = Array.from({ length: 20_000 }, (_, i) => i);
  bind("a", rows);
  const headers = { "if-none-match": await tagOf("a") };
  using lease = spyOn(Store.prototype, "lease");
  expect([await statusOf("GET", "a", headers), lease.mock.calls.length]).toEqual([304, 0]);
  bind("a", rows);
  expect(await statusOf("HEAD", "a", headers)).toBe(200);
});

test.each([
  ["GET", "a", 200, 304],
  ["HEAD", "a", 200, 304],
  ["PUT", "a?replace", 200, 412],
  ["DELETE", "a", 204, 412],
  ["POST", "a/pin", 204, 412],
  ["POST", "a/touch", 204, 412],
])("%s %s evaluates If-Match, and then If-None-Match", async (method, path, done, matched) => {
  const stale = bind("a", "stale");
  const cases: [ifMatch: string | null, ifNoneMatch: string | null, status: number][] = [
    ["<own>", null, done],
    ["<json>", null, done],
    ["<id>", null, done],
    ["W/<id>", null, 412],
    ["*", null, done],
    [`"a,b", ${stale} ,,<own>`, null, done],
    ['"a\\", <own>', null, done],
    ["W/<own>", null, 412],
    [stale, null, 412],
    ['"a,*,b"', null, 412],
    [null, "*", matched],
    [null, "<own>", matched],
    [null, '"a,b", W/<own>', matched],
    [null, "<json>", matched === 304 ? 200 : 412],
    [null, "<id>", matched === 304 ? 200 : 412],
    [null, stale, done],
    [null, '"a,*,b"', done],
    ["<own>", "*", matched],
    [stale, "<own>", 412],
  ];
  for (const [ifMatch, ifNoneMatch, status] of cases) {
    const tags: Fields = { id: bind("a", "kept"), own: await tagOf("a"), json: await tagOf("a", JSON_TYPE) };
    const filled = (header: string) => header.replace(/<(\w+)>/, (_, name: string) => tags[name]!);
    const headers = {
      ...(ifMatch !== null && { "if-match": filled(ifMatch) }),
      ...(ifNoneMatch !== null && { "if-none-match": filled(ifNoneMatch) }),
    };
    expect([ifMatch, ifNoneMatch, await statusOf(method, path, headers)]).toEqual([ifMatch, ifNoneMatch, status]);
    if (status === 412) expect(store.peek<string>("a")).toBe("kept");
  }
});

test("preconditions in several header lines form one list", async () => {
  const fields = `If-None-Match: "other"\r\nIf-None-Match: ${bind("a", 1)}\r\nConnection: close`;
  const answer = await server.exchange(`DELETE ${OBJECTS}/a HTTP/1.1\r\nHost: localhost\r\n${fields}\r\n\r\n`);
  expect(answer).toStartWith("HTTP/1.1 412 ");
});

test("preconditions do not change the status of a request that fails anyway", async () => {
  const freed = store.put(1);
  store.free(freed);
  bind("a", { a: 1 });
  for (const headers of [{ "if-match": '"other"' }, { "if-none-match": "*" }] as Fields[]) {
    expect(await statusOf("GET", "a", { ...headers, accept: TEXT })).toBe(406);
    expect(await statusOf("GET", "missing", headers)).toBe(404);
    expect(await statusOf("DELETE", "missing", headers)).toBe(404);
    expect(await statusOf("DELETE", String(freed), headers)).toBe(404);
  }
});

test("a PUT with If-Match needs an existing object, and a non-matching If-None-Match still needs ?replace", async () => {
  expect(await statusOf("PUT", "fresh", { "if-match": "*" })).toBe(412);
  expect(await statusOf("PUT", "fresh", { "if-none-match": '"other"' })).toBe(201);
  expect(await statusOf("PUT", "fresh", { "if-none-match": '"other"' })).toBe(409);
});

test("a preview with If-Match describes only that object", async () => {
  const tags = [bind("a", 1), bind("a", 2)];
  const preview = (tag: string) => server.fetch("/v1/stores/main/preview?name=a", { headers: { "if-match": tag } });
  expect([(await preview(tags[0]!)).status, (await preview(tags[1]!)).status]).toEqual([412, 200]);
});

/** Sends the head of a PUT, and waits until the server asks for the body. The returned function sends it, and returns the status. */
async function beginPut(path: string, condition: string, type: string, body: Uint8Array) {
  const socket = connect(join(server.directory, "serve.sock"));
  const fields = `${condition}\r\nContent-Type: ${type}\r\nContent-Length: ${body.length}\r\nExpect: 100-continue`;
  socket.write(`PUT ${OBJECTS}/${path} HTTP/1.1\r\nHost: localhost\r\n${fields}\r\n\r\n`);
  const nextStatus = async () => Number(String((await once(socket, "data"))[0]).split(" ")[1]);
  expect(await nextStatus()).toBe(100);
  return () => {
    socket.write(body);
    return nextStatus().finally(() => socket.destroy());
  };
}

const BODIES = [10, 20_000].flatMap((length): [number, string, Uint8Array][] => {
  const numbers = new Float64Array(length);
  return [
    [length, "application/octet-stream", new Uint8Array(length)],
    [length, JSON_TYPE, Buffer.from(JSON.stringify([...numbers]))],
    [length, "application/x-npy", toNpy(new Tensor(numbers, [length]))],
    [length, STREAM, tableToIPC(tableFromArrays({ numbers }), { format: "stream" })!],
  ];
});

test.each(BODIES)("only one of several racing conditional PUTs of %d elements in %s wins", async (_, type, body) => {
  const condition = `If-Match: ${bind("a", "first")}`;
  const puts = await Promise.all(Array.from({ length: 4 }, () => beginPut("a", condition, type, body)));
  expect((await Promise.all(puts.map(finish => finish()))).sort()).toEqual([200, 412, 412, 412]);
});

test.each(BODIES)("a PUT of %d elements in %s notices a program's change during its upload", async (_, type, body) => {
  const afterPut = await beginPut("a", `If-Match: ${bind("a", "first")}`, type, body);
  bind("a", "second");
  expect([await afterPut(), store.peek("a")]).toEqual([412, "second"]);
  const afterFree = await beginPut("a", "If-Match: *", type, body);
  store.free("a");
  expect([await afterFree(), store.contains("a")]).toEqual([412, false]);
  bind("a", "third");
  const unaffected = await beginPut("a", "If-Match: *", type, body);
  bind("a", "fourth");
  expect(await unaffected()).toBe(200);
});

test.each(BODIES)("a PUT of %d elements in %s loses to a put just after its last check", async (_, type, body) => {
  const finish = await beginPut("a", `If-Match: ${bind("a", "first")}`, type, body);
  const { lookUp } = Refs.prototype;
  using _race = spyOn(Refs.prototype, "lookUp").mockImplementationOnce(function (this: Refs, name) {
    const owner = lookUp.call(this, name);
    bind("a", "second");
    return owner;
  });
  expect([await finish(), store.peek("a")]).toEqual([412, "second"]);
});

test("only one of several conditional PUTs that wait for space wins", async () => {
  await using full = await TestServer.start({ capacity: "4MiB" });
  using filled = Store.open("main", { directory: full.directory });
  const first = filled.put("first", { name: "a", pin: true });
  const ballast = filled.put(new Uint8Array(3.5 * 2 ** 20), { pin: true });
  using waits = spyOn(SpaceReclaimer.prototype, "reclaimAsync");
  const headers = { "if-match": `"${idText(first)}"`, "content-type": TEXT };
  const puts = ["x", "y"].map(letter =>
    full.fetch(`${OBJECTS}/a`, { method: "PUT", headers, body: letter.repeat(2 ** 20) }),
  );
  await until(() => waits.mock.calls.length === 2);
  filled.free(ballast);
  expect((await Promise.all(puts)).map(({ status }) => status).sort()).toEqual([200, 412]);
});

test.each(["replace", "entry=k"])("a PUT with ?%s that waits for space holds up no other client", async query => {
  await using full = await TestServer.start({ capacity: "4MiB" });
  using filled = Store.open("main", { directory: full.directory });
  filled.put(SharedMap.from([["k", "first"]]), { name: "a", pin: true });
  const ballast = filled.put(new Uint8Array(3.5 * 2 ** 20), { pin: true });
  using waits = spyOn(SpaceReclaimer.prototype, "reclaimAsync");
  const put = (body: string) =>
    full.fetch(`${OBJECTS}/a?${query}`, { method: "PUT", headers: { "content-type": TEXT }, body });
  const large = put("x".repeat(2 ** 20));
  await until(() => waits.mock.calls.length === 1);
  expect((await put("small")).status).toBe(200);
  filled.free(ballast);
  expect((await large).status).toBe(200);
});

test("a PUT whose precondition fails is refused before its body is read", async () => {
  const fields = `If-None-Match: ${bind("a", 1)}\r\nContent-Length: 9\r\nExpect: 100-continue`;
  const answer = await server.exchange(
    `PUT ${OBJECTS}/a?replace HTTP/1.1\r\nHost: localhost\r\n${fields}\r\n\r\n`,
    "\n",
  );
  expect(answer).toStartWith("HTTP/1.1 412 ");
});

test("a precondition also applies to an object that is addressed by its ref", async () => {
  using ref = store.put("unnamed");
  const free = async (tag: string) =>
    (await server.fetch(`${OBJECTS}?name=${ref}`, { method: "DELETE", headers: { "if-match": tag } })).status;
  expect([await free('"other"'), store.contains(ref)]).toEqual([412, true]);
  expect([await free(`"${idText(ref)}"`), store.contains(ref)]).toEqual([204, false]);
  expect(await free('"other"')).toBe(404);
});
