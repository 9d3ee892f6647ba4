import { describe, expect, test } from "bun:test";
import { Cache } from "../../../src/cache/index.ts";
import { Channel } from "../../../src/channel/index.ts";
import { type Store, VersionError } from "../../../src/index.ts";
import { arrayOver } from "../../../src/native/views.ts";
import { StructureKind } from "../../../src/store/structure-name.ts";
import { Counter, Lock, RateLimiter, Semaphore } from "../../../src/sync/index.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../fresh.ts";

// Plants the records that a later release would write, as docs/internals/format.md specifies them.

cleanUpAfterEach();

function plantVersion2(store: Store, kind: StructureKind, name: string, offset: number, settings?: string): Uint8Array {
  const bytes = arrayOver(
    Uint8Array,
    store.internals.structures.open(kind, name, { bytes: 64, isPersistent: true, settings })!.buffer,
  );
  bytes[offset] = 1;
  return bytes;
}

function expectVersionError(work: () => unknown, what: string): void {
  expect(work).toThrow(VersionError);
  expect(work).toThrow(`${what} has format version 2, but this release reads version 1`);
}

describe("a structure of a later version is refused and left unchanged", () => {
  const cases: [
    kind: keyof typeof StructureKind,
    offset: number,
    open: (store: Store) => unknown,
    settings?: string,
  ][] = [
    ["channel", 28, store => Channel.open(store, "x")],
    ["counter", 8, store => new Counter(store, "x")],
    ["lock", 0, store => Lock.tryAcquire(store, "x")],
    ["semaphore", 0, store => new Semaphore(store, "x", { permits: 2 }).tryAcquire()],
    ["limiter", 0, store => new RateLimiter(store, "x", { limit: 1, window: 1000, keys: 16 }), "1000/1"],
  ];
  for (const [kind, offset, open, settings] of cases) {
    test(kind, () => {
      const store = freshStore();
      const bytes = plantVersion2(store, StructureKind[kind], "x", offset, settings);
      const before = bytes.slice();
      expectVersionError(() => open(store), `The ${kind} "x"`);
      expect(bytes).toEqual(before);
      store.check();
    });
  }

  test("cache", () => {
    const name = freshName();
    const store = freshStore({}, `cache/${name}`);
    plantVersion2(store, StructureKind.cache, "figures", 0);
    expectVersionError(() => Cache.open(name, { directory }), "The cache");
    expect([...store.objects()].flatMap(({ structure }) => structure?.name ?? [])).toEqual(["figures"]);
  });
});

test("using a structure leaves its version word alone", () => {
  const name = freshName();
  const store = freshStore({}, `cache/${name}`);
  for (let round = 1; round <= 3; round++) {
    using cache = Cache.open(name, { directory });
    cache.set("a", round, { tags: ["t"] });
    cache.deleteByTag("t");
    expect(cache.get("a")).toBeUndefined();
    // More keys than the limiter has rows, so that it also writes its row of forgotten keys.
    const limiter = new RateLimiter(store, "x", { limit: 1000, window: "1h", keys: 16 });
    for (let key = 0; key < 100; key++) expect(limiter.take(String(key)).ok).toBe(true);
    expect(new Counter(store, "x").add(-1)).toBe(BigInt(-round));
  }
});

test("reading a cache entry of a later version throws, and set and delete replace it", async () => {
  const name = freshName();
  const store = freshStore({}, `cache/${name}`);
  using cache = Cache.open(name, { directory });
  for (const key of ["a", "b"]) store.put(["value", "v2", 0, 0, 0], { name: `=${key}` });
  for (const read of [() => cache.get("a"), () => cache.has("a"), () => cache.entry("a")]) {
    expectVersionError(read, 'The cache entry "a"');
  }
  await expect(cache.getOrSet("a", () => 1)).rejects.toMatchObject({ code: "ERR_PLASMID_VERSION" });
  cache.set("a", 1);
  expect([cache.get("a"), cache.delete("b"), cache.get("b")]).toEqual([1, true, undefined]);
  store.put(["not", "an entry"], { name: "=c" });
  expect(cache.get("c")).toBeUndefined();
});
