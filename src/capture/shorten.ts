import { blank } from "../codec/functions/edits.ts";

/** A documentation comment that starts its line. An unclosed one matches too, or each of them would scan the rest of the text. */
const DOCUMENTATION = /^[ \t]*\/\*\*[\s\S]*?(?:\*\/|(?![\s\S]))/gm;

/** Comments that tools read, which stay. */
const HAS_EFFECT = /@jsx|@bun|@license|@preserve|PURE__|NO_SIDE_EFFECTS__/;

/** A module without its documentation, so that Bun reads less at each start. All that runs keeps its line. */
export function shorten(text: string, transpiler: Bun.Transpiler): string {
  // Macros run when a module is transpiled.
  if (/\bmacro\b/.test(text)) return text;
  const shorter = text.replace(DOCUMENTATION, comment => (HAS_EFFECT.test(comment) ? comment : blank(comment)));
  try {
    // A string can contain text that looks like a comment.
    return transpiler.transformSync(shorter) === transpiler.transformSync(text) ? shorter : text;
  } catch {
    return text;
  }
}
