/** Recognizes the rows around a CSV table that are not part of it: titles, notes and totals. */
import { type Cells, columnOf, isCaption, isMissing, kindOf, type Options, SAMPLE_SIZE } from "./csv-header.ts";
import { type Row, trimmed } from "./csv-rows.ts";

/** Matches the label that a spreadsheet gives a row of sums. */
const TOTAL = /^(?:(?:grand |sub)?totals?|sum|summe|gesamt)[\s:]*$/i;
const LABEL = /^(?:[*#]+ |©|(?:data |foot)?(?:sources?|notes?|quellen?|hinweise?) ?:)/i;
const SENTENCE = /^(?:\S+ +){3}\S.*\.$/;
/** Matches a phrase such as `Last updated`, but not a name such as `New York`. */
const PHRASE = /:$|^\p{Lu}.* \p{Ll}/u;
/** What tells styles of text apart: the number of words, their case, digits, and final punctuation. */
const TRAITS = [/ /, / .* /, PHRASE, /\p{Ll}/u, /\d/, /[.:)]$/];
/** Text may be this much longer than the other cells of its style. */
const MAX_EXTRA_LENGTH = 4;
/** After this many records with several cells, a row with only one is no record by chance. */
const MIN_FULL_RECORDS = 8;
/** How many of the last paragraphs are judged, and how many rows of each. */
const MAX_JUDGED = 20;

export function isLabelled(row: Row): boolean {
  return LABEL.test(trimmed(row).find(Boolean) ?? "");
}

/** Returns the totals or notes that `rows` end with. Notes follow an empty row or a marker, and are unlike the records. */
export function footerIn(rows: readonly Row[], options: Options): readonly Row[] {
  const table = rows.map(trimmed);
  const [total, label, sentence] = [TOTAL, LABEL, SENTENCE].map(mark => table.findIndex(([cell]) => mark.test(cell!)));
  const isStart = (at: number) => rows[at]!.isApart || at === label || (at === sentence && isLone(table[at]!));
  const starts = [...rows.keys().filter(at => at > 0 && isStart(at)), rows.length].slice(-MAX_JUDGED);
  let end = starts[0]!;
  for (const [i, start] of starts.slice(0, -1).entries()) {
    const records = table.slice(Math.max(0, end - SAMPLE_SIZE), end);
    const paragraph = table.slice(start, starts[i + 1]).slice(0, MAX_JUDGED);
    // The empty row breaks a tie.
    const votes =
      2 * paragraph.filter(cells => isForeign(cells, records, options)).length + Number(rows[start]!.isApart);
    if (votes <= paragraph.length) end = starts[i + 1]!;
  }
  const [name = "", ...sums] = table.at(-1)?.filter(cell => !isMissing(cell, options)) ?? [];
  return rows.slice(total === end - 1 && end === rows.length && isCaption(name, sums, options) ? total : end);
}

/** Whether at least half of a row's cells are unlike all that the `records` have in the same column. */
function isForeign(cells: Cells, records: readonly Cells[], options: Options): boolean {
  const filled = [...cells.entries().filter(([, cell]) => !isMissing(cell, options))];
  const foreign = filled.filter(([i, cell]) => {
    const column = columnOf(records, i, options);
    const isAlike = (other: string) =>
      i === 0 && PHRASE.test(cell) ? PHRASE.test(other) : kindOf(other) === kindOf(cell);
    if (kindOf(cell) !== "text" || !isLone(cells)) return column.length > 0 && !column.some(isAlike);
    // Text that is alone in its row has only its style to show.
    const peers = column.filter(other => TRAITS.every(trait => trait.test(other) === trait.test(cell)));
    const isUsual = records.some(isLone) || (records.length < MIN_FULL_RECORDS && 2 * peers.length >= column.length);
    return (!isUsual && !column.includes(cell)) || peers.every(other => cell.length > other.length + MAX_EXTRA_LENGTH);
  });
  return LABEL.test(cells[0]!) || 2 * foreign.length >= Math.max(1, filled.length);
}

function isLone(cells: Cells): boolean {
  return cells.filter(Boolean).length === 1;
}
