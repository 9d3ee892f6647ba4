import { expect, test } from "bun:test";
import { Channel } from "../../src/channel/index.ts";
import { type OpenOptions, Store } from "../../src/index.ts";
import { load, save } from "../../src/snapshot/index.ts";
import { Counter } from "../../src/sync/index.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { fill, namesIn, snapshotPath, warnings } from "./support.ts";

cleanUpAfterEach();

const SMALL = { capacity: "2MiB", maxObjects: 1024, fullTimeout: 0 } as const;

function reopened(store: Store, options: OpenOptions): Store {
  store.close();
  Store.destroy(store.name, { directory });
  return freshStore(options, store.name);
}

function putArrays(store: Store, count: number, pin: "name" | false = "name", prefix = "a"): void {
  for (let i = 0; i < count; i++) store.put(new Uint8Array(100_000), { name: prefix + i, pin })[Symbol.dispose]();
}

/** What happens before the save, and between the reboot and the load. */
const CASES: Record<string, [capacity: string, add: (store: Store) => unknown, early?: (store: Store) => unknown]> = {
  "pinned objects": ["6MiB", store => putArrays(store, 50)],
  "evictable objects": ["6MiB", store => putArrays(store, 50, false)],
  "many objects": ["6MiB", store => fill(store, 2500)],
  "a large channel": ["12MiB", store => Channel.open(store, "jobs", { capacity: 65_536 }).send(1)],
  "a full table": ["2MiB", store => expect(() => fill(store)).toThrow()],
  "a full table of the maximum size": ["12MiB", store => expect(() => fill(store, 5000)).toThrow()],
  "an early writer": ["2MiB", store => putArrays(store, 15), store => putArrays(store, 15, "name", "early")],
  "an early writer of many objects": ["2MiB", () => {}, store => expect(() => fill(store)).toThrow()],
};

test.each(Object.keys(CASES))(
  "unchanged code starts from its snapshot, with %s",
  async name => {
    using path = snapshotPath();
    using warned = warnings();
    const [capacity, add, early] = CASES[name]!;
    let store = freshStore(SMALL);
    await load(store, path.file, { once: true });
    new Counter(store, "ids").add(5n);
    store.resize(capacity);
    await add(store);
    for (let boot = 0; boot < 2; boot++) {
      const names = namesIn(store);
      await save(store, path.file);
      store = reopened(store, SMALL);
      if (boot === 0) early?.(store);
      await load(store, path.file, { once: true });
      expect([names.filter(name => !store.contains(name)), new Counter(store, "ids").value]).toEqual([[], 5n]);
      freshStore(SMALL, store.name).close();
    }
    expect(warned.join().includes("had to grow")).toBe(store.stats().capacity > 2 << 20);
  },
  60_000,
);

test("a loader's quota does not keep it from loading what other processes wrote", async () => {
  using path = snapshotPath();
  using warned = warnings();
  let store = freshStore();
  putArrays(store, 40);
  await save(store, path.file);
  store = reopened(store, { quota: "1MiB" });
  expect((await load(store, path.file, { once: true })).objects).toBe(40);
  putArrays(store, 5, "name", "own");
  expect([store.stats().capacity, warned.join()]).toEqual([16 << 20, expect.stringContaining("quota")]);
}, 60_000);

test("a capacity that was lowered in the code stays, if the pinned data fits", async () => {
  using path = snapshotPath();
  let store = fill(freshStore(), 10);
  putArrays(store, 50, false);
  await save(store, path.file);
  store = reopened(store, SMALL);
  await load(store, path.file, { once: true });
  expect(store.stats().capacity).toBe(2 << 20);
});
