/** Messages whose class the receiver no longer has. */
import { afterEach, expect, test } from "bun:test";
import { join } from "node:path";
import { Channel, ChannelFullError, listChannels } from "../../src/channel/index.ts";
import { DecodeError, register, unregister } from "../../src/codec/index.ts";
import { ObjectLostError, type Store } from "../../src/index.ts";
import { load, save } from "../../src/snapshot/index.ts";
import { putLayered, rebooted, snapshotPath, warnings } from "../snapshot/support.ts";
import { cleanUpAfterEach, directory, freshStore, sameStore } from "../store/fresh.ts";
import { type Body, startProcess } from "../store/process.ts";
import { removeFoldersAfterEach, spillFolder } from "../store/spill-folder.ts";
import { until } from "../support/until.ts";

cleanUpAfterEach();
removeFoldersAfterEach();
afterEach(() => void unregister("Order"));

const SOURCE = join(import.meta.dir, "..", "..", "src");
const MIB = 2 ** 20;

class Order {
  constructor(
    readonly id: number,
    readonly data?: unknown,
  ) {}
}

const orders = (length: number, data: () => unknown = () => undefined) =>
  Array.from({ length }, (_, id) => new Order(id, data()));

/** Sends messages one by one, and then removes their class. */
function sendOld(channel: Channel, messages: unknown[]): void {
  register("Order", Order);
  for (const message of messages) if (!channel.trySend(message)) throw new Error("the channel is full");
  unregister("Order");
}

/** Restarts the loop after each DecodeError, until the channel has no message left. */
async function drain(channel: Channel, received: unknown[] = []): Promise<unknown[]> {
  while (channel.length > 0) {
    try {
      for await (const message of channel) {
        received.push(message instanceof Order ? message.id : message);
        if (channel.length === 0) break;
      }
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      received.push("error");
    }
  }
  return received;
}

const failureOf = (work: Promise<unknown>) => work.then(() => expect.unreachable()).catch((error: Error) => error);
const movedOf = (store: Store) => Channel.open(store, "orders-undecodable");

test.each([0, 100_000])("a message of %d bytes moves at once, throws once, and can be requeued", async bytes => {
  const store = freshStore({ capacity: "64MiB" });
  using channel = Channel.open(store, "orders");
  using warned = warnings();
  const [a, b, c] = orders(3, () => new Uint8Array(bytes));
  sendOld(channel, [a, "a", b, c, "b"]);
  const error = await failureOf(Array.fromAsync(channel));
  expect(error).toBeInstanceOf(DecodeError);
  for (const text of [error.message, error.stack]) expect(text).toMatch(/"Order".*moved to .*"orders-undecodable"/);
  using moved = movedOf(store);
  expect([channel.info(), moved.info()]).toMatchObject([
    { ready: 4, running: 0, receivers: 0 },
    { ready: 1, capacity: 65_536 },
  ]);
  expect(await drain(channel)).toEqual(["a", "error", "error", "b"]);
  expect((await moved.peek()).map(({ failure }) => failure)).toMatchObject(
    Array(3).fill({ source: "orders", error: expect.stringContaining('"Order"') }),
  );
  register("Order", Order);
  expect(await moved.requeue()).toEqual({ requeued: 3, left: 0 });
  expect([await drain(channel), channel.dropped, [...warned]]).toEqual([[0, 1, 2], 0, []]);
  store.check();
});

test("thousands of them don't stall a queue", async () => {
  const store = freshStore();
  using channel = Channel.open(store, "orders");
  for (let round = 0; round < 3; round++) {
    sendOld(channel, [...orders(1000), "good"]);
    expect(await drain(channel)).toEqual([...Array(1000).fill("error"), "good"]);
  }
  expect(movedOf(store).length).toBe(3000);
}, 60_000);

test("they don't make drop-oldest drop other messages", async () => {
  using channel = Channel.open(freshStore(), "orders", { capacity: 50, overflow: "drop-oldest" });
  sendOld(channel, orders(49));
  const received: unknown[] = [];
  const loop = (async () => {
    while (received.length < 99)
      await Array.fromAsync(channel, value => received.push(value)).catch(() => received.push("error"));
  })();
  await until(() => received.length === 49);
  const good = Array.from({ length: 50 }, (_, i) => i);
  await channel.sendMany(good);
  await channel.end();
  await loop;
  expect([received.slice(49), channel.dropped]).toEqual([good, 0]);
});

