/** The evidence for and against a row of CSV being the header. All cells are trimmed. */

type Cells = readonly string[];
interface Options {
  readonly nulls?: Cells | undefined;
}

export const MAX_TITLE_LINES = 30;
/** How many rows are compared with the header, and how many records of a map with those that are merged into it. */
export const SAMPLE_SIZE = 100;
/** Matches a number, date or amount, a boolean, an email address or a URL. */
const VALUE = /^(?=.*\d)\P{L}+$|^(?:true|false)$|\S@\S|:\/\//iu;
/** Matches the usual placeholders, which occur in columns of any type. */
const PLACEHOLDER = /^(?:#?n\/?a|nan|null|none|-?inf|\\n|[-?.]*)$/i;

/** Whether some name stands out from its column, and none resembles data. */
export function isPlainHeader(names: Cells, rows: readonly Cells[], options: Options): boolean {
  const column = (index: number) => rows.map(cells => cells[index] ?? "");
  return (
    !names.some((name, i) => name !== "" && (isNull(name, options) || resemblesData(name, column(i)))) &&
    // R and pandas leave the first column without a name.
    names.some(
      (name, i) => (name === "" ? i === 0 : !PLACEHOLDER.test(name)) && standsOut(name, presentCells(rows, i, options)),
    )
  );
}

/** Returns the index of the last row of words before a column of values begins, or -1. Rows above it may be a title. */
export function lastHeaderIn(rows: readonly Cells[], options: Options): number {
  const isWord = (cell: string) => !VALUE.test(cell) && !isMissing(cell, options);
  return rows.slice(0, MAX_TITLE_LINES).findLastIndex((row, at) => {
    const names = row.slice(0, row.findLastIndex(cell => cell !== "") + 1);
    if (!names.every((name, i) => isWord(name) || (i === 0 && name === ""))) return false;
    const [above, below] = [rows.slice(1, at), rows.slice(at + 1)];
    const startsValues = (name: string, i: number) => {
      const cells = presentCells(below, i, options);
      return name !== "" && cells.length > 0 && !cells.some(isWord) && presentCells(above, i, options).every(isWord);
    };
    return names.some(startsValues) && isPlainHeader(names, below, options);
  });
}

function isNull(cell: string, { nulls = [] }: Options): boolean {
  return nulls.some(text => text.trim() === cell);
}

function isMissing(cell: string, options: Options): boolean {
  return PLACEHOLDER.test(cell) || isNull(cell, options);
}

function presentCells(rows: readonly Cells[], index: number, options: Options): Cells {
  return rows.map(cells => cells[index] ?? "").filter(cell => !isMissing(cell, options));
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
