import { expect, test } from "bun:test";
import {
  BadNameError,
  FreedError,
  NameTakenError,
  ObjectLostError,
  ObjectNotFoundError,
  TimedOutError,
} from "../../../src/index.ts";
import fc from "../../support/fast-check.ts";
import { scaled } from "../../support/long.ts";
import { cleanUpAfterEach, freshStore, lengthAfterEnd, repetitions, sameStore } from "../fresh.ts";
import { objectName, refText } from "../names-of-any-text.ts";

cleanUpAfterEach();

test("a name is bound by put, rebound with `replace`, and unbound by free", () => {
  const store = freshStore();
  const one = store.put(1, { name: "n" });
  expect(() => store.put(2, { name: "n" })).toThrow(NameTakenError);
  expect(() => store.put(2, { name: "n" })).toThrow('"n"');
  const two = store.put(2, { name: "n", replace: true });
  expect(store.peek("n")).toBe(2);
  // A ref always refers to the same object.
  expect(store.peek(one)).toBe(1);
  store.free(one);
  expect(store.peek("n")).toBe(2);
  store.free("n");
  expect(store.peek("n")).toBeUndefined();
  expect(() => store.peek(two)).toThrow(FreedError);
  store.put(3, { name: "n" });
  expect(store.peek("n")).toBe(3);
  store.check();
});

test("the ref that find returns still refers to the same object after the name is replaced", () => {
  const store = freshStore();
  expect(store.find("n")).toBeUndefined();
  store.put(1, { name: "n" });
  const ref = store.find<number>("n")!;
  store.put(2, { name: "n", replace: true });
  expect(store.peek(ref)).toBe(1);
  expect(store.peek("n")).toBe(2);
});

test("the name of a draft is bound when the draft is sealed", () => {
  const store = freshStore();
  const draft = store.allocate(Uint8Array, 10, { name: "n" });
  expect(store.peek("n")).toBeUndefined();
  expect(store.contains("n")).toBe(false);
  draft.seal();
  expect(store.peek("n")).toEqual(new Uint8Array(10));
});

test("a draft reserves its name, so a second draft with `replace` cannot be sealed before the first ends", () => {
  const store = freshStore();
  const one = store.allocate(Uint8Array, 10, { name: "n" });
  expect(() => store.allocate(Uint8Array, 10, { name: "n" })).toThrow(NameTakenError);
  expect(() => store.put(1, { name: "n" })).toThrow(NameTakenError);
  const two = store.allocate(Uint8Array, 100_000, { name: "n", replace: true });
  const { view } = two;
  expect(() => two.seal()).toThrow(NameTakenError);
  expect(two.sealed).toBe(false);
  expect(view.length).toBe(lengthAfterEnd(100_000));
  one.abort();
  two.seal();
  expect((store.peek("n") as Uint8Array).length).toBe(100_000);
  store.put(2, { name: "n", replace: true });
  expect(store.peek("n")).toBe(2);
  store.check();
});

test("pin, unpin and lease refuse an unknown name", () => {
  const store = freshStore();
  expect(() => store.pin("n")).toThrow(ObjectNotFoundError);
  expect(() => store.unpin("n")).toThrow(ObjectNotFoundError);
  expect(() => store.lease("n")).toThrow(ObjectNotFoundError);
});

test("every call that takes a name refuses an invalid one", async () => {
  const store = freshStore();
  const calls: ((name: string) => unknown)[] = [
    name => store.put(1, { name }),
    name => store.putMany([1], { names: [name] }),
    name => store.allocate(Uint8Array, 1, { name }),
    name => store.peek(name),
    name => store.getSync(name),
    name => store.lease(name),
    name => store.find(name),
    name => store.contains(name),
    name => store.free(name),
    name => store.pin(name),
  ];
  for (const call of calls)
    for (const name of ["", "\ud800", "x".repeat(513)]) expect(() => call(name)).toThrow(BadNameError);
  await expect(store.get("")).rejects.toThrow(BadNameError);
  await expect(store.wait([""])).rejects.toThrow(BadNameError);
});

test("another Store finds objects with names of any length and with any characters", () => {
  const store = freshStore();
  const other = sameStore(store);
  for (const length of [1, 7, 8, 63, 64, 65, 511, 512]) {
    store.put(length, { name: "n".repeat(length) });
    expect(other.peek("n".repeat(length))).toBe(length);
  }
  for (const name of ["ä/漢字/😀", "a\0b", "a b"]) {
    store.put(name, { name });
    expect(other.peek(name)).toBe(name);
  }
  expect([...other.objects()].map(({ name }) => name)).toContain("ä/漢字/😀");
  store.check();
});

