import { describe, expect, test } from "bun:test";
import { InvalidArgumentError } from "../../../src/base/errors.ts";
import { stringsExceed } from "../../../src/codec/graph/string-bytes.ts";
import { DecodeError, decode, encode, encodeAsync } from "../../../src/codec/index.ts";
import { setProperty } from "../../../src/codec/types/property.ts";
import { be32 } from "../bytes.ts";
import { decodeError, encodeError } from "../refused.ts";

test("a limit that is not a non-negative number is refused", () => {
  const bytes = encode([[1]]);
  for (const name of ["maxDepth", "maxElements", "maxResizable", "maxWork"]) {
    for (const wrong of [-1, "-1", "9", "abc", 10n, Number.NaN])
      expect(() => decode(bytes, { [name]: wrong })).toThrow(`${name} is `);
    for (const limit of [9, Infinity]) expect(decode(bytes, { [name]: limit })).toEqual([[1]]);
  }
  expect(() => decode(bytes, { maxDepth: 1 })).toThrow(DecodeError);
});

test("an array passed as the options is refused, and so is a `buffers` that is not an array", async () => {
  const value = new Uint8Array(100_000).fill(1);
  for (const options of [[], { buffers: new Set() }, { bufferThreshold: "large" }] as never[]) {
    expect(() => encode(value, options)).toThrow(InvalidArgumentError);
    await expect(encodeAsync(value, options)).rejects.toThrow(InvalidArgumentError);
  }
  expect(() => decode(encode(value), [] as never)).toThrow(InvalidArgumentError);
  expect(decode(await encodeAsync(value, null as never), null as never)).toEqual(value);
});

describe("strings that exceed the size limit of a message", () => {
  test("are refused before they are written", () => {
    const text = "x".repeat(2 ** 26);
    const many = Array.from({ length: 65 }, () => text);
    for (const standard of [false, true]) {
      expect(encodeError({ many }, { standard }).message).toContain("would exceed 4 GiB");
    }
  });

  test("are found by adding up all plain containers, each object once", () => {
    const text = "x".repeat(100);
    const pair = [text, text];
    const value: unknown[] = [pair, pair, new Map([[text, { a: text }]]), new Set([text])];
    value.push(value);
    expect(stringsExceed(value, 499)).toBe(true);
    expect(stringsExceed(value, 500)).toBe(false);
    const others = { [Symbol.for("plasmid.reduce")]: () => [], text };
    expect(
      stringsExceed(
        [
          others,
          new (class {
            text = text;
          })(),
        ],
        50,
      ),
    ).toBe(false);
  });
});

describe("a short message cannot make the decoder allocate a long array", () => {
  test("a length or an index among the extra properties of an array is refused", () => {
    for (const hex of [
      // Empty arrays with one extra property: a `length` of 99,999 or 999, or the index 99998 or 0.
      "c7120b9690c000a131a66c656e677468ce0001869f",
      "c7100b9690c000a131a66c656e677468cd03e7",
      "c70d0b9690c000a137a5393939393801",
      "c7090b9690c000a137a13001",
    ]) {
      expect(decodeError(hex).message).toContain("invalid contents for extension type");
    }
  });

  test("arrays keep their length, also if it is read-only", () => {
    const named = Object.defineProperty(Object.assign([1], { note: 2 }), "length", { writable: false });
    expect(Object.entries(decode(encode(named)) as number[])).toEqual(Object.entries(named));
    // Release 0.9 wrote such a length as an extra property.
    const old = decode(Uint8Array.fromHex("c90000000f0b969101c000a130a66c656e67746801")) as number[];
    expect(old.push(2)).toBe(2);
    for (const length of [0, 1, 99_999, 100_001, 300_000]) {
      const holes: unknown[] = [];
      holes.length = length;
      expect((decode(encode(Object.freeze(holes))) as unknown[]).length).toBe(length);
    }
  });

  test("objects with numeric keys survive a round trip in the same order", () => {
    for (const keys of [[999], [31, 32, 33], [32, 33, 900, 5], [50, "a", 40, 100_000, 99_999], ["007", "-1", "1.5"]]) {
      const value = Object.fromEntries(keys.map(key => [key, { key }]));
      for (const one of [
        value,
        Array.from({ length: 200 }, () => value),
        Array.from({ length: 200 }, () => ({ ...value, a: 1 })),
      ]) {
        const back = decode(encode(one));
        expect(back).toEqual(one);
        expect(JSON.stringify(back)).toBe(JSON.stringify(one));
      }
    }
    const object: Record<string, unknown> = {};
    for (const key of ["500", "100", "501", "__proto__", "300"]) setProperty(object, key, key);
    expect(Object.entries(object).flat()).toEqual("100 100 300 300 500 500 501 501 __proto__ __proto__".split(" "));
  });
});