const LARGE: Record<string, (store: Store) => unknown> = {
  arrays: () => new Uint8Array(300_000),
  "refs to arrays": store => store.put([store.put(new Uint8Array(300_000))]),
};

test.each(Object.keys(LARGE))("messages with %s take at most a quarter of the store", async kind => {
  const store = freshStore();
  using channel = Channel.open(store, "orders");
  const { used } = store.stats();
  sendOld(channel, [...orders(30, () => LARGE[kind]!(store)), "good"]);
  const each = (store.stats().used - used) / 30;
  const errors = [await failureOf(drain(channel)), await failureOf(drain(channel))];
  for (const error of errors) {
    expect([error.constructor, error.cause]).toEqual([ChannelFullError, expect.any(DecodeError)]);
    expect(error.message).toMatch(/"orders-undecodable" is full.*requeue.*purge/);
  }
  using moved = movedOf(store);
  expect(store.stats().used - used - each * (30 - moved.length)).toBeWithin(4 * MIB - 2 * each, 4 * MIB);
  expect(await channel.peek({ limit: 1 })).toMatchObject([{ state: "ready", attempts: 0, failure: undefined }]);

  const purged = moved.purge();
  expect(await failureOf(drain(channel))).toBeInstanceOf(ChannelFullError);
  expect([moved.length, channel.length]).toEqual([purged, 31 - 2 * purged]);
  register("Order", Order);
  expect(await moved.requeue()).toEqual({ requeued: purged, left: 0 });
  expect(new Set(await drain(channel))).toEqual(new Set([...orders(30).keys(), "good"].slice(purged)));
  store.check();
});

test("a pinned object that they refer to does not count, and a shared one counts once", async () => {
  const store = freshStore();
  using channel = Channel.open(store, "orders");
  const refs = [store.put(new Uint8Array(6 * MIB), { pin: true }), store.put(new Uint8Array(MIB))];
  sendOld(
    channel,
    orders(20, () => refs),
  );
  expect(await drain(channel)).toHaveLength(20);
});

test("small ones take at most a quarter of the store's objects", async () => {
  const store = freshStore({ maxObjects: 400 });
  using channel = Channel.open(store, "orders");
  sendOld(channel, orders(150));
  expect(await failureOf(drain(channel))).toBeInstanceOf(ChannelFullError);
  expect(movedOf(store).length).toBeWithin(45, 100);
});

test("a message that is larger than a quarter stays, and a leased loop can discard it", async () => {
  using channel = Channel.open(freshStore(), "orders");
  sendOld(channel, [new Order(1, new Uint8Array(5 * MIB)), "good"]);
  expect((await failureOf(drain(channel))).message).toMatch(/quarter of the space.*discard it in a leased loop/);
  for await (const job of channel.leased({ maxAttempts: 1 })) {
    expect(() => job.value).toThrow(DecodeError);
    job.done();
    break;
  }
  expect([await drain(channel), channel.dropped]).toEqual([["good"], 0]);
});

test("they move in a store that is nearly full, and requeue finds their source without a failure", async () => {
  const store = freshStore({ fullTimeout: 0 });
  using channel = Channel.open(store, "orders");
  sendOld(channel, [...orders(2), "good"]);
  const filler = store.put(new Uint8Array(store.stats().largest - 50_000));
  expect(await drain(channel)).toEqual(["error", "error", "good"]);
  using moved = movedOf(store);
  expect((await moved.peek()).map(({ failure }) => failure)).toEqual([undefined, undefined]);
  expect(await moved.requeue()).toEqual({ requeued: 2, left: 0 });
  store.free(filler);
  expect([await drain(channel), moved.options.capacity]).toEqual([["error", "error"], 16_384]);
});

test("they stay if the store has no space for the channel", async () => {
  const store = freshStore({ fullTimeout: 0 });
  using channel = Channel.open(store, "orders");
  sendOld(channel, orders(1));
  const filler = store.put(new Uint8Array(store.stats().largest - 10_000));
  expect((await failureOf(drain(channel))).message).toContain('"orders-undecodable" cannot be opened');
  store.free(filler);
  expect(await drain(channel)).toEqual(["error"]);
});

