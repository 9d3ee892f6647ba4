import { expect, test } from "bun:test";
import { gzipSync } from "node:zlib";
import { decodeTextStream } from "../../src/base/text/text-file.ts";
import { SharedMap } from "../../src/collections/index.ts";
import { type Chunks, chunksIn, openInput } from "../../src/formats/chunks.ts";
import { RowReader } from "../../src/formats/csv-rows.ts";
import { type CollectionRequest, readCollection } from "../../src/formats/read-collection.ts";
import fc from "../support/fast-check.ts";

type Request = Partial<CollectionRequest>;

async function readWithWarning(input: string | Uint8Array | Chunks, request: Request) {
  const chunks = typeof input === "string" || input instanceof Uint8Array ? chunksIn(Buffer.from(input)) : input;
  return await readCollection(await openInput(chunks), {
    as: "list",
    key: undefined,
    path: undefined,
    sorted: false,
    format: "csv",
    source: "input",
    option: (name, value) => `--${name}${value === undefined ? "" : ` ${value}`}`,
    howToRead: format => `use ${format}`,
    howToConvert: () => "convert it",
    ...request,
  });
}

async function read(input: string | Uint8Array, request: Request = {}): Promise<unknown[]> {
  return [...((await readWithWarning(input, request)).value as Iterable<unknown>)];
}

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

test.each([
  ["the rows", "Artikel;Preis, netto\nTopf;1,50;\nTasse;2,25;"],
  ["one row", "Artikel;Preis, netto\nTopf;1,50\nTasse;2,25;;\n"],
  ["the header", "Artikel;Preis, netto;\nTopf;1,50\nTasse;2,25\n"],
])("a delimiter at the end of %s does not favour the commas", async (_, input) => {
  for (const delimiter of ";|\t") {
    const { value, warning } = await readWithWarning(input.replaceAll(";", delimiter), {});
    expect([...(value as Iterable<unknown>)]).toEqual([
      { Artikel: "Topf", "Preis, netto": "1,50" },
      { Artikel: "Tasse", "Preis, netto": "2,25" },
    ]);
    expect(warning).toContain("or --delimiter ,");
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
const latin1 = (text: string) => Buffer.from(text, "latin1");

/** The input and its options, the option that the message must name, that option, and the members that it gives. */
type Case = [input: string | Uint8Array, request: Request, advice: string, remedy: Request, members: unknown[]];

async function expectSettled(input: Case[0], request: Request, members: unknown[]): Promise<void> {
  const { value, warning } = await readWithWarning(input, request);
  expect([[...(value as Iterable<unknown>)], warning]).toEqual([members, undefined]);
}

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
  ["a,,n\nb,c,5\n", {}, "without a name", HEADER, [{ a: "b", _2: "c", n: "5" }]],
  [
    "DE,Germany\nFR,France\n",
    {},
    "--no-header",
    NO_HEADER,
    [
      { _1: "DE", _2: "Germany" },
      { _1: "FR", _2: "France" },
    ],
  ],
  ["name,city\nBob,Paris\n", {}, "--header", HEADER, [{ name: "Bob", city: "Paris" }]],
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
    "add --header to confirm that, and also --columns Date:string to start at line 2",
    { header: true, ...typed("Date:string") },
    [{ Date: "2024-01-02", Payee: "Rent", Amount: "5" }],
  ],
  [
    'Konto;DE12\nSaldo;7\n\nDatum;Betrag\n"02.01.2024";5',
    {},
    "--columns Datum:string to start at line 4",
    { header: true, ...typed("Datum:string") },
    [{ Datum: "02.01.2024", Betrag: "5" }],
  ],
  [
    "t,v\ns,m\n1,2\n",
    {},
    "--header to confirm",
    HEADER,
    [
      { t: "s", v: "m" },
      { t: "1", v: "2" },
    ],
  ],
  ["a,b\nr,1,2\n", HEADER, "--columns _1:string", typed("_1:string"), [{ _1: "r", a: "1", b: "2" }]],
  ["a,b\n1,Lee, Bo\n", HEADER, 'contain ",", or add --ragged', { ragged: true }, [{ a: "1", b: "Lee", _3: " Bo" }]],
  ["é\n", { format: "lines", encoding: "windows-1252" }, "--encoding utf-8", { encoding: "utf-8" }, ["é"]],
  ["a\né\n", { ...HEADER, encoding: "latin1" }, "--encoding utf-8", { encoding: "utf-8" }, [{ a: "é" }]],
  ["Title\nk,v\na,b\n", KEYED, "were skipped: add --header", { header: true }, [["a", { k: "a", v: "b" }]]],
  ["a;b,c;d\ne;f,g\n", HEADER, "or --delimiter ;", { delimiter: ";", ragged: true }, [{ a: "e", "b,c": "f,g" }]],
  ["a;b,c\nd;e,f\n", HEADER, "--delimiter ,", { delimiter: "," }, [{ "a;b": "d;e", c: "f" }]],
  [
    "Smith, Ann\nLee, Bo\n",
    { ...TSV, ...HEADER },
    "--delimiter tab",
    { delimiter: "tab" },
    [{ "Smith, Ann": "Lee, Bo" }],
  ],
  ["a,b\nc,d\n", { ...TSV, ...HEADER }, "although it is declared as TSV", { delimiter: "," }, [{ a: "c", b: "d" }]],
  ['a\tb\nc\t"Giliap"\n', HEADER, "--no-quotes", { quotes: false }, [{ a: "c", b: '"Giliap"' }]],
  ['a\tb\nc\t"d, e"\n', HEADER, "--quotes", { quotes: true }, [{ a: "c", b: "d, e" }]],
  ["k,v\nA1 , 1\n", KEYED, "--columns k:trimmed", typed("k:trimmed"), [["A1", { k: "A1", v: " 1" }]]],
  ["k\n A1\n", { ...SET, header: true }, "--columns k:trimmed", typed("k:trimmed"), ["A1"]],
  ['a\n"NA"\nNA\n', { ...HEADER, nulls: ["NA"] }, '--null "NA"', { nulls: ["NA", '"NA"'] }, [{ a: null }, { a: null }]],
])("a warning names the option that settles it (%#)", async (input, request, advice, remedy, members) => {
  expect((await readWithWarning(input, request)).warning).toContain(advice);
  await expectSettled(input, { ...request, ...remedy }, members);
});

