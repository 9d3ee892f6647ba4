/** Reads records from CSV. Where a file can be read in two ways, the error names the options that choose one. */
import { showValue } from "../base/arguments.ts";
import { attempt } from "../base/attempt.ts";
import { SharedMap } from "../collections/index.ts";
import { uniqueNames } from "./cells.ts";
import { Column, columnsOf } from "./csv-columns.ts";
import { type CsvOptions, type Dialect, dialectOf } from "./csv-dialect.ts";
import { dataIn, isHeader, lastHeaderIn, MAX_TITLE_LINES, SAMPLE_SIZE, unitIn } from "./csv-header.ts";
import { Footer, isLabelled, isSparse, skipOption } from "./csv-notes.ts";
import { isFilled, type Row, RowReader } from "./csv-rows.ts";
import { keyMatcher } from "./entry.ts";
import { setOwn } from "./json-parser.ts";
import { type InputRecord, listFields, RecordError } from "./json-records.ts";
import { fail } from "./members.ts";

/** Characters per batch of records. A batch that survives a young collection stays in memory until a full one. */
const BATCH_LENGTH = 8192;
/** Characters in the first batch, whose rows are compared with the header. */
const FIRST_BATCH_LENGTH = 32_768;

export class CsvReader {
  readonly #options: CsvOptions;
  readonly #dialect: Dialect;
  readonly #declared: [name: string, type: string][];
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
  /** Whether the next record could show that the header has no cell for a column of row names. */
  #mayLackName = false;
  /** The first row that would also be valid if its quotes were text. Null once quotes are known to be in use. */
  #quoteDoubt: Row | null | undefined;
  readonly #footer: Footer;

