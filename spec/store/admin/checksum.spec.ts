import { expect, test } from "bun:test";
import { CorruptError, InvalidArgumentError, ObjectLostError, type Store } from "../../../src/index.ts";
import { damagePayload } from "../damage.ts";
import { cleanUpAfterEach, directory, freshStore, sameStore } from "../fresh.ts";

cleanUpAfterEach();

function faultOf(store: Store): CorruptError {
  try {
    store.check({ payloads: true });
  } catch (error) {
    if (error instanceof CorruptError) return error;
    throw error;
  }
  throw new Error("the check found nothing");
}

test("a check of the payloads finds objects with changed bytes and quarantines them", async () => {
  const store = freshStore({ checksum: true });
  const large = new Uint8Array(100_000);
  large.set(Buffer.from("a large array"), 50_000);
  store.put(large, { name: "large", pin: "name" });
  const [, second] = store.putMany(["first of many", "second of many"]);
  const draft = store.allocate(Uint8Array, 200, { name: "draft" });
  draft.view.set(Buffer.from("a draft"));
  const made = draft.seal();
  store.check({ payloads: true });

  for (const text of ["a large array", "second of many", "a draft"]) damagePayload(directory, store, text);
  const error = faultOf(store);
  expect(error.code).toBe("ERR_PLASMID_CORRUPT");
  expect(error.message).toContain("3 objects");
  expect(error.message).toContain('"large"');
  expect(error.message).toEndWith("They are quarantined: put them again.");
  expect(error.damaged).toContainEqual({
    ref: expect.any(String),
    name: "large",
    bytes: expect.any(Number),
    recovered: false,
  });
  expect(error.damaged.map(({ ref }) => ref)).toContain(String(second));
  for (const ref of [second!, made]) expect(await store.get(ref).catch(error => error)).toBeInstanceOf(ObjectLostError);
  expect(store.contains("large")).toBe(false);
  expect(store.stats().quarantinedTotal).toBe(3);
  store.put(large, { name: "large" });
  store.check({ payloads: true });
});

test("after one open with `checksum`, every later object of the store has a checksum", () => {
  const store = freshStore();
  const before = store.put("from before");
  expect(store.stats().checksums).toBe(0);
  expect(() => store.check({ payloads: true })).toThrow(InvalidArgumentError);
  expect(() => store.check({ payloads: true })).toThrow("checksum: true");

  sameStore(store, { checksum: true }).close();
  expect(store.stats().checksums).toBe(1);
  const after = store.put("from afterwards");
  expect(store.internals.maintenance.checkPayloads(false)).toMatchObject({ damaged: [], verified: 1, unchecked: 1 });
  damagePayload(directory, store, "from afterwards");
  expect(faultOf(store).damaged).toHaveLength(1);
  expect([store.contains(before), store.contains(after)]).toEqual([true, false]);
});

test("invalid options of a check are refused", () => {
  const store = freshStore({ checksum: true });
  for (const wrong of [[], "payloads", true]) expect(() => store.check(wrong as object)).toThrow("{ payloads: true }");
});
