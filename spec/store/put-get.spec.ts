import { ptr } from "bun:ffi";
import { describe, expect, test } from "bun:test";
import {
  FreedError,
  InvalidArgumentError,
  ObjectLostError,
  ObjectRef,
  type Store,
  StoreClosedError,
} from "../../src/index.ts";
import fc from "../support/fast-check.ts";
import { cleanUpAfterEach, freshStore, sameStore } from "./fresh.ts";

cleanUpAfterEach();

const values: [string, unknown][] = [
  ["a number", 0],
  ["text", "0123456789"],
  ["undefined", undefined],
  ["null", null],
  ["a bigint", 2n ** 100n],
  ["an object", { a: 1, b: [1, 2, { c: "x" }], d: new Date(5) }],
  ["a Map and a Set", { map: new Map([[1, "a"]]), set: new Set([1, 2]) }],
  ["small arrays", { f: new Float64Array([1, 2, 3]), u: new Uint8Array(10), none: new Int16Array(0) }],
  ["a large array", Float64Array.from({ length: 200_000 }, (_, i) => i)],
  ["two large arrays", [new Uint8Array(40_000).fill(1), { deep: new Int32Array(20_000).fill(-5) }]],
  ["a large string", "äbc".repeat(50_000)],
  ["an array of 60 KB and nothing else", new Uint8Array(60_000).fill(7)],
  ["many small values", Array.from({ length: 20_000 }, (_, i) => ({ i, text: `row ${i}` }))],
];

for (const [what, value] of values) {
  test(`every way to get a value returns it unchanged: ${what}`, async () => {
    const store = freshStore();
    const ref = store.put(value);
    const named = store.put(value, { name: "it" });
    expect(store.peek(ref)).toEqual(value);
    expect(await store.get(ref)).toEqual(value);
    expect(store.getSync(ref)).toEqual(value);
    expect(store.peek("it")).toEqual(value);
    expect(await store.get("it")).toEqual(value);
    expect(store.getSync("it", { timeout: 0 })).toEqual(value);
    expect(await store.get([ref, "it", named])).toEqual([value, value, value]);
    expect(store.getSync([named, ref])).toEqual([value, value]);
    {
      using lease = store.lease(ref);
      expect(lease.value).toEqual(value);
    }
    expect(store.peek(store.putMany([1, value])[1]!)).toEqual(value);
    expect(await store.get(await store.putAsync(value))).toEqual(value);
    const other = sameStore(store);
    expect(other.peek(ref)).toEqual(value);
    store.check();
  });
}

test("any value that can be encoded comes back unchanged", async () => {
  const store = freshStore();
  const anything = fc.anything({
    withBigInt: true,
    withDate: true,
    withMap: true,
    withSet: true,
    withTypedArray: true,
  });
  await fc.assert(
    fc.property(anything, value => {
      const clone = structuredClone(value);
      // The matcher treats two invalid dates, or two arrays with NaN in them, as different.
      try {
        expect(structuredClone(value)).toEqual(clone);
      } catch {
        fc.pre(false);
      }
      expect(store.peek(store.put(value))).toEqual(clone);
    }),
    { numRuns: 300 },
  );
});

test("a store returns values that exceed the decoder's limits for untrusted messages", () => {
  const store = freshStore();
  const many = Array.from({ length: 5_000 }, () => new ArrayBuffer(1, { maxByteLength: 2 }));
  const headers = new Headers(Array.from({ length: 5_000 }, (_, i) => [`x-${i}`, "1"] as [string, string]));
  expect(store.peek<ArrayBuffer[]>(store.put(many))![4_999]!.maxByteLength).toBe(2);
  expect(store.peek<Headers>(store.put(headers))!.get("x-4999")).toBe("1");
});

test("each get decodes a new value, which shares nothing with the others", () => {
  const store = freshStore();
  const ref = store.put({ list: [1], data: new Float64Array(100_000) });
  const one = store.peek(ref)!;
  const two = store.peek(ref)!;
  one.list.push(2);
  expect(two.list).toEqual([1]);
  expect(one.data === two.data).toBe(false);
  expect([ptr(one.data) === ptr(two.data), one.data.buffer === two.data.buffer]).toEqual([false, false]);
  const small = store.put({ data: new Float64Array(10) });
  const mine = store.peek(small)!;
  mine.data[0] = 5;
  expect(store.peek(small)!.data[0]).toBe(0);
});

