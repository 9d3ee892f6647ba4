import { expect, test } from "bun:test";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { ServeProcess, TestFolder } from "../serve.ts";

/** The number of connections. `verify:soak` sets 10,000. */
const CONNECTIONS = Number(process.env.PLASMID_SERVER_CONNECTIONS ?? 500);
/** The system queues this many connections before the server accepts them. */
const AT_ONCE = 50;
const KIB = 1024;

function connected(path: string): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect(path, () => resolve(socket));
    socket.once("error", reject);
  });
}

test(`${CONNECTIONS} idle connections use little memory, are closed in time and delay no client`, async () => {
  using folder = new TestFolder();
  await using server = await ServeProcess.start(folder.path, ["--capacity", "16MiB", "--idle-timeout", "5"]);
  expect((await server.fetch("/v1/stores")).status).toBe(200);
  const before = server.ownBytes();
  const closed: Promise<unknown>[] = [];
  for (let i = 0; i < CONNECTIONS; i += AT_ONCE) {
    const sockets = await Promise.all(Array.from({ length: AT_ONCE }, () => connected(server.socket)));
    for (const socket of sockets) closed.push(new Promise(resolve => socket.once("close", resolve).resume()));
    // The server accepts connections in order, so it has accepted all of these.
    expect((await server.fetch("/v1/stores")).status).toBe(200);
  }
  expect((server.ownBytes() - before) / CONNECTIONS).toBeLessThan(32 * KIB);
  await Promise.all(closed);
  expect((await server.fetch("/v1/stores")).status).toBe(200);
}, 180_000);

test("a client is refused immediately if the process is at its file descriptor limit", async () => {
  using folder = new TestFolder();
  const limited = ["sh", "-c", 'ulimit -n 64; exec "$@"', "sh", process.execPath, join(root, "src", "cli", "main.ts")];
  await using server = await ServeProcess.startProgram(limited, folder.path, ["--capacity", "1MiB"], process.env);
  const sockets = Array.from({ length: 100 }, () => connect(server.socket).on("error", () => {}));
  await Promise.all(
    sockets.map(socket => new Promise(resolve => socket.once("connect", resolve).once("close", resolve))),
  );
  const refused = await server.fetch("/v1/stores", { signal: AbortSignal.timeout(10_000) }).catch(error => error.name);
  expect(refused).not.toBe("TimeoutError");
  for (const socket of sockets) socket.destroy();
  for (let status = 0; status !== 200;)
    status = await server.fetch("/v1/stores").then(
      answer => answer.status,
      () => 0,
    );
}, 60_000);

test("a server without TCP allows most of its file descriptors for Unix socket connections", async () => {
  using folder = new TestFolder();
  const limited = ["sh", "-c", 'ulimit -n 256; exec "$@"', "sh", process.execPath, join(root, "src", "cli", "main.ts")];
  await using server = await ServeProcess.startProgram(limited, folder.path, ["--capacity", "1MiB"], process.env);
  const sockets: Socket[] = [];
  for (let i = 0; i < 128; i++) sockets.push(await connected(server.socket));
  expect((await server.fetch("/v1/stores")).status).toBe(200);
  for (const socket of sockets) socket.destroy();
}, 60_000);
