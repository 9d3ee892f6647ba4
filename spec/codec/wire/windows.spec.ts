import { expect, test } from "bun:test";
import { DecodeError, Decoder, decode, encode } from "../../../src/codec/index.ts";
import { codePoint } from "../../support/code-point.ts";
import fc from "../../support/fast-check.ts";
import { scaled } from "../../support/long.ts";
import { expectSame } from "../same.ts";

// The decoder cuts the strings of a larger message from windows of that message.

const text = fc.oneof(fc.string({ maxLength: 200 }), fc.string({ unit: codePoint, maxLength: 40 }));

test("strings of any length survive beside bytes of any length", async () => {
  const part = fc.oneof(
    text,
    fc.uint8Array({ maxLength: 3000 }),
    fc.double(),
    fc.dictionary(text, text, { maxKeys: 4 }),
  );
  await fc.assert(
    fc.property(fc.array(part, { minLength: 30, maxLength: 60 }), parts => {
      expectSame(decode(encode(parts)), parts);
    }),
    { numRuns: scaled(30, 100) },
  );
});

test("a decoder reads the current bytes when messages overwrite each other in one buffer", () => {
  const decoder = new Decoder();
  const all = new Uint8Array(20_000);
  for (let i = 0; i < 5; i++) {
    const value = Array.from({ length: 60 }, (_, n) => `message ${i}, text ${n}, ${"x".repeat(n)}`);
    const bytes = encode(value);
    all.set(bytes, i * 7);
    expect(decoder.decodeFrom(all, i * 7, i * 7 + bytes.length, null, null)).toEqual(value);
  }
});

test("a string far from the start is refused if it is truncated or not UTF-8", () => {
  const bytes = encode(Array.from({ length: 60 }, (_, n) => `text ${n}, somewhat longer than short`));
  expect(() => decode(bytes.subarray(0, bytes.length - 1))).toThrow(DecodeError);
  bytes[bytes.length - 1] = 0xff;
  expect(() => decode(bytes)).toThrow(/invalid UTF-8/);
});

test("a character beyond ASCII is noticed at every position of a string", () => {
  const texts = [2, 3, 4, 5, 8, 9, 12, 13, 15, 16, 17, 21, 100].flatMap(size =>
    Array.from({ length: size - 1 }, (_, at) => `${"a".repeat(at)}é`.padEnd(size - 1, "a")),
  );
  // The string before it opens a window.
  const values = texts.flatMap(text => [[text], ["y".repeat(20), text, "x".repeat(1024)]]);
  for (const value of values) expect(decode(encode(value))).toEqual(value);
});

test("a cached string is told apart from those that differ in one byte, or in size", () => {
  for (let size = 1; size <= 17; size++) {
    const usual = "a".repeat(size);
    const others = Array.from({ length: size }, (_, at) => `${"a".repeat(at)}b`.padEnd(size, "a"));
    for (const text of [...others, `${usual}a`, `${usual}\0`]) {
      const bytes = encode(usual);
      expect(new Set(Array.from({ length: 20 }, () => decode(bytes)))).toEqual(new Set([usual]));
      expect(decode(encode(text))).toBe(text);
    }
  }
});

test("short strings are decoded correctly from a window, also if small messages reuse one buffer", () => {
  const decoder = new Decoder();
  const all = new Uint8Array(200);
  for (let size = 2; size <= 9; size++) {
    for (let at = -1; at < size - 1; at++) {
      const short = at < 0 ? "b".repeat(size) : `${"a".repeat(at)}é`.padEnd(size - 1, "a");
      const value = [`before ${size} ${at}`, short, "x".repeat(30), "y".repeat(30), short];
      const bytes = encode(value);
      all.set(bytes);
      expect(decoder.decodeFrom(all, 0, bytes.length, null, null)).toEqual(value);
      all[bytes.length - 1] = 0xff;
      if (bytes.at(-size - 1) === (0xa0 | size))
        expect(() => decoder.decodeFrom(all, 0, bytes.length, null, null)).toThrow(/invalid UTF-8/);
    }
  }
});
