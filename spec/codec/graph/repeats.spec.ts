import { describe, expect, test } from "bun:test";
import { decode, Encoder, encode, OpaqueValue } from "../../../src/codec/index.ts";
import { SHAPE_NUMBERS, SHAPE_SLOTS, STRING_NUMBERS } from "../../../src/codec/wire/constants.ts";
import { formatOf } from "../../../src/codec/wire/header.ts";
import fc from "../../support/fast-check.ts";
import { scaled } from "../../support/long.ts";
import { graph } from "../arbitraries.ts";
import { be32 } from "../bytes.ts";
import { encodeIn } from "../in-format.ts";
import { decodeError, encodeError } from "../refused.ts";
import { expectSame } from "../same.ts";
import { Point, Ring } from "../sample-classes.ts";
import { anything } from "../values.ts";

const list = <T>(count: number, make: (i: number) => T) => Array.from({ length: count }, (_, i) => make(i));

/** Holds many values without a long list, which would be packed. */
const keyed = (count: number, make: (i: number) => unknown) => Object.fromEntries(list(count, i => [`k${i}`, make(i)]));

/** Values after this one use the forms of format 2 wherever they can. */
const PRIMER = list(2, () => "p".repeat(1100));

function nest(value: unknown, levels = 130): unknown {
  for (let i = 0; i < levels; i++) value = [value];
  return value;
}

function roundTrip(value: unknown): Uint8Array {
  const bytes = encode(value);
  expectSame(decode(bytes), value);
  return bytes;
}

function occurrences(bytes: Uint8Array, text: string): number {
  return Buffer.from(bytes).toString("latin1").split(text).length - 1;
}

/** Returns a message of format 2 with this value. */
function format2(...parts: (string | Uint8Array)[]): Uint8Array {
  const body = Buffer.concat(parts.map(p => (typeof p === "string" ? Uint8Array.fromHex(p.replaceAll(" ", "")) : p)));
  return Buffer.concat([Uint8Array.of(0xc9, ...be32(body.length + 2), 0x7f, 2, 0), body]);
}

describe("the choice of format", () => {
  test("a message that format 2 would not shorten much is the same in both formats", () => {
    const once = keyed(500, i => ({ [`only ${i}`]: `text ${i}` }));
    for (const value of [[{ id: 1 }, { id: 2 }], ["again", "again"], once]) {
      expect(encode(value)).toEqual(encodeIn(1, value));
    }
  });

  test("an encoder that is limited to format 1 never writes format 2", () => {
    const value = keyed(100, i => ({ index: i, text: "repeated" }));
    expect([formatOf(encodeIn(1, value)), formatOf(encode(value))]).toEqual([1, 2]);
  });

  test("`encodeInto` writes the same bytes as `encode`, which copies large arrays last", () => {
    const value = [new Uint8Array(20_000), list(20, i => ({ position: i, text: "repeated" }))];
    const target = new Uint8Array(30_000);
    const length = new Encoder({ bufferThreshold: Number.POSITIVE_INFINITY }).encodeInto(value, target);
    expect(Buffer.compare(target.subarray(0, length), roundTrip(value))).toBe(0);
  });

  test("equal values have equal bytes, whatever was encoded before", () => {
    const make = () => keyed(6000, i => ({ [`key ${i % 700}`]: `text ${(i * i) % 5003}`, n: -i }));
    const first = encode(make());
    for (let i = 0; i < 5; i++) {
      encode(keyed(3000, k => ({ [`key ${k}`]: `text ${k * i}`, n: k })));
      expect(Buffer.compare(encode(make()), first)).toBe(0);
    }
  });

  test("the bytes don't depend on which shapes of earlier messages are evicted", async () => {
    // The hash ignores the start of a key, so these shapes compete for one bucket.
    const colliding = (n: number, inner: unknown) => ({ [`${100 + n} with a long common end`]: inner });
    const message = fc
      .array(fc.array(fc.nat(30), { minLength: 1, maxLength: 4 }), { maxLength: 30 })
      .map(paths => [PRIMER, paths.map(path => path.reduce<unknown>((inner, n) => colliding(n, inner), null))]);
    await fc.assert(
      fc.property(message, message, (value, other) => {
        const first = roundTrip(value);
        encode(other);
        expect(encode(value).toHex()).toBe(first.toHex());
        expect(encode(value).toHex()).toBe(first.toHex());
      }),
    );
  });
});

