import { afterAll, expect, test } from "bun:test";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { Code } from "../../src/native/code.ts";
import { CHUNK_BYTES, LENT_BYTES } from "../../src/native/layout.ts";
import { Segment } from "../../src/native/segment.ts";
import { Send } from "../../src/native/send.ts";
import { symbols } from "../../src/native/symbols.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";

cleanUpAfterEach();

const SUM_BYTES = 8;
const payload = new Uint8Array(LENT_BYTES + 12_345).map((_, i) => (i * 31 + (i >> 9)) & 255);
const chunks = Math.ceil(payload.length / CHUNK_BYTES);
const parts = [payload.subarray(0, 1000), new Uint8Array(0), payload.subarray(1000)];

/** The result of the last transfer. */
let last: { code: number | undefined; bytes: number } | undefined;

async function send(segment: Segment, response: ServerResponse): Promise<void> {
  const { remoteAddress: host, remotePort: port, localPort: ownPort } = response.socket!;
  const sums = new BigUint64Array(chunks);
  const transfer = new Send(segment);
  response.writeHead(200, { "content-length": payload.length + chunks * SUM_BYTES });
  response.flushHeaders();
  await new Promise(resolve => setImmediate(resolve));
  const order = { host: host!, port: port!, ownPort: ownPort!, parts, sums, offset: 0, idleMs: 300 };
  expect(transfer.begin(order)).toBe(true);
  let code = transfer.poll();
  for (; code === undefined; code = transfer.poll()) await Bun.sleep(1);
  last = { code, bytes: transfer.bytes };
  transfer.end();
  if (code === 0) response.end(new Uint8Array(sums.slice(-1).buffer));
  else response.destroy();
}

const settings = { capacity: 0, maxObjects: 0, maxClients: 0, lockTimeoutMs: 0, flags: 0 };
async function serve(host: string): Promise<{ url: string; segment: Segment }> {
  const segment = Segment.open(directory, freshStore().name, settings);
  const server = createServer((_, response) => void send(segment, response));
  await new Promise<void>(listening => server.listen(0, host, listening));
  afterAll(() => {
    server.close();
    server.closeAllConnections();
  });
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, segment };
}

function check(body: Uint8Array): void {
  const sum = new BigUint64Array(1);
  for (let i = 0, at = 0; i < chunks; i++, at += SUM_BYTES) {
    const chunk = payload.subarray(i * CHUNK_BYTES, (i + 1) * CHUNK_BYTES);
    symbols().plasmid_checksum(chunk, chunk.length, sum);
    expect(Buffer.compare(body.subarray(at, at + chunk.length), chunk)).toBe(0);
    at += chunk.length;
    expect(Buffer.compare(body.subarray(at, at + SUM_BYTES), new Uint8Array(sum.buffer))).toBe(0);
  }
}

for (const host of ["127.0.0.1", "::"]) {
  test(`a core thread writes the bodies of node:http responses, repeatedly on one connection (${host})`, async () => {
    const { url, segment } = await serve(host);
    for (let i = 0; i < 10; i++) {
      const response = await fetch(url);
      check(await response.bytes());
    }
    segment.close();
  });
}

test("a client that reads nothing is disconnected", async () => {
  const { url, segment } = await serve("127.0.0.1");
  const { hostname, port } = new URL(url);
  const closed = Promise.withResolvers<void>();
  const socket = await Bun.connect({
    hostname,
    port: Number(port),
    socket: { data: () => undefined, close: () => closed.resolve() },
  });
  socket.pause();
  socket.write("GET / HTTP/1.1\r\nhost: node\r\n\r\n");
  last = undefined;
  while (last === undefined) await Bun.sleep(5);
  expect((last as { code: number }).code).toBe(Code.TIMED_OUT);
  socket.resume();
  await closed.promise;
  segment.close();
});