test("a resizable buffer is returned as a copy, which can be written to", () => {
  const store = freshStore();
  const buffer = new ArrayBuffer(100_000, { maxByteLength: 200_000 });
  const ref = store.put({ buffer, view: new Uint8Array(buffer) });
  const { view } = store.peek(ref)!;
  expect([view.buffer.resizable, view.buffer.maxByteLength, store.stats().leases]).toEqual([true, 200_000, 0]);
  view.fill(1);
  expect(store.peek(ref)!.view[5]).toBe(0);
});

test("after a cached buffer is transferred, the next get returns a new one", () => {
  const store = freshStore();
  const ref = store.put(new Uint8Array(100_000).fill(3));
  const one = store.peek(ref)!;
  const moved = (one.buffer as ArrayBuffer).transfer();
  expect(one.length).toBe(0);
  expect(store.peek(ref)!.length).toBe(100_000);
  expect(new Uint8Array(moved)[99_999]).toBe(3);
});

test("putMany puts all values in order, or none of them", () => {
  const store = freshStore();
  const refs = store.putMany(
    Array.from({ length: 1000 }, (_, i) => ({ i })),
    { names: ["first"] },
  );
  expect(refs.map(ref => store.peek(ref)!.i)).toEqual(Array.from({ length: 1000 }, (_, i) => i));
  expect(store.peek("first")).toEqual({ i: 0 });
  const before = store.stats().objects;
  expect(() => store.putMany([1, 2, 3], { names: [undefined, "first"] })).toThrow('"first"');
  expect(() => store.putMany([1, 2], { names: ["twice", "twice"] })).toThrow(
    'The name "twice" is used by two objects in one call',
  );
  expect(store.stats().objects).toBe(before);
  expect(store.putMany([])).toEqual([]);
  store.check();
});

test("one get returns a list of values of many sizes in order", async () => {
  const store = freshStore();
  const all = Array.from({ length: 500 }, (_, i) => (i % 50 === 7 ? new Float64Array(10_000).fill(i) : "x".repeat(i)));
  const refs = all.map(value => store.put<unknown>(value));
  expect(await store.get(refs)).toEqual(all);
  expect(await store.get([])).toEqual([]);
});

test("values with sizes around each threshold come back unchanged", () => {
  const store = freshStore({ capacity: "64MiB" });
  for (const edge of [64, 512, 4096, 32_768, 65_536]) {
    for (let bytes = edge - 40; bytes <= edge + 40; bytes += 1) {
      const value = Buffer.alloc(bytes, bytes % 251);
      const back = store.peek(store.put(new Uint8Array(value)))!;
      if (!value.equals(back)) throw new Error(`${bytes} bytes differ`);
      const text = "t".repeat(bytes);
      if (store.peek(store.put(text)) !== text) throw new Error(`text of ${bytes} differs`);
      const draft = store.allocateUnsafe(Uint8Array, bytes);
      draft.view.set(value);
      if (!value.equals(store.peek(draft.seal())!)) throw new Error(`draft of ${bytes} bytes differs`);
    }
  }
  store.check();
});

describe("every way to put reads a value only once", () => {
  const parts: Record<string, (inner: ObjectRef) => unknown> = {
    "a small value": () => 1,
    "a typed array of 32 KiB": () => new Uint8Array(32_768).fill(1),
    "two halves of one buffer": () => {
      const whole = new Uint8Array(80_000).fill(1);
      return [whole.subarray(0, 40_000), whole.subarray(40_000)];
    },
    "a ref": inner => inner,
    "more than 64 KiB in the message": () => "long ".repeat(20_000),
    "buffers, refs and a long message": inner => [new Float64Array(5000), inner, "long ".repeat(20_000), inner],
  };
  const puts: Record<string, (store: Store, value: unknown) => ObjectRef | Promise<ObjectRef>> = {
    put: (store, value) => store.put(value),
    "put with options": (store, value) => store.put(value, { name: "once", replace: true, pin: true }),
    putMany: (store, value) => store.putMany([value])[0]!,
    putAsync: (store, value) => store.putAsync(value),
  };
  for (const [about, part] of Object.entries(parts)) {
    for (const [way, put] of Object.entries(puts)) {
      test(`${way}: ${about}`, async () => {
        const store = freshStore({ capacity: "64MiB" });
        let reads = 0;
        const value = {
          get before() {
            return ++reads;
          },
          part: part(store.put("inner")),
          get after() {
            return ++reads;
          },
        };
        const ref = await put(store, value);
        expect(reads).toBe(2);
        const back = store.peek(ref) as { before: number; part: unknown; after: number };
        expect([back.before, back.after]).toEqual([1, 2]);
        expect(Bun.inspect(back.part)).toBe(Bun.inspect(value.part));
        if (way === "put with options") expect(store.peek("once")).toEqual(back);
      });
    }
  }

  test("a getter can put a value that does not fit into the exchange buffer", () => {
    const store = freshStore({ capacity: "64MiB" });
    const inner = store.put("inner");
    const large = () => ["z".repeat(90_000), new Uint8Array(40_000).fill(3), inner];
    const value = {
      before: "x".repeat(1000),
      get nested() {
        return store.put(large());
      },
      after: large(),
    };
    const back = store.peek(store.put(value)) as unknown as { before: string; nested: ObjectRef; after: unknown[] };
    expect(back.before).toBe(value.before);
    expect(back.after.slice(0, 2)).toEqual(large().slice(0, 2));
    expect((store.peek(back.nested) as unknown[]).slice(0, 2)).toEqual(large().slice(0, 2));
  });
});

