import { expect, test } from "bun:test";
import { Cache } from "../../src/cache/index.ts";
import { SharedMap } from "../../src/collections/index.ts";
import { cleanUpAfterEach, directory, freshName } from "../store/fresh.ts";
import { onTerminal } from "./on-terminal.ts";
import { output, run } from "./plasmid.ts";

cleanUpAfterEach();

const openCache = () => Cache.open(freshName(), { capacity: "8MiB", lifetime: "last-close", directory });

async function listed(cache: Cache, ...args: string[]): Promise<{ key: string }[]> {
  const lines = (await output(["ls", "--cache", cache.name, "--json", ...args])).trimEnd().split("\n");
  return lines.map(line => JSON.parse(line));
}

test("ls --cache lists the keys that have a value, in all namespaces", async () => {
  using cache = openCache();
  const long = "l".repeat(600);
  cache.set("a\u001b[2J", 1, { ttl: "1h" });
  cache.set("b", SharedMap.from([["k", 1]]));
  cache.set("expired", 1, { ttl: 0 });
  cache.set("stale", 1, { ttl: 0, grace: "1h" });
  cache.set("tagged", 1, { tags: ["users"] });
  cache.deleteByTag("users");
  cache.set(long, 1);
  cache.namespace("eu").namespace("fr").set("inner", 1);
  cache.namespace("eu").set(`${long}x`, 1);
  await cache.getOrSet("failed", () => Promise.reject(new Error("no"))).catch(() => {});
  const before = cache.stats().total;
  const [all, inner, text] = await Promise.all([
    listed(cache, "--sort", "name"),
    listed(cache, "--namespace", "eu", "--sort", "name"),
    output(["ls", "--cache", cache.name, "--prefix", "a"]),
  ]);
  expect(all).toMatchObject([
    { key: "a\u001b[2J", namespaces: [], remainingTtl: expect.any(Number), isStale: false },
    { key: "b", remainingTtl: null },
    { key: "inner", namespaces: ["eu", "fr"] },
    { key: long, namespaces: [] },
    { key: `${long}x`, namespaces: null },
    { key: "stale", remainingTtl: 0, isStale: true },
  ]);
  expect(inner).toMatchObject([{ key: "inner" }, { key: `${long}x`, namespaces: ["eu"] }]);
  expect(text).toMatch(/^ +SIZE +AGE +TTL {2}KEY\n.* min {2}a\\u001b\[2J\n$/);
  expect(cache.stats().total).toEqual(before);
});

test("ls --cache streams all keys to a pipe, and limits a listing on a terminal", async () => {
  using cache = openCache();
  for (let i = 0; i < 2500; i++) cache.set(`key ${i}`, "x".repeat(i === 1700 ? 5000 : 1));
  const [all, largest, { shown }] = await Promise.all([
    listed(cache),
    listed(cache, "--sort", "size", "--limit", "1"),
    onTerminal(["ls", "--cache", cache.name]),
  ]);
  expect([all.length, new Set(all.map(({ key }) => key)).size]).toEqual([2500, 2500]);
  expect(await listed(cache, "--sort", "name")).toHaveLength(2500);
  expect(largest).toMatchObject([{ key: "key 1700" }]);
  expect(shown.match(/ key \d+/g)).toHaveLength(1000);
  expect(shown).toContain("only 1000 keys are shown");
});

test("rm --cache deletes keys, and discards a value that is being computed", async () => {
  using cache = openCache();
  const inner = cache.namespace("eu");
  for (const each of [cache, inner]) each.set("a", 1);
  const [started, result] = [Promise.withResolvers<void>(), Promise.withResolvers<string>()];
  const computed = inner.getOrSet("slow", () => {
    started.resolve();
    return result.promise;
  });
  await started.promise;
  expect(await run(["rm", "a", "slow", "--cache", cache.name, "--namespace", "eu", "--json"])).toEqual({
    code: 1,
    out: '{"name":"a"}\n',
    err: expect.stringContaining('has no value for "slow"'),
  });
  result.resolve("outdated");
  await computed;
  expect([cache.get("a"), inner.get("a"), inner.get("slow")]).toEqual([1, undefined, undefined]);
});
