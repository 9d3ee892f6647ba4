import { describe, expect, test } from "bun:test";
import { JsonParser, MAX_JSON_DEPTH, MAX_JSON_DIGITS } from "../../src/formats/json-parser.ts";
import { parseJson, parseJsonLines } from "../../src/formats/parse-json.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";

const json = (text: string) => parseJson(Buffer.from(text));
const lines = (text: string) => parseJsonLines(Buffer.from(text));

describe("numbers", () => {
  test.each<[string, unknown]>([
    ["9007199254740991", 9007199254740991],
    ["-9007199254740991", -9007199254740991],
    ["9007199254740992", 2n ** 53n],
    ["-9007199254740992", -(2n ** 53n)],
    ["10000000000000000", 10n ** 16n],
    ["1279631239892172800", 1279631239892172800n],
    ["1e16", 1e16],
    ["1152921504606846976", 2n ** 60n],
    ["1152921504606847000", 1152921504606847000n],
    ["-1e400", -Infinity],
    ["9007199254740993", 9007199254740993n],
    ["-9007199254740993", -9007199254740993n],
    ["1234567890123456789", 1234567890123456789n],
    ["1.0e19", 1e19],
    ["10000000000000000000.0", 1e19],
    ["0.12345678901234567890", 0.12345678901234568],
    ["-0", -0],
    ['"1234567890123456789"', "1234567890123456789"],
    ['"\\"1234567890123456789\\\\"', '"1234567890123456789\\'],
  ])("%s keeps its value", (text, value) => {
    expect(json(text)).toBe(value);
    expect(json(`{"a":[{"b":${text}}],"c":1e30}`)).toEqual({ a: [{ b: value }], c: 1e30 });
    expect(lines(`1\n[${text}]\n`)).toEqual([1, [value]]);
  });

  test("a key __proto__ is an own property, and the last of two keys wins", () => {
    const value = json('{"a":1,"__proto__":{"id":9007199254740993},"a":2}') as object;
    expect(Object.getPrototypeOf(value)).toBe(Object.prototype);
    expect(Object.entries(value)).toEqual([
      ["a", 2],
      ["__proto__", { id: 9007199254740993n }],
    ]);
  });

  test("an integer with too many digits is refused", () => {
    const digits = "7".repeat(MAX_JSON_DIGITS);
    expect(json(`-${digits}`)).toBe(-BigInt(digits));
    expect(() => json(`[${digits}7]`)).toThrow("column 2: the integer is longer than the limit of 10000 digits");
  });
});

describe("syntax errors", () => {
  test.each([
    ['{\n  "a": 1\n  "b": 2\n}', "line 3, column 3: expected ',' or '}', but found '\"'"],
    ['{\n  "a" 1\n}', "line 2, column 7: expected ':', but found '1'"],
    ["[\n  1}", "line 2, column 4: expected ',' or ']', but found '}'"],
    ["[1,\n]", "line 2, column 1: expected a value, but found ']'"],
    ['{\n"a": [1, 2', "line 2, column 11: expected ',' or ']', but it ends here"],
    ['[\n"abc', "line 2, column 5: expected a closing quote or an escape, but it ends here"],
    ['[\n"abc\n"]', "line 2, column 5: expected a closing quote or an escape, but found a line break"],
    ['[\n"C:\\users"]', "line 2, column 4: invalid escape"],
    ["{}\n\nand more", "line 3, column 1: expected nothing after the value, but found 'and'"],
    ["{\n'a': 1}", "line 2, column 1: expected a key in double quotes, but found a single quote"],
    ['[\n"😀é", NaN]', "line 2, column 7: expected a value, but found 'NaN'"],
    ["[\n007]", "line 2, column 1: expected a value, but found '007'"],
    ["[\n\u00a01]", "line 2, column 1: expected a value, but found U+00A0"],
    ["{\n12345678901234567890: 1}", "line 2, column 1: expected a key in double quotes"],
  ])("%j has the same position with any line endings and encoding", (text, message) => {
    const marked = `\ufeff${text.replaceAll("\n", "\r\n")}`;
    for (const bytes of [
      Buffer.from(text),
      Buffer.from(text.replaceAll("\n", "\r")),
      Buffer.from(marked),
      Buffer.from(marked, "utf16le"),
      Buffer.from(marked, "utf16le").swap16(),
    ])
      expect(() => parseJson(bytes)).toThrow(message);
  });

  test("bytes that are not text are reported with their line", () => {
    const start = '[\r\n"\ufffd é",\n"';
    expect(() => parseJson(Buffer.concat([Buffer.from(start), Buffer.of(0xe9, 0x22)]))).toThrow(
      "line 3 has the byte 0xE9",
    );
    expect(() => parseJson(Buffer.from(`\ufeff${start}\ud800"`, "utf16le"))).toThrow(/not in UTF-16LE.*line 3/);
  });

  test("in JSON Lines, empty lines count", () => {
    for (const end of ["\n", "\r\n", "\r"])
      expect(() => lines(["1", "", " ", '{"a" 1}', "2"].join(end))).toThrow("line 4, column 6: expected ':'");
  });

  test("a syntax error after a string of millions of characters is found", () => {
    expect(() => json(`["${"a".repeat(12e6)}",\n,]`)).toThrow("line 2, column 1");
  });
});

