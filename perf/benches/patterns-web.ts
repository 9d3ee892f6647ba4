/** Two web servers on one port under load from wrk, serving pages from a per-process Map, a shared cache or Redis. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { RedisServer } from "../peers/redis.ts";
import { directory, times } from "../run/bench.ts";
import { Child } from "../run/child.ts";
import { report } from "../run/report.ts";
import { quotients, sampleOf } from "../stats/sample.ts";

const CONNECTIONS = 64;
const SERVERS = 2;

const wrk = Bun.which("wrk");
if (wrk === null) console.error("wrk is not installed: skipping the web server benchmark");
else await measure(wrk);

async function measure(wrk: string): Promise<void> {
  const script = join(directory, "pages.lua");
  writeFileSync(script, 'request = function() return wrk.format(nil, "/" .. math.random(1000)) end\n');
  await using redis = await RedisServer.start(directory);
  await using children = new AsyncDisposableStack();
  const start = async (kind: string, address: string) => {
    let port = 0;
    for (let i = 0; i < SERVERS; i++) {
      port = await children.use(new Child("page-server", [kind, String(port), address])).receive<number>();
    }
    return port;
  };
  const ports: Record<string, number> = { map: await start("map", ""), cache: await start("cache", directory) };
  if (redis !== undefined) ports.redis = await start("redis", redis.url);

  const served: Record<string, number[]> = { map: [], cache: [], redis: [] };
  const load = async (port: number, seconds: number) => {
    const command = [wrk, "-t1", `-c${CONNECTIONS}`, `-d${seconds}s`, "-s", script, `http://127.0.0.1:${port}`];
    const text = await Bun.$`${command}`.text();
    return Number(/Requests\/sec:\s+([0-9.]+)/.exec(text)?.[1]);
  };
  for (const port of Object.values(ports)) await load(port, 1); // fills the caches
  for (let round = 0; round < times(10); round++) {
    for (const [kind, port] of Object.entries(ports)) served[kind]!.push(await load(port, 1));
  }
  const row = (what: string, peer: number[]) => {
    const ratio = sampleOf(quotients(served.cache!, peer));
    report({
      what: `pages of 4 KiB from ${SERVERS} web servers, versus ${what}`,
      unit: "requests/s",
      measured: sampleOf(served.cache!),
      limit: { what, measured: sampleOf(peer) },
      ratio,
    });
  };
  row("a Map in each process", served.map!);
  if (redis !== undefined) row("Redis", served.redis!);
}
