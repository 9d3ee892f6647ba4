import { expect, test } from "bun:test";
import { once } from "node:events";
import { connect } from "node:net";
import { type Table, tableFromArrays, tableFromIPC, tableToIPC } from "@uwdata/flechette";
import { decode, encode } from "../../../src/codec/index.ts";
import { register, Store } from "../../../src/index.ts";
import { listObjects } from "../../../src/server/housekeeping/list-objects.ts";
import { fromNpy, Tensor, toNpy } from "../../../src/tensor/index.ts";
import { TestServer } from "../client.ts";
import { ServeProcess, TestFolder } from "../serve.ts";

const OBJECTS = "/v1/stores/main/objects";

test("a value of each media type is stored as its own type and returned in the same format", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  const tensor = new Tensor(new Float32Array([1, 2, 3, 4]), [2, 2]);
  const cases: [type: string, body: Uint8Array<ArrayBuffer> | string, value: unknown][] = [
    ["application/octet-stream", new Uint8Array([1, 2, 3]), new Uint8Array([1, 2, 3])],
    ["application/json", '{"a":[1,null]}', { a: [1, null] }],
    ["text/plain; charset=utf-8", "é\r\n", "é\r\n"],
    ["application/x-npy", toNpy(tensor), tensor],
    ["application/x-plasmid", encode(new Map([[1, 2n]])), new Map([[1, 2n]])],
  ];
  for (const [i, [type, body, value]] of cases.entries()) {
    const path = `${OBJECTS}/${encodeURIComponent(`form/${i}`)}`;
    const made = await server.fetch(path, { method: "PUT", headers: { "content-type": type }, body });
    expect(made.status).toBe(201);
    expect(made.headers.get("location")).toBe(path);
    expect(store.peek(`form/${i}`)).toEqual(value);
    const got = await server.fetch(path);
    expect([got.status, got.headers.get("content-type")]).toEqual([200, type]);
    expect(new Uint8Array(await got.arrayBuffer())).toEqual(typeof body === "string" ? Buffer.from(body) : body);
  }
  const asMessage = await server.fetch(`${OBJECTS}/form%2F1`, { headers: { accept: "application/x-plasmid" } });
  expect(decode(await asMessage.bytes())).toEqual({ a: [1, null] });
  const asJson = await server.fetch(`${OBJECTS}/form%2F4`, { headers: { accept: "application/json" } });
  expect([asJson.status, await asJson.text()]).toEqual([200, "[[1,2]]"]);
  expect(fromNpy(await (await server.fetch(`${OBJECTS}/form%2F3`)).bytes()).shape).toEqual([2, 2]);
});

test("a value with refs, dates or nested arrays is returned as the closest JSON", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  const part = store.put("part");
  store.put({ part, parts: [part] }, { name: "refs", pin: true });
  store.put({ at: new Date(0), x: new Tensor(Int8Array.of(1, 2), [1, 2]), [Symbol.iterator]: 1 }, { name: "other" });
  store.put({ x: new Float64Array(1_000_001) }, { name: "long" });
  store.put({ x: new Tensor(new Float64Array(1_000_001), [1_000_001]) }, { name: "long-tensor" });
  const json = { headers: { accept: "application/json" } };
  const text = String(part);
  for (const init of [{}, json]) {
    expect(await (await server.fetch(`${OBJECTS}/refs`, init)).json()).toEqual({ part: text, parts: [text] });
  }
  expect(await (await server.fetch(`${OBJECTS}/${text}`)).text()).toBe("part");
  expect(await (await server.fetch(`${OBJECTS}/other`, json)).json()).toEqual({
    at: new Date(0).toJSON(),
    x: [[1, 2]],
  });
  for (const name of ["long", "long-tensor"]) {
    const refused = await server.fetch(`${OBJECTS}/${name}`, json);
    expect([refused.status, await refused.text()]).toEqual([406, expect.stringContaining("too many parts")]);
  }
});

