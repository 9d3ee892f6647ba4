import { expect, test } from "bun:test";
import type { ObjectRef, Store } from "../../src/index.ts";
import { RateLimiter, type RateLimiterOptions } from "../../src/sync/index.ts";
import { cleanUpAfterEach, collected, freshStore } from "../store/fresh.ts";
import { removeFoldersAfterEach, spillFolder } from "../store/spill-folder.ts";
import { putFiller } from "../support/filler.ts";

cleanUpAfterEach();
removeFoldersAfterEach();

const DAILY = { limit: 1, window: "24h" };

const structuresIn = (store: Store) => [...store.objects()].filter(({ structure }) => structure?.kind === "limiter");

/** Opens a limiter, takes a use for each user, and waits until it is closed. Returns how many were admitted. */
async function admit(store: Store, options: RateLimiterOptions, from: number, to: number): Promise<number> {
  const takeAll = () => {
    const limiter = new RateLimiter(store, "api", options);
    return Array.from({ length: to - from }, (_, i) => limiter.take(`user ${from + i}`)).filter(({ ok }) => ok).length;
  };
  const admitted = takeAll();
  await collected(() => structuresIn(store).every(({ leases }) => leases === 0));
  return admitted;
}

function evictAll(store: Store): void {
  for (let i = 0; i < 40; i++) putFiller(store, new Uint8Array(500_000));
}

test.each([
  ["one key", 1, undefined],
  ["a table of its own size", 100, 1000],
  ["shards", 25_000, undefined],
])("a closed limiter with %s is not evicted while its uses count", async (_, users, keys) => {
  const store = freshStore({ capacity: "8MiB" });
  const options = { ...DAILY, keys };
  expect(await admit(store, options, 0, users)).toBe(users);
  evictAll(store);
  // Without its shards, the limiter would refuse the new users too.
  expect([await admit(store, options, 0, users), await admit(store, options, users, users + 100)]).toEqual([0, 100]);
  store.check();
});

test("a closed limiter keeps its counts when it is spilled", async () => {
  const store = freshStore({ capacity: "8MiB", spill: { directories: spillFolder() }, checksum: true });
  await admit(store, DAILY, 0, 25_000);
  for (let i = 0; i < 40; i++) store.put(new Uint8Array(500_000), { pin: true });
  expect(structuresIn(store).some(({ state, bytes }) => state === "spilled" && bytes > 2e6)).toBe(true);
  expect(await admit(store, DAILY, 0, 25_100)).toBe(100);
  store.check({ payloads: true });
});

test("a limiter is evicted with its shards once its uses have expired", async () => {
  const store = freshStore({ capacity: "8MiB" });
  await admit(store, { limit: 1, window: "300ms" }, 0, 25_000);
  while (structuresIn(store).some(({ pins }) => pins > 0)) await Bun.sleep(10);
  evictAll(store);
  expect(structuresIn(store)).toEqual([]);
  store.check();
});

test("a limiter that has recorded no uses is not pinned", () => {
  const store = freshStore();
  const limiter = new RateLimiter(store, "api", DAILY);
  limiter.peek("ada");
  limiter.reset("ada");
  limiter.stats();
  expect(structuresIn(store).map(({ pins }) => pins)).toEqual([0, 0]);
});

test.each([false, true])("later uses renew the pin (the object table is full: %p)", async isFull => {
  const store = freshStore({ maxObjects: 64, fullTimeout: 0 });
  const limiter = new RateLimiter(store, "api", { limit: 1e6, window: "1s", keys: 16 });
  limiter.take("ada");
  if (isFull) {
    const others: ObjectRef[] = [];
    expect(() => Array.from({ length: 100 }, () => others.push(store.put(0, { pin: true })))).toThrow("objects");
    // On a slow machine, a pin may have expired meanwhile, and lost its slot to a put.
    for (const _ of structuresIn(store).filter(({ pins }) => pins === 0)) {
      using other = others.pop()!;
      store.free(other);
    }
  }
  for (const end = performance.now() + 1400; performance.now() < end; await Bun.sleep(20)) {
    const start = performance.now();
    limiter.take("ada");
    const pins = structuresIn(store).map(({ pins }) => pins);
    if (performance.now() - start < 1000) expect(pins).toEqual([1, 1]);
  }
  store.check();
});

test("a limiter keeps its shards after a limiter with the same name but another `keys` is evicted", async () => {
  const store = freshStore({ capacity: "8MiB" });
  const options = { ...DAILY, keys: 100_000 };
  const open = () => void new RateLimiter(store, "api", { ...DAILY, keys: 500 });
  open();
  await admit(store, options, 0, 25_000);
  evictAll(store);
  expect(await admit(store, options, 0, 25_100)).toBe(100);
});
