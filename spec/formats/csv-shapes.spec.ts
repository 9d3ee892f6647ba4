// A row is judged by the table's shape and the types of its columns, so the outcome is the same in every language.
// The model is the file without its skipped and empty lines: the first is the header, and the others are records.
import { expect, test } from "bun:test";
import fc from "../support/fast-check.ts";
import { type Request, read } from "./read-csv.ts";

type Rows = string[][];

/** Column names, the cells of text columns, the label of a total, notes, and the keys and values of a title. */
const LANGUAGES = [
  "id|name|town|count|price|day; Ann|Bob|Mary Lee; Total; End of report|Generated on 2026-03-04; Report|Sales|Year|Author",
  "Nr|Name|Ort|Zahl|Preis|Tag; Jörg|Uwe|Eva Roth; Insgesamt; Ende des Berichts|Stand 04.03.2026; Bericht|Umsatz|Jahr|Autor",
  "código|nombre|lugar|casos|precio|día; Inés|Raúl|Ana Paz; En total; Fin del informe|Fuente: INE; Informe|Ventas|Año|Autor",
  "код|имя|город|число|цена|день; Анна|Пётр|Ия Ким; Итого; Конец отчёта|Создано 04.03.2026; Отчёт|Продажи|Год|Автор",
  "番号|名前|都市|件数|価格|日付; 佐藤|田中|長谷川; 合計; 以上で報告を終わります|作成日：2026-03-04; 報告|売上|年度|作成者",
  "رقم|اسم|مدينة|عدد|سعر|يوم; علي|سارة|منى; المجموع; نهاية هذا التقرير|المصدر: الوزارة; تقرير|مبيعات|سنة|مؤلف",
].map(line => {
  const [names, words, [total], notes, title] = line.split("; ").map(list => list.split("|")) as [
    string[],
    string[],
    string[],
    string[],
    string[],
  ];
  return { names, words, total: total!, notes, title };
});
const [ID, NAME, TOWN, COUNT, PRICE, DAY] = [0, 1, 2, 3, 4, 5];

const tables = fc
  .record({
    language: fc.constantFrom(...LANGUAGES),
    key: fc.constantFrom(ID, NAME),
    others: fc.shuffledSubarray([TOWN, COUNT, PRICE, DAY], { minLength: 1 }),
    length: fc.oneof({ weight: 30, arbitrary: fc.integer({ min: 3, max: 12 }) }, fc.constantFrom(150, 3000)),
    seed: fc.nat(1000),
    delimiter: fc.constantFrom(",", ";", "\t"),
  })
  .map(({ language, key, others, length, seed, delimiter }) => {
    const kinds = [key, ...others];
    // No number is the sum of others, because all are from 200 to 399.
    const numberAt = (row: number) => 200 + ((seed + row * 37) % 200);
    const money = (cents: number) => (cents / 100).toFixed(2).replace(".", delimiter === ";" ? "," : ".");
    const cellAt = (kind: number, row: number) => {
      if (kind === NAME || kind === TOWN) return language.words[(seed + row + kind) % 3]!;
      if (kind === DAY) return `2025-0${1 + (row % 9)}-1${row % 10}`;
      return kind === PRICE ? money(numberAt(row)) : `${kind === ID ? row + 1 : numberAt(row)}`;
    };
    const records = Array.from({ length }, (_, row) => kinds.map(kind => cellAt(kind, row)));
    const sum = records.reduce((sum, _, row) => sum + numberAt(row), 0);
    const total = [
      language.total,
      ...others.map(kind => (kind === COUNT ? `${sum}` : kind === PRICE ? money(sum) : "")),
    ];
    const pad = (cells: string[]) => kinds.map((_, i) => cells[i] ?? "");
    return { language, delimiter, header: kinds.map(kind => language.names[kind]!), records, total, pad, kinds };
  });

function modelOf(rows: Rows, [first, last = first]: number[] = []): unknown[] {
  const kept = rows.filter((cells, i) => cells.some(Boolean) && !(i + 1 >= first! && i + 1 <= last!));
  const names = kept[0]!.slice(0, kept[0]!.findLastIndex(Boolean) + 1);
  return kept.slice(1).map(cells => Object.fromEntries(names.map((name, i) => [name, cells[i]])));
}