test.each([
  ["is full", (store: Store) => Channel.open(store, "orders-undecodable", { capacity: 1, overflow: "drop-oldest" })],
  ["has ended", (store: Store) => movedOf(store).end()],
  ["is a fanout channel", (store: Store) => Channel.open(store, "orders-undecodable", { mode: "fanout" })],
])("none is lost if the application has changed the channel, so that it %s", async (reason, change) => {
  const store = freshStore();
  using channel = Channel.open(store, "orders");
  await change(store);
  sendOld(channel, orders(3));
  expect((await failureOf(drain(channel))).message).toContain(reason);
  expect(channel.length + movedOf(store).length).toBe(3);
  Channel.destroy(store, "orders-undecodable");
  await drain(channel);
});

test("long names get channels of their own", async () => {
  const store = freshStore({ capacity: "32MiB" });
  const names = ["a".repeat(492), "a".repeat(493), "a".repeat(510), "€".repeat(170), `a${"😀".repeat(127)}`];
  for (const name of names) {
    using channel = Channel.open(store, name);
    sendOld(channel, orders(1));
    const [, to] = /channel "([^"]+-undecodable)"/.exec((await failureOf(Array.fromAsync(channel))).message)!;
    using moved = Channel.open(store, to!);
    expect((await moved.peek())[0]!.failure!.source).toBe(name);
    expect([await moved.requeue(), channel.length]).toEqual([{ requeued: 1, left: 0 }, 1]);
  }
  expect(listChannels(store)).toHaveLength(2 * names.length);
});

test("a loop over the moved messages loses none either", async () => {
  const store = freshStore();
  using channel = Channel.open(store, "orders");
  sendOld(channel, orders(1));
  using moved = movedOf(store);
  expect([await drain(channel), await drain(moved)]).toEqual([["error"], ["error"]]);
  await Channel.open(store, "orders-undecodable-undecodable").requeue();
  await moved.requeue();
  register("Order", Order);
  expect(await drain(channel)).toEqual([0]);
});

test("a waiting loop, and concurrent calls of next, lose none", async () => {
  const store = freshStore();
  using channel = Channel.open(store, "orders");
  const iterator = channel[Symbol.asyncIterator]();
  const calls = Promise.allSettled([iterator.next(), iterator.next(), iterator.next()]);
  await Bun.sleep(1);
  sendOld(channel, [...orders(2), "good"]);
  const seen = (await calls).flatMap(call => (call.status === "rejected" ? "error" : (call.value.value ?? [])));
  expect([await drain(channel, seen), movedOf(store).length]).toEqual([["error", "error", "good"], 2]);
});

test("messages on disk move too", async () => {
  const store = freshStore({ spill: spillFolder() });
  using channel = Channel.open(store, "orders");
  sendOld(channel, [new Order(1, new Uint8Array(MIB)), "good"]);
  const later = Array.from({ length: 20 }, () => store.put(new Uint8Array(MIB)));
  expect(store.objects().find(({ contained, bytes }) => contained > 0 && bytes > MIB)?.state).toBe("spilled");
  for (const ref of later) store.free(ref);
  expect([await drain(channel), movedOf(store).length]).toEqual([["error", "good"], 1]);
});

test("each, leased, peek and a fanout channel report the error, and move nothing", async () => {
  const store = freshStore();
  using channel = Channel.open(store, "orders");
  sendOld(channel, orders(1));
  const errors: unknown[] = [];
  const consumer = channel.each(() => {}, { onError: error => errors.push(error) });
  await until(() => errors.length > 1);
  await consumer.stop();
  const [peeked] = await channel.peek();
  expect(() => peeked!.value).toThrow(DecodeError);
  for await (const job of channel.leased()) {
    expect(() => job.value).toThrow(DecodeError);
    break;
  }
  using news = Channel.open(store, "news", { mode: "fanout" });
  const listening = failureOf(Array.fromAsync(news));
  sendOld(news, orders(1));
  expect([errors[0], await listening]).toEqual([expect.any(DecodeError), expect.any(DecodeError)]);
  expect([channel.length, listChannels(store).length]).toEqual([1, 2]);
});

