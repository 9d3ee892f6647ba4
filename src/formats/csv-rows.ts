/**
 * Splits CSV into rows of strings. The fast parsers on npm cannot do this for us: they accept only one kind of line
 * break, report no lines, and parse an unfinished row again with each chunk. udsv also joins a short row to the next.
 */
import { countLineBreaks } from "../base/text/text-file.ts";
import { MAX_RECORD_LENGTH } from "./json-records.ts";
import { fail, type MemberOptions } from "./members.ts";

/** A cell takes far more memory than its text, so the length of a row is not limit enough. Excel allows 2^14. */
const MAX_CELLS = 2 ** 20;
const [LF, CR, SPACE, QUOTE] = [0x0a, 0x0d, 0x20, 0x22];
/** The states within a cell. The quote before `AFTER_QUOTE` closes the cell, unless another one follows. */
const [START, UNQUOTED, QUOTED, AFTER_QUOTE, CLOSED] = [0, 1, 2, 3, 4];

export interface Row {
  cells: string[];
  /** True at the index of each quoted cell. Undefined if there is none. */
  quoted: boolean[] | undefined;
  readonly line: number;
  /** Whether an empty row precedes it. */
  readonly isApart: boolean;
}

export interface Syntax {
  readonly delimiter: string;
  readonly hasQuotes: boolean;
  /** Whether a space follows each delimiter, as in a file that was typed. */
  readonly isSpaced: boolean;
  readonly firstLine: number;
  /** Whether to drop the row that starts on a line. */
  readonly isSkipped?: ((line: number) => boolean) | undefined;
}

/** Takes linear time, wherever the text is cut into pieces. CRLF must have been converted to LF. */
export class RowReader {
  /** The row that the next piece continues, with its finished cells. */
  row: Row;
  #cell = "";
  #state = START;
  #line: number;
  /** The number of characters that `row` has in earlier pieces. */
  #length = 0;

  constructor(
    readonly syntax: Syntax,
    readonly option: MemberOptions["option"],
  ) {
    this.#line = syntax.firstLine;
    this.row = { cells: [], quoted: undefined, line: this.#line, isApart: false };
  }

  /** Returns the rows that end in `text`, except for empty and skipped ones. @throws RecordError */
  read(text: string): Row[] {
    const { hasQuotes, isSpaced, isSkipped } = this.syntax;
    const delimiter = this.syntax.delimiter.charCodeAt(0);
    const find = (mark: string, from: number) => (text.indexOf(mark, from) + 1 || text.length + 1) - 1;
    // Each is searched for again only once it has been passed, so that a rare one costs no scan per cell.
    let [nextDelimiter, nextLf, nextCr, nextQuote] = [-1, -1, -1, hasQuotes ? -1 : text.length];
    const rows: Row[] = [];
    let { row } = this;
    let cell = this.#cell;
    let state = this.#state;
    let rowStart = -this.#length;
    for (let at = 0; at < text.length; at++) {
      const start = at;
      let code = text.charCodeAt(at);
      if (nextLf < at) nextLf = find("\n", at);
      if (nextCr < at) nextCr = find("\r", at);
      if (state === QUOTED) {
        let hasEscapes = false;
        for (at = find('"', at); at + 1 < text.length && text.charCodeAt(at + 1) === QUOTE; at = find('"', at + 2))
          hasEscapes = true;
        if (nextLf < at || nextCr < at) this.#line += countLineBreaks(text.slice(start, at));
        cell += hasEscapes ? text.slice(start, at).replaceAll('""', '"') : text.slice(start, at);
        if (at < text.length) state = AFTER_QUOTE;
        continue;
      }
      if (code !== delimiter && code !== LF && code !== CR) {
        if (code === QUOTE && hasQuotes && (state === START || state === AFTER_QUOTE)) {
          if (state === AFTER_QUOTE) cell += '"';
          row.quoted ??= [];
          row.quoted[row.cells.length] = true;
          state = QUOTED;
          continue;
        }
        if (state >= AFTER_QUOTE) {
          // Text after a closing quote hides a lost quote.
          if (code !== SPACE) this.#failQuote(row, "is not closed properly");
          state = CLOSED;
          continue;
        }
        if (isSpaced && state === START && text[at]!.trim() === "") continue;
        if (nextQuote < at) nextQuote = find('"', at);
        if (at === rowStart && !isSpaced && nextLf < nextCr && nextLf < nextQuote) {
          // One native call splits a whole row without quotes faster than a search for each cell.
          row.cells = text.slice(at, nextLf).split(this.syntax.delimiter, MAX_CELLS + 1);
          cell = row.cells.pop()!;
          at = nextLf;
        } else {
          if (nextDelimiter < at) nextDelimiter = find(this.syntax.delimiter, at);
          at = Math.min(nextDelimiter, nextLf, nextCr);
          cell += text.slice(start, at);
        }
        state = UNQUOTED;
        if (at === text.length) break;
        code = text.charCodeAt(at);
      }
      if (row.cells.push(cell) > MAX_CELLS) fail(row, `the row has more than the limit of ${MAX_CELLS} cells`);
      cell = "";
      state = START;
      if (code === delimiter) continue;
      checkLength(row, at - rowStart, "row");
      const isEmpty = !row.cells.some(isFilled) && !(row.quoted && row.cells.length === 1 && row.cells[0] === "");
      const isKept = !isEmpty && !isSkipped?.(row.line);
      if (isKept) rows.push(row);
      row = { cells: [], quoted: undefined, line: ++this.#line, isApart: isEmpty || (!isKept && row.isApart) };
      rowStart = at + 1;
    }
    [this.row, this.#cell, this.#state, this.#length] = [row, cell, state, text.length - rowStart];
    if (state === QUOTED && this.#length > MAX_RECORD_LENGTH)
      this.#failQuote(row, `is not closed within the limit of ${MAX_RECORD_LENGTH} characters for a row`);
    checkLength(row, this.#length, "row");
    return rows;
  }

  /** Returns the last row, if no line break follows it. @throws RecordError */
  end(): Row[] {
    if (this.#state === QUOTED) this.#failQuote(this.row, "is not closed");
    return this.read("\n");
  }

  #failQuote(row: Row, problem: string): never {
    const options = `If quotes are ordinary text, add ${this.option("no-quotes")}, or else check ${this.option("delimiter")}`;
    fail(row, `a quoted cell ${problem}: end it with a quote, and write "" for a quote within it. ${options}`);
  }
}

export function trimmed({ cells }: Row): string[] {
  return cells.map(cell => cell.trim());
}

export function isFilled(cell: string): boolean {
  return cell.trim() !== "";
}

/** @throws RecordError if a row or line is too long */
export function checkLength(place: { line: number }, length: number, what: string): void {
  if (length > MAX_RECORD_LENGTH)
    fail(place, `the ${what} is longer than the limit of ${MAX_RECORD_LENGTH} characters`);
}
