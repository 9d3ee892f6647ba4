import { expect, test } from "bun:test";
import { NotPinnedError, type PutOptions, type Store } from "../../../src/index.ts";
import { scaled } from "../../support/long.ts";
import { cleanUpAfterEach, collected, freshStore, sameStore } from "../fresh.ts";
import { removeFoldersAfterEach, spillFolder } from "../spill-folder.ts";

cleanUpAfterEach();
removeFoldersAfterEach();

const MIB = 1 << 20;

function press(store: Store): void {
  for (let i = 0; i < 40; i++) store.put(new Uint8Array(MIB / 2), { pin: false });
}

function pinsOf(store: Store, name: string): number | undefined {
  return [...store.objects()].find(info => info.name === name)?.pins;
}

/** Every way to put an array of the value under a name. */
const WAYS: Record<string, (store: Store, value: number, options: PutOptions & { name: string }) => unknown> = {
  put: (store, value, options) => store.put(new Uint8Array(MIB).fill(value), options),
  putMany: (store, value, { name, ...options }) =>
    store.putMany([new Uint8Array(MIB).fill(value), 0], { ...options, names: [name, `${name}/other`] }),
  putAsync: (store, value, options) => store.putAsync(new Uint8Array(MIB).fill(value), options),
  allocate: (store, value, options) => {
    const draft = store.allocate(Uint8Array, MIB, options);
    draft.view.fill(value);
    draft.seal();
  },
};

for (const [way, putUnder] of Object.entries(WAYS)) {
  test(`a name that ${way} pins retains only the newest version`, async () => {
    const store = freshStore({ capacity: "8MiB" });
    const versions = scaled(25, 100);
    for (let version = 1; version <= versions; version++) {
      await putUnder(store, version, { name: "model", replace: true, pin: "name" });
    }
    Bun.gc(true);
    press(store);
    expect((store.peek("model") as Uint8Array)[0]).toBe(versions);
    expect(pinsOf(store, "model")).toBe(1);
    store.check();
  });
}

test("the pin of a name is released when the name is freed, or replaced with pin: false", async () => {
  const store = freshStore({ capacity: "8MiB" });
  (() => store.put(1, { name: "n", pin: "name" }))();
  const { ref } = [...store.objects()].find(info => info.name === "n")!;
  (() => store.put(2, { name: "n", replace: true, pin: false }))();
  const gone = () => {
    press(store);
    return ![...store.objects()].some(info => info.ref === ref || info.name === "n");
  };
  expect(await collected(gone)).toBe(true);
  store.put(3, { name: "n", pin: "name" });
  store.free("n");
  expect(pinsOf(store, "n")).toBeUndefined();
  store.check();
});

test("the pin of a name counts in addition to other pins, and unpin removes it last", () => {
  const store = freshStore();
  const ref = store.put(1, { name: "n", pin: "name" });
  store.pin(ref);
  expect(pinsOf(store, "n")).toBe(2);
  expect(store.holders(ref).find(({ kind }) => kind === "pin")?.count).toBe(2);
  store.put(2, { name: "n", replace: true, pin: true });
  expect([...store.objects()].find(info => info.ref === String(ref))?.pins).toBe(1);
  store.unpin(ref);
  expect(() => store.unpin(ref)).toThrow(NotPinnedError);
  const other = store.put(3, { name: "m", pin: "name" });
  store.unpin(other);
  expect(() => store.unpin(other)).toThrow(NotPinnedError);
  store.check();
});

test("a replaced version on disk is no longer pinned", () => {
  const store = freshStore({ capacity: "4MiB", spill: spillFolder() });
  for (let version = 1; version <= 12; version++) {
    store.put(new Uint8Array(MIB).fill(version), { name: "model", replace: true, pin: "name" });
    const held = store.putMany([new Uint8Array(MIB), new Uint8Array(MIB), new Uint8Array(MIB)]);
    expect(store.contains(held[0]!)).toBe(true);
    expect((store.peek("model") as Uint8Array)[0]).toBe(version);
  }
  Bun.gc(true);
  store.check();
  const pinned = [...store.objects()].filter(info => info.pins > 0);
  expect(pinned.length).toBe(1);
});

test("the pin of a name outlasts the Store that put the object", () => {
  const store = freshStore({ capacity: "8MiB" });
  store.put("kept", { name: "n", pin: "name" });
  store.close();
  const other = sameStore(store);
  press(other);
  expect(other.peek("n")).toBe("kept");
});

test('without a name, `pin: "name"` is refused, because nothing would end the pin', () => {
  const store = freshStore();
  expect(() => store.put(1, { pin: "name" })).toThrow("has no name");
  expect(() => store.putMany([1, 2], { names: ["a"], pin: "name" })).toThrow("has no name");
  expect(() => store.allocate(Uint8Array, 10, { pin: "name" })).toThrow("has no name");
  expect(store.stats().objects).toBe(0);
});
