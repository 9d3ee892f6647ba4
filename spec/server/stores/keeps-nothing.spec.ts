import { expect, test } from "bun:test";
import { connect } from "node:net";
import { register } from "../../../src/codec/index.ts";
import { Store } from "../../../src/index.ts";
import { scaled } from "../../support/long.ts";
import { ServeProcess, TestFolder } from "../serve.ts";
import { requestAndStall } from "../slow-client.ts";

const OBJECTS = "/v1/stores/main/objects";
const MIB = 2 ** 20;

/** Returns the numbers of leases, handles and drafts that the server has in the store. */
function keptBy(server: ServeProcess, store: Store): { leases: number; handles: number; drafts: number } {
  const row = store.holders().find(({ pid }) => pid === server.child.pid)!;
  return { leases: row.leasedCount, handles: row.handledCount, drafts: row.draftCount };
}

/** A class that the server does not know. */
class Unknown {}

const NOTHING = { leases: 0, handles: 0, drafts: 0 };

/** Expects that the server holds nothing after a few more requests. A longer wait could hide a fault behind its next garbage collection. */
async function expectNothing(server: ServeProcess, store: Store): Promise<void> {
  for (let turn = 0; turn < 20 && !Bun.deepEquals(keptBy(server, store), NOTHING); turn++)
    await server.fetch("/healthz");
  expect(keptBy(server, store)).toEqual(NOTHING);
}

test("the server holds no object after its response", async () => {
  using folder = new TestFolder();
  await using server = await ServeProcess.start(folder.path, ["--capacity", "64MiB"]);
  using store = Store.open("main", { directory: folder.path });
  const inner = store.put(new Uint8Array(100_000), { name: "inner", pin: true });
  const containing = store.put({ inner, rows: new Float64Array(10_000) }, { name: "containing", pin: true });
  register("spec.Unknown", Unknown);
  store.put({ rows: new Float64Array(10_000), inner, own: new Unknown() }, { name: "unknown", pin: true });
  const large = new Uint8Array(3 * MIB).fill(5);
  const json = { "content-type": "application/json" };
  const requests: [path: string, status: number, init?: RequestInit][] = [
    ["/small", 201, { method: "PUT", body: "x" }],
    ["/json", 201, { method: "PUT", body: '{"a":1}', headers: json }],
    ["/empty", 201, { method: "PUT", body: "" }],
    ["/large", 201, { method: "PUT", body: large }],
    ["/large", 409, { method: "PUT", body: large }],
    ["/large", 412, { method: "PUT", body: large, headers: { "if-none-match": "*" } }],
    ["/large?replace", 200, { method: "PUT", body: large }],
    ["/large", 200],
    ["/large", 200, { method: "HEAD" }],
    ["/large", 206, { headers: { range: "bytes=5-9" } }],
    ["/large", 416, { headers: { range: "bytes=9000000-" } }],
    ["/large", 406, { headers: { accept: "text/plain" } }],
    ["/large", 304, { headers: { "if-none-match": "*" } }],
    ["/large?wait=5s", 200],
    [`/${inner}`, 200],
    [`/${inner}?wait=5s`, 200],
    [`/${inner}`, 200, { method: "HEAD" }],
    ["/containing", 200],
    ["/containing", 406, { headers: { accept: "application/x-plasmid" } }],
    ["/unknown", 200],
    ["/unknown", 406, { headers: { accept: "text/plain" } }],
    [`/${containing}`, 406, { headers: { accept: "text/plain" } }],
    ...["touch", "pin", "unpin"].flatMap((action): typeof requests => [
      [`/large/${action}`, 204, { method: "POST" }],
      [`/${inner}/${action}`, 204, { method: "POST" }],
    ]),
  ];
  for (const [path, status, init] of requests) {
    const response = await server.fetch(`${OBJECTS}${path}`, init);
    await response.arrayBuffer();
    expect([path, response.status]).toEqual([path, status]);
    await expectNothing(server, store);
  }
  for (const name of ["large", "containing", "inner", String(containing)]) {
    for (const path of [`preview?name=${name}`, `holders?name=${name}`]) {
      expect((await server.fetch(`/v1/stores/main/${path}`)).status).toBe(200);
      await expectNothing(server, store);
    }
  }
  expect((await server.fetch(`${OBJECTS}/${inner}`, { method: "DELETE" })).status).toBe(204);
  await expectNothing(server, store);
});

test("objects that are put over HTTP with ?pin=false are evicted when the store is full", async () => {
  using folder = new TestFolder();
  const capacity = scaled(8, 32) * MIB;
  await using server = await ServeProcess.start(folder.path, ["--capacity", `${capacity}`]);
  using store = Store.open("main", { directory: folder.path });
  const body = new Uint8Array(capacity / 8);
  for (let i = 0; i < 30; i++) {
    expect((await server.fetch(`${OBJECTS}/n${i}?pin=false`, { method: "PUT", body })).status).toBe(201);
  }
  expect(store.stats()).toMatchObject({ spilled: 0 });
  expect(store.stats().evictedTotal).toBeGreaterThan(20);
  expect((await server.fetch(`${OBJECTS}/kept`, { method: "PUT", body })).status).toBe(201);
  for (let i = 0; i < 30; i++) await server.fetch(`${OBJECTS}/n${i}?replace&pin=false`, { method: "PUT", body });
  expect(store.contains("kept")).toBe(true);
});

test("a client that disconnects releases the lease or draft of its transfer", async () => {
  using folder = new TestFolder();
  await using server = await ServeProcess.start(folder.path, ["--capacity", "64MiB"]);
  using store = Store.open("main", { directory: folder.path });
  store.put(new Uint8Array(32 * MIB), { name: "large", pin: true });
  const { socket } = await requestAndStall(server.socket, "large");
  expect(keptBy(server, store)).toEqual({ ...NOTHING, leases: 1 });
  socket.destroy();
  await expectNothing(server, store);

  const sender = connect(server.socket);
  sender.write(`PUT ${OBJECTS}/half HTTP/1.1\r\nhost: localhost\r\ncontent-length: ${8 * MIB}\r\n\r\n`);
  sender.write(new Uint8Array(MIB));
  while (keptBy(server, store).drafts === 0) await Bun.sleep(5);
  sender.destroy();
  await expectNothing(server, store);
  expect(store.contains("half")).toBe(false);
});
