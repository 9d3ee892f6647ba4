import { attempt } from "../base/attempt.ts";
import { decodeText } from "../base/text/text-file.ts";
import { BACKSLASH, JsonParser, MAX_JSON_DEPTH, QUOTE } from "./json-parser.ts";

/** Matches a line. Splitting at carriage returns is safe, because JSON strings cannot contain them unescaped. */
const LINES = /[^\r\n]+/g;

/**
 * Matches the integer keys 50 to 999. For a key n, JavaScriptCore allocates n array slots, which cost more than the
 * hash table that it uses for keys of 1000 and above.
 */
const INDEX_KEY = /"([5-9]\d|[1-9]\d\d)"\s*:/g;

/** Input with more arrays and objects that start an array must average `MIN_CHARACTERS_PER_CONTAINER` for each. */
const MAX_DENSE_CONTAINERS = 1_000_000;
const MIN_CHARACTERS_PER_CONTAINER = 3.5;

const LONG_TEXT_LENGTH = 2 ** 20;

/** Reads a JSON file. Integers beyond the safe range become BigInts. @throws SyntaxError with the line and column */
export function parseJson(bytes: Uint8Array): unknown {
  const text = decodeText(bytes);
  if (text.trim() === "") throw new SyntaxError("it is empty");
  return parseRange(text, 0, text.length);
}

/** Reads JSON Lines: a value on each line, as `parseJson` reads it. Empty lines are skipped. @throws SyntaxError with the line and column */
export function parseJsonLines(bytes: Uint8Array): unknown[] {
  const text = decodeText(bytes);
  checkDensity(text);
  const values: unknown[] = [];
  for (const { 0: line, index } of text.matchAll(LINES))
    if (line.trim() !== "") values.push(parseRange(text, index, index + line.length));
  return values;
}

/** Whether the first two lines that are not empty are JSON values. */
export function startsAsJsonLines(text: string): boolean {
  const lines = text.matchAll(LINES).map(([line]) => line);
  const [first, second] = lines.filter(line => line.trim() !== "");
  return second !== undefined && isJsonText(first!) && isJsonText(second);
}

export function isJsonText(text: string): boolean {
  return attempt(() => parseRange(text, 0, text.length)) !== undefined;
}

function parseRange(text: string, start: number, end: number): unknown {
  return parseText(text.slice(start, end), offset => positionText(advance(START, text, start + offset)));
}

/** Tries `JSON.parse` first, which is three times as fast. Falls back to `JsonParser` for large integers, index keys and errors. */
export function parseText(json: string, positionOf: (offset: number) => string): unknown {
  const isDeep = isTooDeep(json);
  // The parser's error says where the nesting is too deep.
  if (!isDeep) checkDensity(json);
  if (!isDeep && !hasManyIndexKeys(json)) {
    try {
      const value: unknown = JSON.parse(json);
      // Enumerating the keys of a huge object takes more memory than the object, so check a long text first.
      if ((json.length > LONG_TEXT_LENGTH && !/\d{16}/.test(json)) || !hasUnsafeNumber(value)) return value;
    } catch {
      // JSON.parse's error has no position, so parse again to get one.
    }
  }
  return new JsonParser(json, positionOf).parse();
}

/**
 * Rejects JSON that consists almost entirely of nested brackets, because parsing it would take many seconds. Siblings
 * don't count, since `[],[],[1]` is real data. `total` accumulates the counts across the records of a stream.
 * @throws SyntaxError
 */
