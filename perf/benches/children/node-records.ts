/** Runs on Bun and on Node.js. Times one use of real records, which the argument names. A pool's workers run this file too. */
import { deepStrictEqual } from "node:assert";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { do_not_optimize } from "mitata";
import { Cache } from "../../../src/cache/index.ts";
import { Channel } from "../../../src/channel/index.ts";
import { decode, encode } from "../../../src/codec/index.ts";
import { actor, isWorker, Pool, task } from "../../../src/tasks/index.ts";
import { RECORDS } from "../../codec/real-records.ts";
import { lmdbOpener } from "../../collections/lmdb.ts";
import type { User } from "../../collections/users.ts";
import { destroyStore, directory, newStore } from "../../run/bench.ts";
import { respond } from "../../run/child.ts";
import { inRounds } from "../../run/rounds.ts";
import type { Batch } from "../../run/slice.ts";
import { randomFrom } from "../../stats/random.ts";

/** The times of each round. */
export interface Timing {
  what: string;
  peer: string;
  own: number[];
  other: number[];
}

const ROUNDS = 40;
/** The engine needs about 50 rounds to optimize the code for the hundreds of shapes of the webhooks. */
const DECODING_ROUNDS = 200;
/** Calls or messages in flight. */
const GROUP = 64;

function countKeys(record: object | string): number {
  return Object.keys(typeof record === "string" ? JSON.parse(record) : record).length;
}

export const count = task(import.meta, "count", countKeys);
export const Counter = actor(
  import.meta,
  "Counter",
  class {
    count(record: object | string): number {
      return countKeys(record);
    }
  },
);

function batchOf(work: (i: number) => unknown): Batch {
  let next = 0;
  return count => {
    for (let i = 0; i < count; i++) do_not_optimize(work(next++));
  };
}

async function timeDecoding(what: string, values: object[]): Promise<Timing[]> {
  const { Packr } = await import("msgpackr");
  const packr = new Packr({ structures: [], maxSharedStructures: 4096 });
  const [own, other] = [values.map(v => Buffer.from(encode(v))), values.map(v => Buffer.from(packr.pack(v)))];
  const times = await inRounds(
    { own: batchOf(i => decode(own[i % own.length]!)), other: batchOf(i => packr.unpack(other[i % other.length]!)) },
    DECODING_ROUNDS,
  );
  deepStrictEqual(
    own.map(bytes => decode(bytes)),
    values,
  );
  return [{ what: `decode ${what}`, peer: "msgpackr, shared structures", ...times }];
}

async function timeReads(what: string, values: object[], size: number): Promise<Timing[]> {
  const keys = Array.from({ length: size }, (_, i) => `record/${i}`);
  const random = randomFrom(3);
  const key = () => keys[Math.floor(random() * size)]!;
  const store = newStore({ capacity: "256MiB" });
  using cache = Cache.open(`records-${process.pid}`, { directory, capacity: "256MiB", lifetime: "last-close" });
  const path = join(directory, `records-${process.pid}`);
  const db = (await lmdbOpener({ path }))();
  db.transactionSync(() => {
    for (const [i, name] of keys.entries()) {
      const value = values[i % values.length]!;
      db.putSync(name, value as User);
      store.put(value, { name })[Symbol.dispose]();
      cache.set(name, value);
    }
  });
  const times = await inRounds(
    {
      peek: batchOf(() => store.peek(key())),
      get: batchOf(() => cache.get(key())),
      lmdb: batchOf(() => db.get(key())),
    },
    ROUNDS,
  );
  for (const value of [store.peek(keys[0]!), cache.get(keys[0]!), db.get(keys[0]!)]) deepStrictEqual(value, values[0]);
  destroyStore(store);
  await db.close();
  for (const suffix of ["", "-lock"]) rmSync(`${path}.lmdb${suffix}`, { force: true });
  return [
    { what: `peek of ${what} by name`, peer: "lmdb", own: times.peek, other: times.lmdb },
    { what: `cache.get of ${what}`, peer: "lmdb", own: times.get, other: times.lmdb },
    { what: `cache.get of ${what}, beside peek`, peer: "store.peek", own: times.get, other: times.peek },
  ];
}

async function timePassing(what: string, values: object[]): Promise<Timing[]> {
  await using pool = await Pool.open(`records-${process.pid}`, { directory, workers: 1, lifetime: "last-close" });
  await using counter = await Counter.create();
  using channel = Channel.open<object | string>(pool.store, "records");
  const ways: Record<string, (group: (object | string)[]) => Promise<unknown>> = {
    "as a task's argument": group => Promise.all(group.map(record => pool.run(count, record))),
    "as an actor's argument": group => Promise.all(group.map(record => counter.count(record))),
    async "through a channel"(group) {
      await channel.sendMany(group);
      let left = group.length;
      for await (const record of channel) if (countKeys(record) === 0 || --left === 0) break;
    },
  };
  const timings: Timing[] = [];
  for (const [how, pass] of Object.entries(ways)) {
    const batch = (convert: (record: object) => object | string): Batch => {
      let next = 0;
      return async groups => {
        for (let i = 0; i < groups; i++)
          await pass(Array.from({ length: GROUP }, () => convert(values[next++ % values.length]!)));
      };
    };
    const { own, other } = await inRounds({ own: batch(record => record), other: batch(JSON.stringify) }, ROUNDS);
    const perRecord = (ns: number[]) => ns.map(time => time / GROUP);
    timings.push({
      what: `${what} ${how}`,
      peer: "the same as JSON text",
      own: perRecord(own),
      other: perRecord(other),
    });
  }
  return timings;
}

async function measure(): Promise<void> {
  const way = process.argv[2] as "decode" | "read" | "pass";
  const time = { decode: timeDecoding, read: timeReads, pass: timePassing }[way];
  const timings: Timing[] = [];
  for (const { what, keys, load } of RECORDS)
    if (way === "decode" || keys > 0) timings.push(...(await time(what, load(), keys)));
  respond(timings);
}

// Not awaited, because a worker must finish loading this module.
if (!isWorker) void measure();