test("every call accepts any string as a name and returns it unchanged", async () => {
  const store = freshStore();
  const other = sameStore(store);
  const bytes = new Uint8Array(10);
  await fc.assert(
    fc.property(objectName, async name => {
      await using events = other.subscribe({ kinds: ["seal"] });
      const ref = store.put(name, { name });
      expect(() => store.putMany([1, 2], { names: [name, undefined] })).toThrow(JSON.stringify(name));
      expect((await events.next()).value).toMatchObject({ name });
      expect([...other.objects()].filter(info => info.ref === String(ref)).map(info => info.name)).toEqual([name]);
      expect([other.peek(name), other.getSync(name), await other.get(name)]).toEqual([name, name, name]);
      expect(other.find(name)!.equals(ref)).toBe(true);
      expect(await other.wait([name])).toEqual({ ready: [name], pending: [] });
      store.allocate(Uint8Array, 10, { name, replace: true }).seal();
      expect(other.peek<unknown>(name)).toEqual(bytes);
      expect([other.free(name), other.contains(name)]).toEqual([true, false]);
    }),
    { numRuns: repetitions(scaled(50, 200)) },
  );
  store.check();
});

test("a ref string always refers to its object, and cannot be a name", async () => {
  const store = freshStore();
  const ref = store.put({ id: 7 }, { name: "n" });
  const text = ref.export();
  const again = ref.export({ ttl: 60_000 });
  for (const target of [text, again]) {
    expect([store.peek(target), store.getSync(target), await store.get(target)]).toEqual([
      { id: 7 },
      { id: 7 },
      { id: 7 },
    ]);
    expect(await store.get([target, "n", ref])).toEqual([{ id: 7 }, { id: 7 }, { id: 7 }]);
    expect(store.lease(target).use(value => value)).toEqual({ id: 7 });
    expect([store.contains(target), store.find(target)!.equals(ref)]).toEqual([true, true]);
    expect(await store.wait([target, "later", ref], { count: 2 })).toEqual({
      ready: [target, ref],
      pending: ["later"],
    });
    store.pin(target);
    store.unpin(target);
    store.touch(target);
    expect(store.holders(target).map(({ kind }) => kind)).toContain("pin");
  }
  for (const put of [
    () => store.put(1, { name: text }),
    () => store.putMany([1, 2], { names: ["m", text] }),
    () => store.allocate(Uint8Array, 1, { name: text, replace: true }),
  ])
    expect(put).toThrow("is a ref string");
  expect(store.free(text)).toBe(true);
  expect([store.free(text), store.contains(text), store.find(text), store.contains("n")]).toEqual([
    false,
    false,
    undefined,
    false,
  ]);
  await expect(store.get(text)).rejects.toThrow(FreedError);
  await fc.assert(
    // A get of another node's object waits for the server.
    fc.property(
      refText.filter(text => !text.includes("/")),
      async lost => {
        await expect(store.get(lost)).rejects.toThrow(ObjectLostError);
      },
    ),
  );
});

test("a read by ref string leaves no handle", async () => {
  const store = freshStore();
  const [small, large] = [store.put(1, { pin: true }), store.put(new Uint8Array(100_000), { pin: true })] as const;
  for (const ref of [small, large]) {
    const text = String(ref);
    ref[Symbol.dispose]();
    store.lease(text).release();
    expect([store.contains(text), (await store.get([text])).length]).toEqual([true, 1]);
    store.touch(text);
  }
  expect(store.stats().handles).toBe(0);
});

test("a get by ref string waits for its draft to be sealed", async () => {
  const store = freshStore();
  const draft = store.allocate(Uint8Array, 3);
  const text = String(draft.ref);
  const value = store.get(text);
  const ready = store.wait([text]);
  expect(store.peek(text)).toBeUndefined();
  expect(() => store.getSync([text], { timeout: 5 })).toThrow(TimedOutError);
  draft.seal();
  expect([await value, await ready]).toEqual([new Uint8Array(3), { ready: [text], pending: [] }]);
});

test("a name protects an object from eviction, unless it has pin: false", () => {
  const store = freshStore({ capacity: "1MiB" });
  store.put("x".repeat(1000), { name: "cache", pin: false });
  store.put("x".repeat(1000), { name: "kept" });
  Bun.gc(true);
  for (let i = 0; i < 3000; i++) store.put("y".repeat(1000), { pin: false });
  expect(store.contains("cache")).toBe(false);
  expect(store.peek("kept")).toBe("x".repeat(1000));
  store.check();
});