export function checkDensity(json: string, total?: { characters: number; containers: number }): void {
  if (total === undefined && json.length <= MAX_DENSE_CONTAINERS) return;
  total ??= { characters: 0, containers: 0 };
  total.characters += json.length;
  const limit = Math.max(MAX_DENSE_CONTAINERS, total.characters / MIN_CHARACTERS_PER_CONTAINER);
  for (let at = 0, previous = 0; at < json.length; at++) {
    const code = json.charCodeAt(at);
    if (code === QUOTE) at = stringEnd(json, at);
    else if ((code === 0x5b || code === 0x7b) && previous === 0x5b && ++total.containers > limit)
      throw new SyntaxError(
        `it has more than ${MAX_DENSE_CONTAINERS} directly nested arrays and objects, and more than the limit of one per ${MIN_CHARACTERS_PER_CONTAINER} characters: split it`,
      );
    if (code > 0x20) previous = code;
  }
}

/** Whether `JSON.parse` would allocate far more empty array slots than the text has characters. */
function hasManyIndexKeys(json: string): boolean {
  let slots = 0;
  INDEX_KEY.lastIndex = 0;
  for (let key = INDEX_KEY.exec(json); key !== null && slots <= json.length; key = INDEX_KEY.exec(json))
    slots += Number(key[1]);
  return slots > json.length;
}

/** Returns the offset of the quote that closes the string at `at`. */
function stringEnd(json: string, at: number): number {
  while (++at < json.length && json.charCodeAt(at) !== QUOTE) if (json.charCodeAt(at) === BACKSLASH) at++;
  return at;
}

function isTooDeep(json: string): boolean {
  if (json.length <= MAX_JSON_DEPTH || !hasManyOpenings(json)) return false;
  let depth = 0;
  for (let at = 0; at < json.length; at++) {
    const code = json.charCodeAt(at);
    if (code === QUOTE) at = stringEnd(json, at);
    else if (isClosing(code)) depth--;
    else if ((code === 0x5b || code === 0x7b) && ++depth > MAX_JSON_DEPTH) return true;
  }
  return false;
}

/** Whether the nesting may exceed `MAX_JSON_DEPTH`. Counts opening brackets, except those right after a closing one. */
function hasManyOpenings(json: string): boolean {
  let count = 0;
  for (const bracket of ["[", "{"]) {
    for (let at = json.indexOf(bracket); at >= 0; at = json.indexOf(bracket, at + 1)) {
      let before = at - 1;
      while (before > 0 && (json.charCodeAt(before) <= 0x20 || json[before] === ",")) before--;
      if (before > 0 && isClosing(json.charCodeAt(before))) continue;
      if (++count > MAX_JSON_DEPTH) return true;
    }
  }
  return false;
}

export function isClosing(code: number): boolean {
  return code === 0x5d || code === 0x7d;
}

/** Whether a parsed value has a number that may be a rounded integer. */
function hasUnsafeNumber(value: unknown): boolean {
  const containers: object[] = [];
  if (visit(value, containers)) return true;
  for (let next = containers.pop(); next !== undefined; next = containers.pop()) {
    if (Array.isArray(next)) {
      for (let i = 0; i < next.length; i++) if (visit(next[i], containers)) return true;
    } else for (const key in next) if (visit(next[key as keyof object], containers)) return true;
  }
  return false;
}

/** Returns true if `value` is an unsafe number. Pushes it onto `containers` if it is an object or array. */
function visit(value: unknown, containers: object[]): boolean {
  if (typeof value === "number") return Math.abs(value) > Number.MAX_SAFE_INTEGER;
  if (typeof value === "object" && value !== null) containers.push(value);
  return false;
}

/** A place in a text. Columns count code points, as editors do. */
export interface Position {
  readonly line: number;
  readonly column: number;
}

const START: Position = { line: 1, column: 1 };

/** Returns the position after the first `length` characters of a text that starts at the given position. */
export function advance({ line, column }: Position, text: string, length = text.length): Position {
  for (let at = 0; at < length; at++) {
    const code = text.charCodeAt(at);
    if (code === 0x0a || code === 0x0d) {
      line++;
      column = 1;
    } else if (code < 0xdc00 || code > 0xdfff) column++;
  }
  return { line, column };
}

export function positionText({ line, column }: Position): string {
  return `line ${line}, column ${column}`;
}
