import { expect, test } from "bun:test";
import { packEntry, unpackEntry } from "../../src/cache/entry.ts";
import { EntryBytes } from "../../src/cache/entry-bytes.ts";
import { decode, encode } from "../../src/codec/index.ts";
import { expectSame } from "../codec/same.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";

const data = new Uint8Array(2 ** 16);
const bytes = new EntryBytes(data);

type Numbers = [createdAt: number, ttl: number, grace: number, since: number];

/** Returns whether the entry was rewritten without decoding. If so, the result must be exact. */
function rewrites(value: unknown, before: Numbers, after: Numbers, slots: number[], key?: string): boolean {
  const packed = packEntry(value, ...before, slots, key);
  const message = Buffer.from(encode(packed));
  // The times are found whatever the value and the key are.
  const header = new EntryBytes(message).header(0, message.length);
  expect(header).toEqual([
    null,
    ...packed.slice(1, 5),
    ...(packed.length > 5 && slots.length < 16 ? [slots, undefined] : []),
  ]);
  const entry = bytes.read(Buffer.concat([message, message]), message.length, message.length);
  if (entry === undefined) return false;
  expect(entry).toEqual({ ...unpackEntry(packed)!, value: null });
  const next = packEntry(value, ...after, slots, key);
  // The matchers confuse the keys of a Map that are equal objects.
  expectSame(decode(data.slice(0, bytes.write(next))), decode(encode(next)));
  return true;
}

const records = (count: number, extra?: unknown) =>
  Array.from({ length: count }, (_, id) => ({
    id,
    delta: -id,
    name: `user ${id}`,
    address: { city: "Lisbon", extra },
  }));

test("ordinary values need no decoding", () => {
  const shared = {};
  const values = [
    1,
    "x".repeat(300),
    records(1),
    records(50),
    records(50, new Date(0)),
    records(500),
    records(50, new Set([1])),
    [shared, shared],
  ];
  for (const value of [...values, new Map([[1, records(20)]])])
    for (const slots of [[], [7, 70_000]])
      expect(rewrites(value, [1.5, 2 ** 35, 0, 0], [-20, 300, Infinity, 2 ** 40], slots)).toBe(true);
});

test("any entry is either rewritten exactly, or left to the decoder", async () => {
  const count = fc.oneof(fc.nat(300), fc.nat(), fc.maxSafeNat());
  const duration = fc.oneof(count, fc.constant(Infinity));
  const time = fc.oneof(count, fc.integer({ min: -40, max: 0 }), fc.double({ min: 0.5, max: 1e12, noNaN: true }));
  const numbers = fc.tuple(time, duration, duration, count);
  const leaf = fc.anything({
    withMap: true,
    withDate: true,
    withNullPrototype: true,
    withTypedArray: true,
    maxDepth: 2,
  });
  // Repetition brings out the shapes and string references of format 2.
  const repeated = fc
    .tuple(fc.nat(40), leaf)
    .map(([length, extra]) =>
      structuredClone(records(length)).map(each => ({ ...each, extra: structuredClone(extra) })),
    );
  const value = fc.array(fc.oneof(leaf, repeated, fc.nat(40).map(records)), { maxLength: 3 });
  const slots = fc.oneof(fc.array(fc.nat(100_000), { maxLength: 18 }), fc.array(fc.nat(100_000), { minLength: 60 }));
  const property = fc.property(
    value,
    numbers,
    numbers,
    slots,
    fc.option(fc.string(), { nil: undefined, freq: 2 }),
    (value, before, after, slots, key) => void rewrites(value, before, after, slots, key),
  );
  await fc.assert(property, { numRuns: scaled(300, 20_000) });
});
