import { showValue } from "../base/arguments.ts";
import { JsonScanner } from "./json-scanner.ts";
import { advance, checkDensity, type Position, parseText, positionText } from "./parse-json.ts";

/** Limits what is buffered, because a missing bracket turns the rest of an array into one record. */
export const MAX_RECORD_LENGTH = 2 ** 28;
/** Values outside the requested path are parsed up to this length. Beyond it, only quotes and brackets are checked. */
const MAX_CHECKED_LENGTH = 2 ** 20;
/** How much whitespace after a `[` is buffered to see the array's first element. */
const MAX_LOOKAHEAD = 1024;
/** Shorter records skip `checkDensity`, because legitimate ones, such as `[[1]]`, can be nearly all brackets. */
const MIN_DENSE_LENGTH = 32;
const MAX_SHOWN_FIELDS = 10;

/** Matches whitespace, byte-order marks (from concatenated files), and the record separator that `jq --seq` writes. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: RFC 7464 separates values with one
const SPACE_BETWEEN_VALUES = /[\s\x1e]/;
const NOT_SPACE = /\S/g;

/** The position of a record in the input. */
export interface Place {
  /** The line on which it starts. Undefined for the row of a table. */
  readonly line: number | undefined;
  /** Its index, if it is in an array or a table. */
  readonly index?: number | undefined;
}

export interface InputRecord extends Place {
  readonly value: unknown;
}

export interface RecordSelection {
  /** The field that holds the array of records in each top-level value. Dots lead into nested objects and arrays. */
  readonly path?: string;
  /**
   * Whether the path may end at an object, whose records are then `[name, value]` pairs. Without a path, so may the
   * first top-level value. Default: false.
   */
  readonly allowsObject?: boolean;
  /**
   * Without a path: whether a top-level array holds records or is one itself, judged by the first character within it.
   * Default: it holds records.
   */
  readonly holdsRecords?: (first: string) => boolean;
}

/** The input is readable, but does not have the records that were asked for. */
export class RecordError extends Error {}

/** Formats where a record is: `line 7`, `index 2` or `index 2, line 7`. */
export function placeOf({ line, index }: Place): string {
  if (index === undefined) return `line ${line}`;
  return line === undefined ? `index ${index}` : `index ${index}, line ${line}`;
}

/** Formats the end of a message about a missing field. */
export function listFields(fields: readonly string[]): string {
  const shown = fields.slice(0, MAX_SHOWN_FIELDS).map(showValue);
  if (fields.length > shown.length) shown.push("…");
  return shown.length === 0 ? "" : `; it has ${shown.join(", ")}`;
}

/** An open array or object that holds the records, or is on the way to them. */
interface Container {
  readonly closing: "]" | "}";
  /** The rest of the path, or undefined if the elements are records. */
  readonly path: string | undefined;
  readonly line: number;
  expected: "name" | ":" | "value" | ",";
  /** The index of the current member, and its name if this is an object. */
  index: number;
  name: string;
  /** The first names, for error messages. */
  readonly names: string[];
}

/**
 * Parses records from pieces of text: a sequence of JSON values, such as JSON Lines, or the elements of arrays. Only
 * one record is in memory at a time. Values are as in `parseJson`.
 */
export class JsonRecordReader {
  /** The number of top-level values so far, and of those whose elements were records. */
  values = 0;
  arrays = 0;
  /** The line of the top-level object whose properties are the records, if any. */
  objectLine: number | undefined;
  readonly #path: string | undefined;
  readonly #allowsObject: boolean;
  readonly #holdsRecords: (first: string) => boolean;
  readonly #scanner = new JsonScanner();
  readonly #open: Container[] = [];
  readonly #density = { characters: 0, containers: 0 };
  #line = 1;
  #column = 1;
  /** Text that is read again with the next piece. */
  #unparsed = "";
  /** Whether each line may be one value, which is then parsed without scanning it first. */
  #hasLines: boolean;
  // The value or name that is being scanned. Its text is dropped if it is long and outside the requested path.
  #role: "record" | "name" | "other" | undefined;
  #start: Position = { line: 1, column: 1 };
  #text: string | undefined = "";
  // The search for the path in the current top-level value.
  #isFound = false;
  #nearest: Container | undefined;

