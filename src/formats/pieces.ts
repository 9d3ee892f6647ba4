/** A byte sequence split across several arrays, so that large ones need no copy. */
export type Pieces = readonly Uint8Array[];

export function bytesIn(pieces: Pieces): number {
  return pieces.reduce((sum, { length }) => sum + length, 0);
}

/** Returns non-empty views that cover bytes `[from, to)`, each at most `maxBytes` long. */
export function cutPieces(pieces: Pieces, from: number, to: number, maxBytes = Number.POSITIVE_INFINITY): Uint8Array[] {
  const views: Uint8Array[] = [];
  let start = 0;
  for (const piece of pieces) {
    const end = Math.min(piece.length, to - start);
    for (let at = Math.max(0, from - start); at < end; at += maxBytes)
      views.push(piece.subarray(at, Math.min(end, at + maxBytes)));
    start += piece.length;
  }
  return views;
}