test("an instance of a program's class can be read and put again through the server", async () => {
  using folder = new TestFolder();
  await using server = await ServeProcess.start(folder.path, []);
  using store = Store.open("main", { directory: folder.path });
  class Own {
    x = 1;
  }
  register("spec.OwnOfProgram", Own);
  store.put([new Own()], { name: "own" });
  const message = await (await server.fetch(`${OBJECTS}/own`)).bytes();
  expect(decode(message)).toEqual([new Own()]);
  const json = await server.fetch(`${OBJECTS}/own`, { headers: { accept: "application/json" } });
  expect(await json.json()).toEqual([{ class: "spec.OwnOfProgram", value: { x: 1 } }]);
  const headers = { "content-type": "application/x-plasmid" };
  const put = await server.fetch(`${OBJECTS}/back`, { method: "PUT", headers, body: message });
  expect([put.status, store.peek("back")]).toEqual([201, [new Own()]]);
});

test("an Arrow stream is stored as a table and returned as a stream", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  const type = "application/vnd.apache.arrow.stream";
  const body = tableToIPC(tableFromArrays({ id: Int32Array.of(1, 2), name: ["é", null] }), { format: "stream" })!;
  await server.fetch(`${OBJECTS}/table`, { method: "PUT", headers: { "content-type": type }, body });
  const rows = [
    { id: 1, name: "é" },
    { id: 2, name: null },
  ];
  expect(store.peek<Table>("table")!.toArray()).toEqual(rows);
  const got = await server.fetch(`${OBJECTS}/table`);
  expect(got.headers.get("content-type")).toBe(type);
  expect(tableFromIPC(await got.bytes()).toArray()).toEqual(rows);
});

test("a large body is stored unchanged, and ranges, ETags and HEAD work for it", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  const bytes = crypto.getRandomValues(new Uint8Array(60_000));
  const large = Buffer.concat(Array.from({ length: 100 }, () => bytes));
  expect((await server.fetch(`${OBJECTS}/large`, { method: "PUT", body: large })).status).toBe(201);
  expect(Bun.hash(store.peek<Uint8Array>("large")!)).toBe(Bun.hash(large));
  const whole = await server.fetch(`${OBJECTS}/large`);
  const etag = whole.headers.get("etag")!;
  expect(Bun.hash(await whole.bytes())).toBe(Bun.hash(large));
  const part = await server.fetch(`${OBJECTS}/large`, { headers: { range: "bytes=1000-200999" } });
  expect([part.status, part.headers.get("content-range")]).toEqual([206, `bytes 1000-200999/${large.length}`]);
  expect(Bun.hash(await part.bytes())).toBe(Bun.hash(large.subarray(1000, 201_000)));
  expect((await server.fetch(`${OBJECTS}/large`, { headers: { range: "bytes=9000000-" } })).status).toBe(416);
  expect((await server.fetch(`${OBJECTS}/large`, { headers: { "if-none-match": etag } })).status).toBe(304);
  // Only a GET request can have a range.
  const head = await server.fetch(`${OBJECTS}/large`, { method: "HEAD", headers: { range: "bytes=0-9" } });
  expect([head.headers.get("content-length"), await head.text()]).toEqual([String(large.length), ""]);
});

test("a text body is decoded according to its charset", async () => {
  await using server = await TestServer.start();
  const put = (charset: string) => {
    const headers = { "content-type": `text/plain; charset=${charset}` };
    return server.fetch(`${OBJECTS}/${charset}`, { method: "PUT", headers, body: Uint8Array.of(0x63, 0xe9) });
  };
  expect([await put("ISO-8859-1"), await put("utf-8"), await put("none")].map(({ status }) => status)).toEqual([
    201, 400, 415,
  ]);
  expect(await (await server.fetch(`${OBJECTS}/ISO-8859-1`)).text()).toBe("cé");
});

