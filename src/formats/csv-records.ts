/** Reads records from CSV. */
import { showValue } from "../base/arguments.ts";
import { attempt } from "../base/attempt.ts";
import { SharedMap } from "../collections/index.ts";
import { uniqueNames } from "./cells.ts";
import { Column, columnsOf } from "./csv-columns.ts";
import { type CsvOptions, type Dialect, dialectOf } from "./csv-dialect.ts";
import { isFilled, type Row, RowReader } from "./csv-rows.ts";
import { keyMatcher } from "./entry.ts";
import { setOwn } from "./json-parser.ts";
import { type InputRecord, listFields } from "./json-records.ts";
import { fail } from "./members.ts";

/** Characters per batch of records. A batch that survives a young collection stays in memory until a full one. */
const BATCH_LENGTH = 8192;
const MAX_TITLE_LINES = 30;
/** How many rows are compared with the header, and how many records of a map with those that are merged into it. */
const SAMPLE_SIZE = 100;
/** Matches a number, date or amount, a boolean, an email address or a URL. */
const VALUE = /^(?=.*\d)\P{L}+$|^(?:true|false)$|\S@\S|:\/\//iu;

export class CsvReader {
  /** The first warning of each kind. */
  readonly #warnings = new Map<string, string>();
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
  /** The header, until the first record has been read. */
  #header: Row | undefined;
  #doubtsQuotes = false;