describe("shapes", () => {
  const kinds: Record<string, (i: number) => object> = {
    "plain objects": i => ({ i, theLongKey: null }),
    "objects without a prototype": i => Object.assign(Object.create(null), { i, theLongKey: null }),
    instances: i => Object.assign(new Point(i, 0), { theLongKey: null }),
    "frozen objects": i => Object.freeze({ i, theLongKey: null }),
    "frozen instances": i => Object.freeze(Object.assign(new Point(i, 0), { theLongKey: null })),
  };

  for (const [name, make] of Object.entries(kinds)) {
    test(`the keys of ${name} are written once, wherever the objects are`, () => {
      const ring = Object.assign(new Ring(1), { items: [make(5)] });
      const places = [make(1), { in: make(2) }, new Map([[make(3), make(4)]]), ring, keyed(300, make), nest(make(6))];
      expect(occurrences(roundTrip([PRIMER, places]), "theLongKey")).toBe(1);
      expect(occurrences(roundTrip(nest([PRIMER, places])), "theLongKey")).toBe(1);
    });
  }

  test("objects with the same keys keep their own classes", () => {
    const bare = () => Object.assign(Object.create(null), { x: 1, y: 2 });
    roundTrip([PRIMER, list(9, () => [{ x: 1, y: 2 }, new Point(1, 2), bare(), { y: 2, x: 1 }])]);
  });

  test("an object of a known shape takes one byte besides its values", () => {
    const size = (count: number) => encode([PRIMER, list(count, i => ({ first: i, second: true }))]).length;
    expect(size(15) - size(5)).toBe(30);
  });

  test("instances of an unknown class encode back to the same bytes", () => {
    const bytes = Buffer.from(encode([PRIMER, list(9, i => new Point(i, new Point(1, 2)))]));
    bytes.write("spec.Other", bytes.indexOf("spec.Point"));
    const kept = decode(bytes, { unknown: "keep" }) as unknown[][];
    expect(kept[1]![8]).toBeInstanceOf(OpaqueValue);
    expect(encode(kept).toHex()).toBe(bytes.toHex());
  });

  test("negative integers stay integers while shapes fill the slots", () => {
    const negatives = () => list(40, i => -i - 1);
    const value = [PRIMER, list(SHAPE_SLOTS * 2, i => [list(3, () => ({ [`s${i}`]: negatives() })), negatives()])];
    roundTrip(value);
    roundTrip(nest(value));
    expect(encode(-32).toHex()).toBe("e0");
  });

  test("a frequent shape stays short among more shapes than the table holds", () => {
    const count = SHAPE_NUMBERS + 1000;
    const bytes = roundTrip(keyed(count, i => [{ [`rare ${i % 4500}`]: i }, { frequentKey: i }]));
    expect(occurrences(bytes, "frequentKey")).toBeLessThan(count / 100);
    roundTrip([PRIMER, { early: 1 }, keyed(count, i => ({ [`rare ${i}`]: i })), { early: 2 }, { early: 3 }]);
  });

  test("hundreds of shapes that alternate are all found again", () => {
    const value = [PRIMER, keyed(2000, i => ({ [`someKey${i % 400}`]: i, last: true }))];
    expect(occurrences(roundTrip(value), "someKey")).toBe(400);
  });

  test("unusual keys survive, with and without generated code", () => {
    const wide = list(100, k => `w${k}`);
    const unusual = ["__proto__", "constructor", "", "é", "\ud800", '"}; throw 1; //', "\u2028", "0", "999"];
    for (const keys of [...unusual.map(key => [key, "a"]), ["7"], ["k".repeat(255)], ["k".repeat(256)], wide]) {
      const value = keyed(600, i => Object.fromEntries(keys.map(key => [key, [i]])));
      roundTrip(value);
      roundTrip([value, value]);
    }
  });

  test("a getter runs once, and may encode another value of the same shape", () => {
    let calls = 0;
    const make = (i: number) => ({
      get counted() {
        calls++;
        return encode([PRIMER, { counted: 1, label: "other" }, { counted: 2, label: "a label" }]).length;
      },
      label: i % 2 === 0 ? "a label" : "other",
    });
    const value = keyed(300, make);
    const back = decode(encode(value));
    expect(calls).toBe(300);
    expect(back).toEqual(JSON.parse(JSON.stringify(value)));
  });

  test("errors have the path through shaped objects", () => {
    const make = (last: unknown) => ({
      packed: list(100, i => ({ i, map: new Map([[1, { inner: -30, next: i }]]) })),
      others: list(60, i => list(2, () => ({ [`s${i % 30}`]: -20 }))),
      last: { inner: { inner: "the key", next: 2 }, next: new Map([["the key", { inner: 1, next: last }]]) },
    });
    const bytes = encode(make("x"));
    bytes[bytes.length - 1] = 0xff;
    expect(decodeError(bytes).path).toBe('$.last.next.get("the key").next');
    expect(encodeError(make(() => 1)).path).toBe('$.last.next.get("the key").next');
  });

  test("`maxDepth` and `maxElements` count shaped objects", () => {
    const bytes = format2("92 81a16101 c100 e0 e0 01");
    expect(decode(bytes, { maxDepth: 4, maxElements: 7 })).toEqual([{ a: 1 }, { a: { a: { a: 1 } } }]);
    expect(() => decode(bytes, { maxDepth: 3 })).toThrow("nested deeper");
    expect(() => decode(bytes, { maxElements: 6 })).toThrow("maxElements");
  });

  test.each([
    ["c100", "refers to shape 0, but only 0 exist"],
    ["81a161 c100 01", "refers to shape 0, but only 0 exist"],
    ["92 81a13701 c100 01", "whose keys don't allow that"],
    ["92 81a16101 c1a0", "expected an integer"],
    ["92 81a16101 c100", "cut off"],
    ["81 01 01", "object keys must be strings"],
    ["c7050b 94 e0 c0 03 a0", "invalid contents"],
  ])("%s is refused", (hex, message) => expect(decodeError(format2(hex)).message).toContain(message));
});