test("the most specific media range in Accept selects the format, and q=0 excludes it", async () => {
  await using server = await TestServer.start();
  await server.fetch(`${OBJECTS}/t`, { method: "PUT", body: "text", headers: { "content-type": "text/plain" } });
  for (const [accept, type] of [
    ["*/*;q=0.1", "text/plain; charset=utf-8"],
    ["text/html, application/*;q=0.9, */*;q=0.8", "application/json"],
    ["text/plain;q=0, */*", "application/json"],
    ["*/*, text/plain;q=0.2, application/json;q=0.1", "application/x-plasmid"],
    ["application/json;q=0.5, TEXT/Plain; q=0.7", "text/plain; charset=utf-8"],
    ["*/*;q=0", null],
  ] as const) {
    const response = await server.fetch(`${OBJECTS}/t`, { headers: { accept } });
    const got = response.status === 406 ? null : response.headers.get("content-type");
    expect([accept, got]).toEqual([accept, type]);
  }
});

test("If-Match protects an object that the client has not seen, and If-None-Match accepts a weak ETag", async () => {
  await using server = await TestServer.start();
  const put = () => server.fetch(`${OBJECTS}/a?replace`, { method: "PUT", body: "x" });
  const old = (await put()).headers.get("etag")!;
  const etag = (await put()).headers.get("etag")!;
  const status = async (method: string, path: string, headers: Record<string, string>) =>
    (await server.fetch(`${OBJECTS}/${path}`, { method, headers })).status;
  expect(await status("GET", "a", { "if-none-match": `W/${etag}` })).toBe(304);
  expect(await status("GET", "a", { "if-none-match": `W/${old}` })).toBe(200);
  for (const [method, path, done] of [
    ["GET", "a", 200],
    ["POST", "a/pin", 204],
    ["DELETE", "a", 204],
  ] as const) {
    expect(await status(method, path, { "if-match": old })).toBe(412);
    expect(await status(method, path, { "if-match": `${old}, ${etag}` })).toBe(done);
  }
});

test("an encoded or partial body creates no object", async () => {
  await using server = await TestServer.start();
  for (const [name, value, status] of [
    ["content-encoding", "gzip", 415],
    ["content-range", "bytes 0-3/10", 400],
    ["if-match", '"0d483471fb5ed066565dd84b38b1b4dc"', 412],
  ] as const) {
    const response = await server.fetch(`${OBJECTS}/a`, { method: "PUT", body: "part", headers: { [name]: value } });
    expect([name, response.status]).toEqual([name, status]);
  }
  expect((await server.fetch(`${OBJECTS}/a`)).status).toBe(404);
});

test('a client that sends "Expect: 100-continue" learns of a refusal before it sends the body', async () => {
  await using server = await TestServer.start();
  await server.fetch(`${OBJECTS}/taken`, { method: "PUT", body: "x" });
  const headers = (length: number) => `Host: localhost\r\nExpect: 100-continue\r\nContent-Length: ${length}\r\n\r\n`;
  for (const [path, length, status] of [
    ["/none", 10, 404],
    [`${OBJECTS}/taken`, 10, 409],
    [`${OBJECTS}/large`, 2 ** 32 + 1, 413],
  ] as const) {
    const answer = await server.exchange(`PUT ${path} HTTP/1.1\r\n${headers(length)}`);
    expect(answer).toStartWith(`HTTP/1.1 ${status} `);
  }
  const accepted = await server.exchange(`PUT ${OBJECTS}/new HTTP/1.1\r\n${headers(1)}x`, '"new"}');
  expect(accepted).toMatch(/^HTTP\/1\.1 100 Continue\r\n\r\nHTTP\/1\.1 201 /);
});

test("an error response leaves the connection open if no body is pending", async () => {
  await using server = await TestServer.start();
  const get = (name: string) => `GET ${OBJECTS}/${name} HTTP/1.1\r\nHost: localhost\r\n\r\n`;
  const answers = await server.exchange(get("one") + get("two"), '\\"two\\"');
  expect(answers.match(/HTTP\/1\.1 404 /g)).toHaveLength(2);
  expect(answers.toLowerCase()).not.toContain("connection: close");
});

