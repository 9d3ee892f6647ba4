// The objects of one read are either its own or frozen.

import { describe, expect, test } from "bun:test";
import { setImmediate } from "node:timers/promises";
import { SharedList, SharedMap } from "../../../src/collections/index.ts";
import { deregisterSerializer, type ObjectRef, register, registerSerializer, unregister } from "../../../src/index.ts";
import { Tensor } from "../../../src/tensor/index.ts";
import { cleanUpAfterEach as cleanUpCaches, freshCache } from "../../cache/caches.ts";
import { cleanUpAfterEach, freshStore } from "../fresh.ts";

cleanUpAfterEach();
cleanUpCaches();

const settings = () => ({
  hosts: ["a", "b"],
  limits: new Map([["a", { max: 1 }]]),
  tags: new Set(["a"]),
  since: new Date(0),
  url: new URL("https://example.com/?a=1"),
  error: new RangeError("a"),
  tensor: new Tensor(new Float64Array(2), [2]),
});
type Settings = ReturnType<typeof settings>;

const CHANGES: ((value: Settings) => unknown)[] = [
  value => value.hosts.shift(),
  value => Object.assign(value, { more: 1 }),
  value => value.limits.get("a")!.max++,
  value => value.limits.set("b", { max: 2 }),
  value => (value.limits as unknown as { getOrInsert(key: string, value: number): void }).getOrInsert("b", 2),
  value => value.tags.clear(),
  value => value.since.setFullYear(2000),
  value => (value.url.pathname = "/b"),
  value => value.url.searchParams.set("a", "2"),
  value => (value.error.message = "b"),
  value => Object.assign(value.tensor, { shape: [1] }),
];

function expectFrozen(value: Settings): void {
  for (const change of CHANGES) expect(() => change(value), String(change)).toThrow(TypeError);
  expect([value.hosts, value.limits.size, value.tags.size, +value.since, value.url.href]).toEqual([
    ["a", "b"],
    1,
    1,
    0,
    "https://example.com/?a=1",
  ]);
}

describe.each([Infinity, "1h" as const])("current.value with retireAfter %p", retireAfter => {
  test("is deeply frozen, also after it was stored again", () => {
    const store = freshStore();
    const current = store.current<Settings>("v", { retireAfter });
    let value = settings();
    for (let i = 0; i < 3; i++) {
      store.put(value, { name: "v", replace: true });
      value = current.value!;
      expectFrozen(value);
    }
  });

  test("can be the start of a version that an update modifies", () => {
    const store = freshStore();
    store.put(settings(), { name: "v" });
    store.put({ ...store.current<Settings>("v", { retireAfter }).value! }, { name: "v", replace: true });
    const change = (value: Settings) => {
      for (const each of CHANGES.slice(0, -1)) each(value);
      return value;
    };
    store.update<Settings>("v", old => change(old!));
    expect(store.peek("v")).toEqual(change(settings()));
  });

  test("is frozen when a transfer makes it decode again", () => {
    const store = freshStore();
    const current = store.current<Settings & { rows: Uint8Array<ArrayBuffer> }>("v", { retireAfter });
    for (let i = 0; i < 2; i++) {
      store.put({ ...settings(), rows: new Uint8Array(1 << 16) }, { name: "v", replace: true });
      current.value!.rows.buffer.transfer();
      expect(current.value!.rows.length).toBe(1 << 16);
      expectFrozen(current.value!);
    }
  });

  test("spares instances, and the objects that a serializer returns", () => {
    class Index {
      queue: number[] = [];
    }
    class Handle {}
    const existing = { uses: 0 };
    using undo = new DisposableStack();
    register("Index", Index);
    undo.defer(() => unregister("Index"));
    registerSerializer(Handle, { serialize: () => null, deserialize: () => existing });
    undo.defer(() => deregisterSerializer(Handle));
    const store = freshStore();
    store.put([new Index(), new Handle()], { name: "v" });
    const value = store.current<[Index, Handle]>("v", { retireAfter }).value!;
    expect(value[1]).toBe(existing);
    expect([value, value[0], value[0].queue, existing].map(Object.isFrozen)).toEqual([true, false, false, false]);
  });
});

