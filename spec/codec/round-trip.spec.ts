import { describe, expect, test } from "bun:test";
import { runInNewContext } from "node:vm";
import { decode, encode } from "../../src/codec/index.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";
import { expectSame } from "./same.ts";
import { anything, bigint, date, holed, number, text, view } from "./values.ts";

function expectRoundTrip(value: unknown): void {
  expectSame(decode(encode(value)), value);
}

describe("round trips", () => {
  test("numbers keep every bit", async () => {
    await fc.assert(fc.property(number, expectRoundTrip), { numRuns: scaled(300, 2000) });
    for (const value of [0, -0, 2 ** 53 - 1, 1 - 2 ** 53, 2 ** 53, 2 ** 63, 2 ** 64, -(2 ** 31), -(2 ** 31) - 1]) {
      expectRoundTrip(value);
    }
  });

  test("strings survive, including lone surrogates", async () => {
    await fc.assert(fc.property(text, expectRoundTrip), { numRuns: scaled(300, 2000) });
    for (const value of [
      "",
      "\ud800",
      "a\udc00b",
      "\ufeffmark",
      "\ufffd",
      "\u0000",
      "é".repeat(40),
      "𝒳".repeat(70_000),
    ]) {
      expectRoundTrip(value);
      expectRoundTrip({ [value]: value });
    }
  });

  test("strings survive when their UTF-8 needs a longer header than their length suggests", () => {
    for (const length of [10, 11, 12, 31, 32, 85, 86, 127, 255, 256, 21_846, 65_535, 65_536]) {
      for (const unit of ["a", "é", "語"]) expectRoundTrip(unit.repeat(length));
    }
  });

  test("a BigInt of any size stays a BigInt", async () => {
    await fc.assert(fc.property(bigint, expectRoundTrip), { numRuns: scaled(300, 2000) });
    for (const value of [0n, 1n, -1n, 2n ** 63n, -(2n ** 63n), -(2n ** 63n) - 1n, 2n ** 4096n, -(7n ** 5000n)]) {
      expectRoundTrip(value);
    }
  });

  test("any Date survives, including the extremes and invalid Dates", async () => {
    await fc.assert(fc.property(date, expectRoundTrip), { numRuns: scaled(300, 2000) });
    expect((decode(encode(new Date(Number.NaN))) as Date).getTime()).toBeNaN();
  });

  test("views of every type keep their type and elements", async () => {
    await fc.assert(fc.property(view, expectRoundTrip), { numRuns: scaled(300, 2000) });
    expect(decode(encode(Buffer.from("plasmid")))).toBeInstanceOf(Buffer);
  });

  test("undefined members and elements stay present, and holes stay holes", () => {
    const back = decode(encode({ a: undefined, b: holed(3, { 0: undefined, 2: 1 }) })) as { a: unknown; b: unknown[] };
    expect("a" in back).toBe(true);
    expect(0 in back.b).toBe(true);
    expect(1 in back.b).toBe(false);
    expect(back.b.length).toBe(3);
  });

  test("an array of only holes keeps its length", () => {
    for (const length of [1, 15, 16, 1000, 70_000]) expectRoundTrip(new Array(length));
  });

  test("a hole stays a hole even if Array.prototype has its index", () => {
    const inherited = Array.prototype as unknown[];
    inherited[1] = undefined;
    try {
      const array: unknown[] = [undefined, undefined, undefined];
      delete array[1];
      expectRoundTrip([array, [undefined, undefined]]);
    } finally {
      delete inherited[1];
      inherited.length = 0;
    }
  });

  test("a sparse array of any length takes few bytes", () => {
    for (const length of [100_001, 4_000_000_000, 2 ** 32 - 1]) {
      const sparse: unknown[] = [];
      sparse.length = length;
      sparse[3] = "three";
      sparse[99_999] = [1];
      sparse[length - 1] = undefined;
      const bytes = encode(sparse);
      expect(bytes.length).toBeLessThan(80);
      expectRoundTrip(sparse);
    }
  });

  test("the key `__proto__` becomes an ordinary property, and changes no prototype", () => {
    const value = JSON.parse('{"__proto__": {"polluted": true}, "a": [{"__proto__": 1}]}');
    const back = decode(encode(value)) as { polluted?: boolean };
    expectSame(back, value);
    expect(back.polluted).toBeUndefined();
    expect(Object.getPrototypeOf(back)).toBe(Object.prototype);
    expect(({} as { polluted?: boolean }).polluted).toBeUndefined();
  });

  test("an object without a prototype gets none, and keeps its `__proto__` key", () => {
    const value = Object.assign(Object.create(null), { a: 1 });
    Object.defineProperty(value, "__proto__", { value: 2, enumerable: true, writable: true, configurable: true });
    expectRoundTrip(value);
    expect(Object.getPrototypeOf(decode(encode(Object.create(null))))).toBeNull();
  });

  test("a Map and a Set keep their order, and keys of any type", () => {
    expectRoundTrip(
      new Map<unknown, unknown>([
        [{ a: 1 }, 1],
        [Number.NaN, 2],
        [undefined, 3],
        ["x", undefined],
        [1n, []],
      ]),
    );
    expectRoundTrip(new Set<unknown>([3, 1, "1", null, new Set(), Number.NaN]));
  });

  test("an array of another realm decodes to an ordinary array", () => {
    expectSame(decode(encode(runInNewContext("[1, [2]]"))), [1, [2]]);
  });

  test("inherited properties are not encoded, even if they are enumerable", () => {
    Object.defineProperty(Object.prototype, "stray", { value: 1, enumerable: true, configurable: true });
    try {
      expect(encode({ a: 1 })).toEqual(new Uint8Array([0x81, 0xa1, 0x61, 1]));
    } finally {
      Reflect.deleteProperty(Object.prototype, "stray");
    }
  });

  test("a member that an earlier getter removes decodes to undefined", () => {
    const value = {
      get a() {
        Reflect.deleteProperty(this, "b");
        return 1;
      },
      b: 2,
      c: 3,
    };
    expectSame(decode(encode(value)), { a: 1, b: undefined, c: 3 });
  });

  test("an array that a getter shortens keeps its length, with holes at the end", () => {
    const value: unknown[] = [0, 1, 2, 3];
    Object.defineProperty(value, 0, { get: () => (value.length = 2), enumerable: true });
    expectSame(decode(encode(value)), holed(4, { 0: 2, 1: 1 }));
  });

  test("any nested value survives", async () => {
    await fc.assert(fc.property(anything, expectRoundTrip), { numRuns: scaled(100, 1000) });
  }, 120_000);
});
