// Uses caches and their adapters, channels, locks, semaphores, counters and rate limiters.
import Keyv from "keyv";
import { type PlasmidError, Store } from "plasmid-store";
import { Cache } from "plasmid-store/cache";
import { Channel, Job } from "plasmid-store/channel";
import { KeyvPlasmid } from "plasmid-store/keyv";
import { Counter, Lock, listLocks, Permit, RateLimiter, Semaphore } from "plasmid-store/sync";
import { plasmidDriver } from "plasmid-store/unstorage";
import { createStorage } from "unstorage";

const say = (what: string, value: unknown) => console.log(`${what}: ${JSON.stringify(value)}`);
const keys = (what: string, value: object) => console.log(`keys ${what}: ${Object.keys(value).sort().join(" ")}`);
const failure = (work: () => unknown) =>
  Promise.try(work).then(
    () => "none",
    (error: PlasmidError) => [error.name, error.code],
  );
const small = { capacity: "1MiB", lifetime: "last-close" } as const;

const cache = Cache.open<string>("pages", { capacity: "1MiB", ttl: "1h", decoded: "shared", decodedBytes: "1MiB" });
say("set", [cache.set("a", "A", { ttl: "2h", grace: "1h", jitter: "1s", tags: ["t"] }), cache.set("b", "B")]);
say("get", [
  cache.get("a"),
  cache.get("none"),
  cache.has("b"),
  cache.remainingTtl("a")! > 3_600_000,
  [...cache.keys()].sort(),
]);
keys("entry", cache.entry("a")!);
say("expire", [cache.expire("a"), cache.get("a"), cache.entry("a")?.isStale]);
const limits = { timeout: "1m", hardTimeout: "1m", errorTtl: 0, tags: ["t"] };
say("getOrSet", await cache.getOrSet("a", ({ key, stale, signal }) => `${key} ${stale} ${signal.aborted}`, limits));
cache.deleteByTag("t");
say("delete", [cache.has("a"), cache.delete("b"), cache.delete("b")]);
const users = cache.namespace<number>("users");
users.set("a", 1);
say("namespace", [users.get("a"), cache.get("a"), users.clear(), users.get("a")]);
keys("stats", cache.stats());
keys("total", cache.stats().total);
cache.close();
Cache.destroy("pages");

const adapter = new KeyvPlasmid({ name: "keyv", ...small });
const keyv = new Keyv({ store: adapter });
await keyv.set("user", { name: "Ada" }, 60_000);
say("keyv", await keyv.get("user"));
await adapter.on("error", console.error).clear();
say(
  "setMany",
  await adapter.setMany([
    { key: "x", value: "1" },
    { key: "y", value: "2", ttl: 60_000 },
  ]),
);
say("many", [await adapter.getMany(["x", "z"]), await adapter.hasMany(["y", "z"]), await adapter.deleteMany(["x"])]);
say("iterator", await Array.fromAsync(adapter.iterator()));
await adapter.disconnect();

const storage = createStorage({ driver: plasmidDriver({ name: "unstorage", ...small }) });
await storage.setItem("post:1", { title: "Hello" });
say("unstorage", [await storage.getItem("post:1"), await storage.getKeys(), await storage.hasItem("post:2")]);
await storage.dispose();

using store = Store.open("structures", { ...small, capacity: "8MiB" });
const jobs = Channel.open<number>(store, "jobs", { capacity: 4, mode: "queue", overflow: "error" });
await jobs.send(1, { timeoutMs: 60_000 });
await jobs.sendMany([2, 3]);
say("send", [jobs.trySend(4), jobs.trySend(5), await failure(() => jobs.send(5)), jobs.length, jobs.dropped]);
say("options", [jobs.name, jobs.options.capacity, await failure(() => Channel.open(store, "jobs", { capacity: 5 }))]);
for (const isDone of [false, true]) {
  for await (const job of jobs.leased()) {
    say("leased", [job instanceof Job, job.value, job.attempts, jobs.receivers, isDone ? job.done() : job.retry()]);
    break;
  }
}
for await (const value of jobs) {
  say("taken", value);
  break;
}
await jobs.end();
await jobs.each(value => say("each", value), { concurrency: 1, onError: console.error });
say("ended", [await failure(() => jobs.send(6)), jobs.close(), jobs.closed, Channel.destroy(store, "jobs")]);

const lock = await Lock.acquire(store, "migrate", { timeoutMs: 60_000 });
say("lock", [lock instanceof Permit, lock.name, lock.held, typeof lock.token]);
keys("lock", listLocks(store)[0]!);
keys("owner", listLocks(store)[0]!.owners[0]!);
lock.release();
say("released", [lock.held, Lock.tryAcquire(store, "migrate")?.held]);
const semaphore = new Semaphore(store, "pool", { permits: 3 });
using permit = await semaphore.acquire({ permits: 2 });
say("semaphore", [semaphore.permits, permit.held, semaphore.tryAcquire({ permits: 2 }), semaphore.tryAcquire()?.held]);

const counter = new Counter(store, "hits");
say(
  "counter",
  [counter.add(), counter.add(4), counter.compareAndSet(5n, 9n), counter.compareAndSet(5, 0), counter.value].join(),
);
const limiter = new RateLimiter(store, "api", { limit: 3, window: "1h", keys: 16 });
const [allowed, refused] = [limiter.take("ada", 2), limiter.take("ada", 2)];
say("limiter", [limiter.windowMs, allowed.ok, allowed.remaining, refused.ok, refused.retryAfterMs > 0]);