test("a body that is too large for an array is refused before it arrives", async () => {
  await using server = await TestServer.start();
  const socket = connect(`${server.directory}/serve.sock`);
  socket.write(`PUT ${OBJECTS}/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${2 ** 32 + 1}\r\n\r\n`);
  const [answer] = await once(socket, "data");
  expect(String(answer)).toStartWith("HTTP/1.1 413 ");
  socket.destroy();
});

test("the advice in errors refers to HTTP requests", async () => {
  await using server = await TestServer.start();
  const message = async (method: string, path: string) => {
    const response = await server.fetch(path, { method, ...(method === "PUT" && { body: "x" }) });
    return ((await response.json()) as { error: { message: string } }).error.message;
  };
  await server.fetch(`${OBJECTS}/a?pin=false`, { method: "PUT", body: "x" });
  expect(await message("PUT", `${OBJECTS}/a`)).toEndWith(
    "Add ?replace to rebind the name, or DELETE the other object.",
  );
  expect(await message("GET", `${OBJECTS}/none`)).toEndWith("or wait for one with ?wait=5s.");
  expect(await message("POST", `${OBJECTS}/a/unpin`)).toEndWith("GET .../objects shows the pin counts.");
  expect(await message("GET", "/v1/stores/none/stats")).toEndWith("GET /v1/stores lists the available stores.");
});

test("objects can be named, replaced, pinned and awaited over HTTP", async () => {
  await using server = await TestServer.start();
  const put = (path: string, headers: Record<string, string> = {}) =>
    server.fetch(`${OBJECTS}${path}`, { method: "PUT", body: "x", headers });
  for (const name of [".", "..", "../y", "/x", "https://example.com/a/", "\ufeffa?b#c"]) {
    const path = /^\.\.?$/.test(name) ? `?name=${name}` : `/${encodeURIComponent(name)}`;
    const response = await put(`${path}${path.startsWith("?") ? "&" : "?"}pin=false`);
    expect(response.headers.get("location")).toBe(OBJECTS + path);
    expect((await response.json()) as object).toMatchObject({ name });
    expect(await (await server.fetch(OBJECTS + path)).text()).toBe("x");
  }
  expect((await put(`/plasmid:${"a".repeat(32)}@1`)).status).toBe(400);
  expect((await put("/a?pin=false")).status).toBe(201);
  expect((await put("/a")).status).toBe(409);
  expect((await put("/a", { "if-none-match": "*" })).status).toBe(412);
  expect((await put("/kept?pin=name")).status).toBe(201);
  expect((await put("/kept?replace&pin=name")).status).toBe(200);
  expect(await (await put("/kept?replace&pin=names")).text()).toContain("pin is names: expected true, false or name");
  using store = Store.open("main", { directory: server.directory });
  expect([...store.objects()].filter(({ pins }) => pins > 0).map(({ name }) => name)).toEqual(["kept"]);
  expect((await put("/a?replace&pin=true")).status).toBe(200);
  const act = async (action: string) => (await server.fetch(`${OBJECTS}/a/${action}`, { method: "POST" })).status;
  expect([await act("unpin"), await act("unpin"), await act("touch")]).toEqual([204, 409, 204]);
  const waiting = server.fetch(`${OBJECTS}/later?wait=10s`);
  await put("/later");
  expect(await (await waiting).text()).toBe("x");
  expect((await server.fetch(`${OBJECTS}/never?wait=20ms`)).status).toBe(404);
  expect((await server.fetch(`${OBJECTS}/later?wait=1h`)).status).toBe(200);
  expect((await server.fetch(`${OBJECTS}/later?wait=2h`)).status).toBe(400);
  expect((await server.fetch(`${OBJECTS}/a`, { method: "DELETE" })).status).toBe(204);
  expect((await server.fetch(`${OBJECTS}/a`, { method: "DELETE" })).status).toBe(404);
});

