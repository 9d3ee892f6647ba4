import { afterAll, expect, test } from "bun:test";
import { rmSync } from "node:fs";
import { createStorage, prefixStorage, type Storage } from "unstorage";
import { Cache } from "../../src/cache/index.ts";
import { Store } from "../../src/index.ts";
import defaultDriver, { plasmidDriver } from "../../src/unstorage/index.ts";
import { directory, freshName } from "../cache/caches.ts";
import { FAKE_TIMERS } from "../support/fake-timers.ts";

afterAll(() => rmSync(directory, { recursive: true, force: true }));

test("a storage keeps its items in a shared cache", async () => {
  const options = { name: freshName(), capacity: "4MiB", directory };
  const [storage, other] = [
    createStorage({ driver: plasmidDriver(options) }),
    createStorage({ driver: plasmidDriver(options) }),
  ];
  await storage.setItem("users:1", { name: "Ada" });
  await storage.setItem("users:2", "text");
  await storage.setItemRaw("raw", new Uint8Array([1, 2, 3]));
  expect(await other.getItem("users:1")).toEqual({ name: "Ada" });
  expect(await other.getItemRaw("raw")).toEqual(new Uint8Array([1, 2, 3]));
  expect(await other.getItem("missing")).toBeNull();
  expect((await other.getKeys("users")).sort()).toEqual(["users:1", "users:2"]);
  expect(await prefixStorage(other, "users").getItem("2")).toBe("text");
  expect([await other.hasItem("raw"), await other.hasItem("missing")]).toEqual([true, false]);
  await other.removeItem("users:1");
  expect(await storage.hasItem("users:1")).toBe(false);
  await storage.setItem("short", 1, { ttl: 0 });
  expect(await storage.getItem("short")).toBe(1);
  await storage.setItem("short", 1, { ttl: 0.02 });
  await Bun.sleep(40);
  expect(await storage.getItem("short")).toBeNull();
  // A storage clears a base only if a driver is mounted there.
  const mounted = createStorage();
  mounted.mount("here", plasmidDriver(options));
  await mounted.removeItem("here:users:2");
  expect(await mounted.getKeys()).toEqual(["here:raw"]);
  const driver = plasmidDriver(options);
  driver.setItem("users:3", 3);
  driver.clear("users:");
  expect(await storage.getKeys()).toEqual(["raw"]);
  driver.dispose();
  await mounted.dispose();
  await storage.clear();
  expect(await other.getKeys()).toEqual([]);
  await storage.dispose();
  await other.dispose();
});

test("a ttl is seconds per call, milliseconds in the options, or a duration string in both", async () => {
  using _timers = FAKE_TIMERS["bun:test"]!();
  for (const [inOptions, perCall, ms] of [
    [60_000, undefined, 60_000],
    ["1m", 0, 60_000],
    ["1m", 3600, 3_600_000],
    ["1m", "3600", 3_600_000],
    [undefined, "1h", 3_600_000],
    ["60", "", 60_000],
    [0, null, Infinity],
    ["0", "0", Infinity],
  ] as const) {
    const driver = plasmidDriver({ name: freshName(), capacity: "4MiB", directory, ttl: inOptions });
    const storage = createStorage({ driver });
    await storage.setItem("item", 1, { ttl: perCall });
    await storage.setItemRaw("raw", new Uint8Array(1), { ttl: perCall });
    for (const key of ["item", "raw"]) expect(driver.getInstance().remainingTtl(key)).toBe(ms);
    await storage.dispose();
  }
});

test("a negative ttl removes the item, and a malformed one is refused", async () => {
  const storage = createStorage({ driver: plasmidDriver({ name: freshName(), capacity: "4MiB", directory }) });
  await storage.setItem("item", "old");
  await expect(storage.setItem("item", "new", { ttl: "soon" })).rejects.toThrow("Use seconds, or a string");
  await storage.setItem("item", "new", { ttl: -1 });
  expect(await storage.getItem("item")).toBeNull();
  await storage.dispose();
});

test("the default export, configured as by Nitro, opens its cache on first use", () => {
  const name = freshName();
  const driver = defaultDriver({ driver: "plasmid-store/unstorage", name, capacity: "4MiB", directory });
  const exists = () => Store.list({ directory }).includes(`cache/${name}`);
  expect([exists(), driver.hasItem("item"), exists()]).toEqual([false, false, true]);
  driver.dispose();
});

test("an item that does not fit is refused, and its old value is not served", async () => {
  const storage = createStorage({ driver: plasmidDriver({ name: freshName(), capacity: "1MiB", directory }) });
  await storage.setItem("page", "old");
  await expect(storage.setItem("page", "x".repeat(2 << 20))).rejects.toMatchObject({ code: "ERR_PLASMID_STORE_FULL" });
  expect(await storage.getItem("page")).toBeNull();
  await storage.dispose();
});

/** Each method, with its result in an empty cache. */
const CALLS: Record<string, [call: (storage: Storage) => unknown, result: unknown]> = {
  hasItem: [storage => storage.hasItem("old"), false],
  getItem: [storage => storage.getItem("old"), null],
  getItemRaw: [storage => storage.getItemRaw("old"), null],
  setItem: [storage => storage.setItem("old", 2), undefined],
  setItemRaw: [storage => storage.setItemRaw("old", new Uint8Array(1)), undefined],
  removeItem: [storage => storage.removeItem("old"), undefined],
  getKeys: [storage => storage.getKeys(), []],
  clear: [storage => storage.clear(), undefined],
  getInstance: [storage => storage.getMount().driver.getInstance!().get("old"), undefined],
  dispose: [storage => storage.dispose(), undefined],
};

test.each(Object.keys(CALLS))("%s works after the cache was destroyed", async method => {
  const [call, result] = CALLS[method]!;
  const name = freshName();
  const storage = createStorage({ driver: plasmidDriver({ name, capacity: "4MiB", directory }) });
  await storage.setItem("old", 1);
  // Repeated reads are served from this thread's decoded values.
  for (let i = 0; i < 100; i++) await storage.getItem("old");
  Cache.destroy(name, { directory });
  expect(await call(storage)).toEqual(result);
  await storage.setItem("new", "value");
  using cache = Cache.open(name, { directory });
  expect(cache.get("new")).toBe("value");
  await storage.dispose();
  Cache.destroy(name, { directory });
});
