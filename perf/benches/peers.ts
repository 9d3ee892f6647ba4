/**
 * Sends bytes to a waiting process through Plasmid and through competing transports (peers), timed until the receiver
 * has read every page. Each peer uses its fastest configuration. The order is shuffled every round, because one
 * transfer affects the CPU caches of the next. So the receiver is asleep when the bytes arrive, except in the row for
 * messages in quick succession. Missing peers are reported as not installed.
 */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { formatBytes } from "../../src/base/units/size-text.ts";
import { openLmdb } from "../peers/lmdb.ts";
import { RedisServer } from "../peers/redis.ts";
import { type Arrival, type Notice, sumOfPages, type Transport } from "../peers/transports.ts";
import { destroyStore, directory, newStore, times } from "../run/bench.ts";
import { latencyOf } from "../run/call-costs.ts";
import { Child } from "../run/child.ts";
import { NotInstalled } from "../run/installed.ts";
import { nowNs } from "../run/limits.ts";
import { against, report } from "../run/report.ts";
import { median } from "../stats/median.ts";
import { randomFrom, shuffle } from "../stats/random.ts";
import { exactly, quotients, sampleOf } from "../stats/sample.ts";

const MAX_BYTES = 2 ** 26;

/**
 * Payload sizes and round counts. The warm-up rounds let the JIT compile our code; most competitors are native code and
 * need none.
 */
const SIZES = [
  { bytes: 1024, warmUps: 300, rounds: times(1_000) },
  { bytes: MAX_BYTES, warmUps: 4, rounds: times(30) },
];
/** Each round of messages in quick succession starts with untimed ones, because polling has stopped in between. */
const SUCCESSION = { warmUps: 20, rounds: times(20), untimed: 200, timed: 200 };
const TOTAL =
  SIZES.reduce((sum, { warmUps, rounds }) => sum + warmUps + rounds, 0) +
  (SUCCESSION.warmUps + SUCCESSION.rounds) * (SUCCESSION.untimed + SUCCESSION.timed);
const NAMES = {
  plasmid: "Plasmid",
  redis: "Redis, Unix socket",
  lmdb: "LMDB in /dev/shm",
  file: "a mapped file, Bun.mmap",
  ipc: "Bun's IPC",
  thread: "postMessage, SharedArrayBuffer",
} as const;
type Name = keyof typeof NAMES;

/** One transport's sending side. */
interface Sender {
  send(bytes: Uint8Array<ArrayBuffer>): Promise<Arrival>;
  end(): Promise<void>;
}

async function receiver(transport: Transport, address: string): Promise<Child> {
  const child = new Child("receiver", [transport, address, String(TOTAL)], {
    ipc: transport !== "plasmid",
  });
  await child.receive();
  return child;
}

/** Creates a sender that writes the bytes and then notifies the receiver. */
async function notifyingSender(
  transport: Transport,
  address: string,
  write: (bytes: Uint8Array, notice: Notice, send: (notice: Notice) => void) => void,
  end = () => {},
): Promise<Sender> {
  const child = await receiver(transport, address);
  const send = (notice: Notice) => child.sendIpc(notice);
  return {
    async send(bytes) {
      write(bytes, { startNs: nowNs(), length: bytes.length }, send);
      return await child.receive<Arrival>();
    },
    async end() {
      child.disconnect();
      await child[Symbol.asyncDispose]();
      end();
    },
  };
}

await using redis = await RedisServer.start(directory);

