/** Matches one item at a time, because JavaScriptCore reports no match when a group repeats too many times. */
const TRIVIA = /\s+|\/\/.*|\/\*[\s\S]*?\*\//y;

/** Returns the offset after the whitespace and comments that start at `from`. */
export function skipTrivia(text: string, from: number): number {
  let end = from;
  TRIVIA.lastIndex = from;
  while (TRIVIA.test(text)) end = TRIVIA.lastIndex;
  return end;
}
