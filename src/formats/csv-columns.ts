/** Converts the cells of the CSV columns whose type the user has declared. */
import { showValue } from "../base/arguments.ts";
import { RecordError } from "./json-records.ts";

export const COLUMN_TYPES: readonly string[] = ["string", "number", "decimal", "boolean"];

const NUMBER = /^[+-]?(?=[.,]?\d)\d*(?:([.,])\d*)?(?:e[+-]?\d+)?$/i;
/** Matches a number whose point or comma could separate thousands. */
const MAYBE_GROUPED = /^[+-]?[1-9]\d{0,2}[.,]\d{3}$/;

/** Parses lists such as `price:number,active:boolean`. Names may contain commas and colons. Types are not checked. */
export function columnTypesOf(lists: readonly string[]): Map<string, string> {
  const items = lists.flatMap(list => list.split(/(?<=: ?\w{1,9} ?),/)).map(item => item.split(/:(?=[^:]*$)/));
  return new Map(items.map(([name, type = ""]) => [name!.trim(), type.trim()]));
}

export class Column {
  /** The error for a number such as 1,234. It is cleared, for good, by a cell that shows the mark to be decimal. */
  ambiguity: RecordError | null | undefined;
  #decimalMark: string | undefined;

  constructor(
    readonly name: string,
    readonly type: string,
    readonly delimiter: string,
  ) {}

  /** @throws RecordError if the cell does not have the column's type */
  convert(cell: string, line: number): unknown {
    if (this.type === "string") return cell;
    const text = cell.trim();
    if (text === "") return null;
    if (this.type !== "boolean") return this.#number(text, line);
    if (/^(?:true|yes|[ty1])$/i.test(text)) return true;
    if (/^(?:false|no|[fn0])$/i.test(text)) return false;
    throw this.#error(text, line, "is not a boolean: write true or false, yes or no, or 1 or 0");
  }

  #number(text: string, line: number): number | bigint {
    const [match, mark] = NUMBER.exec(text) ?? [];
    const number = Number(match?.replace(",", "."));
    if (!Number.isFinite(number))
      throw this.#error(text, line, "is not a number: omit units and thousands separators, or leave it empty");
    if (mark === undefined) return Number.isSafeInteger(number) || /e/i.test(text) ? number : BigInt(text);
    this.#decimalMark ??= mark;
    if (mark !== this.#decimalMark)
      throw this.#error(text, line, `is ambiguous after numbers with "${this.#decimalMark}": use one decimal mark`);
    const isDecimal = this.type === "decimal" || (mark === "." && this.delimiter === ",") || !MAYBE_GROUPED.test(text);
    if (isDecimal) this.ambiguity = null;
    else if (this.ambiguity === undefined) {
      const advice = `remove thousands separators, or use the type decimal if it means ${number}`;
      this.ambiguity = this.#error(text, line, `is ambiguous: ${advice}`);
    }
    return number;
  }

  #error(text: string, line: number, problem: string): RecordError {
    return new RecordError(`line ${line}, column ${showValue(this.name)}: ${showValue(text)} ${problem}`);
  }
}
