import { expect, test } from "bun:test";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { Store } from "../../../src/index.ts";
import { fromNpy, type Tensor, toNpy } from "../../../src/tensor/index.ts";
import { until } from "../../support/until.ts";
import { TestServer } from "../client.ts";

const OBJECTS = "/v1/stores/main/objects";
const MIB = 2 ** 20;
const headers = { "content-type": "application/x-npy" };

/** A file with so many bytes behind its header, which has no padding. */
function npy(descr: string, shape: string, bytes: number, order = "False", version = 1): Buffer<ArrayBuffer> {
  const text = `{'descr': '${descr}', 'fortran_order': ${order}, 'shape': (${shape}), }\n`;
  const length = Buffer.alloc(version === 1 ? 2 : 4);
  length.writeUint16LE(text.length);
  const elements = Buffer.alloc(bytes, descr === "|b1" ? Uint8Array.of(0, 1, 1) : "elements of a file.");
  return Buffer.concat([
    Buffer.from("\x93NUMPY", "latin1"),
    Buffer.of(version, 0),
    length,
    Buffer.from(text),
    elements,
  ]);
}

function put(server: TestServer, name: string, body: RequestInit["body"]): Promise<Response> {
  return server.fetch(`${OBJECTS}/${name}`, { method: "PUT", headers, body });
}

/** The bytes as a body without a Content-Length, which the server reads whole. */
function chunked(bytes: Uint8Array): ReadableStream {
  return new ReadableStream({
    async pull(stream) {
      stream.enqueue(bytes);
      await Bun.sleep(1);
      stream.close();
    },
  });
}

/** Sends the head of a request. */
function begin(server: TestServer, name: string, length: number): Socket {
  const socket = connect(join(server.directory, "serve.sock")).on("error", () => {});
  const fields = `Host: localhost\r\nContent-Type: application/x-npy\r\nContent-Length: ${length}`;
  socket.write(`PUT ${OBJECTS}/${name} HTTP/1.1\r\n${fields}\r\n\r\n`);
  return socket;
}

async function statusOf(socket: Socket): Promise<number> {
  const [answer] = await once(socket, "data");
  socket.destroy();
  return Number(String(answer).split(" ")[1]);
}

test("a .npy body with a Content-Length is stored as a Tensor, regardless of max-body", async () => {
  await using server = await TestServer.start({ "max-body": "1KiB" });
  using store = Store.open("main", { directory: server.directory });
  const files = [
    npy("<f4", "512, 1024", 2 * MIB),
    npy("<i8", "100, 300", 240_000, "True"),
    npy("<f2", "20000,", 40_000, "False", 2),
    npy("|b1", "300, 200", 60_000),
    npy("|u1", "32768,", 32_768),
    npy("|u1", "32767,", 32_767),
    npy("|b1", "3,", 3),
    npy("<i2", "2, 3", 12, "True"),
    npy("<f8", "", 8),
    npy("<f8", "0, 3", 0),
  ];
  for (const [i, file] of files.entries()) {
    expect((await put(server, `n${i}`, file)).status).toBe(201);
    const wanted = fromNpy(new Uint8Array(file));
    expect(store.peek(`n${i}`)).toStrictEqual(wanted);
    expect(await (await server.fetch(`${OBJECTS}/n${i}`)).bytes()).toEqual(toNpy(wanted));
  }
  expect((await put(server, "whole", chunked(files[3]!))).status).toBe(413);
});

test("an invalid .npy body gets the same response with or without a length, and leaves nothing behind", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  const good = npy("<f4", "20000,", 80_000);
  const files = [
    ...[1, 7, 9, 11, 30].map(bytes => good.subarray(0, bytes)),
    good.subarray(1),
    npy("<f4", "20000,", 80_000, "False", 4),
    npy("<f4", "20000,", 79_999),
    npy("<f4", "20000,", 80_001),
    npy("<f4", "2,", 9),
    npy(">f4", "20000,", 80_000),
    npy("<c8", "10000,", 80_000),
    npy("<f4", "20000,", 80_000, "Maybe"),
    npy("<f4", `${"1, ".repeat(64)}20000`, 80_000),
    npy("<f4", `${"1, ".repeat(64)}2`, 8),
  ];
  for (const file of files) {
    const answers = [await put(server, "n", file), await put(server, "n", chunked(file))];
    expect(answers.map(({ status }) => status)).toEqual([400, 400]);
    expect(await answers[0]!.json()).toEqual(await answers[1]!.json());
  }
  expect(store.stats()).toMatchObject({ objects: 0, used: 0 });
});

test("a .npy body follows the rules of names, pins and sizes", async () => {
  await using server = await TestServer.start({ capacity: "16MiB" });
  using store = Store.open("main", { directory: server.directory });
  const file = npy("<f4", "20000,", 80_000);
  expect((await put(server, "large", npy("|u1", `${17 * MIB},`, 17 * MIB))).status).toBe(507);
  expect(await statusOf(begin(server, "huge", 2 ** 33))).toBe(413);
  const longHeader = begin(server, "header", 2 ** 31);
  longHeader.write(Buffer.from("\x93NUMPY\x02\0\0\0\0\x40", "latin1"));
  expect(await statusOf(longHeader)).toBe(413);
  expect((await put(server, "n", file)).status).toBe(201);
  expect((await put(server, "n", file)).status).toBe(409);
  expect(store.stats().objects).toBe(1);
  expect((await put(server, "n?replace&pin", file)).status).toBe(200);
  expect(store.holders("n").map(({ kind }) => kind)).toEqual(["pin"]);
});

test("the header of a .npy body may arrive in several chunks", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  for (const count of [3, 20_000]) {
    const file = npy("<i4", `${count},`, 4 * count, "False", 2);
    const socket = begin(server, `n${count}`, file.length);
    const start = file.length - 4 * count;
    const cuts = [0, 3, 9, 12, 40, start, start + 1, file.length];
    for (let i = 1; i < cuts.length; i++) {
      await Bun.sleep(5);
      socket.write(file.subarray(cuts[i - 1], cuts[i]));
    }
    expect(await statusOf(socket)).toBe(201);
    expect(store.peek(`n${count}`)).toEqual(fromNpy(new Uint8Array(file)));
  }
});

test("a .npy body is streamed into the store, and leaves nothing behind if its connection drops", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  const file = npy("|u1", `${MIB},`, MIB);
  const socket = begin(server, "n", file.length);
  socket.write(file.subarray(0, 1000));
  await until(() => store.stats().used >= MIB);
  socket.destroy();
  await until(() => store.stats().used === 0);
  expect(store.stats().objects).toBe(0);
});

test("a .npy body waits for space, and a client that disconnects meanwhile allocates none", async () => {
  await using server = await TestServer.start({ capacity: "16MiB" });
  using store = Store.open("main", { directory: server.directory });
  store.put(new Uint8Array(12 * MIB), { name: "old", pin: true });
  const file = npy("|u1", `${6 * MIB},`, 6 * MIB);
  const leaving = begin(server, "left", file.length);
  leaving.write(file.subarray(0, 1000));
  const putting = put(server, "new", file);
  await Bun.sleep(100);
  leaving.destroy();
  expect((await server.fetch("/readyz")).status).toBe(200);
  store.free("old");
  expect((await putting).status).toBe(201);
  expect(Buffer.compare(store.peek<Tensor<Uint8Array>>("new")!.data, file.subarray(-6 * MIB))).toBe(0);
  await until(() => store.stats().objects === 1);
});
