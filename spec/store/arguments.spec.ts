import { expect, test } from "bun:test";
import { decode, encode, encodeAsync } from "../../src/codec/index.ts";
import { InvalidArgumentError, ObjectRef, Store } from "../../src/index.ts";
import { runText, well } from "../support/program.ts";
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
      "get timeoutMs": () => store.get("none", { timeoutMs: wrong }),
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

// spec/compat/programs/820d8cf/arguments.ts checks the results of such calls.
test("each misuse that the first release accepted warns once", async () => {
  const { stdout, ...ended } = await runText(`import { Store } from "plasmid-store";
    import { decode, encode } from "plasmid-store/codec";
    process.emitWarning = text => console.log(text.split(". ")[0]);
    for (let i = 0; i < 2; i++) {
      using store = Store.open("main", "64MiB");
      const ref = store.put("key", "value");
      await Promise.all([ref].map(store.get, store));
      await store.get(ref, 5000);
      await store.get(ref, { timeoutMs: "5" });
      store.put(1, { pin: "true" });
      store.putMany([1], { names: "a", replace: true });
      structuredClone(ref);
      using draft = store.allocate(Uint8Array, 1, { name: "draft" });
      store.free("draft");
      decode(encode(1, { buffers: false }), { maxDepth: "9" });
      Store.destroy("main", "/dev/shm");
    }`);
  expect(ended).toEqual(well);
  expect(stdout.trimEnd().split("\n")).toEqual([
    'The options are "64MiB", and are ignored',
    'The options are "value", and are ignored',
    "The options are 5000, and are ignored",
    'timeoutMs is "5"',
    'pin is "true", which is treated as true: the object stays until unpin()',
    'names is "a"',
    "An ObjectRef was cloned or posted",
    'free("draft") does nothing, because a draft has reserved that name',
    "buffers is false, and is ignored",
    'maxDepth is "9"',
    'The options are "/dev/shm", and are ignored',
  ]);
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
