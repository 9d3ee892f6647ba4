import { afterAll, expect, test } from "bun:test";
import { connect } from "node:net";
import { join } from "node:path";
import * as flechette from "@uwdata/flechette";
import * as arrow from "apache-arrow";
import { useArrow } from "../../src/arrow/index.ts";
import { Store } from "../../src/index.ts";
import { type Body, bodyOf } from "../../src/server/http/forms.ts";
import { until } from "../support/until.ts";
import { TestServer } from "./client.ts";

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

function put(server: TestServer, name: string, body: Uint8Array): Promise<Response> {
  return server.fetch(`${OBJECTS}/${name}`, { method: "PUT", headers: { "content-type": TYPE }, body });
}

afterAll(() => useArrow(flechette, { useBigInt: true, useDate: true }));

test("an Arrow body with a length becomes a table for both libraries, whatever max-body is", async () => {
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

test("an Arrow body is in the store before its end, and leaves nothing when its connection is cut", async () => {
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

test("a table with 2 GiB in one buffer is refused, instead of sent with a negative length", () => {
  // Nothing touches the pages of the array, so they take no memory.
  const table = flechette.tableFromArrays({ x: new Float64Array(2 ** 28) });
  expect(() => bodyOf(table, TYPE)).toThrow(
    expect.objectContaining({ status: 406, message: expect.stringContaining("smaller batches") }),
  );
});
