import { describe, expect, test } from "bun:test";
import * as msgpack from "@msgpack/msgpack";
import { Decoder } from "../../../src/codec/decoder.ts";
import { DecodeError, decode, encode } from "../../../src/codec/index.ts";
import { MAX_KEYS } from "../../../src/codec/jit/code.ts";
import { objectReaders } from "../../../src/codec/jit/object-reader.ts";
import { ShapeProfiles, signatureOf } from "../../../src/codec/jit/shape-profile.ts";
import { COMPILED_USES } from "../../../src/codec/shapes/shape-cache.ts";
import fc from "../../support/fast-check.ts";
import { scaled } from "../../support/long.ts";
import { expectSame } from "../same.ts";

/** Compares the bytes with those of another library, because compiled code must write plain MessagePack, too. */
function bothWays(value: unknown): void {
  const bytes = encode(value);
  expect(bytes.toHex()).toBe(msgpack.encode(value).toHex());
  expectSame(decode(bytes), value);
}

/** Encodes and decodes a value until code is compiled for its shape. */
function train(value: Record<string, unknown>): void {
  const keys = Object.keys(value);
  const byteSign = signatureOf(keys.length, 0xa0 + keys[0]!.length, keys[0]!.charCodeAt(0));
  for (let i = 0; i < 200_000; i++) {
    decode(encode(value));
    if (i > COMPILED_USES * 2 && objectReaders.codeFor(byteSign) !== null) return;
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
    for (const count of [15, 16, MAX_KEYS, MAX_KEYS + 1]) {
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

describe("shape profiles", () => {
  const craft = () => {
    const made: string[][] = [];
    const profiles = new ShapeProfiles<() => string>({
      compile(keys) {
        made.push([...keys]);
        return () => keys.join();
      },
      learner: profile => () => {
        profile.learn(["a", "b"]);
        return "learnt";
      },
    });
    /** Runs the code for an object whose first key starts with this character, and returns its result. */
    const meet = (unit: number) =>
      profiles.shouldLookUp(2) ? profiles.codeFor(signatureOf(2, 1, unit))?.() : undefined;
    return { made, profiles, meet };
  };

  test("compile code once for a frequent shape", () => {
    const { made, meet } = craft();
    for (let i = 0; i < 1000; i++) meet(1);
    expect(made).toEqual([["a", "b"]]);
    expect(meet(1)).toBe("a,b");
  });

  test("compile no code for a shape that is one of many", () => {
    const { made, meet } = craft();
    for (let i = 0; i < 100_000; i++) meet(i % 20);
    expect(made).toEqual([]);
  });

  test("drop code that misses often, and keep code that misses rarely", () => {
    for (const [misses, kept] of [
      [20, true],
      [2, false],
    ] as const) {
      const made: number[] = [];
      const profiles = new ShapeProfiles<() => void>({
        compile: (_, profile) => {
          let calls = 0;
          made.push(0);
          return () => {
            if (++calls % misses === 0) profile.miss();
          };
        },
        learner: profile => () => profile.learn(["a"]),
      });
      for (let i = 0; i < 5000; i++) if (profiles.shouldLookUp(1)) profiles.codeFor(signatureOf(1, 1, 1))?.();
      expect(made.length === 1).toBe(kept);
    }
  });

  test("back off recompilation while code keeps missing, and reset the backoff once code matches", () => {
    let right = false;
    let made = 0;
    const profiles = new ShapeProfiles<() => void>({
      compile: (_, profile) => {
        made++;
        return () => {
          if (!right) profile.miss();
        };
      },
      learner: profile => () => profile.learn(["a"]),
    });
    /** Returns how often code is compiled while the shape occurs so many times. */
    const madeIn = (times: number) => {
      const before = made;
      for (let i = 0; i < times; i++) if (profiles.shouldLookUp(1)) profiles.codeFor(signatureOf(1, 1, 1))?.();
      return made - before;
    };
    const often = madeIn(1_000_000);
    expect(often).toBeGreaterThan(5);
    expect(often).toBeLessThan(20);
    expect(madeIn(1_000_000)).toBeLessThan(3);
    right = true;
    expect(madeIn(10_000_000)).toBe(1);
    right = false;
    expect(madeIn(2_000_000)).toBeGreaterThan(5);
  });

  test("drop code only once, even if nested objects cause many misses", () => {
    const profiles = new ShapeProfiles<() => void>({
      compile: (_, profile) => () => {
        for (let i = 0; i < 1000; i++) profile.miss();
        // Other signatures take the same slot meanwhile.
        for (let unit = 2; unit < 256; unit++) profiles.codeFor(signatureOf(1, 1, unit));
        profile.miss();
      },
      learner: profile => () => profile.learn(["a"]),
    });
    const meet = (unit: number) => profiles.shouldLookUp(1) && profiles.codeFor(signatureOf(1, 1, unit))?.();
    for (let i = 0; i < 5000; i++) meet(1);
    // No shape has code now, so most objects are skipped.
    let asked = 0;
    for (let i = 0; i < 5000; i++) asked += Number(profiles.shouldLookUp(1));
    expect(asked).toBeLessThan(2500);
  });

  test("learn nothing from an object whose number of keys differs from its signature", () => {
    const { made, profiles } = craft();
    for (let i = 0; i < 5000; i++) if (profiles.shouldLookUp(3)) profiles.codeFor(signatureOf(3, 1, 1))?.();
    expect(made).toEqual([]);
  });
});

test("a page of records encodes to the same bytes however often it is encoded", () => {
  const page = Array.from({ length: 50 }, (_, i) => ({ pageId: i, label: `row ${i % 7}`, inner: { list: [i, null] } }));
  const first = encode(page).toHex();
  for (let i = 0; i < 100; i++) expect(encode(page).toHex()).toBe(first);
});
