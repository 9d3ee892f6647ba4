import { describe, expect, test } from "bun:test";
import { inspect } from "node:util";
import { Channel } from "../../../src/channel/index.ts";
import { SharedMap } from "../../../src/collections/index.ts";
import {
  ObjectLostError,
  type ObjectRef,
  type PutOptions,
  type Store,
  StoreFullError,
  TableFullError,
} from "../../../src/index.ts";
import { putFiller } from "../../support/filler.ts";
import { cleanUpAfterEach, directory, freshStore, sameStore } from "../fresh.ts";
import { startProcess } from "../process.ts";

cleanUpAfterEach();

const MIB = 2 ** 20;
const large = new Uint8Array(MIB);

/** Makes the store evict everything that it may. */
function flood(store: Store): void {
  for (let i = 0; i < 40; i++) putFiller(store, large);
  // Small objects may lie in gaps that no large one needs.
  for (let i = 0; i < 2 * store.stats().maxObjects; i++) putFiller(store, i);
}

const smallStore = () => freshStore({ maxObjects: 256 });

const WAYS: Record<string, (store: Store, options: PutOptions) => ObjectRef | Promise<ObjectRef>> = {
  "a small put": (store, options) => (Object.keys(options).length === 0 ? store.put(1) : store.put(1, options)),
  "a put of 10 KB": (store, options) => store.put("x".repeat(10_000), options),
  "a large put": (store, options) => store.put(large, options),
  "a put of a collection": (store, options) => store.put(SharedMap.from({ large }), options),
  putAsync: (store, options) => store.putAsync(large, options),
  putMany(store, { name, ...options }) {
    const [first, second] = store.putMany([large, 1], { names: [name], ...options });
    store.free(second!);
    return first!;
  },
  allocate: (store, options) => store.allocate(Uint8Array, MIB, options).seal(),
  "an empty draft": (store, options) => store.allocateUnsafe(Uint8Array, 0, options).seal(),
  allocateAsync: async (store, options) => (await store.allocateAsync({ x: [Uint8Array, 10] }, options)).seal(),
};

describe.each(Object.entries(WAYS))("the object of %s", (_, put) => {
  /** Returns the string of a new object, whose ref is disposed of. */
  async function dropped(store: Store, options: PutOptions): Promise<string> {
    using ref = await put(store, options);
    return String(ref);
  }
  const exists = (store: Store, text: string) =>
    [...store.objects()].some(({ ref, state }) => ref === text && state === "sealed");

  test("stays while it has its name, and goes when it loses it", async () => {
    const store = smallStore();
    const text = await dropped(store, { name: "kept" });
    flood(store);
    expect([store.contains("kept"), exists(store, text)]).toEqual([true, true]);
    store.put(2, { name: "kept", replace: true });
    Bun.gc(true);
    expect(exists(store, text)).toBe(false);
  });

  test("goes with its last ref if it has no name", async () => {
    const store = smallStore();
    const text = await dropped(store, {});
    // A draft's buffer holds its pages until it is collected.
    Bun.gc(true);
    expect(() => store.parse(text)).toThrow(ObjectLostError);
    expect(() => store.parse(text)).toThrow("ref.export()");
  });

  test("goes with its pin if it has no name", async () => {
    const store = smallStore();
    const text = await dropped(store, { pin: true });
    flood(store);
    store.unpin(text);
    Bun.gc(true);
    expect(exists(store, text)).toBe(false);
  });

  test.each([undefined, "cached"])("stays until its space is needed with pin: false and the name %p", async name => {
    const store = smallStore();
    const text = await dropped(store, { name, pin: false });
    for (let i = 0; i < 1000; i++) store.put(i % 20 === 0 ? large : i)[Symbol.dispose]();
    Bun.gc(true);
    expect(exists(store, text)).toBe(true);
    flood(store);
    expect(exists(store, text)).toBe(false);
  });
});

test.each([
  [{ i: 1 }, 200_000],
  ["x".repeat(1000), 60_000],
  ["x".repeat(20_000), 3000],
  [new Uint8Array(200_000), 300],
])("objects whose refs are merely dropped go before those with pin: false (%#)", (value, count) => {
  const store = freshStore();
  const names = Array.from({ length: 100 }, (_, i) => `cached/${i}`);
  for (const name of names) store.put(new Uint8Array(90_000), { name, pin: false })[Symbol.dispose]();
  for (let i = 0; i < count; i++) store.put(value);
  expect(names.filter(name => !store.contains(name))).toEqual([]);
});

