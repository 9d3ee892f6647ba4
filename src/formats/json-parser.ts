import { setProperty } from "../codec/types/property.ts";

/** Maximum nesting of arrays and objects, because each level costs several hundred bytes of memory. */
export const MAX_JSON_DEPTH = 100_000;
/** Maximum number of digits in an integer, because converting one to a BigInt takes superlinear time. */
export const MAX_JSON_DIGITS = 10_000;

export const QUOTE = 0x22;
export const BACKSLASH = 0x5c;
const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?(?![\w.])/y;
const LITERAL = /(?:true|false|null)\b/y;
const ESCAPE = /\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4})/y;
/** The token that an error message quotes: a word, or one character. */
const TOKEN = /[\w.+-]{1,24}|./suy;

type Container = unknown[] | Record<string, unknown>;

/** Parses what `JSON.parse` does, but reads unsafe integers as BigInts, limits the nesting, and reports where an error is. */
export class JsonParser {
  readonly #text: string;
  readonly #positionOf: (offset: number) => string;
  #at = 0;

  constructor(text: string, positionOf: (offset: number) => string) {
    this.#text = text;
    this.#positionOf = positionOf;
  }

  /** Parses the whole text, without recursion so that deep nesting can't overflow the stack. @throws SyntaxError */
  parse(): unknown {
    const open: Container[] = [];
    /** For each open object, the key whose value is being read. */
    const keys: string[] = [];
    for (;;) {
      let value: unknown;
      const first = this.#peek();
      if (first === "[" || first === "{") {
        if (open.length === MAX_JSON_DEPTH)
          this.#fail(`arrays and objects are nested deeper than the limit of ${MAX_JSON_DEPTH} levels`);
        this.#at++;
        value = first === "[" ? [] : {};
        if (!this.#skip(first === "[" ? "]" : "}")) {
          open.push(value as Container);
          if (first === "{") keys.push(this.#key());
          continue;
        }
      } else value = first === '"' ? this.#string() : this.#scalar();
      // Add the value to its parent, then close every array or object that ends after it.
      for (;;) {
        const parent = open.at(-1);
        if (parent === undefined) return this.#peek() === undefined ? value : this.#expected("nothing after the value");
        const isArray = Array.isArray(parent);
        if (isArray) parent.push(value);
        else setProperty(parent, keys.pop()!, value);
        if (this.#skip(",")) {
          if (!isArray) keys.push(this.#key());
          break;
        }
        if (!this.#skip(isArray ? "]" : "}")) this.#expected(isArray ? "',' or ']'" : "',' or '}'");
        value = open.pop();
      }
    }
  }

  /** Skips whitespace, and returns the next character. */
  #peek(): string | undefined {
    let next = this.#text[this.#at];
    while (next === " " || next === "\n" || next === "\t" || next === "\r") next = this.#text[++this.#at];
    return next;
  }

  #skip(character: string): boolean {
    if (this.#peek() !== character) return false;
    this.#at++;
    return true;
  }

  /** Consumes and returns a match of a sticky pattern. */
  #match(pattern: RegExp): string | undefined {
    const start = this.#at;
    pattern.lastIndex = start;
    if (!pattern.test(this.#text)) return undefined;
    this.#at = pattern.lastIndex;
    return this.#text.slice(start, this.#at);
  }

  #key(): string {
    if (this.#peek() !== '"') this.#expected("a key in double quotes");
    const key = this.#string();
    if (!this.#skip(":")) this.#expected("':'");
    return key;
  }

  #string(): string {
    const text = this.#text;
    const start = this.#at++;
    let hasEscapes = false;
    for (let code = text.charCodeAt(this.#at); code !== QUOTE; code = text.charCodeAt(this.#at)) {
      if (code === BACKSLASH) {
        if (this.#match(ESCAPE) === undefined) this.#fail("invalid escape in a string: write a backslash as \\\\");
        hasEscapes = true;
      } else if (code >= 0x20) this.#at++;
      else this.#expected("a closing quote or an escape");
    }
    this.#at++;
    return hasEscapes ? JSON.parse(text.slice(start, this.#at)) : text.slice(start + 1, this.#at - 1);
  }

  #scalar(): unknown {
    const start = this.#at;
    const token = this.#match(NUMBER);
    if (token === undefined) return JSON.parse(this.#match(LITERAL) ?? this.#expected("a value"));
    const number = Number(token);
    if (Math.abs(number) <= Number.MAX_SAFE_INTEGER || /[.eE]/.test(token)) return number;
    if (token.length - (number < 0 ? 1 : 0) > MAX_JSON_DIGITS)
      this.#fail(`the integer is longer than the limit of ${MAX_JSON_DIGITS} digits: quote it`, start);
    return BigInt(token);
  }

  #expected(what: string): never {
    const start = this.#at;
    const token = this.#match(TOKEN);
    this.#fail(`expected ${what}, but ${token === undefined ? "it ends here" : `found ${shownToken(token)}`}`, start);
  }

  #fail(reason: string, offset = this.#at): never {
    throw new SyntaxError(`${this.#positionOf(offset)}: ${reason}`);
  }
}

export function setOwn(object: Record<string, unknown>, key: string, value: unknown): void {
  if (key !== "__proto__") object[key] = value;
  else Object.defineProperty(object, key, { value, writable: true, enumerable: true, configurable: true });
}

/** Formats a token for an error message. Invisible characters, such as a no-break space, are shown as codes. */
function shownToken(token: string): string {
  if (token === "\n" || token === "\r") return "a line break";
  if (!/[\p{C}\p{Z}]/u.test(token)) return token === "'" ? "a single quote" : `'${token}'`;
  return `U+${token.codePointAt(0)!.toString(16).toUpperCase().padStart(4, "0")}`;
}
