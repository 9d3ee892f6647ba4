// Packages with native code may use views on their own threads after the block that returned the view has ended.

import { expect, test } from "bun:test";
import type { Lease, Store } from "../../../src/index.ts";
import { putFiller } from "../../support/filler.ts";
import { scaled } from "../../support/long.ts";
import { slowAddon } from "../../support/slow-addon.ts";
import { cleanUpAfterEach, collected, collectOnNode, freshStore, leasedCount } from "../fresh.ts";

cleanUpAfterEach();

const addon = slowAddon();
const DELAY_MS = 100;

/** Fills the free space with other bytes. */
function overwrite(store: Store): void {
  for (let i = 0; i < 60; i++) putFiller(store, new Uint8Array(1_000_000).fill(99));
}

const KINDS = {
  "read in place": { bytes: 1_000_000, options: { capacity: "8MiB" } },
  copied: { bytes: 40_000, options: { capacity: "8MiB" } },
} as const;

for (const [kind, { bytes, options }] of Object.entries(KINDS)) {
  const ends: Record<string, (lease: Lease<Uint8Array>) => void> = {
    "the block": lease => lease[Symbol.dispose](),
    release: lease => lease.release(),
    "a use that failed": lease =>
      expect(() =>
        lease.use(() => {
          throw new Error("failed");
        }),
      ).toThrow("failed"),
  };
  for (const [how, end] of Object.entries(ends)) {
    test(`a view that is ${kind} stays valid for a native reader after ${how} ended its lease`, async () => {
      const store = freshStore(options);
      const read = () => {
        const ref = store.put(new Uint8Array(bytes).fill(5));
        const lease = store.lease(ref);
        store.free(ref);
        const reading = addon.read(lease.value, 5, DELAY_MS);
        end(lease);
        return reading;
      };
      const readings = [read(), read()];
      overwrite(store);
      expect(await Promise.all(readings)).toEqual([0, 0]);
      expect(await collected(() => leasedCount(store) === 0)).toBe(true);
      store.check();
    });
  }
}

test("a lease whose value is read only through use() ends as soon as the promise is fulfilled", async () => {
  const store = freshStore({ capacity: "8MiB" });
  const ref = store.put(new Uint8Array(1_000_000).fill(5));
  const lease = store.lease(ref);
  const reading = lease.use(view => addon.read(view, 5, DELAY_MS));
  // The block that took the lease may end earlier.
  lease.release();
  expect(lease.released).toBe(true);
  expect(leasedCount(store)).toBe(1);
  expect(await reading).toBe(0);
  collectOnNode();
  expect(leasedCount(store)).toBe(0);
  expect(() => lease.use(() => 1)).toThrow("The lease has been released");
  store.check();
});

test("a lease lasts until all of its uses have ended, even if one of them fails early", async () => {
  const store = freshStore({ capacity: "8MiB" });
  const ref = store.put(new Uint8Array(1_000_000).fill(5));
  expect(store.lease(ref).use(view => view[999_999])).toBe(5);
  collectOnNode();
  expect(leasedCount(store)).toBe(0);

  const twice = store.lease(ref);
  const checked = Promise.withResolvers<void>();
  const first = twice.use(view => addon.read(view, 5, 50));
  const second = twice.use(view => addon.read(view, 5, 100).finally(() => checked.promise));
  expect(await first).toBe(0);
  expect(leasedCount(store)).toBe(1);
  checked.resolve();
  expect(await second).toBe(0);
  collectOnNode();
  expect(leasedCount(store)).toBe(0);

  let reading!: Promise<number>;
  const freed = store.put(new Uint8Array(1_000_000).fill(6));
  const failed = store.lease(freed);
  store.free(freed);
  const failing = failed.use(view => {
    reading = addon.read(view, 6, DELAY_MS);
    return Promise.all([reading, Promise.reject(new Error("another failed"))]);
  });
  await expect(failing).rejects.toThrow("another failed");
  overwrite(store);
  expect(await reading).toBe(0);
  store.check();
});

test("the memory of a sealed or aborted draft is not reused while native code uses it", async () => {
  for (const bytes of [1_000_000, 10_000]) {
    const store = freshStore({ capacity: "8MiB" });
    const reading = () => {
      const draft = store.allocateUnsafe(Uint8Array, bytes);
      const work = addon.read(draft.view.fill(5), 5, DELAY_MS);
      store.free(draft.seal());
      return work;
    };
    const writing = () => {
      using draft = store.allocateUnsafe(Uint8Array, bytes);
      return addon.write(draft.view, 6, DELAY_MS);
    };
    const works = [reading(), writing()];
    const refs = Array.from({ length: 4 }, () => store.put(new Uint8Array(1_000_000).fill(99)));
    for (let i = 0; i < 100; i++) refs.push(store.put(new Uint8Array(10_000).fill(99)));
    expect(await Promise.all(works)).toEqual([0, 0]);
    for (const ref of refs) expect(store.peek(ref)!.every(byte => byte === 99)).toBe(true);
    expect(await collected(() => leasedCount(store) === 0)).toBe(true);
    store.check();
  }
});

test("thousands of leases fit into a small store, because released ones are collected in time", async () => {
  const store = freshStore({ capacity: "8MiB" });
  const ref = store.put(new Uint8Array(1_000_000).fill(5), { pin: true });
  for (let i = 0; i < 1_500; i++) {
    using lease = store.lease(i % scaled(16, 2) === 1 ? store.put(new Uint8Array(1_000_000).fill(5)) : ref);
    expect(lease.value[999_999]).toBe(5);
  }
  for (let i = 0; i < scaled(30, 200); i++) {
    using lease = store.lease(await store.putAsync(new Uint8Array(1_000_000).fill(5)));
    expect(lease.value[i]).toBe(5);
    if (i % 50 === 0) await Bun.sleep(0);
  }
  store.check();
}, 60_000);