describe("repeated strings", () => {
  const text = "a repeated string, é";

  test("a string is written once, wherever it is", () => {
    const places = [text, { text }, new Map([[text, text]]), new Set([text]), new Point(text, text), nest(text)];
    expect(occurrences(roundTrip([PRIMER, places]), "a repeated string")).toBe(1);
    expect(occurrences(roundTrip(nest([PRIMER, places])), "a repeated string")).toBe(1);
  });

  test("strings of every form and in every type keep the numbers in step", () => {
    const others = () => [
      "",
      "\ud800 wide",
      Symbol.for(text),
      new RegExp(text),
      new URLSearchParams([[text, text]]),
      Object(text),
      Object.assign([1], { [text]: text }),
      { [text]: 1 },
      list(70, i => `packed ${i}`),
      list(70, i => ({ i, mixed: i % 2 === 0 ? text : i })),
    ];
    const value = [PRIMER, text, list(2, i => [others(), `after ${i}`, `after ${i}`, text])];
    roundTrip(value);
    roundTrip(nest(value));
  });

  test("strings that differ in a single character are told apart, and found again", () => {
    const url = (i: number) =>
      `https://example.com/${String(i % 500).padStart(3, "0")}/a/long/path/that/is/always/the/same`;
    expect(occurrences(roundTrip(keyed(5000, url)), "example.com")).toBeLessThan(600);
  });

  test("a repeat of a record's first or last string is deduplicated, for 1 to 19 strings", () => {
    const textOf = (i: number) => `${i}`.padStart(200, "é");
    for (let count = 1; count < 20; count++) {
      const once = keyed(count, textOf);
      for (const again of [0, count - 1]) {
        const value = { ...once, again: textOf(again) };
        expect(encode(value).length).toBeLessThan(encode(once).length + 20);
        expect(decode(encode(value))).toEqual(value);
      }
    }
  });

  test("repeats are found again after more unique strings than the table holds", () => {
    const unique = keyed(STRING_NUMBERS + 1000, i => `unique ${i}`);
    const bytes = roundTrip([PRIMER, text, unique, keyed(20_000, () => text), "unique 5"]);
    expect(occurrences(bytes, "a repeated string")).toBeLessThan(2100);
  });

  test("labels are still found among long strings that never repeat", () => {
    const value = [PRIMER, keyed(5000, i => [`a text that occurs only once, number ${i}`, `label ${i % 7}`])];
    expect(occurrences(roundTrip(value), "label")).toBe(7);
  });

  test("a property with a few dozen values keeps its references beside those that never repeat", () => {
    const owner = (i: number) => `owner${(i * i * 7 + (i >> 2)) % 25}@example.org`;
    const bytes = roundTrip([PRIMER, list(60, i => ({ id: `id ${i}`, owner: owner(i), state: `state ${i % 3}` }))]);
    expect(occurrences(bytes, "@example.org")).toBe(new Set(list(60, owner)).size);
    expect(occurrences(bytes, "state ")).toBe(3);
  });

  test("a long string is written again before its references exceed the limit", () => {
    const long = "long".repeat(25_000);
    const bytes = roundTrip(keyed(1000, () => long));
    expect(bytes.length).toBeLessThan(long.length * 5);
    const forged = format2("dc0800", encode(long), "d40d00".repeat(0x7ff));
    expect(decodeError(forged).message).toContain("exceed 256 times the message size");
  });

  test.each([
    [format2("d40d00"), "refers to string 0, but only 0 exist"],
    [format2("92 a161 d60d00010000"), "refers to string 65536"],
    [format2("92 a161 81 d40d00 01"), "object keys must be strings"],
    [format2("92 a161 c7052b 92 d40d00 a0"), "as a part of extension type 43"],
    [format2("92 a161", "91".repeat(130), "c7052b 92 d40d00 a0"), "as a part of extension type 43"],
    ["92 a161 d40d00", "a repeated string in a message of format 1"],
  ])("invalid reference %# is refused", (bytes, message) => expect(decodeError(bytes).message).toContain(message));
});

test("copies of any value or graph survive in format 2, also deeply nested and with buffers out of band", async () => {
  const copies = fc.oneof(
    graph.map(({ build }) => list(3, () => build())),
    anything.map(value => [value, decode(encode(value))]),
  );
  await fc.assert(
    fc.property(copies, values => {
      const value = [PRIMER, values];
      roundTrip(value);
      roundTrip(nest(value, 125));
      const buffers: Uint8Array[] = [];
      const bytes = encode(value, { buffers, bufferThreshold: 1 });
      expectSame(decode(bytes, { buffers: buffers.map(one => one.slice()) }), value);
    }),
    { numRuns: scaled(60, 1500) },
  );
}, 120_000);
