/** The evidence for and against a row of CSV being the header, or not being a record. All cells are trimmed. */

export type Cells = readonly string[];
export type Options = { readonly nulls?: Cells | undefined };

export const MAX_TITLE_LINES = 30;
/** How many rows are compared with the header, and how many records of a map with those that are merged into it. */
export const SAMPLE_SIZE = 100;
/** Matches a number, date or amount, a boolean, an email address or a URL. */
const VALUE = /^(?=.*\d)\P{L}+$|^(?:true|false)$|\S@\S|:\/\//iu;
/** Matches the usual placeholders, which occur in columns of any type. */
const PLACEHOLDER = /^(?:#?n\/?a|nan|null|none|unknown|-?inf|\\n|[-?.]*)$/i;
/** Matches a name that cannot be a number or a code in another spelling, as `1e5` and `C17` can. */
const PLAIN_NAME = /^\D+$|^\p{L}{3}/u;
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

/** Whether a word is above a column of values, or successive years or dates are above numbers. */
export function isHeader(names: Cells, rows: readonly Cells[], options: Options): boolean {
  const columns = names.map((_, i) => columnOf(rows, i, options));
  const periods = names.filter((name, i) => isPeriod(name, columns[i]!)).map(Number);
  const hasWord = names.some((name, i) => PLAIN_NAME.test(name) && isCaption(name, columns[i]!, options));
  return hasWord || periods.some((year, i) => i > 0 && (Number.isNaN(year) || Math.abs(year - periods[i - 1]!) === 1));
}

/** Returns the index of the last row that passes for a header and starts a column of values where it `may`, or -1. */
export function lastHeaderIn(
  rows: readonly Cells[],
  options: Options,
  may = (_row: Cells, _i: number) => true,
): number {
  return rows.slice(0, MAX_TITLE_LINES).findLastIndex((names, at) => {
    const [above, below] = [rows.slice(1, at), rows.slice(at + 1)];
    const startsValues = (name: string, i: number) =>
      isCaption(name, columnOf(below, i, options), options) &&
      !above.some(cells => VALUE.test(cells[i] ?? "") || cells.join() === names.join());
    return names.some((name, i) => may(names, i) && startsValues(name, i)) && !dataIn(names, below, options);
  });
}

/** Whether `name` is a word, and `cells` are all values. */
export function isCaption(name: string, cells: Cells, options: Options): boolean {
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
