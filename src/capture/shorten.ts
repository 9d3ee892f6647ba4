import { blank } from "../codec/functions/edits.ts";

/** A doc comment at the start of a line. Unclosed ones match too, or each would rescan the rest of the source. */
const DOCUMENTATION = /^[ \t]*\/\*\*[\s\S]*?(?:\*\/|(?![\s\S]))/gm;

/** Comments that affect tools, which must be kept. */
const HAS_EFFECT = /@jsx|@bun|@license|@preserve|PURE__|NO_SIDE_EFFECTS__/;

/** Strips doc comments so that Bun parses less at each startup. Line numbers are preserved. */
export function stripDocComments(text: string, transpiler: Bun.Transpiler): string {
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
