import { join } from "node:path";
import { RedisServer } from "../peers/redis.ts";
import { directory } from "../run/bench.ts";
import { Child } from "../run/child.ts";
import { installed, NotInstalled } from "../run/installed.ts";

export const BATCH_SIZE = 5000;
const WORKERS = 2;
const TASK = join(import.meta.dir, "peer-task.ts");

/** A pool or queue that runs no-op tasks. */
export interface Caller extends AsyncDisposable {
  readonly name: string;
  /** The number of concurrent calls per round. */
  readonly batchSize: number;
  call(): Promise<unknown>;
  /** Makes `count` concurrent calls. Defaults to repeating `call`. */
  callMany?(count: number): Promise<unknown>;
}

/** Starts the pools and queues that Plasmid is compared with. Those that are not installed are reported on stderr. */
export async function startPeers(): Promise<Caller[]> {
  const peers: Caller[] = [new MessageWorkers("Bun's Worker, postMessage", WORKERS)];
  for (const start of [piscina, tinypool, bullmq]) {
    try {
      peers.push(await start());
    } catch (error) {
      if (!(error instanceof NotInstalled)) throw error;
      console.error(error.message);
    }
  }
  return peers;
}

async function piscina(): Promise<Caller> {
  const { Piscina } = await installed("piscina", () => import("piscina"));
  const pool = new Piscina({ filename: TASK, minThreads: WORKERS, maxThreads: WORKERS });
  return {
    name: "piscina",
    batchSize: BATCH_SIZE,
    call: () => pool.run(0),
    [Symbol.asyncDispose]: () => pool.destroy(),
  };
}

async function tinypool(): Promise<Caller> {
  const { Tinypool } = await installed("tinypool", () => import("tinypool"));
  const pool = new Tinypool({ filename: TASK, minThreads: WORKERS, maxThreads: WORKERS });
  return {
    name: "tinypool",
    batchSize: BATCH_SIZE,
    call: () => pool.run(0),
    [Symbol.asyncDispose]: () => pool.destroy(),
  };
}

/** Starts a BullMQ queue with two worker processes, as its documentation recommends. */
async function bullmq(): Promise<Caller> {
  const { Queue, QueueEvents } = await installed("bullmq", () => import("bullmq"));
  const server = await RedisServer.start(directory);
  if (server === undefined) throw new NotInstalled("redis-server, which BullMQ needs,");
  const path = server.url.slice("redis+unix://".length);
  const options = { connection: { path } };
  const name = "nothing";
  const workers = Array.from(
    { length: WORKERS },
    () => new Child(join(import.meta.dir, "bullmq-worker.ts"), [path, name]),
  );
  for (const worker of workers) await worker.receive();
  const queue = new Queue(name, options);
  const events = new QueueEvents(name, options);
  await events.waitUntilReady();
  // Lift the listener limit, because every awaited job adds a listener to both emitters.
  for (const emitter of [queue, events]) emitter.setMaxListeners(0);
  const jobs = { removeOnComplete: 10_000 };
  return {
    name: "BullMQ",
    batchSize: BATCH_SIZE / 10,
    call: async () => (await queue.add(name, 0, jobs)).waitUntilFinished(events),
    async callMany(count) {
      const added = await queue.addBulk(Array.from({ length: count }, () => ({ name, data: 0, opts: jobs })));
      await Promise.all(added.map(job => job.waitUntilFinished(events)));
    },
    async [Symbol.asyncDispose]() {
      await events.close();
      await queue.close();
      for (const worker of workers) await worker[Symbol.asyncDispose]();
      await server[Symbol.asyncDispose]();
    },
  };
}

/** Plain Workers that receive messages round-robin. */
export class MessageWorkers implements Caller {
  readonly name: string;
  readonly batchSize = BATCH_SIZE;
  readonly #workers: Worker[];
  readonly #waiting = new Map<number, () => void>();
  #nextId = 0;

  constructor(name: string, count: number) {
    this.name = name;
    this.#workers = Array.from({ length: count }, () => new Worker(new URL("peer-worker.ts", import.meta.url)));
    for (const worker of this.#workers)
      worker.onmessage = ({ data }: MessageEvent<number>) => {
        this.#waiting.get(data)!();
        this.#waiting.delete(data);
      };
  }

  call(): Promise<void> {
    const id = this.#nextId++;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#waiting.set(id, resolve);
    this.#workers[id % this.#workers.length]!.postMessage(id);
    return promise;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const worker of this.#workers) worker.terminate();
  }
}
