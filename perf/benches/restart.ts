/**
 * Loads and saves a cache of 500,000 records, on Bun and on Node.js, against Redis with the same records as JSON. Each
 * round starts new processes. Both files are on the same disk and in the page cache, and both saves sync them.
 */
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Cache } from "../../src/cache/index.ts";
import { save } from "../../src/snapshot/index.ts";
import { users } from "../collections/users.ts";
import { RedisServer } from "../peers/redis.ts";
import { directory, diskDirectory, rounds, times } from "../run/bench.ts";
import { Child } from "../run/child.ts";
import { nodeChildren } from "../run/node-child.ts";
import { against, report } from "../run/report.ts";
import { sampleOf } from "../stats/sample.ts";

const ENTRIES = 500_000;
const TTL_S = 3600;
const PIPELINED = 10_000;

type Times = Record<"load" | "save", number>;

mkdirSync(diskDirectory, { recursive: true });
const file = join(diskDirectory, "restart.save");

async function withRedis<T>(work: (client: Bun.RedisClient) => Promise<T>): Promise<T | undefined> {
  await using server = await RedisServer.start(directory, diskDirectory);
  if (server === undefined) return undefined;
  const client = new Bun.RedisClient(server.url);
  return await work(client).finally(() => client.close());
}

async function writeFiles(): Promise<void> {
  const entries = users(ENTRIES);
  using cache = Cache.open("restart", { directory, capacity: "512MiB", lifetime: "last-close", ttl: TTL_S * 1000 });
  for (const [key, user] of entries) cache.set(key, user);
  await save(cache, file);
  await withRedis(async client => {
    for (let at = 0; at < ENTRIES; at += PIPELINED) {
      const batch = entries.slice(at, at + PIPELINED);
      await Promise.all(batch.map(([key, user]) => client.set(key, JSON.stringify(user), "EX", TTL_S)));
    }
    await client.send("SAVE", []);
  });
}

/** The server listens before it loads its dump, and refuses commands until it is done. */
async function restartRedis(client: Bun.RedisClient): Promise<Times> {
  const start = performance.now();
  while ((await client.send("INFO", ["persistence"])).includes("\nloading:1")) await Bun.sleep(1);
  const loaded = performance.now();
  if ((await client.send("DBSIZE", [])) !== ENTRIES) throw new Error("the load of Redis is incomplete");
  await client.send("SAVE", []);
  return { load: loaded - start, save: performance.now() - loaded };
}

async function restart(started: Child): Promise<Times> {
  await using child = started;
  return await child.receive<Times>().finally(() => rmSync(`${file}.${child.pid}`, { force: true }));
}

const startNode = await nodeChildren();
await writeFiles();
const args = [file, String(ENTRIES)];
const own = { Bun: [] as Times[], "Node.js": [] as Times[] };
const redis: Times[] = [];
for (const _ of rounds(times(7), 0)) {
  own.Bun.push(await restart(new Child("node-restart", args)));
  const peer = await withRedis(restartRedis);
  if (peer !== undefined) redis.push(peer);
  own["Node.js"].push(await restart(startNode("node-restart", args)));
}
for (const call of ["load", "save"] as const) {
  for (const [runtime, all] of Object.entries(own)) {
    const what = `${call} a cache of 500,000 records, ${runtime}`;
    const [ms, peerMs] = [all, redis].map(each => each.map(times => times[call])) as [number[], number[]];
    if (redis.length > 0) report({ what, ...against("Redis", "ms", ms, peerMs) });
    else report({ what, unit: "ms", measured: sampleOf(ms), note: "redis-server is not installed" });
  }
}