test("getters can use the store while their value is encoded", () => {
  const store = freshStore();
  const inner: ObjectRef[] = [];
  const value = {
    before: "x".repeat(100),
    get sneaky() {
      inner.push(store.put({ inside: "y".repeat(200) }));
      return store.peek(inner[0]!);
    },
    after: [1, 2, 3],
  };
  const back = store.peek(store.put(value)) as unknown as Record<string, unknown>;
  expect(back).toEqual({ before: "x".repeat(100), sneaky: { inside: "y".repeat(200) }, after: [1, 2, 3] });
  expect(store.peek(inner[0]!)).toEqual({ inside: "y".repeat(200) });
});

test("a put that closes its own Store fails, and does not affect other Stores", () => {
  const keep = freshStore();
  const store = sameStore(keep);
  store.put(1);
  const nested = {
    get first() {
      const closing = {
        get second() {
          store.close();
          return 1;
        },
      };
      expect(() => store.put(closing)).toThrow(StoreClosedError);
      return "z".repeat(1000);
    },
  };
  expect(() => store.put(nested)).toThrow(StoreClosedError);
  const others = [sameStore(keep), sameStore(keep), sameStore(keep)];
  const refs = others.map((other, i) => other.put({ i, text: "y".repeat(i) }));
  expect(others.map((other, i) => other.peek(refs[2 - i]!))).toEqual([
    { i: 2, text: "yy" },
    { i: 1, text: "y" },
    { i: 0, text: "" },
  ]);
});

test("a value that cannot be encoded is refused with its path, and leaves no object", () => {
  const store = freshStore();
  const before = store.stats();
  expect(() => store.put({ a: { b: Promise.resolve() } })).toThrow("$.a.b");
  expect(() => store.put(new WeakMap(), { name: "w" })).toThrow();
  expect(store.stats().objects).toBe(before.objects);
  expect(store.contains("w")).toBe(false);
  expect(store.peek(store.put(1))).toBe(1);
});

test("free removes an object immediately, even if it is pinned, and its views stay valid", async () => {
  const store = freshStore();
  const ref = store.put(new Uint8Array(100_000).fill(1), { name: "n", pin: true });
  const view = store.peek(ref)!;
  expect(store.free(ref)).toBe(true);
  expect(() => store.peek(ref)).toThrow(FreedError);
  expect(() => store.lease(ref)).toThrow(FreedError);
  await expect(store.get(ref)).rejects.toThrow(FreedError);
  expect(() => store.getSync(ref)).toThrow(FreedError);
  expect(store.contains(ref)).toBe(false);
  expect(store.peek("n")).toBeUndefined();
  expect(store.contains("n")).toBe(false);
  expect(store.free(ref)).toBe(false);
  expect(store.free("n")).toBe(false);
  expect(view[99_999]).toBe(1);
  store.check();
});

test("a ref of another store is refused as lost", () => {
  const store = freshStore();
  const stranger = freshStore().put(1);
  expect(() => store.peek(stranger)).toThrow(ObjectLostError);
  expect(() => store.put([stranger])).toThrow(ObjectLostError);
  expect(store.contains(stranger)).toBe(false);
});

test("an invalid target is refused", async () => {
  const store = freshStore();
  for (const bad of [undefined, null, 5, {}, Symbol("x")]) {
    expect(() => store.peek(bad as unknown as string)).toThrow(InvalidArgumentError);
    await expect(store.get(bad as unknown as string)).rejects.toThrow(InvalidArgumentError);
    expect(() => store.free(bad as unknown as string)).toThrow(InvalidArgumentError);
  }
});

