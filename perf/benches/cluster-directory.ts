/** The load that idle nodes put on Redis. The members are bare directory clients in this process. */
import { randomBytes } from "node:crypto";
import { RedisClient } from "bun";
import { Directory } from "../../src/cluster/directory/directory.ts";
import { RedisServer } from "../peers/redis.ts";
import { directory, times } from "../run/bench.ts";
import { report, withinBudget } from "../run/report.ts";
import { sampleOf } from "../stats/sample.ts";

const SIZES = [3, 200];
/** Long enough to contain the periodic search for dead nodes. */
const WINDOW_MS = 10_000;
const WARM_UP_MS = 3000;

function join(url: string): Promise<Directory> {
  const id = randomBytes(8).toString("hex");
  const record = { id, epoch: id, name: id, address: "http://127.0.0.1:7420" };
  return Directory.connect({ url, cluster: "perf", node: { ...record, capacity: 2 ** 30, used: 0, state: "active" } });
}

/** Redis's own count, which includes the commands inside scripts. */
async function commandsSoFar(client: RedisClient): Promise<number> {
  return Number(/total_commands_processed:(\d+)/.exec(await client.send("INFO", ["stats"]))![1]);
}

await using redis = await RedisServer.start(directory);
if (redis === undefined) {
  console.error("cluster-directory: not measured, because redis-server is not installed");
  process.exit(0);
}
const client = new RedisClient(redis.url);
for (const size of SIZES) {
  await using members = new AsyncDisposableStack();
  for (let i = 0; i < size; i++) members.use(await join(redis.url));
  await Bun.sleep(WARM_UP_MS);
  const rates: number[] = [];
  for (let window = 0; window < times(3, 1); window++) {
    const [before, start] = [await commandsSoFar(client), performance.now()];
    await Bun.sleep(WINDOW_MS);
    const commands = (await commandsSoFar(client)) - before - 1;
    rates.push((commands / size / (performance.now() - start)) * 1000);
  }
  report({
    what: `Redis commands per idle node per second, with ${size} members`,
    unit: "commands",
    ...withinBudget(5, sampleOf(rates)),
  });
}
client.close();
