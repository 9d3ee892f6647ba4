import "../../support/code-budget.ts";
import { describe, expect, test } from "bun:test";
import * as msgpack from "@msgpack/msgpack";
import { Decoder } from "../../../src/codec/decoder.ts";
import { DecodeError, decode, encode } from "../../../src/codec/index.ts";
import { MAX_KEYS } from "../../../src/codec/jit/code.ts";
import { MAX_READER_KEYS, USES_BEFORE_READER } from "../../../src/codec/jit/readers.ts";
import { COMPILED_USES } from "../../../src/codec/shapes/shape-cache.ts";
import fc from "../../support/fast-check.ts";
import { scaled } from "../../support/long.ts";
import { expectSame } from "../same.ts";
import { findShape } from "./find-shape.ts";

/** Compares the bytes with those of another library, because compiled code must write plain MessagePack, too. */
function bothWays(value: unknown): void {
  const bytes = encode(value);
  expect(bytes.toHex()).toBe(msgpack.encode(value).toHex());
  expectSame(decode(bytes), value);
}

/** Encodes and decodes a value until code is compiled for its shape. */
function train(value: Record<string, unknown>): void {
  for (let i = 0; i <= COMPILED_USES * 2; i++) encode(value);
  const bytes = encode(value);
  const keys = Object.keys(value);
  // A tree that is full of the shapes of other tests takes a while to make room.
  for (let round = 0; round < 50; round++) {
    for (let i = 0; i < USES_BEFORE_READER; i++) decode(bytes);
    const shape = findShape(keys);
    if (shape !== null && (shape.keyReader !== null || keys.length > MAX_READER_KEYS)) return;
  }
  throw new Error("no code was made");
}

function thrownBy(run: () => unknown): unknown {
  try {
    run();
  } catch (error) {
    return error;
  }
}

describe("the compiled code for objects of one shape", () => {
  test("writes and reads the same bytes as the general code", () => {
    const point = (i: number) => ({ pointX: i, pointY: i / 3, label: `p${i}`, next: i % 2 === 0 ? null : { z: [i] } });
    for (let i = 0; i < 1000; i++) bothWays(point(i));
    train(point(1));
    for (let i = 0; i < 1000; i++) bothWays(point(i));
  });

  test("does not corrupt objects of similar shapes", () => {
    const usual = { alpha: 1, beta: "two", gamma: [3] };
    train(usual);
    for (const other of [
      { alpha: 1, beta: 2, delta: 3 },
      { alpha: 1, delta: 2, gamma: 3 },
      { alpha: 1, gamma: 2, beta: 3 },
      { alphx: 1, beta: 2, gamma: 3 },
      { alpha: 1, beta: 2, gammas: 3 },
      { alpha: 1, beta: 2, gämma: 3 },
      { alpha: 1, beta: 2 },
      { alpha: { alpha: { alpha: 1, beta: 2, other: 3 }, beta: 2, gamma: 3 }, beta: 2, gamma: 3 },
      JSON.parse('{ "alpha": 1, "beta": 2, "__proto__": 3 }'),
      { alpha: 1, beta: 2, 7: 3 },
      { alpha: 1, beta: 2, ["x".repeat(40)]: 3 },
    ]) {
      bothWays(other);
      bothWays([structuredClone(usual), other, structuredClone(usual)]);
    }
  });

  test("accepts an encodable value of any type under a key", () => {
    train({ before: 1, value: 2, after: 3 });
    const values = [true, false, null, "", "a", "é", "x".repeat(40), 1.5, 2 ** 40, [], [["a", 1, null]], {}];
    for (const value of values) bothWays({ before: 1, value, after: 3 });
    for (const value of [undefined, -0, 1n, Symbol.for("a"), new Map([[1, 2]]), new Date(5), Object.create(null)]) {
      expectSame(decode(encode({ before: 1, value, after: 3 })), { before: 1, value, after: 3 });
    }
    expect(() => encode({ before: 1, value: () => 1, after: 3 })).toThrow("$.value");
  });

  test("handles objects of any shapes in any order", async () => {
    const key = fc.constantFrom("a", "b", "c", "ab", "id", "name", "1", "é", "k".repeat(33));
    const object = fc.dictionary(key, fc.oneof(fc.integer(), fc.string(), fc.constant(null)), {
      maxKeys: 5,
      noNullPrototype: true,
    });
    const some = fc.array(object, { minLength: 1, maxLength: 4 });
    const traffic = fc.array(fc.tuple(some, fc.integer({ min: 1, max: 400 })), { maxLength: 6 });
    await fc.assert(
      fc.property(traffic, spells => {
        for (const [objects, times] of spells) for (let i = 0; i < times; i++) bothWays(objects[i % objects.length]);
      }),
      { numRuns: scaled(20, 60) },
    );
  });

  test("handles objects with up to the maximum number of keys, and with one more", () => {
    for (const count of [15, 16, MAX_READER_KEYS, MAX_READER_KEYS + 1, MAX_KEYS, MAX_KEYS + 1]) {
      const wide = Object.fromEntries(Array.from({ length: count }, (_, k) => [`wide ${count} ${k}`, k]));
      if (count <= MAX_KEYS) train(wide);
      for (let i = 0; i < 500; i++) bothWays({ ...wide, [`wide ${count} 7`]: i });
    }
  });

  test("writes the same bytes as the general code when a getter changes the object", () => {
    const make = () => ({
      get first() {
        delete (this as { second?: number }).second;
        return 1;
      },
      second: 2,
      third: 3,
    });
    const expected = encode(make()).toHex();
    train({ first: 1, second: 2, third: 3 });
    expect(encode(make()).toHex()).toBe(expected);
  });

  test("keeps shared objects and cycles", () => {
    const shared = { of: "all" };
    const value = () => ({ left: shared, right: shared, self: null as unknown });
    train({ left: 1, right: 2, self: 3 });
    for (let i = 0; i < 200; i++) {
      const whole = value();
      whole.self = whole;
      const back = decode(encode(whole)) as typeof whole;
      expect(back.self).toBe(back);
      expect(back.left).toBe(back.right);
      expect(back.left).toEqual(shared);
    }
  });

  test("refuses a message that is truncated at any byte", () => {
    const value = { cut: 1, off: "text", at: { cut: 2, off: "more", at: null } };
    train(value);
    const bytes = encode(value);
    for (let end = 0; end < bytes.length; end++) {
      // The rest of the message is after the end. The decoder must not read it.
      const cut = thrownBy(() => new Decoder().decodeFrom(bytes, 0, end, null, null)) as DecodeError;
      expect(cut).toBeInstanceOf(DecodeError);
      expect(cut.offset).toBeLessThanOrEqual(end);
    }
  });

  test("handles a repeated key, and a key that is not a string", () => {
    train({ twice: 1, other: 2 });
    const twice = Uint8Array.fromHex("82a574776963650aa574776963650b");
    const foreign = Uint8Array.fromHex("82a574776963650a0102");
    for (let i = 0; i < 3000; i++) {
      expect(decode(twice)).toEqual({ twice: 11 });
      expect(decode(foreign)).toEqual(
        new Map<unknown, unknown>([
          ["twice", 10],
          [1, 2],
        ]),
      );
    }
  });
});

test("a page of records encodes to the same bytes however often it is encoded", () => {
  const page = Array.from({ length: 50 }, (_, i) => ({ pageId: i, label: `row ${i % 7}`, inner: { list: [i, null] } }));
  const first = encode(page).toHex();
  for (let i = 0; i < 100; i++) expect(encode(page).toHex()).toBe(first);
});
