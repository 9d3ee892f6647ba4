import { expect, test } from "bun:test";
import {
  FreedError,
  InvalidArgumentError,
  NotPinnedError,
  NotSealedError,
  ObjectLostError,
  ObjectRef,
} from "../../../src/index.ts";
import { cleanUpAfterEach, collected, freshStore, sameStore } from "../fresh.ts";

cleanUpAfterEach();

function press(store: ReturnType<typeof freshStore>): void {
  for (let i = 0; i < 3000; i++) store.put("y".repeat(1000), { pin: false });
}

test("a ref keeps its object alive, and the object goes with the ref", async () => {
  const store = freshStore({ capacity: "1MiB" });
  let ref: ObjectRef<string> | null = store.put("kept");
  const text = ref.toString();
  press(store);
  Bun.gc(true);
  press(store);
  expect(store.peek(ref)).toBe("kept");
  ref = null;
  expect(
    await collected(() => {
      press(store);
      return !store.contains(ObjectRef.parse(text));
    }),
  ).toBe(true);
  expect(() => store.peek(ObjectRef.parse(text))).toThrow(ObjectLostError);
  store.check();
});

test("a container retains the objects that it refers to, directly and indirectly", () => {
  const store = freshStore({ capacity: "1MiB" });
  const build = () => {
    const leaf = store.put({ leaf: "l".repeat(100) });
    const middle = store.put({ leaf, twice: [leaf, leaf] });
    return store.put(new Map([["middle", middle]]), { name: "root", pin: true });
  };
  build();
  Bun.gc(true);
  press(store);
  const root = store.peek("root") as Map<string, ObjectRef<{ leaf: ObjectRef; twice: ObjectRef[] }>>;
  press(store);
  const middle = store.peek(root.get("middle")!)!;
  expect(store.peek(middle.leaf)).toEqual({ leaf: "l".repeat(100) });
  expect(middle.twice[0]!.equals(middle.leaf)).toBe(true);
  expect(middle.twice[0]).toBe(middle.twice[1]!);
  const info = [...store.objects()].find(({ name }) => name === "root")!;
  expect(info.references).toBe(1);
  expect(info.pins).toBe(1);
  store.check();
});

test("after a container is freed, its contents are removed step by step", async () => {
  const store = freshStore();
  const before = store.stats().objects;
  let refs: ObjectRef[] | null = store.putMany(Array.from({ length: 5000 }, (_, i) => i));
  let root: ObjectRef | null = store.put(refs);
  refs = null;
  expect((store.peek(root) as ObjectRef[]).length).toBe(5000);
  store.free(root);
  root = null;
  expect(
    await collected(() => {
      // Each call does a bounded part of the work.
      for (let i = 0; i < 50; i++) store.stats();
      return store.stats().objects <= before + 1;
    }),
  ).toBe(true);
  store.check();
});

test("free removes an object even if a container refers to it", () => {
  const store = freshStore();
  const inner = store.put("inner");
  const outer = store.put([inner]);
  store.free(inner);
  const [again] = store.peek(outer)!;
  expect(() => store.peek(again!)).toThrow(FreedError);
  expect(again!.equals(inner)).toBe(true);
  expect(store.contains(again!)).toBe(false);
  store.check();
});

test("a value can contain only refs to sealed objects", () => {
  const store = freshStore();
  const draft = store.allocate(Uint8Array, 10);
  expect(() => store.put([draft.ref])).toThrow(NotSealedError);
  expect(() => store.put([draft.ref], { name: "n" })).toThrow("Contained ref 0 of 1");
  draft.seal();
  store.put([draft.ref], { name: "n" });
  store.check();
});

test("a value can contain 10,000 refs, and be read repeatedly", () => {
  const store = freshStore({ capacity: "64MiB" });
  const refs = store.putMany(Array.from({ length: 10_000 }, (_, i) => i));
  const list = store.put(refs);
  for (let turn = 0; turn < 2; turn++) {
    const back = store.peek(list)!;
    expect(back.length).toBe(10_000);
    expect(back.every((ref, i) => ref.equals(refs[i]!))).toBe(true);
    for (const i of [0, 1, 15, 16, 4999, 9999]) expect(store.peek(back[i]!)).toBe(i);
  }
  store.check();
});

test("a group of refs keeps its objects alive until its last ref is collected", async () => {
  const store = freshStore({ capacity: "64MiB" });
  let list: ObjectRef | null = store.put(store.putMany(Array.from({ length: 1000 }, (_, i) => i)));
  let last: ObjectRef | null = (store.peek(list) as ObjectRef[])[999]!;
  store.free(list);
  list = null;
  expect(await collected(() => store.stats().handles <= 64)).toBe(true);
  // This needs its own function, because the temporaries of an async function live until it ends.
  (() => {
    expect(store.peek(last)).toBe(999);
    last = null;
  })();
  expect(await collected(() => store.stats().handles === 0)).toBe(true);
  store.check();
});

test("a ref from a value with many refs retains at most 64 KiB of other objects", async () => {
  const store = freshStore({ capacity: "64MiB" });
  for (const [bytes, most] of [
    [1_000, 64],
    [30_000, 2],
    [100_000, 1],
  ] as const) {
    const array = new Uint8Array(bytes);
    let list: ObjectRef | null = store.put(store.putMany(Array.from({ length: 300 }, () => array)));
    let middle: ObjectRef | null = (store.peek(list) as ObjectRef[])[150]!;
    store.free(list);
    list = null;
    expect(await collected(() => store.stats().handles <= most)).toBe(true);
    (() => {
      expect((store.peek(middle) as Uint8Array).length).toBe(bytes);
      middle = null;
    })();
    expect(await collected(() => store.stats().handles === 0)).toBe(true);
  }
  store.check();
});

