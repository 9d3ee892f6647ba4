/** Reads records from CSV. */
import { showValue } from "../base/arguments.ts";
import { attempt } from "../base/attempt.ts";
import { SharedMap } from "../collections/index.ts";
import { uniqueNames } from "./cells.ts";
import { Column, columnsOf } from "./csv-columns.ts";
import { type CsvOptions, type Dialect, dialectOf } from "./csv-dialect.ts";
import { isPlainHeader, lastHeaderIn, MAX_TITLE_LINES, SAMPLE_SIZE } from "./csv-header.ts";
import { isFilled, type Row, RowReader } from "./csv-rows.ts";
import { keyMatcher } from "./entry.ts";
import { setOwn } from "./json-parser.ts";
import { type InputRecord, listFields } from "./json-records.ts";
import { fail } from "./members.ts";

/** Characters per batch of records. A batch that survives a young collection stays in memory until a full one. */
const BATCH_LENGTH = 8192;
/** Characters in the first batch, whose rows are compared with the header. */
const FIRST_BATCH_LENGTH = 32_768;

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
      const { cells } = reader.row;
      const { length } = this.#names;
      if (length > 0 && cells.length > length + 1 && !this.#options.ragged && isFilled(cells.at(-1)!))
        this.#failWidth(reader.row, `at least ${cells.length}`);
    }
    yield this.#recordsOf(rows.concat(reader.end()));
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
      return type === "string" ? [] : [[name, type.replace("bigint", "number")] as const];
    });
    const namesOf = (columns: typeof lost) => columns.map(([name]) => showValue(name)).join(", ");
    const { objects, scalars } = Object.groupBy(lost, ([, type]) => (type === "object" ? "objects" : "scalars"));
    if (scalars)
      this.#warn(
        "types",
        `the cells of ${namesOf(scalars)} were stored as strings, unlike the existing values: merge again with ${this.#columnsWith(scalars)}`,
      );
    if (objects)
      this.#warn(
        "objects",
        `the cells of ${namesOf(objects)} were stored as strings, because CSV has no arrays or objects like the existing values: merge these records again as JSON`,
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
    // To name the column of row names confirms that the rows have one.
    const isOneShort = sample[0]?.cells.length === names.length + 1 && names[0] !== "" && !names.includes("_1");
    if (isOneShort && this.#named.includes("_1")) names.unshift("");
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
    const rows = [row, ...sample].map(({ cells }) => cells.map(cell => cell.trim()));
    const at = lastHeaderIn(rows, this.#options);
    const name = rows[at]?.find(name => name !== "" && !rows.slice(0, at).some(cells => cells.includes(name)));
    if (at > 0 && name !== undefined) {
      const other = `line ${sample[at - 1]!.line}`;
      const advice = `add ${option("header")} to confirm that, and also ${option("columns", `${name}:string`)} to start at ${other}`;
      this.#warn("header", `line ${row.line} was read as the header, although ${other} looks like one: ${advice}`);
    }
    // A set or a map of pairs does not store the names, so a wrong guess would leave no trace.
    if (this.#width !== undefined || !isPlainHeader(names, rows.slice(1), this.#options))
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
    const confirmation = `use ${this.#columnsWith([["_1", "string"]])} to confirm that`;
    const others = `quote cells that contain ${showValue(this.#dialect.delimiter)}, or add ${option("ragged")} to store the last cell as "_${cells.length}"`;
    this.#warn(
      "row names",
      `line ${line} has one cell more than the header, so the first cell of each row was stored as "_1", like R's row names: ${confirmation}. Otherwise, ${others}`,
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
        // R and pandas leave the first column without a name.
        if (i > 0 && header === undefined && this.#named.length === 0 && !this.#warnings.has("unnamed"))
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
      const advice = `give the column the type trimmed, as in ${column.asType("trimmed")}`;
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
