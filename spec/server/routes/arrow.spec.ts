import { afterAll, beforeEach, expect, test } from "bun:test";
import { connect } from "node:net";
import { join } from "node:path";
import * as flechette from "@uwdata/flechette";
import * as arrow from "apache-arrow";
import { useArrow } from "../../../src/arrow/index.ts";
import { loadArrow } from "../../../src/formats/arrow.ts";
import { Store } from "../../../src/index.ts";
import { type Body, bodyOf } from "../../../src/server/http/response-formats.ts";
import { compressed, fileOf } from "../../arrow/support.ts";
import { until } from "../../support/until.ts";
import { TestServer } from "../client.ts";

const OBJECTS = "/v1/stores/main/objects";
const TYPE = "application/vnd.apache.arrow.stream";
const ROWS = 20_000;

/** A batch with a dictionary of its own. */
function batchOf(words: readonly string[]): arrow.Table {
  const word = Array.from({ length: ROWS }, (_, i) => words[i % 3] ?? null);
  return new arrow.Table({
    id: arrow.makeVector(Float64Array.from({ length: ROWS }, (_, i) => i)),
    word: arrow.vectorFromArray(word, new arrow.Dictionary(new arrow.Utf8(), new arrow.Int32(), 0)),
  });
}

const single = batchOf(["a", "b"]);
const double = single.concat(batchOf(["x", "y", "z"]));
const columnsOf = (table: arrow.Table) => ["id", "word"].map(name => [...table.getChild(name)!]);

function put(server: TestServer, name: string, body: Uint8Array | ReadableStream): Promise<Response> {
  return server.fetch(`${OBJECTS}/${name}`, { method: "PUT", headers: { "content-type": TYPE }, body });
}

// The server runs in this process, and sends only tables of flechette.
const useFlechette = () => useArrow(flechette, { useBigInt: true, useDate: true });
beforeEach(useFlechette);
afterAll(useFlechette);

test("an Arrow body with a Content-Length becomes a table for both libraries, whatever max-body is", async () => {
  await using server = await TestServer.start({ "max-body": "1KiB" });
  using store = Store.open("main", { directory: server.directory });
  for (const [name, table, format] of [
    ["stream", double, "stream"],
    ["file", single, "file"],
  ] as const) {
    const body = arrow.tableToIPC(table, format);
    expect((await put(server, name, body)).status).toBe(201);
    const answer = await server.fetch(`${OBJECTS}/${name}`);
    expect(answer.headers.get("content-type")).toBe(TYPE);
    expect(columnsOf(arrow.tableFromIPC(await answer.bytes()))).toEqual(columnsOf(table));
    for (const library of [arrow, flechette]) {
      useArrow(library);
      const read = store.peek<arrow.Table>(name)!;
      expect(read).toBeInstanceOf(library.Table);
      expect(columnsOf(read)).toEqual(columnsOf(table));
      // A copy would have a buffer of its own.
      expect(read.getChild("id")!.data[0]!.values.buffer.byteLength).toBe(body.length);
      expect(columnsOf(store.peek(store.put(read))!)).toEqual(columnsOf(table));
    }
  }
});

test("a damaged Arrow body is refused, and leaves nothing", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  const good = Buffer.from(arrow.tableToIPC(single, "stream"));
  const short = Buffer.from(good);
  short.writeBigInt64LE(8n, good.indexOf(Buffer.from(BigInt64Array.of(BigInt(8 * ROWS)).buffer)));
  for (const body of [good.subarray(0, 100_000), good.subarray(4 + 1), new Uint8Array(100_000), short]) {
    const answer = await put(server, "n", body);
    expect([answer.status, await answer.text()]).toEqual([400, expect.stringContaining("ERR_PLASMID_BODY")]);
  }
  expect(store.stats()).toMatchObject({ objects: 0, used: 0 });
});

test("an Arrow body is streamed into the store, and leaves nothing behind if its connection drops", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  const body = arrow.tableToIPC(single, "stream");
  const socket = connect(join(server.directory, "serve.sock")).on("error", () => {});
  const fields = `Host: localhost\r\nContent-Type: ${TYPE}\r\nContent-Length: ${body.length}`;
  socket.write(`PUT ${OBJECTS}/n HTTP/1.1\r\n${fields}\r\n\r\n`);
  socket.write(body.subarray(0, 1000));
  await until(() => store.stats().used >= body.length);
  socket.destroy();
  await until(() => store.stats().used === 0);
  expect(store.stats().objects).toBe(0);
});

