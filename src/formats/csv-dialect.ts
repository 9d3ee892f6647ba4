/** The options for CSV, and the detection of what they leave open. */
import { showValue } from "../base/arguments.ts";
import { attempt } from "../base/attempt.ts";
import { countLineBreaks } from "../base/text/text-file.ts";
import { dataIn, lastHeaderIn, SAMPLE_SIZE } from "./csv-header.ts";
import { isFilled, RowReader, type Syntax } from "./csv-rows.ts";
import { DELIMITERS, delimiterOf } from "./file-formats.ts";
import type { MemberOptions } from "./members.ts";

/** An option that is undefined is detected. If the file leaves it uncertain, the file is refused. */
export interface CsvOptions extends MemberOptions {
  /** Lists such as `price:number,active:boolean`. */
  readonly columns?: readonly string[] | undefined;
  readonly header?: boolean | undefined;
  readonly delimiter?: string | undefined;
  readonly quotes?: boolean | undefined;
  /** The texts that stand for null. */
  readonly nulls?: readonly string[] | undefined;
  /** Whether rows may have fewer or more cells than the header. */
  readonly ragged?: boolean | undefined;
  /** Lines such as `2` or `1-3,9`. The rows that start on them are skipped. */
  readonly skippedLines?: readonly string[] | undefined;
  /** Whether the extension or the media type declares TSV. */
  readonly isTsv?: boolean;
}

export interface Dialect extends Syntax {
  /** The number of characters before `firstLine`. */
  readonly start: number;
  /** Whether 1.234 is known to be a fraction. */
  readonly hasDecimalPoint: boolean;
  /** Why the delimiter or the first line is uncertain, with the options that settle it. */
  readonly doubt: string | undefined;
}

