import { expect, spyOn, test } from "bun:test";
import { join } from "node:path";
import { runStepsAsync } from "../../../src/base/async/steps.ts";
import { type Release, WeightedSemaphore } from "../../../src/base/async/weighted-semaphore.ts";
import { decode } from "../../../src/codec/index.ts";
import { AbortedError, Store } from "../../../src/index.ts";
import { Bodies } from "../../../src/server/converters/bodies.ts";
import { Housekeeping } from "../../../src/server/housekeeping/housekeeping.ts";
import { TestServer } from "../client.ts";
import { readRest, requestAndStall } from "../slow-client.ts";

const OBJECTS = "/v1/stores/main/objects";
const LONG = 4 * 2 ** 20;
const NEVER = new AbortController().signal;

/** Takes the whole budget of a server's copies, as stalled clients do. */
async function exhaust(server: TestServer): Promise<Release> {
  using tryTake = spyOn(WeightedSemaphore.prototype, "tryTake");
  await server.fetch("/v1/stores/main/stats");
  const budget = tryTake.mock.contexts[0] as WeightedSemaphore;
  const releases = Array.from({ length: 4 }, () => budget.tryTake(Number.POSITIVE_INFINITY)!);
  return () => {
    for (const release of releases) release();
  };
}

test("stalled clients of a string share one response body, which new clients do not get after a free", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  const ref = store.put("a".repeat(LONG), { name: "text" });
  using share = spyOn(Bodies.prototype, "share");
  const socket = join(server.directory, "serve.sock");
  const clients = await Promise.all(Array.from({ length: 4 }, () => requestAndStall(socket, "text")));
  expect(share).toHaveBeenCalledTimes(1);
  const message = await server.fetch(`${OBJECTS}/text`, { headers: { accept: "application/x-plasmid" } });
  expect(decode(await message.bytes())).toHaveLength(LONG);
  store.free(ref);
  expect((await server.fetch(`${OBJECTS}/${encodeURIComponent(String(ref))}`)).ok).toBe(false);
  clients.pop()!.socket.destroy();
  for (const client of clients) expect(await readRest(client, 97)).toEqual({ bytes: LONG, wrong: 0 });
});

test("large copied responses wait for memory, but views and small responses do not", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  const rows = Array.from({ length: 100 }, (_, i) => String(i).repeat(200));
  const values = {
    text: "\uFEFFé".repeat(20_000),
    bytes: new Uint8Array(100_000),
    both: { x: new Int8Array(100_000) },
  };
  for (const [name, value] of Object.entries({ ...values, tree: rows.slice(0, 10).map(() => [...rows]) }))
    store.put(value, { name, pin: true });
  await store.putAsync(new Blob([values.text]), { name: "blob", pin: true });
  for (let i = 0; i < 200; i++) store.put(i, { name: String(i).padEnd(500), pin: true });
  const release = await exhaust(server);

  for (const path of ["/bytes", "/both", "?limit=1"]) expect((await server.fetch(OBJECTS + path)).status).toBe(200);
  expect(await (await server.fetch(`${OBJECTS}/text`)).bytes()).toEqual(new TextEncoder().encode(values.text));
  const json = { accept: "application/json" };
  expect((await server.fetch(`${OBJECTS}/text`, { headers: { ...json, range: "bytes=0-9" } })).status).toBe(206);
  using take = spyOn(WeightedSemaphore.prototype, "take");
  const paths = [`${OBJECTS}/text`, `${OBJECTS}/blob`, `${OBJECTS}?limit=200`, "/v1/stores/main/preview?name=tree"];
  const waiting = paths.map(async (path, i) => (await server.fetch(path, { headers: i === 0 ? json : {} })).bytes());
  while (take.mock.calls.filter(([amount]) => amount > 1).length < paths.length) await Bun.sleep(1);
  release();
  const [text, blob, ...reports] = await Promise.all(waiting);
  expect(JSON.parse(Buffer.from(text!).toString())).toBe(values.text);
  expect(await (decode(blob!) as Blob).bytes()).toEqual(new TextEncoder().encode(values.text));
  for (const report of reports) expect(JSON.parse(Buffer.from(report).toString())).toBeObject();
});

test("a budget grants requests in order, and drops an aborted request", async () => {
  const budget = new WeightedSemaphore(10);
  const first = budget.tryTake(6)!;
  const gone = new AbortController();
  const second = budget.take(6, gone.signal);
  expect(budget.tryTake(1)).toBeUndefined();
  const third = budget.take(4, NEVER);
  gone.abort();
  await expect(second).rejects.toThrow(AbortedError);
  await third;
  first();
  first();
  expect(budget.tryTake(7)).toBeUndefined();
  expect(budget.tryTake(6)).toBeFunction();
});

test("four listings run concurrently, and a listing stops when its client disconnects", async () => {
  await using server = await TestServer.start();
  using list = spyOn(Housekeeping.prototype, "list");
  await server.fetch(OBJECTS);
  const housekeeping = list.mock.contexts[0] as Housekeeping;
  const listing = { store: "main", list: "", of: "objects", memory: undefined } as const;
  const stopping = AbortSignal.abort();
  const ends = await Promise.allSettled(Array.from({ length: 6 }, () => housekeeping.list(listing, stopping, NEVER)));
  expect(ends.filter(({ status }) => status === "fulfilled")).toHaveLength(4);

  using post = spyOn(Worker.prototype, "postMessage");
  await Promise.allSettled([housekeeping.list(listing, NEVER, AbortSignal.abort())]);
  expect(post).toHaveBeenLastCalledWith({ cancel: expect.any(Number) });
  const gone = new AbortController();
  const endless = { next: () => ({ done: false as const, value: gone.abort() }) };
  await expect(runStepsAsync(endless, gone.signal)).rejects.toThrow(AbortedError);
});
