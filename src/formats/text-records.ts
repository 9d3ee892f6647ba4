/** Reads records from CSV and from lines of text. */
import { showValue } from "../base/arguments.ts";
import { decodeTextStream } from "../base/text/text-file.ts";
import type { Input } from "./chunks.ts";
import { Column } from "./csv-columns.ts";
import { dialectOf, type Row, readRows } from "./csv-rows.ts";
import { startOfText } from "./file-formats.ts";
import { setOwn } from "./json-parser.ts";
import { type InputRecord, listFields } from "./json-records.ts";
import { fail, type MemberOptions } from "./members.ts";

const MAX_TITLE_LINES = 10;

export interface CsvOptions extends MemberOptions {
  /** The declared types, by column name. */
  readonly columns?: ReadonlyMap<string, string>;
}

/** Yields the lines that are not blank. They are trimmed, because an invisible space would make a lookup miss. */
export async function* readLines({ chunks }: Input): AsyncGenerator<InputRecord[]> {
  let [rest, line] = ["", 0];
  const records = (lines: string[]) =>
    lines.map(text => ({ value: text.trim(), line: ++line })).filter(({ value }) => value !== "");
  for await (const text of decodeTextStream(chunks)) {
    const lines = text.split(/[\r\n]/);
    lines[0] = rest + lines[0];
    rest = lines.pop()!;
    yield records(lines);
  }
  yield records([rest]);
}

/** Yields an object for each row. A set gets the only cell instead, and a map without a key field both cells. */
export async function* readCsv(input: Input, options: CsvOptions, warnings: string[]): AsyncGenerator<InputRecord[]> {
  const { as, key, columns: types, option } = options;
  const named = [key ?? [], ...(types?.keys() ?? [])].flat();
  const dialect = dialectOf(startOfText(input.head), named);
  const width = as === "set" ? 1 : as === "map" && key === undefined ? 2 : undefined;
  const titleAdvice = `If line ${dialect.headerLine} is a title above the header, remove it`;
  let names: string[] = [];
  let columns: Column[] = [];
  const warn = (line: number, doubt: string) => warnings.length > 0 || warnings.push(`line ${line} ${doubt}`);

  function readHeader({ cells, line }: Row): void {
    names = cells.slice(0, cells.findLastIndex(cell => cell.trim() !== "") + 1).map(cell => cell.trim());
    const fields = names.map((name, i) => name || `_${i + 1}`);
    columns = fields.map(name => new Column(name, types?.get(name) ?? "string", dialect.delimiter));
    const byName = Map.groupBy(columns, ({ name }) => name);
    const repeated = byName.keys().find(name => byName.get(name)!.length > 1);
    if (repeated !== undefined) fail({ line }, `the column name ${showValue(repeated)} is repeated: rename one`);
    const missing = named.find(name => !byName.has(name));
    if (missing !== undefined)
      fail({ line }, `the header has no column ${showValue(missing)}${listFields(fields)}. ${titleAdvice}`);
    if (width !== undefined && names.length !== width)
      fail({ line }, `a set needs one column, and a map two or ${option("key")}${listFields(names)}. ${titleAdvice}`);
    if (named.length === 0 && (width === undefined ? /^\d+$|@/ : /^\d|[.@]/).test(names[0]!))
      warn(line, `was read as the header, but looks like data${listFields(names)}. Add a header, or use put --lines`);
  }

  function recordOf({ cells, line }: Row): InputRecord {
    if (cells.length < names.length || cells.some((cell, i) => i >= names.length && cell.trim() !== "")) {
      const advice = `name each column, give it a cell in each row, and quote cells that contain ${showValue(dialect.delimiter)}`;
      const title = line < dialect.headerLine + MAX_TITLE_LINES ? `. ${titleAdvice}` : "";
      fail({ line }, `the header names ${names.length} columns, the row has ${cells.length}: ${advice}${title}`);
    }
    if (names.length > 1 && names.every((name, i) => name === cells[i]!.replace(/^\ufeff"(.*)"$/, "$1").trim()))
      fail({ line }, "the header is repeated: remove this line");
    if (named.length === 0 && names.some((name, i) => name === "" && cells[i] !== ""))
      warn(line, `has a cell in a column without a name. ${titleAdvice}`);
    // Databases write TSV without quoting, so a stray quote can swallow rows.
    if (dialect.delimiter === "\t" && cells.some(cell => cell.includes("\n") && cell.includes("\t")))
      warn(line, "has a quoted cell with tabs and line breaks. If those are rows, export the file with quoting");
    const values = columns.map((column, i) => column.convert(cells[i]!, line));
    if (width !== undefined) return { value: width === 1 ? values[0] : values, line };
    const value = {};
    for (let i = 0; i < names.length; i++) if (names[i] || cells[i]) setOwn(value, columns[i]!.name, values[i]);
    return { value, line };
  }

  for await (const rows of readRows(input.chunks, dialect)) {
    if (names.length === 0 && rows.length > 0) readHeader(rows.shift()!);
    // In a file of one column, `""` is an empty cell. In any other, it is an empty row.
    yield rows.filter(({ cells }) => names.length === 1 || cells.length > 1 || cells[0] !== "").map(recordOf);
  }
  for (const { ambiguity } of columns) if (ambiguity) throw ambiguity;
}