  constructor(head: string, options: CsvOptions) {
    const { as, key, header } = options;
    this.#options = options;
    this.#declared = columnsOf(options);
    this.#types = new Map(this.#declared);
    this.#named = [key ?? [], ...this.#types.keys().filter(name => name !== "")].flat();
    this.#nulls = new Set(options.nulls?.map(text => text.trim()));
    this.#width = as === "set" ? 1 : as === "map" && key === undefined ? 2 : undefined;
    this.#dialect =
      header === false
        ? dialectOf(head, [], this.#declared.length || this.#width, options)
        : dialectOf(head, this.#named, this.#width, options);
  }

  get warnings(): string[] {
    return [...this.#dialect.warnings, ...this.#warnings.values()];
  }

  /** Yields an object for each row. A set gets the only cell instead, and a map without a key field both cells. */
  async *read(texts: AsyncIterable<string>): AsyncGenerator<InputRecord[]> {
    const reader = new RowReader(this.#dialect, this.#options.option);
    let skipped = this.#dialect.start;
    for await (const text of texts) {
      // The header is compared with the other rows of its batch.
      const step = this.#names.length === 0 ? text.length : BATCH_LENGTH;
      for (let at = skipped; at < text.length; at += step)
        yield this.#recordsOf(reader.read(text.slice(at, at + step)));
      skipped = Math.max(0, skipped - text.length);
      // Don't wait for the end of a row that is already too wide, even with a column of row names.
      const { cells } = reader.row;
      const { length } = this.#names;
      if (length > 0 && cells.length > length + 1 && !this.#options.ragged && isFilled(cells.at(-1)!))
        this.#failWidth(reader.row, `at least ${cells.length}`);
    }
    yield this.#recordsOf(reader.end());
    for (const { ambiguity } of this.#columns) if (ambiguity) throw ambiguity;
  }

  /** Warns about columns without a declared type whose values in `old` are not strings. */
  checkMerge(old: unknown, changes: unknown): void {
    if (!(old instanceof SharedMap && changes instanceof SharedMap)) return;
    const keys = [...old.keys().take(SAMPLE_SIZE), ...changes.keys().take(SAMPLE_SIZE).map(keyMatcher(old))];
    const isPairs = this.#width !== undefined;
    const lost = this.#columns.slice(isPairs ? 1 : 0).flatMap(({ name }) => {
      if (this.#types.get(name)) return [];
      // A merge does not need the old values, so one that cannot be decoded must not fail it.
      const values = keys.values().map(key => attempt(() => (isPairs ? old.get(key) : old.getIn(key, name))));
      const type = typeof (values.find(value => typeof (value ?? "") !== "string") ?? "");
      return type === "string"
        ? []
        : [[name, type === "object" ? "string" : type.replace("bigint", "number")] as const];
    });
    if (lost.length === 0) return;
    const { header, option } = this.#options;
    const types = new Map([
      ...(header === false ? this.#columns.map(({ name }) => [name, ""] as const) : []),
      ...this.#types,
      ...lost,
    ]);
    const columns = option("columns", [...types].map(([name, type]) => (type ? `${name}:${type}` : name)).join(","));
    const names = lost.map(([name]) => showValue(name)).join(", ");
    this.#warn(
      "types",
      `the cells of ${names} were stored as strings, unlike the existing values: merge again with ${columns}`,
    );
  }

  #recordsOf(rows: Row[]): InputRecord[] {
    if (this.#names.length === 0 && rows.length > 0) {
      if (this.#options.header === false) this.#nameColumns(rows[0]!);
      else this.#readHeader(rows.shift()!, rows.slice(0, SAMPLE_SIZE));
    }
    const records: InputRecord[] = [];
    for (const row of rows) {
      // In a file of one column, `""` is an empty cell. In any other, it is an empty row.
      if (this.#names.length > 1 && row.cells.length === 1 && row.cells[0] === "") continue;
      if (this.#header !== undefined) this.#checkRowNames(this.#header, row);
      if (!this.#repeatsHeader(row)) records.push({ value: this.#valueOf(row), line: row.line });
    }
    return records;
  }

  #nameColumns(first: Row): void {
    const { option, quotes } = this.#options;
    const names = this.#declared.map(([name]) => name);
    const count = this.#width ?? first.cells.length;
    this.#setNames(names.length > 0 ? names : Array.from({ length: count }, (_, i) => `_${i + 1}`));
    this.#checkColumns(first, "the input", `. List all columns, in their order, with ${option("columns")}`);
    this.#doubtsQuotes = quotes === undefined && this.#isTabbed();
  }

  #readHeader(row: Row, sample: readonly Row[]): void {
    const { header, quotes, option } = this.#options;
    const names = row.cells.slice(0, row.cells.findLastIndex(isFilled) + 1).map(cell => cell.trim());
    const choice = `add ${option("header")} if it is the header, or ${option("no-header")} if it is data`;
    this.#setNames(names);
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
    this.#header = row;
    this.#doubtsQuotes = quotes === undefined && row.quoted === undefined && this.#isTabbed();
    if (header || this.#named.length > 0) return;
    // A set or a map of pairs does not store the names, so a wrong guess would leave no trace.
    if (
      this.#width !== undefined ||
      names.some((name, i) =>
        resemblesData(
          name,
          sample.map(({ cells }) => cells[i]?.trim()),
        ),
      )
    )
      this.#warn("header", `line ${row.line} was read as the header, but may be data${listFields(names)}: ${choice}`);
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
        new Column(name, this.#types.get(name) || "string", this.#dialect.hasDecimalPoint, this.#options.option),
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

  /** R's `write.table` gives the column of row names no cell in the header. */
  #checkRowNames(header: Row, { cells, line }: Row): void {
    const { header: isConfirmed, ragged, option } = this.#options;
    this.#header = undefined;
    const isOneShort = header.cells.length === this.#names.length && cells.length === this.#names.length + 1;
    if (!isOneShort || !isFilled(cells.at(-1)!) || ragged || this.#width !== undefined) return;
    if (!isConfirmed)
      this.#failWidth(
        { line },
        cells.length,
        `. If the first cell is a row name, as R writes it, add ${option("header")}`,
      );
    this.#setNames(["", ...this.#names]);
    const advice = `If it is the last column that has no name, add ${option("ragged")}`;
    this.#warn(
      "row names",
      `line ${line} has one cell more than the header, so the first column was named "_1". ${advice}`,
    );
  }

  #repeatsHeader(row: Row): boolean {
    const { header, option } = this.#options;
    const names = this.#names;
    if (header === false || names.length === 1 || row.cells[1]?.trim() !== names[1]) return false;
    // Concatenated files also have a byte-order mark here.
    const cells = row.cells.map(cell => cell.replace(/^\ufeff"(.*)"$/, "$1").trim());
    if (names.some((name, i) => name !== cells[i]) || cells.slice(names.length).some(isFilled)) return false;
    if (!header)
      fail(row, `the header is repeated: add ${option("header")} to skip it, or ${option("no-header")} if it is data`);
    this.#warn("repeated", `line ${row.line} repeats the header, so it was skipped, like any later repetition`);
    return true;
  }

  #valueOf(row: Row): unknown {
    const { cells, line } = row;
    const { header, ragged, option } = this.#options;
    const names = this.#names;
    const count =
      cells.length <= names.length ? cells.length : Math.max(names.length, cells.findLastIndex(isFilled) + 1);
    // A set or a pair has no place for further cells.
    if (count !== names.length && (!ragged || count > (this.#width ?? count))) this.#failWidth(row, cells.length);
    if (count > this.#columns.length) this.#addColumns(count);
    if (this.#doubtsQuotes && row.quoted !== undefined) this.#checkQuotes(row);
    if (this.#width === 1) return this.#cellOf(row, 0);
    if (this.#width === 2) return [this.#cellOf(row, 0), count === 1 ? null : this.#cellOf(row, 1)];
    const record = {};
    for (let i = 0; i < count; i++) {
      if (!names[i]) {
        if (cells[i] === "") continue;
        if (header === undefined && this.#named.length === 0 && !this.#warnings.has("unnamed"))
          this.#warn(
            "unnamed",
            `line ${line} has a cell in a column without a name, which was named "_${i + 1}": add ${option("header")} to confirm that. ${this.#titleAdvice()}`,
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
    if (
      index === this.#keyIndex &&
      typeof value === "string" &&
      value.trim().length < value.length &&
      !this.#warnings.has("key")
    ) {
      const advice = `give the column the type trimmed, as in ${this.#options.option("columns", `${column.name}:trimmed`)}`;
      this.#warn(
        "key",
        `line ${row.line} has the key ${showValue(value)}, which a lookup without the spaces will miss: ${advice}`,
      );
    }
    return value;
  }

  /** R and PostgreSQL quote a string that equals their marker, such as NA for Namibia. */
  #isNull({ cells, quoted, line }: Row, index: number): boolean {
    const text = cells[index]!.trim();
    if (!quoted?.[index]) return this.#nulls.has(text);
    if (this.#nulls.has(`"${text}"`)) return true;
    if (!this.#nulls.has(text)) return false;
    if (!this.#columns[index]!.isText) return true;
    const advice = `if it is null too, add ${this.#options.option("null", `"${text}"`)}`;
    this.#warn("null", `line ${line} has ${showValue(text)} in quotes, which was stored as a string: ${advice}`);
    return false;
  }

  #checkQuotes({ cells, quoted, line }: Row): void {
    // A doubled quote shows that the cell was quoted on purpose, unless a stray quote has swallowed rows.
    const doubtful = cells.filter((cell, i) => quoted![i] && (!cell.includes('"') || /[\r\n]/.test(cell)));
    const swallows = doubtful.some(cell => cell.includes("\t") && /[\r\n]/.test(cell));
    const kind = swallows ? "with tabs and line breaks, which may be rows" : "whose quotes were removed";
    if (doubtful.length === 0 || this.#warnings.has(kind)) return;
    const { option } = this.#options;
    const advice = `add ${option("no-quotes")} if quotes are ordinary text, or else ${option("quotes")}`;
    this.#warn(kind, `line ${line} has a quoted cell ${kind}: ${advice}`);
  }

  #failWidth(row: { line: number }, count: number | string, hint = ""): never {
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
    fail(row, `${source} ${this.#names.length} columns, the row has ${count}: ${advice}${title}${hint}`);
  }

  #titleAdvice(): string {
    const { option } = this.#options;
    const options = `${option("header")} and ${option("columns", "NAME:string")}`;
    return `If line ${this.#dialect.firstLine} is a title, add ${options} with a name that only the header has`;
  }

  #warn(kind: string, warning: string): void {
    if (!this.#warnings.has(kind)) this.#warnings.set(kind, warning);
  }
}

/** Whether a name is a value, occurs in its own column, or has digits in the same pattern as a cell of that column. */
function resemblesData(name: string, cells: readonly (string | undefined)[]): boolean {
  const patternOf = (text: string) => text.replace(/\p{L}+/gu, "a").replace(/\d+/g, "0");
  if (name === "") return false;
  if (VALUE.test(name) || cells.includes(name)) return true;
  const pattern = patternOf(name);
  return pattern.includes("0") && cells.some(cell => patternOf(cell ?? "") === pattern);
}