test("a shared cache guards a Map or Date that was frozen when it was stored", () => {
  const cache = freshCache<Settings>({ decoded: "shared" });
  cache.set("first", settings());
  cache.set("second", cache.get("first")!);
  expectFrozen(cache.get("second")!);
});

test("every other way to read gives each caller its own objects", async () => {
  const store = freshStore();
  const value = { hosts: ["a"] };
  const ref = store.put(value, { name: "v" });
  const inner = SharedMap.from([["k", value]]);
  const map = (await store.get(store.put(SharedMap.from([["inner", inner]])))) as SharedMap<string, typeof inner>;
  const changed = inner.with([["k", value]]);
  const list = SharedList.from([value]);
  const keys = SharedMap.from([[["a"], 1]]);
  const routes: (() => unknown)[] = [
    () => store.get("v"),
    async () => {
      const [first, second] = await store.get([ref, ref]);
      first!.hosts.shift();
      return second;
    },
    async () => (await store.follow("v").next()).value,
    () => inner.get("k"),
    () => changed.get("k"),
    () => map.getIn("inner", "k"),
    () => list.at(0),
    () => ({ hosts: [...keys.keys()][0] }),
  ];
  for (const read of routes) {
    const [first, second] = (await Promise.all([read(), read()])) as (typeof value)[];
    first!.hosts.push("b");
    expect([second, await read(), value], String(read)).toEqual(Array(3).fill({ hosts: ["a"] }));
  }
});

describe("the callers that one computation serves", () => {
  test("don't see what the first one does to its value, even if it replaces the entry", async () => {
    const cache = freshCache<string[]>();
    const compute = () => setImmediate(["a"]);
    const first = cache.getOrSet("k", compute).then(list => {
      list.push("b");
      cache.delete("k");
    });
    const second = cache.getOrSet("k", compute, { signal: new AbortController().signal });
    expect((await Promise.all([first, second]))[1]).toEqual(["a"]);
  });

  test("get copies of a value that is not stored, even if it has a ref", async () => {
    const ref = freshStore().put("text");
    const cache = freshCache<{ ref: unknown; hosts: string[] }>({ ttl: 0 });
    const compute = () => setImmediate({ ref, hosts: ["a"] });
    const [first, second] = await Promise.all([cache.getOrSet("k", compute), cache.getOrSet("k", compute)]);
    first.hosts.shift();
    expect(second).toEqual({ ref, hosts: ["a"] });
  });
});

test("a caller that disposes of a ref of a current value releases nothing for the others", () => {
  const store = freshStore();
  const publish = (n: number) => {
    using part = store.put(n);
    store.put({ part }, { name: "v", replace: true })[Symbol.dispose]();
  };
  publish(1);
  const current = store.current<{ part: ObjectRef<number> }>("v");
  const [{ part }, version] = [current.value!, current.ref!];
  current.value!.part[Symbol.dispose]();
  current.ref![Symbol.dispose]();
  publish(2);
  expect(store.peek(current.value!.part)).toBe(2);
  store.trim();
  expect(store.contains(version)).toBe(true);
  version[Symbol.dispose]();
  store.trim();
  expect([store.contains(version), store.peek(part)]).toEqual([false, 1]);
  expect(store.peek(store.peek(store.put({ part }))!.part)).toBe(1);
});

test("the stack of an error that is a constant cannot be changed", () => {
  class Refusal extends Error {
    static readonly FULL = new Refusal("full");
    static readonly LATE = new Refusal("late");
  }
  register("Refusal", Refusal);
  using _ = { [Symbol.dispose]: () => unregister("Refusal") };
  const store = freshStore();
  const read = store.peek(store.put(Refusal.FULL))!;
  expect(read).toBe(Refusal.FULL);
  expect(() => (read.stack += "Ada")).toThrow(TypeError);
  expect(read.stack).toContain("full");
});
