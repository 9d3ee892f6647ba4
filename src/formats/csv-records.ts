/** Reads records from CSV. Where a file can be read in two ways, the error names the options that choose one. */
import { showValue } from "../base/arguments.ts";
import { attempt } from "../base/attempt.ts";
import { SharedMap } from "../collections/index.ts";
import { uniqueNames } from "./cells.ts";
import { Column, columnsOf } from "./csv-columns.ts";
import { type CsvOptions, type Dialect, dialectOf } from "./csv-dialect.ts";
import { type Cells, dataIn, isHeader, lastHeaderIn, MARKED, MAX_TITLE_LINES, SAMPLE_SIZE } from "./csv-header.ts";
import { addTo, footerIn } from "./csv-notes.ts";
import { isFilled, type Row, RowReader, trimmed } from "./csv-rows.ts";
import { keyMatcher } from "./entry.ts";
import { setOwn } from "./json-parser.ts";
import { type InputRecord, listFields, RecordError } from "./json-records.ts";
import { fail } from "./members.ts";

/** Characters per batch of records. A batch that survives a young collection stays in memory until a full one. */
const BATCH_LENGTH = 8192;
/** Characters in the first batch, whose rows are compared with the header. */
const FIRST_BATCH_LENGTH = 32_768;
/** How many rows of units or descriptions may follow a header. */
const MAX_CAPTION_ROWS = 3;
const MAX_NOTE_ROWS = 1000;

export class CsvReader {
  readonly #options: CsvOptions;
  readonly #dialect: Dialect;
  readonly #types: ReadonlyMap<string, string>;
  /** The columns that the options name. */
  readonly #named: string[];
  readonly #nulls: ReadonlySet<string>;
  /** The number of columns of a set, or of a map without a key field. */
  readonly #width: number | undefined;
  /** The names as they were given, so those of unnamed columns are empty. */
  #names: string[] = [];
  readonly #columns: Column[] = [];
  #keyIndex = -1;
  /** The latest records, which the last rows are compared with, and the sums of the columns above them. */
  readonly #recent: Row[] = [];
  readonly #sums: number[] = [];
  /** The first row that would also be valid if its quotes were text. Null once quotes are known to be in use. */
  #quoteDoubt: Row | null | undefined;

  constructor(head: string, options: CsvOptions) {
    const { as, key, header } = options;
    this.#options = options;
    this.#types = new Map(columnsOf(options));
    this.#named = [key ?? [], ...this.#types.keys().filter(name => name !== "")].flat();
    this.#nulls = new Set(options.nulls?.map(text => text.trim()));
    this.#width = as === "set" ? 1 : as === "map" && key === undefined ? 2 : undefined;
    if (options.quotes !== undefined) this.#quoteDoubt = null;
    const width = (header === false && columnsOf(options).length) || this.#width;
    this.#dialect = dialectOf(head, header === false ? [] : this.#named, width, options);
  }

