/**
 * Runs on Bun or Node.js. Sends each message to one of many channels, which a second process reads, and awaits its answer
 * over IPC. Arguments: the number of channels, and a store's name or, for pub/sub, the socket of Redis.
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { Redis } from "ioredis";
import { Channel } from "../../../src/channel/index.ts";
import { Store } from "../../../src/index.ts";
import { directory } from "../../run/bench.ts";
import { respond } from "../../run/child.ts";

interface Broker {
  send(channel: number, message: number): Promise<unknown>;
  read(receive: (message: number) => void): unknown;
}

const [count, place, role] = process.argv.slice(2) as [string, string, string?];
const names = Array.from({ length: Number(count) }, (_, i) => `user ${i}`);

function channels(): Broker {
  const store = Store.open(place, { directory, lifetime: "last-close" });
  const all = names.map(name => Channel.open<number>(store, name, { capacity: 16 }));
  return {
    send: (channel, message) => all[channel]!.send(message),
    read(receive) {
      for (const channel of all)
        void (async () => {
          for await (const message of channel) receive(message);
        })();
    },
  };
}

function pubSub(): Broker {
  const redis = new Redis({ path: place });
  return {
    send: (channel, message) => redis.publish(names[channel]!, String(message)),
    read: receive => redis.on("message", (_, message) => receive(Number(message))).subscribe(...names),
  };
}

const broker = place.startsWith("/") ? pubSub() : channels();
if (role === "reader") {
  process.on("disconnect", () => process.exit(0));
  await broker.read(message => process.send!(message));
  process.send!("ready");
} else {
  const reader = fork(import.meta.filename, [count, place, "reader"]);
  await once(reader, "message");
  respond("ready");
  let sent = 0;
  for await (const line of createInterface({ input: process.stdin })) {
    const [first, start] = [sent, performance.now()];
    for (const end = start + Number(line); performance.now() < end; sent++) {
      const [[answer]] = await Promise.all([once(reader, "message"), broker.send((sent * 7919) % names.length, sent)]);
      if (answer !== sent) throw new Error("the reader has received the wrong message");
    }
    respond(((performance.now() - start) * 1e3) / (sent - first));
  }
  reader.disconnect();
  await once(reader, "exit");
  process.exit(0);
}