test("a collection that has lost a part is reported, and blocks no receiver", async () => {
  const store = freshStore();
  using channel = Channel.open(sameStore(store), "orders");
  const part = putLayered(store, "users");
  await Channel.open(store, "orders").sendMany([store.getSync("users"), "good"]);
  store.free(part);
  for await (const job of channel.leased()) {
    expect(() => job.value).toThrow(ObjectLostError);
    break;
  }
  await expect(Array.fromAsync(channel)).rejects.toThrow(ObjectLostError);
  expect([await drain(channel), movedOf(store).length]).toEqual([["good"], 1]);
});

test("moved messages survive a reboot", async () => {
  using path = snapshotPath();
  let store = freshStore();
  sendOld(Channel.open(store, "orders"), orders(2));
  await drain(Channel.open(store, "orders"));
  await save(store, path.file);
  store = rebooted(store);
  await load(store, path.file);
  register("Order", Order);
  await movedOf(store).requeue();
  expect(await drain(Channel.open(store, "orders"))).toEqual([0, 1]);
});

/** Leaves the messages as a loop of 0.8 did that had skipped them: running, and delivered several times. */
const skip: Body<[string, string, string]> = async ({ plasmid, say }, source, directory, name) => {
  const { Channel } = (await import(`${source}/channel/index.ts`)) as typeof import("../../src/channel/index.ts");
  const channel = Channel.open(plasmid.Store.open(name, { directory, mustExist: true }), "orders");
  for await (const job of channel.leased()) job.attempts < 3 ? job.retry() : say("skipped");
};

test.each([true, false])("messages that 0.8 has skipped are delivered (decodable: %p)", async isDecodable => {
  const store = freshStore();
  using channel = Channel.open(store, "orders");
  sendOld(channel, orders(2));
  const old = startProcess(skip, SOURCE, directory, store.name);
  for (let i = 0; i < 2; i++) await old.line();
  await old.kill();
  if (isDecodable) register("Order", Order);
  expect(await drain(channel)).toEqual(isDecodable ? [0, 1] : ["error", "error"]);
  expect(movedOf(store).length).toBe(isDecodable ? 0 : 2);
});

/** Restarts a plain loop, until the moved messages fill their channel. With `requeues`, that never happens. */
const consume: Body<[string, string, string, boolean]> = async (
  { plasmid, say },
  source,
  directory,
  name,
  requeues,
) => {
  const { Channel } = (await import(`${source}/channel/index.ts`)) as typeof import("../../src/channel/index.ts");
  const store = plasmid.Store.open(name, { directory, mustExist: true });
  const channel = Channel.open(store, "orders");
  for (let errors = 0; ; errors++) {
    const error = await Array.fromAsync(channel).catch(error => error);
    if (!(error instanceof plasmid.DecodeError)) return say(errors);
    if (!requeues) continue;
    using moved = Channel.open(store, "orders-undecodable");
    await moved.requeue();
    if (errors === 20) say("working");
  }
};

test("several consumers report each message once, and together stay within the quarter", async () => {
  const store = freshStore();
  using channel = Channel.open(store, "orders");
  const consumers = [1, 2, 3].map(() => startProcess(consume, SOURCE, directory, store.name, false));
  await until(() => channel.receivers === 3);
  sendOld(
    channel,
    orders(200, () => new Uint8Array(40_000)),
  );
  const errors = await Promise.all(consumers.map(consumer => consumer.json<number>()));
  const { length } = movedOf(store);
  expect([errors.reduce((sum, count) => sum + count), channel.length]).toEqual([length, 200 - length]);
  const tables = store.objects().filter(({ structure }) => structure?.name === "orders-undecodable");
  expect(tables.reduce((sum, { bytes }) => sum + bytes, length * 40_000)).toBeWithin(3 * MIB, 4 * MIB);
}, 60_000);

test("killed consumers neither lose nor duplicate one", async () => {
  const store = freshStore();
  using channel = Channel.open(store, "orders");
  sendOld(channel, orders(20));
  for (let round = 0; round < 3; round++) {
    const consumers = [1, 2].map(() => startProcess(consume, SOURCE, directory, store.name, true));
    for (const consumer of consumers) expect(await consumer.line()).toBe("working");
    for (const consumer of consumers) await consumer.kill();
  }
  register("Order", Order);
  await movedOf(store).requeue();
  expect(((await drain(channel)) as number[]).sort((a, b) => a - b)).toEqual([...orders(20).keys()]);
  store.check();
}, 60_000);
