import { expect, test } from "bun:test";
import { DecodedEntries } from "../../src/cache/decoded.ts";
import { type Entry, packEntry, unpackEntry } from "../../src/cache/entry.ts";
import type { ObjectRef } from "../../src/object/ref.ts";

/** Reads a key as a cache does, and returns whether its decoded value was cached already. */
function read(decoded: DecodedEntries, key: string): boolean {
  if (decoded.get("", key) !== undefined) return true;
  if (!decoded.shouldCache(key)) return false;
  const entry = unpackEntry(packEntry({ key }, 0, Infinity, 0, 0, [], undefined)) as Entry;
  decoded.keep("", key, entry, {} as ObjectRef, { bytes: 10, hasArrays: false }, 0);
  return false;
}

test("keys that are read once don't fill the cache of decoded values, and frequent ones still get in", () => {
  const decoded = new DecodedEntries(2 ** 30, false);
  const keys = Array.from({ length: 200_000 }, (_, i) => `rare ${i}`);
  for (const key of keys) read(decoded, key);
  expect(keys.filter(key => decoded.get("", key) !== undefined).length).toBe(1024);
  for (let i = 0; i < 200; i++) read(decoded, "frequent");
  expect(read(decoded, "frequent")).toBe(true);

  decoded.clear("");
  for (let i = 0; i < 64; i++) read(decoded, "first again");
  expect(read(decoded, "first again")).toBe(true);
});