  constructor({ path, allowsObject = false, holdsRecords = () => true }: RecordSelection = {}) {
    this.#allowsObject = allowsObject;
    this.#path = path;
    this.#holdsRecords = holdsRecords;
    this.#hasLines = path === undefined;
  }

  /** Yields the records that end in the next piece. @throws SyntaxError with the line and column; RecordError */
  *read(piece: string, isLast = false): Generator<InputRecord> {
    const text = this.#unparsed + piece;
    this.#unparsed = "";
    let lineEnd = -1;
    for (let at = this.#skipSpace(text, 0); at < text.length; at = this.#skipSpace(text, at)) {
      if (this.#role === undefined) {
        const isTop = this.#open.length === 0;
        let isOpened = false;
        if (isTop && this.#path === undefined && text[at] === "[") {
          NOT_SPACE.lastIndex = at + 1;
          const first = NOT_SPACE.exec(text)?.[0];
          if (first === undefined && !isLast && text.length - at < MAX_LOOKAHEAD) {
            this.#unparsed = text.slice(at);
            return;
          }
          isOpened = this.#holdsRecords(first ?? "]");
        }
        if (isTop && this.values++ === 0 && this.#path === undefined && this.#allowsObject && text[at] === "{") {
          isOpened = true;
          this.objectLine = this.#line;
        }
        if (isTop && !isOpened && this.#hasLines) {
          if (lineEnd < at) lineEnd = text.indexOf("\n", at) >>> 0;
          const value = lineEnd < text.length ? this.#tryLine(text.slice(at, lineEnd)) : undefined;
          if (value !== undefined) {
            if (lineEnd - at >= MIN_DENSE_LENGTH) checkDensity(text.slice(at, lineEnd), this.#density);
            yield { value, line: this.#line, index: undefined };
            at = lineEnd;
            continue;
          }
        }
        if (isOpened) this.#enter(text[at]!, undefined);
        if (isOpened || this.#step(text[at]!)) {
          this.#column++;
          at++;
          continue;
        }
      }
      const end = this.#scanner.scan(text, at);
      this.#append(text.slice(at, end));
      at = end;
      const record = this.#scanner.state === "open" ? undefined : this.#finishValue();
      if (record !== undefined) yield record;
    }
    if (!isLast) return;
    const record = this.#role === undefined ? undefined : this.#finishValue();
    if (record !== undefined) yield record;
    if (this.#open.length > 0) this.#unexpected(undefined);
  }

  #skipSpace(text: string, at: number): number {
    if (this.#role !== undefined) return at;
    for (; at < text.length; at++) {
      const code = text.charCodeAt(at);
      if (code === 0x0a || code === 0x0d) {
        this.#line++;
        this.#column = 1;
      } else if (code > 0x20 && code < 0x80) break;
      else if (code === 0x20 || code === 0x09 || (this.#open.length === 0 && SPACE_BETWEEN_VALUES.test(text[at]!)))
        this.#column++;
      else break;
    }
    return at;
  }

  #tryLine(line: string): unknown {
    try {
      return parseText(line, String);
    } catch {
      this.#hasLines = false;
      return undefined;
    }
  }

  /** Consumes the punctuation of a container and returns true, or else starts to scan a value or name. */
  #step(character: string): boolean {
    const parent = this.#open.at(-1);
    if (parent === undefined)
      return this.#path === undefined ? this.#begin("record", character) : this.#follow(character, this.#path);
    const { closing, expected, path } = parent;
    const first = closing === "]" ? "value" : "name";
    if (character === closing && (expected === "," || (expected === first && parent.index === 0))) {
      this.#leave();
      return true;
    }
    if (expected === "," || expected === ":") {
      if (character !== expected) this.#unexpected(character);
      if (expected === ",") parent.index++;
      parent.expected = expected === "," ? first : "value";
      return true;
    }
    if (expected === "name" && character !== '"') this.#unexpected(character);
    parent.expected = expected === "name" ? ":" : ",";
    if (expected === "name") return this.#begin("name", character);
    if (path === undefined) return this.#begin("record", character);
    const name = closing === "]" ? String(parent.index) : parent.name;
    if (path === name) return this.#follow(character, undefined);
    return path.startsWith(`${name}.`)
      ? this.#follow(character, path.slice(name.length + 1))
      : this.#begin("other", character);
  }

  /** Starts a value on the path. `rest` is undefined at the path's end. */
  #follow(character: string, rest: string | undefined): boolean {
    if (character === "[" || (character === "{" && (rest !== undefined || this.#allowsObject))) {
      this.#enter(character, rest);
      return true;
    }
    if (rest !== undefined && this.#open.length > 0) return this.#begin("other", character);
    const found = character === "{" ? "an object" : `a value that starts with ${showValue(character)}`;
    const problem = rest === undefined ? "is not an array of records, but" : "does not exist in";
    throw this.#pathError(this.#line, `${problem} ${found}`);
  }

  #enter(opening: string, path: string | undefined): void {
    if (path === undefined) {
      if (this.#isFound) throw this.#pathError(this.#line, "occurs twice in one value");
      this.#isFound = true;
      this.arrays++;
    }
    const [closing, expected] = opening === "[" ? (["]", "value"] as const) : (["}", "name"] as const);
    this.#nearest = { closing, path, line: this.#line, expected, index: 0, name: "", names: [] };
    this.#open.push(this.#nearest);
  }

  #leave(): void {
    this.#open.pop();
    if (this.#open.length > 0) return;
    if (!this.#isFound) {
      const { closing, path, line, names } = this.#nearest!;
      const lacks = closing === "]" ? "the array has no element" : "the object has no field";
      throw this.#pathError(line, `does not exist: ${lacks} ${JSON.stringify(path)}${listFields(names)}`);
    }
    this.#isFound = false;
  }

  #begin(role: "record" | "name" | "other", first: string): false {
    this.#role = role;
    this.#start = { line: this.#line, column: this.#column };
    this.#text = "";
    this.#scanner.begin(first, this.#start);
    return false;
  }

  #append(piece: string): void {
    this.#line = this.#scanner.line;
    this.#column = this.#scanner.column;
    if (this.#text === undefined) return;
    this.#text += piece;
    if (this.#role === "other" && this.#text.length > MAX_CHECKED_LENGTH) this.#text = undefined;
    else if (this.#text.length > MAX_RECORD_LENGTH) {
      const place = placeOf({ line: this.#start.line, index: this.#index() });
      const limit = `the limit of ${MAX_RECORD_LENGTH} characters`;
      throw new RecordError(
        `${place}: the record is longer than ${limit}, lacks a bracket, or holds the records and needs a path`,
      );
    }
  }

  /** Parses what was scanned, and returns it if it is a record. The parser reports what is incomplete or misplaced. */
  #finishValue(): InputRecord | undefined {
    const role = this.#role;
    const { state } = this.#scanner;
    this.#role = undefined;
    if (this.#text === undefined) {
      if (state === "complete") return undefined;
      throw new SyntaxError(`line ${this.#line}: the value from line ${this.#start.line} lacks a quote or a bracket`);
    }
    const text = state === "unclosed" || state === "open" ? this.#text.trimEnd() : this.#text;
    if (role === "record" && text.length >= MIN_DENSE_LENGTH) checkDensity(text, this.#density);
    const value = parseText(text, offset => this.#positionText(advance(this.#start, text, offset)));
    const parent = this.#open.at(-1);
    if (role === "record")
      return {
        value: parent?.closing === "}" ? [parent.name, value] : value,
        line: this.#start.line,
        index: this.#index(),
      };
    if (role === "name" && parent !== undefined) {
      parent.name = value as string;
      if (parent.names.length <= MAX_SHOWN_FIELDS) parent.names.push(parent.name);
    }
    return undefined;
  }

  /** The index of the current record, if it is in an array. */
  #index(): number | undefined {
    const parent = this.#open.at(-1);
    return parent?.path === undefined ? parent?.index : undefined;
  }

  #positionText(position: Position): string {
    const index = this.#index();
    return index === undefined ? positionText(position) : `index ${index}, ${positionText(position)}`;
  }

  #unexpected(character: string | undefined): never {
    const { expected, closing } = this.#open.at(-1)!;
    const wanted = { name: "a key in double quotes", ":": "':'", value: "a value", ",": `',' or '${closing}'` }[
      expected
    ];
    const found = character === undefined ? "the input ends" : `found ${showValue(character)}`;
    const position = this.#positionText({ line: this.#line, column: this.#column });
    throw new SyntaxError(`${position}: expected ${wanted}, but ${found}`);
  }

  #pathError(line: number, problem: string): RecordError {
    return new RecordError(`line ${line}: the path ${JSON.stringify(this.#path)} ${problem}`);
  }
}
