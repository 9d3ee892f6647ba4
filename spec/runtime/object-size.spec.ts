// Canaries: if one fails, this Bun estimates sizes differently. Review src/runtime/values/object-size.ts.

import { expect, test } from "bun:test";
import { isOrdinaryArray, isOrdinaryTypedArray, shallowSizeOf } from "../../src/runtime/values/object-size.ts";

test("the size of an array does not depend on its elements", () => {
  for (const array of [[], [1], [0.5, "a", {}], new Array(10_000).fill(1)]) expect(isOrdinaryArray(array)).toBe(true);
});

test("the size of a typed array does not depend on its length or kind", () => {
  for (const array of [new Uint8Array(0), new Float64Array(3), new Int32Array(100_000), Buffer.alloc(10)]) {
    expect(isOrdinaryTypedArray(array)).toBe(true);
  }
});

test.each([["name"], [Symbol("key")]])("a non-enumerable property %p changes the size", key => {
  expect(isOrdinaryArray(Object.defineProperty([1], key, { value: 1 }))).toBe(false);
  expect(isOrdinaryTypedArray(Object.defineProperty(new Uint8Array(1), key, { value: 1 }))).toBe(false);
});

test("a named property adds 1 to the size of a built-in, and an index adds nothing", () => {
  const bare = shallowSizeOf(new Map());
  expect(shallowSizeOf(Object.assign(new Map(), { a: 1, b: 2, c: 3 }))).toBe(bare + 3);
  expect(shallowSizeOf(Object.assign(new Map(), { 0: 1 }))).toBe(bare);
});
