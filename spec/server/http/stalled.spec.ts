import { expect, spyOn, test } from "bun:test";
import { EventEmitter, once } from "node:events";
import type { ServerResponse } from "node:http";
import { connect } from "node:net";
import { join } from "node:path";
import { WeightedSemaphore } from "../../../src/base/async/weighted-semaphore.ts";
import { Store } from "../../../src/index.ts";
import { sendLargeJson } from "../../../src/server/http/send.ts";
import { StallWatch } from "../../../src/server/http/stall-watch.ts";
import { putFiller } from "../../support/filler.ts";
import { scaled } from "../../support/long.ts";
import { TestServer } from "../client.ts";
import { ServeProcess, TestFolder } from "../serve.ts";
import { readRest, requestAndStall, stallAt } from "../slow-client.ts";

const MIB = 2 ** 20;
const LARGE = scaled(32, 256) * MIB;
const CLIENTS = 50;

test("50 stalled clients use little memory, and a freed object is still sent completely", async () => {
  using folder = new TestFolder();
  await using server = await ServeProcess.start(folder.path, [
    "--capacity",
    `${(LARGE * 25) / 16}`,
    "--stall-timeout",
    "600",
  ]);
  using store = Store.open("main", { directory: folder.path });
  const draft = store.allocate(Uint8Array, LARGE, { name: "large", pin: true });
  draft.view.fill(7);
  draft.seal();
  // The first response compiles the code.
  (await requestAndStall(server.socket, "large")).socket.destroy();
  const before = server.ownBytes();
  const clients = await Promise.all(Array.from({ length: CLIENTS }, () => requestAndStall(server.socket, "large")));
  // The server has written all that it can write at once before it answers these requests.
  for (let i = 0; i < 20; i++) expect((await server.fetch("/healthz")).status).toBe(200);
  expect((server.ownBytes() - before) / MIB).toBeLessThan(50);

  store.free("large");
  // These objects need more than the free space. They would overwrite the freed object if its space could be reused.
  for (let i = 0; i < 50; i++) putFiller(store, new Uint8Array(LARGE / 32).fill(9));
  for (const { socket } of clients.splice(2)) socket.destroy();
  for (const client of clients) expect(await readRest(client, 7)).toEqual({ bytes: LARGE, wrong: 0 });
}, 120_000);

test("the server yields to the event loop after each chunk, even for a fast client", async () => {
  let turns = 0;
  const turnsOfParts: number[] = [];
  const response = Object.assign(new EventEmitter(), {
    writeHead() {},
    write: () => turnsOfParts.push(turns) > 0,
    end: () => response.emit("close"),
  });
  const stalls = { watch: () => () => {} } as unknown as StallWatch;
  const sending = sendLargeJson(response as unknown as ServerResponse, new Uint8Array(4 * MIB), stalls);
  for (; response.listenerCount("close") > 0; turns++) await new Promise(resolve => setImmediate(resolve));
  await sending;
  expect(turnsOfParts).toHaveLength(8);
  expect(new Set(turnsOfParts).size).toBeGreaterThanOrEqual(7);
});

test("large bodies are decoded one at a time, and small ones do not wait", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  const begin = (name: string, length: number, part: string) => {
    const socket = connect(join(server.directory, "serve.sock"));
    const head = `Host: localhost\r\nContent-Type: text/plain\r\nContent-Length: ${length}`;
    socket.write(`PUT /v1/stores/main/objects/${name}?pin HTTP/1.1\r\n${head}\r\n\r\n${part}`);
    return socket;
  };
  using take = spyOn(WeightedSemaphore.prototype, "take");
  const text = "x".repeat(100_000);
  const sockets = [1, 2, 3, 4].map(i => begin(`unfinished${i}`, 64 * MIB, text));
  try {
    while (take.mock.calls.length < 4) await Bun.sleep(5);
    sockets.push(begin("long", text.length, text));
    while (take.mock.calls.length < 5) await Bun.sleep(5);
    sockets.push(begin("short", 1, "x"));
    expect(await store.get("short")).toBe("x");
    expect(store.contains("long")).toBe(false);
    sockets[0]!.destroy();
    expect(await store.get("long")).toBe(text);
  } finally {
    for (const socket of sockets) socket.destroy();
  }
});

test("a client that stops reading a long listing can be disconnected", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  for (let i = 0; i < 4000; i++) store.put(i, { name: String(i).padEnd(500), pin: true });
  using watch = spyOn(StallWatch.prototype, "watch");
  const client = await stallAt(join(server.directory, "serve.sock"), "/v1/stores/main/objects?limit=4000");
  try {
    expect(watch).toHaveBeenCalledTimes(1);
    const [, cutOff] = watch.mock.calls[0]!;
    cutOff();
    expect((await readRest(client, 0)).bytes).toBeLessThan(4000 * 500);
  } finally {
    client.socket.destroy();
  }
});

test("a long listing stays complete while its client stalls and others get their pages", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  const names = Array.from({ length: 4000 }, (_, i) => String(i).padEnd(200, "é"));
  for (const name of names) store.put(0, { name, pin: true });
  const namesIn = (json: string) =>
    (JSON.parse(json) as { objects: { name: string }[] }).objects.map(({ name }) => name);
  const route = "/v1/stores/main/objects?limit=4000";
  const { socket, first } = await stallAt(join(server.directory, "serve.sock"), route);
  expect(namesIn(await (await server.fetch(`${route}&sort=name`)).text())).toEqual(names.toSorted());
  const parts = [first];
  await once(socket.on("data", (part: Buffer) => parts.push(part)).resume(), "close");
  expect(namesIn(Buffer.concat(parts).toString().split("\r\n\r\n")[1]!)).toEqual(names);
});

test("a Unix socket client that half-closes after its request gets the whole response", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  store.put(new Uint8Array(8 * MIB).fill(7), { name: "large", pin: true });
  const socket = connect({ path: join(server.directory, "serve.sock"), allowHalfOpen: true });
  const parts: Buffer[] = [];
  socket.on("data", (part: Buffer) => parts.push(part));
  await once(socket.end("GET /v1/stores/main/objects/large HTTP/1.1\r\nHost: localhost\r\n\r\n"), "end");
  const response = Buffer.concat(parts);
  expect(response.length - response.indexOf("\r\n\r\n") - 4).toBe(8 * MIB);
});

test("the requests of one connection run one after the other", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  store.put(new Uint8Array(8 * MIB), { name: "large", pin: true });
  const head = (method: string) => `${method} /v1/stores/main/objects/large HTTP/1.1\r\nHost: localhost\r\n`;
  const socket = connect(join(server.directory, "serve.sock"));
  socket.write(`${head("GET")}\r\n${head("DELETE")}Connection: close\r\n\r\n`);
  await once(socket, "readable");
  await server.fetch("/healthz");
  expect(store.contains("large")).toBe(true);
  await once(
    socket.resume().on("data", () => {}),
    "close",
  );
  expect(store.contains("large")).toBe(false);
});

test("a client that stops reading events can be disconnected", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  using watch = spyOn(StallWatch.prototype, "watch");
  const client = await stallAt(join(server.directory, "serve.sock"), "/v1/stores/main/events");
  try {
    while (watch.mock.calls.length === 0) {
      for (let i = 0; i < 100; i++) store.put(i, { name: String(i).padEnd(500), replace: true });
      await Bun.sleep(1);
    }
    const [, cutOff] = watch.mock.calls[0]!;
    cutOff();
    await readRest(client, 0);
  } finally {
    client.socket.destroy();
  }
});
