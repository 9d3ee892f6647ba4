/** Bytes in several arrays, so that large ones need no copy. */
export type Pieces = readonly Uint8Array[];

export function bytesIn(pieces: Pieces): number {
  return pieces.reduce((sum, { length }) => sum + length, 0);
}

/** Returns views of the bytes `[from, to)`. None of them is empty, or longer than `most`. */
export function cutPieces(pieces: Pieces, from: number, to: number, most = Number.POSITIVE_INFINITY): Uint8Array[] {
  const views: Uint8Array[] = [];
  let start = 0;
  for (const piece of pieces) {
    const end = Math.min(piece.length, to - start);
    for (let at = Math.max(0, from - start); at < end; at += most)
      views.push(piece.subarray(at, Math.min(end, at + most)));
    start += piece.length;
  }
  return views;
}