test.each<Case>([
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
  ["1\n2\n", SET, "--no-header", NO_HEADER, ["1", "2"]],
  ["a,b\n", KEYED, "--no-header", { header: false, ...typed("k,v") }, [["a", { k: "a", v: "b" }]]],
  ["a,a\n1,2\n", {}, "--header", { header: true }, [{ a: "1", a_1: "2" }]],
  ["a,b\n1\n2,3,4\n", { header: true }, "--ragged", { ragged: true }, [{ a: "1" }, { a: "2", b: "3", _3: "4" }]],
  ['"a" "b"\n1 "c d"\n', {}, "--delimiter", { delimiter: " " }, [{ a: "1", b: "c d" }]],
  ["Lee, Bo\n", { ...SET, ...NO_HEADER }, "--delimiter", { delimiter: "\\t" }, ["Lee, Bo"]],
  ["Bank\n\nk;v\na;b\n", {}, "--columns NAME:string", { header: true, ...typed("k:string") }, [{ k: "a", v: "b" }]],
])("a refusal names the option that settles it (%#)", async (input, request, advice, remedy, members) => {
  await expect(read(input, request)).rejects.toThrow(advice);
  await expectSettled(input, { ...request, ...remedy }, members);
});

test.each<[string, string, Request, unknown[]]>([
  ["row name, as R writes it, add --header", '"n"\t"m"\n"r"\t1\t2\n', {}, [{ _1: "r", n: "1", m: "2" }]],
  ["add --header to skip it", "a,b\n1,2\na,b\n", {}, [{ a: "1", b: "2" }]],
  ["If line 1 is a title, add --header", "Bank;ING\nk;v\na;b\n", KEYED, [["a", { k: "a", v: "b" }]]],
])("with a confirmed header, a refusal becomes a warning: %s", async (advice, input, request, members) => {
  await expect(read(input, request)).rejects.toThrow(advice);
  const { value, warning } = await readWithWarning(input, { ...request, header: true });
  expect([[...(value as Iterable<unknown>)], warning]).toEqual([members, expect.stringContaining("line ")]);
});