const textOf = (rows: Rows, delimiter = ",") => rows.map(cells => cells.join(delimiter)).join("\n");
const rowsOf = (text: string) => text.split("\n").map(line => line.split(","));

/** Follows each option that the refusal names. The first must give `table`. Returns the options. */
async function expectAdvice(rows: Rows, delimiter: string, table: Rows): Promise<string[]> {
  const text = textOf(rows, delimiter);
  const message = await read(text).then(
    () => `no refusal of\n${text.slice(0, 200)}…${text.slice(-200)}`,
    ({ message }) => message as string,
  );
  const options = [...message.matchAll(/--skip-line ([\d-]+)|--(no-)?header/g)];
  expect(options.length, message).toBeGreaterThan(0);
  for (const [i, [, lines, no]] of options.entries()) {
    const request: Request = lines ? { skippedLines: [lines] } : { header: !no };
    const numbered = [rows[0]!.map((_, i) => `_${i + 1}`), ...rows];
    const expected = no ? modelOf(numbered) : modelOf(rows, lines?.split("-").map(Number));
    // What remains of the less likely reading may need to be confirmed too.
    const records = await read(text, request).catch(error =>
      i > 0 && lines ? read(text, { ...request, header: true }) : error,
    );
    expect(records, message).toEqual(expected);
    if (i === 0) expect(records, message).toEqual(modelOf(table));
  }
  return options.map(([option]) => option);
}

test("a table needs no option, also if a record has a gap, a word among values, or an empty row above it", async () => {
  await fc.assert(
    fc.asyncProperty(tables, fc.nat(3), async ({ language, delimiter, header, records, kinds }, change) => {
      const rows = [header, ...records];
      if (change === 1) rows.at(-1)![header.length - 1] = "";
      if (change === 2 && kinds[0] === NAME) rows.at(-1)![1] = language.words[0]!;
      if (change === 3) rows.splice(-2, 0, []);
      expect(await read(textOf(rows, delimiter))).toEqual(modelOf(rows));
    }),
  );
});

test("notes and totals are refused, and each advised option gives its table", async () => {
  const footers = fc.record({ hasTotal: fc.boolean(), isApart: fc.boolean(), count: fc.nat(2) });
  await fc.assert(
    fc.asyncProperty(tables, footers, async ({ language, delimiter, header, records, total, pad }, footer) => {
      const totals = footer.hasTotal && total.slice(1).some(Boolean) ? [total] : [];
      const notes = language.notes.slice(0, Math.max(footer.count, 1 - totals.length)).map(note => pad([note]));
      const table = [header, ...records];
      await expectAdvice([...table, ...totals, ...(footer.isApart ? [[]] : []), ...notes], delimiter, table);
    }),
  );
});

test("a title above an empty row is refused, and each advised option gives its table", async () => {
  await fc.assert(
    fc.asyncProperty(tables, fc.nat(2), async ({ language, delimiter, header, records, pad }, kind) => {
      const [report, sales, year, author] = language.title as [string, string, string, string];
      const lines = [
        [report, sales],
        ...[
          [year, "2026"],
          [author, language.words[0]!],
        ].filter((_, i) => i !== kind),
      ];
      const table = [header, ...records];
      const rows = [...lines.map(pad), [], ...table];
      expect(await expectAdvice(rows, delimiter, table)).toContain(`--skip-line 1-${lines.length + 1}`);
    }),
  );
});

test.each([
  ["id,name,city\n1,Ann,Rome\n2,Bob,Oslo", "Generated on 2026-03-04,,"],
  ["id,name,city\n1,Ann,Rome\n2,Bob,Oslo", "End of report,,"],
  ["id,name,city\n1,Ann,Rome\n2,Bob,Oslo", "Fin,,"],
  ["id,name,city\n1,Ann,Rome\n2,Bob,Oslo", "作成,2026-03-04,"],
  ["id,name,city\n1,Ann,Rome\n2,Bob,Oslo", "Autor,Ann,"],
  [`name,city,n${"\n長谷川,京都,1".repeat(8)}`, "以上,,"],
  ["id,name,a,b\n1,Ann,,\n2,,,\n3,Cy,x,", "Ende,,,"],
  ["name,city\nAnn,Rome\nBob,Oslo", "Page 1,"],
  ["id,n\n1,50\n2,81", "2 rows were selected,"],
  ["id\n17\n25", "2 rows were selected"],
  ["land,n\nA,1203\nB,877", "Rounded,2081"],
  ["land,n,share\nA,1 200,40%\nB,1 800,60%", "Σ,3 000,100%"],
  ["land,n\nA,$0.34\nB,$10.34\nC,-$2.00", "Alle,$8.68"],
])("%j does not end with the record %j", async (table, note) => {
  await expectAdvice(rowsOf(`${table}\n${note}`), ",", rowsOf(table));
});

