/** The evidence for and against a row of CSV being the header, or not being a record. All cells are trimmed. */

type Cells = readonly string[];
interface Options {
  readonly nulls?: Cells | undefined;
}

export const MAX_TITLE_LINES = 30;
/** How many rows are compared with the header, and how many records of a map with those that are merged into it. */
export const SAMPLE_SIZE = 100;
/** How many rows of units or descriptions may follow a header. */
const MAX_CAPTION_ROWS = 3;
/** Matches a number, date or amount, a boolean, an email address or a URL. */
const VALUE = /^(?=.*\d)\P{L}+$|^(?:true|false)$|\S@\S|:\/\//iu;
/** Matches the usual placeholders, which occur in columns of any type. */
const PLACEHOLDER = /^(?:#?n\/?a|nan|null|none|unknown|-?inf|\\n|[-?.]*)$/i;
/** Matches a name that cannot be a number or a code in another spelling, as `1e5` and `C17` can. */
const PLAIN_NAME = /^\D+$|^\p{L}{3}/u;

/** Returns a name that suggests that the row is a record, like the `rows` below it. */
export function dataIn(names: Cells, rows: readonly Cells[], options: Options): string | undefined {
  const marker = names.find(name => name !== "" && isNull(name, options));
  // A title can be above values too, but then so is the real header below it.
  if (marker !== undefined || (isHeader(names, rows, options) && !isHeader(rows[0]!, rows.slice(1), options)))
    return marker;
  const data = names.find((name, i) => name !== "" && resemblesData(name, columnOf(rows, i)));
  if (data !== undefined || hasCaption(names, rows, options)) return data;
  return names.find((name, i) => name !== "" && standsOut(name, presentCells(rows, i, options)));
}

/** Whether a word is above a column of values, which proves a header whatever the other columns look like. */
export function isHeader(names: Cells, rows: readonly Cells[], options: Options): boolean {
  return names.some(
    (name, i) => PLAIN_NAME.test(name) && isWord(name, options) && hasOnlyValues(columnOf(rows, i), options),
  );
}

/** Whether some name stands out from its column. R and pandas leave the first column without a name. */
function hasCaption(names: Cells, rows: readonly Cells[], options: Options): boolean {
  return names.some(
    (name, i) => (name === "" ? i === 0 : !PLACEHOLDER.test(name)) && standsOut(name, presentCells(rows, i, options)),
  );
}

/**
 * Finds a word such as EUR above a column of values, in the first `count` rows, which are unlike the others.
 *
 * @param isOpen whether the type of a column is undeclared
 */
export function unitIn(
  rows: readonly Cells[],
  isOpen: (column: number) => boolean,
  options: Options,
): { count: number; unit: string } | undefined {
  // Database clients underline the header.
  if (rows[0]?.every(cell => /^-{2,}$/.test(cell)) && rows[0].some((_, i) => isOpen(i)))
    return { count: 1, unit: rows[0][0]! };
  const count = rows.findIndex(cells => cells.some(cell => VALUE.test(cell)));
  if (count < 1 || count > MAX_CAPTION_ROWS) return undefined;
  const below = (index: number) => presentCells(rows.slice(count), index, options);
  const isRecord = (cells: Cells) => cells.some((cell, i) => resemblesData(cell, below(i)));
  const unitOf = (cells: Cells) => {
    // A dash is the unit of a count, but beside other cells it is a missing value.
    const hasOnlyDashes = cells.length > 1 && cells.every(cell => /^-*$/.test(cell));
    const isUnit = (cell: string) => (hasOnlyDashes ? cell !== "" : !isMissing(cell, options));
    return cells.find((cell, i) => isOpen(i) && isUnit(cell) && hasOnlyValues(below(i), options));
  };
  const units = rows.slice(0, rows.findIndex(isRecord)).map(unitOf);
  const unit = units.find(unit => unit !== undefined);
  return unit === undefined ? undefined : { count: units.findLastIndex(unit => unit !== undefined) + 1, unit };
}

/** Returns the index of the last row of words before a column of values begins, or -1. Rows above it may be a title. */
export function lastHeaderIn(rows: readonly Cells[], options: Options): number {
  return rows.slice(0, MAX_TITLE_LINES).findLastIndex((row, at) => {
    const names = row.slice(0, row.findLastIndex(cell => cell !== "") + 1);
    const column = (i: number) => columnOf(rows.slice(at + 1), i);
    const isName = (name: string, i: number) =>
      name === "" ? i === 0 : isWord(name, options) && !resemblesData(name, column(i));
    const startsValues = (name: string, i: number) =>
      name !== "" && hasOnlyValues(column(i), options) && !rows.slice(1, at).some(cells => VALUE.test(cells[i] ?? ""));
    return names.every(isName) && names.some(startsValues);
  });
}

/** Whether a row or column has values, and no other text. */
export function hasOnlyValues(cells: Cells, options: Options): boolean {
  const present = cells.filter(cell => !isMissing(cell, options));
  return present.length > 0 && present.every(cell => VALUE.test(cell));
}

function isNull(cell: string, { nulls = [] }: Options): boolean {
  return nulls.some(text => text.trim() === cell);
}

function isMissing(cell: string, options: Options): boolean {
  return PLACEHOLDER.test(cell) || isNull(cell, options);
}

function isWord(cell: string, options: Options): boolean {
  return !VALUE.test(cell) && !isMissing(cell, options);
}

function columnOf(rows: readonly Cells[], index: number): Cells {
  return rows.map(cells => cells[index] ?? "");
}

function presentCells(rows: readonly Cells[], index: number, options: Options): Cells {
  return columnOf(rows, index).filter(cell => !isMissing(cell, options));
}

/** Whether most cells are values, or have digits although the name has none. */
function standsOut(name: string, cells: Cells): boolean {
  const others = cells.filter(cell => VALUE.test(cell) || (/\d/.test(cell) && !/\d/.test(name)));
  return 2 * others.length > cells.length;
}

/** Whether a name is a value, occurs in its own column, or has digits in the same pattern as a cell of that column. */
function resemblesData(name: string, cells: Cells): boolean {
  const patternOf = (text: string) => text.replace(/\p{L}+/gu, "a").replace(/\d+/g, "0");
  if (VALUE.test(name) || cells.includes(name)) return true;
  const pattern = patternOf(name);
  return pattern.includes("0") && cells.some(cell => patternOf(cell) === pattern);
}
