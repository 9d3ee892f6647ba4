import { describe, expect, test } from "bun:test";
import { globSync, readFileSync } from "node:fs";
import { inspect } from "node:util";
import { root } from "../../../scripts/paths.ts";
import { Channel } from "../../../src/channel/index.ts";
import { SharedList } from "../../../src/collections/index.ts";
import { ObjectLostError, type ObjectRef, type Store } from "../../../src/index.ts";
import { nextTurn } from "../../../src/runtime/time/clock.ts";
import { wordsOf } from "../../../src/tasks/protocol/messages.ts";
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

test("objects within the budget stay, however many others are held", () => {
  const store = freshStore({ capacity: CAPACITY });
  const first = store.put(frame);
  first[Symbol.dispose]();
  const held = Array.from({ length: 30 }, () => store.put(frame));
  expect([first, ...held].every(ref => store.contains(ref))).toBe(true);
  expect(store.stats().forcedYoungCollections).toBeLessThan(7);
  expect(store.stats().forcedCollections).toBe(0);
});

describe("an object stays", () => {
  test.each<[string, (store: Store, ref: ObjectRef) => unknown]>([
    ["as a string", (_, ref) => String(ref)],
    ["in a log", (_, ref) => inspect(ref)],
    ["in JSON", (_, ref) => JSON.stringify(ref)],
    ["in an export that has ended", (store, ref) => ref.export() && store.unpin(ref)],
    ["in a value that is gone", (store, ref) => store.free(store.put({ ref }))],
    ["in a value of another Store", (store, ref) => store.free(sameStore(store).put([ref]))],
    ["in a collection", (store, ref) => store.free(store.put(SharedList.from([ref])))],
    ["in a message", (store, ref) => Channel.open(store, "refs").trySend({ ref })],
    ["in a message to a pool", (_, ref) => wordsOf(ref)],
    ["pinned", (store, ref) => store.pin(ref)],
    ["viewed", (store, ref) => store.peek(ref)],
  ])("if it was %s", (_, share) => {
    const store = freshStore({ capacity: CAPACITY });
    const ref = store.put(frame);
    const kept = share(store, ref);
    ref[Symbol.dispose]();
    stream(store);
    expect([store.contains(ref), kept === ref]).toEqual([true, false]);
    expect(store.stats().committed).toBeLessThan(64 * MIB);
  });

  test("if it was in an event", async () => {
    const store = freshStore({ capacity: CAPACITY });
    const events = sameStore(store).subscribe();
    const ref = store.put(frame);
    await events[Symbol.asyncDispose]();
    ref[Symbol.dispose]();
    stream(store);
    expect(store.contains(ref)).toBe(true);
    expect(store.stats().committed).toBeLessThan(96 * MIB);
  });

  test("if a subscriber may have listed it as existing", async () => {
    const store = freshStore({ capacity: CAPACITY });
    const ref = store.put(frame);
    await sameStore(store).subscribe({ existing: true })[Symbol.asyncDispose]();
    ref[Symbol.dispose]();
    stream(store);
    expect(store.contains(ref)).toBe(true);
  });

  test("if it has a name, is small, or belongs to another Store", () => {
    const store = freshStore({ capacity: CAPACITY });
    const refs = [store.put(frame, { name: "a" }), store.put(frame.slice(0, 100_000)), sameStore(store).put(frame)];
    for (const ref of refs) ref[Symbol.dispose]();
    stream(store);
    expect(refs.map(ref => store.contains(ref))).toEqual([true, true, true]);
  });
});

test("only the files that know of shareId read the words of an id", () => {
  const readsWords = (file: string) => /\w\.d\b(?!\.)|\{[ \w,]*\bc, d\b/.test(readFileSync(`${root}/${file}`, "utf8"));
  const files = globSync("src/**/*.ts", { cwd: root }).filter(readsWords);
  expect(files.length).toBeGreaterThan(4);
  expect(files.filter(file => !readFileSync(`${root}/${file}`, "utf8").includes("shareId"))).toEqual([]);
});