test("objects are listed page by page, in each order", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  for (let i = 0; i < 25; i++)
    store.put("x".repeat((i * 7) % 25), { name: `n${String(i).padStart(2, "0")}`, pin: true });
  store.put(1, { name: "other", pin: true });
  for (const sort of ["", "&sort=name", "&sort=bytes"]) {
    const names: string[] = [];
    const sizes: number[] = [];
    let cursor: string | null = "";
    while (cursor !== null) {
      const next: string = cursor === "" ? "" : `&cursor=${encodeURIComponent(cursor)}`;
      const page = (await (await server.fetch(`${OBJECTS}?prefix=n&limit=10${sort}${next}`)).json()) as {
        objects: { name: string; bytes: number }[];
        cursor: string | null;
      };
      names.push(...page.objects.map(({ name }) => name));
      sizes.push(...page.objects.map(({ bytes }) => bytes));
      cursor = page.cursor;
    }
    expect(new Set(names).size).toBe(25);
    expect(names).toHaveLength(25);
    if (sort === "&sort=name") expect(names).toEqual(names.toSorted());
    if (sort === "&sort=bytes") expect(sizes).toEqual(sizes.toSorted((a, b) => b - a));
  }
});

test("each client receives events, and a reconnecting client also receives those that it missed", async () => {
  await using server = await TestServer.start();
  const open = async (headers: Record<string, string> = {}) => {
    const stop = new AbortController();
    const response = await server.fetch("/v1/stores/main/events", { headers, signal: stop.signal });
    const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
    let text = "";
    const until = async (pattern: RegExp): Promise<RegExpExecArray> => {
      for (;;) {
        const match = pattern.exec(text);
        if (match !== null) return match;
        text += (await reader.read()).value ?? "";
      }
    };
    await until(/: events/);
    return { until, stop: () => stop.abort() };
  };
  const put = (name: string) => server.fetch(`${OBJECTS}/${name}`, { method: "PUT", body: "x" });
  const first = await open();
  await put("one");
  const [, id] = await first.until(/id: (\d+)\nevent: seal\ndata: .*"name":"one"/);
  first.stop();
  await put("two");
  const second = await open({ "last-event-id": id! });
  await second.until(/event: seal\ndata: .*"name":"two"/);
  second.stop();
  const old = await open({ "last-event-id": "5" });
  await old.until(/event: gap\ndata: \{"kind":"gap","missed":\d+\}/);
  old.stop();
});

test("a HEAD request for the events ends immediately", async () => {
  await using server = await TestServer.start();
  const head = await server.fetch("/v1/stores/main/events", { method: "HEAD" });
  expect([head.headers.get("content-type"), await head.text()]).toEqual(["text/event-stream", ""]);
});

test("a client of a previous server learns how many events it has missed", async () => {
  /** Returns the events up to that of an object that this function puts. */
  const eventsOf = async (server: TestServer, headers: Record<string, string> = {}) => {
    const { body } = await server.fetch("/v1/stores/main/events", { headers });
    let text = "";
    for await (const part of body!.pipeThrough(new TextDecoderStream())) {
      if (text === "") await server.fetch(`${OBJECTS}/a?replace`, { method: "PUT", body: "x" });
      text += part;
      if (text.includes('"seal"')) break;
    }
    return text;
  };
  await using server = await TestServer.start();
  const { directory } = server;
  const [, id] = /id: (\d+)/.exec(await eventsOf(server))!;
  await server.stop();
  using store = Store.open("main", { directory });
  for (let i = 0; i < 3; i++) store.put(i, { name: `missed/${i}` });
  await using next = await TestServer.start({ directory });
  expect(await eventsOf(next, { "last-event-id": id! })).toContain('{"kind":"gap","missed":3}');
});

