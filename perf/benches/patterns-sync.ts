/**
 * Measures a lock that is uncontended, contended by four processes, or held by a killed process; also counters and rate
 * limiters. The baseline is Redis, through Bun's client; there, locking and unlocking take one command each.
 */
import { do_not_optimize } from "mitata";
import { Counter, Lock, RateLimiter } from "../../src/sync/index.ts";
import { RedisServer } from "../peers/redis.ts";
import { destroyStore, directory, newStore, quick, times } from "../run/bench.ts";
import { Child } from "../run/child.ts";
import { nowNs } from "../run/limits.ts";
import { against, report } from "../run/report.ts";
import { inRounds, perSecond } from "../run/rounds.ts";
import type { Batch } from "../run/slice.ts";
import { type Sample, sampleOf } from "../stats/sample.ts";
import type { LockWork } from "./children/locker.ts";

const PROCESSES = 4;
const WINDOW_MS = quick ? 300 : 1000;

const store = newStore({ capacity: "16MiB" });
await contended(await uncontended());
await killed();
destroyStore(store);

/** Returns the rate of the lock. */
async function uncontended(): Promise<Sample> {
  const counter = new Counter(store, "hits");
  const limiter = new RateLimiter(store, "api", { limit: 1e9, window: "1m" });
  await using server = await RedisServer.start(directory);
  const redis = server && new Bun.RedisClient(server.url);
  const batches: Record<string, Batch> = {
    lock: async (count: number) => {
      for (let i = 0; i < count; i++) (await Lock.acquire(store, "alone")).release();
    },
    tried: (count: number) => {
      for (let i = 0; i < count; i++) Lock.tryAcquire(store, "alone")!.release();
    },
    counter: (count: number) => {
      for (let i = 0; i < count; i++) do_not_optimize(counter.add(1n));
    },
    limiter: (count: number) => {
      for (let i = 0; i < count; i++) do_not_optimize(limiter.take("203.0.113.7"));
    },
    ...(redis && {
      redisLock: async (count: number) => {
        for (let i = 0; i < count; i++) {
          await redis.send("SET", ["alone", "me", "NX", "PX", "30000"]);
          await redis.del("alone");
        }
      },
      redisCounter: async (count: number) => {
        for (let i = 0; i < count; i++) await redis.incr("hits");
      },
    }),
  };
  const ns = await inRounds(batches);
  const row = (what: string, own: number[], peer: { what: string; ns: number[] | undefined }) =>
    report({
      what,
      unit: "/s",
      measured: sampleOf(perSecond(own)),
      ...(peer.ns && { ...against(peer.what, "/s", perSecond(own), perSecond(peer.ns)) }),
    });
  row("lock, uncontended", ns.lock!, { what: "Redis, SET NX and DEL", ns: ns.redisLock });
  row("lock, tryAcquire", ns.tried!, { what: "Redis, SET NX and DEL", ns: ns.redisLock });
  row("counter, add", ns.counter!, { what: "Redis, INCR", ns: ns.redisCounter });
  row("rate limiter, take", ns.limiter!, { what: "Redis, INCR", ns: ns.redisCounter });
  redis?.close();
  return sampleOf(perSecond(ns.lock!));
}

async function contended(alone: Sample): Promise<void> {
  await using children = new AsyncDisposableStack();
  const lockers = Array.from({ length: PROCESSES }, () => children.use(new Child("locker", [store.name])));
  for (const locker of lockers) await locker.receive();
  const totals: number[] = [];
  const slowest: number[] = [];
  const fastest: number[] = [];
  for (let round = -1; round < times(10); round++) {
    const work: LockWork = { from: nowNs() + 20e6, ms: WINDOW_MS };
    const uses = await Promise.all(lockers.map(locker => locker.request<number>(work)));
    // The first round is a warm-up.
    if (round < 0) continue;
    totals.push((uses.reduce((a, b) => a + b) * 1000) / WINDOW_MS);
    slowest.push((Math.min(...uses) * 1000) / WINDOW_MS);
    fastest.push((Math.max(...uses) * 1000) / WINDOW_MS);
  }
  report({
    what: `lock, ${PROCESSES} processes contending`,
    unit: "/s",
    measured: sampleOf(totals),
    limit: { what: "one process", measured: alone },
  });
  report({ what: `lock, the slowest of ${PROCESSES}`, ...against("the fastest", "/s", slowest, fastest) });
}

async function killed(): Promise<void> {
  const ms: number[] = [];
  for (let round = 0; round < times(30, 5); round++) {
    await using owner = new Child("locker", [store.name]);
    await owner.receive();
    await owner.request<boolean>({ hold: true } satisfies LockWork);
    const next = Lock.acquire(store, "job");
    // Kill the owner after a random delay, so that its death is not in step with the periodic check for dead processes.
    await Bun.sleep(20 + 20 * Math.random());
    const died = nowNs();
    process.kill(owner.pid, "SIGKILL");
    (await next).release();
    ms.push((nowNs() - died) / 1e6);
  }
  report({
    what: "from a lock owner's death until the next acquires it",
    unit: "ms",
    // The documented bound. It follows from the interval of the check, but a busy machine can exceed it.
    measured: sampleOf(ms),
    tolerated: 20,
  });
}
