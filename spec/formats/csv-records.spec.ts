import { expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { SharedMap } from "../../src/collections/index.ts";
import type { Chunks } from "../../src/formats/chunks.ts";
import { RowReader } from "../../src/formats/csv-rows.ts";
import fc from "../support/fast-check.ts";
import { type Request, read, readValue } from "./read-csv.ts";

const Papa = require("papaparse") as { parse(text: string, options: object): { data: unknown[] } };

const typed = (list: string): Request => ({ columns: [list] });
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
    fc.property(fc.array(fc.tuple(cell, cell)), fc.constantFrom(...",;|\t"), async (pairs, delimiter) => {
      const quote = (text: string) =>
        /["\n]/.test(text) || text.includes(delimiter) ? `"${text.replaceAll('"', '""')}"` : text;
      const rows = [["a", "id", "__proto__"], ...pairs.map(([a, b]) => [a, "1", b])];
      const text = rows.map(row => row.map(quote).join(delimiter)).join("\n");
      const records = await read(text).catch(({ message }) => {
        expect(message).toContain("spans lines that look like rows");
        return read(text, { quotes: true });
      });
      expect(records.map(record => Object.values(record as object))).toEqual(rows.slice(1));
    }),
  );
});

test("rows and lines may span chunks, and keep their numbers", async () => {
  const long = "é".repeat(50_000);
  const csv = `a,n\r\n${`"""${long}\r\n",1\r\n`.repeat(2)}`;
  expect(await read(csv)).toEqual(Array(2).fill({ a: `"${long}\n`, n: "1" }));
  await expect(read(`${csv}\r\nb,1\nb,2\nb,c`, typed("n:number"))).rejects.toThrow(
    'line 9, column "n": "c" is not a number',
  );
  expect(await read(`\ufeff007\r\n \n${long}\r"a", b `, { format: "lines" })).toEqual(["007", long, '"a", b']);
});

test.each<[string, string[], unknown[]]>([
  ["number", ["007", " -1e3 ", "9007199254740993", " "], [7, -1000, 9007199254740993n, null]],
  ["number", ["1,234", "0,5", "2,345"], [1.234, 0.5, 2.345]],
  ["number", ["Inf", "-Inf", "NaN", "-infinity"], [Infinity, -Infinity, Number.NaN, -Infinity]],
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
  ["resembles data", "1e-05,2\n0.5,3\n", {}],
  ["resembles data", "Ann,none,2\nBob,1,3\n", {}],
  ["a Parquet file", "PAR1\x15\x04\0PAR1", {}],
  ["starts with a JSON value", '{"a":1,"b":2}\n', {}],
  ["a set needs one column", "a,b\n1,2", { as: "set" }],
])("the error names the cause: %s (%#)", async (message, input, request) => {
  await expect(read(input, request)).rejects.toThrow(message);
});

test("one column makes a set, and two make a map", async () => {
  expect(await read("n\n1.234\n", { as: "set", ...typed("n:number") })).toEqual([1.234]);
  expect(await read("k,v\na,b\n", { as: "map", header: true })).toEqual([["a", "b"]]);
});

test("a single column has decimal commas and empty cells, and an unnamed one can be named by position", async () => {
  expect(await read('n\n2,5\n""\n\n3\n', typed("n:number"))).toEqual([{ n: 2.5 }, { n: null }, { n: 3 }]);
  expect(await read(",n\n0,a\n", { as: "map", key: "_1", ...typed("_1:number") })).toEqual([[0, { _1: 0, n: "a" }]]);
});

test.each([
  ["the rows", "Artikel;Preis, netto\nTopf;1,50;\nTasse;2,25;"],
  ["one row", "Artikel;Preis, netto\nTopf;1,50\nTasse;2,25;;\n"],
  ["the header", "Artikel;Preis, netto;\nTopf;1,50\nTasse;2,25\n"],
])("a delimiter at the end of %s does not favour the commas", async (_, input) => {
  for (const delimiter of ";|\t") {
    const file = input.replaceAll(";", delimiter);
    await expect(read(file)).rejects.toThrow(`--delimiter ${delimiter.replace("\t", "tab")} or --delimiter ,`);
    expect(await read(file, { delimiter })).toEqual([
      { Artikel: "Topf", "Preis, netto": "1,50" },
      { Artikel: "Tasse", "Preis, netto": "2,25" },
    ]);
  }
});

test("JSON in a file named .csv is still read as JSON", async () => {
  const request = { format: undefined, hasCsvExtension: true };
  expect([await read('{"a":1}', request), await read("1\n2\n", request)]).toEqual([[{ a: 1 }], [1, 2]]);
});

const SET = { as: "set" } as const;
const KEYED = { as: "map", key: "k" } as const;
const NO_HEADER = { header: false };
const HEADER = { header: true };
const TSV = { isTsv: true };
const skip = (lines: string): Request => ({ skippedLines: [lines] });
const latin1 = (text: string) => Buffer.from(text, "latin1");

/** The input and its options, the option that the message must name, that option, and the members that it gives. */
type Case = [input: string | Uint8Array, request: Request, advice: string, remedy: Request, members: unknown[]];

test.each<Case>([
  ["alice\nbob\n", SET, '"alice": add --header if it is the header, or --no-header', NO_HEADER, ["alice", "bob"]],
  ["alice\n", SET, "--no-header", NO_HEADER, ["alice"]],
  ["name\nbob\n", SET, "--header", { header: true }, ["bob"]],
  ["DE,Germany\n", { as: "map" }, "--no-header", NO_HEADER, [["DE", "Germany"]]],
  ["Rent,800.50\n", {}, "--no-header", { header: false, ...typed("a,b:number") }, [{ a: "Rent", b: 800.5 }]],
  ["x,a@b.c\n", {}, "--no-header", NO_HEADER, [{ _1: "x", _2: "a@b.c" }]],
  ["ann\nann\n", {}, "--no-header", NO_HEADER, [{ _1: "ann" }, { _1: "ann" }]],
  ["5 Feb\n27 Mar\n", {}, "--no-header", NO_HEADER, [{ _1: "5 Feb" }, { _1: "27 Mar" }]],
  ["land,1990\nDE,1\n", {}, "--header", { header: true }, [{ land: "DE", 1990: "1" }]],
  [
    "a,n\nb,1\nc,4\nTotal,5\n",
    {},
    'line 4: the row has "Total"',
    HEADER,
    [
      { a: "b", n: "1" },
      { a: "c", n: "4" },
      { a: "Total", n: "5" },
    ],
  ],
  ["id\n1\n", SET, "--header", HEADER, ["1"]],
  ["a,,n\nb,c,5\n", {}, "without a name", HEADER, [{ a: "b", _2: "c", n: "5" }]],
  [
    "Ann,NA\nBob,3\n",
    {},
    "--no-header",
    NO_HEADER,
    [
      { _1: "Ann", _2: "NA" },
      { _1: "Bob", _2: "3" },
    ],
  ],
  [
    "x,nil\n1,3\n",
    { nulls: ["nil"] },
    "--no-header",
    NO_HEADER,
    [
      { _1: "x", _2: null },
      { _1: "1", _2: "3" },
    ],
  ],
  [
    "Account,Checking,USD\nDate,Payee,Amount\n2024-01-02,Rent,5\n",
    {},
    "add --skip-line 1 for a title, or --header if line 2 is a record",
    skip("1"),
    [{ Date: "2024-01-02", Payee: "Rent", Amount: "5" }],
  ],
  [
    'Konto;DE12\nSaldo;7\n\nDatum;Betrag\n"02.01.2024";5',
    {},
    "add --skip-line 1-3 for a title",
    skip("1-3"),
    [{ Datum: "02.01.2024", Betrag: "5" }],
  ],
  [
    "t,v\ns,m\n1,2\n",
    {},
    "--header if line 2 is a record",
    HEADER,
    [
      { t: "s", v: "m" },
      { t: "1", v: "2" },
    ],
  ],
  ["a,b\nr,1,2\n", HEADER, "--columns _1:string", typed("_1:string"), [{ _1: "r", a: "1", b: "2" }]],
  ["a,b\n1,Lee, Bo\n", HEADER, "add --ragged", { ragged: true }, [{ a: "1", b: "Lee", _3: " Bo" }]],
  ['"n"\t"m"\n"r"\t1\t2\n', {}, "as R writes it", typed("_1:string"), [{ _1: "r", n: "1", m: "2" }]],
  ["a,b\n1,2\na,b\n", {}, "add --header to skip it", HEADER, [{ a: "1", b: "2" }]],
  ["Report,,2026-01-01\nk,n,p\na,b,2\n", {}, "add --skip-line 1 for a title", skip("1"), [{ k: "a", n: "b", p: "2" }]],
  ["1,x,\nk,v,w\na,b,c\n", KEYED, "may be data: add --header", HEADER, [["a", { k: "a", v: "b", w: "c" }]]],
  [
    "Bank;ING\nk;v\na;b\n",
    { ...KEYED, ...HEADER },
    "list all columns",
    typed("k:string,v:string"),
    [["a", { k: "a", v: "b" }]],
  ],
  ["a;b,c;d\ne;f,g\n", HEADER, "or --delimiter ;", { delimiter: ";", ragged: true }, [{ a: "e", "b,c": "f,g" }]],
  ["a;b,c\nd;e,f\n", HEADER, "--delimiter ,", { delimiter: "," }, [{ "a;b": "d;e", c: "f" }]],
  [
    "Smith, Ann\nLee, Bo\n",
    { ...TSV, ...HEADER },
    "--delimiter tab",
    { delimiter: "tab" },
    [{ "Smith, Ann": "Lee, Bo" }],
  ],
  ["a,b\nc,d\n", { ...TSV, ...HEADER }, "--delimiter tab or --delimiter ,", { delimiter: "," }, [{ a: "c", b: "d" }]],
  ['a\tb\nc\t"Giliap"\n', HEADER, "--no-quotes", { quotes: false }, [{ a: "c", b: '"Giliap"' }]],
  ['a\tb\nc\t"d, e"\n', HEADER, "--quotes", { quotes: true }, [{ a: "c", b: "d, e" }]],
  [
    'k\tv\n1\t"Big\n2\t5"\n',
    {},
    "line 2: a quoted cell spans",
    { quotes: false },
    [
      { k: "1", v: '"Big' },
      { k: "2", v: '5"' },
    ],
  ],
  [
    'k,v\n1,"Big\n2,5"\n',
    {},
    "--no-quotes",
    { quotes: false },
    [
      { k: "1", v: '"Big' },
      { k: "2", v: '5"' },
    ],
  ],
  ['1;"a\nb;c"\n', NO_HEADER, "--quotes", { quotes: true }, [{ _1: "1", _2: "a\nb;c" }]],
  [
    "k,n\nx,EUR\na,1\n",
    KEYED,
    "add --skip-line 2 for a second header or units",
    HEADER,
    [
      ["x", { k: "x", n: "EUR" }],
      ["a", { k: "a", n: "1" }],
    ],
  ],
  ["k,n\n,1\n", KEYED, 'line 2: the key "k" is empty', typed("k:string"), [["", { k: "", n: "1" }]]],
  ["k\n a\n", { ...SET, ...HEADER }, "--columns k:string", typed("k:string"), [" a"]],
  ['a\n"NA"\nNA\n', { ...HEADER, nulls: ["NA"] }, "--columns a:string", typed("a:string"), [{ a: "NA" }, { a: null }]],
  ["k,v\na,b\0\n", {}, "line 2: the text has a NUL", { encoding: "utf-8" }, [{ k: "a", v: "b\0" }]],
  [
    `a${"\n".repeat(70_000)}\0`,
    { format: "lines" },
    "line 70001: the text has a NUL",
    { encoding: "utf-8" },
    ["a", "\0"],
  ],
  [
    Buffer.from("名\n前\n", "utf16le"),
    { format: "lines" },
    "--encoding utf-16le",
    { encoding: "utf-16le" },
    ["名", "前"],
  ],
  [
    "k,v\na,1\n\nb,2\na,3\n",
    KEYED,
    'line 5: the key "a" is also that of line 2',
    { allowsDuplicates: true },
    [
      ["a", { k: "a", v: "3" }],
      ["b", { k: "b", v: "2" }],
    ],
  ],
  ["k,v\nA1 , 1\n", KEYED, "--columns k:trimmed", typed("k:trimmed"), [["A1", { k: "A1", v: " 1" }]]],
  ["k\n A1\n", { ...SET, header: true }, "--columns k:trimmed", typed("k:trimmed"), ["A1"]],
  ['a\n"NA"\nNA\n', { ...HEADER, nulls: ["NA"] }, '--null "NA"', { nulls: ["NA", '"NA"'] }, [{ a: null }, { a: null }]],
  [latin1("a\n\x80\xe9\n"), HEADER, "--encoding windows-1252", { encoding: "windows-1252" }, [{ a: "€é" }]],
  [latin1("\x80\n"), { format: "lines" }, "--encoding windows-1252", { encoding: "windows-1252" }, ["€"]],
  [Buffer.from("name\né\n", "utf16le"), HEADER, "--encoding utf-16le", { encoding: "utf-16le" }, [{ name: "é" }]],
  ['a\tb\n"Up" 2\t\\N\n', { ...HEADER, nulls: ["\\N"] }, "--no-quotes", { quotes: false }, [{ a: '"Up" 2', b: null }]],
  ["n\nNA\n1\n", typed("n:number"), "--null NA", { nulls: ["NA"] }, [{ n: null }, { n: 1 }]],
  ['n\n"-"\n', typed("n:boolean"), "--null -", { nulls: ["-"] }, [{ n: null }]],
  ["k;n\na;1.234", typed("n:number"), "--columns n:decimal", typed("n:decimal"), [{ k: "a", n: 1.234 }]],
  [
    "a;1 €",
    { ...NO_HEADER, ...typed(",n:number") },
    "--columns _1,n:string",
    typed("_1,n:string"),
    [{ _1: "a", n: "1 €" }],
  ],
  ["Customers\n\nname\nAda\n", {}, "like a title: add --skip-line 1", skip("1"), [{ name: "Ada" }]],
  ["Our staff, by town\n\nk,v\na,b\n", {}, "like a title: add --skip-line 1", skip("1"), [{ k: "a", v: "b" }]],
  ["Source: A,B\nk,v\na,b\n", {}, "like a title: add --skip-line 1", skip("1"), [{ k: "a", v: "b" }]],
  ["Staff\nk;v\na;b\n", { ragged: true }, "like a title: add --skip-line 1", skip("1"), [{ k: "a", v: "b" }]],
  ["Staff,\n,\na,1\n", NO_HEADER, "like a title: add --skip-line 1", skip("1"), [{ _1: "a", _2: "1" }]],
  ["By Ann,2024,x\nRank,2023,2024\n1,5,6", {}, "1 for a title", skip("1"), [{ Rank: "1", 2023: "5", 2024: "6" }]],
  ['k,Q1\nName,"Your\nage?"\na,7\n', {}, "add --skip-line 2 for a second header", skip("2"), [{ k: "a", Q1: "7" }]],
  ['k,Q\nName,Age?\nid,"{""Id"":""Q""}"\na,7', KEYED, "--skip-line 2-3 ", skip("2-3"), [["a", { k: "a", Q: "7" }]]],
  ["Q,Q\nAge,Size\n7,8\n", {}, "add --skip-line 2 for", { ...HEADER, ...skip("2") }, [{ Q: "7", Q_1: "8" }]],
  ["k,Q\n,Response\na,red\n", KEYED, "add --skip-line 2,", skip("2"), [["a", { k: "a", Q: "red" }]]],
  ["# Saved today, by Ann\nk,n\na,1\n", {}, "--skip-line 1 for a title", skip("1"), [{ k: "a", n: "1" }]],
  ["For:,Sales\nIn:,May\n\nk,n\na,1\n", {}, "--skip-line 1-3 for a title", skip("1-3"), [{ k: "a", n: "1" }]],
  ["For:,Sales\nk,n\na,1\n", KEYED, "a title, add --skip-line 1,", skip("1"), [["a", { k: "a", n: "1" }]]],
  ["k,n\na,1\nAll of it is provisional.,\n", {}, "a note: add --skip-line 3,", skip("3"), [{ k: "a", n: "1" }]],
  ["k,n\na,1\n,\nUpdated:,May\nBy:,Ann\n", {}, "a note: add --skip-line 4-5,", skip("4-5"), [{ k: "a", n: "1" }]],
  ["k,n\n7,1\nTotal,\n", {}, "add --skip-line 3,", skip("3"), [{ k: "7", n: "1" }]],
  [
    "k,n\na,1\n\nBy Ann,\n",
    {},
    "a note: add --skip-line 4, or --header",
    HEADER,
    [
      { k: "a", n: "1" },
      { k: "By Ann", n: "" },
    ],
  ],
  ["1\n2\n", SET, "--no-header", NO_HEADER, ["1", "2"]],
  ["a,b\n", KEYED, "--no-header", { header: false, ...typed("k,v") }, [["a", { k: "a", v: "b" }]]],
  ["a,a\n1,2\n", {}, "--header", { header: true }, [{ a: "1", a_1: "2" }]],
  ["a,b\n1\n2,3,4\n", { header: true }, "--ragged", { ragged: true }, [{ a: "1" }, { a: "2", b: "3", _3: "4" }]],
  ['"a" "b"\n1 "c d"\n', {}, "--delimiter", { delimiter: " " }, [{ a: "1", b: "c d" }]],
  ["Lee, Bo\n", { ...SET, ...NO_HEADER }, "--delimiter", { delimiter: "\\t" }, ["Lee, Bo"]],
  ["Bank\n\nk;v\na;b\n", {}, "--columns NAME:string", { header: true, ...typed("k:string") }, [{ k: "a", v: "b" }]],
])("a refusal names the option that settles it (%#)", async (input, request, advice, remedy, members) => {
  await expect(read(input, request)).rejects.toThrow(advice);
  expect(await read(input, { ...request, ...remedy })).toEqual(members);
});

test.each<[string, Request]>([
  ["k,name,price\n,,EUR\na,Nut,2\n", KEYED],
  ["k,name,price\n,,EUR\na,Nut,2\n", { ...KEYED, ...HEADER }],
  ["k,name,price\n,,EUR\na,Nut,2\n", {}],
  ["k,name,count\n,,-\na,Nut,2\n", {}],
  ["k,name,price\n-,-,[EUR]\na,Nut,2\n", KEYED],
  ["k,name\n---,----\na,Nut\n", KEYED],
  ["k,name,price\nKey,Name,Price\ntext,text,EUR\na,Nut,2\n", KEYED],
])("a row of units is not stored: %j", async (input, request) => {
  await expect(read(input, request)).rejects.toThrow(/line 2\b.* units/);
});

test.each<[footer: string, lines: string]>([
  [",\nSource: health office,\n", "4"],
  ["\nSource: health office", "4"],
  ["\nSource:,health office\n", "4"],
  ["\n* provisional\n\nAs of May, or later\n", "4-6"],
])("a note after the table is never a record: %j", async (footer, lines) => {
  const table = "k,n\na,1\n";
  const requests = [{}, KEYED, { ...KEYED, ...HEADER }, { as: "map", ...HEADER }, { ragged: true }, typed("n:number")];
  for (const request of [...requests, NO_HEADER] as Request[]) {
    await expect(read(table + footer, request)).rejects.toThrow(`a note: add --skip-line ${lines},`);
    expect(await read(table + footer, { ...request, ...skip(lines) })).toEqual(await read(table, request));
  }
});

test("a note is found with or without an empty row above it, also after a long table", async () => {
  const table = `k,n\n${"a,1\n".repeat(20_000)}`;
  await expect(read(`${table}Source: us,\n`)).rejects.toThrow("--skip-line 20002,");
  await expect(read(`${table}\nCounted by us, in May\n`)).rejects.toThrow("--skip-line 20003,");
});

test.each([
  "k,n\nThis is one sentence.,1\nAnd this is another.,\n",
  "k,n\na,1\nSmith and Sons Holding Inc.,2\n",
  "k,n\na,1\nSmith and Sons Holding Inc.,\nb,2\n",
  "k,n\na,1\n\nb:,2\nc,3\nd,4\n",
])("a record that has a sentence or a colon is no note: %j", async input => {
  expect(await read(input)).toHaveLength(input.trim().split(/\n+/).length - 1);
});

test.each([
  "1,Ann,pending,30\n2,Bob,2024-01-02,41\n3,Cy,2024-02-03,25\n",
  "907,Ann,pending\n12,Bob,2024-01-02\n",
  "Ann,pending,0\nBob,2024-01-02,1250.50\n",
  "Ann,pending,1990\nBob,2024-01-02,1985\n",
  "Ann,pending,30,45\nBob,2024-01-02,41,38\n",
  "Ann,pending,30,170,5000\nBob,2024-01-02,41,181,4200\n",
  "Ann,2023,2024\n",
  "Ann,1901-02-03,1980-04-05\nBob,1820-01-02,1899-03-04\n",
  "2024-01-01,closed\n2024-01-02,17\n",
  "SKU-1,free\nSKU-2,5\n",
  "Ann,active,pending\nBob,active,2024-01-02\n",
  "a@b.c,never\nd@e.f,2024-01-02\n",
])("a word among values makes no header of a row that otherwise fits its columns: %j", async input => {
  await expect(read(input)).rejects.toThrow(/line 1: the header resembles data.*--no-header/);
});

test.each([
  "2024",
  "2023,2024",
  "2020,2015,2010",
  "2024-01,2024-02",
  "1/22/20,1/23/20",
  "Jan,Feb",
  "Q1 2024,Q2 2024",
  "0,1,2",
  "1,2",
  "50,100",
  "10,25,40",
  "25%,50%,75%",
  "0-14,15-64,65+",
])("names that are labels leave the header alone: Country,Rank,%s", async names => {
  const count = names.split(",").length;
  const rows = ["Chile,1,2,1,50", "Peru,2,1500,31,7.5", "Cuba,3,2024,10,0"].map(row => row.split(",", 2 + count));
  expect(await read(`Country,Rank,${names}\n${rows.join("\n")}`)).toHaveLength(3);
});

test.each([
  ["name,n\nAnn,1\nBob,2\n", "Last updated,2024-01-01"],
  ["name,n\nAnn,1\nBob,2\n", "Updated,2024-01-01\nVersion,3"],
  ["name,city\nAnn,Rome\nBob,Oslo\n", "Last updated,2024-01-01"],
  [`land,n\n${"Netherlands,1\n".repeat(8)}`, "Provisional,"],
  ["name,city\nAnn,Rome\n", "Prepared by,Bob"],
  ["name,joined\nAnn Lee,2023-05-01\n", "Last updated,2024-01-01"],
  ["id,name,n\n1,Ann,2\n", "Draft,,"],
  ["land,n\nChile,1\nCosta Rica,2\nPeru,3\n", "Health Office,"],
  ["land,n\nChile,1\nPeru,3\n", "Provisional,\n\nAsk us for more,"],
  ["name\nAnn\nBob\n", "Exported from the staff list"],
  ["n\n1\n2\n", "provisional"],
])("rows after an empty one are notes if they are unlike the records: %j, %j", async (table, notes) => {
  for (const input of [table, table + table.replace(/.*\n/, "").repeat(5000)]) {
    const first = input.split("\n").length + 1;
    const lines = notes.includes("\n") ? `${first}-${first + notes.split("\n").length - 1}` : `${first}`;
    await expect(read(`${input}\n${notes}`)).rejects.toThrow(`a note: add --skip-line ${lines},`);
  }
});

test("one row that needs its quotes settles them for the rows before and after it", async () => {
  const doubtful = '2,"sizes:\nS,M"\n';
  for (const proof of ['1,"said ""hi"", left"\n', '1,"a,b"\n', '1,"two\nlines"\n'])
    for (const rows of [proof + doubtful, doubtful + "3,x\n".repeat(10_000) + proof])
      for (const delimiter of ",\t") {
        const input = `k,v\n${rows}`.replaceAll(",", delimiter);
        expect(await read(input)).toEqual(await read(input, { quotes: true }));
      }
  await expect(read('k\tv\n1\t"Big\t\n2\t5"\t\n')).rejects.toThrow("--no-quotes");
});

test("a first record whose number is unknown is no row of units", async () => {
  expect(await read("name,age\nAda,unknown\nBob,3\n", {})).toEqual([
    { name: "Ada", age: "unknown" },
    { name: "Bob", age: "3" },
  ]);
});

test("a plain title is skipped, and so is a record that repeats another", async () => {
  expect(await read("Title\nk,v\na,b\na,b\n", KEYED)).toEqual([["a", { k: "a", v: "b" }]]);
});

test("a declared type is believed, unless that would refuse the file", async () => {
  expect(await read("a\né\n", { encoding: "latin1" })).toEqual([{ a: "Ã©" }]);
  expect(await read("name\nSmith, Ann\n", TSV)).toEqual([{ name: "Smith, Ann" }]);
  expect(await read("Smith, Ann\nLee, Bo\n", { ...TSV, ...SET, ...NO_HEADER })).toEqual(["Smith, Ann", "Lee, Bo"]);
  expect(await read("n\n1.234\n", { ...TSV, ...typed("n:number") })).toEqual([{ n: 1.234 }]);
  expect(await read("k, v\na, b\n", { ...TSV, ...KEYED })).toEqual([["a", { k: "a", v: "b" }]]);
  expect(await read('"k", "v"\n"a", "b"\n', TSV)).toEqual([{ k: "a", v: "b" }]);
  expect(await read("\ufeffa\né\n", { encoding: "windows-1252" })).toEqual([{ a: "é" }]);
});

test.each([
  CLEAN,
  "q1,No. of cars\n5,7\n",
  '"a"\t"b"\n"c"\t1\n',
  'a\tb\n"5"" nail"\t1\n',
  '"","n"\n"1",5\n',
  ",name\n0,Ann",
  "sku,name\nA1,nail\n",
  "name,n\nAnn,NA\nBob,\nCy,3\n",
  "name,n\nAnn,1\nBob,unknown\nCy,3\n",
  "year,NA,EU\n2024,1,2\n",
  "name,city\nAda,London\n",
  "Country,Rank,2023,2024\nChile,1,5.5,6\nPeru,n/a,4,5\n",
  "#,2023\n1,5\n",
  "Country,2023,2024\nChile,5,6\n",
  "id,name,city,age\n1,Ann,Rome,30\n\n2,Bob,,\n3,,,\n",
  "name,city,age\nAnn,Rome,30\nBob,Oslo,41\n\nCarol,,\n",
  "name,city\nAda,London\n\nMary Ann,New York\n",
  'a\tb\tc\n"\t"\tx\t\n',
  "name,city\n\nAda,London\nBob,Rome\n",
  "name,city\n\nAda,London\n\nBob,\n",
  "name,city\nAda,London\n\nBob,\nCy,Rome\n",
  "name\nAda\n\nBob\n",
  "# x,y\n1,2\n",
  "name\nAda,\nBob,\n",
  "name,city,,\n\nAda,London,,\n",
  "name,city\nAda,\n\nBob,\n",
  "name,age\nAda,old\nAda,3\n",
  "sex,n\nTotal,1\nF,1\nTotal,2\n",
  'name,address\nAda,"1 Main St\nTown, IL"\n',
  'a\tb\n"x\ty"\t"two\nlines"\n',
])("a plain file needs no option: %j", async input => {
  const records = await read(input);
  expect(records).not.toBeEmpty();
  expect(records).toEqual(await read(input, { header: true, quotes: true }));
});

const VEGA = join(import.meta.dir, "../../node_modules/vega-datasets/data");

test("the tables of vega-datasets need no option", async () => {
  const names = readdirSync(VEGA).filter(name => /\.[ct]sv$/.test(name));
  expect(names.length).toBeGreaterThan(20);
  for (const name of names) {
    const text = readFileSync(join(VEGA, name), "utf8").split(/\r?\n/, 500).join("\n");
    const expected = Papa.parse(text, { header: true, skipEmptyLines: true }).data;
    expect([name, await read(text, { isTsv: name.endsWith(".tsv") })]).toEqual([name, expected]);
  }
});

test("a cell with digits is not taken for a missing value", async () => {
  await expect(read("k;n\n1;-1.234,50", typed("k:number,n:number"))).rejects.toThrow(
    "thousands separators. To keep the text, use --columns k:number,n:string",
  );
});

test("a merge is refused if columns would lose their types", async () => {
  const old = SharedMap.from({ a: { k: "a", on: true, n: null, s: "x" }, b: { k: "b", on: true, n: 2 } });
  const merge = async (input: string, request: Request, old: unknown) =>
    (await readValue(input, request)).checkMerge!(old);
  const csv = "k,on,n,s\na,false,1,y\n";
  await expect(merge(csv, KEYED, old)).rejects.toThrow(
    "use --columns on:boolean,n:number, or --columns on:string,n:string",
  );
  await merge(csv, { ...KEYED, ...typed("on:boolean,n:string") }, old);
  await expect(merge(csv, KEYED, SharedMap.from({ a: { s: ["x"] } }))).rejects.toThrow("merge JSON instead");
  await merge(csv, KEYED, undefined);
  await expect(merge("a,1\n", { as: "map", ...NO_HEADER }, SharedMap.from({ b: 2 }))).rejects.toThrow("_1,_2:number");
  const keys = Array.from({ length: 300 }, (_, i) => `k${i}`);
  const sparse = SharedMap.from(keys.map((k, i) => [k, { k, n: i === 299 ? 1 : null }]));
  await expect(merge(`k,n\n${keys.join(",2\n")},2`, KEYED, sparse)).rejects.toThrow("n:number");
});

test("rows, lines and errors don't depend on where the text is cut", async () => {
  const outcomeOf = (pieces: string[], isSpaced: boolean) => {
    const reader = new RowReader({ delimiter: ",", hasQuotes: true, isSpaced, firstLine: 1 }, String);
    try {
      return [...pieces.flatMap(piece => reader.read(piece)), ...reader.end()];
    } catch (error) {
      return (error as Error).message;
    }
  };
  const piece = fc.string({ unit: fc.constantFrom(...'x,"" \n\r'), maxLength: 4 });
  await fc.assert(
    fc.property(fc.array(piece), fc.boolean(), (pieces, isSpaced) => {
      expect(outcomeOf(pieces, isSpaced)).toEqual(outcomeOf([pieces.join("")], isSpaced));
    }),
  );
});

test.each<[string, string, string, number, Request]>([
  ["line 2: the row has more than the limit of 1048576 cells", "a,b\n", "1,", 2 ** 21, {}],
  ["line 1: the row has more than the limit of 1048576 cells", "", "a,", 2 ** 21, {}],
  ["line 2: the row has more than the limit of 1048576 cells", "a,b\n", ",", 2 ** 20, {}],
  ["line 2: the row is longer than the limit of 268435456 characters", "a,b\n1,", "x", 2 ** 28, {}],
  ["line 2: a quoted cell is not closed within the limit", 'a,b\n1,"', "x", 2 ** 28, {}],
  ["line 2: the line is longer than the limit", "a\n", "x", 2 ** 28, { format: "lines" }],
])("endless input is refused at the limit: %s", async (message, start, unit, limit, request) => {
  const chunk = Buffer.alloc(2 ** 16, unit);
  let length = 0;
  async function* endless(): Chunks {
    yield Buffer.from(start);
    for (; length < 2 * limit; length += chunk.length) yield chunk;
  }
  await expect(readValue(endless(), request)).rejects.toThrow(message);
  expect(length).toBeLessThanOrEqual(limit);
});
