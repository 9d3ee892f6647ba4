import { expect, test } from "bun:test";
import { gzipSync } from "node:zlib";
import { chunksIn, openInput } from "../../src/formats/chunks.ts";
import { columnTypesOf } from "../../src/formats/csv-columns.ts";
import { type CollectionRequest, readCollection } from "../../src/formats/read-collection.ts";
import fc from "../support/fast-check.ts";

type Request = Partial<CollectionRequest>;

async function readWithWarning(input: string | Uint8Array, request: Request) {
  return await readCollection(await openInput(chunksIn(Buffer.from(input))), {
    as: "list",
    key: undefined,
    path: undefined,
    sorted: false,
    format: "csv",
    source: "input",
    option: name => `--${name}`,
    howToRead: format => `use ${format}`,
    howToConvert: () => "convert it",
    ...request,
  });
}

async function read(input: string | Uint8Array, request: Request = {}): Promise<unknown[]> {
  return [...((await readWithWarning(input, request)).value as Iterable<unknown>)];
}

const typed = (list: string): Request => ({ columns: columnTypesOf([list]) });
const CLEAN = 'id,name,price\n00123,"é\nb",2.5\n1e5,5" nail,\n';

test.each<[string, string | Uint8Array]>([
  ["commas", CLEAN],
  ["semicolons and decimal commas", CLEAN.replaceAll(",", ";").replace(".", ",")],
  ["tabs in UTF-16", Buffer.from(`\ufeff${CLEAN.replaceAll(",", "\t")}`, "utf16le")],
  ["a byte-order mark and CRLF", `\ufeff${CLEAN.replaceAll("\n", "\r\n")}`],
  ["no last line break", CLEAN.trimEnd()],
  ["spaces after commas", CLEAN.replaceAll(",", ", ")],
  ["empty rows", `\n,,\n${CLEAN} \n""\n,,\n`],
  ["empty columns", ',id,name,price,,\n,00123,"é\nb",2.5,,\n,1e5,5" nail,,,\n'],
  ["a title", `Prices, 2024\n"In\neuros",,\n\n${CLEAN}`],
  ["a declared delimiter", `sep=:\n${CLEAN.replaceAll(",", ":")}`],
  ["gzip", gzipSync(CLEAN)],
])("CSV with %s gives the same records", async (_, input) => {
  expect(await read(input, typed("price:number"))).toEqual([
    { id: "00123", name: "é\nb", price: 2.5 },
    { id: "1e5", name: '5" nail', price: null },
  ]);
});

