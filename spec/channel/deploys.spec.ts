/** Messages whose class the receiver no longer has. */
import { afterEach, expect, test } from "bun:test";
import { Channel } from "../../src/channel/index.ts";
import { DecodeError, register, unregister } from "../../src/codec/index.ts";
import { warnings } from "../snapshot/support.ts";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import { until } from "../support/until.ts";

cleanUpAfterEach();
afterEach(() => void unregister("Order"));

class Order {
  constructor(
    readonly id: number,
    readonly data?: Uint8Array,
  ) {}
}

/** Sends messages, and then removes their class. */
async function sendOld(channel: Channel, messages: unknown[]): Promise<void> {
  register("Order", Order);
  await channel.sendMany(messages);
  unregister("Order");
}

/** Restarts the loop after each error, until the channel ends. */
async function drain(channel: Channel, received: unknown[] = []): Promise<unknown[]> {
  for (;;) {
    try {
      for await (const message of channel) received.push(message instanceof Order ? `order ${message.id}` : message);
      return received;
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      received.push("error");
    }
  }
}

test.each([0, 100_000])("a plain loop loses no message of %d bytes that it cannot decode", async bytes => {
  using channel = Channel.open(freshStore(), "orders");
  const order = (id: number) => new Order(id, new Uint8Array(bytes));
  await sendOld(channel, ["a", order(1), order(2), "b", order(3), "c"]);
  await channel.end();
  using warned = warnings();
  expect(await drain(channel)).toEqual(["a", "error", "error", "b", "error", "c"]);
  expect(await drain(channel)).toEqual([]);
  expect([...warned]).toEqual([expect.stringMatching(/"orders".*"Order" is not registered/)]);
  expect(channel.info()).toMatchObject({ ready: 3, running: 0, dropped: 0 });

  register("Order", Order);
  expect(await drain(channel)).toEqual(["order 1", "order 2", "order 3"]);
  expect(channel.length).toBe(0);
});

test("loops that have skipped messages don't wait for each other when the channel ends", async () => {
  using channel = Channel.open(freshStore(), "orders");
  using _ = warnings();
  const loops = [drain(channel), drain(channel), drain(channel)];
  for (let id = 1; id <= 9; id++) {
    register("Order", Order);
    channel.trySend(new Order(id));
    unregister("Order");
    await until(() => channel.info().running === id);
  }
  await channel.send("delayed", { delay: 5 });
  await channel.end();
  expect((await Promise.all(loops)).flat().filter(message => message !== "error")).toEqual(["delayed"]);
  expect(channel.purge()).toBe(9);
});

test("a long backlog causes a limited number of errors", async () => {
  using channel = Channel.open(freshStore(), "orders");
  const orders = Array.from({ length: 300 }, (_, id) => new Order(id));
  await sendOld(channel, [...orders, "last"]);
  await channel.end();
  using _ = warnings();
  expect(await drain(channel)).toEqual([...Array(100).fill("error"), "last"]);
  expect(channel.length).toBe(300);
});

test.each(["wait", "drop-oldest", "error"] as const)(
  "skipped messages that would fill a channel become dead letters (overflow: %s)",
  async overflow => {
    const store = freshStore();
    using channel = Channel.open(store, "orders", { capacity: 2, overflow });
    await sendOld(channel, [new Order(1), new Order(2)]);
    using _ = warnings();
    const received: unknown[] = [];
    const loop = drain(channel, received);
    for (const message of ["a", "b", "c"]) {
      await until(() => received.length >= 2 && channel.length === 1);
      await channel.send(message);
    }
    await channel.end();
    expect([await loop, channel.length, channel.dropped]).toEqual([["error", "error", "a", "b", "c"], 1, 0]);

    register("Order", Order);
    using moved = Channel.open(store, "orders-undecodable");
    expect((await moved.peek()).map(({ value, failure }) => [value, failure?.source])).toEqual([
      [new Order(2), "orders"],
    ]);
    expect(await drain(channel)).toEqual(["order 1"]);
  },
);
