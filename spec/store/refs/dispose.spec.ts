import { expect, test } from "bun:test";
import { ObjectLostError, ObjectRef, type Store } from "../../../src/index.ts";
import fc from "../../support/fast-check.ts";
import { cleanUpAfterEach, collectOnNode, freshStore, sameStore } from "../fresh.ts";

cleanUpAfterEach();

const MIB = 2 ** 20;

/** The number of refs of this process that keep the object. */
function handles(store: Store, ref: ObjectRef): number {
  return store.holders(String(ref)).find(({ kind }) => kind === "handle")?.count ?? 0;
}

test("a publisher that disposes its refs keeps only the newest version", () => {
  const store = freshStore({ capacity: "16MiB" });
  for (let version = 0; version < 100; version++) {
    using ref = store.put(new Uint8Array(MIB).fill(version), { name: "model", replace: true, pin: "name" });
    expect(store.lease(ref).use(rows => rows[0])).toBe(version);
    collectOnNode();
    const { objects, evictable, handles } = store.stats();
    expect([objects - evictable, handles]).toEqual([1, 1]);
  }
  expect(store.stats().handles).toBe(0);
  store.check();
});

test("a disposed ref can still read its object while something else retains the object", () => {
  const store = freshStore({ capacity: "1MiB" });
  const text = "x".repeat(1000);
  const [pinned] = store.putMany([text], { pin: true });
  const [lost, kept] = store.putMany([text, text], { pin: false });
  const found = store.put(text, { name: "found", pin: false });
  const same = store.find("found")!;
  for (const ref of [pinned!, lost!, found]) {
    ref[Symbol.dispose]();
    ref[Symbol.dispose]();
  }
  expect([pinned!, lost!, kept!, found].map(ref => store.peek(ref))).toEqual([text, text, text, text]);
  expect([handles(store, kept!), handles(store, found)]).toEqual([1, 1]);
  for (let i = 0; i < 9000; i++) store.put(text, { pin: false })[Symbol.dispose]();
  expect([pinned!, kept!, found, same].map(ref => store.peek(ref))).toEqual([text, text, text, text]);
  expect(() => store.peek(lost!)).toThrow(ObjectLostError);
  expect(lost!.equals(ObjectRef.parse(String(lost)))).toBe(true);
  store.check();
});

test("each ref of a decoded value keeps its object alive until the ref is disposed", async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 200 }),
      fc.iterator(fc.boolean(), { minLength: Infinity }),
      (count, random) => {
        const store = freshStore();
        const numbers = store.putMany(Array.from({ length: count }, (_, i) => i));
        const list = store.put(numbers);
        const reader = sameStore(store);
        const refs = reader.peek(list)!;
        const disposed = refs.filter(() => random.next().value);
        expect(refs.map(ref => handles(reader, ref))).toEqual(refs.map(() => 2));
        for (const ref of disposed) ref[Symbol.dispose]();
        for (const [i, ref] of refs.entries()) {
          if (!disposed.includes(ref)) expect(handles(reader, ref)).toBe(2);
          // Up to 16 refs have handles of their own. Others share them.
          else if (count <= 16) expect(handles(reader, ref)).toBe(1);
          expect(reader.peek(ref)).toBe(i);
        }
        for (const ref of refs) ref[Symbol.dispose]();
        expect(refs.map(ref => handles(reader, ref))).toEqual(refs.map(() => 1));
        for (const ref of [...numbers, list]) ref[Symbol.dispose]();
        expect(store.stats().handles).toBe(0);
      },
    ),
    { numRuns: 30 },
  );
});

test("a ref can be disposed before its draft is sealed, and after its store is closed", () => {
  const store = freshStore();
  const draft = store.allocate(Uint8Array, 3);
  draft.ref[Symbol.dispose]();
  const sealed = draft.seal();
  expect(handles(store, sealed)).toBe(1);
  ObjectRef.parse(String(sealed))[Symbol.dispose]();
  store.close();
  sealed[Symbol.dispose]();
});
