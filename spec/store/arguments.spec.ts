import { expect, test } from "bun:test";
import { decode, encode, encodeAsync } from "../../src/codec/index.ts";
import { InvalidArgumentError, ObjectRef, Store } from "../../src/index.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "./fresh.ts";

cleanUpAfterEach();

const hostile = {
  toString() {
    throw new Error("nobody may ask");
  },
};
const WRONG = [10n, Symbol("s"), hostile, Object.create(null), [1], "wrong"] as never[];

/** The code of the error that a call throws, or rejects with. */
async function codeOf(call: () => unknown): Promise<unknown> {
  try {
    await call();
    return "none";
  } catch (error) {
    return (error as { code?: string }).code ?? error;
  }
}

test("an option of a wrong type is refused, and the error shows its value", async () => {
  const store = freshStore();
  const ref = store.put(1, { name: "one" });
  const numbers = ["maxObjects", "maxClients", "lockTimeoutMs", "fullTimeoutMs", "capacity", "quota", "privateViews"];
  const opening = [...numbers, "directory", "lifetime", "eviction", "readonly"];
  for (const wrong of WRONG) {
    const calls: Record<string, () => unknown> = {
      "get timeoutMs": () => store.get("one", { timeoutMs: wrong }), // also if the object exists
      "getSync timeoutMs": () => store.getSync("one", { timeoutMs: wrong }),
      "wait count": () => store.wait(["one"], { count: wrong }),
      "putAsync timeoutMs": () => store.putAsync(1, { timeoutMs: wrong }),
      "allocate length": () => store.allocate(Uint8Array, wrong),
      "layout length": () => store.allocate({ x: [Uint8Array, wrong] }),
      "export ttlMs": () => ref.export({ ttlMs: wrong }),
      "export owner": () => ref.export({ owner: wrong }),
      "subscribe buffer": () => store.subscribe({ buffer: wrong }),
      "subscribe kinds": () => store.subscribe({ kinds: [wrong] }),
      "parse text": () => ObjectRef.parse(wrong),
      "use work": () => store.lease(ref).use(wrong),
    };
    for (const option of opening)
      calls[`open ${option}`] = () => Store.open(freshName(), { directory, [option]: wrong });
    for (const [what, call] of Object.entries(calls)) {
      expect([what, await codeOf(call)]).toEqual([what, "ERR_PLASMID_INVALID"]);
    }
  }
  expect(() => freshStore({ capacity: 10n as never })).toThrow("Not a size: 10n.");
  expect(() => store.getSync("one", { timeoutMs: "5" as never })).toThrow('timeoutMs is "5".');
});

test("a value that is not an options object is refused instead of ignored", async () => {
  const store = freshStore({}, freshName());
  const ref = store.put(1, { name: "one" });
  for (const wrong of ["features", true, [1, 2], new Uint8Array(2), new Map()]) {
    const options = wrong as never;
    const calls: Record<string, () => unknown> = {
      open: () => Store.open(store.name, options),
      list: () => Store.list(options),
      destroy: () => Store.destroy(store.name, options), // would destroy a store in another directory
      put: () => store.put("features", options),
      putMany: () => store.putMany([1], options),
      putAsync: () => store.putAsync(1, options),
      allocate: () => store.allocate(Uint8Array, 10, options),
      "allocate a layout": () => store.allocate({ x: [Uint8Array, 10] }, options),
      get: () => store.get("one", options), // would wait without a limit
      getSync: () => store.getSync("one", options),
      wait: () => store.wait(["one"], options),
      parse: () => store.parse(String(ref), options),
      objects: () => store.objects(options),
      subscribe: () => store.subscribe(options),
      export: () => ref.export(options), // would pin for ever
    };
    for (const [what, call] of Object.entries(calls)) {
      expect([what, await codeOf(call)]).toEqual([what, "ERR_PLASMID_INVALID"]);
    }
  }
  expect(store.holders().at(0)?.leasedCount).toBe(0); // nothing is pinned
  expect(() => store.put("key", "value" as never)).toThrow('The options are "value". Give an object, such as');
  expect(() => Store.open(store.name, "64MiB" as never)).toThrow('such as { capacity: "64MiB" }.');
});

test("a time in the place of options is refused, because the call would wait for ever", async () => {
  const store = freshStore();
  store.put(1, { name: "one" });
  await expect(store.get("one", 5000 as never)).rejects.toThrow(
    "The options are 5000. Give an object, such as { timeoutMs: 5000 }.",
  );
  expect(() => store.getSync("one", 5000 as never)).toThrow("The options are 5000.");
  await expect(store.wait(["one"], 5000 as never)).rejects.toThrow("The options are 5000.");
});

test("a Store is not made by its constructor", () => {
  expect(() => Reflect.construct(Store, ["main"])).toThrow('The constructor is private. Call Store.open("main").');
});

test("functions of the API can be passed to Array.map, which adds an index and the array", async () => {
  const store = freshStore();
  const map = (list: readonly unknown[], f: unknown) => list.map(f as (value: unknown) => unknown, store);
  const values = [1, "b", null];
  const refs = map(values, store.put);
  expect(await Promise.all(map(refs, store.get))).toEqual(values);
  expect(map(refs, store.getSync)).toEqual(values);
  expect(map(refs.map(String), store.parse)).toEqual(refs);
  expect(map(await Promise.all(map(values, store.putAsync)), store.peek)).toEqual(values);
  expect(await Promise.all(map([refs], store.wait))).toEqual([{ ready: refs, pending: [] }]);
  const messages = map(values, encode);
  expect(await Promise.all(map(values, encodeAsync))).toEqual(messages);
  expect(map(messages, decode)).toEqual(values);
  const names = [freshName(), freshName()];
  // These stores are in the default folder.
  for (const one of map(names, Store.open) as Store[]) one.close();
  expect(Store.list()).toEqual(expect.arrayContaining(names));
  map(names, Store.destroy);
});

test("a list that is not an array and a pin of an unknown kind are refused", async () => {
  const store = freshStore();
  for (const wrong of [undefined, null, "ab", 3, new Set([1]), { length: 1 }] as never[]) {
    expect(() => store.putMany(wrong)).toThrow(InvalidArgumentError);
    expect(await codeOf(() => store.wait(wrong))).toBe("ERR_PLASMID_INVALID");
  }
  expect(() => store.putMany([1, 2], { names: "ab" as never })).toThrow(InvalidArgumentError);
  expect(() => store.put(1, { name: "x", pin: "Name" as "name" })).toThrow('pin is "Name". Give true or "name".');
  expect(store.contains("x")).toBe(false);
});

test("a call that waits uses its list and its options as they were at the call", async () => {
  const store = freshStore({ capacity: "1MiB" });
  const names = ["a", "b"];
  const waiting = store.wait(names, { count: 1 });
  names.reverse();
  names.push("c");
  store.put(1, { name: "a" });
  expect(await waiting).toEqual({ ready: ["a"], pending: ["b"] });

  const large = store.put(new Uint8Array(700_000));
  const options = { name: "first" };
  const allocating = store.allocateAsync(Uint8Array, 700_000, options);
  options.name = "second";
  store.free(large);
  const ref = (await allocating).seal();
  expect(store.find("first")?.equals(ref)).toBe(true);
});
