/** Recognizes the lines around a CSV table that are not part of it: titles, notes and totals. */
import { showValue } from "../base/arguments.ts";
import type { CsvOptions } from "./csv-dialect.ts";
import { hasOnlyValues } from "./csv-header.ts";
import { isFilled, type Row } from "./csv-rows.ts";
import { fail } from "./members.ts";

/** Matches the label that a spreadsheet gives a row of sums. */
const TOTAL = /^\s*(?:(?:grand |sub)?totals?|sum|summe|gesamt)[\s:]*$/i;
const NOTE = /^\s*(?:[*#]+ |©|(?:data |foot)?(?:sources?|notes?|quellen?|hinweise?) ?:)/i;
/** A longer run of sparse rows is data. */
const MAX_NOTE_ROWS = 1000;

export function isLabelled({ cells }: Row): boolean {
  return NOTE.test(cells.find(isFilled) ?? "");
}

/** Whether a row fills at most half of the columns. A word after a comma and a space continues a sentence. */
export function isSparse({ cells }: Row, width: number): boolean {
  return 2 * cells.filter((cell, i) => isFilled(cell) && !(i > 0 && /^ \p{L}/u.test(cell))).length <= width;
}

/** Whether a row is sparse, or a caption with its value, as in `Last updated:,2024-05-01`. */
function isLikeNote(row: Row, width: number): boolean {
  return isSparse(row, width) || row.cells[0]!.trimEnd().endsWith(":");
}

/** Whether the first cell has four words or more, and ends with a period. */
function startsWithSentence({ cells: [cell] }: Row): boolean {
  return cell!.endsWith(".") && /^(?:\S+ +){3}/.test(cell!);
}

/** Formats the option that skips the rows from `first` to `last`. */
export function skipOption({ option }: CsvOptions, first: Pick<Row, "line">, last = first): string {
  return option("skip-line", first.line === last.line ? `${first.line}` : `${first.line}-${last.line}`);
}

/** Holds back rows that may be notes until a record follows them, and refuses notes and totals at the end. */
export class Footer {
  #notes: Row[] = [];
  /** Whether a record has followed an empty row, which shows that those don't end this table. */
  #hasGaps = false;
  #first: Row | undefined;
  /** The latest record, if no other before it starts with a label such as Total. Null once a record has followed one. */
  #total: Row | null | undefined;

  /** @param mayConfirm whether the option `header` confirms doubtful rows. It doesn't if every import needs it. */
  constructor(
    readonly options: CsvOptions,
    readonly mayConfirm: boolean,
  ) {}

  /** Returns the rows, also earlier ones, that have turned out to be records. @throws RecordError */
  recordsIn(rows: readonly Row[], width: number): Row[] {
    const records: Row[] = [];
    for (const row of rows) {
      if (this.#mayBeNote(row, width) && this.#notes.length < MAX_NOTE_ROWS) {
        this.#notes.push(row);
        continue;
      }
      if (this.#notes.length > 0) {
        if (this.#isCertain()) this.#failNotes();
        this.#hasGaps ||= this.#notes[0]!.isApart;
        records.push(...this.#notes.splice(0));
      }
      records.push(row);
      this.#first ??= row;
      this.#hasGaps ||= row.isApart;
      if (this.#total !== undefined) this.#total = null;
      else if (TOTAL.test(row.cells[0]!)) this.#total = row;
    }
    return records;
  }

  /** @throws RecordError if the last rows are notes or totals */
  end(): void {
    const { options } = this;
    if (this.#notes.length > 0) this.#failNotes();
    if (!this.#total || options.header !== undefined) return;
    const [label, ...others] = this.#total.cells.map(cell => cell.trim());
    const advice = `add ${skipOption(options, this.#total)}, or ${options.option("header")} if it is a record`;
    if (hasOnlyValues(others, options))
      fail(this.#total, `the last row starts with ${showValue(label)}, like a row of totals: ${advice}`);
  }

  #mayBeNote(row: Row, width: number): boolean {
    const { header } = this.options;
    if (this.#notes.length > 0) return isLabelled(row) || isLikeNote(row, width);
    if (!row.isApart)
      return header === undefined && (NOTE.test(row.cells[0]!) || this.#isProse(row)) && isSparse(row, width);
    if (isLabelled(row)) return true;
    const isDense = this.#first !== undefined && !isSparse(this.#first, width);
    return isDense && !this.#hasGaps && !(header && this.mayConfirm) && isLikeNote(row, width);
  }

  /** Whether a row is only a sentence, in a column that has none in the first record. */
  #isProse(row: Row): boolean {
    const first = this.#first;
    return startsWithSentence(row) && !row.cells.slice(1).some(isFilled) && !!first && !startsWithSentence(first);
  }

  #isCertain(): boolean {
    return this.#notes[0]!.isApart && isLabelled(this.#notes[0]!);
  }

  #failNotes(): never {
    const { options } = this;
    const first = this.#notes[0]!;
    const isOptional = !first.isApart || (this.mayConfirm && options.header === undefined && !this.#isCertain());
    const keep = isOptional ? options.option("header") : "remove the empty row above it";
    const advice = `add ${skipOption(options, first, this.#notes.at(-1))}, or ${keep} if it is a record`;
    fail(first, `the row has ${showValue(first.cells.find(isFilled))} after the records, like a note: ${advice}`);
  }
}
