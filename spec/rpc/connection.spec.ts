import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { createServer, type RequestListener, type Server } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { type AddressInfo, createConnection, type Socket } from "node:net";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";
import { attempt } from "../../src/base/attempt.ts";
import { accept, routeUpgrades } from "../../src/rpc/accept.ts";
import { connect } from "../../src/rpc/connect.ts";
import type { Connection } from "../../src/rpc/connection.ts";
import { selfSigned, withoutOpenssl } from "../support/certificate.ts";
import { temporaryFolder } from "../support/program.ts";
import { until } from "../support/until.ts";

type Transport = "a Unix socket" | "TCP" | "TLS";

const UPGRADE = "POST / HTTP/1.1\r\nhost: localhost\r\nconnection: upgrade\r\nupgrade: plasmid-rpc\r\n\r\n";

/** A server whose connections send "hello" and then echo. */
async function startEcho(transport: Transport) {
  const directory = temporaryFolder("rpc");
  const stopping = new AbortController();
  const state = { accepted: [] as Connection[], running: 0 };
  const handle: RequestListener = (request, response) => {
    state.running++;
    response.once("close", () => state.running--);
    if (request.url === "/never") return;
    if (request.url === "/refuse") return void response.writeHead(403).end('{"error":{"code":"NO","message":"né"}}');
    if (request.url === "/text") return void response.writeHead(502).end("not JSON");
    if (request.url === "/body") return void request.on("end", () => response.end("read")).resume();
    const connection = attempt(() => accept(response, stopping.signal));
    if (connection === undefined) return void response.writeHead(400).end();
    state.accepted.push(connection);
    connection.write("hello");
    connection.read(chunk => connection.write(chunk));
  };
  const certificate = transport === "TLS" ? selfSigned(directory.path) : undefined;
  const server = certificate
    ? (createTlsServer({ key: readFileSync(certificate.key), cert: certificate.text }, handle) as unknown as Server)
    : createServer(handle);
  routeUpgrades(server);
  const path = join(directory.path, "socket");
  await new Promise<void>(resolve =>
    transport === "a Unix socket" ? server.listen(path, resolve) : server.listen(0, "127.0.0.1", resolve),
  );
  const dial = (): Socket => {
    if (transport === "a Unix socket") return createConnection(path);
    const address = { host: "127.0.0.1", port: (server.address() as AddressInfo).port };
    return certificate
      ? connectTls({ ...address, servername: "localhost", ca: certificate.text })
      : createConnection(address);
  };
  return Object.assign(state, {
    server,
    stopping,
    dial,
    connect: (path = "/", signal = new AbortController().signal) =>
      connect({ path, dial, headers: { host: "localhost" } }, signal),
    [Symbol.dispose]() {
      stopping.abort();
      server.closeAllConnections();
      server.close();
      directory[Symbol.dispose]();
    },
  });
}

/** Writes raw bytes, and collects the response. */
function exchange(socket: Socket, request: string): { text: string; isClosed: boolean } {
  const result = { text: "", isClosed: false };
  socket.on("data", chunk => (result.text += chunk)).on("error", () => undefined);
  socket.on("close", () => (result.isClosed = true)).write(request);
  return result;
}

for (const transport of ["a Unix socket", "TCP", "TLS"] as const) {
  describe.skipIf(transport === "TLS" && withoutOpenssl)(transport, () => {
    test("carries bytes in both directions, and the server notices when the client closes", async () => {
      using echo = await startEcho(transport);
      const connection = await echo.connect();
      expect(echo.accepted.length).toBe(1);
      const sent = crypto.getRandomValues(new Uint8Array(3_000_000));
      const chunks: Uint8Array[] = [];
      connection.read(chunk => chunks.push(chunk));
      connection.write(sent);
      await until(() => chunks.reduce((sum, { length }) => sum + length, 0) === sent.length + 5);
      expect(Buffer.concat(chunks).equals(Buffer.concat([Buffer.from("hello"), sent]))).toBe(true);
      connection.close();
      await Promise.all(echo.accepted.map(({ closed }) => closed));
      await until(() => echo.running === 0);
    });

    test("closes when the server stops", async () => {
      using echo = await startEcho(transport);
      const connection = await echo.connect();
      connection.read(() => undefined);
      echo.stopping.abort();
      await connection.closed;
      await until(() => echo.running === 0);
    });

    test("closes when the reader throws", async () => {
      using echo = await startEcho(transport);
      const connection = await echo.connect();
      connection.read(() => {
        throw new Error("invalid");
      });
      await connection.closed;
    });

    test("counts the bytes that the peer does not read", async () => {
      using echo = await startEcho(transport);
      const connection = await echo.connect();
      const served = echo.accepted.at(-1)!;
      for (let i = 0; i < 48; i++) {
        served.write(new Uint8Array(1 << 20));
        await Bun.sleep(1);
      }
      expect(served.bufferedBytes).toBeGreaterThan(16 << 20);
      connection.close();
      await served.closed;
    });

    test("reports refusals, and gives up when aborted", async () => {
      using echo = await startEcho(transport);
      await expect(echo.connect("/refuse")).rejects.toMatchObject({ code: "NO", message: "né" });
      await expect(echo.connect("/text")).rejects.toThrow("HTTP 502");
      await expect(echo.connect("/never", AbortSignal.timeout(50))).rejects.toThrow();
      await until(() => echo.running === 0);
    });
  });
}

test("bytes that arrive together with the upgrade request are not lost", async () => {
  using echo = await startEcho("TCP");
  const result = exchange(echo.dial(), `${UPGRADE}early`);
  await until(() => result.text.endsWith("\r\n\r\nhelloearly"));
  expect(result.text).toStartWith("HTTP/1.1 101 ");
});

test("a route that does not upgrade answers normally, and then closes the socket", async () => {
  using echo = await startEcho("TCP");
  const result = exchange(echo.dial(), UPGRADE.replace("/", "/body"));
  await until(() => result.isClosed);
  expect(result.text).toMatch(/^HTTP\/1.1 200 .*read$/s);
});

test("an offer of another protocol is ignored", async () => {
  using echo = await startEcho("TCP");
  const result = exchange(echo.dial(), UPGRADE.replace("/", "/body").replace("plasmid-rpc", "h2c").repeat(2));
  await until(() => result.text.match(/HTTP\/1.1 200 /g)?.length === 2);
});

test("an upgrade that is pipelined after an unanswered request does not disturb the server", async () => {
  using echo = await startEcho("TCP");
  const socket = echo.dial();
  const result = exchange(socket, `GET /never HTTP/1.1\r\nhost: localhost\r\n\r\n${UPGRADE}`);
  // Node.js may queue it as an ordinary request. Bun emits it at once, and the socket is closed.
  await until(() => echo.running > 0 || result.isClosed);
  (await echo.connect()).close();
  expect(result.text).toBe("");
  socket.destroy();
  await until(() => echo.running === 0);
});

test("upgraded connections count towards the server's limit", async () => {
  using echo = await startEcho("TCP");
  echo.server.maxConnections = 1;
  await echo.connect();
  await expect(echo.connect()).rejects.toThrow();
});
