import { describe, expect, test } from "bun:test";
import { NotPinnedError, ObjectRef, type OpenOptions, Store, StoreFullError } from "../../../src/index.ts";
import { ExportFlag } from "../../../src/native/code.ts";
import { temporaryFolder } from "../../support/program.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../fresh.ts";
import { startProcess } from "../process.ts";

// In 0.8 and earlier, `JSON.stringify(ref)` created a shared pin, which becomes weak when its process ends or closes
// the store. Their stores may still have such pins.

cleanUpAfterEach();

const BYTES = 100_000;

const bytesOf = (fill: number) => new Uint8Array(BYTES).fill(fill);
const isThere = (store: Store, text: string) => store.objects().some(({ ref }) => ref === text);

/** Gives the object a shared pin, and returns its string. */
function logged(store: Store, ref: ObjectRef): string {
  const { segment } = store.internals;
  segment.check(segment.byRef.export(ref, ExportFlag.SHARED, 0));
  return String(ref);
}

/** Runs `write` on a new store, closes it, and opens it again. Returns that Store and the texts. */
function afterClose(options: OpenOptions, write: (store: Store) => string[]): [Store, string[]] {
  const first = freshStore({ capacity: "1MiB", ...options });
  const texts = write(first);
  first.close();
  return [freshStore({ capacity: undefined }, first.name), texts];
}

const logMany = (count: number) => (store: Store) =>
  Array.from({ length: count }, (_, i) => logged(store, store.put(bytesOf(i), { pin: false })));

/** Puts several times the capacity, as garbage that the store must collect. */
function churn(store: Store): void {
  for (let i = 0; i < 30; i++) store.put(bytesOf(255), { pin: false });
}

for (const eviction of ["sieve", "lru"] as const) {
  describe(eviction, () => {
    test("a weakly pinned object and the objects it contains are evicted last", () => {
      const [store, [text]] = afterClose({ eviction }, first => [
        logged(first, first.put([first.put(bytesOf(7))], { pin: false })),
      ]);
      churn(store);
      expect(store.peek(store.peek<ObjectRef[]>(text!)![0]!)).toEqual(bytesOf(7));
      store.check();
    });

    test("a put that finds no other space evicts the oldest weakly pinned objects", () => {
      const [store, texts] = afterClose({ eviction }, logMany(10));
      store.put(bytesOf(0), { pin: true });
      expect(texts.map(text => isThere(store, text))).toEqual(texts.map((_, i) => i > 0));
      for (let i = 0; i < 9; i++) store.put(bytesOf(0), { pin: true });
      expect(texts.filter(text => isThere(store, text))).toEqual([]);
      store.check();
    });
  });
}

for (const end of ["exit", "SIGKILL"]) {
  test(`a weakly pinned object survives when its process ends by ${end}`, async () => {
    const store = freshStore({ capacity: "1MiB" });
    const child = startProcess(
      ({ plasmid, say }, name, directory, end, flags) => {
        const there = plasmid.Store.open(name, { directory });
        const ref = there.put("kept", { pin: false });
        there.internals.segment.byRef.export(ref, flags, 0);
        say([String(ref)]);
        if (end === "SIGKILL") process.kill(process.pid, end);
      },
      store.name,
      directory,
      end,
      ExportFlag.SHARED,
    );
    const [text] = await child.json<string[]>();
    await child.exited;
    expect(store.holders(text!).filter(({ kind }) => kind === "pin")).toEqual([{ pid: 0, kind: "pin", count: 1 }]);
    churn(store);
    expect(store.peek<string>(text!)).toBe("kept");
    store.check();
  });
}

test("putAsync and drafts also reclaim weakly pinned space, even with no time to wait", async () => {
  const [store] = afterClose({}, logMany(10));
  await store.putAsync(bytesOf(0), { pin: true });
  await store.putAsync(bytesOf(0), { pin: true, timeout: 0 });
  expect(store.allocate(Uint8Array, 7 * BYTES).view.length).toBe(7 * BYTES);
});

test("weak pins cannot fill the object table, not even those of pinned objects", () => {
  const [store] = afterClose({ maxObjects: 64 }, first =>
    Array.from({ length: 32 }, (_, i) => logged(first, first.put(i, { pin: i < 8 }))),
  );
  for (let i = 8; i < 64; i++) store.put(i, { pin: true });
  expect(store.stats().objects).toBe(64);
  store.check();
});

test("a failing put keeps the weak pins whose release would not help it", () => {
  const [store, [text]] = afterClose({}, logMany(1));
  {
    using _ref = store.parse(text!);
    expect(() => store.put(new Uint8Array(10 * BYTES))).toThrow(StoreFullError);
  }
  store.close();
  const limited = freshStore({ capacity: undefined, quota: 1.5 * BYTES }, store.name);
  limited.put(bytesOf(0), { pin: true });
  expect(() => limited.put(bytesOf(0))).toThrow(StoreFullError);
  expect(limited.holders(text!)).toContainEqual({ pid: 0, kind: "pin", count: 1 });
});

test("a store that spills moves weakly pinned objects to disk, up to its limit", async () => {
  using folder = temporaryFolder("weak");
  const spill = { directories: folder.path, limit: "4MiB" };
  const [store, texts] = afterClose({ spill }, logMany(20));
  for (let i = 0; i < 10; i++) store.put(bytesOf(0), { pin: true });
  for (const [i, text] of texts.entries()) expect(store.lease<Uint8Array>(text).use(bytes => bytes[9])).toBe(i);
  for (let i = 0; i < 28; i++) store.put(bytesOf(0), { pin: true });
  expect(texts.filter(text => isThere(store, text)).length).toBeLessThan(20);
  store.check();
  Store.destroy(store.name, { directory });
});

test("the exports of all exited processes share one pin, and each can be unpinned or adopted", () => {
  const name = freshName();
  let text = "";
  for (let i = 0; i < 3; i++) {
    using store = freshStore({}, name);
    text = logged(store, i === 0 ? store.put(1) : store.parse(text));
  }
  const store = freshStore({}, name);
  expect([...store.objects()].map(({ pins }) => pins)).toEqual([1]);
  store.unpin(text);
  store.parse(text, { adopt: true });
  store.unpin(text);
  expect(() => store.unpin(text)).toThrow(NotPinnedError);
  store.check();
});

test("unpin removes a permanent pin before a weak one", () => {
  const [store, [text]] = afterClose({}, first => [logged(first, first.put(new Uint8Array(900_000), { pin: true }))]);
  store.unpin(text!);
  store.put(new Uint8Array(900_000));
  expect(store.contains(ObjectRef.parse(text!))).toBe(false);
});

test("pins with a TTL still expire on time alongside weak pins", async () => {
  const [store, [text]] = afterClose({}, logMany(1));
  const ref = store.put(1);
  ref.export({ ttl: 20 });
  while (store.holders(ref).some(({ kind }) => kind === "pin")) await Bun.sleep(5);
  churn(store);
  expect(isThere(store, text!)).toBe(true);
});