test("in values with any number of refs, each ref leads to its own object", () => {
  const store = freshStore({ capacity: "64MiB" });
  const refs = store.putMany(Array.from({ length: 1100 }, (_, i) => i));
  for (const count of [1, 2, 15, 16, 17, 31, 33, 64, 65, 255, 256, 257, 1023, 1024, 1025, 1100]) {
    const back = store.peek(store.put(refs.slice(0, count)))!;
    expect(back.map(ref => store.peek(ref) as number)).toEqual(Array.from({ length: count }, (_, i) => i));
  }
  store.check();
});

test("pins are counted, outlive the Store that set them, and can be removed by another", () => {
  const store = freshStore({ capacity: "1MiB" });
  const text = (() => {
    const ref = store.put("kept");
    store.pin(ref);
    store.pin(ref);
    return ref.toString();
  })();
  store.close();
  const other = sameStore(store);
  Bun.gc(true);
  press(other);
  const ref = other.parse<string>(text);
  expect(other.peek(ref)).toBe("kept");
  other.unpin(ref);
  other.unpin(ref);
  expect(() => other.unpin(ref)).toThrow(NotPinnedError);
  other.check();
});

test("an export pins its object and works in another Store, and printing a ref pins nothing", () => {
  const store = freshStore();
  const ref = store.put({ x: 1 });
  const pins = () => [...store.objects()].find(info => info.ref === ref.toString())?.pins;
  Bun.inspect(ref);
  `${ref}`;
  expect(pins()).toBe(0);
  const text = ref.export();
  expect(pins()).toBe(1);
  expect(JSON.parse(JSON.stringify({ ref })).ref).toBe(text);
  expect(pins()).toBe(1);
  const other = sameStore(store);
  const unbound = ObjectRef.parse<{ x: number }>(text);
  expect(other.peek(unbound)).toEqual({ x: 1 });
  expect(unbound.export()).toBe(text);
  expect(pins()).toBe(2);
  expect(other.peek(other.parse<{ x: number }>(text))).toEqual({ x: 1 });
  store.free(ref);
  expect(() => other.parse(text)).toThrow(FreedError);
  expect(() => ref.export()).toThrow(FreedError);
});

test("a parsed ref keeps its object alive once it has been used", () => {
  const store = freshStore({ capacity: "1MiB" });
  const ref = (() => ObjectRef.parse<string>(store.put("kept", { pin: false }).toString()))();
  expect(store.peek(ref)).toBe("kept");
  Bun.gc(true);
  press(store);
  expect(store.peek(ref)).toBe("kept");
});

test("a ref string with a wrong slot refers to no object, even if that slot is occupied", () => {
  const store = freshStore();
  const ref = store.put("x");
  store.put("y");
  const text = ref.toString().replace(/@.*/, "@2");
  expect(() => store.peek(ObjectRef.parse(text))).toThrow(ObjectLostError);
  for (const slot of [0, 3, 4_000_000_000]) {
    expect(store.contains(ObjectRef.parse(ref.toString().replace(/@.*/, `@${slot}`)))).toBe(false);
  }
});

test("refs of a closed Store can be used in another, and still keep their objects alive", () => {
  const store = freshStore({ capacity: "1MiB" });
  const other = sameStore(store);
  const ref = store.put("kept", { pin: false });
  expect(other.peek(ref)).toBe("kept");
  store.close();
  expect(other.peek(ref)).toBe("kept");
  Bun.gc(true);
  press(other);
  expect(other.peek(ref)).toBe("kept");
  other.check();
});

test("the error for a ref of another store names that store", async () => {
  const store = freshStore();
  const other = freshStore();
  const ref = other.put({ a: 1 });
  const text = new RegExp(`belongs to store "${other.name}"`);
  expect(() => store.peek(ref)).toThrow(text);
  expect(() => store.lease(ref)).toThrow(text);
  await expect(store.get(ref)).rejects.toThrow(text);
  expect(other.peek(ref)).toEqual({ a: 1 });
});

test("a value cannot contain a forged ref", () => {
  const store = freshStore();
  const fake = { [Symbol.for("plasmid.ref")]: true };
  expect(() => store.put([fake])).toThrow(InvalidArgumentError);
  expect(store.peek(store.put(1))).toBe(1);
});

test("objects() lists all sealed objects and drafts", () => {
  // Creation times are whole seconds of a coarse clock.
  const earliest = Date.now() - 2000;
  const store = freshStore();
  const refs = store.putMany(Array.from({ length: 300 }, (_, i) => i));
  const draft = store.allocate(Uint8Array, 1000, { name: "d" });
  const infos = [...store.objects()];
  expect(infos.length).toBe(301);
  expect(new Set(infos.map(({ ref }) => ref))).toEqual(new Set([...refs.map(String), String(draft.ref)]));
  const info = infos.find(({ ref }) => ref === String(draft.ref))!;
  expect(info.state).toBe("created");
  expect(info.bytes).toBeGreaterThanOrEqual(1000);
  expect(info.creator).toBe(process.pid);
  expect(info.createdAt.getTime()).toBeWithin(earliest, Date.now() + 1);
});
