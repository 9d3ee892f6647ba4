import { expect, spyOn, test } from "bun:test";
import { Cache } from "../../../src/cache/index.ts";
import { InvalidArgumentError, type Store, StoreFullError } from "../../../src/index.ts";
import { until } from "../../support/until.ts";
import { cleanUpAfterEach, directory, freshName, freshStore, sameStore } from "../fresh.ts";

cleanUpAfterEach();

const MIB = 2 ** 20;
const VERSION = { name: "model", replace: true, pin: "name" } as const;

function forced(store: Store): number {
  const { forcedCollections, forcedYoungCollections } = store.stats();
  return forcedCollections + forcedYoungCollections;
}

/** Replaces a version, of which this thread keeps a view that only a full collection can release. */
function replaceWhileRead(store: Store, bytes: number): Uint8Array {
  store.put(new Uint8Array(bytes), VERSION)[Symbol.dispose]();
  const view = store.peek<Uint8Array>("model")!;
  store.put(0, VERSION)[Symbol.dispose]();
  return view;
}

test("a small old version gets a young collection, but no full one", async () => {
  const store = freshStore({ capacity: "4MiB" });
  const view = replaceWhileRead(store, MIB);
  store.internals.gc.pollSoon();
  await until(() => store.stats().forcedYoungCollections > 0);
  expect([store.stats().forcedCollections, view.length]).toEqual([0, MIB]);
});

test("a large version that waits for its retirement causes no full collection", () => {
  const store = freshStore({ capacity: "64MiB" });
  store.put(new Uint8Array(20 * MIB), VERSION)[Symbol.dispose]();
  const current = store.current<Uint8Array>("model", { retireAfter: "1h" });
  const view = current.value!;
  store.put(new Uint8Array(1), VERSION)[Symbol.dispose]();
  expect(current.value!.length).toBe(1);
  store.internals.gc.check("write");
  expect([store.stats().forcedCollections, view.length]).toEqual([0, 20 * MIB]);
});

test.each(["on-pressure", "never"] as const)("with %s, a large old version causes no collection", gc => {
  const store = freshStore({ capacity: "64MiB", gc });
  const view = replaceWhileRead(store, 20 * MIB);
  store.put(new Uint8Array(20 * MIB));
  store.internals.gc.check("collectable");
  expect([forced(store), view.length]).toEqual([0, 20 * MIB]);
});

test.each(["auto", "on-pressure", "never"] as const)("with gc: %s, a put collects if allowed, then fails", async gc => {
  const store = freshStore({ capacity: "1MiB", gc });
  using fullGc = spyOn(Bun, "gc");
  store.put(new Uint8Array(700_000), { pin: true });
  expect(() => store.put(new Uint8Array(700_000))).toThrow(StoreFullError);
  await expect(store.putAsync(new Uint8Array(700_000), { timeout: 5 })).rejects.toThrow(StoreFullError);
  expect(forced(store) > 0).toBe(gc !== "never");
  expect(store.stats().forcedCollections).toBe(fullGc.mock.calls.length);
});

test("each collection counts once in every store that the thread has open", () => {
  const store = freshStore({ capacity: "1MiB" });
  const stores = [store, sameStore(store), freshStore()];
  using fullGc = spyOn(Bun, "gc");
  store.put(new Uint8Array(700_000), { pin: true });
  expect(() => store.put(new Uint8Array(700_000))).toThrow(StoreFullError);
  expect(stores.map(each => each.stats().forcedCollections)).toEqual(Array(3).fill(fullGc.mock.calls.length));
});

test.each([
  ["auto", "plasmid_hint_collection", 1, 0],
  ["on-pressure", "plasmid_hint_collection", 0, 0],
  ["on-pressure", "plasmid_request_collection", 1, 1],
  ["never", "plasmid_request_collection", 0, 0],
] as const)("with %s, %s causes %d young and %d full collections", (gc, request, young, full) => {
  const store = freshStore({ gc });
  using _ref = store.put(new Uint8Array(100_000));
  const { core, at } = store.internals.segment;
  core[request](at);
  store.internals.gc.serveRequest();
  expect(store.stats()).toMatchObject({ forcedYoungCollections: young, forcedCollections: full });
});

test("the option overrides PLASMID_GC, also in a cache, and an invalid one throws", () => {
  const before = process.env.PLASMID_GC ?? "";
  process.env.PLASMID_GC = "never";
  try {
    expect([freshStore(), freshStore({ gc: "auto" })].map(store => store.internals.gc.mode)).toEqual(["never", "auto"]);
    process.env.PLASMID_GC = "nevre";
    expect(() => freshStore()).toThrow('PLASMID_GC is "nevre"');
  } finally {
    process.env.PLASMID_GC = before;
  }
  const gc = "sometimes" as never;
  expect(() => freshStore({ gc })).toThrow('gc is "sometimes"');
  expect(() => Cache.open(freshName(), { directory, gc })).toThrow(InvalidArgumentError);
});
