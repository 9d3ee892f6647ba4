/** The evidence for and against a row of CSV being the header, or not being a record. All cells are trimmed. */

export type Cells = readonly string[];
export type Options = { readonly nulls?: Cells | undefined };

export const MAX_TITLE_LINES = 30;
/** How many rows are compared with the header, and how many records of a map with those that are merged into it. */
export const SAMPLE_SIZE = 100;
/** Matches text that starts with a footnote's symbol, or has a label before a colon. */
export const MARKED = /^(?:[*#]+ |[©※])|:(?: |$)|：/;
/** With more lines, pairs of text above an empty row are taken for records. */
const MAX_TEXT_TITLE_LINES = 5;
const MAX_YEARS_APART = 20;
/** Matches a number, date or amount, a boolean, an email address or a URL. */
const VALUE = /^(?=.*\d)\P{L}+$|^(?:true|false)$|\S@\S|:\/\//iu;
/** Matches the usual placeholders, which occur in columns of any type. */
const PLACEHOLDER = /^(?:#?n\/?a|nan|null|none|unknown|-?inf|\\n|[-?.]*)$/i;
/** Matches a name that cannot be a number or a code in another spelling, as `1e5` and `C17` can. */
export const PLAIN_NAME = /^\D+$|^\p{L}{3}/u;
/** Matches a year, alone or in a date. */
const PERIOD = /^(?:\d\d?\.\d\d?\.|(?:\d\d?[-/]){0,2})(?:19|20)\d\d(?:[-/]\d\d?){0,2}$/;

/** Returns a name that suggests that the row is a record, like the `rows` below it. */
export function dataIn(names: Cells, rows: readonly Cells[], options: Options): string | undefined {
  const isProven = isHeader(names, rows, options);
  return names.find((name, i) => {
    const cells = columnOf(rows, i, options);
    if (name === "" || options.nulls?.some(text => text.trim() === name)) return name !== "";
    if (PLACEHOLDER.test(name)) return !isProven && cells.some(cell => /\d/.test(cell) || VALUE.test(cell));
    if (!VALUE.test(name)) return cells.includes(name) || (/\d/.test(name) && hasPattern(cells, name, isProven));
    // The word that suggests a header may be a gap in a record, such as "pending", so each value must be a label too.
    const fits = cells.length === 0 ? !PERIOD.test(name) : cells.some(cell => kindOf(cell) === kindOf(name));
    return !isProven || (fits && !isPeriod(name, cells) && !isInSeries(names, i, rows));
  });
}

/** Whether a word is above a column of values, or dates or a series of years are above numbers. */
export function isHeader(names: Cells, rows: readonly Cells[], options: Options): boolean {
  const columns = names.map((_, i) => columnOf(rows, i, options));
  const periods = names.filter((name, i) => isPeriod(name, columns[i]!)).map(Number);
  const words = new Set(names.filter((name, i) => PLAIN_NAME.test(name) && isCaption(name, columns[i]!, options)));
  const steps = periods.slice(1).map((year, i) => year - periods[i]!);
  const isSeries = steps.some((step, i) => step !== 0 && step === steps[i + 1] && Math.abs(step) <= MAX_YEARS_APART);
  if (isSeries || words.size > 1 || words.has(names[0]!)) return true;
  // One word may be a gap in a record, and one or two years may be amounts.
  if (names.some((name, i) => +name > 0 && periods.includes(+name) && mayBeAmong(+name, columns[i]!))) return false;
  return words.size > 0 || steps.some(step => Number.isNaN(step) || Math.abs(step) === 1);
}

/**
 * Returns the index of the last row that passes for a header where it `may`, or -1. It must start a column of values. If
 * it follows one of the `gaps`, it may instead start a wider table, or a longer one after a few pairs or other types.
 */
export function lastHeaderIn(
  rows: readonly Cells[],
  options: Options,
  may = (_row: Cells, _i: number) => true,
  gaps: readonly number[] = [],
): number {
  return rows.slice(0, MAX_TITLE_LINES).findLastIndex((names, at) => {
    const [above, below, isApart] = [rows.slice(1, at), rows.slice(at + 1), at > 1 && gaps.includes(at)];
    const width = Math.max(...rows.slice(0, at).map(cells => cells.findLastIndex(Boolean) + 1));
    const isShort = at === gaps.at(-1) && at <= Math.min(below.length, MAX_TEXT_TITLE_LINES) && width === 2;
    const starts = (name: string, i: number) => {
      const [had, has] = [above, below].map(part => part.some(cells => VALUE.test(cells[i] ?? "")));
      if (isCaption(name, columnOf(below, i, options), options)) return isApart || !had;
      return isApart && below.length >= at - 1 && (isShort || (i >= width && name !== "") || (had! && !has));
    };
    const isRepeated = rows.slice(0, at).some(cells => cells.join() === names.join());
    return !isRepeated && names.some((name, i) => may(names, i) && starts(name, i)) && !dataIn(names, below, options);
  });
}

/** Whether `name` is a word, and `cells` are all values. */
function isCaption(name: string, cells: Cells, options: Options): boolean {
  return !VALUE.test(name) && !isMissing(name, options) && cells.length > 0 && cells.every(cell => VALUE.test(cell));
}

export function isMissing(cell: string, { nulls = [] }: Options): boolean {
  return PLACEHOLDER.test(cell) || nulls.some(text => text.trim() === cell);
}

/** Returns the cells of a column, except for missing ones. */
export function columnOf(rows: readonly Cells[], index: number, options: Options): Cells {
  return rows.map(cells => cells[index] ?? "").filter(cell => !isMissing(cell, options));
}

/** Returns a string that is the same for all numbers, for all dates of one format, for all text, and so on. */
export function kindOf(cell: string): string {
  if (!VALUE.test(cell)) return "text";
  return /\p{L}/u.test(cell) ? "address or boolean" : cell.replace(/[-+]?\d*(?:[., ']\d{3})*[.,]?\d+/g, "0");
}

/** Whether a name is a year or a date, above a column that has other numbers at least as often. */
function isPeriod(name: string, cells: Cells): boolean {
  const count = cells.filter(cell => kindOf(cell) === "0" && !PERIOD.test(cell)).length;
  return PERIOD.test(name) && count >= Math.max(1, cells.filter(cell => PERIOD.test(cell)).length);
}

/** Whether a column has an integer of the same order of magnitude as `year`, and no number that is far from that. */
function mayBeAmong(year: number, cells: Cells): boolean {
  const numbers = cells.map(cell => Math.abs(+cell)).filter(Boolean);
  const isWithin = (factor: number, n: number) => n < year * factor && year < n * factor;
  return numbers.some(n => Number.isInteger(n) && isWithin(10, n)) && numbers.every(n => isWithin(1000, n));
}

/** Whether a number and its neighbours ascend as labels do: like `1,2` or `50,100`, or further and unlike the records. */
function isInSeries(names: Cells, index: number, rows: readonly Cells[]): boolean {
  const numbersIn = (cells: Cells) => cells.map(cell => Number(cell.replace(/%$/, "") || Number.NaN));
  const start = numbersIn(names.slice(0, index + 1)).findLastIndex(Number.isNaN) + 1;
  const length = [...numbersIn(names.slice(start)), Number.NaN].findIndex(Number.isNaN);
  const runOf = (cells: Cells) => numbersIn(cells.slice(start, start + length));
  const ascends = (cells: Cells) => runOf(cells).every((number, i, run) => i === 0 || number > run[i - 1]!);
  const [first = 0, second] = runOf(names);
  if (start > index || !ascends(names)) return false;
  return second === first + 1 || second === 2 * first || (length > 2 && 2 * rows.filter(ascends).length <= rows.length);
}

/** Whether a cell has letters and digits in the same order as a name. If `isExact`, it also has as many letters. */
function hasPattern(cells: Cells, name: string, isExact: boolean): boolean {
  const patternOf = (text: string) => text.replace(isExact ? /\p{L}/gu : /\p{L}+/gu, "a").replace(/\d+/g, "0");
  return cells.map(patternOf).includes(patternOf(name));
}
