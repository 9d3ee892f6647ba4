import { attempt } from "../base/attempt.ts";
import { applyEdits, blank, type Edit } from "../codec/functions/edits.ts";
import { loaderOf } from "./start.ts";

/** Returns the edited module as the runtime should load it, or null if it does not parse. */
export function outputOf(text: string, edits: readonly Edit[], path: string): string | null {
  const output = applyEdits(text, edits);
  const transpiler = new Bun.Transpiler({ loader: loaderOf(path) as "ts" });
  return attempt(() => transpiler.scan(output)) === undefined ? null : stripDocComments(output, transpiler);
}

/** Matches a doc comment at the start of a line. An unclosed one matches to the end, to avoid quadratic time. */
const DOCUMENTATION = /^[ \t]*\/\*\*[\s\S]*?(?:\*\/|(?![\s\S]))/gm;

/** Comments that affect tools, which must be kept. */
const HAS_EFFECT = /@jsx|@bun|@license|@preserve|PURE__|NO_SIDE_EFFECTS__/;

/** Strips doc comments so that Bun parses less at each startup. Line numbers are preserved. */
export function stripDocComments(text: string, transpiler: Bun.Transpiler): string {
  // Skip modules that may use macros, because the check below transpiles the module, which would run them.
  if (/\bmacro\b/.test(text)) return text;
  const shorter = text.replace(DOCUMENTATION, comment => (HAS_EFFECT.test(comment) ? comment : blank(comment)));
  // The pattern can also match inside a string, so check that the transpiled code is unchanged.
  return attempt(() => transpiler.transformSync(shorter) === transpiler.transformSync(text)) ? shorter : text;
}
