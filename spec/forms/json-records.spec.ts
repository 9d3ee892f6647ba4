import { expect, test } from "bun:test";
import { decodeTextStream } from "../../src/base/text-file.ts";
import { readRecords } from "../../src/forms/json-records.ts";
import fc from "../support/fast-check.ts";

async function* chunksOf(bytes: Uint8Array, size: number) {
  yield bytes.subarray(0, 4);
  for (let at = 4; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

const read = (input: string | Uint8Array, size = 1) =>
  Array.fromAsync(readRecords(decodeTextStream(chunksOf(Buffer.from(input), size))));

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
    fc.asyncProperty(records, choices, async (records, [encoded, lineEnd, size]) => {
      // Large doubles print as integers, which are read as BigInts.
      const isLarge = (part: unknown) => typeof part === "number" && Math.abs(part) > 2 ** 53;
      const values: unknown[] = JSON.parse(JSON.stringify(records, (_, part) => (isLarge(part) ? 0 : part)));
      const from = (text: string) => read(encoded(text.replaceAll("\n", lineEnd)), size);
      const lines = values.map(value => JSON.stringify(value));
      expect(await from(lines.join("\n\n"))).toEqual(
        values.map((value, i) => ({ value, index: undefined, line: 2 * i + 1 })),
      );
      expect(await from(` \n[\n${lines.join(",\n")}]\n`)).toEqual(
        values.map((value, index) => ({ value, index, line: index + 3 })),
      );
      for (const indent of [0, 2])
        expect((await from(JSON.stringify(values, null, indent))).map(({ value }) => value)).toEqual(values);
    }),
  );
});

test("an array is accepted exactly if it is valid JSON", async () => {
  const parts = fc.array(fc.constantFrom(...'[]{},:"\\ \n1', '"a"', "{}"), { maxLength: 8 });
  await fc.assert(
    fc.asyncProperty(parts, async parts => {
      const text = `[${parts.join("")}]`;
      const values = read(text).then(records => records.map(({ value }) => value));
      const nameOf = (error: Error) => error.name;
      expect(await values.catch(nameOf)).toEqual(await Promise.try(JSON.parse, text).catch(nameOf));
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
  ['{\n  "a": 1\n}', "line 1: an object spans several lines"],
  ['[{"a":1},{"a":x}]', "index 1, line 1, column 15: expected a value"],
  ['[\n{"a":"b},\n{"a":"c"}]', "index 0, line 2, column 10: expected a closing quote"],
  ['[\n{"a":1},\n]', "index 1, line 3, column 1: expected a value, but found ']'"],
  ['[\n{"a":1},\n{"a":2}\n', "index 1, line 3: expected ',' or ']' after this record, but the input ends"],
  ["[1]\n[2]", "line 2: expected nothing after the array"],
  [Buffer.from('{"a":"é"}', "latin1"), "it is not in UTF-8"],
  [Buffer.from('{"a":1}\n"é').subarray(0, -1), "it is not in UTF-8"],
])("the error for %j says where it is", async (input, message) => {
  for (const size of [1, 100]) await expect(read(input, size)).rejects.toThrow(message);
});

test.each(['{"a":1}\n', '[{"a":1},'])("a record of %j arrives before the rest is read", async start => {
  async function* texts() {
    yield start;
    throw new Error("read too far");
  }
  expect((await readRecords(texts()).next()).value.value).toEqual({ a: 1 });
});
