import { describe, expect, test } from "bun:test";
import { closeSync, openSync, read } from "node:fs";
import { promisify } from "node:util";
import { deflate } from "node:zlib";
import {
  AlreadySealedError,
  DraftBusyError,
  InvalidArgumentError,
  NameTakenError,
  NotDraftError,
  ObjectLostError,
  type ObjectRef,
  register,
  StoreFullError,
  type ViewConstructor,
} from "../../../src/index.ts";
import { cleanUpAfterEach, collected, freshStore, lengthAfterEnd } from "../fresh.ts";

cleanUpAfterEach();

const TYPES = [
  Int8Array,
  Uint8Array,
  Uint8ClampedArray,
  Int16Array,
  Uint16Array,
  Int32Array,
  Uint32Array,
  Float16Array,
  Float32Array,
  Float64Array,
  BigInt64Array,
  BigUint64Array,
] as unknown as ViewConstructor[];

test("drafts of every type and size start with zeros and keep the written elements", () => {
  const store = freshStore();
  for (const type of TYPES) {
    for (const length of [0, 1, 7, 4096, 20_000]) {
      const draft = store.allocate(type, length);
      expect(draft.view).toBeInstanceOf(type);
      expect(draft.view.length).toBe(length);
      expect(draft.view.every(element => Number(element) === 0)).toBe(true);
      const five = (draft.view instanceof BigInt64Array || draft.view instanceof BigUint64Array ? 5n : 5) as never;
      draft.view.fill(five);
      const ref = draft.seal();
      const back = store.peek(ref)!;
      expect(back).toBeInstanceOf(type);
      expect(back.length).toBe(length);
      expect(back.every(element => Number(element) === 5)).toBe(true);
    }
  }
  store.check();
});

test("a draft of a registered subclass returns that subclass, also between drafts of other types", () => {
  class Frame extends Float64Array {}
  register("spec-frame", Frame as unknown as new () => object);
  const store = freshStore();
  for (const type of [Float64Array, Frame, Float64Array, Buffer, Uint8Array] as unknown as ViewConstructor[]) {
    const draft = store.allocate(type, 24);
    expect(store.peek(draft.seal())).toBeInstanceOf(type);
  }
  store.check();
});

test("a seal detaches the view and makes the object readable, and a second seal fails", async () => {
  const store = freshStore();
  using draft = store.allocateUnsafe(Float32Array, 100_000, { name: "frame/17" });
  const { view } = draft;
  view.fill(1);
  const pending = store.get("frame/17") as Promise<Float32Array>;
  const byRef = store.get(draft.ref);
  const frame = draft.seal();
  expect(view.length).toBe(lengthAfterEnd(100_000));
  expect(draft.view.length).toBe(0);
  expect(draft.sealed).toBe(true);
  expect(draft.ref).toBe(frame);
  expect((await pending)[99_999]).toBe(1);
  expect((await byRef)[0]).toBe(1);
  expect(() => draft.seal()).toThrow(AlreadySealedError);
  expect(() => draft.abort()).toThrow(AlreadySealedError);
  store.check();
});

test("a draft that is still unsealed at the end of its `using` block is aborted", async () => {
  const store = freshStore();
  const before = store.stats().used;
  // Not a variable, whose value the collector may take after its last use.
  const views = new Set<Uint8Array>();
  const leaveUnsealed = () => {
    using draft = store.allocate(Uint8Array, 1_000_000, { name: "n" });
    views.add(draft.view);
    return store.get(draft.ref);
  };
  await expect(leaveUnsealed()).rejects.toThrow(ObjectLostError);
  expect(Array.from(views, view => view.length)).toEqual([lengthAfterEnd(1_000_000)]);
  // Native code may use the memory while the view is reachable: see native-readers.spec.ts.
  await collected(() => false, 3);
  expect(store.stats().used).toBeGreaterThan(before);
  views.clear();
  expect(await collected(() => store.stats().used === before)).toBe(true);
  store.check();
});

