import { expect, spyOn, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { Server } from "node:http";
import { connect } from "node:net";
import { join } from "node:path";
import { testRoot } from "../../../scripts/support/leftovers.ts";
import { ROUTES } from "../../../src/server/server.ts";
import type { CommandLine } from "../../../src/server/settings/resolve.ts";
import { TestServer } from "../client.ts";

const READ = "a-token-that-reads";
const WRITE = "a-token-that-writes";

/** Starts a server on TCP with a token of each kind. */
async function start(options: CommandLine = {}) {
  const folder = mkdtempSync(join(testRoot(), "plasmid-tokens-"));
  const file = join(folder, "tokens");
  writeFileSync(file, `# tokens\nread ${READ}\r\nwrite ${WRITE}\n`, { mode: 0o600 });
  const server = await TestServer.start({
    listen: "127.0.0.1:0",
    "token-file": file,
    "stall-timeout": "2",
    ...options,
  });
  rmSync(folder, { recursive: true });
  const url = server.addresses[1]!;
  const ask = (path: string, headers: Record<string, string> = {}, method = "GET") =>
    fetch(`${url}${path}`, { method, headers });
  return { server, url, ask };
}

test("every non-public route needs a token, and every change needs a write token", async () => {
  const { server, ask } = await start();
  await using _ = server;
  for (const { method, path, access } of ROUTES) {
    const concrete = path.replace("{store}", "main").replace("{name}", "x");
    const statuses = [
      (await ask(concrete, {}, method)).status,
      (await ask(concrete, { authorization: "Bearer a-token-of-somebody-else" }, method)).status,
    ];
    if (access === null) expect({ path, statuses }).not.toEqual({ path, statuses: [401, 401] });
    else expect({ method, path, statuses }).toEqual({ method, path, statuses: [401, 401] });
    if (access === "write") expect((await ask(concrete, { authorization: `Bearer ${READ}` }, method)).status).toBe(403);
  }
  expect((await ask("/v1/stores", { authorization: `Bearer ${READ}` })).status).toBe(200);
  expect((await ask("/v1/stores", { authorization: `Bearer ${WRITE}` })).status).toBe(200);
});

test("every route refuses requests from other origins and for other host names", async () => {
  const { server, ask } = await start();
  await using _ = server;
  const authorization = `Bearer ${WRITE}`;
  for (const { method, path } of ROUTES) {
    const concrete = path.replace("{store}", "main").replace("{name}", "x");
    expect((await ask(concrete, { authorization, origin: "https://elsewhere.example" }, method)).status).toBe(403);
    expect((await ask(concrete, { authorization, host: "elsewhere.example" }, method)).status).toBe(421);
  }
});

test("probes and Prometheus may use any IP address as Host, but only for their routes", async () => {
  const { server, ask } = await start();
  await using _ = server;
  const authorization = `Bearer ${WRITE}`;
  for (const host of ["10.244.1.7:7420", "10.244.1.7", "[fd00:10:244::7]:7420"]) {
    const answered: string[] = [];
    for (const { method, path } of ROUTES) {
      const { status } = await ask(path.replace("{store}", "main"), { authorization, host }, method);
      if (status !== 421) answered.push(`${path} ${status}`);
    }
    expect(answered).toEqual(["/healthz 200", "/readyz 200", "/metrics 200"]);
    expect((await ask("/readyz?verbose", { host })).status).toBe(200);
    expect((await ask("/metrics", { host })).status).toBe(401);
  }
  expect((await ask("/healthz", { host: "10.244.1.7.example" })).status).toBe(421);
});

test("a health check needs no Host, as HAProxy sends none, but other routes do", async () => {
  const { server, url } = await start();
  await using _ = server;
  const statusOf = async (line: string) => {
    const socket = connect(Number(new URL(url).port), "127.0.0.1");
    socket.write(`${line} HTTP/1.0\r\n\r\n`);
    return Number((await Array.fromAsync(socket)).join("").split(" ")[1]);
  };
  const lines = ["GET /readyz", "HEAD /readyz", "GET /healthz", "GET /metrics", "GET /v1/stores", "GET /"];
  expect(await Promise.all(lines.map(statusOf))).toEqual([200, 200, 200, 401, 421, 421]);
});

test("an allowed IPv6 address matches however it is spelled", async () => {
  const { server, ask } = await start({ advertise: "fd00:0::7:7420", "allow-host": ["FD00:0:0::8"] });
  await using _ = server;
  const statusOf = async (host: string) => (await ask("/v1/stores", { authorization: `Bearer ${READ}`, host })).status;
  const hosts = ["[fd00::7]:7420", "[fd00::0:7]", "[fd00::8]:7420", "[fd00::9]:7420"];
  expect(await Promise.all(hosts.map(statusOf))).toEqual([200, 200, 200, 421]);
});

test("a server on [::] listens on all IPv4 addresses if the kernel has no IPv6", async () => {
  const { listen } = Server.prototype;
  const tried: unknown[] = [];
  using _spy = spyOn(Server.prototype, "listen").mockImplementation(function (
    this: Server,
    port: number,
    host?: string,
  ) {
    if (host === undefined) return listen.call(this, port);
    tried.push(host);
    if (host !== "::") return listen.call(this, { port, host: "127.0.0.1" });
    queueMicrotask(() => this.emit("error", Object.assign(new Error("no IPv6"), { code: "EAFNOSUPPORT" })));
    return this;
  } as never);
  const { server, url } = await start({ listen: "[::]:0", insecure: true });
  await using _ = server;
  expect(tried).toEqual(["::", "0.0.0.0"]);
  expect((await fetch(`http://127.0.0.1:${new URL(url).port}/healthz`)).status).toBe(200);
});

test("a browser's same-origin request passes even if a proxy has rewritten its Host", async () => {
  const { server, ask } = await start();
  await using _ = server;
  const origin = "https://proxy.example";
  const statusOf = async (site: string, more = {}) =>
    (await ask("/", { origin, "sec-fetch-site": site, ...more })).status;
  expect([await statusOf("same-origin"), await statusOf("same-site"), await statusOf("cross-site")]).toEqual([
    200, 403, 403,
  ]);
  expect(await statusOf("same-origin", { host: "proxy.example" })).toBe(421);
});

test("a client that sends one byte each second is disconnected", async () => {
  const { server, url } = await start();
  await using _ = server;
  const socket = connect(Number(new URL(url).port), "127.0.0.1");
  socket.write(
    `PUT /v1/stores/main/objects/slow HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer ${WRITE}\r\nContent-Length: 1000\r\n\r\n`,
  );
  const timer = setInterval(() => socket.write("x"), 1000);
  await new Promise<void>(resolve => {
    socket.on("close", () => resolve());
    socket.on("error", () => {});
    socket.resume();
  });
  clearInterval(timer);
  expect((await server.fetch("/v1/stores/main/objects/slow")).status).toBe(404);
}, 60_000);

test("allow-host adds host names, case-insensitively, with and without a port", async () => {
  const { server, ask } = await start({ "allow-host": ["Store.example", "proxy.example:8443", "fd00::7"] });
  await using _ = server;
  for (const host of ["store.example", "STORE.example:80", "proxy.example:8443", "[fd00::7]:80"])
    expect([host, (await ask("/healthz", { host })).status]).toEqual([host, 200]);
  expect((await ask("/healthz", { host: "other.example" })).status).toBe(421);
});
