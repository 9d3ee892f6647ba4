/** Converts the cells of the CSV columns whose type the user has declared. */
import { showValue } from "../base/arguments.ts";
import type { CsvOptions } from "./csv-dialect.ts";
import { RecordError } from "./json-records.ts";

export const COLUMN_TYPES: readonly string[] = ["string", "trimmed", "number", "decimal", "boolean"];

/** Matches a cell that may stand for a missing value. One with digits is more likely a real value in another format. */
const MARKER = /^\P{N}{1,40}$/u;
/** As R, Python and JavaScript write them. */
const NOT_FINITE = /^[+-]?(?:inf(?:inity)?|(nan))$/i;
const NUMBER = /^[+-]?(?=[.,]?\d)\d*(?:([.,])\d*)?(?:e[+-]?\d+)?$/i;
/** Matches a number whose point or comma could separate thousands. */
const MAYBE_GROUPED = /^[+-]?[1-9]\d{0,2}[.,]\d{3}$/;

/**
 * Parses lists such as `price:number,active:boolean`. Types are not checked, and a missing one is empty. Names may
 * contain colons. They may also contain commas if there is a header, because then each has a type.
 */
export function columnsOf({ columns = [], header }: CsvOptions): [name: string, type: string][] {
  const items = columns.flatMap(list => list.split(header === false ? "," : /(?<=: ?\w{1,9} ?),/));
  return items.map(item => item.split(/:(?=[^:]*$)/)).map(([name, type = ""]) => [name!.trim(), type.trim()]);
}

export class Column {
  /** The error for a number such as 1,234. It is cleared, for good, by a cell that shows the mark to be decimal. */
  ambiguity: RecordError | null | undefined;
  #decimalMark: string | undefined;

  constructor(
    readonly name: string,
    readonly type: string,
    readonly hasDecimalPoint: boolean,
    readonly option: CsvOptions["option"],
    /** Formats the option that gives this column another type. */
    readonly asType: (type: string) => string,
  ) {}

  get isText(): boolean {
    return this.type === "string" || this.type === "trimmed";
  }

  /** @throws RecordError if the cell does not have the column's type */
  convert(cell: string, line: number): unknown {
    if (this.type === "string") return cell;
    const text = cell.trim();
    if (this.type === "trimmed") return text;
    if (text === "") return null;
    if (this.type !== "boolean") return this.#number(text, line);
    if (/^(?:true|yes|[ty1])$/i.test(text)) return true;
    if (/^(?:false|no|[fn0])$/i.test(text)) return false;
    throw this.#error(text, line, `is not a boolean: write true or false, yes or no, or 1 or 0${this.#advice(text)}`);
  }

  #number(text: string, line: number): number | bigint {
    const [match, mark] = NUMBER.exec(text) ?? [];
    const number = Number(match?.replace(",", "."));
    if (!Number.isFinite(number)) {
      const [word, nan] = NOT_FINITE.exec(text) ?? [];
      if (word !== undefined) return nan ? Number.NaN : word.startsWith("-") ? -Infinity : Infinity;
      throw this.#error(text, line, `is not a number: omit units and thousands separators${this.#advice(text)}`);
    }
    if (mark === undefined) return Number.isSafeInteger(number) || /e/i.test(text) ? number : BigInt(text);
    this.#decimalMark ??= mark;
    if (mark !== this.#decimalMark)
      throw this.#error(
        text,
        line,
        `is ambiguous after numbers with "${this.#decimalMark}": use one decimal mark, or ${this.asType("string")}`,
      );
    const isDecimal = this.type === "decimal" || (mark === "." && this.hasDecimalPoint) || !MAYBE_GROUPED.test(text);
    if (isDecimal) this.ambiguity = null;
    else if (this.ambiguity === undefined) {
      const advice = `remove thousands separators, or use ${this.asType("decimal")} if it means ${number}`;
      this.ambiguity = this.#error(text, line, `is ambiguous: ${advice}`);
    }
    return number;
  }

  #advice(text: string): string {
    const asNull = MARKER.test(text) ? `. If it marks a missing value, add ${this.option("null", text)}` : "";
    return `${asNull}. To keep the text, use ${this.asType("string")}`;
  }

  #error(text: string, line: number, problem: string): RecordError {
    return new RecordError(`line ${line}, column ${showValue(this.name)}: ${showValue(text)} ${problem}`);
  }
}
