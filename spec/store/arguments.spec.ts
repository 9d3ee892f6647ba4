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
  const numbers = ["maxObjects", "maxClients", "lockTimeout", "fullTimeout", "capacity", "quota", "privateViews"];
  const opening = [...numbers, "directory", "lifetime", "eviction", "readonly"];
  for (const wrong of WRONG) {
    const calls: Record<string, () => unknown> = {
      "get timeout": () => store.get("none", { timeout: wrong }),
      "getSync timeout": () => store.getSync("one", { timeout: wrong }),
      "wait count": () => store.wait(["one"], { count: wrong }),
      "putAsync timeout": () => store.putAsync(1, { timeout: wrong }),
      "allocate length": () => store.allocate(Uint8Array, wrong),
      "layout length": () => store.allocate({ x: [Uint8Array, wrong] }),
      "export ttl": () => ref.export({ ttl: wrong }),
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
  expect(() => store.getSync("one", { timeout: "5" as never })).toThrow('timeout is "5".');
});

test("a value in place of the options, or an option that cannot apply, is refused and changes nothing", async () => {
  const store = freshStore();
  const ref = store.put(1, { name: "one" });
  const name = freshName();
  const calls: Record<string, () => unknown> = {
    'The options are "64MiB"': () => Store.open(name, "64MiB" as never),
    'The options are "name"': () => store.put(1, "name" as never),
    "The options are 1000": () => store.put(1, 1000 as never),
    "The options are 5000": () => store.get(ref, 5000 as never),
    "The options are 60000": () => ref.export(60_000 as never),
    'The options are "/dev/shm"': () => Store.destroy(store.name, "/dev/shm" as never),
    'timeout is "5"': () => store.get(ref, { timeout: "5" }),
    'pin is "true"': () => store.put(1, { pin: "true" as never }),
    'pin is "name", but the object has no name': () => store.put(1, { pin: "name" }),
    'replace is "false"': () => store.put(2, { name: "one", replace: "false" as never }),
    'names is "a"': () => store.putMany([1], { names: "a" as never }),
    "putMany got 2 names for 1 values": () => store.putMany([1], { names: ["a", "b"] }),
    "capacity is 0": () => Store.open(store.name, { directory, capacity: 0 }),
  };
  for (const [message, call] of Object.entries(calls)) {
    await expect(Promise.try(call)).rejects.toThrow(InvalidArgumentError);
    await expect(Promise.try(call)).rejects.toThrow(message);
  }
  expect([...store.objects()]).toMatchObject([{ name: "one", pinned: { permanent: false } }]);
  expect(Store.list()).not.toContain(name);
});

test("a ref cannot be cloned or posted", () => {
  const ref = freshStore().put(1);
  const refusal = expect.objectContaining({ name: "DataCloneError" });
  expect(() => structuredClone({ refs: [ref] })).toThrow(refusal);
  expect(() => structuredClone(ObjectRef.parse(String(ref)))).toThrow(refusal);
  const { port1 } = new MessageChannel();
  expect(() => port1.postMessage(ref)).toThrow(refusal);
  port1.close();
});

test("a Store cannot be created with its constructor", () => {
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
  expect(Array.from(Array.from(values, encode as never), decode as never)).toEqual(values);
  expect(map([values], store.putMany).flat()).toHaveLength(3);
  const names = [freshName(), freshName()];
  // These stores are in the default folder.
  for (const one of map(names, Store.open) as Store[]) one.close();
  expect(Store.list()).toEqual(expect.arrayContaining(names));
  map(names, Store.destroy);
});

test("a list that is not an array is refused", async () => {
  const store = freshStore();
  for (const wrong of [undefined, null, "ab", 3, new Set([1]), { length: 1 }] as never[]) {
    expect(() => store.putMany(wrong)).toThrow(InvalidArgumentError);
    expect(await codeOf(() => store.wait(wrong))).toBe("ERR_PLASMID_INVALID");
  }
});

test("a call that waits snapshots its list and options at call time", async () => {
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
