/**
 * Receives messages. Arguments: `channel STORE`, `fifo PATH` or `ipc`. Each request announces the number and size of
 * the messages; the response is the arrival time of the last one.
 */
import { openSync, readSync } from "node:fs";
import { Channel } from "../../../src/channel/index.ts";
import { openStore } from "../../run/bench.ts";
import { requests, respond } from "../../run/child.ts";
import { nowNs } from "../../run/limits.ts";

/** Announces how many messages the benchmark will send, and the size of each. */
export interface Expected {
  count: number;
  bytes: number;
}

type Receive = (expected: Expected) => unknown;

const [transport, address] = process.argv.slice(2) as ["channel" | "fifo" | "ipc", string];

const transports: Record<typeof transport, () => Receive> = {
  channel() {
    const messages = Channel.open<Uint8Array>(openStore(address), "messages")[Symbol.asyncIterator]();
    return async ({ count }) => {
      for (let i = 0; i < count; i++) check((await messages.next()).value!);
    };
  },
  fifo() {
    const fd = openSync(address, "r");
    return ({ count, bytes }) => {
      const message = new Uint8Array(bytes);
      for (let i = 0; i < count; i++) {
        for (let read = 0; read < bytes;) read += readSync(fd, message, read, bytes - read, null);
        check(message);
      }
    };
  },
  ipc() {
    let received = 0;
    let expected = Number.POSITIVE_INFINITY;
    let resolve = () => {};
    process.on("message", message => {
      check(message as Uint8Array);
      if (++received >= expected) resolve();
    });
    return async ({ count }) => {
      expected = count;
      if (received < count) {
        await new Promise<void>(done => {
          resolve = done;
        });
      }
      received -= count;
      expected = Number.POSITIVE_INFINITY;
    };
  },
};

function check(message: Uint8Array): void {
  if (message.at(-1) !== 1) throw new Error("a message is corrupt");
}

const receive = transports[transport]();
respond("ready");
for await (const expected of requests<Expected>()) {
  await receive(expected);
  respond(nowNs());
}
process.exit(0);