test("an aborted draft cannot be sealed and has no ref, and another abort has no effect", () => {
  const store = freshStore();
  const draft = store.allocate(Uint8Array, 10);
  draft.abort();
  draft.abort();
  expect(() => draft.seal()).toThrow(NotDraftError);
  expect(() => draft.ref).toThrow();
  store.check();
});

test("the collector aborts an unsealed draft that is no longer referenced", async () => {
  const store = freshStore();
  const before = store.stats().used;
  for (let i = 0; i < 20; i++) store.allocateUnsafe(Uint8Array, 100_000);
  expect(store.stats().used).toBeGreaterThan(before);
  expect(await collected(() => store.stats().used === before)).toBe(true);
  store.check();
});

test("the collector aborts a draft of length 0 only if the draft is no longer referenced", async () => {
  const store = freshStore();
  const forget = (name: string) => void store.allocate(Float64Array, 0, { name });
  for (let i = 0; i < 20; i++) forget(`n${i}`);
  const free = () => store.holders().every(row => row.draftCount === 0);
  expect(await collected(free)).toBe(true);
  store.put(1, { name: "n0" });
  const kept = store.allocate(Float64Array, 0, { name: "kept" });
  await collected(() => false, 3);
  expect(store.peek(kept.seal())!.length).toBe(0);
});

test("a draft whose buffer was transferred cannot be sealed, but can be aborted", () => {
  const store = freshStore();
  const draft = store.allocate(Uint8Array, 100_000);
  const moved = draft.view.buffer.transfer();
  expect(() => draft.seal()).toThrow(DraftBusyError);
  expect(draft.sealed).toBe(false);
  draft.abort();
  new Uint8Array(moved).fill(5);
  expect(store.contains(draft.ref)).toBe(false);
  store.check();
});

test("a draft cannot be sealed while a file is read into its view", async () => {
  const store = freshStore();
  const draft = store.allocate(Uint8Array, 4_000_000);
  const file = openSync("/dev/zero", "r");
  draft.view.fill(9);
  const reading = promisify(read)(file, draft.view, 0, draft.view.length, 0);
  expect(() => draft.seal()).toThrow(DraftBusyError);
  expect(draft.view.length).toBe(4_000_000);
  await reading;
  closeSync(file);
  const back = store.peek(draft.seal())!;
  expect(back.every(byte => byte === 0)).toBe(true);
});

test("the space of a draft that is disposed while zlib reads it is freed once the view is collected", async () => {
  const store = freshStore();
  const before = store.stats().used;
  const compress = promisify(deflate);
  let compressed: Promise<Buffer>;
  {
    using draft = store.allocate(Uint8Array, 2_000_000);
    compressed = compress(draft.view);
  }
  expect(store.stats().used).toBeGreaterThan(before);
  expect((await compressed).length).toBeLessThan(10_000);
  expect(await collected(() => store.stats().used === before)).toBe(true);
  store.check();
});

test("a draft with an invalid length or type is refused", () => {
  const store = freshStore();
  for (const length of [-1, 1.5, Number.NaN, 2 ** 33]) {
    expect(() => store.allocate(Uint8Array, length)).toThrow(InvalidArgumentError);
  }
  expect(() => store.allocate(Array as unknown as typeof Uint8Array, 5)).toThrow(InvalidArgumentError);
});

test("closing the store aborts its drafts", () => {
  const store = freshStore();
  const other = freshStore({ capacity: undefined, mustExist: true }, store.name);
  const before = other.stats().used;
  const draft = store.allocate(Uint8Array, 1_000_000);
  store.close();
  expect(draft.view.length).toBe(0);
  expect(other.stats().used).toBe(before);
  expect(() => draft.seal()).toThrow(NotDraftError);
  other.check();
});

