import { expect, test } from "bun:test";
import { decodeTextStream } from "../../src/base/text/text-file.ts";
import { type InputRecord, JsonRecordReader } from "../../src/formats/json-records.ts";
import fc from "../support/fast-check.ts";

async function* chunksOf(bytes: Uint8Array, size: number) {
  yield bytes.subarray(0, 4);
  for (let at = 4; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

async function read(input: string | Uint8Array, size = 1, path?: string): Promise<InputRecord[]> {
  const reader = new JsonRecordReader({ path });
  const records: InputRecord[] = [];
  for await (const text of decodeTextStream(chunksOf(Buffer.from(input), size))) records.push(...reader.read(text));
  return [...records, ...reader.read("", true)];
}

const ENCODINGS: ((text: string) => Buffer)[] = [
  text => Buffer.from(text),
  text => Buffer.from(`\ufeff${text}`),
  text => Buffer.from(`\ufeff${text}`, "utf16le"),
  text => Buffer.from(`\ufeff${text}`, "utf16le").swap16(),
];

test("records and their lines don't depend on the layout, encoding, line endings or chunks", async () => {
  const text = fc.string({ unit: fc.constantFrom(...'[]{},"\\ \né😀a') });
  const records = fc.array(fc.record({ text, more: fc.jsonValue({ maxDepth: 2 }) }), { maxLength: 5 });
  const choices = fc.tuple(
    fc.constantFrom(...ENCODINGS),
    fc.constantFrom("\n", "\r\n", "\r"),
    fc.integer({ min: 1, max: 40 }),
  );
  await fc.assert(
    fc.property(records, choices, async (records, [encoded, lineEnd, size]) => {
      // Large doubles print as integers, which are read as BigInts.
      const isLarge = (part: unknown) => typeof part === "number" && Math.abs(part) > 2 ** 53;
      const values: unknown[] = JSON.parse(JSON.stringify(records, (_, part) => (isLarge(part) ? 0 : part)));
      const from = (text: string, path?: string) => read(encoded(text.replaceAll("\n", lineEnd)), size, path);
      const lines = values.map(value => JSON.stringify(value));
      expect(await from(lines.join("\n\n"))).toEqual(
        values.map((value, i) => ({ value, index: undefined, line: 2 * i + 1 })),
      );
      expect(await from(` \n[\n${lines.join(",\n")}]\n`)).toEqual(
        values.map((value, index) => ({ value, index, line: index + 3 })),
      );
      for (const indent of [0, 2]) {
        const json = (value: unknown) => JSON.stringify(value, null, indent);
        for (const [text, path] of [
          [json(values)],
          [values.map(json).join("")],
          [values.map(value => json([value])).join("\n")],
          [json({ before: values, "a.b": [values, { c: values }], after: 1 }), "a.b.1.c"],
          [[{ data: [] }, { data: values }].map(json).join("\n"), "data"],
        ])
          expect((await from(text!, path)).map(({ value }) => value)).toEqual(values);
      }
    }),
  );
});

test("an array on or beside the path is accepted exactly if it is valid JSON", async () => {
  // The parts cannot spell a path again: it must occur once in a value, and may recur in a concatenated one.
  const parts = fc.array(fc.constantFrom(...'[]{},:"\\ \n1', '"c"', "{}"), { maxLength: 8 });
  await fc.assert(
    fc.property(parts, async parts => {
      const text = `{"a":[${parts.join("")}]}`;
      const parsed = await Promise.try(JSON.parse, text).catch(() => undefined);
      for (const [input, path] of [
        [text, "a"],
        [`${text.slice(0, -1)},"b":[]}`, "b"],
      ] as const) {
        const records = await read(input, 1, path).catch(() => undefined);
        expect(records?.map(({ value }) => value)).toEqual(parsed && (parsed[path] ?? []));
      }
    }),
    { numRuns: 2000 },
  );
});

test("large integers are exact, and concatenated files may each have a byte-order mark", async () => {
  expect((await read('{"id":9007199254740993}\n\ufeff{"id":1}')).map(({ value }) => value)).toEqual([
    { id: 9007199254740993n },
    { id: 1 },
  ]);
  expect((await read("[9007199254740993]"))[0]!.value).toBe(9007199254740993n);
});

test.each([
  ['{"a":1}\r\n{"a":2\r\n{"a":3}', "line 2, column 7: expected ',' or '}', but it ends here"],
  ['\n  {"a":x}', "line 2, column 8: expected a value, but found 'x'"],
  ['{\n  "a": 1\n}\n{\n  "a": ', "line 5, column 7: expected a value, but it ends here"],
  ['[{"a":1},{"a":x}]', "index 1, line 1, column 15: expected a value"],
  ['[\n{"a":"b},\n{"a":"c"}]', "index 0, line 2, column 10: expected a closing quote"],
  ['[\n{"a":1},\n]', "index 1, line 3, column 1: expected a value, but found ']'"],
  ['[\n{"a":1},\n{"a":2}\n', "index 1, line 4, column 1: expected ',' or ']', but the input ends"],
  ["[1]\n]", "line 2, column 1: expected a value, but found ']'"],
  [Buffer.from('{}\r\n{}\r{"a":"é"}\n{}', "latin1"), "it is not in UTF-8: save it as UTF-8 (line 3 has the byte 0xE9)"],
  [Buffer.from('{"a":1}\n"é').subarray(0, -1), "line 2 has the byte 0xC3"],
])("the error for %j says where it is", async (input, message) => {
  for (const size of [1, 100]) await expect(read(input, size)).rejects.toThrow(message);
});

test.each([
  ['{"a":{"c":[],"d":1}}', 'line 1: the path "a.b" does not exist: the object has no field "b"; it has "c", "d"'],
  [
    '{"a":{"b":[]}}\n{"error":1}',
    'line 2: the path "a.b" does not exist: the object has no field "a.b"; it has "error"',
  ],
  ['{"a":{\n"b":{}}}', 'line 2: the path "a.b" is not an array of records, but an object'],
  ['{"a":{"b":null}}', "is not an array of records"],
  ['{"a":{"b":[]},"a.b":[]}', "occurs twice"],
  ['{"a":{"b":[1]},', "expected a key in double quotes, but the input ends"],
  [`{"a":{"b":[1]},"c":["${"x".repeat(2 ** 20)}`, "the value from line 1 lacks a quote or a bracket"],
])("the error for a path says what is there instead (%#)", async (input, message) => {
  await expect(read(input, 65_536, "a.b")).rejects.toThrow(message);
});

test("a record arrives before the rest is read", () => {
  for (const [start, path] of [['{"a":1}\n'], ['{\n"a":1}'], ['[{"a":1},'], ['{"data":[{"a":1}', "data"]])
    expect([...new JsonRecordReader({ path }).read(start!)]).toMatchObject([{ value: { a: 1 } }]);
});
