import { afterAll, expect, test } from "bun:test";
import { rmSync } from "node:fs";
import { createStorage, prefixStorage } from "unstorage";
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
