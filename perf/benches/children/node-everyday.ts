/**
 * Runs on Bun and on Node.js. Times one kind of work on ordinary records, which the first argument names, and its peers.
 * On Bun, the second argument may be the URL of a Redis server.
 */
import { deepStrictEqual } from "node:assert";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { do_not_optimize } from "mitata";
import { Packr } from "msgpackr";
import { Cache } from "../../../src/cache/index.ts";
import { decode, encode } from "../../../src/codec/index.ts";
import { SharedMap } from "../../../src/collections/index.ts";
import { lmdbOpener } from "../../collections/lmdb.ts";
import { type User, users } from "../../collections/users.ts";
import { destroyStore, directory, newStore, rounds, times } from "../../run/bench.ts";
import { respond } from "../../run/child.ts";
import { inRounds } from "../../run/rounds.ts";
import type { Batch } from "../../run/slice.ts";
import { randomFrom, shuffle } from "../../stats/random.ts";

/** The times of each round. */
export interface Timing {
  what: string;
  unit: string;
  peer: string;
  own: number[];
  other: number[];
}

const MAP_SIZE = 500_000;
const CACHE_SIZE = 50_000;
const PAGE_SIZE = 50;
/** Enough for every round to include merges of layers. */
const UPDATES_PER_ROUND = 2000;

/** The size of a map of large records. */
const LARGE_MAP_KB = 40_000;

const REDIS = "Redis, with JSON";

const path = join(directory, `everyday-${process.pid}`);
const random = randomFrom(2);

async function lmdbOf(entries: readonly [string, unknown][]) {
  const db = (await lmdbOpener({ path }))();
  db.transactionSync(() => {
    for (const [key, value] of entries) db.putSync(key, value as User);
  });
  return {
    db,
    async [Symbol.asyncDispose]() {
      await db.close();
      for (const suffix of ["", "-lock"]) rmSync(`${path}.lmdb${suffix}`, { force: true });
    },
  };
}

/** Returns a client of the Redis server, if there is one, which has the entries as JSON. */
async function redisOf(entries: readonly [string, unknown][]) {
  const url = process.argv[3];
  if (url === undefined) return undefined;
  const client = new Bun.RedisClient(url);
  for (let at = 0; at < entries.length; at += 1000) {
    const pairs = entries.slice(at, at + 1000).flatMap(([key, value]) => [key, JSON.stringify(value)]);
    await client.send("MSET", pairs);
  }
  return { client, [Symbol.dispose]: () => client.close() };
}

/** Runs each kind of work once per round, in random order. Returns the milliseconds that each reports. */
async function alternate<Name extends string>(count: number, work: Record<Name, () => Promise<number>>) {
  const names = Object.keys(work) as Name[];
  const ms = Object.fromEntries(names.map(name => [name, [] as number[]])) as Record<Name, number[]>;
  for (const round of rounds(count, 1)) {
    for (const name of shuffle([...names], random)) {
      const took = await work[name]();
      if (round >= 0) ms[name].push(took);
    }
  }
  return ms;
}

/** Changes `count` random entries. Returns the mean in microseconds. */
async function timeUpdates(
  entries: readonly [string, User][],
  count: number,
  write: (key: string, user: User) => unknown,
  isAsync = false,
): Promise<number> {
  const start = performance.now();
  for (let i = 1; i <= count; i++) {
    const [key, user] = entries[Math.floor(random() * entries.length)]!;
    const written = write(key, { ...user, score: random() * 1000 });
    if (isAsync) await written;
    // As in a server, finalizers get to run.
    if (i % 100 === 0) await setImmediate();
  }
  return ((performance.now() - start) * 1000) / count;
}

async function update(): Promise<Timing[]> {
  const entries = users(MAP_SIZE);
  const store = newStore({ capacity: "512MiB" });
  store.put(SharedMap.from(entries), { name: "users", pin: "name" })[Symbol.dispose]();
  await using lmdb = await lmdbOf(entries);
  using redis = await redisOf(entries);
  const writing = (write: (key: string, user: User) => unknown, isAsync?: boolean) => () =>
    timeUpdates(entries, UPDATES_PER_ROUND, write, isAsync);
  const { own, ...peers } = await alternate<string>(times(30), {
    own: writing((key, user) => store.update<SharedMap<string, User>>("users", old => old!.with([[key, user]]))),
    lmdb: writing((key, user) => lmdb.db.putSync(key, user)),
    ...(redis && { [REDIS]: writing((key, user) => redis.client.set(key, JSON.stringify(user)), true) }),
  });
  deepStrictEqual(store.getSync<SharedMap>("users").size, MAP_SIZE);
  destroyStore(store);
  const what = "update one of 500,000 records";
  return Object.entries(peers).map(([peer, other]) => ({ what, unit: "µs", peer, own: own!, other }));
}