  /** Yields an object for each row. A set gets the only cell instead, and a map without a key field both cells. */
  async *read(texts: AsyncIterable<string>): AsyncGenerator<InputRecord[]> {
    const { doubt, firstLine } = this.#dialect;
    if (doubt !== undefined) fail({ line: firstLine }, doubt);
    const reader = new RowReader(this.#dialect, this.#options.option);
    let skipped = this.#dialect.start;
    let [rows, taken]: [Row[], number] = [[], 0];
    for await (const text of texts) {
      for (let at = skipped; at < text.length; at += BATCH_LENGTH) {
        const piece = text.slice(at, at + BATCH_LENGTH);
        rows = rows.concat(reader.read(piece));
        taken += piece.length;
        if (taken >= FIRST_BATCH_LENGTH) yield this.#recordsOf(rows, false);
      }
      skipped = Math.max(0, skipped - text.length);
    }
    yield this.#recordsOf(rows.concat(reader.end()), true);
    if (this.#quoteDoubt) this.#failQuotes(this.#quoteDoubt);
    for (const { ambiguity } of this.#columns) if (ambiguity) throw ambiguity;
  }

  /** @throws RecordError if a column without a declared type would put strings among values of other types in `old` */
  checkMerge(old: unknown, changes: unknown): void {
    if (!(old instanceof SharedMap && changes instanceof SharedMap)) return;
    const isPairs = this.#width !== undefined;
    const open = new Set(
      this.#columns.slice(isPairs ? 1 : 0).flatMap(({ name }) => (this.#types.get(name) ? [] : name)),
    );
    const lost: [name: string, type: string][] = [];
    // The sample stands for the records that new keys will join.
    for (const keys of [changes.keys().map(keyMatcher(old)), old.keys().take(SAMPLE_SIZE)])
      for (const key of keys) {
        if (open.size === 0) break;
        // A merge does not need the old values, so one that cannot be decoded must not fail it.
        const record = attempt(() => old.get(key) as Record<string, unknown> | null);
        for (const name of open) {
          const value = isPairs ? record : record && Object.hasOwn(record, name) ? record[name] : undefined;
          const type = typeof (value ?? "");
          if (type !== "string" && open.delete(name)) lost.push([name, type.replace("bigint", "number")]);
        }
      }
    if (lost.length === 0) return;
    const objects = lost.filter(([, type]) => type !== "number" && type !== "boolean");
    const columns = objects.length > 0 ? objects : lost;
    const problem = `the cells of ${columns.map(([name]) => showValue(name)).join(", ")} are strings, unlike the existing values`;
    const asStrings = `${this.#columnsWith(columns.map(([name]) => [name, "string"]))} to store strings`;
    throw new RecordError(
      objects.length > 0
        ? `${problem}, which CSV cannot express: merge JSON instead, or use ${asStrings}`
        : `${problem}: use ${this.#columnsWith(lost)}, or ${asStrings}`,
    );
  }

  /** Formats the whole option `columns` with these types, because without a header it must list every column. */
  #columnsWith(changes: readonly (readonly [name: string, type: string])[]): string {
    const { header, option } = this.#options;
    const names = header === false ? this.#columns.map(({ name }) => name) : [...this.#types.keys()];
    const types = new Map([...names.map(name => [name, this.#types.get(name)] as const), ...changes]);
    return option("columns", [...types].map(([name, type]) => (type ? `${name}:${type}` : name)).join(","));
  }

  /** Removes rows and converts them. Those that may be a footer stay until the end, so that its error comes first. */
  #recordsOf(rows: Row[], isEnd: boolean): InputRecord[] {
    const { header, option } = this.#options;
    const ifRepeated = `add ${option("header")} to skip it, or ${option("no-header")} if it is data`;
    if (this.#names.length === 0 && rows.length > 0) {
      if (header === false) this.#nameColumns(rows[0]!, rows.slice(1));
      else this.#readHeader(rows.shift()!, rows.slice(0, SAMPLE_SIZE));
    }
    const last = isEnd ? [...this.#recent, ...rows].filter(row => header === false || !this.#equalsHeader(row)) : [];
    this.#refuseFooter(footerIn(last, this.#sums, this.#options));
    const held = rows.findIndex((row, at) => rows.length - at <= (row.isApart ? MAX_NOTE_ROWS : MAX_TITLE_LINES));
    for (const { cells } of this.#recent.splice(0, this.#recent.length - SAMPLE_SIZE)) addTo(this.#sums, cells);
    const records: InputRecord[] = [];
    for (const row of rows.splice(0, isEnd ? rows.length : held)) {
      // In a file of one column, `""` is an empty cell. In any other, it is an empty row.
      if (row.cells.length === 1 && row.cells[0] === "" && this.#names.length > 1) continue;
      if (row.isApart && this.#names[1] && isMarked(row) && !row.cells.slice(1).some(isFilled))
        this.#refuseFooter([row]);
      if (header === false || !this.#equalsHeader(row)) records.push({ value: this.#valueOf(row), line: row.line });
      else if (!header) fail(row, `the header is repeated: ${ifRepeated}`);
      this.#recent.push(row);
    }
    return records;
  }

  #refuseFooter([first, ...others]: readonly Row[]): void {
    const { header, option } = this.#options;
    if (first === undefined) return;
    // The option confirms doubtful rows, but not after an empty row if every such import needs it anyway.
    const isOptional = !first.isApart || (header !== false && this.#width === undefined && !isMarked(first));
    if (isOptional && header !== undefined) return;
    const problem = `the row has ${showValue(first.cells.find(isFilled))} after the records, like a row of totals or a note`;
    const keep = isOptional ? option("header") : "remove the empty row above it";
    const mayBeTable = first.isApart && others.length > 0 && first.line <= MAX_TITLE_LINES;
    const title = mayBeTable ? `, or ${this.#skip(this.#dialect.firstLine, first.line - 1)} for a title` : "";
    fail(first, `${problem}: add ${this.#skip(first.line, others.at(-1)?.line)}${title}, or ${keep} if it is a record`);
  }

  #nameColumns(first: Row, rows: readonly Row[]): void {
    this.#checkTitle(first, rows);
    const names = columnsOf(this.#options).map(([name]) => name);
    const count = this.#width ?? first.cells.length;
    this.#setNames(names.length > 0 ? names : Array.from({ length: count }, (_, i) => `_${i + 1}`));
    this.#checkColumns(first, `List all columns, in their order, with ${this.#options.option("columns")}`);
  }

  #readHeader(row: Row, sample: readonly Row[]): void {
    const { header, option } = this.#options;
    const names = trimmed(row).slice(0, row.cells.findLastIndex(isFilled) + 1);
    const choice = `add ${option("header")} if it is the header, or ${option("no-header")} if it is data`;
    // To name the column of row names confirms that the rows have one.
    const isOneShort = sample[0]?.cells.length === names.length + 1 && names[0] !== "" && !names.includes("_1");
    if (isOneShort && this.#named.includes("_1")) names.unshift("");
    this.#setNames(names);
    const below = sample.map(trimmed);
    // A row that is too wide or repeats the header has an error of its own, which says more.
    const isFaulty = sample.some(row => this.#widthOf(row) > names.length || this.#equalsHeader(row));
    const fits = !isFaulty || this.#options.ragged === true || this.#width !== undefined;
    // This comes first, because the other errors advise an option that would store a second header as a record.
    // A row that lacks a named column is not the header at all.
    const hasNamed = this.#named.every(name => this.#columns.some(column => column.name === name));
    if (!header || !hasNamed) this.#checkSecondHeader(row, sample, [names, ...below], fits && hasNamed);
    const renamed = this.#columns.findIndex(({ name }, i) => name !== (names[i] || `_${i + 1}`));
    if (renamed >= 0 && !header) {
      const [name, unique] = [names[renamed] || `_${renamed + 1}`, this.#columns[renamed]!.name].map(showValue);
      fail(row, `the column name ${name} is repeated: ${choice}. A header then gets the name ${unique}`);
    }
    const others = `If it is data, add ${option("no-header")} and list the names in ${option("columns")}`;
    this.#checkColumns(row, `${this.#titleAdvice()}. ${others}. If it is split wrongly, add ${option("delimiter")}`);
    if (row.quoted !== undefined) this.#quoteDoubt = null;
    if (header || !fits || this.#named.length > 0) return;
    if (!isHeader(names, below, this.#options)) this.#checkTitle(row, sample);
    // A set or a map of pairs does not store the names, so a wrong guess would leave no trace.
    if (this.#width !== undefined) fail(row, `the row may be the header or data${listFields(names)}: ${choice}`);
    const data = dataIn(names, below, this.#options);
    if (data !== undefined) fail(row, `the header resembles data, because it has ${showValue(data)}: ${choice}`);
    const unnamed = names.findIndex((name, i) => i > 0 && name === "" && below.some(cells => cells[i]));
    const advice = `add ${option("header")} to name it "_${unnamed + 1}", and ${option("skip-line")} for any second header`;
    if (unnamed > 0) fail(row, `a column without a name has cells: ${advice}. ${this.#titleAdvice()}`);
  }

  #checkTitle(row: Row, [next, third]: readonly Row[]): void {
    const { header, option } = this.#options;
    const isLabelled = isMarked(row) && !row.cells.slice(1).some(cell => MARKED.test(cell));
    const isNote = isLabelled || 2 * row.cells.filter(isFilled).length <= (next ? this.#widthOf(next) : 0);
    // For a header of one cell or one sentence, an empty row below it is evidence enough.
    const isBare = header !== false && (this.#names.length === 1 || this.#dialect.isSpaced || isLabelled);
    const keep = header === false ? "remove the empty row below it" : `add ${option("header")}`;
    if (next?.isApart && !third?.isApart ? isNote || isBare : isNote && isBare)
      fail(row, `the row looks like a title: add ${this.#skip(row.line)}, or ${keep} if it belongs to the table`);
  }

  /** Refuses rows after the first that may be the header, or belong to it. `fits`: the first could be the header too. */
  #checkSecondHeader(row: Row, sample: readonly Row[], table: readonly Cells[], fits: boolean): void {
    const options = this.#options;
    // Units leave gaps, or are all dashes. A declared type settles what its column holds.
    const isOpen = (i: number) => !this.#types.get(this.#columns[i]?.name ?? "");
    const isUnderlined = /^[-,]{2,}$/.test(table[1]?.join() ?? "") && table[1]!.some((_, i) => isOpen(i));
    const units = lastHeaderIn(table, options, (cells, i) => isOpen(i) && table.indexOf(cells) <= MAX_CAPTION_ROWS);
    const mayBeHeader = (cells: Cells) =>
      !cells.slice(1, cells.findLastIndex(isFilled)).includes("") && this.#named.every(name => cells.includes(name));
    const gaps = [...sample.keys().filter(i => sample[i]!.isApart && !isMarked(sample[i]!))].map(i => i + 1);
    const other = this.#named.length === 0 || !fits ? lastHeaderIn(table, options, mayBeHeader, gaps) : -1;
    const isApart = gaps.includes(other);
    const at = other > 0 ? other : Math.max(units, +isUnderlined);
    // Values that only the last few rows have may be notes.
    const isNote = () => sample[at]?.isApart || footerIn(sample, [], options).includes(sample[at]!);
    if (at <= 0 || (!isApart && (!fits || (2 * at >= sample.length && isNote())))) return;
    const { line } = sample[at - 1]!;
    const readings = [
      !isApart && `add ${this.#skip(sample[0]!.line, line)} for a second header or units`,
      other > 0 && `add ${this.#skip(row.line, line - 1)} for a title`,
      fits && isApart && 2 * at > table.length && `add ${this.#skip(line, sample.at(-1)!.line)} for notes`,
      fits && `${options.option("header")} if line ${line} is a record`,
    ];
    const advice = readings.filter(Boolean).join(", or ");
    fail({ line }, `the row has ${showValue(table[at]!.find(isFilled))} above the records, like a header: ${advice}`);
  }

  /** @param count the number of columns, which a ragged row may raise */
  #setNames(names: string[], count = names.length): void {
    const { key, option } = this.#options;
    this.#names = names;
    const unique = uniqueNames(Array.from({ length: count }, (_, i) => names[i] || `_${i + 1}`));
    for (const name of unique.slice(this.#columns.length)) {
      const asType = (type: string) => this.#columnsWith([[name, type]]);
      const type = this.#types.get(name) || "string";
      this.#columns.push(new Column(name, type, this.#dialect.hasDecimalPoint, option, asType));
    }
    this.#keyIndex = this.#width === undefined ? unique.indexOf(key!) : 0;
  }

  #checkColumns(row: Row, advice: string): void {
    const fields = this.#columns.map(({ name }) => name);
    const missing = this.#named.find(name => !fields.includes(name));
    const rest = `${listFields(fields)}. ${advice}`;
    if (missing !== undefined) fail(row, `the table has no column ${showValue(missing)}${rest}`);
    if (this.#width !== undefined && fields.length !== this.#width)
      fail(row, `a set needs one column, and a map two or ${this.#options.option("key")}${rest}`);
  }

  #equalsHeader(row: Row): boolean {
    const names = this.#names;
    if (names.length === 1 || row.cells[1]?.trim() !== names[1]) return false;
    // Concatenated files also have a byte-order mark here.
    const cells = row.cells.map(cell => cell.replace(/^\ufeff"(.*)"$/, "$1").trim());
    return names.every((name, i) => name === cells[i]) && !cells.slice(names.length).some(isFilled);
  }

  /** The number of cells, without the empty ones after the last column. */
  #widthOf({ cells }: Pick<Row, "cells">): number {
    const { length } = this.#names;
    return cells.length <= length ? cells.length : Math.max(length, cells.findLastIndex(isFilled) + 1);
  }

  #valueOf(row: Row): unknown {
    const { cells } = row;
    const names = this.#names;
    const count = this.#widthOf(row);
    // A set or a pair has no place for further cells.
    if (count !== names.length && (!this.#options.ragged || count > (this.#width ?? count))) this.#failWidth(row);
    if (count > this.#columns.length) this.#setNames(names, count);
    if (this.#quoteDoubt !== null && row.quoted !== undefined) this.#checkQuotes(row);
    if (this.#width === 1) return this.#cellOf(row, 0);
    if (this.#width === 2) return [this.#cellOf(row, 0), count === 1 ? null : this.#cellOf(row, 1)];
    const record = {};
    for (let i = 0; i < count; i++)
      if (names[i] || cells[i] !== "") setOwn(record, this.#columns[i]!.name, this.#cellOf(row, i));
    return record;
  }

  #cellOf(row: Row, index: number): unknown {
    const cell = row.cells[index]!;
    const column = this.#columns[index]!;
    if (this.#nulls.size > 0 && this.#isNull(row, index)) return null;
    const value = column.convert(cell, row.line);
    if (index !== this.#keyIndex || typeof value !== "string") return value;
    if ((value !== "" && value.trim() === value) || this.#types.get(column.name) === "string") return value;
    const problem = isFilled(value)
      ? `${showValue(value)} has spaces, which a lookup would miss: use ${column.asType("trimmed")}, or`
      : `${showValue(column.name)} is empty, as in a second header or a row of units or totals: add ${this.#skip(row.line)}, or use`;
    return fail(row, `the key ${problem} ${column.asType("string")} to keep it`);
  }

  /** R and PostgreSQL quote a string that equals their marker, such as NA for Namibia. */
  #isNull({ cells, quoted, line }: Row, index: number): boolean {
    const text = cells[index]!.trim();
    if (!quoted?.[index]) return this.#nulls.has(text);
    if (this.#nulls.has(`"${text}"`)) return true;
    if (!this.#nulls.has(text)) return false;
    const column = this.#columns[index]!;
    if (this.#types.get(column.name)) return !column.isText;
    const advice = `add ${this.#options.option("null", `"${text}"`)} if it is null, or use ${column.asType("string")} if it is text`;
    return fail({ line }, `${showValue(text)} marks a missing value, but is in quotes here: ${advice}`);
  }

  /** A doubled quote shows that cells are quoted on purpose. So does a row that would be invalid without quotes. */
  #checkQuotes(row: Row): void {
    const { delimiter, isSpaced } = this.#dialect;
    const cells = row.cells.filter((_, i) => row.quoted![i]);
    const lines = row.cells.join(delimiter).split(/[\r\n]+/);
    const fits = (line: string) => this.#widthOf({ cells: line.split(delimiter) }) === this.#names.length;
    const isWhole = lines.length > 1 ? lines.every(fits) : !cells.join("").includes(delimiter);
    const spansRows = (cell: string) =>
      /[\r\n]/.test(cell) && cell.includes(delimiter) && (isSpaced || !cell.includes(`${delimiter} `));
    // Databases write TSV without quoting, so its quotes may be text. A single column may only seem to be TSV.
    const isTabbed = delimiter === "\t" && (this.#names.length > 1 || this.#options.isTsv);
    if (cells.some(cell => cell.includes('"')) || (!isWhole && !this.#options.ragged)) this.#quoteDoubt = null;
    else if (isTabbed || (isWhole && cells.some(spansRows))) this.#quoteDoubt ??= row;
  }

  #failQuotes({ cells, quoted, line }: Row): never {
    const { option } = this.#options;
    const problem = cells.some(cell => /[\r\n]/.test(cell))
      ? "a quoted cell spans lines that look like rows, so its quotes may be stray ones"
      : `the cell ${showValue(cells[quoted!.indexOf(true)])} is in quotes, which are text in many TSV files`;
    fail({ line }, `${problem}: add ${option("no-quotes")} if quotes are ordinary text, or else ${option("quotes")}`);
  }

  #failWidth(row: Row): never {
    const { header, option } = this.#options;
    const { delimiter, firstLine } = this.#dialect;
    const [width, count] = [this.#names.length, row.cells.length];
    const source = header === false ? `${option("columns")} or the first row has` : "the header names";
    const ragged = this.#width === undefined ? `add ${option("ragged")} if rows may differ, or ` : "";
    let advice = `${ragged}check ${option("delimiter")} and ${option("no-quotes")}, or quote cells that contain ${showValue(delimiter)}`;
    if (header !== false && row.line < firstLine + MAX_TITLE_LINES)
      advice += `. ${this.#titleAdvice(width === 1 ? this.#recent.at(-1)?.line : undefined)}`;
    // R's `write.table` gives the column of row names no cell in the header.
    if (header !== false && ragged && this.#recent.length === 0 && count === width + 1)
      advice += `. If the first cell is a row name, as R writes it, use ${this.#columnsWith([["_1", "string"]])}`;
    fail(row, `${source} ${width} columns, the row has ${count}: ${advice}`);
  }

  #titleAdvice(last = this.#dialect.firstLine): string {
    const [{ option }, { firstLine }] = [this.#options, this.#dialect];
    return `If line ${firstLine} ${last > firstLine ? "starts" : "is"} a title, add ${this.#skip(firstLine, last)}, or ${option("header")} and ${option("columns", "NAME:string")} with a name that only the header has`;
  }

  #skip(first: number, last = first): string {
    return this.#options.option("skip-line", first === last ? `${first}` : `${first}-${last}`);
  }
}

function isMarked(row: Row): boolean {
  return MARKED.test(row.cells.find(isFilled)?.trim() ?? "");
}
