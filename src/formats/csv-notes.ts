/** Recognizes the notes and totals that follow a CSV table, by their shape and types. */
import {
  type Cells,
  columnOf,
  isMissing,
  kindOf,
  MARKED,
  type Options,
  PLAIN_NAME,
  SAMPLE_SIZE,
} from "./csv-header.ts";
import { type Row, trimmed } from "./csv-rows.ts";

/** The forms that set text apart from a column in which no cell has them: a mark, a phrase, several words, and digits or symbols. */
const FORMS = [MARKED, /^\p{Lu}.* \p{Ll}/u, /^\D.* .* /, /^\P{L}|\d/u];
/** Text that is alone in its row may have this many bytes more than the longest cell above; twice as many in a pair. */
const MAX_EXTRA_BYTES = 4;
/** After this many fuller records, a row with one cell is no record by chance: without and with an empty row. */
const MIN_FULL = [8, 3];
/** The share by which a total may differ from the sum of its rounded parts. */
const MAX_ROUNDING = 0.002;
/** How many of the last paragraphs are judged, and how many rows of each. */
const MAX_JUDGED = 20;

/** Returns the totals and notes that `rows` end with. `sums` has the sums of the columns above `rows`. */
export function footerIn(rows: readonly Row[], sums: number[], options: Options): readonly Row[] {
  const table = rows.map(trimmed);
  const noteAfter = (end: number, isApart: boolean) => (cells: Cells) =>
    isNote(cells, table.slice(Math.max(0, end - SAMPLE_SIZE), end), isApart, options);
  const starts = [...rows.keys().filter(at => at > 0 && rows[at]!.isApart), rows.length].slice(-MAX_JUDGED);
  let end = starts[0]!;
  for (const [i, stop] of starts.slice(1).entries()) {
    const paragraph = table.slice(starts[i], stop).slice(0, MAX_JUDGED);
    if (2 * paragraph.filter(noteAfter(end, true)).length < paragraph.length) end = stop;
  }
  const startsFooter = (at: number) =>
    table.slice(at + 1, end).every(noteAfter(at, false)) &&
    (noteAfter(at, false)(table[at]!) || (at > 1 && isTotal(table[at]!, table.slice(0, at), [...sums])));
  return rows.slice(table.keys().find(at => at >= end || (at >= end - MAX_JUDGED && startsFooter(at))) ?? end);
}

/** Whether a row has two signs of a note: other types, another form, and gaps or an empty row above it. */
function isNote(cells: Cells, records: readonly Cells[], isApart: boolean, options: Options): boolean {
  const filled = [...cells.keys().filter(i => !isMissing(cells[i]!, options))];
  const columns = cells.map((_, i) => columnOf(records, i, options));
  const foreign = filled.filter(i => columns[i]![0] && !columns[i]!.some(cell => kindOf(cell) === kindOf(cells[i]!)));
  const [first = "", column = []] = [cells[filled[0]!], columns[filled[0]!]];
  const [count = 0, ...counts] = [cells, ...records].map(row => row.filter(Boolean).length);
  const isText = column.length > 0 && kindOf(first) === "text" && !column.includes(first);
  const [least, most] = [Math.min(...counts), Math.max(...counts)];
  const slack = isApart || most > 2 ? MAX_EXTRA_BYTES : 2 * MAX_EXTRA_BYTES;
  const isLong = count === 1 && column.every(cell => Buffer.byteLength(first) > Buffer.byteLength(cell) + slack);
  const hasForm = isLong || FORMS.some(form => form.test(first) && !column.some(cell => form.test(cell)));
  const isLabel = foreign[0] === 0 && PLAIN_NAME.test(first);
  const hasGaps = isLabel ? count < most : count < least && 2 * count <= most;
  const isLone = count === 1 && least > (isApart ? 1 : 2) && records.length >= MIN_FULL[+isApart]!;
  // A word among values in the first column, together with another cell of the wrong type, is evidence enough.
  const types = 2 * foreign.length < Math.max(1, filled.length) ? 0 : isLabel && foreign[1] && records[1] ? 2 : 1;
  return types + +(isText && (hasForm || isLone)) + +(isApart || hasGaps) >= 2;
}

/** Whether a row has a new label, and half of its numbers are sums of several others. 3 also just follows 1 and 2. */
function isTotal(cells: Cells, records: readonly Cells[], sums: number[]): boolean {
  for (const record of records) addTo(sums, record);
  const isSum = (n: number, i: number) => Math.abs(n / amountOf(cells[i]!) - 1) < MAX_ROUNDING;
  const numbers = [...cells.keys().filter(i => amountOf(cells[i]!) !== 0)];
  const totals = numbers.filter(i => isSum(sums[i]!, i) && !records.some(row => isSum(amountOf(row[i] ?? ""), i)));
  const isLabel = kindOf(cells[0]!) === "text" && !records.some(([first]) => first === cells[0]);
  return isLabel && totals.some(i => Math.abs(sums[i]!) > 3) && 2 * totals.length >= numbers.length;
}

export function addTo(sums: number[], cells: Cells): void {
  for (let i = 1; i < cells.length; i++) sums[i] = (sums[i] ?? 0) + amountOf(cells[i]!);
}

/** Reads a number with any currency symbol and separators. Anything else is 0. */
function amountOf(cell: string): number {
  return +cell || (/\p{L}/u.test(cell) ? 0 : +cell.replace(/[^-\d.,]|[.,](?=\d{3}\b)/g, "").replace(",", ".") || 0);
}