test("a draft whose seal failed has no view, but can be sealed later or collected", async () => {
  const store = freshStore();
  const failed = (name = "wanted") => {
    const draft = store.allocateUnsafe(Uint8Array, 100_000, { name, replace: true });
    draft.view.fill(7);
    const other = store.allocateUnsafe(Uint8Array, 10, { name });
    expect(() => draft.seal()).toThrow(NameTakenError);
    expect(draft.view.length).toBe(0);
    return { draft, other };
  };
  const { draft, other } = failed();
  await collected(() => false, 3);
  expect(() => draft.seal()).toThrow(NameTakenError);
  other.abort();
  const ref = draft.seal();
  expect(store.peek(ref)).toEqual(new Uint8Array(100_000).fill(7));
  store.free(ref);

  const before = store.stats().used;
  for (let i = 0; i < 10; i++) failed(`dropped/${i}`).other.abort();
  expect(store.stats().used).toBeGreaterThan(before + 900_000);
  // The collector may keep the last draft, because a value on the stack may look like a reference to it.
  expect(await collected(() => store.stats().used <= before + 110_000)).toBe(true);
  store.check();
});

describe("the arrays of one draft", () => {
  test("become the properties of one object", async () => {
    const store = freshStore();
    using draft = store.allocate(
      {
        time: [Float64Array, 5001],
        id: [Int8Array, 3],
        more: { none: [BigInt64Array, 0], half: [Uint16Array, 9000] },
      },
      { name: "table" },
    );
    const { time, id, more } = draft.view;
    expect([time.length, id.length, more.none.length, more.half.length]).toEqual([5001, 3, 0, 9000]);
    expect([time, id, more.half].every(view => view.every(element => element === 0))).toBe(true);
    time.fill(1.5);
    id.set([1, 2, 3]);
    more.half.fill(7);
    const waiting = store.get("table");
    const ref = draft.seal();
    expect([time.length, id.length, more.half.length]).toEqual([5001, 3, 9000].map(lengthAfterEnd));
    const expected = {
      time: new Float64Array(5001).fill(1.5),
      id: Int8Array.of(1, 2, 3),
      more: { none: new BigInt64Array(0), half: new Uint16Array(9000).fill(7) },
    };
    expect(await waiting).toEqual(expected);
    expect(store.peek(ref) as unknown).toEqual(expected);
    store.check();
  });

  test("have the static types of their constructors", () => {
    const store = freshStore();
    const draft = store.allocateUnsafe({ x: [Float64Array, 10], in: { y: [Uint8Array, 10] } });
    const x: Float64Array<ArrayBuffer> = draft.view.x;
    const y: Uint8Array<ArrayBuffer> = draft.view.in.y;
    x.fill(0.5);
    y.fill(3);
    const ref: ObjectRef<{ x: Float64Array; in: { y: Uint8Array } }> = draft.seal();
    const value = store.peek(ref)!;
    expect([value.x[9], value.in.y[9]]).toEqual([0.5, 3]);
  });

  test("may be many, short or empty, and the layout may change between drafts", () => {
    const store = freshStore();
    const names = Array.from({ length: 100 }, (_, i) => `column ${i}`);
    for (const length of [1, 0, 700, 1]) {
      for (const type of [Float32Array, Uint8Array]) {
        const draft = store.allocate(Object.fromEntries(names.map(name => [name, [type, length] as const])));
        for (const [i, name] of names.entries()) (draft.view as Record<string, Uint8Array>)[name]!.fill(i);
        const value = store.peek(draft.seal()) as Record<string, Uint8Array>;
        expect(Object.keys(value)).toEqual(names);
        for (const [i, name] of names.entries()) expect(value[name]).toEqual(new type(length).fill(i) as never);
        const single = store.allocate(type as typeof Uint8Array, length);
        expect(store.peek(single.seal())!.length).toBe(length);
      }
    }
    const odd = store.allocate(Object.fromEntries([["__proto__", [Int8Array, 1] as const]]));
    expect(Object.keys(store.peek(odd.seal())!)).toEqual(["__proto__"]);
    store.check();
  });

  test("are allocated, sealed, aborted and collected only together", async () => {
    const store = freshStore();
    const before = store.stats().used;
    const layout = { x: [Float64Array, 50_000], y: [Float64Array, 50_000] } as const;
    const ended = () => {
      const aborted = store.allocate(layout);
      const { x, y } = aborted.view;
      aborted.abort();
      expect([x.length, y.length, aborted.view.x.length]).toEqual([50_000, 50_000, 0].map(lengthAfterEnd));
      store.allocate(layout).view.y.fill(1);
    };
    ended();
    expect(await collected(() => store.stats().used === before)).toBe(true);

    const busy = store.allocate(layout);
    const moved = busy.view.x.buffer.transfer();
    expect(() => busy.seal()).toThrow(DraftBusyError);
    expect(moved.byteLength).toBe(800_000);
    expect(() => store.allocate({ x: [Float64Array, 1e6], y: [Float64Array, 2e6] })).toThrow(StoreFullError);
    store.check();
  });

  test("are refused if their layout is invalid", () => {
    const store = freshStore();
    const loop: Record<string, unknown> = {};
    loop.loop = loop;
    const layouts = [
      null,
      {},
      [],
      [Float64Array, 5],
      { x: Float64Array },
      { x: [Float64Array] },
      { x: [Float64Array, -1] },
    ];
    const more = [
      { x: [Float64Array, 0.5] },
      { x: [Array, 5] },
      { x: [5, Int8Array] },
      { x: { y: 7 } },
      { x: new Map() },
      loop,
    ];
    for (const layout of [...layouts, ...more, { x: [Float64Array, 2 ** 29], y: [Int8Array, 1] }]) {
      expect(() => store.allocate(layout as never)).toThrow(InvalidArgumentError);
    }
  });
});

