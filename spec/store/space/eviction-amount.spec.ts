import { expect, test } from "bun:test";
import { Cache } from "../../../src/cache/index.ts";
import { type OpenOptions, type Store, StoreFullError } from "../../../src/index.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../fresh.ts";

cleanUpAfterEach();

const KIB = 1024;
const MIB = 1024 * KIB;

function random(): () => number {
  let seed = 7;
  return () => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed / 2_147_483_647;
  };
}

/** Sets values of 0.5 to 8 KB until the store is full, and then goes on with skewed reads that set what they miss. */
function fullCache(store: Store, rounds: number): Cache<Uint8Array> {
  const cache = Cache.open<Uint8Array>(store.name.slice("cache/".length), { directory });
  const next = random();
  const bytes = new Uint8Array(8 * KIB);
  const set = (key: number) => cache.set(`${key}`, bytes.subarray(0, 512 + Math.floor(next() * 7500)));
  const count = store.stats().capacity / (4 * KIB);
  for (let key = 0; key < count; key++) set(key);
  for (let i = 0; i < rounds; i++) {
    const key = Math.floor(next() ** 3 * 4 * count);
    if (cache.get(`${key}`) === undefined) set(key);
  }
  return cache;
}

test.each<OpenOptions["eviction"]>(["sieve", "lru"])(
  "under %s, a set evicts at most four times its size",
  eviction => {
    const store = freshStore({ capacity: "64MiB", eviction }, `cache/${freshName()}`);
    using cache = fullCache(store, 15_000);
    for (const size of [64 * KIB, MIB, 8 * MIB]) {
      const before = store.stats();
      cache.set(`large/${size}`, new Uint8Array(size));
      expect(before.objects).toBeGreaterThan(12_000);
      expect(before.used + size - store.stats().used).toBeLessThanOrEqual(4 * size);
      expect(cache.has(`large/${size}`)).toBe(true);
    }
    store.check();
  },
  30_000,
);

test("a put, a draft, a batch or a waiting put that cannot fit evicts nothing", async () => {
  const store = freshStore({ capacity: "16MiB", fullTimeout: 10 }, `cache/${freshName()}`);
  store.put(new Uint8Array(8 * MIB), { pin: true });
  using cache = fullCache(store, 0);
  const { evictedTotal } = store.stats();
  const large = new Uint8Array(10 * MIB);
  expect(() => store.put(large)).toThrow(StoreFullError);
  expect(() => store.allocate(Uint8Array, large.length)).toThrow(StoreFullError);
  expect(() => store.putMany(Array.from({ length: 10 }, () => new Uint8Array(MIB)))).toThrow(StoreFullError);
  await expect(store.putAsync(large, { timeout: 20 })).rejects.toThrow(StoreFullError);
  expect(cache.set("large", large)).toBe(false);
  expect(store.stats().evictedTotal).toBe(evictedTotal);
  store.put(new Uint8Array(7 * MIB));
  store.check();
}, 30_000);
