/** Matches one item at a time: the engine gives up on a group that repeats too often, and reports no match. */
const TRIVIA = /\s+|\/\/.*|\/\*[\s\S]*?\*\//y;

/** Returns the offset after the whitespace and comments that start at `from`. */
export function skipTrivia(text: string, from: number): number {
  let end = from;
  TRIVIA.lastIndex = from;
  while (TRIVIA.test(text)) end = TRIVIA.lastIndex;
  return end;
}
