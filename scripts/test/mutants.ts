/** Finds the one-line changes that can be made to a source file. It relies on the formatter's spacing. */

export interface Mutant {
  readonly path: string;
  /** Counted from 1. */
  readonly line: number;
  readonly before: string;
  readonly after: string;
}

/** Replaces the characters from `start` to `end` of a line. */
type Edit = readonly [start: number, end: number, replacement: string];

const REPLACEMENTS: readonly (readonly [RegExp, ...string[]])[] = [
  [/ === /g, " !== "],
  [/ !== /g, " === "],
  [/ < /g, " <= ", " >= "],
  [/ <= /g, " < ", " > "],
  [/ > /g, " >= ", " <= "],
  [/ >= /g, " > ", " < "],
  [/ &&(?!=)/g, " ||"],
  [/ \|\|(?!=)/g, " &&"],
  [/ \+(?==? )/g, " -"],
  [/ -(?==? )/g, " +"],
  [/\+\+/g, "--"],
  [/--/g, "++"],
  [/\btrue\b/g, "false"],
  [/\bfalse\b/g, "true"],
  [/(?<=[ (])!(?=[\w(])/g, ""],
  [/Math\.min/g, "Math.max"],
  [/Math\.max/g, "Math.min"],
  [/\.some\(/g, ".every("],
  [/\.every\(/g, ".some("],
];

/** Returns the mutants of a file, in order. Some may not parse, or may change only types. */
export function mutantsOf(path: string, source: string): Mutant[] {
  const commentOrString = /\/\*[\s\S]*?\*\/|\/\/.*|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|`(?:\\.|[^`\\])*`/g;
  const masked = source.replace(commentOrString, text => text.replace(/./g, text[0] === "/" ? " " : "_")).split("\n");
  return source.split("\n").flatMap((before, i) => {
    const edits = [...editsOf(masked[i]!.trimEnd(), before)];
    const lines = new Set(edits.map(([start, end, text]) => before.slice(0, start) + text + before.slice(end)));
    return [...lines].map(after => ({ path, line: i + 1, before, after }));
  });
}

// `code` is the `line` with its comments and strings masked.
function* editsOf(code: string, line: string): Generator<Edit> {
  for (const [pattern, ...replacements] of REPLACEMENTS)
    for (const { index, 0: match } of code.matchAll(pattern))
      for (const replacement of replacements) yield [index, index + match.length, replacement];
  for (const { index, 0: digits } of code.matchAll(/(?<![\w.-])\d+(?![\w.])/g))
    yield [index, index + digits.length, String(Number(digits) + 1)];
  for (const { index } of code.matchAll(/\bif \(/g)) {
    const start = index + "if (".length;
    const end = scan(code, start, 1);
    yield [start, end, `!(${line.slice(start, end)})`];
    yield [start, end, "true"];
    yield [start, end, "false"];
  }
  for (const { index } of code.matchAll(/ (&&|\|\|) /g)) {
    yield [index, scan(code, index + 4, 1, /^( (&&|\|\||\?|:)( |$)|[;,])/), ""];
    yield [scan(code, index - 1, -1, /(&&|\|\||[?:,]|[^=!<>]=|=>|return|^ *) $/) + 1, index + 4, ""];
  }
  const statement = /^( +(?:else )?)(?!const |let |readonly |if |for |else |return .|\w+[?!]?: )[\w(].*;$/.exec(code);
  if (statement !== null) yield [statement[1]!.length, code.length, ";"];
}

// Returns the position of the first unmatched bracket or `boundary` outside of brackets, in either direction.
function scan(code: string, from: number, step: 1 | -1, boundary?: RegExp): number {
  let at = from;
  for (let depth = 0; at >= 0 && at < code.length; at += step) {
    if (depth === 0 && boundary?.test(step > 0 ? code.slice(at) : code.slice(0, at + 1))) break;
    depth += step * (Number("([{".includes(code[at]!)) - Number(")]}".includes(code[at]!)));
    if (depth < 0) break;
  }
  return at;
}

export function applyMutant(source: string, { line, after }: Mutant): string {
  return source
    .split("\n")
    .with(line - 1, after)
    .join("\n");
}