test.each([
  ["Staff,,\n,,", "1"],
  ["Staff\nBy Ann\n", "1-3"],
  ["# Exported today\n# By Ann", "1-2"],
])("the title %j above a wider table of text is skipped by --skip-line %s", async (title, lines) => {
  const table = "name,city,land\nAnn,Rome,Italy\nBob,Oslo,Norway";
  await expect(read(`${title}\n${table}`)).rejects.toThrow(new RegExp(`add --skip-line ${lines}\\b`));
  expect(await read(`${title}\n${table}`, { skippedLines: [lines] })).toEqual(modelOf(rowsOf(table)));
});

test("a title and a table that is shorter have an option each", async () => {
  const [title, table] = ["Report,Sales\nYear,2026\nMonth,5\nBy,Ann\n", "region,cases\nNorth,5"];
  const options = await expectAdvice(rowsOf(`${title}\n${table}`), ",", rowsOf(table));
  expect(options).toEqual(["--skip-line 1-5", "--skip-line 6-7", "--header"]);
});

test.each<Request>([{ as: "map", key: "region" }, { columns: ["town:string"] }, { as: "map", header: true }])(
  "other options don't hide a title: %j",
  async request => {
    const table = "region,town\nNorth,Hull\nSouth,Bath\nWest,Truro\n";
    const input = `Report,Sales\nYear,2026\n\n${table}`;
    await expect(read(input, request)).rejects.toThrow("--skip-line 1-3 for a title");
    expect(await read(input, { ...request, skippedLines: ["1-3"] })).toEqual(await read(table, request));
  },
);

test.each([
  "Ann,pending,2000\nBob,17,1500",
  "Jörg,offen,1999\nUwe,17,80\nEva,3,650",
  "Ann,pending,2000,2001\nBob,17,1500,1400",
  "Rent,2000,2001\nFood,512,498",
  "家賃,2000,2001\n食費,512,98\n交通,60,62",
  "Rent,2000,2001,2003\nFood,512,498,505",
  "Rent,1900,1950,2000\nFood,512,498,505",
])("years that could be amounts make no header: %j", async text => {
  expect(await expectAdvice(rowsOf(text), ",", rowsOf(text))).toEqual(["--header", "--no-header"]);
});

test.each([
  "country,2000,2010,2020\nChile,15.3,17.1,19.3\nPeru,26.7,29.2,33.3",
  "страна,2020,2015,2010\nЧили,512,498,505",
  "country,2023,2024\nChile,19658835,19764771",
  "id,name,2024\n1,Ann,1500",
  "item\nmilk\neggs\nRemember to call the plumber on Monday.",
  "項目\n牛乳\n月曜日に配管工に電話してください。",
  "name,n\nAnn,1\nBob,2\nCy,3",
  "name,city,land\nAnn,Rome,Italy\n\nBob,Oslo,Norway\nEva,Bern,Switzerland\nTom,Nice,France",
  "name,n\nAnn,10\nTotal,7\nSource,4",
  "name,city,age\nAnn,Rome,30\nBob,Oslo,41\nCarol,,",
  "id,name,city\n1,Ann,Rome\n2,,",
  "chromosome,genes\n21,234\n22,488\nX,842",
  "rooms,households\n1,50\n2,81\n3,64\n4 or more,12",
  "Alter,n\n0-14,5\n15-64,30\n65 und mehr,9",
  "place,driver,team,laps,time\n1,Ann,Red,50,1:30\n2,Bob,Blue,50,1:32\nDNF,Di,Red,12,Engine",
])("a table needs no option: %j", async text => {
  expect(await read(text)).toEqual(modelOf(rowsOf(text)));
});