test("a declared type is believed, unless that would refuse the file", async () => {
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
])("a plain file causes no warning: %j", async input => {
  expect((await readWithWarning(input, {})).warning).toBeUndefined();
});

test("a declared encoding causes no warning unless all of the text is UTF-8, and not ASCII", async () => {
  for (const input of ["a\n", "\ufeffé\n", latin1(`\xc3\xa9${"\n".repeat(70_000)}\xe9\n`)])
    expect((await readWithWarning(input, { format: "lines", encoding: "windows-1252" })).warning).toBeUndefined();
});

test("a cell with digits is not taken for a missing value", async () => {
  await expect(read("k;n\n1;-1.234,50", typed("k:number,n:number"))).rejects.toThrow(
    "thousands separators. To keep the text, use --columns k:number,n:string",
  );
});

test("a merge warns about columns that lose their types", async () => {
  const old = SharedMap.from({ a: { k: "a", on: true, n: null, s: "x" }, b: { k: "b", on: true, n: 2 } });
  const warningOf = async (input: string, request: Request, old: unknown) =>
    (await readWithWarning(input, request)).mergeWarning!(old);
  const csv = "k,on,n,s\na,false,1,y\n";
  expect(await warningOf(csv, KEYED, old)).toEndWith("--columns on:boolean,n:number");
  expect(await warningOf(csv, { ...KEYED, ...typed("on:boolean,n:string") }, old)).toBeUndefined();
  expect(await warningOf(csv, KEYED, SharedMap.from({ a: { s: ["x"] } }))).toEndWith("again as JSON");
  expect(await warningOf(csv, KEYED, undefined)).toBeUndefined();
  expect(await warningOf("a,1\n", { as: "map", ...NO_HEADER }, SharedMap.from({ b: 2 }))).toEndWith("_1,_2:number");
});

test("rows, lines and errors don't depend on where the text is cut", () => {
  const outcomeOf = (pieces: string[], isSpaced: boolean) => {
    const reader = new RowReader({ delimiter: ",", hasQuotes: true, isSpaced, firstLine: 1 }, String);
    try {
      return [...pieces.flatMap(piece => reader.read(piece)), ...reader.end()];
    } catch (error) {
      return (error as Error).message;
    }
  };
  const piece = fc.string({ unit: fc.constantFrom(...'x,"" \n\r'), maxLength: 4 });
  fc.assert(
    fc.property(fc.array(piece), fc.boolean(), (pieces, isSpaced) => {
      expect(outcomeOf(pieces, isSpaced)).toEqual(outcomeOf([pieces.join("")], isSpaced));
    }),
  );
});

test("a character of a declared encoding may span chunks, and an invalid one has a line", async () => {
  async function* bytesOf(text: string): Chunks {
    for (const byte of latin1(text)) yield Uint8Array.of(byte);
  }
  const decoded = async (text: string) =>
    (await Array.fromAsync(decodeTextStream(bytesOf(text), "shift_jis"))).join("");
  expect(await decoded("\x93\xfa\r\n\x96\x7b")).toBe("日\n本");
  await expect(decoded("a\n\x93")).rejects.toThrow("line 2 has an invalid byte");
});

test.each<[string, string, string, number, Request]>([
  ["line 2: the header names 2 columns, the row has at least", "a,b\n", "1,", 2 ** 16, {}],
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
  await expect(readWithWarning(endless(), request)).rejects.toThrow(message);
  expect(length).toBeLessThanOrEqual(limit);
});
