// Uses what this release added to stores, caches, collections, channels and rate limiters, and its snapshots.
import { writeFileSync } from "node:fs";
import { type PlasmidError, RetiredError, Store } from "plasmid-store";
import { Cache } from "plasmid-store/cache";
import { Channel, listChannels } from "plasmid-store/channel";
import { SharedList, SharedMap, SharedSet } from "plasmid-store/collections";
import { load, SaveFileError, save } from "plasmid-store/snapshot";
import { Counter, RateLimiter } from "plasmid-store/sync";

const say = (what: string, value: unknown) => console.log(`${what}: ${JSON.stringify(value)}`);
const keys = (what: string, value: object) => console.log(`keys ${what}: ${Object.keys(value).sort().join(" ")}`);
const small = { capacity: "4MiB", lifetime: "last-close", gc: "on-pressure" } as const;

using store = Store.open("structures", { ...small, polling: false });
say("update", [
  store.update<number>("visits", (old = 0) => old + 1, { pin: "name" }),
  await store.updateAsync<number>("visits", async old => old! + 10, { timeoutMs: "1m" }),
]);
keys("stats", store.stats());

type Sales = SharedMap<[string, number], number>;
const rows = Array.from({ length: 2000 }, (_, i): [[string, number], number] => [[i % 2 ? "DE" : "FR", i], i]);
const first = await store.get(store.put(SharedMap.from(rows, { sorted: true }), { name: "sales", pin: "name" }));
const sales = store.update<Sales>("sales", old => old!.with([[["AT", 1], -1]]).without([["DE", 1]]));
say("versions", [first.get(["DE", 1]), first.has(["AT", 1]), sales.has(["DE", 1]), sales.get(["AT", 1]), sales.size]);
say("count", [sales.count(["DE", 0], ["DE", 10]), sales.countWithPrefix(["DE"])]);
say("withPrefix", [...sales.withPrefix(["FR"], { reverse: true, offset: 1, limit: 2 })]);
const set = SharedSet.from(["b", "ab", "aa"], { sorted: true }).with(["c"]).without(["b"]);
say("set", [[...set.range("a", "d", { reverse: true })], set.count("ab"), set.countWithPrefix("a")]);
say("toJSON", [SharedMap.from({ a: 1 }), set, SharedList.from([1, 2], (value, i) => value * 10 + i)]);

{
  const current = await store.current<Sales>("sales", { retireAfter: 1 }).ready;
  const old = current.value;
  store.put(SharedMap.from(rows), { name: "sales", replace: true });
  try {
    for (;;) {
      old.get(["FR", current.value.size]);
      await new Promise(resolve => setTimeout(resolve, 5));
    }
  } catch (error) {
    say("retired", [error instanceof RetiredError, (error as PlasmidError).code]);
  }
}

using cache = Cache.open<number>("hours", small);
say("cache.update", [cache.update("a", (old = 0) => old + 1, { ttl: "1h" }), cache.update("a", old => old! * 5)]);

using jobs = Channel.open<string>(store, "jobs", { capacity: 8 });
using failed = Channel.open<string>(store, "failed");
await jobs.sendMany(["bad", "good"]);
await jobs.send("later", { delay: "1h" });
for await (const job of jobs.leased({ maxAttempts: 1, deadLetter: "failed" })) {
  job.retry({ error: new TypeError("no address") });
  break;
}
const [letter] = await failed.peek({ limit: 1, offset: 0, state: "ready" });
const failure = letter!.failure!;
say("dead letter", [letter!.value, failure.source, failure.attempts, failure.error, failure.at instanceof Date]);
keys("message", letter!);
keys("info", jobs.info());
const counts = (of: Store) => listChannels(of).map(({ name, ready, delayed }) => `${name} ${ready} ${delayed}`);
say("listChannels", counts(store).sort());

new Counter(store, "hits").add(3);
const saved = await save(store, "structures.save", { signal: new AbortController().signal, onProgress() {} });
say("save", [saved.counters, saved.messages]);
keys("save", saved);
using restored = Store.open("restored", small);
const loaded = await load(restored, "structures.save", { once: true });
keys("load", loaded);
say("once", [loaded.loaded, (await load(restored, "structures.save", { once: true })).loaded]);
say("loaded", [restored.peek("visits"), Number(new Counter(restored, "hits").value), counts(restored).sort()]);
await save(cache, "hours.save");
cache.set("a", 0);
await load(cache, "hours.save", { replace: true });
say("replace", cache.get("a"));
writeFileSync("damaged.save", "plasmid save 1\n");
say("damaged", await load(restored, "damaged.save").catch(error => [error instanceof SaveFileError, error.code]));

const { requeued, left } = await failed.requeue({ to: "jobs", limit: 5 });
say("requeue", [requeued, left]);
const handled: string[] = [];
const { promise: hasBoth, resolve } = Promise.withResolvers<void>();
const consumer = jobs.each(value => void (handled.push(value) === 2 && resolve()));
await hasBoth;
await consumer.stop({ timeoutMs: "1m" });
say("stop", handled);
say("purge", [await jobs.purge(), jobs.length]);

const limiter = new RateLimiter(store, "api", { limit: 3, window: "1h", keys: 16 });
say("limiter", [limiter.take("ada").ok, limiter.stats().bytes > 0, limiter.stats().crowded]);
