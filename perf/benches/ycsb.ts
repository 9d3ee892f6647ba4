/** YCSB's workloads with one and four client processes, compared with the better of lmdb and pipelined Redis. */
import { rmSync } from "node:fs";
import { RedisServer } from "../peers/redis.ts";
import { destroyStore, directory, newStore, quick } from "../run/bench.ts";
import { Child } from "../run/child.ts";
import { nowNs } from "../run/limits.ts";
import { against, report } from "../run/report.ts";
import { formatNumber } from "../stats/format.ts";
import { median } from "../stats/median.ts";
import { randomFrom, shuffle } from "../stats/random.ts";
import { sampleOf } from "../stats/sample.ts";
import type { DatabaseName, Place } from "../ycsb/databases.ts";
import { WORKLOADS, type WorkloadName } from "../ycsb/workloads.ts";
import type { YcsbResult, YcsbWindow } from "./children/ycsb-client.ts";

const CLIENTS = 4;
const ROUNDS = quick ? 3 : 7;
const WINDOW_NS = quick ? 1e8 : 3e8;
/** Clients that share cores take this long to compile their code. */
const WARM_UP_NS = quick ? 3e9 : 4e9;
const START_NS = 3e6;

/** Runs a workload in all clients at once, and returns their total operations per second. */
async function rateOf(
  clients: readonly Child[],
  database: DatabaseName,
  workload: WorkloadName,
  ns = WINDOW_NS,
): Promise<number> {
  const fromNs = nowNs() + START_NS;
  const window: YcsbWindow = { database, workload, fromNs, untilNs: fromNs + ns };
  const results = await Promise.all(clients.map(client => client.request<YcsbResult>(window)));
  const total = results.reduce((sum, { count }) => sum + count, 0);
  return (total * 1e9) / (Math.max(...results.map(({ endNs }) => endNs)) - fromNs);
}

async function measure(clients: readonly Child[], databases: DatabaseName[], workload: WorkloadName): Promise<void> {
  const rates = new Map(databases.map(name => [name, [] as number[]]));
  const random = randomFrom(1);
  // The first round is a warm-up.
  for (let round = -1; round < ROUNDS; round++) {
    for (const name of shuffle([...databases], random)) {
      const rate = await rateOf(clients, name, workload);
      if (round >= 0) rates.get(name)!.push(rate);
    }
  }
  const own = rates.get("Plasmid")!;
  const peers = [...rates].filter(([name]) => name !== "Plasmid").sort(([, a], [, b]) => median(b) - median(a));
  const [best] = peers;
  report({
    what: `YCSB ${workload}, ${clients.length === 1 ? "1 client" : `${clients.length} clients`}`,
    unit: "/s",
    measured: sampleOf(own),
    ...(best && against(best[0], "/s", own, best[1])),
    note: peers.map(([name, values]) => `${name}: ${formatNumber(median(values))}/s`).join("; "),
  });
}

// The records take 110 MB. The rest is for the inserts of workload D on a fast machine.
const store = newStore({ capacity: "2GiB" });
{
  await using stack = new AsyncDisposableStack();
  const redis = stack.use(await RedisServer.start(directory));
  const place: Place = { directory, store: store.name, redisUrl: redis?.url };
  const clients = Array.from({ length: CLIENTS }, (_, i) =>
    stack.use(new Child("ycsb-client", [`${i}`, JSON.stringify(place)])),
  );
  const [databases] = await Promise.all(clients.map(client => client.receive<DatabaseName[]>()));
  for (const database of databases!) await rateOf(clients, database, "A", WARM_UP_NS);
  for (const workload of Object.keys(WORKLOADS) as WorkloadName[]) {
    for (const count of [1, CLIENTS]) await measure(clients.slice(0, count), databases!, workload);
  }
}
destroyStore(store);
rmSync(`${directory}/ycsb.lmdb`, { force: true });
