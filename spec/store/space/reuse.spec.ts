import { expect, test } from "bun:test";
import { isEngineDelayed } from "../../../src/gc/thread.ts";
import { ObjectLostError, type Store } from "../../../src/index.ts";
import { nextTurn } from "../../../src/runtime/time/clock.ts";
import { holdClock } from "../../support/held-timers.ts";
import { until } from "../../support/until.ts";
import { cleanUpAfterEach, freshStore, sameStore } from "../fresh.ts";

cleanUpAfterEach();

const MIB = 2 ** 20;
const frame = new Uint8Array(4 * MIB).fill(1);
/** The budget is an eighth of this, and `FRAMES` are half of it. */
const CAPACITY = "256MiB";
const FRAMES = 32;

function stream(store: Store): void {
  for (let i = 0; i < FRAMES; i++) store.put(frame)[Symbol.dispose]();
}

test.each<[string, (store: Store) => unknown]>([
  ["disposed", store => store.put(frame)[Symbol.dispose]()],
  ["dropped", store => void store.put(frame)],
  ["read and dropped", store => void store.peek(store.put({ frame }))],
  ["from putAsync", async store => (await store.putAsync(frame))[Symbol.dispose]()],
  ["from putMany", store => store.putMany([frame, 1]).map(ref => ref[Symbol.dispose]())],
  ["awaited", async store => void (await store.wait([store.put(frame)]))],
  ["read in a list", async store => void (await store.get([store.put(frame)]))],
  ["from allocateAsync", async store => (await store.allocateAsync(Uint8Array, frame.length)).seal()[Symbol.dispose]()],
  ["from drafts", store => store.allocate(Uint8Array, frame.length).seal()[Symbol.dispose]()],
])("the memory of objects whose refs are %s is reused", async (_, put) => {
  const store = freshStore({ capacity: CAPACITY });
  for (let i = 0; i < 2 * FRAMES; i++) {
    await put(store);
    await nextTurn();
  }
  expect(store.stats().committed).toBeLessThan(128 * MIB);
});

test.each([1, 16])("refs of %d MiB that young collections have promoted do not pile up", async mib => {
  const store = freshStore({ capacity: "1GiB" });
  const value = new Uint8Array(mib * MIB);
  for (let written = 0; written < 800; written += mib)
    await (mib === 1 ? store.get(store.put(value)) : store.put(value));
  expect(store.stats().committed).toBeLessThanOrEqual(200 * MIB);
});

test("disposed refs need no collection, and their objects are lost", () => {
  const store = freshStore({ capacity: CAPACITY, gc: "never" });
  const first = store.put(frame);
  first[Symbol.dispose]();
  stream(store);
  expect(() => store.peek(first)).toThrow(ObjectLostError);
  expect(store.stats()).toMatchObject({ forcedCollections: 0, forcedYoungCollections: 0 });
});

test("objects that are held cause few collections", () => {
  const store = freshStore({ capacity: CAPACITY });
  // Otherwise, a slow machine adds the retries that follow every 100 ms.
  using _ = holdClock();
  const held = Array.from({ length: 30 }, () => store.put(frame));
  expect(held.every(ref => store.contains(ref))).toBe(true);
  expect(store.stats().forcedYoungCollections).toBeLessThan(7);
  expect(store.stats().forcedCollections).toBeLessThan(7);
});

test("a stream reuses its memory while others list its objects, log them or subscribe to them", async () => {
  const store = freshStore({ capacity: CAPACITY });
  const other = sameStore(store);
  await using _events = other.subscribe();
  for (let i = 0; i < 2 * FRAMES; i++) {
    JSON.stringify({ ref: store.put(frame), objects: [...other.objects()] });
    await nextTurn();
  }
  expect(store.stats().committed).toBeLessThan(128 * MIB);
});

test("dropped refs of small objects force no full collection while the store has room", async () => {
  // The end of an earlier test's stream causes a full collection, which every open store counts.
  await until(() => !isEngineDelayed());
  const store = freshStore({ capacity: "1GiB" });
  for (let round = 0; round < 20; round++) {
    for (let i = 0; i < 20_000; i++) store.put(i % 10 === 0 ? "x".repeat(3000) : { i });
    await nextTurn();
  }
  expect(store.stats().forcedCollections).toBe(0);
});
