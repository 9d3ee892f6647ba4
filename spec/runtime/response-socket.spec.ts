// Canaries: if one fails, this Bun handles the sockets of node:http differently. Review src/runtime/http/response-socket.ts.

import { expect, test } from "bun:test";
import { once } from "node:events";
import { readdirSync, readFileSync, readlinkSync, writeSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import { type AddressInfo, connect, type Socket } from "node:net";
import { type Endpoints, flushHeaders, plainEndpointsOf } from "../../src/runtime/http/response-socket.ts";

async function withResponse(use: (response: ServerResponse, client: Socket) => Promise<void> | void): Promise<void> {
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
  try {
    client.write("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n");
    const [, response] = await once(server, "request");
    await use(response, client);
  } finally {
    client.destroy();
    server.closeAllConnections();
    server.close();
  }
}

function descriptorOf({ port, ownPort }: Endpoints): number {
  const hex = (value: number) => value.toString(16).toUpperCase().padStart(4, "0");
  const inode = readFileSync("/proc/self/net/tcp", "utf8")
    .split("\n")
    .map(line => line.trim().split(/\s+/))
    .find(([, local, remote]) => local?.endsWith(`:${hex(ownPort)}`) && remote?.endsWith(`:${hex(port)}`))![9];
  const isSocket = (fd: string) => {
    try {
      return readlinkSync(`/proc/self/fd/${fd}`) === `socket:[${inode}]`;
    } catch {
      // The listing includes its own descriptor, which is closed by now.
      return false;
    }
  };
  return Number(readdirSync("/proc/self/fd").find(isSocket));
}

test("a response's socket hides its file descriptor, except in a private field", () =>
  withResponse(response => {
    const socket = response.socket as { fd?: number; _handle?: { fd?: number } };
    const fd = descriptorOf(plainEndpointsOf(response)!);
    expect(socket.fd).not.toBe(fd);
    expect(socket._handle?.fd).toBe(fd);
  }));

test("a response's socket reports the endpoints of its connection", () =>
  withResponse((response, { localPort, remotePort }) => {
    expect(plainEndpointsOf(response)).toEqual({ host: "127.0.0.1", port: localPort!, ownPort: remotePort! });
  }));

test("bytes written to the descriptor after flushHeaders follow the headers", () =>
  withResponse(async (response, client) => {
    await flushHeaders(response.writeHead(200, { "content-length": 4 }));
    writeSync(descriptorOf(plainEndpointsOf(response)!), "body");
    let received = "";
    for await (const data of client) {
      received += data;
      if (received.includes("body")) break;
    }
    expect(received).toMatch(/^HTTP\/1\.1 200 .*\r\n\r\nbody$/s);
  }));