describe("allocateAsync", () => {
  test("waits until there is space, and returns zeroed arrays", async () => {
    const store = freshStore({ capacity: "1MiB" });
    const before = store.put(new Uint8Array(700_000).fill(1), { pin: true });
    const waiting = store.allocateAsync({ x: [Uint8Array, 600_000], y: [Float64Array, 10] }, { name: "later" });
    // Other drafts can be made meanwhile.
    store.allocate(Uint8Array, 100_000, { name: "other", pin: true }).seal();
    expect(await Promise.race([waiting, Bun.sleep(20)])).toBeUndefined();
    store.free(before);
    using draft = await waiting;
    expect([draft.view.x.length, draft.view.y.length]).toEqual([600_000, 10]);
    expect(draft.view.x.some(byte => byte !== 0)).toBe(false);
    draft.view.x.fill(7);
    draft.seal();
    expect(store.peek<{ x: Uint8Array }>("later")!.x.at(-1)).toBe(7);
    expect(store.peek<Uint8Array>("other")).toHaveLength(100_000);
    store.check();
  });

  test("rejects with the errors of allocate, and when the wait times out or is aborted", async () => {
    const store = freshStore({ capacity: "1MiB" });
    const code = (call: Promise<unknown>) => call.then(String, error => error.code);
    expect(await code(store.allocateAsync(Uint8Array, -1))).toBe("ERR_PLASMID_INVALID");
    expect(await code(store.allocateAsync(Uint8Array, 10, { timeout: -1 }))).toBe("ERR_PLASMID_INVALID");
    expect(await code(store.allocateAsync(Uint8Array, 10, { signal: AbortSignal.abort() }))).toBe(
      "ERR_PLASMID_ABORTED",
    );
    store.put(new Uint8Array(700_000), { name: "x", pin: true });
    expect(await code(store.allocateAsync(Uint8Array, 10, { name: "x" }))).toBe("ERR_PLASMID_NAME_TAKEN");
    expect(await code(store.allocateAsync(Uint8Array, 600_000, { timeout: 10 }))).toBe("ERR_PLASMID_STORE_FULL");
    const signal = AbortSignal.timeout(10);
    expect(await code(store.allocateAsync(Uint8Array, 600_000, { signal }))).toBe("ERR_PLASMID_ABORTED");
    expect((await store.allocateAsync(Uint8Array, 0)).view).toHaveLength(0);
  });
});