test("a stopped server ends its event streams and releases its stores to the next server", async () => {
  await using server = await TestServer.start();
  const events = await server.fetch("/v1/stores/main/events");
  await expect(
    TestServer.start({ directory: server.directory, socket: `${server.directory}/other.sock` }),
  ).rejects.toThrow(`process ${process.pid}`);
  await server.stop();
  expect(await events.text()).toContain(": events");
  await using next = await TestServer.start({ directory: server.directory });
  expect(next.addresses[0]).toContain("serve.sock");
});

test("JSON with a negative zero comes back as JSON", async () => {
  await using server = await TestServer.start();
  const body = '{"weights":[0,-0.0,1.5]}';
  await server.fetch(`${OBJECTS}/zero`, { method: "PUT", body, headers: { "content-type": "application/json" } });
  const response = await server.fetch(`${OBJECTS}/zero`);
  expect([response.headers.get("content-type"), await response.text()]).toEqual(["application/json", body]);
});

test("the error for a value that cannot be written in the accepted format names one that works", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  let deep: unknown[] = [];
  for (let i = 0; i < 100_000; i++) deep = [deep];
  store.put([store.put(deep, { name: "deep", pin: true })], { name: "refs", pin: true });
  const types = ["application/json", "application/x-plasmid"];
  for (const [i, name] of ["deep", "refs"].entries()) {
    const refused = await server.fetch(`${OBJECTS}/${name}`, { headers: { accept: types[i]! } });
    expect([refused.status, await refused.text()]).toEqual([406, expect.stringContaining(`as ${types[1 - i]}`)]);
  }
});

test("an invalid cursor is reported as such, with and without an order", async () => {
  await using server = await TestServer.start();
  for (const name of ["a", "b"]) await server.fetch(`${OBJECTS}/${name}?pin`, { method: "PUT", body: name });
  const { cursor } = (await (await server.fetch(`${OBJECTS}?sort=bytes&limit=1`)).json()) as { cursor: string };
  const ofOtherSorts = ["", "&sort=name", "&sort=createdAt"].map(sort => `cursor=${cursor}${sort}`);
  for (const query of ["cursor=null", "cursor=", "cursor=null&sort=name", ...ofOtherSorts]) {
    const response = await server.fetch(`${OBJECTS}?${query}`);
    expect([response.status, await response.text()]).toEqual([400, expect.stringContaining("invalid cursor")]);
  }
});

test.each(["", "&sort=bytes"])("other work runs while a long page is built: limit=10000%s", async sort => {
  using folder = new TestFolder();
  using store = Store.open("main", { directory: folder.path, capacity: "16MiB", maxObjects: 20_000 });
  for (let i = 0; i < 10_000; i++) store.put(i, { pin: true })[Symbol.dispose]();
  let hasRun = false;
  setImmediate(() => {
    hasRun = true;
  });
  const page = JSON.parse(await listObjects(store, new URLSearchParams(`limit=10000${sort}`)));
  expect([page.cursor, hasRun]).toEqual([null, true]);
  const rows = (objects: object[]) => objects.map(info => JSON.stringify(info)).sort();
  expect(rows(page.objects)).toEqual(rows([...store.objects()]));
});

test("unpin with an exported ref string removes only that export's pin", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  const unpin = async (text: string, headers = {}) =>
    (await server.fetch(`${OBJECTS}/${encodeURIComponent(text)}/unpin`, { method: "POST", headers })).status;
  for (const headers of [{}, { "if-match": "*" }]) {
    const ref = store.put("kept", { pin: true });
    const text = ref.export({ ttl: 60_000 });
    expect([await unpin(text, headers), await unpin(text, headers)]).toEqual([204, 409]);
    expect(await unpin(String(ref), headers)).toBe(204);
    expect(store.holders(ref).map(({ kind }) => kind)).toEqual(["handle"]);
    ref[Symbol.dispose]();
    expect(store.contains(String(ref))).toBe(false);
  }
});