const SENDERS: Record<Name, () => Promise<Sender>> = {
  async plasmid() {
    const store = newStore({ capacity: "256MiB" });
    const child = await receiver("plasmid", store.name);
    let i = 0;
    return {
      async send(bytes) {
        const name = `handed/${i++}`;
        store.put({ startNs: nowNs(), bytes }, { name });
        const arrival = await child.receive<Arrival>();
        // A later put reuses the pages, once the receiver has collected its view.
        store.free(name);
        return arrival;
      },
      async end() {
        await child[Symbol.asyncDispose]();
        destroyStore(store);
      },
    };
  },
  async redis() {
    if (redis === undefined) throw new NotInstalled("redis-server");
    const client = new Bun.RedisClient(redis.url);
    await client.connect();
    return await notifyingSender(
      "redis",
      redis.url,
      // The two commands need no await between them, because Redis runs them in order.
      (bytes, notice) => {
        void client.set("handed", bytes);
        void client.publish("notice", JSON.stringify(notice));
      },
      () => client.close(),
    );
  },
  async lmdb() {
    const path = join(directory, "lmdb");
    const database = await openLmdb(path);
    return await notifyingSender(
      "lmdb",
      path,
      (bytes, notice, send) => {
        database.putSync("handed", bytes);
        send(notice);
      },
      () => void database.close(),
    );
  },
  async file() {
    const path = join(directory, "handed");
    writeFileSync(path, Buffer.alloc(MAX_BYTES));
    const mapped = Bun.mmap(path);
    return await notifyingSender("file", path, (bytes, notice, send) => {
      mapped.set(bytes);
      send(notice);
    });
  },
  ipc: () => notifyingSender("ipc", "-", (bytes, notice, send) => send({ ...notice, bytes })),
  async thread() {
    const worker = new Worker(join(import.meta.dir, "children/thread.ts"));
    const nextArrival = () =>
      new Promise<Arrival>(resolve => worker.addEventListener("message", ({ data }) => resolve(data), { once: true }));
    const shared = new Uint8Array(new SharedArrayBuffer(MAX_BYTES));
    return {
      async send(bytes) {
        const arrival = nextArrival();
        const startNs = nowNs();
        shared.set(bytes);
        worker.postMessage({ startNs, length: bytes.length, bytes: shared });
        return await arrival;
      },
      end: async () => worker.terminate(),
    };
  },
};

const random = randomFrom(1);
const senders = new Map<Name, Sender>();
const missing = new Map<Name, string>();
for (const name of Object.keys(NAMES) as Name[]) {
  try {
    senders.set(name, await SENDERS[name]());
  } catch (error) {
    if (name === "plasmid") throw error;
    missing.set(name, error instanceof NotInstalled ? "not installed" : `does not work: ${(error as Error).message}`);
  }
}
await measureSuccession();
for (const size of SIZES) await measure(size);
for (const sender of senders.values()) await sender.end();

/** Returns the time of one transfer in ns. */
async function transfer(name: Name, bytes: Uint8Array<ArrayBuffer>): Promise<number> {
  const { ns, sum } = await senders.get(name)!.send(bytes);
  if (sum !== sumOfPages(bytes)) throw new Error(`${NAMES[name]} delivered the wrong bytes`);
  return ns;
}

/** Sends each message as soon as the receiver has confirmed the last one. */
async function measureSuccession(): Promise<void> {
  const { warmUps, rounds, untimed, timed } = SUCCESSION;
  const ns = { plasmid: [] as number[][], ipc: [] as number[][] };
  const bytes = new Uint8Array(1024);
  for (let round = 0; round < warmUps + rounds; round++) {
    for (const name of shuffle<keyof typeof ns>(["plasmid", "ipc"], random)) {
      const window: number[] = [];
      for (let i = 0; i < untimed + timed; i++) window.push(await transfer(name, bytes.fill(i % 256)));
      if (round >= warmUps) ns[name].push(window.slice(untimed));
    }
  }
  const mediansUs = (windows: number[][]) => windows.map(window => median(window) / 1e3);
  report({
    what: "messages of 1 KiB in quick succession",
    ...against(NAMES.ipc, "µs", mediansUs(ns.plasmid), mediansUs(ns.ipc)),
    calls: { own: latencyOf(ns.plasmid.flat()), peer: latencyOf(ns.ipc.flat()) },
  });
}

async function measure({ bytes: size, warmUps, rounds }: (typeof SIZES)[number]): Promise<void> {
  const us = new Map<Name, number[]>([...senders.keys()].map(name => [name, []]));
  // One buffer for all rounds, so that no sender pays for collecting old ones.
  const bytes = new Uint8Array(size);
  for (let round = 0; round < warmUps + rounds; round++) {
    bytes.fill(round % 256);
    for (const name of shuffle([...senders.keys()], random)) {
      const ns = await transfer(name, bytes);
      if (round >= warmUps) us.get(name)!.push(ns / 1e3);
    }
  }
  const mine = us.get("plasmid")!;
  for (const name of Object.keys(NAMES) as Name[]) {
    if (name === "plasmid") continue;
    const theirs = us.get(name);
    report({
      what: `${formatBytes(size, "short")} to a process that waits`,
      unit: "µs",
      bytes: size,
      measured: sampleOf(mine),
      limit: theirs
        ? { what: NAMES[name], measured: sampleOf(theirs) }
        : { what: `${NAMES[name]}: ${missing.get(name)}`, measured: exactly(Number.NaN) },
      ...(theirs && {
        ratio: sampleOf(quotients(theirs, mine)),
        calls: { own: latencyOf(mine.map(us => us * 1e3)), peer: latencyOf(theirs.map(us => us * 1e3)) },
      }),
    });
  }
}
