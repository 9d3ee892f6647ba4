// Canaries: if one fails, the sizes of objects have changed in this Bun. Update the table in src/runtime/values/builtin-size.ts.

import { expect, test } from "bun:test";
import {
  areSizesKnown,
  type BuiltinName,
  candidatesBySize,
  isCertainlyPlain,
  isEmptyObject,
  MAX_SIZE,
} from "../../src/runtime/values/builtin-size.ts";
import { shallowSizeOf } from "../../src/runtime/values/object-size.ts";

const samples: [BuiltinName, object][] = [
  ["Map", new Map([[1, 2]])],
  ["Set", new Set([1])],
  ["RegExp", /a/],
  ["boxed value", Object(1)],
  ["DOMException", new DOMException("message")],
  ["Date", new Date(0)],
  ["Blob", new Blob(["text"])],
  ["URL", new URL("https://example.com/")],
  ["URLSearchParams", new URLSearchParams("a=1")],
  ["Headers", new Headers({ a: "1" })],
  ["ArrayBuffer", new ArrayBuffer(8)],
  ["SharedArrayBuffer", new SharedArrayBuffer(8)],
  ["Error", new Error("message")],
];

test("JavaScriptCore's size estimates have the expected values", () => {
  expect(areSizesKnown).toBe(true);
});

test.each(samples)("%s has one of the sizes listed in the table", (name, sample) => {
  expect(candidatesBySize[Math.min(shallowSizeOf(sample), MAX_SIZE)]).toContain(name);
});

test("object literals with up to six properties have sizes that no built-in has", () => {
  for (const object of [{}, { a: 1 }, { a: 1, b: 2, c: 3 }, { a: 1, b: 2, c: 3, d: 4, e: 5, f: 6 }]) {
    expect(isCertainlyPlain(object)).toBe(true);
  }
});

test("structuredClone recognizes a built-in whose prototype was replaced", () => {
  for (const builtin of [new Map(), new Date(0), new WeakSet()]) {
    expect(isEmptyObject(Object.setPrototypeOf(builtin, Object.prototype))).toBe(false);
  }
});
