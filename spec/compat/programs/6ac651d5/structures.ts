// Uses what this release added to stores, the codec, caches, channels and rate limiters, and its collections.
import { Store } from "plasmid-store";
import { Cache } from "plasmid-store/cache";
import { Channel } from "plasmid-store/channel";
import { decode, encode } from "plasmid-store/codec";
import { SharedList, SharedMap, SharedSet } from "plasmid-store/collections";
import { RateLimiter } from "plasmid-store/sync";

const say = (what: string, value: unknown) => console.log(`${what}: ${JSON.stringify(value)}`);
const small = { capacity: "4MiB", lifetime: "last-close" } as const;
async function* stream<T>(...values: T[]): AsyncGenerator<T> {
  yield* values;
}

using store = Store.open("structures", { ...small, format: 2, copyThreads: 1, fullTimeoutMs: "1s" });
const shared = <T>(value: T) => store.get(store.put(value), { timeoutMs: "1m" });

const rows = Array.from({ length: 100 }, (_, id) => ({ id, kind: "a repeated string" }));
const [latest, first] = [encode(rows, { identity: false }), encode(rows, { format: 1 })];
say("formats", [Bun.deepEquals(decode(latest), rows), Bun.deepEquals(decode(first), rows)]);

const map = await shared(SharedMap.from({ pear: { net: 4 }, apple: { net: 3 }, plum: { net: 5 } }, { sorted: true }));
say("map", [map.size, map.sorted, map.byteLength > 0, map.get("pear"), map.getIn("plum", "net"), map.has("fig")]);
say("iterators", [[...map], [...map.keys()], [...map.values()], [...map.entries()]]);
say("order", [[...map.range("b", "pl")], [...map.withPrefix("pl")], map.floor("b"), map.ceiling("b")]);
map.forEach((value, key) => void say(key, value));

const set = await shared(SharedSet.from([5, "b", 2, "ab"], { sorted: true }));
const other = new Set([2, 7]);
say("set", [set.size, set.has(2), [...set], [...set.entries()], [...set.range(2, 5)], [...set.withPrefix("a")]]);
say("nearest", [set.floor(4), set.ceiling(4)]);
say(
  "algebra",
  [set.union(other), set.intersection(other), set.difference(other), set.symmetricDifference(other)].map(each => [
    ...each,
  ]),
);
say("relations", [set.isSubsetOf(other), set.isSupersetOf(new Set([2])), set.isDisjointFrom(other)]);

const list = await shared(SharedList.from([{ price: 3 }, { price: 4 }]));
say("list", [
  list.length,
  list.at(-1),
  list.getIn(0, "price"),
  list.slice(1),
  [...list.column("price")],
  list.toJSON(),
]);
say("fromAsync", [
  [...(await SharedMap.fromAsync(stream<[string, number]>(["b", 1], ["a", 2])))],
  [...(await SharedSet.fromAsync(stream(2, 1)))],
  [...(await SharedList.fromAsync(stream("x")))],
]);

using cache = Cache.open<number>("hours", small);
cache.set("a", 2, { ttl: hours => `${hours}h`, grace: "1h", tags: ["t"] });
say("ttl", Math.round(cache.remainingTtl("a")! / 3_600_000));
cache.expireByTag("t");
say("expireByTag", [cache.get("a"), cache.entry("a")?.value, cache.entry("a")?.isStale]);

using jobs = Channel.open<string>(store, "jobs");
using failed = Channel.open<string>(store, "failed");
await failed.send("much later", { delay: "1h" });
say("delayed", [failed.length, failed.delayed]);
await jobs.send("bad", { delay: "1ms" });
await jobs.end();
await jobs.each(
  (value, job) => {
    say("attempt", [value, job.attempts, job.extend(), job.signal.aborted]);
    throw new Error("no");
  },
  { maxAttempts: 2, deadLetter: "failed", leaseTimeout: "1m", onError: (_, job) => void job.retry({ delay: 1 }) },
);
for await (const value of failed) {
  say("dead letter", [value, jobs.dropped]);
  break;
}

const limiter = new RateLimiter(store, "api", { limit: 3, window: "1h", keys: 16 });
limiter.take("ada", 2);
say("peek", [limiter.peek("ada").ok, limiter.peek("ada").remaining, limiter.peek("ada", 2).ok]);
limiter.reset("ada");
say("reset", limiter.peek("ada").remaining);