describe("data that is disproportionately slow to decode is refused unless an option raises the limit", () => {
  /** Returns an extension whose payload is an array of these parts. */
  const extension = (code: number, parts: unknown[]) => {
    const payload = encode(parts, { standard: true });
    return new Uint8Array([0xc9, ...be32(payload.length), code, ...payload]);
  };
  const many = (count: number, part: (i: number) => string) => Array.from({ length: count }, (_, i) => part(i));
  const cases: [string, Uint8Array][] = [
    [
      "many headers",
      extension(
        50,
        many(8000, i => (i % 2 === 0 ? `n${i}` : "x")),
      ),
    ],
    ["named groups", extension(43, [many(1500, i => `(?<n${i}>)`).join(""), ""])],
    ["long hosts", extension(48, [`http://${"\u0301\u0323".repeat(10_000)}/`])],
    ["long hosts", extension(48, [`file://me@${"\u0301\u0323".repeat(10_000)}/`])],
    ["long hosts", extension(48, [` \u0001http:/${"\u0301\u0323".repeat(10_000)}/`])],
    ["long hosts", extension(48, [`HTTP:\n/${"%CC%81%CC%A3".repeat(2000)}/`])],
  ];

  for (const [what, bytes] of cases) {
    test(what, () => {
      const message = `${what} would take too long; if this is intended, decode with a higher \`maxWork\``;
      expect(decodeError(bytes).message).toContain(message);
      expect(() => decode(bytes, { maxWork: 0 })).toThrow(message);
      // These hosts are invalid, so they never decode.
      if (what !== "long hosts") expect(decode(bytes, { maxWork: 10_000 })).toBeObject();
    });
  }

  test("ordinary headers, patterns and URLs stay below the limit", () => {
    const value = [
      new Headers(many(1000, i => `n${i}`).map(name => [name, "x"])),
      new RegExp(many(500, i => `(?<n${i}>)`).join("")),
      new URL(`data:,${"%20é".repeat(50_000)}`),
      new URL(`http://user%40:pw@bücher.example/${"é".repeat(50_000)}`),
    ];
    expect((decode(encode(value)) as typeof value).map(String)).toEqual(value.map(String));
  });

  test("more resizable buffers than `maxResizable` are refused", () => {
    const bytes = encode(Array.from({ length: 20 }, () => new ArrayBuffer(1, { maxByteLength: 2 })));
    expect((decode(bytes) as unknown[]).length).toBe(20);
    expect(() => decode(bytes, { maxResizable: 19 })).toThrow("decode with a higher `maxResizable`");
  });
});

test("a long URL decodes if its host needs no IDNA conversion", () => {
  const long = "\u0301\u0323".repeat(50_000);
  for (const text of [
    `file:///${long}`,
    `http://${long}@a/`,
    `http://a/${long}`,
    `data:text/plain,//${long}`,
    `my://${long}/`,
  ]) {
    const url = new URL(text);
    expect((decode(encode(url)) as URL).href === url.href).toBe(true);
  }
});
