import { afterAll, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { createConnection } from "node:net";
import * as flechette from "@uwdata/flechette";
import { attempt } from "../../../src/base/attempt.ts";
import { encode } from "../../../src/codec/index.ts";
import { SharedList, SharedMap } from "../../../src/collections/index.ts";
import { JsonRecordReader } from "../../../src/formats/json-records.ts";
import { parseJson, parseJsonLines } from "../../../src/formats/parse-json.ts";
import { Store } from "../../../src/index.ts";
import { connect } from "../../../src/rpc/connect.ts";
import { checkRequestLine, readJsonLines } from "../../../src/rpc/json-lines.ts";
import { CONVERTER_FLAG } from "../../../src/server/converters/converter-messages.ts";
import { Converters } from "../../../src/server/converters/converters.ts";
import { pauseOutsideLock } from "../../support/pause.ts";
import { until } from "../../support/until.ts";
import { AS_CLIENT, ServeProcess, TestFolder } from "../serve.ts";

const OBJECTS = "/v1/stores/main/objects";
const JSON_TYPE = "application/json";
const JSON_LINES = "application/x-ndjson";
const MESSAGE = "application/x-plasmid";

const folder = new TestFolder();
const server = await ServeProcess.start(folder.path, ["--capacity", "128MiB", "--max-expansion", "24"]);
const store = Store.open("main", { directory: folder.path });

store.put(Array(1000).fill(Array(100).fill(0)), { name: "repeated", pin: true });

afterAll(async () => {
  store.close();
  await server[Symbol.asyncDispose]();
  folder[Symbol.dispose]();
});

const arrayOf = (element: string, count: number) => `[${Array(count).fill(element)}]`;
const records = Array.from({ length: 30_000 }, (_, id) => ({ id, name: `product number ${id}` }));
const recordsJson = JSON.stringify(records);

function put(target: string, type: string, body: string | Uint8Array, init: RequestInit = {}): Promise<Response> {
  const headers = { "content-type": type, ...init.headers };
  return server.fetch(`${OBJECTS}/${target}`, { method: "PUT", body, ...init, headers });
}

async function refusalOf(response: Response): Promise<[number, string, string]> {
  const { error } = (await response.json()) as { error: { code: string; message: string } };
  return [response.status, error.code, error.message];
}

function converters({ child: { pid } }: ServeProcess = server): number[] {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ").filter(Boolean);
  return children.map(Number).filter(child => {
    try {
      return readFileSync(`/proc/${child}/cmdline`, "utf8").includes(CONVERTER_FLAG);
    } catch {
      return false;
    }
  });
}

/** Stops the only converter, so that a job stays unfinished for as long as a test needs. */
async function stopConverter(): Promise<number> {
  for (const pid of converters()) process.kill(pid, "SIGKILL");
  await until(() => readFileSync(`/proc/${server.child.pid}/task/${server.child.pid}/children`, "utf8") === "");
  expect((await put("records?replace", JSON_TYPE, recordsJson)).ok).toBe(true);
  const [pid] = converters();
  pauseOutsideLock(pid!, store);
  return pid!;
}

const table = flechette.tableToIPC(flechette.tableFromArrays({ id: new Int32Array(30_000) }), {})!;

const batches = flechette.tableToIPC(flechette.tableFromArrays({ id: Array(3000).fill(1) }, { maxBatchRows: 1 }), {})!;
await put("batches?pin", "application/vnd.apache.arrow.stream", batches);
const long = "x".repeat(2 ** 20);
store.put(SharedList.from([1, long]), { name: "list", pin: true });
for (const name of ["set-in", "removed-from"])
  store.put(SharedMap.from([1, 2, 3, 4, 5, 6, 7, 8].map(key => [key, long + key])), { name, pin: "name" });
const rows = Array.from({ length: 30_000 }, (_, id) => [id, { __proto__: null, id, tags: [`tag ${id}`] }] as const);
const plainMap = SharedMap.from<number, unknown>(rows);
store.put(plainMap, { name: "plain", pin: true });
store.put(plainMap.with([[1, "changed"]]), { name: "layered", pin: true });
store.put([SharedMap.from(rows), store.put(1)], { name: "with-ref", pin: true });

test.each<[string, () => Promise<Response>, number]>([
  ["a GET of a table of tiny batches", () => server.fetch(`${OBJECTS}/batches`), 200],
  ["a GET of a long entry", () => server.fetch(`${OBJECTS}/set-in?entry=1`), 200],
  ["a GET of a long element", () => server.fetch(`${OBJECTS}/list?entry=-1`), 200],
  ["a PUT that rewrites a large map", () => put("set-in?entry=9", JSON_TYPE, "1"), 201],
  ["a DELETE that rewrites one", () => server.fetch(`${OBJECTS}/removed-from?entry=1`, { method: "DELETE" }), 204],
  ["a PUT of JSON", () => put("a?replace", JSON_TYPE, recordsJson), 201],
  ["a PUT of a message", () => put("a?replace", MESSAGE, encode(records)), 200],
  ["a PUT of a table", () => put("a?replace", "application/vnd.apache.arrow.stream", table), 200],
  ["a PUT of a little gzip", () => put("a?replace", JSON_LINES, Bun.gzipSync("1\n")), 200],
  ["a merge", () => put("map?key-field=id&merge", JSON_TYPE, recordsJson), 201],
  ["a PUT of an entry", () => put("map?entry=1", JSON_TYPE, recordsJson), 200],
  ["a GET of a large value", () => server.fetch(`${OBJECTS}/records`), 200],
  ["a GET of a large map", () => server.fetch(`${OBJECTS}/map`, { headers: { accept: JSON_TYPE } }), 200],
  ["a GET of a map with layers", () => server.fetch(`${OBJECTS}/layered`), 200],
  ["a GET of a map beside a ref", () => server.fetch(`${OBJECTS}/with-ref`), 200],
  ["a GET of a small value that repeats its parts", () => server.fetch(`${OBJECTS}/repeated`), 200],
  ["a DELETE in a large value", () => server.fetch(`${OBJECTS}/records?entry=1`, { method: "DELETE" }), 400],
])("the server answers other requests while a converter works on %s", async (_, send, status) => {
  const pid = await stopConverter();
  let isAnswered = false;
  const answer = send().finally(() => {
    isAnswered = true;
  });
  for (let i = 0; i < 20; i++) expect((await server.fetch("/healthz")).status).toBe(200);
  expect((await put("small?replace", JSON_TYPE, "[1]")).ok).toBe(true);
  expect(isAnswered).toBe(false);
  process.kill(pid, "SIGCONT");
  expect((await answer).status).toBe(status);
});

test("a table of tiny batches can be downloaded, but has no preview", async () => {
  expect(flechette.tableFromIPC(await (await server.fetch(`${OBJECTS}/batches`)).bytes()).numRows).toBe(3000);
  const preview = await server.fetch("/v1/stores/main/preview?name=batches");
  expect(await preview.json()).toMatchObject({ value: { kind: "too-large" } });
});

test("a change that rewrites nothing needs no converter, however large the map is", async () => {
  expect((await put("set-in?entry=9", JSON_TYPE, "1")).status).toBe(200);
  const pid = await stopConverter();
  expect((await put("set-in?entry=10", JSON_TYPE, "2")).status).toBe(201);
  expect(await (await server.fetch(`${OBJECTS}/set-in?entry=10`)).json()).toBe(2);
  process.kill(pid, "SIGCONT");
});

test("a large map is sent as it is stored, without a converter", async () => {
  const pid = await stopConverter();
  const body = await (await server.fetch(`${OBJECTS}/plain`)).bytes();
  process.kill(pid, "SIGCONT");
  expect(Buffer.compare(body, encode(plainMap))).toBe(0);
});

test("concurrent large bodies are stored and read back unchanged", async () => {
  const names = ["a", "b", "c", "d", "e", "f"];
  const puts = await Promise.all(names.map(name => put(`many-${name}`, JSON_TYPE, recordsJson)));
  expect(puts.map(({ status }) => status)).toEqual(names.map(() => 201));
  expect(converters().length).toBeLessThanOrEqual(4);
  const gets = await Promise.all(["a", "a", "a", "b"].map(name => server.fetch(`${OBJECTS}/many-${name}`)));
  expect(gets[0]!.headers.get("etag")).toBe(puts[0]!.headers.get("etag"));
  for (const response of gets) expect((await response.text()) === recordsJson).toBe(true);
  expect(await (await server.fetch(`${OBJECTS}/many-a?entry=7`)).json()).toEqual(records[7]);
});

test("of several PUTs that race for a new name, one creates it and the others replace it", async () => {
  const racing = [1, 2, 3, 4].map(() => put("raced?replace", JSON_TYPE, recordsJson));
  expect((await Promise.all(racing)).map(({ status }) => status).sort()).toEqual([200, 200, 200, 201]);
  store.free("raced");
});

test("a converter honours preconditions and pins, and reports its errors as HTTP errors", async () => {
  const etag = (await put("guarded?pin", JSON_TYPE, recordsJson)).headers.get("etag")!;
  expect(store.objects().find(({ name }) => name === "guarded")).toMatchObject({ pins: 1, handles: 0 });
  const taken = [409, "ERR_PLASMID_NAME_TAKEN", expect.stringContaining("Add ?replace")];
  expect(await refusalOf(await put("guarded", JSON_TYPE, recordsJson))).toEqual(taken as never);
  expect((await put("guarded", JSON_TYPE, recordsJson, { headers: { "if-none-match": "*" } })).status).toBe(412);
  const racing = [1, 2, 3].map(() => put("guarded", JSON_TYPE, recordsJson, { headers: { "if-match": etag } }));
  expect((await Promise.all(racing)).map(({ status }) => status).sort()).toEqual([200, 412, 412]);
});

test("a converter that dies fails at most its own request", async () => {
  const pid = await stopConverter();
  const answer = put("lost", JSON_TYPE, recordsJson);
  for (let i = 0; i < 20; i++) await server.fetch("/healthz");
  process.kill(pid, "SIGKILL");
  // The body may still have been on its way to the server.
  expect([500, 201]).toContain((await answer).status);
  expect((await put("lost?replace", JSON_TYPE, recordsJson)).ok).toBe(true);
});

/** A converter maps its store once it has received the body. */
const hasStore = (pid: number) => attempt(() => readFileSync(`/proc/${pid}/maps`, "utf8"))?.includes("main.plasmid");
const upload = (body: string) => ({ method: "PUT", headers: { "content-type": JSON_TYPE }, body });

test("the upload of a killed server does not replace a later put", async () => {
  using own = new TestFolder();
  await using killed = await ServeProcess.start(own.path, ["--capacity", "32MiB"]);
  using main = Store.open("main", { directory: own.path });
  const answer = killed.fetch(`${OBJECTS}/value?replace`, upload(arrayOf(recordsJson, 10))).catch(() => {});
  await until(() => converters(killed).some(hasStore) || main.contains("value"));
  const pids = converters(killed);
  await killed[Symbol.asyncDispose]();
  await answer;
  main.put("later", { name: "value", replace: true, pin: true });
  await until(() => pids.every(pid => !attempt(() => readFileSync(`/proc/${pid}/cmdline`, "utf8"))));
  expect(main.peek("value") === "later").toBe(true);
});

test.each(["replace", "key-field=id&merge"])(
  "uploads with ?%s that wait for space delay neither downloads nor other stores",
  async query => {
    using own = new TestFolder();
    await using full = await ServeProcess.start(own.path, ["other", "--capacity", "8MiB"]);
    using main = Store.open("main", { directory: own.path });
    main.put(records, { name: "records", pin: true });
    const filler = main.put(new Uint8Array(main.stats().largest - 16_384), { pin: true });
    const body = JSON.stringify(records.slice(0, 3000));
    const uploads = Array.from({ length: 24 }, (_, i) => full.fetch(`${OBJECTS}/${i}?${query}`, upload(body)));
    await until(() => converters(full).filter(hasStore).length >= 2);
    expect((await (await full.fetch(`${OBJECTS}/records`)).text()) === recordsJson).toBe(true);
    expect((await full.fetch("/v1/stores/other/objects/a", upload(body))).status).toBe(201);
    expect(converters(full).length).toBeLessThanOrEqual(5);
    main.free(filler);
    // On a slow machine the first ones may have timed out. Behind them in one queue, the GET would have outlasted all.
    expect((await Promise.all(uploads)).filter(({ status }) => status === 201).length).toBeGreaterThan(4);
  },
);

test("a job that never finishes is ended, and frees its slot", async () => {
  const own = new Converters(50);
  const settings = { directory: folder.path, maxBody: 100, maxExpansion: 24 };
  // The converter waits for a byte that is never sent. There are more jobs than slots.
  const job = {
    kind: "put",
    settings,
    store: "main",
    name: "n",
    request: { headers: {} },
    query: "",
    bodyBytes: 1,
  } as const;
  const errors = await Promise.all(
    Array.from({ length: 5 }, () => own.run(job, new Uint8Array(0), undefined).catch(error => error)),
  );
  own.close();
  for (const error of errors) expect(error).toMatchObject({ status: 503, code: "ERR_PLASMID_TIMED_OUT" });
});

/** A MessagePack array of one-byte values. */
function messageOf(byte: number, count: number): Uint8Array {
  const message = Buffer.alloc(5 + count, byte);
  message[0] = 0xdd;
  message.writeUint32BE(count, 1);
  return message;
}

test.each<[string, string, string, string | Uint8Array]>([
  ["empty maps", "refused", MESSAGE, messageOf(0x80, 4_000_000)],
  ["empty maps for one entry", "map?entry=refused", MESSAGE, messageOf(0x80, 4_000_000)],
  ["escaped index keys in gzip", "refused", JSON_LINES, Bun.gzipSync('{"\\u003999":0}\n'.repeat(100_000))],
  ["escaped index keys in one record", "refused?as=list", JSON_LINES, arrayOf('{"\\u003999":0}', 100_000)],
])("a body of %s is refused at the memory limit", async (_, target, type, body) => {
  const message = expect.stringContaining("limit of 24 times its decompressed size");
  expect(await refusalOf(await put(target, type, body))).toEqual([413, "ERR_PLASMID_BODY", message]);
  expect(store.find("refused")).toBeUndefined();
});

test("the default limit admits a body that takes 70 times its size", async () => {
  using own = new TestFolder();
  await using generous = await ServeProcess.start(own.path);
  const init = { method: "PUT", headers: { "content-type": MESSAGE }, body: messageOf(0x80, 2_000_000) };
  expect((await generous.fetch(`${OBJECTS}/a`, init)).status).toBe(201);
});

const nested = "[".repeat(99_000) + "]".repeat(99_000);

test("JSON that is nearly all nested brackets is refused before it is parsed, unless it is small", async () => {
  const limit = "one per 3.5 characters";
  const refused = await refusalOf(await put("refused", JSON_LINES, Bun.gzipSync(`${nested}\n`.repeat(11))));
  expect(refused).toEqual([400, "ERR_PLASMID_BODY", expect.stringContaining(limit)]);
  expect(() => parseJson(Buffer.from(arrayOf("[ [[[{}]]]]", 250_001)))).toThrow(limit);
  expect(() => parseJsonLines(Buffer.from("[[[[[]]]]]\n".repeat(250_001)))).toThrow(limit);
  expect(parseJson(Buffer.from(arrayOf("[]", 1_000_001)))).toHaveLength(1_000_001);
  expect(parseJson(Buffer.from(`"${"[".repeat(1_000_001)}"`))).toHaveLength(1_000_001);
  expect((await put("nested", JSON_TYPE, nested)).status).toBe(201);
  expect((await put("indexes", JSON_TYPE, arrayOf('{"999":0}', 50_000))).status).toBe(201);
  expect((store.peek("indexes") as unknown[]).at(-1)).toEqual({ 999: 0 });
});

test("the records of a collection count together towards the limit on brackets", () => {
  const count = (text: string) =>
    new JsonRecordReader({ holdsRecords: () => false }).read(text, true).reduce(sum => sum + 1, 0);
  for (const separator of ["\n", " "]) expect(() => count((nested + separator).repeat(11))).toThrow("one per 3.5");
  expect(count("[[[[[[[[[[]]]]]]]]]]\n".repeat(110_000))).toBe(110_000);
});

test("a long text keeps its large integers exact", () => {
  expect((parseJson(Buffer.from(`["${long}",9007199254740993]`)) as unknown[])[1]).toBe(9007199254740993n);
});

test("a task connection that exceeds a limit gets an error that names the limit before it is closed", async () => {
  using own = new TestFolder();
  await using tasks = await ServeProcess.start(own.path, ["--workers", "1", "--modules", own.path]);
  const headers = { host: "localhost", ...AS_CLIENT };
  const target = { path: "/v1/stores/main/tasks", dial: () => createConnection(tasks.socket), headers };
  const connection = await connect(target, new AbortController().signal);
  const messages: unknown[] = [];
  connection.read(readJsonLines(message => messages.push(message)));
  connection.write(`${arrayOf("0", 300_000)}\n`);
  await connection.closed;
  expect(messages.at(-1)).toEqual({ error: { code: "ERR_PLASMID_BODY", message: expect.stringContaining("262144") } });
});

test("a task request may have any number of refs, but only a limited number of other values", () => {
  expect(() => checkRequestLine(`{"needs":${arrayOf("[1,-2,3,4,5]", 500_000)}}`)).not.toThrow();
  for (const [element, count] of [
    ["{}", 200_000],
    ["0", 300_000],
    ['{"999":0}', 10_000],
    ['{"\\u003999":0}', 10_000],
  ] as const)
    expect(() => checkRequestLine(arrayOf(element, count))).toThrow("a message exceeds");
});
