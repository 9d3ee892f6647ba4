/**
 * Plasmid on Node.js, against the peers that its users would choose. This process only prepares the data and reports.
 * Everything is measured in Node.js processes, which load the package's bundle.
 */
import { join } from "node:path";
import { NEWEST_NODE } from "../../scripts/node/install.ts";
import { DATA_SETS } from "../collections/data.ts";
import { TABLES } from "../collections/tables.ts";
import { RedisServer } from "../peers/redis.ts";
import { destroyStore, directory, newStore, times } from "../run/bench.ts";
import { nodeChildren } from "../run/node-child.ts";
import { against, report, withinBudget } from "../run/report.ts";
import { formatNumber } from "../stats/format.ts";
import { sampleOf } from "../stats/sample.ts";

const start = await nodeChildren();
await products();
await cacheHits();
await handOver();

async function resultOf<T>(name: string, ...args: string[]): Promise<T> {
  await using child = start(name, args);
  return await child.receive<T>();
}

async function products(): Promise<void> {
  const place = { store: newStore({ capacity: "256MiB" }), path: join(directory, "node-products") };
  const entries = await DATA_SETS.products!.load();
  await TABLES.sharedMap.build(place, entries);
  await TABLES.lmdb.build(place, entries);

  const ns = await resultOf<Record<"sharedMap" | "lmdb", number[]>>("node-lookups", place.store.name, place.path);
  const note = `Node.js ${NEWEST_NODE}`;
  report({ what: "one record of 1,000,000", ...against("lmdb", "ns", ns.sharedMap, ns.lmdb), note });

  const mib = { sharedMap: [] as number[], lmdb: [] as number[], nothing: [] as number[] };
  for (let round = 0; round < times(3, 1); round++) {
    for (const [table, values] of Object.entries(mib))
      values.push(await resultOf<number>("node-reader", table, place.store.name, place.path));
  }
  const added = (values: number[]) => sampleOf(values.map((value, round) => value - mib.nothing[round]!));
  report({
    what: "private memory that a reader adds",
    unit: "MiB",
    ...withinBudget(20, added(mib.sharedMap)),
    note: `RssAnon after 1,000,000 lookups, with the library; lmdb: ${formatNumber(added(mib.lmdb).median)}`,
  });
  report({ what: "  to an empty process", unit: "MiB", measured: sampleOf(mib.nothing) });
  destroyStore(place.store);
}

async function cacheHits(): Promise<void> {
  await using redis = await RedisServer.start(directory);
  const ns = await resultOf<{ cache: number[]; redis?: number[]; pipelined?: number[] }>(
    "node-hits",
    ...(redis ? [redis.socket] : []),
  );
  const what = "cache hit";
  if (ns.redis && ns.pipelined) {
    report({ what, ...against("ioredis, one at a time", "ns", ns.cache, ns.redis) });
    report({ what, ...against("ioredis, pipelines of 100", "ns", ns.cache, ns.pipelined) });
  } else report({ what, unit: "ns", measured: sampleOf(ns.cache), note: "redis-server is not installed" });
}

async function handOver(): Promise<void> {
  const ms = await resultOf<Record<"plasmid" | "ipc", number[]>>("node-sender");
  const peer = "child_process, advanced serialization";
  report({ what: "64 MiB to a process that waits", ...against(peer, "ms", ms.plasmid, ms.ipc) });
}
