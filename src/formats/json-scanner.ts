import { BACKSLASH, QUOTE } from "./json-parser.ts";
import { isClosing, type Position } from "./parse-json.ts";

const AFTER_WORD = /[\s,:"[\]{}]/g;

/** Finds the end of a JSON value that arrives in pieces. It follows quotes and brackets, and leaves the rest to a parser. */
export class JsonScanner {
  /** `broken`: a string lacks its closing quote. `unclosed`: a bracket is missing before the next line's value. */
  state: "open" | "complete" | "broken" | "unclosed" = "complete";
  /** The position after what was scanned. Counting it here saves a second pass. */
  line = 1;
  column = 1;
  /** Whether the value is a number or a literal, which has no closing character. */
  #isWord = false;
  #depth = 0;
  #isInString = false;
  #isEscaped = false;
  /** The last character outside of strings that is not whitespace, or 0 at the start of the value. */
  #last = 0;

  begin(first: string, { line, column }: Position): void {
    this.line = line;
    this.column = column;
    this.state = "open";
    this.#isWord = first !== "{" && first !== "[" && first !== '"';
    this.#depth = this.#last = 0;
    this.#isInString = this.#isEscaped = false;
  }

  /** Returns the offset at which the value ends, or the text's length if `state` is still `open`. */
  scan(text: string, start: number): number {
    if (this.#isWord) return this.#scanWord(text, start);
    /** The offset that column 1 would have. */
    let lineStart = start - this.column + 1;
    let at = start;
    // Locals are faster than fields.
    let depth = this.#depth;
    let isInString = this.#isInString;
    let isEscaped = this.#isEscaped;
    let last = this.#last;
    while (at < text.length) {
      const code = text.charCodeAt(at++);
      if (isInString) {
        // Stop at a line break, so that a missing quote does not swallow the following records.
        if (code < 0x20) {
          this.state = "broken";
          break;
        }
        // The second half of a surrogate pair has no column of its own.
        if (code >= 0xdc00 && code <= 0xdfff) lineStart++;
        isInString = code !== QUOTE || isEscaped;
        isEscaped = code === BACKSLASH && !isEscaped;
        if (isInString) continue;
      } else if (code <= 0x20) {
        if (code !== 0x0a && code !== 0x0d) continue;
        this.line++;
        lineStart = at;
        continue;
      } else if (code === QUOTE) isInString = true;
      else if (code === 0x5b || code === 0x7b) {
        // Detect an unclosed record in JSON Lines: within a value, an opening bracket must follow `[`, `,` or `:`.
        if (at - 1 === lineStart && depth > 0 && last !== 0x5b && last !== 0x2c && last !== 0x3a) {
          this.state = "unclosed";
          at--;
          break;
        }
        depth++;
      } else if (isClosing(code)) depth--;
      last = code;
      if (depth === 0 && !isInString) {
        this.state = "complete";
        break;
      }
    }
    this.#depth = depth;
    this.#isInString = isInString;
    this.#isEscaped = isEscaped;
    this.#last = last;
    this.column = at - lineStart + 1;
    return at;
  }

  #scanWord(text: string, start: number): number {
    // The first character is always taken, so that the parser sees misplaced punctuation.
    AFTER_WORD.lastIndex = this.#last === 0 ? start + 1 : start;
    this.#last = text.charCodeAt(start);
    if (AFTER_WORD.test(text)) this.state = "complete";
    const end = this.state === "open" ? text.length : AFTER_WORD.lastIndex - 1;
    this.column += end - start;
    return end;
  }
}