  constructor(head: string, options: CsvOptions) {
    const { as, key, header } = options;
    this.#options = options;
    this.#declared = columnsOf(options);
    this.#types = new Map(this.#declared);
    this.#named = [key ?? [], ...this.#types.keys().filter(name => name !== "")].flat();
    this.#nulls = new Set(options.nulls?.map(text => text.trim()));
    this.#width = as === "set" ? 1 : as === "map" && key === undefined ? 2 : undefined;
    this.#footer = new Footer(options, this.#width === undefined);
    if (options.quotes !== undefined) this.#quoteDoubt = null;
    this.#dialect =
      header === false
        ? dialectOf(head, [], this.#declared.length || this.#width, options)
        : dialectOf(head, this.#named, this.#width, options);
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
        if (taken < FIRST_BATCH_LENGTH) continue;
        yield this.#recordsOf(rows);
        rows = [];
      }
      skipped = Math.max(0, skipped - text.length);
      // Don't wait for the end of a row that is already too wide, even with a column of row names.
      const { cells, line } = reader.row;
      const isWide = this.#names.length > 0 && cells.length > this.#names.length + 1 && isFilled(cells.at(-1)!);
      if (isWide && !this.#options.ragged && !this.#dialect.isSkipped?.(line))
        this.#failWidth(reader.row, `at least ${cells.length}`);
    }
    yield this.#recordsOf(rows.concat(reader.end()));
    if (this.#quoteDoubt) this.#failQuotes(this.#quoteDoubt);
    for (const { ambiguity } of this.#columns) if (ambiguity) throw ambiguity;
    this.#footer.end();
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
    const names = header === false ? this.#columns.map(({ name }) => name) : this.#declared.map(([name]) => name);
    const types = new Map([...names.map(name => [name, this.#types.get(name)] as const), ...changes]);
    return option("columns", [...types].map(([name, type]) => (type ? `${name}:${type}` : name)).join(","));
  }

  #recordsOf(rows: Row[]): InputRecord[] {
    if (this.#names.length === 0 && rows.length > 0) {
      if (this.#options.header === false) this.#nameColumns(rows[0]!, rows.slice(1));
      else this.#readHeader(rows.shift()!, rows.slice(0, SAMPLE_SIZE));
    }
    const records: InputRecord[] = [];
    // In a file of one column, `""` is an empty cell. In any other, it is an empty row.
    const filled = this.#names.length > 1 ? rows.filter(({ cells }) => cells.length > 1 || cells[0] !== "") : rows;
    for (const row of this.#footer.recordsIn(filled, this.#names.length)) {
      if (!this.#repeatsHeader(row)) records.push({ value: this.#valueOf(row), line: row.line });
      this.#mayLackName = false;
    }
    return records;
  }

  #nameColumns(first: Row, rows: readonly Row[]): void {
    const { option } = this.#options;
    this.#checkTitle(first, rows, false, "remove the empty row below it if it is a record");
    const names = this.#declared.map(([name]) => name);
    const count = this.#width ?? first.cells.length;
    this.#setNames(names.length > 0 ? names : Array.from({ length: count }, (_, i) => `_${i + 1}`));
    this.#checkColumns(first, "the input", `. List all columns, in their order, with ${option("columns")}`);
  }

  #readHeader(row: Row, sample: readonly Row[]): void {
    const { header, option } = this.#options;
    const names = row.cells.slice(0, row.cells.findLastIndex(isFilled) + 1).map(cell => cell.trim());
    const choice = `add ${option("header")} if it is the header, or ${option("no-header")} if it is data`;
    // To name the column of row names confirms that the rows have one.
    const isOneShort = sample[0]?.cells.length === names.length + 1 && names[0] !== "" && !names.includes("_1");
    if (isOneShort && this.#named.includes("_1")) names.unshift("");
    this.#setNames(names);
    const below = sample.map(({ cells }) => cells.map(cell => cell.trim()));
    // A row that is too wide or repeats the header has an error of its own, which says more.
    const isFaulty = sample.some(row => this.#widthOf(row) > names.length || this.#equalsHeader(row));
    const isInDoubt = !header && (!isFaulty || this.#options.ragged || this.#width !== undefined);
    // This comes first, because the other errors advise an option that would store a second header as a record.
    // A row that lacks a named column is not the header at all.
    const hasNamed = this.#named.every(name => this.#columns.some(column => column.name === name));
    if (isInDoubt && hasNamed) this.#checkSecondHeader(row, sample, [names, ...below]);
    const renamed = this.#columns.findIndex(({ name }, i) => name !== (names[i] || `_${i + 1}`));
    if (renamed >= 0 && !header) {
      const [name, unique] = [names[renamed] || `_${renamed + 1}`, this.#columns[renamed]!.name].map(showValue);
      fail(row, `the column name ${name} is repeated: ${choice}. A header then gets the name ${unique}`);
    }
    const others = `If it is data, add ${option("no-header")} and list the names in ${option("columns")}`;
    this.#checkColumns(
      row,
      "the header",
      `. ${this.#titleAdvice()}. ${others}. If it is split wrongly, add ${option("delimiter")}`,
    );
    this.#mayLackName = row.cells.length === this.#names.length && this.#width === undefined;
    if (row.quoted !== undefined) this.#quoteDoubt = null;
    if (!isInDoubt || this.#named.length > 0) return;
    const isBare = names.length === 1 || this.#dialect.isSpaced;
    if (!isHeader(names, below, this.#options))
      this.#checkTitle(row, sample, isBare, `${option("header")} if it is the header`);
    // A set or a map of pairs does not store the names, so a wrong guess would leave no trace.
    if (this.#width !== undefined) fail(row, `the row may be the header or data${listFields(names)}: ${choice}`);
    const data = dataIn(names, below, this.#options);
    if (data !== undefined) fail(row, `the header resembles data, because it has ${showValue(data)}: ${choice}`);
  }

  /** @param isBare whether the row is one cell or one sentence, so that an empty row below it is evidence enough */
  #checkTitle(row: Row, [next, third]: readonly Row[], isBare: boolean, otherwise: string): void {
    const isHeading = this.#options.header !== false && (isLabelled(row) || this.#names.length === 1);
    const isNote = isLabelled(row) || isSparse(row, next ? this.#widthOf(next) : 0);
    if (next?.isApart && !third?.isApart ? isNote || isBare : isNote && isHeading)
      fail(row, `the row looks like a title: add ${skipOption(this.#options, row)}, or ${otherwise}`);
  }

  /** Refuses rows after the first that may be the header, or belong to it. `table` has the cells of all of them. */
  #checkSecondHeader(row: Row, sample: readonly Row[], table: readonly string[][]): void {
    const options = this.#options;
    const { option } = options;
    const skip = (count: number) => `add ${skipOption(options, sample[0]!, sample[count - 1])}`;
    const at = this.#named.length === 0 ? lastHeaderIn(table, options) : -1;
    // A row that only repeats cells from above it is no other header.
    if (at > 0 && table[at]!.some(name => name !== "" && !table.slice(0, at).some(cells => cells.includes(name)))) {
      const { line } = sample[at - 1]!;
      const advice = `add ${skipOption(options, row, { line: line - 1 })} for a title, or ${option("header")} if line ${line} is a record`;
      fail(row, `the header may be this line or line ${line}: ${skip(at)} for a second header or units. Or ${advice}`);
    }
    const { count, unit } = unitIn(table.slice(1), i => !this.#types.get(this.#columns[i]?.name ?? ""), options) ?? {};
    const problem = `the row has ${showValue(unit)} above the records, like a second header or a row of units`;
    if (count) fail(sample[0]!, `${problem}: ${skip(count)}, or ${option("header")} if it is a record`);
  }

  /** Databases write TSV without quoting, so its quotes may be text. A single column may only seem to be TSV. */
  #isTabbed(): boolean {
    return this.#dialect.delimiter === "\t" && (this.#names.length > 1 || this.#options.isTsv === true);
  }

  #setNames(names: string[]): void {
    this.#names = names;
    this.#columns.length = 0;
    this.#addColumns(names.length);
    const { key } = this.#options;
    this.#keyIndex = this.#width === undefined ? this.#columns.findIndex(({ name }) => name === key) : 0;
  }

  #addColumns(count: number): void {
    const names = uniqueNames(Array.from({ length: count }, (_, i) => this.#names[i] || `_${i + 1}`));
    for (const name of names.slice(this.#columns.length))
      this.#columns.push(
        new Column(name, this.#types.get(name) || "string", this.#dialect.hasDecimalPoint, this.#options.option, type =>
          this.#columnsWith([[name, type]]),
        ),
      );
  }

  #checkColumns(row: Row, subject: string, advice: string): void {
    const fields = this.#columns.map(({ name }) => name);
    const missing = this.#named.find(name => !fields.includes(name));
    if (missing !== undefined)
      fail(row, `${subject} has no column ${showValue(missing)}${listFields(fields)}${advice}`);
    if (this.#width !== undefined && fields.length !== this.#width)
      fail(
        row,
        `a set needs one column, and a map two or ${this.#options.option("key")}${listFields(fields)}${advice}`,
      );
  }

  #equalsHeader(row: Row): boolean {
    const names = this.#names;
    if (names.length === 1 || row.cells[1]?.trim() !== names[1]) return false;
    // Concatenated files also have a byte-order mark here.
    const cells = row.cells.map(cell => cell.replace(/^\ufeff"(.*)"$/, "$1").trim());
    return names.every((name, i) => name === cells[i]) && !cells.slice(names.length).some(isFilled);
  }

  #repeatsHeader(row: Row): boolean {
    const { header, option } = this.#options;
    if (header === false || !this.#equalsHeader(row)) return false;
    if (!header)
      fail(row, `the header is repeated: add ${option("header")} to skip it, or ${option("no-header")} if it is data`);
    return true;
  }

  /** The number of cells, without the empty ones after the last column. */
  #widthOf({ cells }: Pick<Row, "cells">): number {
    const { length } = this.#names;
    return cells.length <= length ? cells.length : Math.max(length, cells.findLastIndex(isFilled) + 1);
  }

  #valueOf(row: Row): unknown {
    const { cells } = row;
    const { header, ragged, option } = this.#options;
    const names = this.#names;
    const count = this.#widthOf(row);
    // A set or a pair has no place for further cells.
    if (count !== names.length && (!ragged || count > (this.#width ?? count))) this.#failWidth(row, cells.length);
    if (count > this.#columns.length) this.#addColumns(count);
    if (this.#quoteDoubt !== null && row.quoted !== undefined) this.#checkQuotes(row);
    if (this.#width === 1) return this.#cellOf(row, 0);
    if (this.#width === 2) return [this.#cellOf(row, 0), count === 1 ? null : this.#cellOf(row, 1)];
    const record = {};
    for (let i = 0; i < count; i++) {
      if (!names[i]) {
        if (cells[i] === "") continue;
        // R and pandas leave the first column without a name.
        if (i > 0 && i < names.length && header === undefined && this.#named.length === 0)
          fail(
            row,
            `a column without a name has a cell: add ${option("header")} to name it "_${i + 1}", with ${skipOption(this.#options, row)} if this row is a second header. ${this.#titleAdvice()}`,
          );
      }
      setOwn(record, this.#columns[i]!.name, this.#cellOf(row, i));
    }
    return record;
  }

  #cellOf(row: Row, index: number): unknown {
    const cell = row.cells[index]!;
    const column = this.#columns[index]!;
    if (this.#nulls.size > 0 && this.#isNull(row, index)) return null;
    const value = column.convert(cell, row.line);
    if (index === this.#keyIndex && typeof value === "string" && (value === "" || value.trim().length < value.length))
      this.#checkKey(row, value, column);
    return value;
  }

  #checkKey(row: Row, key: string, column: Column): void {
    if (this.#types.get(column.name) === "string") return;
    const keep = `${column.asType("string")} to keep it`;
    if (!isFilled(key))
      fail(
        row,
        `the key ${showValue(column.name)} is empty, as in a second header or a row of units or totals: add ${skipOption(this.#options, row)}, or use ${keep}`,
      );
    fail(
      row,
      `the key ${showValue(key)} has spaces, which a lookup would miss: use ${column.asType("trimmed")}, or ${keep}`,
    );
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
    const isSplit = cells.some(cell => cell.includes(delimiter) || /[\r\n]/.test(cell));
    const lines = isSplit ? row.cells.join(delimiter).split(/[\r\n]+/) : [];
    const isWhole = lines.every(line => this.#widthOf({ cells: line.split(delimiter) }) === this.#names.length);
    const spansRows = (cell: string) =>
      /[\r\n]/.test(cell) && cell.includes(delimiter) && (isSpaced || !cell.includes(`${delimiter} `));
    if (cells.some(cell => cell.includes('"')) || (!isWhole && !this.#options.ragged)) this.#quoteDoubt = null;
    else if (this.#isTabbed() || (isWhole && cells.some(spansRows))) this.#quoteDoubt ??= row;
  }

  #failQuotes({ cells, quoted, line }: Row): never {
    const { option } = this.#options;
    const problem = cells.some(cell => /[\r\n]/.test(cell))
      ? "a quoted cell spans lines that look like rows, so its quotes may be stray ones"
      : `the cell ${showValue(cells[quoted!.indexOf(true)])} is in quotes, which are text in many TSV files`;
    fail({ line }, `${problem}: add ${option("no-quotes")} if quotes are ordinary text, or else ${option("quotes")}`);
  }

  #failWidth(row: { line: number }, count: number | string): never {
    const { header, option } = this.#options;
    const { delimiter, firstLine } = this.#dialect;
    const source =
      header !== false
        ? "the header names"
        : this.#declared.length > 0
          ? `${option("columns")} names`
          : "the records have";
    const ragged = this.#width === undefined ? `add ${option("ragged")} if rows may differ, or ` : "";
    const advice = `${ragged}check ${option("delimiter")} and ${option("no-quotes")}, or quote cells that contain ${showValue(delimiter)}`;
    const title = header !== false && row.line < firstLine + MAX_TITLE_LINES ? `. ${this.#titleAdvice()}` : "";
    // R's `write.table` gives the column of row names no cell in the header.
    const rowNames =
      this.#mayLackName && count === this.#names.length + 1
        ? `. If the first cell is a row name, as R writes it, use ${this.#columnsWith([["_1", "string"]])}`
        : "";
    fail(row, `${source} ${this.#names.length} columns, the row has ${count}: ${advice}${title}${rowNames}`);
  }

  #titleAdvice(): string {
    const { option } = this.#options;
    const options = `${option("header")} and ${option("columns", "NAME:string")}`;
    return `If line ${this.#dialect.firstLine} is a title, add ${skipOption(this.#options, { line: this.#dialect.firstLine })}, or ${options} with a name that only the header has`;
  }
}
