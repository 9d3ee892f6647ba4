import { expect, test } from "bun:test";
import { renameSync, rmSync, writeFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { Store } from "../../../src/index.ts";
import { StuckLock } from "../../paused/injector.ts";
import { pauseOutsideLock } from "../../support/pause.ts";
import { TestServer } from "../client.ts";
import { ServeProcess, TestFolder } from "../serve.ts";

const OBJECTS = "/v1/stores/main/objects";
const MIB = 2 ** 20;

interface Refused {
  error: { code: string; message: string };
}

test("a full store refuses a body with the reason and still serves its objects", async () => {
  await using server = await TestServer.start({ capacity: "16MiB" });
  const put = (name: string, bytes: number) =>
    server.fetch(`${OBJECTS}/${name}?pin`, { method: "PUT", body: new Uint8Array(bytes).fill(7) });
  for (let i = 0; i < 3; i++) expect((await put(`n${i}`, 4 * MIB)).status).toBe(201);
  const refused = await put("more", 17 * MIB);
  expect(refused.status).toBe(507);
  expect(((await refused.json()) as Refused).error.code).toBe("ERR_PLASMID_STORE_FULL");
  expect((await (await server.fetch(`${OBJECTS}/n0`)).arrayBuffer()).byteLength).toBe(4 * MIB);
  expect((await server.fetch(`${OBJECTS}/n1`, { method: "DELETE" })).status).toBe(204);
  expect((await put("more", 4 * MIB)).status).toBe(201);
}, 60_000);

test("a client that reads only after it has sent its whole body gets the reason of a refusal", async () => {
  await using server = await TestServer.start();
  const socket = connect(join(server.directory, "serve.sock"));
  const sent = Promise.withResolvers<void>();
  let answer = "";
  socket.on("error", sent.reject).pause();
  socket.write(`PUT ${OBJECTS}/more HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${33 * MIB}\r\n\r\n`);
  socket.write(new Uint8Array(33 * MIB), () => sent.resolve());
  await sent.promise;
  for await (const part of socket) answer += part;
  expect(answer).toStartWith("HTTP/1.1 507");
  expect(answer).toContain("ERR_PLASMID_STORE_FULL");
}, 60_000);

test("a body waits for space while the server answers other requests", async () => {
  await using server = await TestServer.start({ capacity: "16MiB" });
  using store = Store.open("main", { directory: server.directory });
  store.put(new Uint8Array(12 * MIB), { name: "old", pin: true });
  const putting = server.fetch(`${OBJECTS}/new`, { method: "PUT", body: new Uint8Array(8 * MIB).fill(7) });
  await Bun.sleep(300);
  expect((await server.fetch("/readyz")).status).toBe(200);
  store.free("old");
  expect((await putting).status).toBe(201);
  expect(store.peek<Uint8Array>("new")!.at(-1)).toBe(7);
}, 60_000);

test("a deleted spill directory loses only the objects on disk, and the server keeps running", async () => {
  using folder = new TestFolder();
  using spill = new TestFolder();
  await using server = await ServeProcess.start(folder.path, ["--capacity", "16MiB", "--spill", spill.path]);
  using store = Store.open("main", { directory: folder.path });
  for (let i = 0; i < 24; i++) store.put(new Uint8Array(MIB).fill(i), { name: `n${i}`, pin: true });
  expect(store.stats().spilled).toBeGreaterThan(0);
  rmSync(spill.path, { recursive: true, force: true });
  const statuses = new Set<number>();
  for (let i = 0; i < 24; i++) {
    const response = await server.fetch(`${OBJECTS}/n${i}`);
    statuses.add(response.status);
    if (response.status === 200) expect(new Uint8Array(await response.arrayBuffer())[MIB - 1]).toBe(i);
    else expect(((await response.json()) as Refused).error.code).toStartWith("ERR_PLASMID_");
  }
  expect([...statuses]).toContain(200);
  expect((await server.fetch("/metrics")).status).toBe(200);
  expect(server.child.exitCode).toBe(null);
}, 60_000);

test("a server that cannot see the spill directory logs that, and loses nothing", async () => {
  using folder = new TestFolder();
  using disk = new TestFolder();
  const spill = join(disk.path, "spill");
  using store = Store.open("main", { directory: folder.path, capacity: "4MiB", spill });
  let count = 0;
  const put = () => store.put(new Uint8Array(300_000), { name: `n${count++}`, pin: true });
  while (store.stats().spilled === 0 || store.stats().used < 3.5 * MIB) put();
  renameSync(spill, `${spill}-away`);
  await using server = await ServeProcess.start(folder.path, []);
  await server.logged("spilling failed");
  const { error } = (await (await server.fetch(`${OBJECTS}/n0`)).json()) as Refused;
  expect(error.code).toBe("ERR_PLASMID_SPILL");
  renameSync(`${spill}-away`, spill);
  expect((await (await server.fetch(`${OBJECTS}/n0`)).bytes()).length).toBe(300_000);
}, 60_000);

test("a stopped server delays no program, and answers its requests when it continues", async () => {
  using folder = new TestFolder();
  await using server = await ServeProcess.start(folder.path, ["--capacity", "16MiB"]);
  using store = Store.open("main", { directory: folder.path });
  pauseOutsideLock(server.child.pid, store);
  const late = server.fetch(`${OBJECTS}/late`);
  for (let i = 0; i < 1000; i++) store.put(i, { name: `n${i % 100}`, replace: true });
  expect(store.peek<number>("n99")).toBe(999);
  store.put("there", { name: "late", pin: true });
  server.child.kill("SIGCONT");
  expect(await (await late).text()).toBe("there");
}, 60_000);

test.each([
  ["GET", "/readyz"],
  ["GET", "/metrics"],
  ["PUT", `${OBJECTS}/a?replace`],
])("%s %s succeeds as soon as a stuck lock is free again", async (method, path) => {
  using folder = new TestFolder();
  await using server = await ServeProcess.start(folder.path, ["--capacity", "16MiB"]);
  using store = Store.open("main", { directory: folder.path });
  const lock = new StuckLock(store, folder.path);
  const request = () => server.fetch(path, { method, ...(method === "PUT" && { body: "value" }) });
  for (let i = 0; i < 2; i++) {
    lock.pause();
    expect((await server.fetch("/readyz")).status).toBe(503);
    expect((await request()).status).toBe(503);
    lock.resume();
    expect((await request()).status).toBeLessThan(300);
  }
});

test("a missing certificate makes the server exit immediately with the reason", async () => {
  using folder = new TestFolder();
  const token = `${folder.path}/tokens`;
  writeFileSync(token, "write a-token-of-this-test\n", { mode: 0o600 });
  const tls = ["--tls-cert", "/nowhere/cert.pem", "--tls-key", "/nowhere/key.pem"];
  const listen = ["--listen", "127.0.0.1:0", "--token-file", token];
  await using server = await ServeProcess.start(folder.path, ["--capacity", "16MiB", ...listen, ...tls]);
  expect(await server.child.exited).toBe(2);
  expect(server.log).toContain("/nowhere/cert.pem");
}, 60_000);

test("a store without space on disk refuses to evict with the reason, and loses no object", async () => {
  using folder = new TestFolder();
  using spill = new TestFolder();
  const limited = { directories: [spill.path], limit: "4MiB" };
  using _ = Store.open("main", { directory: folder.path, capacity: "8MiB", spill: limited });
  await using server = await TestServer.start({ directory: folder.path, capacity: "8MiB" });
  // The housekeeping fails to spill this object, too.
  const body = new Uint8Array(7 * MIB).fill(7);
  expect((await server.fetch(`${OBJECTS}/large?pin`, { method: "PUT", body })).status).toBe(201);
  await Bun.sleep(300);
  const refused = await server.fetch(`${OBJECTS}/large/evict`, { method: "POST" });
  expect([refused.status, ((await refused.json()) as Refused).error.code]).toEqual([507, "ERR_PLASMID_SPILL"]);
  expect((await (await server.fetch(`${OBJECTS}/large`)).bytes()).at(-1)).toBe(7);
}, 60_000);

test("a connection beyond max-connections is closed, and the others are served", async () => {
  await using server = await TestServer.start({ "max-connections": "2" });
  const sockets: Socket[] = [];
  const ask = () =>
    new Promise<string>(resolve => {
      const socket = connect(join(server.directory, "serve.sock")).on("error", () => {});
      sockets.push(socket);
      socket.once("data", part => resolve(String(part).slice(9, 12))).once("close", () => resolve("closed"));
      socket.write("GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n");
    });
  expect([await ask(), await ask(), await ask()]).toEqual(["200", "200", "closed"]);
  for (const socket of sockets) socket.destroy();
});