test("any cells read back unchanged, with every delimiter", async () => {
  const cell = fc.string({ unit: fc.constantFrom(...'x😀 ",;|\t\n') });
  await fc.assert(
    fc.asyncProperty(fc.array(fc.tuple(cell, cell)), fc.constantFrom(...",;|\t"), async (pairs, delimiter) => {
      const quote = (text: string) =>
        /["\n]/.test(text) || text.includes(delimiter) ? `"${text.replaceAll('"', '""')}"` : text;
      const rows = [["a", "id", "__proto__"], ...pairs.map(([a, b]) => [a, "1", b])];
      const records = await read(rows.map(row => row.map(quote).join(delimiter)).join("\n"));
      expect(records.map(record => Object.values(record as object))).toEqual(rows.slice(1));
    }),
  );
});

test("rows and lines may span chunks, and keep their numbers", async () => {
  const long = "é".repeat(50_000);
  const csv = `a,n\r\n${`"""${long}\r\n",1\r\n`.repeat(2)}`;
  expect(await read(csv)).toEqual(Array(2).fill({ a: `"${long}\n`, n: "1" }));
  await expect(read(`${csv}\r\nb,c`, typed("n:number"))).rejects.toThrow('line 7, column "n": "c" is not a number');
  expect(await read(`\ufeff007\r\n \n${long}\r"a", b `, { format: "lines" })).toEqual(["007", long, '"a", b']);
});

test.each<[string, string[], unknown[]]>([
  ["number", ["007", " -1e3 ", "9007199254740993", " "], [7, -1000, 9007199254740993n, null]],
  ["number", ["1,234", "0,5", "2,345"], [1.234, 0.5, 2.345]],
  ["decimal", ["1,234"], [1.234]],
  ["boolean", ["TRUE", "no", "1", ""], [true, false, true, null]],
])("a %s column converts %j", async (type, cells, values) => {
  const csv = `k;a, b:c\n${cells.map(cell => `x;${cell}\n`).join("")}`;
  expect(await read(csv, typed(`k:string, a, b:c:${type}`))).toEqual(values.map(v => ({ k: "x", "a, b:c": v })));
});

test.each<[string, string | Uint8Array, Request]>([
  ['line 2, column "n": "1.234" is ambiguous', "k;n\na;1.234\nb;5", typed("n:number")],
  ['line 2, column "n": "1,234" is ambiguous', 'k,n\na,"1,234"', typed("n:number")],
  ['line 3, column "n": "1,5" is ambiguous', "k;n\na;1.234\nb;1,5", typed("n:number")],
  ["thousands separators", "k;n\na;1.234,5", typed("n:number")],
  ['"0x10" is not a number', "n\n0x10", typed("n:number")],
  ['"1e999" is not a number', "n\n1e999", typed("n:number")],
  ['"2" is not a boolean', "n\n2", typed("n:boolean")],
  ['no column "n"; it has "a", "b"', "a,b\nn,1\n2,3", typed("n:string")],
  ['line 1: the column name "a" is repeated', "a,a\n1,2", {}],
  ["line 3: the header is repeated", "a,b\n1,2\n\ufeffa,b", {}],
  ["line 3: the header is repeated", '"a","b"\n1,2\n\ufeff"a","b"', {}],
  ["line 3: the header names 2 columns, the row has 1", "a,b\n1,2\n3", {}],
  ["line 2: the header names 2 columns, the row has 3", "a,b\n1,2,3", {}],
  ["line 1 is a title", "Report\na;b\n1;2", {}],
  ["line 1 is a title", "Report,,\na,b,c\n1,2,3", {}],
  ["line 2: a quoted cell is not closed", 'a,b\n1,"x\n2,y\n', {}],
  ["line 2: a quoted cell is not closed", 'a,b\n1,"x\n2,"y"\n', {}],
  ["save it as UTF-8 (line 2 has the byte 0xE9)", Buffer.from("a\né\n", "latin1"), {}],
  ["UTF-16 without a byte-order mark", Buffer.from("a.com\n", "utf16le"), { format: "lines" }],
  ["a Parquet file", "PAR1\x15\x04\0PAR1", {}],
  ["starts with a JSON value", '{"a":1,"b":2}\n', {}],
  ["a set needs one column", "a,b\n1,2", { as: "set" }],
])("the error names the cause: %s (%#)", async (message, input, request) => {
  await expect(read(input, request)).rejects.toThrow(message);
});

test("one column makes a set, with a warning if it lacks a header, and two make a map", async () => {
  expect(await read("n\n1.234\n", { as: "set", ...typed("n:number") })).toEqual([1.234]);
  expect((await readWithWarning("a.com\nb.com\n", { as: "set" })).warning).toContain("read as the header");
  expect(await read("k,v\na,b\n", { as: "map" })).toEqual([["a", "b"]]);
});

test("a single column has decimal commas and empty cells, and an unnamed one can be named by position", async () => {
  expect(await read('n\n2,5\n""\n\n3\n', typed("n:number"))).toEqual([{ n: 2.5 }, { n: null }, { n: 3 }]);
  expect(await read(",n\n0,a\n", { as: "map", key: "_1", ...typed("_1:number") })).toEqual([[0, { _1: 0, n: "a" }]]);
});

test.each([
  ["line 1 is a title", "Report,,2026-01-01\nid,n,p\n1,a,2\n"],
  ["line 2 has a quoted cell with tabs", 'id\tn\n1\t"open\n2\tb\n3\t12"\n'],
])("a file that may have been misread causes a warning: %s", async (warning, input) => {
  expect((await readWithWarning(input, {})).warning).toContain(warning);
});

test("JSON in a file named .csv is still read as JSON", async () => {
  const request = { format: undefined, hasCsvExtension: true };
  expect([await read('{"a":1}', request), await read("1\n2\n", request)]).toEqual([[{ a: 1 }], [1, 2]]);
});
