import { expect, test } from "bun:test";
import { ObjectLostError } from "../../../src/base/errors.ts";
import { ExportedObjects } from "../../../src/cluster/objects/references/exported-objects.ts";
import { Code } from "../../../src/native/code.ts";
import type { ObjectRef } from "../../../src/object/ref.ts";

const REF = { slot: 1, a: 2, b: 3, c: 4, d: 5 } as ObjectRef;
const WORDS = Uint32Array.of(1, 2, 3, 4, 5);

/** An object that another node needs, and that the store reports as lost from now on. */
function lostExport(): ExportedObjects {
  const exported = new ExportedObjects({
    lock: { run: (work: () => void) => work() },
    track: () => REF.slot,
    homeOf: () => "self",
    states: () => Int32Array.of(Code.LOST),
  } as never);
  exported.add("other", 1, WORDS);
  exported.onChange({ slot: REF.slot } as never);
  return exported;
}

test("a pinned object that has left the store is reported as freed", () => {
  expect(lostExport().takeFreed()).toEqual(new Map([["other", WORDS]]));
});

test("an object found damaged during restore is not reported as freed", async () => {
  const exported = lostExport();
  const restore = Promise.withResolvers<void>();
  const restoring = exported.restoring(REF, () => restore.promise).catch(error => error);
  expect(exported.takeFreed().size).toBe(0);
  restore.reject(new ObjectLostError("its file is damaged"));
  expect(await restoring).toBeInstanceOf(ObjectLostError);
  expect([exported.takeFreed().size, exported.size]).toEqual([0, 0]);
});

test("an object is not pinned for the node that has become its home, which may pin it for this one", () => {
  let home = "self";
  const exported = new ExportedObjects({
    lock: { run: (work: () => void) => work() },
    track: () => REF.slot,
    homeOf: () => home,
    states: () => Int32Array.of(Code.NOT_SEALED),
  } as never);
  exported.add("other", 1, WORDS);
  expect(exported.needed).toBe(1);
  home = "other";
  exported.onChange({ slot: REF.slot } as never);
  exported.takeFreed();
  expect(exported.needed).toBe(0);
  exported.add("third", 1, WORDS);
  expect(exported.needed).toBe(1);
});
