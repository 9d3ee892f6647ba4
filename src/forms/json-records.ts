import { BACKSLASH, QUOTE } from "./json-parser.ts";
import { advance, isClosing, type Position, parseText, positionText, START } from "./parse-json.ts";

/** Limits what is buffered, because a missing bracket turns the rest of an array into one record. */
export const MAX_RECORD_LENGTH = 2 ** 28;

const LINE_BREAK = /[\r\n]/g;
const NOT_INDENT = /[^ \t]/g;

export interface JsonRecord {
  readonly value: unknown;
  /** The line on which the record starts. */
  readonly line: number;
  /** Its index, if the input is an array. */
  readonly index: number | undefined;
}

/**
 * Parses JSON Lines, or the elements of a JSON array, from pieces of text. Only one record is in memory at a time.
 * Values are as in `parseJson`.
 *
 * @throws SyntaxError with the line and column
 */
export async function* readRecords(texts: AsyncIterable<string>): AsyncGenerator<JsonRecord> {
  const splitter = new Splitter();
  for await (const text of texts) for (const record of splitter.push(text)) yield record;
  const last = splitter.take("");
  if (last !== undefined) yield last;
}

/** Formats where a record is: `line 7`, or `index 2, line 7`. */
export function placeOf({ line, index }: Omit<JsonRecord, "value">): string {
  return index === undefined ? `line ${line}` : `index ${index}, line ${line}`;
}

/** Cuts text at the delimiters between records, and leaves all other checks to the parser. */
class Splitter {
  #state: "start" | "lines" | "array" | "afterArray" = "start";
  /** The text since the last delimiter, and where it starts. */
  #pending = "";
  #position: Position = START;
  #index: number | undefined;
  // The state within an element of an array.
  #depth = 0;
  #isInString = false;
  #isEscaped = false;

  *push(text: string): Generator<JsonRecord> {
    for (let start = 0; start < text.length; ) {
      const end = this.#findDelimiter(text, start);
      this.#pending += text.slice(start, end);
      if (this.#pending.length > MAX_RECORD_LENGTH)
        this.#fail(`the record is longer than the limit of ${MAX_RECORD_LENGTH} characters, or lacks a bracket`);
      const record = end < text.length ? this.take(text[end]!) : undefined;
      if (record !== undefined) yield record;
      start = end + 1;
    }
  }

  /** Consumes the pending text and its delimiter, which is empty at the end of the input. */
  take(delimiter: string): JsonRecord | undefined {
    const record = this.#state === "array" ? this.#element(delimiter) : this.#line();
    this.#position = advance(advance(this.#position, this.#pending), delimiter);
    this.#pending = "";
    if (delimiter === "]") this.#state = "afterArray";
    else if (delimiter === "[") this.#state = "array";
    this.#index = this.#state === "array" ? (this.#index ?? -1) + 1 : undefined;
    return record;
  }

  #line(): JsonRecord | undefined {
    const content = this.#pending.trim();
    if (content === "") return undefined;
    if (this.#state === "afterArray") this.#fail("expected nothing after the array");
    if (content === "{")
      this.#fail("an object spans several lines: write one record per line, as `jq -c` does, or an array of records");
    // Files that were concatenated may each start with a byte-order mark.
    return this.#parse(this.#pending.replace(/^\ufeff/, " "));
  }

  #element(delimiter: string): JsonRecord | undefined {
    const isBlank = this.#pending.trim() === "";
    if (isBlank && delimiter === "]" && this.#index === 0) return undefined;
    // The parser reports a misplaced delimiter.
    const isExpected = !isBlank && (delimiter === "," || delimiter === "]");
    const record = this.#parse(isExpected ? this.#pending : this.#pending + delimiter);
    return isExpected ? record : this.#fail("expected ',' or ']' after this record, but the input ends");
  }

  #parse(json: string): JsonRecord {
    const index = this.#index;
    const value = parseText(json, offset => {
      const position = positionText(advance(this.#position, json, offset));
      return index === undefined ? position : `index ${index}, ${position}`;
    });
    return { value, line: this.#firstLine(), index };
  }

  #firstLine(): number {
    return advance(this.#position, this.#pending, this.#pending.search(/\S/)).line;
  }

  #fail(reason: string): never {
    throw new SyntaxError(`${placeOf({ line: this.#firstLine(), index: this.#index })}: ${reason}`);
  }

  /** Returns the offset of the next delimiter, or the text's length. The array's own brackets count as delimiters. */
  #findDelimiter(text: string, start: number): number {
    if (this.#state === "array") return this.#findElementEnd(text, start);
    if (this.#state === "start") {
      const first = search(NOT_INDENT, text, start);
      if (first === text.length || "[\r\n".includes(text[first]!)) return first;
      this.#state = "lines";
    }
    return search(LINE_BREAK, text, start);
  }

  #findElementEnd(text: string, start: number): number {
    for (let at = start; at < text.length; at++) {
      const code = text.charCodeAt(at);
      if (this.#isInString) {
        // Stop at a line break, so that a missing quote does not swallow the following records.
        if (code < 0x20) return at;
        if (code === QUOTE && !this.#isEscaped) this.#isInString = false;
        this.#isEscaped = code === BACKSLASH && !this.#isEscaped;
      } else if (code === QUOTE) this.#isInString = true;
      else if (code === 0x5b || code === 0x7b) this.#depth++;
      else if (this.#depth === 0 && (code === 0x2c || isClosing(code))) return at;
      else if (isClosing(code)) this.#depth--;
    }
    return text.length;
  }
}

/** Returns the offset of the next character that matches, or the text's length. */
function search(character: RegExp, text: string, start: number): number {
  character.lastIndex = start;
  return character.test(text) ? character.lastIndex - 1 : text.length;
}