/** Returns the character that the option `delimiter` stands for, or undefined if it is invalid. */
export function delimiterNamed(name: string): string | undefined {
  return /^(?:tab|\\t)$/i.test(name) ? "\t" : /^[^"\r\n]$/.exec(name)?.[0];
}

/** Parses the option `skippedLines`. Returns undefined if it is invalid. */
export function lineRangesOf({ skippedLines = [] }: CsvOptions): [first: number, last: number][] | undefined {
  const ranges = skippedLines
    .flatMap(list => list.split(","))
    .map((text): [number, number] => {
      const [, first, last = first] = /^ *(\d+)(?:-(\d+))? *$/.exec(text) ?? [];
      return [Number(first), Number(last)];
    });
  return ranges.every(([first, last]) => first >= 1 && last >= first) ? ranges : undefined;
}

/**
 * Detects the dialect from the start of a file.
 *
 * @param names columns of the header. A title is skipped only if they identify the header.
 * @param width the number of columns, if the options imply it
 */
export function dialectOf(
  text: string,
  names: readonly string[],
  width: number | undefined,
  options: CsvOptions,
): Dialect {
  const { header, quotes: hasQuotes = true, option } = options;
  const head = (hasQuotes ? text : text.replaceAll('"', "'")).replaceAll("\r\n", "\n");
  const ranges = lineRangesOf(options) ?? [];
  const isSkipped = (line: number) => ranges.some(([first, last]) => line >= first && line <= last);
  let line = 1;
  const rows = [...head.matchAll(/(?:"[^"]*"|[^\r\n])+|[\r\n]/g)].filter(([row]) => {
    const isKept = /[^\s",;|]/.test(row) && !isSkipped(line);
    line += countLineBreaks(row);
    return isKept;
  });
  // Excel reads the delimiter from such a line, so some programs write it.
  const inFile = /^"?sep=(.)"?$/i.exec(rows[0]?.[0] ?? "")?.[1];
  if (inFile !== undefined) rows.shift();
  const declared = options.delimiter === undefined ? inFile : delimiterNamed(options.delimiter);
  const lines = rows.map(([row]) => row);
  const candidates = (declared === undefined ? Object.keys(DELIMITERS) : [declared]).map(delimiter =>
    candidateOf(lines, delimiter, names, width, header === true),
  );
  const first = candidates.toSorted(compare)[0]!;
  const isTsv = options.isTsv && declared === undefined;
  const tab = candidates[0]!;
  // Files are also misnamed. Believe the declaration unless the import would fail.
  const best = isTsv && (first.fitting === 0 || isBelievable(head, tab, first, width, options)) ? tab : first;
  // A first row that nothing splits may be a title. Splitting the other rows then reports it. If the user has named
  // it, it is the only column, and its commas are text or decimal marks.
  const fallback = names.length === 0 ? (delimiterOf(head) ?? ",") : head.includes(",") ? "\t" : ",";
  const delimiter = best.fitting > 0 || declared !== undefined || isTsv ? best.delimiter : fallback;
  const start = header === false && inFile === undefined ? 0 : (rows[best.at]?.index ?? (inFile ? head.length : 0));
  const firstLine = 1 + countLineBreaks(head.slice(0, start));

  const hasDecimalPoint = delimiter === "," || (isTsv === true && first.fitting === 0 && fallback === ",");
  const dialect = { delimiter, hasQuotes, isSpaced: best.isSpaced, isSkipped, start, firstLine, hasDecimalPoint };

  const splitsColumn = best === tab && tab.fitting === 0 && first.hasNames && (width === undefined || first.hasWidth);
  const rival = isTsv ? (splitsColumn ? first : undefined) : candidates.find(each => isRival(each, first));
  if (rival !== undefined && first.fitting > 0) {
    const marks = [delimiter, rival.delimiter];
    const options = marks.map(mark => option("delimiter", mark.replace("\t", "tab"))).join(" or ");
    return { ...dialect, doubt: `the delimiter may be ${marks.map(showValue).join(" or ")}: add ${options}` };
  }
  if (best.at === 0) return { ...dialect, doubt: undefined };
  const table = lines.slice(0, best.at + SAMPLE_SIZE + 1).map(line => cellsOf(line, delimiter));
  return { ...dialect, doubt: titleDoubt(table, best, names, options) };
}

/** Returns the advice for a header below other lines, unless those are plainly not records. */
function titleDoubt(
  table: readonly string[][],
  { at, hasShortTitle }: Candidate,
  named: readonly string[],
  options: CsvOptions,
): string | undefined {
  const { header, option } = options;
  const names = table[at]!;
  const problem = "the lines above this header would be skipped, but may be data";
  if (header) {
    // A single name may also be a cell of a record.
    const isIdentified = names.filter(isFilled).length <= new Set(named).size;
    if (hasShortTitle || isIdentified || lastHeaderIn(table, options) === at) return undefined;
    return `${problem}: list all columns of the header in ${option("columns")}, as NAME:string`;
  }
  const isTitle = (cells: readonly string[]) => cells.length < names.length || cells.filter(isFilled).length === 1;
  const isPlain = table.slice(0, at).every(isTitle) && dataIn(names, table.slice(at + 1), options) === undefined;
  return isPlain ? undefined : `${problem}: add ${option("header")} if they are a title`;
}

/** Approximates the trimmed cells of a row. Unlike `RowReader`, it accepts the stray quotes of a title. */
function cellsOf(row: string, delimiter: string): string[] {
  const unquoted = row.replace(/"([^"]*)"/g, (_, text: string) => text.replaceAll(delimiter, "_"));
  return unquoted.split(delimiter).map(cell => cell.trim());
}

/** How the first rows of a file look with one delimiter. */
interface Candidate {
  readonly delimiter: string;
  /** The index of the header. */
  readonly at: number;
  /** Whether all rows above the header have fewer cells. */
  readonly hasShortTitle: boolean;
  readonly hasNames: boolean;
  readonly hasWidth: boolean;
  readonly isSpaced: boolean;
  /** The number of rows that fit the header, or 0 if that has only one cell. */
  readonly fitting: number;
  /** Whether every row has the delimiter. */
  readonly splitsAll: boolean;
}

function candidateOf(
  rows: readonly string[],
  delimiter: string,
  names: readonly string[],
  width: number | undefined,
  allowsAnyTitle: boolean,
): Candidate {
  const cell = new RegExp(`(?:"[^"]*"|[^${RegExp.escape(delimiter)}])+`, "g");
  const filled = rows.map(row => row.match(cell)?.flatMap(text => text.replaceAll('"', "").trim() || []) ?? []);
  const found = filled.findIndex(cells => names.every(name => cells.includes(name)));
  const hasShortTitle = found > 0 && filled.slice(0, found).every(cells => cells.length < filled[found]!.length);
  const at = hasShortTitle || (allowsAnyTitle && found > 0) ? found : 0;
  const table = rows.slice(at).map(row => row.replace(/"[^"]*"/g, '"').split(delimiter));
  const [header = []] = table;
  const named = header.findLastIndex(isFilled) + 1;
  // The reader accepts a delimiter at the end of the header or of a row, even if the other has none.
  const fits = (cells: readonly string[]) =>
    cells.length === header.length || (named > 1 && cells.length >= named && !cells.slice(named).some(isFilled));
  const fitting = header.length > 1 ? table.filter(fits).length : 0;
  const isSpaced = delimiter !== "\t" && fitting > 0 && header.slice(1).every(name => name.startsWith(" "));
  // Empty cells may be columns or padding.
  const widths = [header.length, named, filled[at]?.length];
  const hasWidth = fitting > 0 && width !== undefined && widths.includes(width);
  const splitsAll = table.every(cells => cells.length > 1);
  return { delimiter, at, splitsAll, hasShortTitle, hasNames: found === at, hasWidth, isSpaced, fitting };
}

function compare(a: Candidate, b: Candidate): number {
  return +b.hasNames - +a.hasNames || +b.hasWidth - +a.hasWidth || b.fitting - a.fitting;
}

/** Whether `other` may be the true delimiter. Commas also occur in text and numbers, so they may fit ragged rows by chance. */
function isRival(other: Candidate, best: Candidate): boolean {
  const fitting = best.delimiter === "," && other.splitsAll ? best.fitting : other.fitting;
  return other !== best && compare({ ...other, fitting }, best) === 0;
}

/** Whether to read a file that is declared as TSV with tabs, although the `best` delimiter splits it. */
function isBelievable(
  head: string,
  tab: Candidate,
  best: Candidate,
  width: number | undefined,
  options: CsvOptions,
): boolean {
  if (best.hasNames && !tab.hasNames) return false;
  if (tab.fitting > 0) return true;
  const reader = new RowReader({ delimiter: "\t", hasQuotes: true, isSpaced: false, firstLine: 1 }, options.option);
  return (width ?? 1) === 1 && attempt(() => reader.read(head).every(({ cells }) => cells.length === 1)) === true;
}
