import { REDUCE } from "../../src/codec/classes/serializers.ts";
import { decode, encode } from "../../src/codec/index.ts";
import type { Layout } from "../../src/collections/format.ts";
import type { Key } from "../../src/collections/index.ts";
import { bigint, number, text } from "../codec/values.ts";
import fc from "../support/fast-check.ts";

/** Keys of every kind. The small ones repeat often, and collide across types: 1, 1n and "1". */
export const key: fc.Arbitrary<Key> = fc.oneof(
  text,
  number,
  bigint,
  fc.integer({ min: -1, max: 3 }).chain(n => fc.constantFrom<Key>(n, BigInt(n), String(n))),
  fc.string({ unit: fc.constantFrom("a", "b", "é", "\uffff", "😀"), maxLength: 3 }),
);

/** Returns a value as another process would read it. */
export function copyOf<T>(value: T): T {
  return decode(encode(value)) as T;
}

export function layoutOf(collection: object): Layout {
  return (collection as { [REDUCE](): [unknown, [Layout]] })[REDUCE]()[1][0];
}

export function product(i: number) {
  return {
    sku: `sku-${i}`,
    category: ["tools", "garden", "kitchen"][i % 3]!,
    price: { net: i / 4, currency: "EUR" },
    tags: ["new", "sale"].slice(0, i % 3),
    added: new Date(i * 1000),
  };
}

export type Product = ReturnType<typeof product>;

export function* products(count: number): Generator<[string, Product]> {
  for (let i = 0; i < count; i++) yield [`sku-${i}`, product(i)];
}
