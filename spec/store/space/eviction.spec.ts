import { expect, test } from "bun:test";
import { InvalidArgumentError, type OpenOptions, Store } from "../../../src/index.ts";
import { Segment } from "../../../src/native/segment.ts";
import { cleanUpAfterEach, directory, freshStore, sameStore, withSegment } from "../fresh.ts";
import { lockOwner, stopInLock } from "../lock-holder.ts";
import { putEvictable } from "./evictable.ts";

cleanUpAfterEach();

type Ref = [slot: number, a: number, b: number, c: number, d: number];

/** A cache that calls the core directly, so that its objects are unreferenced at once and not only after a collection. */
class Cache {
  readonly #segment: Segment;
  readonly #refs = new Map<number, Ref>();

  constructor(segment: Segment) {
    this.#segment = segment;
  }

  put(key: number, bytes = 8): void {
    const { core, at, words } = this.#segment;
    const token = this.#segment.check(putEvictable(this.#segment, bytes));
    this.#refs.set(key, [...words.subarray(0, 5)] as Ref);
    core.plasmid_forget(at, token);
  }

  /** Whether the object exists. The call counts as a use. */
  read(key: number): boolean {
    const ref = this.#refs.get(key);
    return ref !== undefined && this.#segment.core.plasmid_peek(this.#segment.at, ...ref) >= 0;
  }

  /** The keys below `count` whose objects exist. The call does not count as a use. */
  left(count: number): number[] {
    const { core, at } = this.#segment;
    return range(0, count).filter(key => core.plasmid_state(at, ...this.#refs.get(key)!) === 0);
  }
}

const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i);

const small: OpenOptions = { capacity: "1MiB", maxObjects: 64 };

/** Runs `work` on a cache in a store of its own, and checks the store. */
function withCache<T>(options: OpenOptions, work: (cache: Cache) => T): T {
  const store = freshStore(options);
  const result = withSegment(store.name, segment => work(new Cache(segment)));
  store.check();
  store.close();
  return result;
}

test("an unknown eviction policy is refused", () => {
  expect(() => freshStore({ eviction: "random" as "lru" })).toThrow(InvalidArgumentError);
});

test("objects that were read stay longer than newer objects that were not", () => {
  withCache(small, cache => {
    for (const key of range(0, 64)) cache.put(key);
    for (const key of range(0, 32)) expect(cache.read(key)).toBe(true);
    for (const key of range(64, 84)) cache.put(key);
    expect(cache.left(84)).toEqual([...range(0, 32), ...range(52, 84)]);
  });
});

test("objects that were last read long ago are evicted", () => {
  withCache(small, cache => {
    for (const key of range(0, 64)) cache.put(key);
    for (const key of range(0, 30)) cache.read(key);
    for (const key of range(64, 64 * 6)) cache.put(key);
    expect(cache.left(64)).toEqual([]);
  });
});

test("if all objects were read, the oldest are evicted first", () => {
  withCache(small, cache => {
    for (const key of range(0, 64)) cache.put(key);
    for (const key of range(0, 64)) cache.read(key);
    for (const key of range(64, 70)) cache.put(key);
    expect(cache.left(70)).toEqual(range(6, 70));
  });
});

test("evictions caused by a quota spare the objects that the process has read", () => {
  const store = freshStore({ capacity: "16MiB" });
  const settings = { capacity: 0, maxObjects: 0, maxClients: 0, lockTimeoutMs: 0, flags: 0, quota: 1 << 20 };
  const segment = Segment.open(directory, store.name, settings);
  const cache = new Cache(segment);
  for (const key of range(0, 30)) cache.put(key, 30_000);
  for (const key of range(0, 10)) expect(cache.read(key)).toBe(true);
  for (const key of range(30, 45)) cache.put(key, 30_000);
  expect(cache.left(10)).toEqual(range(0, 10));
  segment.close();
  store.check();
});

test("a read of a cached object neither takes the lock nor waits for it, but still counts as a use", async () => {
  const store = freshStore(small);
  const settings = { capacity: 0, maxObjects: 0, maxClients: 0, lockTimeoutMs: 0, flags: 0 };
  const segment = Segment.open(directory, store.name, settings);
  const cache = new Cache(segment);
  for (const key of range(0, 64)) cache.put(key);
  const resume = await stopInLock(store);
  // These are more reads than a store with the exact order of use can record without the lock.
  for (let round = 0; round < 200; round++) for (const key of range(0, 10)) expect(cache.read(key)).toBe(true);
  expect(lockOwner(store)).not.toBe(0);
  await resume();
  for (const key of range(64, 90)) cache.put(key);
  expect(cache.left(10)).toEqual(range(0, 10));
  segment.close();
  store.check();
});

/** Returns a generator of numbers that follow Zipf's law, with a fixed seed. */
function zipf(count: number, power: number): () => number {
  const sums = new Float64Array(count);
  let sum = 0;
  for (let i = 0; i < count; i++) sums[i] = sum += (i + 1) ** -power;
  let seed = 7;
  return () => {
    seed = (seed * 48_271) % 2_147_483_647;
    const at = (seed / 2_147_483_647) * sum;
    let low = 0;
    let high = count - 1;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (sums[middle]! < at) low = middle + 1;
      else high = middle;
    }
    return low;
  };
}

/** The part of a cache's reads that find their object, in percent. */
function hitRate(eviction: OpenOptions["eviction"], next: () => number): number {
  const reads = 40_000;
  return withCache({ capacity: "1MiB", maxObjects: 1000, eviction }, cache => {
    let hits = 0;
    for (let i = 0; i < reads; i++) {
      const key = next();
      if (cache.read(key)) hits++;
      else cache.put(key);
    }
    return (100 * hits) / reads;
  });
}

test.each([
  ["popular objects", () => zipf(10_000, 0.9)],
  [
    "popular objects with occasional scans",
    () => {
      const popular = zipf(10_000, 0.9);
      let i = 0;
      return () => (i++ % 10_000 < 2000 ? 1_000_000 + i : popular());
    },
  ],
  [
    "popular objects among others that are read once",
    () => {
      const popular = zipf(10_000, 0.9);
      let i = 0;
      return () => (i++ % 3 === 0 ? 1_000_000 + i : popular());
    },
  ],
])("SIEVE hits at least as often as LRU for %s", (_, trace) => {
  expect(hitRate("sieve", trace())).toBeGreaterThanOrEqual(hitRate("lru", trace()));
});

test("a store keeps the eviction policy that it was created with", () => {
  const store = freshStore({ ...small, eviction: "lru" });
  sameStore(store, { eviction: "sieve" });
  withSegment(store.name, segment => {
    const cache = new Cache(segment);
    for (const key of range(0, 64)) cache.put(key);
    for (const key of range(0, 61)) cache.read(60 - key);
    for (const key of range(64, 69)) cache.put(key);
    expect(cache.left(64)).toEqual(range(0, 59));
  });
  store.check();
});

test("replaced objects are removed before any object is evicted", () => {
  const store = freshStore(small);
  const names = range(0, 40).map(key => `cached/${key}`);
  for (const name of names) store.put(1, { name, pin: false });
  for (const turn of range(0, 40)) {
    // The refs end with this Store, so that the replaced objects are unreferenced.
    using other = sameStore(store);
    for (const value of range(0, 10)) other.put(turn * 10 + value, { name: "newest", replace: true });
  }
  const { name } = store;
  store.close();
  using again = Store.open(name, { directory });
  expect(names.filter(name => again.peek(name) !== 1)).toEqual([]);
  expect(again.peek("newest")).toBe(399);
  again.check();
});
