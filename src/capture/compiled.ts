import { basename } from "node:path";
import type { Comment, Position, Program, Token } from "acorn";
import { applyEdits, blank } from "../codec/functions/edits.ts";
import { TRANSPILED_PRAGMA } from "../runtime/modules/module-loader.ts";

/** Globals that Bun's transpiler never replaces. Flags and bunfig.toml can define or drop other globals. */
const STANDARD_GLOBALS = new Set(
  `undefined NaN Infinity globalThis Object Function Array String Number Boolean Symbol BigInt Math JSON Date RegExp Promise Proxy Reflect
   Map Set WeakMap WeakSet WeakRef FinalizationRegistry Iterator Intl Atomics Error AggregateError EvalError RangeError ReferenceError
   SyntaxError TypeError URIError ArrayBuffer SharedArrayBuffer DataView Int8Array Uint8Array Uint8ClampedArray Int16Array Uint16Array
   Int32Array Uint32Array Float16Array Float32Array Float64Array BigInt64Array BigUint64Array isFinite isNaN parseFloat parseInt
   encodeURI encodeURIComponent decodeURI decodeURIComponent`.split(/\s+/),
);

/** Syntax that Bun's transpiler rewrites: `import.meta` and `import()`. */
const COMPILED = /\bimport\s*(?:\.|\()/;

/** Matches file paths and `node:` specifiers. Any other specifier could import a macro, which needs the transpiler. */
const PLAIN_SPECIFIER = /^(?:[./]|node:)/;

/**
 * Marks a rewritten module as already transpiled if Bun's transpiler would leave it unchanged, which saves that work at
 * every startup. Strips comments, as the transpiler does.
 *
 * @returns null if the compiler may be needed
 */
export function markAsTranspiled(text: string, path: string): string | null {
  // Accept only ASCII: Bun reads pre-transpiled source as Latin-1, and a carriage return would add a line.
  if (!/\.m?js$/.test(path) || /[^\t\n -~]/.test(text) || COMPILED.test(text)) return null;
  const comments: Comment[] = [];
  const tokens: Token[] = [];
  let program: Program;
  try {
    const { parse } = require("acorn") as typeof import("acorn");
    // Parse as ES2024 to reject newer syntax that Bun must transpile: decorators, `using` and import attributes.
    const options = { ecmaVersion: 2024, sourceType: "module", allowHashBang: false, ranges: true } as const;
    program = parse(text, { ...options, locations: true, onComment: comments, onToken: tokens });
  } catch {
    return null;
  }
  const sources = program.body.map(statement => ("source" in statement ? statement.source?.value : undefined));
  if (!sources.every(source => source === undefined || PLAIN_SPECIFIER.test(String(source)))) return null;
  if (program.body.some(isNamedByFile)) return null;
  const { analyze } = require("eslint-scope") as typeof import("eslint-scope");
  const { through } = analyze(program as never, { ecmaVersion: 2022, sourceType: "module" }).globalScope!;
  if (!through.every(({ identifier }) => STANDARD_GLOBALS.has(identifier.name))) return null;
  const code = applyEdits(
    text,
    comments.map(({ start, end }) => ({ start, end, text: spaceFor(text, start, end) })),
  );
  return `${TRANSPILED_PRAGMA}\n${code}\n${sourceMap(basename(path), positionsOf(text, tokens))}`;
}

/** Whether a statement exports an anonymous function, which the transpiler names after the file. */
function isNamedByFile(statement: Program["body"][number]): boolean {
  if (statement.type !== "ExportDefaultDeclaration") return false;
  const { declaration } = statement;
  return declaration.type === "FunctionDeclaration" && declaration.id === null;
}

/** Returns whitespace to replace a comment with, so that the following code keeps its line and column. */
function spaceFor(text: string, start: number, end: number): string {
  const comment = text.slice(start, end);
  const isLast = /[ \t]*(?:\n|$)/y;
  isLast.lastIndex = end;
  return blank(comment) + (isLast.test(text) ? "" : " ".repeat(comment.length - comment.lastIndexOf("\n") - 1));
}

/** Returns the positions that stack traces can refer to: the first token of each line, and each call. */
function positionsOf(text: string, tokens: readonly Token[]): Position[] {
  let line = 0;
  return tokens.flatMap(({ loc, start, end }) => {
    const isFirst = loc!.start.line !== line;
    line = loc!.start.line;
    return isFirst || text[end] === "(" || text.startsWith("new ", start) ? [loc!.start] : [];
  });
}

export const DIGITS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/**
 * Returns an inline source map for output that is the original source shifted down by one line. Bun uses it to show the
 * original lines in errors.
 *
 * @param name the source file's name
 * @param positions the source positions to map, in order
 */
function sourceMap(name: string, positions: readonly Position[]): string {
  let mappings = "";
  let line = 0;
  let column = 0;
  let last: Position = { line: 1, column: 0 };
  for (const position of positions) {
    const target = position.line;
    if (target > line) {
      mappings += ";".repeat(target - line);
      column = 0;
    } else if (mappings !== "") {
      mappings += ",";
    }
    const deltas = [position.column - column, 0, position.line - last.line, position.column - last.column];
    mappings += deltas.map(encodeVlq).join("");
    line = target;
    column = position.column;
    last = position;
  }
  const map = JSON.stringify({ version: 3, sources: [name], sourcesContent: [null], names: [], mappings });
  return `//# sourceMappingURL=data:application/json;base64,${Buffer.from(map).toBase64()}`;
}

/** Encodes a Base64 VLQ: five bits per digit, least significant first, with the sign in the lowest bit. */
export function encodeVlq(value: number): string {
  let rest = value < 0 ? (-value << 1) | 1 : value << 1;
  let digits = "";
  do {
    const more = rest > 31 ? 32 : 0;
    digits += DIGITS[(rest & 31) | more];
    rest >>>= 5;
  } while (rest > 0);
  return digits;
}
