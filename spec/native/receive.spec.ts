import { ptr } from "bun:ffi";
import { afterAll, expect, test } from "bun:test";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { CHUNK_BYTES } from "../../src/native/layout.ts";
import { Receive, type Transfer } from "../../src/native/receive.ts";
import { Segment } from "../../src/native/segment.ts";
import { symbols } from "../../src/native/symbols.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";

cleanUpAfterEach();

const payload = new Uint8Array(2 * CHUNK_BYTES + 12_345).map((_, i) => (i * 31 + (i >> 9)) & 255);

/** Yields the chunks of the payload from an offset on, each followed by its checksum. */
function* chunks(from: number): Generator<Uint8Array> {
  const sum = new BigUint64Array(1);
  for (let at = from; at < payload.length; at += CHUNK_BYTES) {
    const chunk = payload.subarray(at, at + CHUNK_BYTES);
    symbols().plasmid_checksum(chunk, chunk.length, sum);
    yield chunk;
    yield new Uint8Array(sum.slice().buffer);
  }
}

function answer(url: URL, response: ServerResponse): void {
  const body = Buffer.concat([...chunks(Number(url.searchParams.get("from")))]);
  if (url.pathname === "/missing") response.writeHead(404).end('{"code":"LOST"}');
  else if (url.pathname === "/length") response.writeHead(200, { "content-length": body.length }).end(body);
  else {
    for (const part of chunks(Number(url.searchParams.get("from")))) response.write(part);
    response.end();
  }
}

const server = createServer((request, response) => answer(new URL(request.url!, "http://node"), response));
await new Promise<void>(listening => server.listen(0, "127.0.0.1", listening));
const { port } = server.address() as AddressInfo;
afterAll(() => {
  server.close();
  server.closeAllConnections();
});

/** Waits for the end of a transfer, and returns its code. */
async function ended(transfer: Receive): Promise<number> {
  for (;;) {
    const code = transfer.poll();
    if (code !== undefined) return code;
    await Bun.sleep(1);
  }
}

async function receive(path: string, options: Partial<Transfer> = {}) {
  const settings = { capacity: 0, maxObjects: 0, maxClients: 0, lockTimeoutMs: 0, flags: 0 };
  const segment = Segment.open(directory, freshStore().name, settings);
  const memory = new Uint8Array(payload.length);
  const transfer = new Receive(segment);
  const address = Number(ptr(memory));
  const destinations = [
    { address, bytes: 1000 },
    { address: address + 1000, bytes: memory.length - 1000 },
  ];
  const request = `GET ${path} HTTP/1.1\r\nHost: node\r\n\r\n`;
  try {
    expect(transfer.begin({ host: "127.0.0.1", port, request, destinations, ...options })).toBe(true);
    const code = await ended(transfer);
    return { code, memory, bytes: transfer.bytes, status: transfer.status, error: transfer.error };
  } finally {
    transfer.end();
    segment.close();
  }
}

for (const path of ["/length", "/chunked"]) {
  test(`a payload arrives from a server of node:http (${path})`, async () => {
    const { memory, ...rest } = await receive(path);
    expect(rest).toEqual({ code: 0, bytes: payload.length, status: 200, error: "" });
    expect(Buffer.compare(memory, payload)).toBe(0);
  });

  test(`a transfer can start at a later chunk (${path})`, async () => {
    const offset = CHUNK_BYTES;
    const { code, memory } = await receive(`${path}?from=${offset}`, { offset, host: "localhost" });
    expect(code).toBe(0);
    expect(Buffer.compare(memory.subarray(offset), payload.subarray(offset))).toBe(0);
    expect(memory.subarray(0, offset).every(byte => byte === 0)).toBe(true);
  });
}

test("an error response is reported with its status and body", async () => {
  const { code, bytes, status, error } = await receive("/missing");
  expect({ bytes, status, error }).toEqual({ bytes: 0, status: 404, error: '{"code":"LOST"}' });
  expect(code).toBeLessThan(0);
});

test("a transfer with an invalid offset or host is refused", async () => {
  await expect(receive("/length", { offset: 5 })).rejects.toThrow("Invalid transfer offset 5");
  await expect(receive("/length", { host: "" })).rejects.toThrow("host");
});