test("small puts that take no lock go with their refs too", () => {
  const store = freshStore({ capacity: "64MiB" });
  for (let i = 0; i < 5000; i++) store.put(i)[Symbol.dispose]();
  expect(store.stats()).toMatchObject({ objects: 0, evictable: 0 });
});

describe.each(["update", "updateAsync"] as const)("%s", method => {
  const count = (store: Store, pin?: boolean) => store[method]<number>("count", (old = 0) => old + 1, { pin });

  test("keeps its count in a full store, also of a name that had no pin", async () => {
    const store = smallStore();
    store.put(1, { name: "count", pin: false })[Symbol.dispose]();
    await count(store);
    flood(store);
    expect(await count(store)).toBe(3);
  });

  test("makes a name evictable with pin: false", async () => {
    const store = smallStore();
    await count(store);
    await count(store, false);
    flood(store);
    expect(store.contains("count")).toBe(false);
  });
});

test("a name can be pinned and unpinned, and one more unpin makes it evictable", () => {
  const store = smallStore();
  store.put(1, { name: "kept" })[Symbol.dispose]();
  store.pin("kept");
  store.unpin("kept");
  flood(store);
  store.unpin("kept");
  expect(store.contains("kept")).toBe(true);
  flood(store);
  expect(store.contains("kept")).toBe(false);
});

test("an unnamed object goes with its container or its channel", () => {
  const store = freshStore();
  const queue = Channel.open(store, "frames");
  for (const keep of [
    (ref: ObjectRef) => store.put({ ref }, { name: "list" }),
    (ref: ObjectRef) => queue.trySend({ ref, large }),
  ]) {
    using ref = store.put(large);
    keep(ref);
  }
  expect(store.stats().used).toBeGreaterThan(3 * MIB);
  store.free("list");
  queue.close();
  Channel.destroy(store, "frames");
  Bun.gc(true);
  expect(store.stats().used).toBeLessThan(MIB);
});

test.each<(ref: ObjectRef) => string>([JSON.stringify, String, inspect])("a ref in a log holds nothing: %p", format => {
  const store = freshStore();
  for (let i = 0; i < 100; i++) {
    using ref = store.put(large);
    expect(format(ref)).toContain("plasmid:");
  }
  expect(store.stats()).toMatchObject({ objects: 0, used: 0 });
});

test.each(["exits", "is killed"])("the memory of unnamed objects returns when their process %s", async end => {
  const store = freshStore({ capacity: "64MiB" });
  const child = startProcess(
    async ({ plasmid, say, hear }, name: string, directory: string) => {
      const there = plasmid.Store.open(name, { directory });
      const ref = there.put(new Uint8Array(20_000_000).fill(1));
      const held = [ref, there.peek(ref), there.put("small")];
      say("held");
      await hear();
      process.exit(held.length - 3);
    },
    store.name,
    directory,
  );
  await child.line();
  expect(store.stats().used).toBeGreaterThan(20_000_000);
  if (end === "exits") child.send("exit");
  await (end === "exits" ? child.exited : child.kill());
  expect(store.trim()).toBeGreaterThan(16 * MIB);
  expect(store.stats()).toMatchObject({ objects: 0, used: 0 });
});

test("a store that is full of names says so, with the largest prefixes", () => {
  const store = freshStore({ fullTimeout: 0 });
  const put = (name: string) => sameStore(store, { fullTimeout: 0 }).put(large, { name })[Symbol.dispose]();
  for (const name of ["settings", "user:1", "user:2", "frame-1", "frame-2", "frame-3"]) put(name);
  const fill = () => {
    for (let i = 0; i < 16; i++) put(`pages/${i}/body`);
  };
  expect(fill).toThrow(StoreFullError);
  const listed = /Named objects stay until they are freed.* "pages\/\*" 9 .*"frame-\*" 3 .*"user:\*" 2 .*"settings" 1 /;
  expect(() => put("more")).toThrow(listed);
  expect(() => put("more")).toThrow(/free .*pin: false.*Cache/);
});

test("so does a table that is full of names", () => {
  const store = freshStore({ maxObjects: 16, fullTimeout: 0 });
  for (let i = 0; i < 16; i++) store.put(i, { name: `session/${i}` });
  expect(() => store.put(1)).toThrow(TableFullError);
  expect(() => store.put(1)).toThrow(/"session\/\*" 16 .*pin: false/);
});