async function large(): Promise<Timing[]> {
  const timings: Timing[] = [];
  for (const kilobytes of [2, 20, 200]) {
    const count = LARGE_MAP_KB / kilobytes;
    const entries = users(count).map(([key, user]): [string, User & { text: string }] => [
      key,
      { ...user, text: Buffer.alloc(kilobytes * 1000, `${key} `).toString() },
    ]);
    const store = newStore({ capacity: "512MiB" });
    store.put(SharedMap.from(entries), { name: "users", pin: "name" })[Symbol.dispose]();
    await using lmdb = await lmdbOf(entries);
    // Enough for every round to include merges of the base.
    const updates = Math.max(count / 2, 500);
    const writing = (write: (key: string, user: User) => unknown) => () => timeUpdates(entries, updates, write);
    const { own, other } = await alternate(times(7), {
      own: writing((key, user) => store.update<SharedMap<string, User>>("users", old => old!.with([[key, user]]))),
      other: writing((key, user) => lmdb.db.putSync(key, user)),
    });
    deepStrictEqual(store.getSync<SharedMap>("users").size, count);
    destroyStore(store);
    timings.push({ what: `update a record of ${kilobytes} KB`, unit: "µs", peer: "lmdb", own, other });
  }
  return timings;
}

async function read(): Promise<Timing[]> {
  const entries = users(CACHE_SIZE);
  const pages = Array.from({ length: CACHE_SIZE / PAGE_SIZE }, (_, i): [string, User[]] => [
    `page:${i}`,
    entries.slice(i * PAGE_SIZE, (i + 1) * PAGE_SIZE).map(([, user]) => user),
  ]);
  const all = [...entries, ...pages];
  using cache = Cache.open(`everyday-${process.pid}`, { directory, capacity: "128MiB", ttl: "1h" });
  await using lmdb = await lmdbOf(all);
  using redis = await redisOf(all);
  for (const [key, value] of all) cache.set(key, value);
  for (const [key, value] of all) deepStrictEqual(cache.get(key), value);

  const timings: Timing[] = [];
  for (const [what, values] of [
    ["cache.get of one of 50,000 records", entries],
    ["cache.get of a page of 50 records", pages],
  ] as const) {
    // Copies, because a server's keys come from requests.
    const keys: string[] = JSON.parse(
      JSON.stringify(
        shuffle(
          values.map(([key]) => key),
          random,
        ),
      ),
    );
    let next = 0;
    const batchOf =
      (table: { get(key: string): unknown }): Batch =>
      count => {
        for (let i = 0; i < count; i++, next = (next + 1) % keys.length) do_not_optimize(table.get(keys[next]!));
      };
    const fromRedis: Batch = async count => {
      for (let i = 0; i < count; i++, next = (next + 1) % keys.length)
        do_not_optimize(JSON.parse((await redis!.client.get(keys[next]!))!));
    };
    const batches = { own: batchOf(cache), lmdb: batchOf(lmdb.db), ...(redis && { [REDIS]: fromRedis }) };
    const { own, ...peers } = await inRounds<string>(batches);
    for (const [peer, other] of Object.entries(peers)) timings.push({ what, unit: "ns", peer, own: own!, other });
  }

  const page = pages[0]![1];
  deepStrictEqual(decode(encode(page)), page);
  // Like `encode`, the first one preserves shared objects and cycles.
  const [cloning, plain] = [new Packr({ structuredClone: true }), new Packr()];
  const encoding =
    (pack: (value: unknown) => unknown): Batch =>
    count => {
      for (let i = 0; i < count; i++) do_not_optimize(pack(page));
    };
  const { own, ...peers } = await inRounds({
    own: encoding(encode),
    msgpackr: encoding(value => cloning.pack(value)),
    "msgpackr, records": encoding(value => plain.pack(value)),
  });
  for (const [peer, other] of Object.entries(peers))
    timings.push({ what: "encode a page of 50 records", unit: "ns", peer, own, other });
  return timings;
}

async function build(): Promise<Timing[]> {
  const entries = users(MAP_SIZE);
  const store = newStore({ capacity: "512MiB" });
  const building = (sorted: boolean) => async () => {
    const start = performance.now();
    using ref = store.put(SharedMap.from(entries, { sorted }));
    const ms = performance.now() - start;
    store.free(ref);
    return ms;
  };
  const ms = await alternate(times(7), {
    unsorted: building(false),
    sorted: building(true),
    async lmdb() {
      const start = performance.now();
      await using _ = await lmdbOf(entries);
      return performance.now() - start;
    },
  });
  destroyStore(store);
  return (["unsorted", "sorted"] as const).map(order => {
    const what = `build a map of 500,000 records, ${order}`;
    return { what, unit: "ms", peer: "lmdb", own: ms[order], other: ms.lmdb };
  });
}

respond(await { update, large, read, build }[process.argv[2] as "update"]());