test("a table is sent from the memory of its columns, as a whole and in ranges", async () => {
  await using server = await TestServer.start();
  const ids = new Float64Array(ROWS);
  const { bytes } = bodyOf(flechette.tableFromArrays({ ids }), TYPE) as Body;
  expect([bytes].flat().some(piece => piece.buffer === ids.buffer)).toBe(true);

  await put(server, "n", arrow.tableToIPC(double, "stream"));
  const whole = await (await server.fetch(`${OBJECTS}/n`)).bytes();
  for (const [from, to] of [
    [3, 1001],
    [1001, whole.length - 3],
    [whole.length - 11, whole.length],
  ] as const) {
    const answer = await server.fetch(`${OBJECTS}/n`, { headers: { range: `bytes=${from}-${to - 1}` } });
    expect(await answer.bytes()).toEqual(whole.slice(from, to));
  }
});

test("a table with 2 GiB in one buffer is sent with its correct length", async () => {
  await loadArrow();
  // Nothing touches the pages of the array, so they take no memory.
  const table = flechette.tableFromArrays({ x: new Float64Array(2 ** 28) });
  const pieces = (bodyOf(table, TYPE) as Body).bytes as Uint8Array[];
  const metadata = pieces[pieces.findIndex(({ length }) => length === 2 ** 31) - 1]!;
  expect(arrow.Message.decode(metadata).bodyLength).toBe(2 ** 31);
});

/** A table whose compressed form is about `noise` bytes long, and expands to 16 times that. */
function sparse(noise: number): flechette.Table {
  const x = new Uint8Array(16 * noise);
  crypto.getRandomValues(x.subarray(0, noise));
  return flechette.tableFromArrays({ x });
}

const chunked = (body: Uint8Array) => new Blob([body]).stream().pipeThrough(new TransformStream());

test("a compressed Arrow body is stored uncompressed, up to max-body", async () => {
  await using server = await TestServer.start({ "max-body": "1MiB" });
  using store = Store.open("main", { directory: server.directory });
  const [short, long] = [sparse(100), sparse(60_000)];
  for (const [name, table, body] of [
    ["short", short, compressed(short)],
    ["long", long, compressed(long, "file")],
    ["chunked", long, chunked(compressed(long))],
  ] as const) {
    expect((await put(server, name, body)).status).toBe(201);
    const values = store.peek<flechette.Table>(name)!.getChild("x").toArray() as Uint8Array;
    expect(values).toEqual(table.getChild("x").toArray() as Uint8Array);
    // Each read of a stored compressed stream would decompress it again.
    expect(store.objects().find(object => object.name === name)!.bytes).toBeGreaterThan(values.length);
  }
  const zeros = compressed(flechette.tableFromArrays({ x: new Uint8Array(2 ** 20 + 1) }));
  for (const body of [zeros, chunked(zeros), compressed(sparse(70_000))]) {
    const answer = await put(server, "n", body);
    expect([answer.status, await answer.text()]).toEqual([413, expect.stringContaining("--max-body")]);
  }
  expect(store.stats().objects).toBe(3);
});

test("a big-endian Arrow body is stored little-endian, and a damaged one is refused, at any length", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  const bytes = fileOf("big-endian.arrows");
  const strings = flechette.tableFromArrays({ s: ["a", "bc"] }, { types: { s: flechette.utf8() } });
  const damaged = Buffer.from(flechette.tableToIPC(strings, {})!);
  damaged[damaged.indexOf("abc") - 12] = 9;
  for (const length of [1000, 100_000]) {
    expect((await put(server, `n${length}`, Buffer.concat([bytes], length))).status).toBe(201);
    expect([...store.peek<flechette.Table>(`n${length}`)!.getChildAt(0)]).toEqual([1, 2, 3]);
    // The table is rewritten, so the padding is not stored.
    expect(store.objects().find(({ name }) => name === `n${length}`)!.bytes).toBeLessThan(1000);
    const answer = await put(server, "damaged", Buffer.concat([damaged], length));
    expect([answer.status, await answer.text()]).toEqual([400, expect.stringContaining("offset 1 is 9")]);
  }
});

test("a small table whose JSON would be huge is refused as JSON", async () => {
  await loadArrow();
  const table = flechette.tableFromArrays({ s: Array(200).fill("x".repeat(1e6)) });
  expect(() => bodyOf(table, "application/json")).toThrow("too long for JSON");
});
