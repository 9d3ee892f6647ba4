import { beforeAll, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import * as flechette from "@uwdata/flechette";
import { readable } from "../../src/cli/shared/readable.ts";
import { decode, encode } from "../../src/codec/index.ts";
import { treeLines } from "../../src/codec/inspect/print-tree.ts";
import { readTree } from "../../src/codec/inspect/tree.ts";
import { fromArrow, loadArrow } from "../../src/formats/arrow.ts";
import { parseJson } from "../../src/formats/parse-json.ts";
import { decimalOf, timestampOf } from "../../src/formats/scalars.ts";
import { toJson } from "../../src/formats/to-json.ts";
import { isJson, writeJson } from "../../src/formats/write-json.ts";
import type { EncodedValue } from "../../src/object/item.ts";
import { previewOf } from "../../src/server/preview/preview.ts";
import type { PreviewNode } from "../../src/server/preview/types.ts";
import { Tensor } from "../../src/tensor/index.ts";
import { Currency, format, Money, PaymentError } from "../compat/shop/src/money.ts";
import fc from "../support/fast-check.ts";

beforeAll(loadArrow);

const tableIn = (file: string) => fromArrow(readFileSync(join(import.meta.dir, "output", file)));
const preview = (value: unknown) =>
  previewOf({ inband: encode(value), buffers: [], references: [] } as unknown as EncodedValue);

/** The cells of each line of a table on the terminal, without the row number. */
const cellsOf = (text: string) =>
  text
    .split("\n")
    .filter(line => line.includes("│"))
    .map(line => Array.from(line.split("│").slice(2, -1), cell => cell.trim()));

const NINES = `${"9".repeat(38)}.${"9".repeat(38)}`;
const STRUCT = '{"a":0,"a_2":1,"a_1":2,"__proto__":3,"0":4}';
const STRUCT_TEXT = "{a: 0, a: 1, a_1: 2, __proto__: 3, 0: 4}";
const nulls = (text: string) => text.replace(/(?<=: ?)\d/g, "null");

/**
 * The three cells of each column in every-type.arrows, which pyarrow wrote in two batches: in JSON, and as text if that differs by more
 * than the quotes around a string.
 */
const COLUMNS: Record<string, readonly [json: string, text?: string]> = {
  null: ["null|null|null"],
  bool: ["true|false|null"],
  int8: ["-128|127|null"],
  uint32: ["0|4294967295|null"],
  int64: ['"-9223372036854775808"|9007199254740991|null'],
  uint64: ['"18446744073709551615"|"9007199254740992"|null'],
  float16: ['-0.0|5.960464477539063e-8|"Infinity"', "-0|5.960464477539063e-8|Infinity"],
  float32: ['0.10000000149011612|"NaN"|null'],
  float64: ['"-Infinity"|1.152921504606847e+18|-0.0', "-Infinity|1.152921504606847e+18|-0"],
  decimal32: ["2.53|-0.05|null"],
  decimal64: ["0.999999999999999999|-0.000000000000000001|null"],
  decimal128: ["12345678901234567.89|-2.50|null"],
  decimal256: [`${NINES}|-${NINES}|null`],
  negativeScale: ["-123000|0|null"],
  date32: ['"1969-12-31T00:00:00.000Z"|"+5881580-07-11T00:00:00.000Z"|null', "1969-12-31|+5881580-07-11|null"],
  date64: ['"1970-01-02T00:00:00.000Z"|"-000001-12-31T00:00:00.000Z"|null', "1970-01-02|-000001-12-31|null"],
  time32: ["0|86399|null", "00:00:00.000|23:59:59.000|null"],
  time64: ["1|86399999999999|null", "00:00:00.000000001|23:59:59.999999999|null"],
  seconds: ['"+292277026596-12-04T15:30:07.000Z"|"-292277022657-01-27T08:29:52.000Z"|null'],
  millis: ['"1970-01-01T00:00:00.000Z"|"+010000-01-01T00:00:00.000Z"|null'],
  micros: ['"2024-12-31T23:59:59.999999"|"9999-12-31T23:59:59.999999"|null'],
  nanos: ['"1969-12-31T23:59:59.999999999Z"|"2262-04-11T23:47:16.854775807Z"|"1970-01-01T00:00:00.001Z"'],
  duration: ['"9223372036854775807"|-1500|null', "9223372036854775807 ns|-1500 ns|null"],
  interval: [
    '[0,0,"10800000000000000"]|[-1,2,-3]|null',
    "0 months 0 days 10800000000000000 ns|-1 months 2 days -3 ns|null",
  ],
  utf8: ['"\ufeffa"|"null"|null', '"\ufeffa"|"null"|null'],
  largeUtf8: ['"é"|""|null'],
  utf8View: ['"short"|"longer than twelve bytes"|null'],
  binary: ["[0,255]|[]|null", "0x00ff|0x|null"],
  largeBinary: ["[97]|[98]|null", "0x61|0x62|null"],
  binaryView: ["[97]|[0,1,2,3,4,5,6,7,8,9,10,11,12]|null", "0x61|0x000102030405060708090a0b0c|null"],
  fixedBinary: ["[97,98]|[99,100]|null", "0x6162|0x6364|null"],
  list: ["[2.53,null]|[]|null", "[2.53, null]|[]|null"],
  largeList: ['[["9223372036854775807"],null]|[[]]|null', "[[9223372036854775807], null]|[[]]|null"],
  listView: ["[2,3]|[1,2]|null", "[2, 3]|[1, 2]|null"],
  largeListView: ['["a"]|[null]|null', '["a"]|[null]|null'],
  fixedList: ["[1,null]|null|[3,4]", "[1, null]|null|[3, 4]"],
  map: ['[["a",1],["a",null]]|[]|null', '[["a", 1], ["a", null]]|[]|null'],
  mapOfTimes: [
    '[["1970-01-01T00:00:00.000000001",true],["1970-01-01T00:00:00.000000002",false]]|[]|null',
    "[[1970-01-01T00:00:00.000000001, true], [1970-01-01T00:00:00.000000002, false]]|[]|null",
  ],
  struct: [`${STRUCT}|${nulls(STRUCT)}|null`, `${STRUCT_TEXT}|${nulls(STRUCT_TEXT)}|null`],
  sparseUnion: ['1|"b"|null'],
  denseUnion: ['"a"|2.53|null'],
  runEnd: ["0.10|0.10|null"],
  dictionary: ['"b"|null|null'],
  dictionaryOfNanos: ['"2262-04-11T23:47:16.854775807Z"|"1969-12-31T23:59:59.999999999Z"|null'],
  dictionaryOfSeconds: ['"-292277022657-01-27T08:29:52.000Z"|"+292277026596-12-04T15:30:07.000Z"|null'],
  dictionaryOfInterval: [
    '[-1,2,-3]|[0,0,"10800000000000000"]|null',
    "-1 months 2 days -3 ns|0 months 0 days 10800000000000000 ns|null",
  ],
  dictionaryOfDecimal128: ["-2.50|12345678901234567.89|null"],
  dictionaryOfList: ["[]|[2.53,null]|null", "[]|[2.53, null]|null"],
  dictionaryOfStruct: [`${nulls(STRUCT)}|${STRUCT}|null`, `${nulls(STRUCT_TEXT)}|${STRUCT_TEXT}|null`],
};

describe("a table", () => {
  test("is exact forevery type in JSON, on the terminal and on the page", () => {
    const parsed = tableIn("every-type.arrows");
    expect(parsed.names).toEqual(Object.keys(COLUMNS));
    for (const table of [parsed, decode(encode(parsed)) as flechette.Table]) {
      for (const [name, [json, text = json.replaceAll('"', "")]] of Object.entries(COLUMNS)) {
        const column = table.select([name]);
        const rows = json.split("|").map(cell => `{"${name}":${cell}}`);
        expect(toJson(column)).toBe(`[${rows.join(",")}]`);
        const cells = text.split("|").map(cell => [cell]);
        expect(cellsOf(readable(column, 8))).toEqual([[name], ...cells]);
        expect(preview(column)).toMatchObject({ columns: [name], cells });
      }
    }
  });

  test("shows the intervals that pyarrow cannot write", () => {
    const { interval, IntervalUnit, tableFromArrays } = flechette;
    const types = { months: interval(IntervalUnit.YEAR_MONTH), days: interval(IntervalUnit.DAY_TIME) };
    const table = tableFromArrays({ months: [-14, null], days: [Int32Array.of(-1, 2), null] }, { types });
    expect(toJson(table)).toBe('[{"months":-14,"days":[-1,2]},{"months":null,"days":null}]');
    expect(cellsOf(readable(table, 8))[1]).toEqual(["-14 months", "-1 days 2 ms"]);
  });

  test("keeps repeated and unusual column names in their order, also inside another value", () => {
    const table = tableIn("join.arrows").selectAt([0, 1, 2, 3, 1, 0], ["id", "__proto__", "id", "7", "id_1", "id"]);
    expect(toJson({ table })).toBe('{"table":[{"id":1,"__proto__":"x","id_2":1,"7":"y","id_1":"x","id_3":1}]}');
    const [names, cells] = [table.names.map(String), ["1", "x", "1", "y", "x", "1"]];
    expect(cellsOf(readable(new Map([["a", [table]]]), 8))).toEqual([names, cells]);
    const parts = names.map((key, i) => ({ key, text: cells[i] }));
    expect(preview({ table })).toMatchObject({ root: { parts: [{ type: "table, 1", parts: [{ parts }] }] } });
  });

  test("is marked where it is truncated", () => {
    const table = flechette.tableFromArrays({ list: Array.from({ length: 25 }, () => new Int32Array(2000)) });
    const shown = readable(table, 8);
    expect(shown).toEndWith("… and 5 more rows");
    expect(cellsOf(shown)[1]![0]).toBe(`[${"0, ".repeat(333)}…`);
    expect(() => toJson(table, { maxValues: 10_000 })).toThrow("too many parts");
  });

  test("with an offset outside of its buffer is refused", () => {
    for (const name of ["utf8", "list", "denseUnion"]) {
      const table = tableIn("every-type.arrows").select([name]);
      (table.getChildAt(0).data[0]!.offsets as Int32Array)[1] = 1000;
      expect(() => toJson(table)).toThrow("table is damaged");
    }
  });
});

test("timestamps agree with Date and Temporal", async () => {
  const limit = 8_640_000_000_000_000_000_000n;
  await fc.assert(
    fc.property(fc.bigInt(-limit, limit), ns => {
      expect(Temporal.Instant.from(timestampOf(ns, 3, true).text).epochNanoseconds).toBe(ns);
      const ms = ns / 1_000_000n;
      expect(timestampOf(ms, 1, true).text).toBe(new Date(Number(ms)).toISOString());
    }),
  );
});

test("a decimal can have any scale", () => {
  const texts = [-3, 0, 5, 2 ** 31 - 1, -(2 ** 31)].map(scale => decimalOf(-123n, scale).json);
  expect(texts).toEqual(["-123000", "-123", "-0.00123", "-123e-2147483647", "-123e2147483648"]);
});

describe("JSON", () => {
  test("keeps the digits of large integers, and distinguishes large doubles from them", () => {
    const value = { id: 1234567890123456789n, list: [-(2n ** 70n), 2 ** 60, -1e21, 1e16, 10n ** 16n, 2 ** 53 - 1, -0] };
    const text =
      '{"id":1234567890123456789,"list":[-1180591620717411303424,1.152921504606847e+18,-1e+21,1e+16,10000000000000000,9007199254740991,-0.0]}';
    expect([isJson(value), writeJson(value), toJson(value)]).toEqual([true, text, text]);
    expect(parseJson(Buffer.from(text))).toStrictEqual(value);
    expect(isJson(-(10n ** 10_000n))).toBe(false);
    expect([isJson([2n]), toJson([2n])]).toEqual([false, "[2]"]);
  });

  test("is exact only for arrays without holes or properties, at any length", () => {
    for (const length of [2, 1000]) {
      const numbers = () => Array.from({ length }, (_, i) => i / 2);
      const holey = numbers();
      delete holey[1];
      expect([numbers(), Object.freeze(numbers()), { a: undefined, b: numbers() }].every(isJson)).toBe(true);
      const named = [numbers(), [...holey], holey.slice()].map(array => Object.assign(array, { unit: "m" }));
      const odd = [undefined, Number.NaN, Infinity, Symbol.iterator].map(last => [...numbers(), last]);
      const tagged = Object.assign(numbers(), { [Symbol.for("unit")]: "m" });
      for (const value of [holey, tagged, ...named, ...odd.slice(0, 3)])
        expect(() => toJson({ value }, { isLossless: true })).toThrow("JSON");
      for (const value of [holey, tagged, ...named, ...odd])
        expect([isJson(value), isJson({ value })]).toEqual([false, false]);
    }
  });

  test("of plain values is formatted like JSON.stringify", async () => {
    await fc.assert(
      fc.property(fc.jsonValue(), fc.constantFrom(0, 2), (json, indent) => {
        const value = JSON.parse(JSON.stringify(json), (_, part) =>
          typeof part === "number" ? part % 1e9 || 1 : part,
        );
        expect(toJson(value, { indent, maxValues: 1e6 })).toBe(JSON.stringify(value, null, indent));
      }),
    );
  });

  test("of other values loses nothing silently", () => {
    const date = new Date(0);
    const map = (...keys: unknown[]) => new Map(keys.map((key, i) => [key, i]));
    const cause = Object.assign(new Error("a"), { code: 1 });
    cause.cause = cause;
    for (const [value, json] of [
      [map(date, date.toISOString()), `[["${date.toISOString()}",0],["${date.toISOString()}",1]]`],
      [map(2n ** 64n, "18446744073709551616"), '[[18446744073709551616,0],["18446744073709551616",1]]'],
      [map("b", "1", "__proto__", 2n ** 64n), '{"b":0,"1":1,"__proto__":2,"18446744073709551616":3}'],
      [[Object(2n), Object(1.5), Object("ab"), Object(false)], '[2,1.5,"ab",false]'],
      [Temporal.Instant.fromEpochNanoseconds(1n), '"1970-01-01T00:00:00.000000001Z"'],
      [new Tensor(BigInt64Array.of(1n, 2n, 3n, 2n ** 60n), [2, 2]).transpose(), '[[1,3],[2,"1152921504606846976"]]'],
      [Float16Array.of(-0, Number.NaN, 0.5), "[-0.0,null,0.5]"],
      [[undefined, new Date(Number.NaN), { a: undefined }], "[null,null,{}]"],
      [new File(["abc"], "a.png", { type: "image/png" }), '{"name":"a.png","type":"image/png","size":3}'],
      [
        new AggregateError([1], "b", { cause }),
        '{"name":"AggregateError","message":"b","cause":{"name":"Error","message":"a","code":1},"errors":[1]}',
      ],
    ] as const)
      expect(toJson(value)).toBe(json);
    expect(() => toJson(new Tensor(new Int8Array(0), [2 ** 31, 0]), { maxValues: 10 })).toThrow("too many parts");
  });
});

describe("human-readable values", () => {
  const strided = new Tensor(
    Int32Array.from({ length: 3000 }, (_, i) => i),
    [2, 1500],
  ).transpose();
  const instant = Temporal.Instant.fromEpochNanoseconds(1n);

  test("on the terminal", () => {
    const shown = readable({ constructor: 1, zero: Float64Array.of(-0), big: Object(2n ** 64n), instant }, 8);
    for (const part of ["constructor: 1", "[ -0 ]", "18446744073709551616n", "1970-01-01T00:00:00.000000001Z"])
      expect(shown).toContain(part);
    expect(readable(strided, 8)).toMatch(/^int32 \[1500, 2\]\n\[\s+0,\s+1500,\s+1,[^…]+… and 2000 more elements$/);
    expect(cellsOf(readable([{ a: "null", b: -0 }, { a: null }], 8)).slice(1)).toEqual([
      ['"null"', "-0"],
      ["null", ""],
    ]);
    expect(Object.getOwnPropertySymbols(Object.prototype)).toEqual([]);
  });

  test("on the page", () => {
    const { first } = preview(strided) as { first: string[] };
    expect(first.slice(0, 4)).toEqual(["0", "1500", "1", "1501"]);
    expect(preview(Float32Array.of(0.1, -0, 1000.00006, 10.0000105))).toMatchObject({
      first: ["0.1", "-0", "1000.00006", "10.0000105"],
    });
    const texts = ["-0", "18446744073709551616", `${instant}`, "int32 [2, 2]: 0, 1500, 1, 1501"];
    expect(preview([-0, 2n ** 64n, instant, strided.slice([0, 2])])).toMatchObject({
      root: { parts: texts.map(text => ({ text })) },
    });
  });

  test("in the tree of a message", () => {
    const lines = (message: Uint8Array) => [...treeLines(readTree(message, { depth: 2, items: 5 }))].join("\n");
    expect(lines(encode({ id: 1234567890123456789n }))).toContain(".id bigint 1234567890123456789:");
    expect(lines(Uint8Array.fromHex("cfffffffffffffffff"))).toContain("bigint 18446744073709551615:");
    expect(lines(Uint8Array.fromHex("d38000000000000001"))).toContain("bigint -9223372036854775807:");
  });
});

describe("values whose classes are not looked up show their names", () => {
  const error = new PaymentError(new Money(1));
  error.stack = `RangeError: declined\n    at pay (${import.meta.path}:1:1)`;
  const messageOf = (value: unknown) => encode(value, { automaticNames: true });
  const EUR = "currency: Currency { code: EUR }";

  function lineOf({ type, text, parts }: PreviewNode): string {
    if (parts === undefined) return type === "function" ? `${text}()` : text!;
    return `${type} { ${parts.map(part => `${part.key}: ${lineOf(part)}`).join(", ")} }`;
  }

  test.each<[string, unknown, string, string]>([
    [
      "an instance",
      new Money(7),
      `Money { cents: 7, ${EUR} }`,
      "Money { cents: 7, currency: Currency { code: 'EUR' } }",
    ],
    ["a constant", Currency.USD, "Currency { code: USD }", "Currency { code: 'USD' }"],
    ["a function", { format }, "object, 1 { format: format() }", "{ format: [Function: format] }"],
    ["a key", new Map([[Currency.USD, 1]]), "Map, 1 { Currency { code: USD }: 1 }", "Currency { code: 'USD' } => 1"],
    [
      "a key with an error",
      new Map([[[1, error], 2]]),
      "Map, 1 { array, 2 { 0: 1, 1: PaymentError }: 2 }",
      "PaymentError",
    ],
    [
      "an error",
      error,
      `PaymentError { message: declined, missing: Money { cents: 1, ${EUR} }, stack: ${error.stack} }`,
      "missing: Money { cents: 1",
    ],
  ])("%s", (_, value, onPage, onTerminal) => {
    const inband = messageOf(value);
    const { root } = previewOf({ inband, buffers: [], references: [] } as unknown as EncodedValue) as {
      root: PreviewNode;
    };
    expect(lineOf(root)).toBe(onPage);
    const shown = readable(decode(inband, { unknown: "keep" }), 8);
    expect(shown).toContain(onTerminal);
    if (value === error) expect(shown).toStartWith("PaymentError");
  });
});
