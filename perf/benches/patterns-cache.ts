/**
 * Hits in a shared cache, compared with in-process caches and Redis; also 8 processes that request the same missing key
 * simultaneously. The cached page is about 200 bytes as JSON.
 */
import { do_not_optimize } from "mitata";
import { Cache } from "../../src/cache/index.ts";
import { RedisServer } from "../peers/redis.ts";
import { directory, times } from "../run/bench.ts";
import { Child } from "../run/child.ts";
import { installed, NotInstalled } from "../run/installed.ts";
import { against, report, withinBudget } from "../run/report.ts";
import { inRounds, perSecond } from "../run/rounds.ts";
import type { Batch } from "../run/slice.ts";
import { exactly, sampleOf } from "../stats/sample.ts";
import type { Computed } from "./children/cache-user.ts";
import { KEY, PAGE } from "./children/cached-page.ts";

const options = { directory, ttl: "1h" };

await missing(await hits());

/** Returns the nanoseconds of a get from Redis, if it is installed. */
async function hits(): Promise<number | undefined> {
  using shared = Cache.open<typeof PAGE>("hits", { ...options, capacity: "16MiB", decoded: "shared" });
  using fresh = Cache.open<typeof PAGE>("hits", options);
  fresh.set(KEY, PAGE);
  const lru = await lruCache();
  const bento = await bentoCache();
  await using server = await RedisServer.start(directory);
  const redis = server && new Bun.RedisClient(server.url);
  await redis?.set(KEY, JSON.stringify(PAGE));
  const each = (work: () => unknown) => (count: number) => {
    for (let i = 0; i < count; i++) do_not_optimize(work());
  };
  const eachAsync = (work: () => Promise<unknown>) => async (count: number) => {
    for (let i = 0; i < count; i++) do_not_optimize(await work());
  };
  const batches: Record<string, Batch> = {
    shared: each(() => shared.get(KEY)),
    fresh: each(() => fresh.get(KEY)),
    getOrSet: eachAsync(() => shared.getOrSet(KEY, () => PAGE)),
    ...(lru && { lru: each(() => lru.get(KEY)) }),
    ...(bento && { bento: eachAsync(() => bento.getOrSet({ key: KEY, factory: () => PAGE })) }),
    ...(redis && { redis: eachAsync(async () => JSON.parse((await redis.get(KEY))!)) }),
  };
  const ns = await inRounds(batches);
  const row = (what: string, own: number[], peer: string, peers: number[] | undefined) =>
    report({
      what,
      unit: "/s",
      measured: sampleOf(perSecond(own)),
      ...(peers && against(peer, "/s", perSecond(own), perSecond(peers))),
    });
  row("hit, shared value", ns.shared!, "lru-cache, one process", ns.lru);
  row("hit, fresh value", ns.fresh!, "Redis, one at a time, and JSON.parse", ns.redis);
  row("getOrSet, shared value", ns.getOrSet!, "bentocache, one process", ns.bento);
  redis?.close();
  return ns.redis && sampleOf(ns.redis).median;
}

async function lruCache() {
  try {
    const { LRUCache } = await installed("lru-cache", () => import("lru-cache"));
    const cache = new LRUCache<string, typeof PAGE>({ max: 1000, ttl: 3_600_000 });
    cache.set(KEY, PAGE);
    return cache;
  } catch (error) {
    if (!(error instanceof NotInstalled)) throw error;
    return undefined;
  }
}

async function bentoCache() {
  try {
    const { BentoCache, bentostore } = await installed("bentocache", () => import("bentocache"));
    const { memoryDriver } = await import("bentocache/drivers/memory");
    const stores = { memory: bentostore().useL1Layer(memoryDriver({ serialize: false })) };
    return new BentoCache({ default: "memory", ttl: "1h", stores });
  } catch (error) {
    if (!(error instanceof NotInstalled)) throw error;
    return undefined;
  }
}

/**
 * A cache miss with 100 concurrent callers per process. Measures the time from the end of the computation until the
 * last caller has the value. The first rounds run before JIT compilation and are reported separately.
 */
async function missing(redisNs: number | undefined): Promise<void> {
  const PROCESSES = 8;
  const ROUNDS = times(50);
  using cache = Cache.open("missing", { ...options, capacity: "16MiB" });
  await using children = new AsyncDisposableStack();
  const users = Array.from({ length: PROCESSES }, () => children.use(new Child("cache-user", ["missing", directory])));
  for (const user of users) await user.receive();
  const latencies: number[] = [];
  let runs = 0;
  for (let round = 0; round < ROUNDS * 4; round++) {
    const seen = await Promise.all(users.map(user => user.request<Computed>(`key/${round}`)));
    const ended = Math.max(...seen.map(({ ended }) => ended));
    runs += seen.reduce((sum, one) => sum + one.runs, 0);
    latencies.push((Math.max(...seen.map(({ last }) => last)) - ended) / 1e6);
  }
  const measured = sampleOf(latencies.slice(-ROUNDS));
  const cold = sampleOf(latencies.slice(0, ROUNDS)).median;
  report({
    what: `a missing value, for ${PROCESSES} processes with 100 callers each`,
    unit: "ms",
    measured,
    ...(redisNs !== undefined && {
      limit: { what: "one get from Redis per process", measured: exactly((PROCESSES * redisNs) / 1e6) },
    }),
    note: `cold ${cold.toFixed(1)} ms`,
  });
  report({
    what: "computations per missing value",
    unit: "calls",
    ...withinBudget(1, exactly(runs / latencies.length)),
  });
  cache.clear();
}