test("every call on a closed store fails with StoreClosedError", async () => {
  const store = freshStore();
  const ref = store.put(1);
  store.close();
  store.close();
  expect(store.closed).toBe(true);
  const calls: (() => unknown)[] = [
    () => store.put(1),
    () => store.putMany([1]),
    () => store.put(1, { name: "x" }),
    () => store.peek(ref),
    () => store.peek("x"),
    () => store.getSync(ref),
    () => store.lease(ref),
    () => store.allocate(Uint8Array, 5),
    () => store.pin(ref),
    () => store.free(ref),
    () => store.contains(ref),
    () => store.contains("x"),
    () => [...store.objects()],
    () => store.stats(),
    () => store.check(),
    () => store.trim(),
    () => store.holders(),
    () => store.holders(ref),
    () => store.usage(),
    () => store.subscribe(),
  ];
  for (const call of calls) expect(call).toThrow(StoreClosedError);
  await expect(store.get(ref)).rejects.toThrow(StoreClosedError);
  await expect(store.putAsync(1)).rejects.toThrow(StoreClosedError);
  await expect(store.wait([ref])).rejects.toThrow(StoreClosedError);
});

test("an encoding error of putMany names the index of the value", () => {
  const store = freshStore();
  expect(() => store.putMany([1, { lock() {} }, 2])).toThrow(/^\$\[1\]\.lock: function lock can't be encoded/);
  expect([...store.objects()]).toEqual([]);
});

test("putMany treats a hole as undefined, and its errors identify the value in a list of any length", () => {
  const store = freshStore();
  expect(store.getSync(store.putMany(new Array(2)))).toEqual([undefined, undefined]);
  const bad = { lock: new WeakMap() };
  expect(() => store.putMany([bad])).toThrow("$[0].lock");
  expect(() => store.putMany([1, bad])).toThrow("$[1].lock");
});

test("a put stores nothing if a getter detaches a large array of the value", async () => {
  const store = freshStore();
  const parts = () => {
    const rows = new Uint8Array(100_000);
    const mover = {
      get moved() {
        return rows.buffer.transfer().byteLength;
      },
    };
    return [rows, mover];
  };
  expect(() => store.put(parts())).toThrow("a getter detached a buffer");
  expect(() => store.putMany(parts())).toThrow("a getter detached a buffer");
  await expect(store.putAsync(parts())).rejects.toThrow("a getter detached a buffer");
  expect(store.stats().objects).toBe(0);
});

test("a frozen ref reads a large object as it reads a small one", () => {
  const store = freshStore();
  const ref = Object.freeze(store.put(new Uint8Array(50_000))) as ObjectRef<Uint8Array>;
  const [a, b] = [store.peek(ref)!, store.peek(ref)!];
  expect([a.length, b.length, a.buffer === b.buffer]).toEqual([50_000, 50_000, false]);
});

test("a parsed ref that is frozen works like any other, and keeps its object alive", async () => {
  const store = freshStore();
  const first = store.put([1, 2]);
  const ref = Object.freeze(ObjectRef.parse<number[]>(String(first))) as ObjectRef<number[]>;
  expect([store.contains(ref), store.getSync(ref), await store.get([ref])]).toEqual([true, [1, 2], [[1, 2]]]);
  first[Symbol.dispose]();
  Bun.gc(true);
  expect(store.peek(ref)).toEqual([1, 2]);
});

test("the `using` block of a frozen ref exits without an error", () => {
  const store = freshStore();
  const ref = Object.freeze(store.put(1)) as ObjectRef<number>;
  ref[Symbol.dispose]();
  expect(store.peek(ref)).toBe(1);
});

// On Node.js, the addon that a store loads recognizes ordinary arrays by their hidden class.
test("an array with any kind of elements keeps its properties, and can be modified", () => {
  const store = freshStore();
  const changes: ((array: unknown[]) => unknown)[] = [
    array => array,
    array => Object.assign(array, { name: 1 }),
    array => Object.assign(array, { [Symbol.for("name")]: 1 }),
    array => Object.defineProperty(array, "hidden", { value: 1 }),
    Object.preventExtensions,
    Object.seal,
    Object.freeze,
  ];
  const traitsOf = (array: object) => [
    Object.keys(array),
    Reflect.ownKeys(array).map(key => [key, Reflect.get(array, key)]),
  ];
  for (const change of changes) {
    for (const json of ["[]", "[1]", "[0.5]", '["a"]']) {
      const arrays = [JSON.parse(json), JSON.parse(json).concat(new Array(1))].map(change) as object[];
      const read = store.peek<object[]>(store.put(arrays))!;
      expect([read.map(traitsOf), read.every(Object.isExtensible)]).toEqual([arrays.map(traitsOf), true]);
    }
  }
});