describe("nesting", () => {
  test.each(["[", '{"a":', '["]",', '{"}\\"":', "[[],", "[ "])("too many levels of %s are refused", level => {
    const deep = level.repeat(2 * MAX_JSON_DEPTH);
    const closed = `${deep}1${(level[0] === "[" ? "]" : "}").repeat(2 * MAX_JSON_DEPTH)}`;
    expect(() => json(closed)).toThrow("nested deeper than the limit of 100000 levels");
    expect(() => lines(`1\n${deep}`)).toThrow(/^line 2, .*limit of 100000 levels/);
  });

  test("the limit itself is allowed, and brackets in strings or siblings do not count", () => {
    const nested = (depth: number) => `${"[".repeat(depth)}9007199254740993${"]".repeat(depth)}`;
    let value = json(nested(MAX_JSON_DEPTH));
    for (let i = 0; i < MAX_JSON_DEPTH; i++) value = (value as unknown[])[0];
    expect(value).toBe(9007199254740993n);
    expect(() => json(nested(MAX_JSON_DEPTH + 1))).toThrow("line 1, column 100001");
    expect(json(`"${"[".repeat(2 * MAX_JSON_DEPTH)}"`)).toHaveLength(2 * MAX_JSON_DEPTH);
    expect(json(`[${'{"a":[]},'.repeat(2 * MAX_JSON_DEPTH)}1]`)).toHaveLength(2 * MAX_JSON_DEPTH + 1);
  });
});

test("JsonParser accepts the same inputs as JSON.parse, with the same values", async () => {
  const edit = fc.tuple(fc.nat(), fc.nat(2), fc.constantFrom("", ...'[]{},:"\\ \t\n\v01-+.eEun/\0é'));
  const outcome = (parse: () => unknown) => {
    try {
      return JSON.stringify(parse(), (_, part) => (typeof part === "bigint" ? Number(part) : part));
    } catch (error) {
      return (error as Error).name;
    }
  };
  await fc.assert(
    fc.property(fc.json({ stringUnit: "binary" }), fc.array(edit, { maxLength: 2 }), (valid, edits) => {
      const text = edits.reduce((text, [seed, removed, added]) => {
        const at = seed % (text.length + 1);
        return text.slice(0, at) + added + text.slice(at + removed);
      }, valid);
      // These may overflow, which only JSON.parse accepts.
      fc.pre(!/[eE]\+?\d{3}/.test(text));
      expect(outcome(() => new JsonParser(text, String).parse())).toBe(outcome(() => JSON.parse(text)));
    }),
    { numRuns: scaled(1000, 50_000) },
  );
});
