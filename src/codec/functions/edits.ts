/** Replaces `[start, end)` of a string with `text`. */
export interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

/** Edits must not overlap. Those at the same position apply in the order given. */
export function applyEdits(text: string, edits: readonly Edit[]): string {
  let result = "";
  let at = 0;
  for (const edit of edits.toSorted((a, b) => a.start - b.start || a.end - b.end)) {
    result += text.slice(at, edit.start) + edit.text;
    at = edit.end;
  }
  return result + text.slice(at);
}

/** Strips everything but the newlines, to preserve the line numbers of the code that follows. */
export function blank(piece: string): string {
  return piece.replace(/[^\n]+/g, "");
}
