/** Splits CSV into rows of strings. */
import { countLineBreaks, decodeTextStream } from "../base/text/text-file.ts";
import type { Chunks } from "./chunks.ts";
import { DELIMITERS, delimiterOf } from "./file-formats.ts";
import { MAX_RECORD_LENGTH } from "./json-records.ts";

export interface Row {
  readonly cells: string[];
  readonly line: number;
}

interface Dialect {
  readonly delimiter: string;
  readonly headerLine: number;
  /** Whether a space follows each delimiter, as in a file that was typed. */
  readonly isSpaced: boolean;
}

/** Detects the dialect from the start of a file. A title is skipped only if the column `names` identify the header. */
export function dialectOf(head: string, names: readonly string[]): Dialect {
  const rows = [...head.matchAll(/(?:"[^"]*"|[^\r\n])+/g)].filter(([row]) => /[^\s",;|]/.test(row));
  // Excel reads the delimiter from such a line, so some programs write it.
  const declared = /^"?sep=(.)"?$/i.exec(rows[0]?.[0] ?? "")?.[1];
  if (declared !== undefined) rows.shift();
  const candidates = (declared === undefined ? Object.keys(DELIMITERS) : [declared]).map(delimiter => {
    const cell = new RegExp(`(?:"[^"]*"|[^${RegExp.escape(delimiter)}])+`, "g");
    const filled = rows.map(([row]) => row.match(cell)?.flatMap(text => text.replaceAll('"', "").trim() || []) ?? []);
    const found = filled.findIndex(cells => names.every(name => cells.includes(name)));
    const at = found > 0 && filled.slice(0, found).every(cells => cells.length < filled[found]!.length) ? found : 0;
    const table = rows.slice(at).map(([row]) => row.replace(/"[^"]*"/g, "_").split(delimiter));
    const [header = []] = table;
    const fitting = header.length > 1 ? table.filter(cells => cells.length === header.length).length : 0;
    const isSpaced = delimiter !== "\t" && fitting > 0 && header.slice(1).every(name => name.startsWith(" "));
    return { delimiter, at, isSpaced, fitting, hasNames: Number(found === at) };
  });
  const best = candidates.sort((a, b) => b.hasNames - a.hasNames || b.fitting - a.fitting)[0]!;
  // A first row that nothing splits may be a title. Splitting the other rows then reports it. If the user has named
  // it, it is the only column, and its commas are text or decimal marks.
  const fallback = declared ?? (names.length === 0 ? (delimiterOf(head) ?? ",") : head.includes(",") ? "\t" : ",");
  const headerLine = 1 + countLineBreaks(head.slice(0, rows[best.at]?.index ?? 0).replaceAll("\r\n", "\n"));
  return { delimiter: best.fitting > 0 ? best.delimiter : fallback, headerLine, isSpaced: best.isSpaced };
}

/** Yields the rows that are not empty, in batches. @throws SyntaxError; TypeError for an invalid encoding */
export async function* readRows(chunks: Chunks, { delimiter, headerLine, isSpaced }: Dialect): AsyncGenerator<Row[]> {
  const { Parser } = await import("csv-parse");
  const rows: Row[] = [];
  let line = headerLine;
  const parser = new Parser({
    delimiter,
    record_delimiter: ["\n", "\r"],
    from_line: headerLine,
    ltrim: isSpaced,
    max_record_size: MAX_RECORD_LENGTH,
    relax_column_count: true,
    relax_quotes: true,
    raw: true,
    on_record(parsed, { lines }) {
      const { record: cells, raw } = parsed as unknown as { record: string[]; raw: string };
      // `relax_quotes` allows 5" in a cell, but also text after a closing quote, which hides a lost quote.
      if (cells.some(cell => cell[0] === '"' && !raw.includes(`"${cell.replaceAll('"', '""')}"`))) throw new Error();
      if (cells.some(cell => cell.trim() !== "") || raw.trim() === '""') rows.push({ cells, line });
      line = lines + 1;
      return null;
    },
  });
  // The callbacks of `write` and `end` receive the errors.
  parser.on("error", () => {});
  async function parsed(feed: (done: (error?: unknown) => void) => void): Promise<Row[]> {
    const cause = await new Promise(feed);
    if (!cause) return rows.splice(0);
    const advice = 'end it with a quote, and write "" for a quote within it';
    throw new SyntaxError(`line ${line}: a quoted cell is not closed properly, or is too long: ${advice}`, { cause });
  }
  for await (const text of decodeTextStream(chunks)) yield await parsed(done => parser.write(text, done));
  yield await parsed(done => parser.end(done));
}
