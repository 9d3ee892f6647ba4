import { expect, test } from "bun:test";
import { ObjectLostError } from "../../../src/base/errors.ts";
import { ExportedObjects } from "../../../src/cluster/objects/references/exported-objects.ts";
import { Code } from "../../../src/native/code.ts";
import type { ObjectRef } from "../../../src/object/ref.ts";
import type { Store } from "../../../src/store/store.ts";

const REF = { slot: 1, a: 2, b: 3, c: 4, d: 5 } as ObjectRef;
const WORDS = Uint32Array.of(1, 2, 3, 4, 5);

/** A store in which the object has this `state`, and whose home `homeOf` returns. */
function storeWith(state: number, homeOf = () => "self"): Store {
  const internals = {
    lock: { run: (work: (store: Store) => void) => work(store) },
    node: { track: () => REF.slot, states: () => Int32Array.of(state) },
    refs: { originOf: () => ({ node: homeOf() }) },
  };
  const store = { internals } as never as Store;
  return store;
}

const lost = storeWith(Code.LOST);

/** An object that another node needs. It has this `state` at first, and has changed since. */
function lostExport(state = 0): ExportedObjects {
  const exported = new ExportedObjects(storeWith(state));
  exported.add("other", 1, WORDS);
  exported.tracked.slotChanged(REF.slot);
  return exported;
}

test("a pinned object that has left the store is reported as freed", () => {
  expect(lostExport().takeFreed(lost)).toEqual(new Map([["other", WORDS]]));
});

test("a pending object whose producer has died is not reported as freed", () => {
  const exported = lostExport(Code.NOT_SEALED);
  expect([exported.takeFreed(lost).size, exported.size]).toEqual([0, 0]);
});

test("an object found damaged during restore is not reported as freed", async () => {
  const exported = lostExport();
  const restore = Promise.withResolvers<void>();
  const restoring = exported.restoring(REF, () => restore.promise).catch(error => error);
  expect(exported.takeFreed(lost).size).toBe(0);
  restore.reject(new ObjectLostError("its file is damaged"));
  expect(await restoring).toBeInstanceOf(ObjectLostError);
  expect([exported.takeFreed(lost).size, exported.size]).toEqual([0, 0]);
});

test("an object is not pinned for the node that has become its home, which may pin it for this one", () => {
  let home = "self";
  const store = storeWith(Code.NOT_SEALED, () => home);
  const exported = new ExportedObjects(store);
  exported.add("other", 1, WORDS);
  expect(exported.needed).toBe(1);
  home = "other";
  exported.tracked.slotChanged(REF.slot);
  exported.takeFreed(store);
  expect(exported.needed).toBe(0);
  exported.add("third", 1, WORDS);
  expect(exported.needed).toBe(1);
});
