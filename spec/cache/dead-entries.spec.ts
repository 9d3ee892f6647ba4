import { expect, test } from "bun:test";
import type { Cache } from "../../src/cache/index.ts";
import { cleanUpAfterEach, freshCache, sameCache } from "./caches.ts";

cleanUpAfterEach();

const SESSIONS = Array.from({ length: 2000 }, (_, i) => `session ${i}`);

const REMOVALS: Record<string, (cache: Cache) => void> = {
  deleteByTag: cache => cache.deleteByTag("pages"),
  expireByTag: cache => cache.expireByTag("pages"),
  clear: cache => cache.namespace("pages").clear(),
};

/** How many pages each round writes, and how. */
const WRITES: Record<string, [count: number, write: (pages: Cache, key: string) => unknown]> = {
  strings: [200, (pages, key) => pages.set(key, "x".repeat(4000), { tags: ["pages"] })],
  arrays: [4, (pages, key) => pages.set(key, new Uint8Array(200_000), { tags: ["pages"] })],
  counters: [4000, (pages, key) => pages.update(key, () => 1, { tags: ["pages"] })],
  "long keys": [500, (pages, key) => pages.set(key.padEnd(1500), 1, { tags: ["pages"] })],
};

for (const [removal, remove] of Object.entries(REMOVALS))
  test.each(Object.keys(WRITES))(`%s that ${removal} removed push out no live entry`, kind => {
    const [count, write] = WRITES[kind]!;
    const cache = freshCache({ capacity: "4MiB" });
    for (const key of SESSIONS) cache.set(key, key.padEnd(300));
    for (let round = 0; round < 12; round++) {
      using writer = sameCache(cache);
      for (let i = 0; i < count; i++) write(writer.namespace("pages"), `${round} ${i}`);
      using remover = sameCache(cache);
      remove(remover);
    }
    expect(SESSIONS.filter(key => !cache.has(key)).length).toBe(0);
  });

test.each([2000, 100_000])("the search for dead entries of %d bytes does not count as a use of live ones", bytes => {
  const cache = freshCache({ capacity: "4MiB" });
  const count = 4e6 / bytes;
  for (let i = 0; i < 1.3 * count; i++) {
    cache.set(`${i}`, new Uint8Array(bytes), { tags: ["live"] });
    if (i === 1) cache.has("1");
    cache.deleteByTag("other");
  }
  expect(["0", "1", "2"].map(key => cache.has(key))).toEqual([false, true, false]);
});

test("a computed value is stored although the dead entry that it replaces is freed meanwhile", async () => {
  const cache = freshCache({ capacity: "4MiB" });
  for (const key of SESSIONS) cache.set(key, key.padEnd(1600), { tags: ["old"] });
  cache.deleteByTag("old");
  for (const key of SESSIONS) await cache.getOrSet(key, () => key.padEnd(1600));
  expect(SESSIONS.filter(key => !cache.has(key))).toEqual([]);
});

test("a cache of counters holds as many as maxObjects allows", () => {
  const cache = freshCache({ capacity: "2MiB", maxObjects: 20_000 });
  for (let i = 0; i < 15_000; i++) cache.set(`${i}`, i);
  expect(cache.stats().evicted).toBe(0);
});
